//! Roles that are exempt from faults, and what a search with a role leaves out.

use super::{
    services::{IDLE, SCHEDULE, assert_says, stack},
    small_system::SmallSystem,
};
use serde_json::Value;
use std::fs;

/// The nodes are the worker n1, the broker n2 and the cache n3. The broker objects to a restart.
fn with_broker(exempt: &str) -> SmallSystem {
    let broker = format!("[ -e again ] && echo WRONG; {IDLE}");
    let keys = format!("ready = ['true']\nexempt = {exempt}");
    stack(&[("worker", IDLE, "ready = ['true']"), ("broker", &broker, &keys), ("cache", IDLE, "ready = ['true']")])
}

/// Returns the nemeses that have hit a node or one of its links.
fn nemeses_at(node: &str, results: &Value) -> Vec<String> {
    let mut faults = results["faults"].as_array().expect("faults").clone();
    faults.retain(|fault| ["nodes", "links", "links_cut"].iter().any(|key| fault[key].to_string().contains(node)));
    faults.iter().map(|fault| fault["nemesis"].as_str().expect("a name").to_owned()).collect()
}

#[test]
#[ignore = "needs a sandbox"]
fn no_drawn_fault_hits_an_exempt_role_or_its_links() {
    let system = with_broker("true");
    for options in ["", "--nemesis kill,restart,partition,pause --nemesis-interval 1s --time-limit 20s"] {
        assert_says(&system, options, 0, &["broker was exempt from these faults: all"]);
        assert_eq!(nemeses_at("n2", &system.results()), [""; 0]);
        assert!(nemeses_at("n3", &system.results()).contains(&"partition".to_owned()));
    }
    let system = with_broker("['crashes', 'stop', 'partition']");
    assert_says(&system, "", 0, &["exempt from these faults: crashes, partition, stop"]);
    assert_eq!(nemeses_at("n2", &system.results()), ["pause"]);
    assert!(system.run("doctor --system system.toml", 0).contains("n2 (broker) is exempt from kills"));
}

#[test]
fn a_fault_without_a_target_is_refused() {
    for target in ["nodes = ['n2']", "role = 'broker'"] {
        let system =
            with_broker("['kill']").faults(&[&format!("nemesis = 'kill', {target}, start = '1s', duration = '1s'")]);
        assert_says(&system, SCHEDULE, 254, &["aims at n2 (broker), but broker is exempt"]);
    }
    assert_says(&with_broker("['kil']"), "", 254, &["did you mean `kill`?"]);
    let pair = stack(&[("worker", IDLE, ""), ("broker", IDLE, "exempt = 'network'")]);
    assert_says(&pair, "--nemesis kill,partition", 254, &["`partition`: `exempt` leaves nothing"]);
    let alone = stack(&[("worker", IDLE, "exempt = true")]);
    for command in ["test", "test --nemesis all", "test --nemesis swarm", "search --trials 2"] {
        let said = alone.run(&format!("{command} --system system.toml --deterministic"), 254);
        assert!(said.contains("`exempt` leaves nothing"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_search_keeps_to_the_exemptions() {
    let options = "--nemesis kill,stop --deterministic --trials 8 --jobs 1 --seed 1";
    let said = with_broker("true").run(&format!("search --system system.toml {options}"), 0);
    assert!(said.contains("broker was exempt"), "{said}");
    with_broker("false").run(&format!("search --system system.toml {options}"), 1);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_search_names_what_its_role_leaves_out() {
    let system =
        with_broker("false").replace("system.toml", "test.nodes = 1", "test.nodes = 1\nactions.rotate = ['true']");
    let arguments = "search --system system.toml --role cache --deterministic --trials 4 --jobs 1 --seed 1";
    system.command(arguments).output().expect("the program starts");
    let stored = fs::read_to_string(system.folder().join("runs/search/search.json")).expect("a search");
    assert!(
        stored.contains("left out these kinds of faults: action, preempt") && stored.contains("rotate"),
        "{stored}"
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn a_fault_waits_for_a_node_that_is_not_exempt() {
    let system = stack(&[("worker", IDLE, "ready = ['true']"), ("load", IDLE, "ready = ['true']\nexempt = true")])
        .faults(&[
            "nemesis = 'kill', nodes = ['n1'], start = '1s', duration = '1s'",
            "nemesis = 'pause', target = 'one', start = '1500ms', duration = '1s'",
        ]);
    assert_says(&system, SCHEDULE, 0, &[]);
    assert_eq!(nemeses_at("n1", &system.results()), ["kill", "pause"]);
}
