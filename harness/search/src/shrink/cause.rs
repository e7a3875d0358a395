//! The nemeses and the faults that may have caused a failure.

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

/// Returns the faults that hit a request during a call that this message names, each with the name of that call.
#[doc(hidden)]
pub fn in_named_calls<'a>(faults: &'a [Fault], message: &str) -> Vec<(&'a Fault, &'a str)> {
    let call = |fault: &'a Fault| Some((fault, fault.parameters.get(Fault::OPEN_CALL)?.as_str()?));
    faults.iter().filter_map(call).filter(|(_, name)| has_name(message, name)).collect()
}

/// `order-1` is not named in `order-12`, `order-1/a` or `order-1.gz`.
fn has_name(message: &str, name: &str) -> bool {
    let is_gap = |letter: Option<char>| letter.is_none_or(|it| !it.is_alphanumeric() && !"-_/".contains(it));
    let ends_name = |rest: &str| is_gap(rest.strip_prefix('.').unwrap_or(rest).chars().next());
    let stands_alone = |at: usize| is_gap(message[..at].chars().next_back()) && ends_name(&message[at + name.len()..]);
    message.match_indices(name).any(|(at, _)| stands_alone(at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_named_only_as_a_whole() {
        assert!(has_name("`order-12` and order-1: lost", "order-1"));
        assert!(!has_name("order-12, order-1/a, order-1.gz and reorder-1 are lost", "order-1"));
        assert!(has_name("it has lost order-1.", "order-1"));
    }
}
