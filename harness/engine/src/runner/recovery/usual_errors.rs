//! Finds the errors with which a system answers most requests at all times. The time for recovery may hold too few tries for
//! such a system to succeed, so the probes and the final reads give it more.
//!
//! The median number of failures between two successes decides, because the few long outages of faults do not change it.

use crate::{
    checker::is_served,
    history::Operation,
    mask::masked,
    store::HistoryWriter,
    verdict::{Gap, Topic},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::OnceLock,
};

/// If at least half of all runs of failures are shorter than some length, one in a million is so many times as long.
const MEDIANS: usize = 20;
/// With fewer runs of failures, faults may have caused most of them.
const RUNS_MIN: usize = 3;
/// A usual error is in at least one of so many runs of failures.
const RUNS_PER_ERROR: usize = 3;

pub(crate) struct UsualErrors<'a> {
    history: &'a HistoryWriter,
    /// Most tests never ask for it.
    limits: OnceLock<BTreeMap<String, usize>>,
    /// The first error for which the system has got more than the time for recovery.
    overdue: OnceLock<String>,
}

impl<'a> UsualErrors<'a> {
    pub fn of(history: &'a HistoryWriter) -> UsualErrors<'a> {
        UsualErrors { history, limits: OnceLock::new(), overdue: OnceLock::new() }
    }

    /// Returns whether chance explains so many failures in a row, of which the last has this error.
    pub fn explain(&self, failures: usize, error: &str) -> bool {
        let limits = self.limits.get_or_init(|| limits(&self.history.so_far()));
        limits.get(&masked(error)).is_some_and(|limit| failures < *limit)
    }

    /// The same after the time for recovery, which the verdict then has to say.
    pub fn grant_more_time(&self, failures: usize, error: &str) -> bool {
        let is_granted = self.explain(failures, error);
        if is_granted {
            self.overdue.get_or_init(|| error.to_owned());
        }
        is_granted
    }

    pub fn remark(&self) -> Option<Gap> {
        Some(Gap::skipped(Topic::UsualError, &format!(" ({}); raise --recovery", self.overdue.get()?)))
    }
}

/// The errors between the successes of one node.
#[derive(Default)]
struct Runs<'a> {
    ended: Vec<Vec<&'a str>>,
    open: Vec<&'a str>,
}

/// Returns for each usual error, masked, the number of failures in a row that chance no longer explains.
fn limits(history: &[Operation]) -> BTreeMap<String, usize> {
    let mut all = BTreeMap::<_, Runs<'_>>::new();
    for operation in history.iter().filter(|operation| operation.end_time.is_some()) {
        // Only one function may fail so often. But at a low rate, only all functions together have enough successes.
        for function in [Some(&*operation.f), None] {
            let runs = all.entry((operation.node.as_deref(), function)).or_default();
            if is_served(operation) {
                runs.ended.push(mem::take(&mut runs.open));
            } else {
                runs.open.push(operation.error.as_deref().unwrap_or_default());
            }
        }
    }
    let mut limits = BTreeMap::new();
    for mut runs in all.into_values().map(|runs| runs.ended).filter(|runs| runs.len() >= RUNS_MIN) {
        runs.sort_by_key(Vec::len);
        let median = runs[(runs.len() - 1) / 2].len();
        if median == 0 {
            continue;
        }
        for error in frequent_errors(&runs) {
            let limit = limits.entry(error).or_default();
            *limit = usize::max(*limit, MEDIANS * (median + 1));
        }
    }
    limits
}

fn frequent_errors(runs: &[Vec<&str>]) -> Vec<String> {
    let mut counts = BTreeMap::<_, usize>::new();
    for run in runs {
        let errors = BTreeSet::from_iter(run.iter().copied());
        for error in BTreeSet::from_iter(errors.into_iter().map(masked)) {
            *counts.entry(error).or_default() += 1;
        }
    }
    counts.retain(|_, count| *count > 1 && *count * RUNS_PER_ERROR >= runs.len());
    counts.into_keys().collect()
}

#[cfg(test)]
mod tests {
    use super::{super::example::operation, *};
    use crate::seed;
    use rand::RngExt;

    /// Each history also has two outages.
    fn limits_at(share: f64, seed: u64) -> BTreeMap<String, usize> {
        let mut rng = seed::rng(seed, "failures");
        let read = |time: u64| {
            let error =
                if time % 1000 < 300 { Some("no connection") } else { rng.random_bool(share).then_some("busy") };
            operation("read", time..time, error)
        };
        limits(&Vec::from_iter((0..2000).map(read)))
    }

    #[test]
    fn only_an_error_that_is_usual_gets_more_tries_and_they_rule_out_chance() {
        for seed in 0..50 {
            assert_eq!(limits_at(0.3, seed), BTreeMap::new());
            for share in [0.6, 0.9_f64] {
                let limits = limits_at(share, seed);
                assert_eq!(Vec::from_iter(limits.keys()), ["busy"]);
                assert!((1e-12..1e-4).contains(&share.powi(limits["busy"] as i32)), "{share}: {limits:?}");
            }
        }
    }
}
