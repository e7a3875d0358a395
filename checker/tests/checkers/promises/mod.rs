//! Tests of the checkers of weaker promises. Each is compared with brute force on small random histories.

mod at_least_once;
mod broadcast;
mod durability;
mod eventual;
mod message_log;
mod sequential;
mod write_cycles;

use serde_json::{Value, json};
use whitewater_checker::{
    Budget, CheckResult, Checker, Record,
    history::{Operation, Outcome},
};

const MS: u64 = 1_000_000;

/// Builds a record in which the operations follow each other, one every 2 ms, all on one key.
#[derive(Default)]
struct Story(Record);

impl Story {
    /// Adds an operation that succeeded, and returns it for changes.
    fn add(&mut self, process: u64, f: &str, argument: impl Into<Value>, answer: impl Into<Value>) -> &mut Operation {
        let call = 2 * self.0.operations.len() as u64;
        self.0.operations.push(Operation {
            process,
            f: f.into(),
            input: json!(["k", argument.into()]).into(),
            output: json!(["k", answer.into()]).into(),
            outcome: Outcome::Ok,
            error: None,
            found: None,
            node: None,
            call,
            ret: Some(call + 1),
            call_time: call * MS,
            end_time: Some((call + 1) * MS),
        });
        self.0.operations.last_mut().expect("an operation")
    }

    /// Ends the workload. Later operations need greater process numbers.
    fn end_workload(&mut self) {
        self.0.workload_end = 2 * self.0.operations.len() as u64 * MS - 1;
    }

    fn check(&self, checker: &dyn Checker) -> CheckResult {
        checker.check(&self.0, Budget::default())
    }
}

fn end_as(operation: &mut Operation, outcome: Outcome) {
    operation.outcome = outcome;
    operation.ret = operation.ret.filter(|_| outcome != Outcome::Info);
}

/// Returns the operations of each choice of those with an unknown outcome, together with all that succeeded.
fn choices<'a>(operations: &[&'a Operation]) -> Vec<Vec<&'a Operation>> {
    operations.iter().fold(vec![Vec::new()], |choices, &operation| {
        let with = choices.iter().map(|choice| [&choice[..], &[operation]].concat());
        match operation.outcome {
            Outcome::Ok => with.collect(),
            Outcome::Fail => choices,
            Outcome::Info => with.chain(choices.clone()).collect(),
        }
    })
}

const OUTCOMES: [Outcome; 6] = [Outcome::Ok, Outcome::Ok, Outcome::Ok, Outcome::Ok, Outcome::Info, Outcome::Fail];
