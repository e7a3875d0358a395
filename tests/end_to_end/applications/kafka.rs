//! Faults at the requests of Kafka's protocol.

use super::{SmallSystem, assert_has, machine};
use serde_json::Value;

const BROKER: &str = r#"
test.nodes = 1
node = { role = "broker", dependency = true, command = ["python3", "-S", "broker.py"], ready = "tcp:9092" }
"#;

/// Each script calls a function of `producer.py`.
fn with_scripts(scripts: &[(&str, &str)]) -> SmallSystem {
    let system = machine(BROKER, scripts).file("broker.py", include_str!("broker.py"));
    let mut system = system.file("producer.py", include_str!("producer.py"));
    for (name, function) in scripts {
        let script = format!("#!/bin/sh\nexec python3 -S \"$WHITEWATER_SYSTEM/producer.py\" {function}\n");
        system = system.file(&format!("c/{name}"), &script);
    }
    system
}

fn at(request: &str, kind: &str) -> String {
    format!("nemesis = 'broker', kind = {kind}, at_message = 'clients sends `{request}`', start = 0, duration = '3s'")
}

/// Runs a function under these faults, both really and in a simulation. Returns the evidence of the faults in each run.
fn evidence(function: &str, faults: &[&str]) -> [Vec<Value>; 2] {
    let system = with_scripts(&[("singleton_driver_a", function)]).faults(faults);
    ["", "--deterministic"].map(|mode| {
        system.test(&format!("--schedule faults.toml --time-limit 5m --end-after-faults 1s {mode}"), 0);
        system.results()["faults"].as_array().expect("faults").iter().map(|it| it["evidence"].clone()).collect()
    })
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn codes_reach_their_client_on_a_connection_that_goes_on() {
    let before = at("EndTxn commit", "'code-before', code = 'NOT_COORDINATOR', requests = 'one'");
    let after = at("EndTxn abort", "'code-after', code = 'COORDINATOR_NOT_AVAILABLE', requests = 'one'");
    for faults in evidence("codes", &[&before, &after]) {
        assert!(faults.iter().all(|evidence| evidence["numbers"]["requests"] == 1), "{faults:#?}");
        assert_eq!(faults[0]["numbers"]["saw_unknown_kafka"], 1);
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_request_arrives_after_its_client_has_left_and_a_reply_waits() {
    for faults in evidence("late", &[&at("EndTxn commit", "'late-request'"), &at("EndTxn abort", "'slow-reply'")]) {
        assert!(faults.iter().all(|evidence| evidence["numbers"]["requests"] == 1), "{faults:#?}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn one_client_is_cut_off_and_another_is_not() {
    let [_, simulated] = evidence("cut", &[&at("EndTxn", "'cut-off'")]);
    assert!(simulated[0]["numbers"]["requests"].as_u64() > Some(10), "{simulated:#?}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_search_finds_a_repeated_commit_and_names_its_request() {
    let system = with_scripts(&[("serial_driver_a", "retry"), ("eventually_a", "check")]);
    let system =
        system.replace("system.toml", "test.nodes", "commands.expected = ['ConnectionResetError']\ntest.nodes");
    let said =
        system.run("search --system system.toml --deterministic --nemesis broker --jobs 1 --trials 8 --seed 1", 1);
    assert_has(&said, &["committed twice", "broker code-after", "as clients sends `EndTxn commit` to n1"]);
}
