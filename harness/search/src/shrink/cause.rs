//! The nemeses that may have caused a failure.

use crate::{
    checker::{AvailabilityRule, Checker as _, Results},
    history::Fault,
    nemesis::Family,
    verdict::Accusation,
};
use std::collections::BTreeSet;

/// An outage counts from the last success, so the fault that causes it begins a little later: within this time.
const ONSET_NS: u64 = 500_000_000;

/// Returns the time by which the cause of a failure had begun.
pub(crate) fn onset(failure: &Accusation) -> Option<u64> {
    let delay = if failure.checker == AvailabilityRule.name() { ONSET_NS } else { 0 };
    failure.time.map(|time| time + delay)
}

/// Returns the nemeses that may have caused a failure of the run with these results.
pub(crate) fn nemeses_before(failure: &Accusation, results: &Results) -> BTreeSet<String> {
    match &failure.origin.control {
        Some(control) => control.nemeses.clone(),
        None => nemeses_until(results, onset(failure)),
    }
}

/// Returns the nemeses whose faults had begun at this time, or at all if it is not known.
fn nemeses_until(results: &Results, time: Option<u64>) -> BTreeSet<String> {
    let is_before = |fault: &&Fault| fault.started.is_some_and(|started| time.is_none_or(|time| started <= time));
    results.faults.iter().filter(is_before).map(|fault| cause(&fault.nemesis).to_owned()).collect()
}

/// Returns the nemesis that stands for this one in a signature. Some differ only in the moments of their faults.
pub fn cause(nemesis: &str) -> &str {
    Family::find(nemesis).and_then(|family| family.kinds[0].traits.cause).unwrap_or(nemesis)
}
