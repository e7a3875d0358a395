//! The stores that each workload meets, and the verdicts that they must get.

use crate::{
    store::Behaviour::{self, *},
    system,
};
use std::{collections::BTreeSet, env};
use whitewater_plan::{promise, registry::WORKLOADS};

/// The variable that adds the stores whose runs take longest.
pub const ALL_CASES: &str = "WHITEWATER_ALL_CASES";

const VALID: &[i32] = &[0];
const VIOLATION: &[i32] = &[1];
const MISSED_LIMIT: &[i32] = &[3];
const ACCUSED: &[i32] = &[1, 3];
const NOT_VALID: &[i32] = &[1, 2, 3, 4];

/// They run the user's own programs, and send no request to a store.
const WITHOUT_STORE: [&str; 2] = ["commands", "health"];

/// A store, the exit codes that it may get, and the reason.
type Case = (Behaviour, &'static [i32], &'static str);

pub struct Row {
    pub workload: &'static str,
    promise: Option<&'static str>,
    /// They add to the usual cases, or replace one.
    special: &'static [Case],
}

const fn row(workload: &'static str, special: &'static [Case]) -> Row {
    Row { workload, promise: None, special }
}

const fn weak(workload: &'static str, promise: &'static str, special: &'static [Case]) -> Row {
    Row { workload, promise: Some(promise), special }
}

const LAGS: Case = (Lags, VALID, "reads may be old until the time for recovery is over");
const THROTTLES: Case = (Throttles, VALID, "a backlog may take longer than the time for recovery while it shrinks");
const SUBSCRIBES: Case = (SubscribesSlowly, VALID, "a new consumer may get nothing at first");
const STREAMS: &[Case] = &[LAGS, THROTTLES, SUBSCRIBES, (NeedsLongWaits, VALID, "a relay may poll its source seldom")];

pub const ROWS: &[Row] = &[
    row("register", &[]),
    weak("register", "sequential", &[]),
    weak("register", "eventual", &[LAGS, (Ignores("cas"), VALID, "a register may keep any of its writes")]),
    row("follower-reads", &[]),
    row("session", &[(NeverRefuses("increment"), VIOLATION, "a repeated command must not be executed")]),
    row("set", &[]),
    weak("set", "eventual", &[LAGS]),
    row("counter", &[]),
    weak("counter", "eventual", &[LAGS]),
    row("append", &[]),
    weak("append", "read-committed", &[]),
    row("rows", &[]),
    weak("rows", "fresh-read-committed", &[]),
    row("rw-register", &[]),
    weak("rw-register", "read-committed", &[]),
    row("queue", &[]),
    weak(
        "queue",
        "at-least-once",
        &[
            THROTTLES,
            SUBSCRIBES,
            (Repeats(2), VALID, "an element may come again"),
            (Ignores("dequeue"), MISSED_LIMIT, "the queue has to drain"),
            (Repeats(u32::MAX), MISSED_LIMIT, "the queue has to drain"),
        ],
    ),
    row("unique-ids", &[]),
    row("stale-read", &[]),
    row("bank", &[(NeverRefuses("open"), VIOLATION, "an account that exists keeps its balance")]),
    weak("bank", "snapshot-isolation", &[LAGS]),
    row("lock", &[]),
    row("long-fork", &[LAGS]),
    row("delete", &[]),
    row("remove", &[]),
    row("watch", STREAMS),
    weak("watch", "at-least-once", STREAMS),
    row(
        "lease",
        &[
            (EndsLeasesLate, VALID, "a lease may last longer than its TTL"),
            (RevivesLeases, VIOLATION, "a lease that has ended cannot be renewed, even if its key is free"),
        ],
    ),
    row(
        "jobs",
        &[
            THROTTLES,
            SUBSCRIBES,
            (Ignores("take"), VALID, "a queue need not hide a job that it has delivered"),
            (Ignores("ack"), MISSED_LIMIT, "the queue has to drain"),
            (Repeats(2), VALID, "a job may come again after its acknowledgement"),
        ],
    ),
    row("broadcast", &[LAGS]),
    row("kafka", &[LAGS, THROTTLES, SUBSCRIBES]),
    row("echo", &[(Ignores("echo"), VALID, "an echo needs no state"), (AlwaysAgrees, VALID, "an echo needs no state")]),
    row("g-set", &[LAGS]),
    row("g-counter", &[LAGS]),
    row("pn-counter", &[LAGS]),
];

pub fn assert_complete() {
    let tested = ROWS.iter().filter(|row| row.promise.is_none()).map(|row| row.workload).chain(WITHOUT_STORE);
    let known = BTreeSet::from_iter(WORKLOADS.iter().map(|(name, _)| name));
    assert_eq!(BTreeSet::from_iter(tested), known, "each workload needs a row");
}

impl Row {
    fn cases(&self) -> Vec<Case> {
        let workload = promise::workload(&system::test(self.workload, self.promise)).expect("a workload");
        let mut cases = vec![
            (Slow, VALID, "it is correct"),
            (AlwaysAgrees, ACCUSED, "it stores nothing"),
            (NeverComesBack, MISSED_LIMIT, "it has to recover"),
        ];
        for function in workload.functions() {
            cases.push((Ignores(function), ACCUSED, "each request has to work"));
            if env::var_os(ALL_CASES).is_some() {
                cases.push((NeverAnswers(function), NOT_VALID, "each request has to be tested"));
            }
        }
        for function in workload.conditional_functions() {
            cases.push((NeverRefuses(function), VIOLATION, "the request has a condition"));
        }
        cases.retain(|(usual, ..)| self.special.iter().all(|(special, ..)| special != usual));
        cases.extend(self.special);
        cases
    }

    pub fn assert_verdicts(&self) {
        let mut wrong = String::new();
        for (behaviour, codes, reason) in self.cases() {
            let results = system::run(system::test(self.workload, self.promise), behaviour);
            if !codes.contains(&results.exit_code) {
                wrong += &format!(
                    "\n{behaviour:?} needs {codes:?} ({reason}), but got {}: {}",
                    results.exit_code, results.reason
                );
            }
        }
        assert!(wrong.is_empty(), "{} {}:{wrong}", self.workload, self.promise.unwrap_or_default());
    }
}
