//! Tests that a run with a violation is explained, on the terminal and in its report.

use super::{latest, results, run, stderr, stdout, whitewater};
use serde_json::Value;

#[test]
fn a_violation_is_explained_by_the_fault_that_hit_its_node() {
    let out = crate::folder();
    let options = "test --bug ack-before-fsync --nemesis kill --time-limit 5s --nemesis-interval 600ms --fail-fast";
    assert_eq!(run(&format!("{options} --seed 2"), out.path()).status.code(), Some(1), "this bug shows in each kill");
    let recorded = latest(out.path());
    let explain = |options: &[&str]| {
        let output = whitewater().arg("explain").arg(&recorded).args(options).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
        stdout(&output)
    };

    let explained: Value = serde_json::from_str(&explain(&["--format", "json"])).expect("JSON");
    let violation = &explained["violation"];
    let (node, fault) = (&violation["node"]["name"], violation["cause"]["fault"].as_u64().expect("a fault"));
    let faults = results(&recorded)["faults"].clone();
    let named = faults.as_array().unwrap().iter().find(|known| known["id"] == fault).expect("a fault of the run");
    assert!(named["nodes_down"].as_array().unwrap().contains(node), "{explained:#}");

    let text = explain(&[]);
    assert!(text.lines().count() <= 25 && text.lines().all(|line| line.chars().count() <= 80), "{text}");
    let cause = violation["cause"]["text"].as_str().unwrap();
    let page = std::fs::read_to_string(recorded.join("report.html")).unwrap();
    assert!(page.contains(cause), "{cause}");
    let messages = std::fs::read_to_string(recorded.join("messages.jsonl")).unwrap();
    assert!(messages.contains("accepts up to entry "), "{messages}");
    assert!(page.contains("Last messages to others"));

    // The command that shows the state of the nodes works as it was printed.
    let command = explained["commands"][2]["command"].as_str().unwrap();
    let state = explain(&["--at", command.split(" --at ").nth(1).expect("a time")]);
    assert!(["n1", "n2", "n3", "n4", "n5"].iter().all(|node| state.contains(&format!("\n{node} "))), "{state}");
    assert!(state.contains("kill "), "the fault was in force: {state}");
}
