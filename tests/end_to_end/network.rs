//! Tests that each network fault takes effect, and that its evidence shows this.

use super::{assert_exit, latest, needs_simulator, results, run, stdout};
use serde_json::Value;
use std::fs;

const TOML: &str = r#"
version = 1

[[faults]]
nemesis = "delay"
shape = "all"
start = "300ms"
duration = "500ms"
delay = "10ms"
jitter = "5ms"
distribution = "exponential"

[[faults]]
nemesis = "loss"
shape = "all"
start = "900ms"
duration = "500ms"
probability = 0.05

[[faults]]
nemesis = "duplicate"
nodes = ["n1", "n2", "n3"]
start = "1500ms"
duration = "500ms"

[[faults]]
nemesis = "reorder"
shape = "all"
start = "2100ms"
duration = "500ms"
probability = 0.3
within = "20ms"

[[faults]]
nemesis = "corrupt"
shape = "all"
start = "2700ms"
duration = "700ms"
probability = 0.05

[[faults]]
nemesis = "rate"
shape = "leader"
start = "3500ms"
duration = "500ms"
bytes_per_second = 4000

[[faults]]
nemesis = "reset"
shape = "all"
start = "4100ms"
duration = "500ms"
every = "100ms"

[[faults]]
nemesis = "flap"
shape = "leader"
start = "4700ms"
duration = "600ms"
down = "100ms"
up = "50ms"

[[faults]]
nemesis = "partition"
shape = "leader-minority"
start = "5400ms"
duration = "600ms"

[[faults]]
nemesis = "clients"
target = "leader"
start = "6100ms"
duration = "600ms"
"#;

#[test]
fn every_fault_of_the_network_is_felt_and_every_corrupted_message_is_rejected() {
    needs_simulator!();
    assert_felt("--network proxies --deterministic");
}

#[test]
#[ignore = "needs a sandbox"]
fn every_fault_of_the_network_is_felt_in_the_sandbox_too() {
    assert_felt("--network sandbox --rate 500");
}

#[test]
#[ignore = "needs a sandbox"]
fn corruptions_that_overlap_are_accounted_for() {
    let out = crate::folder();
    let file = out.path().join("faults.toml");
    let fault = |number| {
        format!("{{nemesis = 'corrupt', shape = 'all', probability = 0.002, start = '{number}00ms', duration = '1s'}},")
    };
    fs::write(&file, format!("version = 1\nfaults = [{}]", (1..30).map(fault).collect::<String>())).unwrap();
    let options = format!("--network sandbox --nodes 5 --schedule {} --time-limit 6s --seed 3", file.display());
    let output = run(&format!("test {options}"), out.path());
    assert_eq!(results(&latest(out.path()))["checkers"]["network"]["verdict"], "valid", "{}", stdout(&output));
}

fn assert_felt(world: &str) {
    let out = crate::folder();
    let file = out.path().join("network.toml");
    fs::write(&file, TOML).unwrap();
    let options = format!("{world} --schedule {} --time-limit 8s --seed 3", file.display());
    let output = run(&format!("test {options}"), out.path());
    assert_exit(&output, 0);
    let text = fs::read_to_string(latest(out.path()).join("schedule.json")).unwrap();
    let schedule: Value = serde_json::from_str(&text).unwrap();
    let faults = schedule["faults"].as_array().unwrap();
    assert_eq!(faults.len(), 10);
    for (number, fault) in faults[..9].iter().enumerate() {
        let (outcome, evidence) = (&fault["outcome"], &fault["outcome"]["evidence"]);
        assert_eq!(evidence["effect"], "installed", "{fault:#}");
        let sum = ["delayed", "lost", "duplicated", "reordered", "corrupted", "throttled", "", "dropped", "dropped"];
        let name = if number == 6 { "connections_reset".to_owned() } else { format!("messages_{}", sum[number]) };
        assert!(evidence["numbers"][&name].as_u64().unwrap() > 0, "{fault:#}");
        assert!(!outcome["links"].as_array().unwrap().is_empty(), "{fault:#}");
    }
    let cut_off = &faults[9]["outcome"]["evidence"];
    assert_eq!(cut_off["effect"], "installed", "{cut_off:#}");
    assert!(cut_off["numbers"]["client_connections_cut"].as_u64().unwrap() > 0, "{cut_off:#}");
    let parameter = |fault: usize, name: &str| faults[fault][name].clone();
    assert_eq!(parameter(0, "distribution"), "exponential");
    assert_eq!(parameter(3, "within"), "20ms");
    assert!((0.05..=1.0).contains(&parameter(2, "probability").as_f64().unwrap()), "what is left out is drawn");
    let mild = |fault: usize| faults[fault]["outcome"]["links_impaired"].is_null();
    assert_eq!([0, 1, 2, 3, 4, 5].map(mild), [false, true, true, true, false, false]);

    let numbers = &faults[4]["outcome"]["evidence"]["numbers"];
    assert_eq!(numbers["corruptions_unexplained"], 0, "{numbers:#}");
    let accounted =
        numbers["messages_rejected"].as_u64().unwrap() + numbers["corruptions_unaccounted"].as_u64().unwrap();
    assert_eq!(numbers["messages_corrupted"], accounted, "{numbers:#}");
    assert_eq!(results(&latest(out.path()))["checkers"]["network"]["verdict"], "valid");
}

#[test]
fn wrong_parameter_is_answered_with_what_is_allowed() {
    let folder = crate::folder();
    let file = folder.path().join("wrong.toml");
    let refused = |parameter: &str, said: &[&str]| {
        let fault = "nemesis = \"loss\"\nshape = \"all\"\nstart = 1\nduration = 1";
        fs::write(&file, format!("version = 1\n[[faults]]\n{fault}\n{parameter}\n")).unwrap();
        super::bad_input::refused(&["test", "--schedule", &file.to_string_lossy()], 254, said);
    };
    refused("probability = 1.5", &["fault 1", "`probability` is 1.5", "from 0 to 1"]);
    refused("probabilty = 0.5", &["fault 1", "`probabilty`", "did you mean `probability`?"]);
    refused("jitter = \"1ms\"", &["fault 1", "`jitter`"]);
}
