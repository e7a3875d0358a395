//! Tests that each checker finds a violation in a cluster with a suitable bug. The tests in `node/tests/simulation`
//! find most bugs without real processes.

use super::{results, run, stderr, stdout};

/// Tests clusters with this bug, with one seed after the other, until the checker finds a violation.
fn accuses(checker: &str, bug: &str, options: &str) {
    const RUNS_MAX: u64 = 20;
    for seed in 1..=RUNS_MAX {
        let out = crate::folder();
        let output = run(&format!("test --bug {bug} {options} --rate 500 --seed {seed}"), out.path());
        let code = output.status.code();
        assert!(matches!(code, Some(0..=4)), "{bug}, seed {seed}: {}\n{}", stdout(&output), stderr(&output));
        let found = results(&super::latest(out.path()))["checkers"][checker].clone();
        if found["verdict"] == "invalid" {
            assert_eq!(code, Some(1), "{bug}, seed {seed}: {}", stdout(&output));
            assert!(found["violations"][0]["summary"].is_string(), "{found}");
            return;
        }
    }
    panic!("{checker} did not find {bug} in {RUNS_MAX} runs");
}

#[test]
fn raft_safety() {
    accuses("raft-safety", "vote-not-persisted", "--nemesis kill --nemesis-interval 700ms --time-limit 6s --fail-fast");
}

#[test]
fn linearizability() {
    let options = "--nemesis partition --nemesis-interval 700ms --concurrency 30 --time-limit 6s --fail-fast";
    accuses("linearizability", "stale-read", options);
}

#[test]
fn exactly_once() {
    let options = "--workload session --nemesis kill --nemesis-interval 700ms --time-limit 3s";
    accuses("exactly-once", "no-deduplication", options);
}

/// Defines tests in which a leader that was cut off acknowledges writes that its successor does not have.
macro_rules! lost_writes {
    ($($test:ident $workload:literal $checker:literal;)*) => {
        $(#[test]
        fn $test() {
            let options = "--nemesis partition --nemesis-interval 1s --time-limit 3s --workload";
            accuses($checker, "ack-before-quorum", &format!("{options} {}", $workload));
        })*
    };
}

lost_writes! {
    set "set" "set-full";
    append "append" "transactions";
    rw_register "rw-register" "transactions";
    queue "queue" "fifo-queue";
    unique_ids "unique-ids" "unique-ids";
    bank "bank" "bank";
    lock "lock" "mutual-exclusion";
}
