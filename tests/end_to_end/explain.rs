//! Tests that a run with a violation is explained, on the terminal and in its report.

use super::{latest, needs_simulator, results, simulate, small_system::SmallSystem, stderr, stdout, whitewater};
use serde_json::Value;

#[test]
#[ignore = "needs a minute"]
fn a_violation_is_explained_by_the_fault_that_hit_its_node() {
    needs_simulator!();
    let out = crate::folder();
    let options = "test --bug ack-before-fsync --nemesis kill --time-limit 5s --nemesis-interval 600ms --fail-fast";
    simulate(&format!("{options} --seed 2"), out.path(), 1);
    let recorded = latest(out.path());
    let explain = |options: &[&str]| {
        let output = whitewater().args(["explain", "--verbose"]).arg(&recorded).args(options).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
        stdout(&output)
    };

    let explained: Value = serde_json::from_str(&explain(&["--format", "json"])).expect("JSON");
    let violation = &explained["violation"];
    let first = &violation["faults"][0]["id"];
    let faults = results(&recorded)["faults"].clone();
    let named = faults.as_array().unwrap().iter().find(|known| known["id"] == *first).expect("a fault of the run");
    assert!(named["nodes_down"].as_array().unwrap().contains(&violation["node"]["name"]), "{explained:#}");

    let text = explain(&[]);
    let (overview, restarts) = text.split_once("\nrestart ").expect("a restart");
    assert!(restarts.contains(" went down at "), "{text}");
    let is_narrow = |line: &str| line.chars().count() <= 80 || line.contains('/');
    assert!(overview.contains("\nWhat happened\n 1.") && text.lines().all(is_narrow), "{text}");
    let cause = violation["cause"]["text"].as_str().unwrap();
    let page = std::fs::read_to_string(recorded.join("report.html")).unwrap();
    assert!(page.contains(cause), "{cause}");
    let messages = std::fs::read_to_string(recorded.join("messages.jsonl")).unwrap();
    // The nodes may have been in an election during all the time around the violation.
    assert!(["accepts up to entry ", "asks for a pre-vote "].iter().any(|it| messages.contains(it)), "{messages}");
    assert!(page.contains("Last messages to others"));

    // The command that shows the state of the nodes works as it was printed.
    let command = explained["commands"][2]["command"].as_str().unwrap();
    let state = explain(&["--at", command.split(" --at ").nth(1).expect("a time")]);
    assert!(["n1", "n2", "n3", "n4", "n5"].iter().all(|node| state.contains(&format!("\n{node} "))), "{state}");
    assert!(state.contains("kill "), "the fault was in force: {state}");
}

/// Lets the client name the node to which it sends its requests.
fn naming_its_node(system: SmallSystem) -> SmallSystem {
    system.replace("client.py", r#""in_reply_to": "#, r#""node": sys.argv[1], "in_reply_to": "#)
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_forgets_its_data_is_told_with_its_own_restart() {
    let server = "if is_restarted() and NAME == 'n3':\n    time.sleep(1)\nserve(in_memory())";
    let system = naming_its_node(SmallSystem::new(server))
        .replace("system.toml", r#""{host}"]"#, r#""n1"]"#)
        .faults(&[r#"nemesis = "kill", target = "all", start = "1s", duration = "100ms""#]);
    system.test("--nodes 3 --workload set --schedule faults.toml --time-limit 3s", 1);
    let said = system.run("explain latest", 0);
    assert!(said.contains("node n1: ") && said.contains("n1 had restarted at "), "{said}");
    assert!(!said.contains(", down") && !said.contains("majority"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_of_a_role_without_clients_is_named_if_it_answered() {
    let replica = "[roles.replica]\ncommand = [\"python3\", \"-S\", \"server.py\", \"{name}\", \"{data}\", \"{hosts}\"]\n\
                   ready = \"tcp:7000\"\n[node]\nrole = \"primary\"\n";
    // The server keeps only the key with which Whitewater sees that it serves.
    let server = "kept = {}\nserve(lambda request: execute({} if request['key'].startswith('k') else kept, request))";
    let system = naming_its_node(SmallSystem::new(server))
        .replace("system.toml", r#""{host}"]"#, r#""{hosts:replica}"]"#)
        .replace("system.toml", "[node]\n", replica);
    system.test("--nemesis none --time-limit 2s", 1);
    let said = system.run("explain latest", 0);
    assert!(said.contains("node n2 (replica): ") && !said.contains("n1 answered"), "{said}");
}
