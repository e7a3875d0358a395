//! Assertions of nodes and commands, by hand and with the SDKs of Antithesis.

use super::{
    commands::{assert_says, machine},
    small_system::SmallSystem,
    stderr,
};
use std::process::Command;

const POWER: &str = "nemesis = 'power', kind = 'whole', sync = 0, target = 'all', start = '500ms', duration = '100ms'";

fn line(fields: &str) -> String {
    format!("echo '{{\"antithesis_assert\": {{{fields}}}}}'")
}

fn reported(fields: &str) -> String {
    line(fields) + " >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"
}

/// Returns a system whose node has this command, with a power failure.
fn with_node(command: &str) -> SmallSystem {
    let node = format!("node = {{ command = [{command}, '/tmp/has-started'], ready = 'log:is up' }}");
    machine(&format!("{node}\ncluster.setup_complete = false"), &[("serial_driver_a", "")]).faults(&[POWER])
}

fn assert_all_kinds(system: &SmallSystem, install: &str, place: &str) {
    let output = Command::new("sh").args(["-c", install]).current_dir(system.folder()).output().expect("a shell");
    assert!(output.status.success(), "{}", stderr(&output));
    for world in ["", "--deterministic"] {
        let said = system.test(&format!("--schedule faults.toml {} {world}", super::ALL_FAULTS), 1);
        let gap = "an assertion was never reached, or never true: `never true`";
        for part in ["found `always` false", "found `optional` false", "reached `unreachable`", place, "42}", gap] {
            assert!(said.contains(part), "{part}: {said}");
        }
        assert_eq!(system.results()["checkers"]["assertions"]["counts"]["reached"], 5);
    }
}

#[test]
#[ignore = "needs a sandbox, FUSE, Python and PyPI"]
fn the_sdk_for_python_reports_each_kind_across_a_restart() {
    let system = with_node("'env/bin/python', 'node.py'").file("node.py", include_str!("node.py"));
    assert_all_kinds(&system, "/usr/bin/python3 -m venv env && env/bin/pip install antithesis==0.4.0", "node.py:17");
}

#[test]
#[ignore = "needs a sandbox, FUSE and crates.io"]
fn the_sdk_for_rust_reports_each_kind_across_a_restart() {
    // This version empties its file at each start.
    let manifest = "package = { name = 'node', edition = '2024' }\nbin = [{ name = 'node', path = 'node.rs' }]\n\
        dependencies = { antithesis_sdk = '=0.2.8', serde_json = '1' }\nprofile.dev.debug = false\n[workspace]";
    let system = with_node("'target/debug/node'").file("node.rs", include_str!("node.rs")).file("Cargo.toml", manifest);
    assert_all_kinds(&system, "cargo build --jobs 1 --target-dir target", "node.rs:9");
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_process_cannot_erase_the_failure_of_another_one() {
    let [bad, good] = ["false", " true"].map(|it| line(&format!(r#""message": "m", "condition": {it}"#)));
    let script = format!("f=$ANTITHESIS_SDK_LOCAL_OUTPUT; {bad} >$f; truncate -s0 $f; {good} >$f");
    for world in ["", "--deterministic"] {
        let said =
            machine("", &[("singleton_driver_a", &script)]).test(&format!("--nemesis none --time-limit 2s {world}"), 1);
        assert!(said.contains("n1: singleton_driver_a found `m` false"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_gap_fails_only_the_gate_and_a_search_can_close_it() {
    let [never, once] =
        [false, true].map(|it| reported(&format!(r#""message": "m", "assert_type": "sometimes", "condition": {it}"#)));
    let system = machine("", &[("serial_driver_a", &format!("{never}; mkdir d || {once}; sleep 0.3; rmdir d"))]);
    assert_says(&system, "--nemesis none", 0, &["- an assertion was never reached, or never true: `m`"]);
    assert_says(
        &system,
        "--nemesis none --require-assertions",
        3,
        &["an assertion was never reached, or never true: `m`"],
    );
    let search = "search --system system.toml --deterministic --nemesis kill --require-assertions --jobs 1 --seed 1";
    let with_budget = |budget| format!("{search} --budget {budget}");
    // A busy machine may not get beyond the first trials.
    if !system.command(&with_budget("30s")).output().expect("the program starts").status.success() {
        crate::notices::retried("the search did not reach the assertion");
        system.run(&with_budget("3m"), 0);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_fault_can_wait_for_an_assertion() {
    let half = reported(r#""message": "half done", "condition": true"#);
    let driver = format!("sleep 2; touch half; {half}; sleep 0.1; rm half");
    let kill = "nemesis = 'kill', target = 'all', when = 'n1 has reached `half*`', start = '0s', duration = '4s'";
    let system = machine("", &[("serial_driver_a", &driver), ("eventually_a", "! ls half")]).faults(&[kill]);
    assert_says(&system, "--schedule faults.toml", 1, &["eventually_a failed: exit status"]);
}
