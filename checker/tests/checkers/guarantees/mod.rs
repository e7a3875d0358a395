//! Tests of the checkers of session guarantees, staleness, long forks, banks, sets, queues and ids. Most compare a
//! checker with an oracle that tries every possibility, on small histories.

mod bank;
mod long_fork;
mod random;
mod session_guarantees;
mod set_full;
mod staleness;
mod total_queue;
mod unique_ids;

use serde_json::Value;
use std::sync::Arc;
use whitewater_checker::{
    Budget, CheckResult, Checker, Record, Witness,
    history::{Operation, Outcome},
};

/// Returns an operation. `ret` is the position of its completion, or `None` if its outcome is unknown.
fn operation(
    process: u64,
    f: &str,
    input: impl Into<Arc<Value>>,
    output: impl Into<Arc<Value>>,
    call: u64,
    ret: Option<u64>,
) -> Operation {
    Operation {
        process,
        f: f.into(),
        input: input.into(),
        output: output.into(),
        outcome: if ret.is_some() { Outcome::Ok } else { Outcome::Info },
        error: None,
        found: None,
        node: None,
        call,
        ret,
        call_time: call * 1_000_000,
        end_time: ret.map(|ret| ret * 1_000_000),
    }
}

fn check(checker: &dyn Checker, operations: Vec<Operation>) -> CheckResult {
    checker.check(&Record { operations, ..Record::default() }, Budget::default())
}

/// Returns the texts of the operations that the first violation shows.
fn shown(result: &CheckResult) -> Vec<&str> {
    match &result.violations[0].witness {
        Witness::Operations { operations, .. } => operations.iter().map(|operation| operation.text.as_str()).collect(),
        other => panic!("{other:?}"),
    }
}
