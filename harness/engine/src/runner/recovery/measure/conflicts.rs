//! Finds the refusals that a concurrent change may have caused. Their share grows with the latency, so it is not constant in a
//! correct system.

use super::Failure;
use crate::{
    history::{Operation, Outcome},
    runner::recovery::final_reads::keys,
};
use std::collections::BTreeMap;

pub(super) struct Changes<'a> {
    successful: Periods<'a>,
    attempted: Periods<'a>,
}

/// Some changes of each key, in the order of their calls. Each has the latest end up to it, in ns.
#[derive(Default)]
struct Periods<'a>(BTreeMap<&'a str, Vec<(u64, u64)>>);

impl<'a> Changes<'a> {
    pub fn of(operations: &'a [Operation]) -> Changes<'a> {
        let mut all = Changes { successful: Periods::default(), attempted: Periods::default() };
        for change in operations.iter().filter(|it| !it.only_reads()) {
            all.attempted.add(change);
            if change.outcome == Outcome::Ok {
                all.successful.add(change);
            }
        }
        all
    }

    pub fn classify(&self, failed: &Operation) -> Failure {
        match failed.outcome {
            Outcome::Fail if self.successful.overlap(failed) => Failure::Conflict,
            Outcome::Fail if self.attempted.overlap(failed) => Failure::Collision,
            _ => Failure::Error,
        }
    }
}

impl<'a> Periods<'a> {
    fn add(&mut self, change: &'a Operation) {
        for key in keys(&change.input) {
            let changes = self.0.entry(key).or_default();
            let latest_end = changes.last().map_or(0, |(_, end)| *end).max(change.last_time());
            changes.push((change.call_time, latest_end));
        }
    }

    /// Returns whether another change of one of its keys has run beside an operation.
    fn overlap(&self, operation: &Operation) -> bool {
        let is_contended = |key: &&str| {
            let changes = self.0.get(key).map_or(&[][..], Vec::as_slice);
            let (earlier, later) = changes.split_at(changes.partition_point(|(call, _)| *call < operation.call_time));
            let next_call = later.iter().map(|(call, _)| *call).find(|call| *call > operation.call_time);
            earlier.last().is_some_and(|(_, latest_end)| *latest_end > operation.call_time)
                || next_call.is_some_and(|call| call < operation.last_time())
        };
        keys(&operation.input).iter().any(is_contended)
    }
}
