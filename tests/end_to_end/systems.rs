//! Tests of systems that others wrote. Their programs have to be installed.

use super::{latest, results, run, stderr, stdout, whitewater};
use harness::store::read_history;
use std::{collections::BTreeSet, fs, path::Path};

#[test]
fn etcd_is_valid_under_partitions_and_its_leaders_are_known() {
    let out = tempfile::tempdir().unwrap();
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

/// Returns the nodes that answered reads of the last key after the last write.
fn nodes_of_last_reads(run: &Path) -> BTreeSet<String> {
    let operations = read_history(&run.join("history.jsonl"), u64::MAX).operations;
    let key = &operations.last().expect("operations").input[0];
    let reads = operations.iter().rev().take_while(|operation| operation.f == "read");
    reads.filter(|read| read.input[0] == *key).filter_map(|read| read.node.as_ref().map(ToString::to_string)).collect()
}

#[test]
fn redis_is_valid_until_its_primary_is_cut_off_and_then_loses_writes() {
    let out = tempfile::tempdir().unwrap();
    let output = run("test --system redis-sentinel --nemesis none --nodes 3 --time-limit 1s", out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let output = run("test --system redis-sentinel --nemesis partition --fail-fast", out.path());
    assert_eq!(output.status.code(), Some(1), "{}\n{}", stdout(&output), stderr(&output));
    assert_eq!(results(&latest(out.path()))["checkers"]["linearizability"]["verdict"], "invalid");
}

#[test]
fn a_missing_program_is_reported_with_its_package() {
    let out = tempfile::tempdir().unwrap();
    let mut command = whitewater();
    let output = command.args(["test", "--system", "etcd", "--out"]).arg(out.path()).env("PATH", "").output().unwrap();
    assert_eq!(output.status.code(), Some(254));
    assert!(stderr(&output).contains("apt-get install etcd-server"), "{}", stderr(&output));
}

#[test]
fn known_weaknesses_are_found_and_listed_with_the_faults_that_cause_them() {
    let out = tempfile::tempdir().unwrap();
    let output = run("findings etcd-stale --times 1 --budget 5s", out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let table = stdout(&output);
    let row = table.lines().last().expect("a row");
    assert!(row.starts_with("| etcd ") && row.contains("| 1 of 1 |") && row.contains("partition"), "{table}");
    let kept: Vec<_> = fs::read_dir(out.path().join("findings")).unwrap().flatten().collect();
    let has_report = |folder: &Path| folder.join("report.html").exists() || folder.join("run/report.html").exists();
    assert!(!kept.is_empty() && kept.iter().all(|folder| has_report(&folder.path())), "{kept:?}");
}
