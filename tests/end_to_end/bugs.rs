//! Tests that each checker finds a violation in a cluster with a suitable bug. The tests in `node/tests/simulation`
//! find most bugs without processes.

use super::{latest, needs_simulator, results, schedule, simulate, stdout};

const LEADER_CUT_OFF: &str = "{ nemesis = 'partition', shape = 'leader', start = '200ms', duration = '1200ms' }";

/// Demands that the checker finds a violation in a cluster with this bug.
fn accuses(checker: &str, bug: &str, faults: &str, options: &str) {
    needs_simulator!();
    let out = crate::folder();
    let schedule = schedule(faults, out.path());
    let test = format!("test --bug {bug} --nodes 3 {schedule} --time-limit 1500ms {options} --seed 1");
    let output = simulate(&test, out.path(), 1);
    let found = &results(&latest(out.path()))["checkers"][checker];
    assert_eq!(found["verdict"], "invalid", "{}", stdout(&output));
    assert!(found["violations"][0]["summary"].is_string(), "{found}");
}

#[test]
fn raft_safety() {
    let kill = "{ nemesis = 'kill', target = 'all', start = '200ms', duration = '500ms' }";
    accuses("raft-safety", "vote-not-persisted", kill, "--rate 50");
}

#[test]
fn linearizability() {
    accuses("linearizability", "stale-read,no-quorum-check", LEADER_CUT_OFF, "--concurrency 30");
}

#[test]
fn exactly_once() {
    accuses("exactly-once", "no-deduplication", LEADER_CUT_OFF, "--workload session");
}

#[test]
fn lock() {
    // The new leader has to find the locks free, and most of them are free only at the start.
    let cut = "{ nemesis = 'partition', shape = 'leader', start = 0, duration = '1400ms' }";
    accuses("mutual-exclusion", "ack-before-quorum", cut, "--workload lock --concurrency 30 --rate 300");
}

#[test]
fn rw_register() {
    // A key shows its lost write only if it is read before the next write. More clients have more keys.
    accuses("transactions", "ack-before-quorum", LEADER_CUT_OFF, "--workload rw-register --concurrency 60 --rate 300");
}

/// Defines tests in which a leader that was cut off acknowledges writes that its successor does not have.
macro_rules! lost_writes {
    ($($test:ident $workload:literal $checker:literal;)*) => {
        $(#[test]
        fn $test() {
            accuses($checker, "ack-before-quorum", LEADER_CUT_OFF, concat!("--workload ", $workload));
        })*
    };
}

lost_writes! {
    set "set" "set-full";
    append "append" "transactions";
    queue "queue" "fifo-queue";
    unique_ids "unique-ids" "unique-ids";
    bank "bank" "bank";
}
