//! `--consistency`: a small system that keeps a weak promise is valid, and one that breaks it is not. The systems are in
//! the folder `promises`.

use super::small_system::SmallSystem;

/// The partition lasts until the workload is over, so the first final reads find nodes that differ.
const PARTITION: &str = r#"nemesis = "partition", nodes = ["n3"], start = "500ms", duration = "2s""#;
const EVENTUAL: &str = "--consistency eventual --nodes 3 --schedule faults.toml --time-limit 2s --recovery 4s";

fn system(module: &str, answer: &str, operations: &str) -> SmallSystem {
    SmallSystem::new(&format!("from promise import *\nserve({answer})")).file("promise.py", module).replace(
        "system.toml",
        r#""read", "write", "cas", "add""#,
        operations,
    )
}

fn gossip(answer: &str) -> SmallSystem {
    system(include_str!("promises/gossip.py"), answer, r#""read", "write", "add", "add-and-get""#).faults(&[PARTITION])
}

#[track_caller]
fn assert_says(said: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| said.contains(part)), "{parts:?}: {said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_store_that_converges_is_eventual_and_not_linearizable() {
    let store = gossip("replica()");
    for workload in ["register", "counter", "set"] {
        let said = store.simulate(&format!("{EVENTUAL} --workload {workload}"), 0);
        assert_says(&said, &["as eventual", "allowed: keys not linearizable"]);
    }
    assert_says(&store.run("check latest", 0), &["as eventual"]);
    store.run("check latest --consistency linearizable", 1);
    let report = std::fs::read_to_string(store.folder().join("runs/latest/report.html")).expect("a report");
    assert_says(&report, &["promise: eventual", "allowed: keys not linearizable"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_replica_that_misses_an_update_for_good_is_not_eventual() {
    let store = gossip(r#"replica(misses_one=NAME == "n2")"#);
    assert_says(&store.simulate(&format!("{EVENTUAL} --workload set"), 1), &["Lost Element"]);
    assert_says(&store.run("check latest", 1), &["the last read at n2 does not show it"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_answers_nothing_does_not_agree() {
    let store = gossip(r#"(lambda request: error(11, "closed")) if NAME == "n2" else replica()"#);
    assert_says(&store.simulate(&format!("{EVENTUAL} --workload set"), 3), &["node n2 is not known to agree"]);
}

fn broker(wait: &str) -> SmallSystem {
    system(include_str!("promises/broker.py"), &format!("broker({wait})"), r#""enqueue", "dequeue""#)
}

const AT_LEAST_ONCE: &str = "--workload queue --consistency at-least-once --nemesis none --time-limit 2s --fail-fast";

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_queue_that_delivers_again_and_late_is_at_least_once_and_not_fifo() {
    let broker = broker("4");
    let said = broker.simulate(&format!("{AT_LEAST_ONCE} --recovery 20s"), 0);
    assert_says(&said, &["acknowledged elements came out", "allowed: duplicates"]);
    assert!(!said.contains("was stopped"), "{said}");
    broker.run("check latest", 0);
    broker.run("check latest --consistency fifo", 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_queue_that_drops_a_message_is_not_at_least_once() {
    let broker = broker("3600");
    assert_says(&broker.simulate(&format!("{AT_LEAST_ONCE} --recovery 2s"), 1), &["element 5 was put into"]);
    assert_says(&broker.run("explain latest", 0), &["Lost Element"]);
    assert_says(&broker.run("replay latest", 1), &["as at-least-once", "element 5 was put into"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_store_that_lags_is_sequential_if_clients_read_their_own_writes() {
    let store = |answer| system(include_str!("promises/lagging.py"), answer, r#""read", "write", "cas""#);
    let options = "--consistency sequential --nodes 3 --concurrency 6 --rate 150 --nemesis none --fail-fast";
    let said = store("replica(True)").simulate(&format!("{options} --time-limit 3s"), 0);
    assert_says(&said, &["allowed: keys not linearizable"]);
    assert!(!said.contains("was stopped"), "{said}");
    let said = store("replica(False)").simulate(&format!("{options} --time-limit 10s"), 1);
    assert_says(&said, &["was stopped", "Sequential Consistency"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_commit_may_become_visible_late_and_may_be_lost_only_if_the_settings_say_so() {
    let store = |delay| system(include_str!("promises/lists.py"), &format!("lists({delay})"), r#""txn""#);
    let options = "--workload append --consistency serializable --nemesis none --time-limit 3s";
    assert_says(&store(2).simulate(&format!("{options} --recovery 20s"), 0), &["the final reads lack none of"]);
    let store = store(3600);
    assert_says(&store.simulate(&format!("{options} --recovery 2s"), 1), &["Lost Commit"]);
    assert_says(&store.run("check latest", 1), &["acknowledged commits are lost"]);
    store.run("check runs/latest/history.jsonl --model list-append --consistency serializable", 0);
    let said = store.simulate(&format!("{options} --may-lose-commits"), 0);
    assert_says(&said, &["VALID as serializable", "- the final reads lack"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_store_that_keeps_no_commit_proves_nothing_even_if_it_may_lose_them() {
    let store = system("", r#"lambda request: {"txn": request["txn"]}"#, r#""txn""#);
    let options =
        "--workload rw-register --consistency read-uncommitted --may-lose-commits --nemesis none --time-limit 1s";
    assert_says(&store.simulate(options, 4), &["no write was ever seen by another operation"]);
}
