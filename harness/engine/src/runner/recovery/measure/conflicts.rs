//! Finds the refusals that a concurrent change may have caused. Their share grows with the latency, so it is not constant in a
//! correct system.

use super::Failure;
use crate::{
    checker::is_served,
    history::{Operation, Outcome},
    mask::masked,
    runner::recovery::final_reads::keys,
};
use std::collections::{BTreeMap, BTreeSet};

/// The other party of a conflict may fail, too, so not each one is recognised.
pub(super) const CONFLICT_SHARE: f64 = 0.9;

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

    pub fn classify(&self, failed: &Operation, aborts: &Aborts) -> Failure {
        match failed.outcome {
            Outcome::Fail if aborts.include(failed) && self.attempted.overlap(failed) => Failure::Collision,
            Outcome::Fail if self.successful.overlap(failed) => Failure::Conflict,
            _ => Failure::Error,
        }
    }
}

/// The masked errors of each function whose clients mostly abort each other before the faults. Such clients can get into a
/// state in which none of them succeeds.
pub(super) struct Aborts(BTreeMap<String, BTreeSet<String>>);

impl Aborts {
    pub fn of(early: &[Operation]) -> Aborts {
        let mut aborts = BTreeMap::new();
        for function in BTreeSet::from_iter(early.iter().map(|operation| &*operation.f)) {
            let tries = early.iter().filter(|operation| operation.f == function && !operation.only_reads());
            let mut failed = Vec::from_iter(tries.clone().filter(|operation| !is_served(operation)));
            if 2 * failed.len() <= tries.count() {
                continue;
            }
            failed.retain(|operation| operation.outcome == Outcome::Fail);
            let (refusals, changes) = (failed.len(), Changes::of(early));
            failed.retain(|operation| changes.attempted.overlap(operation));
            if failed.len() as f64 >= CONFLICT_SHARE * refusals as f64 {
                let errors = BTreeSet::from_iter(failed.iter().filter_map(|operation| operation.error.as_deref()));
                aborts.insert(function.to_owned(), errors.into_iter().map(masked).collect());
            }
        }
        Aborts(aborts)
    }

    fn include(&self, failed: &Operation) -> bool {
        let error = failed.error.as_deref().unwrap_or_default();
        self.0.get(&*failed.f).is_some_and(|errors| errors.contains(&masked(error)))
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

#[cfg(test)]
mod tests {
    use super::{super::super::example::operation, *};

    /// One starts every 10 ns.
    fn writes(length: u64, error: impl Fn(u64) -> Option<&'static str>) -> Vec<Operation> {
        Vec::from_iter((0..100).map(|number| operation("write", 10 * number..10 * number + length, error(number))))
    }

    #[test]
    fn failed_writes_have_aborted_each_other_only_if_most_did_so_before_the_faults_with_the_same_error() {
        let mostly = |number| (number % 5 > 0).then_some("deadlock with 7");
        let seldom = |number| (number % 5 == 0).then_some("deadlock with 7");
        for (early, late_error, failure) in [
            (writes(25, mostly), "deadlock with 812", Failure::Collision),
            (writes(25, mostly), "the pool is empty", Failure::Error),
            (writes(25, seldom), "deadlock with 7", Failure::Error),
            (writes(5, mostly), "deadlock with 7", Failure::Error),
        ] {
            let late = writes(25, |_| Some(late_error));
            assert_eq!(Changes::of(&late).classify(&late[50], &Aborts::of(&early)), failure, "{late_error}");
        }
    }
}
