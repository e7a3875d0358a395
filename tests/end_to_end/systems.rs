//! Tests of systems that others wrote. Their programs have to be installed.

use super::{bad_input::refused, latest, results, retry::run_until_found, run, stderr, stdout, whitewater};
use std::{collections::BTreeSet, fs, path::Path};
use whitewater_model::store::read_history;

#[test]
#[ignore = "needs a sandbox and etcd"]
fn etcd_is_valid_under_partitions_and_its_leaders_are_known() {
    let out = crate::folder();
    let output = run("test --system etcd --nemesis partition --nodes 3 --time-limit 4s --seed 5", out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let run = latest(out.path());
    assert_eq!(results(&run)["verdict"], "valid");
    let roles = ["n1", "n2", "n3"].map(|node| fs::read_to_string(run.join(format!("nodes/{node}/roles.jsonl"))));
    assert!(roles.iter().flatten().any(|roles| roles.contains("\"leader\"")), "{roles:?}");
    let report = fs::read_to_string(run.join("report.html")).expect("a report");
    assert!(report.contains("data-chart=\"roles\""));
    assert_eq!(nodes_of_last_reads(&run), BTreeSet::from(["n1", "n2", "n3"].map(str::to_owned)));
}

#[test]
#[ignore = "needs a sandbox and etcd"]
fn etcd_and_its_messages_are_valid_under_actions_and_it_sends_a_snapshot_to_a_new_member() {
    let out = crate::folder();
    let test = |_| run("test --system etcd-wire --nemesis action,membership --nodes 3 --rate 100 --seed 1", out.path());
    // A removed member can panic at a request for its status: etcd's issue 21966.
    let mut outputs = (0..4).map(test).filter(|output| !stdout(output).contains("IsLocalMemberLear"));
    let output = outputs.next().expect("the panic is rare");
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let run = latest(out.path());
    let messages = results(&run)["checkers"]["raft-messages"]["summary"].to_string();
    assert!(messages.contains("keep the rules") && !messages.contains("decoded"), "{messages}");
    let logs =
        ["n1", "n2", "n3"].map(|node| fs::read_to_string(run.join(format!("nodes/{node}/stderr"))).expect("a log"));
    for text in ["send database snapshot", "finished scheduled compaction", "finished defragmenting"] {
        assert!(logs.iter().any(|log| log.contains(text)), "{text}");
    }
}

/// Demands that one of a few runs shows a known weakness. Whether one does depends on the timing.
fn finds_a_violation(options: &str, out: &Path) {
    run_until_found(&format!("test {options} --fail-fast"), out, 1, 4);
}

/// Returns the nodes that answered reads of the last key after the last write.
fn nodes_of_last_reads(run: &Path) -> BTreeSet<String> {
    let operations = read_history(&run.join("history.jsonl"), u64::MAX).operations;
    let key = &operations.last().expect("operations").input[0];
    let reads = operations.iter().rev().take_while(|operation| operation.f == "read");
    reads.filter(|read| read.input[0] == *key).filter_map(|read| read.node.as_ref().map(ToString::to_string)).collect()
}

#[test]
#[ignore = "needs a sandbox and Redis"]
fn redis_is_valid_until_its_primary_is_cut_off_and_then_loses_writes() {
    let out = crate::folder();
    let output = run("test --system redis-sentinel --nemesis none --nodes 3 --time-limit 1s", out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    finds_a_violation("--system redis-sentinel --nemesis partition", out.path());
    assert_eq!(results(&latest(out.path()))["checkers"]["linearizability"]["verdict"], "invalid");
}

#[test]
#[ignore = "needs a sandbox and ZooKeeper"]
fn zookeeper_is_valid_under_kills_until_any_server_answers_reads() {
    let out = crate::folder();
    let output = run("test --system zookeeper --nemesis kill --nodes 3 --seed 5", out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    assert!(results(&latest(out.path()))["checkers"]["linearizability"]["counts"]["operations"].as_u64() > Some(500));
    finds_a_violation("--system zookeeper --reads stale --nemesis partition --nodes 3 --rate 0", out.path());
}

/// Before version 2.9.21, two compare-and-sets from the same value can both succeed in a cluster. One client cannot show that.
#[test]
#[ignore = "needs a sandbox, FUSE and NATS"]
fn nats_is_valid_with_one_client_and_loses_writes_when_the_power_fails() {
    let out = crate::folder();
    let output = run("test --system nats --nemesis none --nodes 3 --concurrency 1 --time-limit 2s", out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    assert!(results(&latest(out.path()))["checkers"]["linearizability"]["counts"]["operations"].as_u64() > Some(20));
    finds_a_violation("--system nats --nemesis power --nodes 1 --concurrency 1", out.path());
}

#[test]
#[ignore = "needs a sandbox"]
fn a_missing_program_is_reported_with_its_package() {
    refused(&["test", "--system", "etcd", "--binary", "etcd=/no/file"], 254, &["/no/file", "there is no such file"]);
    let out = crate::folder();
    let mut command = whitewater();
    let output = command.args(["test", "--system", "etcd", "--out"]).arg(out.path()).env("PATH", "").output().unwrap();
    assert_eq!(output.status.code(), Some(254));
    assert!(stderr(&output).contains("apt-get install etcd-server"), "{}", stderr(&output));
}

#[test]
#[ignore = "needs a sandbox and etcd"]
fn known_weaknesses_are_found_and_listed_with_the_faults_that_cause_them() {
    let out = crate::folder();
    let output = run("findings etcd-stale --times 1 --budget 5s", out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let table = stdout(&output);
    let row = table.lines().last().expect("a row");
    assert!(row.starts_with("| etcd ") && row.contains("| 1 of 1 |") && row.contains("partition"), "{table}");
    let kept: Vec<_> = fs::read_dir(out.path().join("findings")).unwrap().flatten().collect();
    let has_report = |folder: &Path| folder.join("report.html").exists() || folder.join("run/report.html").exists();
    assert!(!kept.is_empty() && kept.iter().all(|folder| has_report(&folder.path())), "{kept:?}");
}
