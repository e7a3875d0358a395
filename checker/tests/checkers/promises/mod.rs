//! Tests of the checkers of weaker promises, and of watches, leases, jobs and replicas. Each is compared with
//! brute force on small random histories.

mod at_least_once;
mod broadcast;
mod change_stream;
mod durability;
mod eventual;
mod jobs;
mod kafka;
mod leases;
mod message_log;
mod replicas;
mod sequential;
mod write_cycles;

use rand::RngExt;
use serde_json::{Value, json};
use std::time::Duration;
use whitewater_checker::{
    Budget, CheckResult, Checker, Patience, Record, Verdict,
    history::{Fault, Operation, Outcome},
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

    /// Moves the starts and the ends of the operations at random, so that neighbours may overlap.
    fn overlap(&mut self, random: &mut impl RngExt) {
        let operations = &mut self.0.operations;
        let mut events = Vec::new();
        for index in 0..operations.len() {
            events.extend([
                (index, false, index),
                (index + random.random_range(0..4_usize).saturating_sub(1), true, index),
            ]);
        }
        events.sort_unstable();
        for (event, (_, is_end, index)) in (0..).zip(events) {
            let operation = &mut operations[index];
            match is_end {
                true => (operation.ret, operation.end_time) = (operation.ret.and(Some(event)), Some(event * MS)),
                false => (operation.call, operation.call_time) = (event, event * MS),
            }
        }
    }

    fn change_clock(&mut self, at_ms: u64) {
        self.0.faults.push(Fault { started: Some(at_ms * MS), healed: Some(at_ms * MS), ..Fault::default() });
    }

    /// Returns the property of the first violation. The verdict must not be unknown.
    fn property(&self, checker: &dyn Checker) -> Option<String> {
        let result = self.check(checker);
        assert_ne!(result.verdict, Verdict::Unknown, "{result:?}");
        result.violations.first().map(|violation| violation.property.clone())
    }

    fn check(&self, checker: &dyn Checker) -> CheckResult {
        checker.check(&self.0, Budget::default())
    }
}

const fn patience(recovery_ms: u64) -> Patience {
    Patience { recovery: Duration::from_millis(recovery_ms), changes_clocks: |_| true }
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
