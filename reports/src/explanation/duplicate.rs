//! Explains an element that was added once and that a read returned twice.

use super::{
    data::{is_about, is_final, names, seen, seen_at, times, writers},
    effect::deed,
    records::Records,
    sign::{self, Answer, Blame, Sign},
};
use crate::text::{at, listed, plain};
use std::{cmp::Reverse, collections::BTreeSet};
use whitewater_model::{
    checker::{Violation, WitnessOperation, objects::WrongAnswer},
    history::{Operation, Outcome},
};

/// Returns the first read with the element twice and the cause, if the read of the witness has an element twice. The
/// period reaches from the addition to that read.
pub fn explain<'a>(
    records: &Records<'a>,
    violation: &Violation,
    last: &'a WitnessOperation,
    lacks_something: impl FnOnce() -> bool,
) -> Option<(Blame<'a>, (u64, u64))> {
    let summary = &violation.summary;
    // The read may also lack an element, and the violation be about that one.
    let class = WrongAnswer::marked_in(violation);
    if is_final(violation) || matches!(class, Some(WrongAnswer::Lost | WrongAnswer::Stale | WrongAnswer::Missed)) {
        return None;
    }
    let twice = seen(records.operation(last)?).into_iter().flat_map(|(key, all)| {
        let mut met = BTreeSet::default();
        all.as_array()
            .into_iter()
            .flatten()
            .filter(move |element| !met.insert(plain(element)))
            .map(move |element| (key, element))
    });
    let (key, element) = twice.min_by_key(|(key, element)| {
        let mention = summary.split(|letter: char| !letter.is_alphanumeric()).position(|word| word == plain(element));
        Reverse((is_about(violation, key), mention.map(Reverse), names(&last.text, element)))
    })?;
    if class.is_none() && !names(summary, element) && lacks_something() {
        return None;
    }
    let [add] = writers(records.operations, key, element)[..] else { return None };
    let counted = records.operations.iter().filter_map(|read| Some((read, times(seen_at(read, key)?, element))));
    let counted: Vec<(&Operation, usize)> = counted.collect();
    let (read, _) = counted.iter().filter(|(_, count)| *count > 1).min_by_key(|(read, _)| read.end_time)?;
    let element = plain(element);
    let answer = Answer::of_history(records, read, format!("read with {element} twice"))?;
    let once = counted.iter().filter(|(read, count)| *count == 1 && read.end_time < Some(answer.start));
    let once: Vec<&Operation> = once.map(|(read, _)| *read).collect();

    let added = add.end_time.filter(|_| add.outcome == Outcome::Ok).unwrap_or(add.call_time);
    let reader = answer.node.unwrap_or("A read");
    let mut facts =
        format!("{reader} returned {element} twice at {}. It was added once, at {}", at(answer.end), at(added));
    // Another node may have had the right data all the time.
    let here = once.iter().rfind(|read| records.node_of(read) == answer.node);
    if let Some(read) = here.or(once.last()) {
        let reader = records.node_of(read).unwrap_or("a read");
        facts += &format!(", and {reader} had returned it once at {}", at(read.last_time()));
    }
    let since = here.map_or(add.call_time, |read| read.call_time);
    let at_add = || {
        let period = (add.call_time, add.last_time());
        let fault = match records.node_of(add) {
            Some(node) => records.last_hit(node, period),
            None => sign::only_fault(records, period),
        };
        let fault = fault.filter(|_| once.is_empty())?;
        let text = format!(". A fault that {} was in force then", deed(records, fault, records.node_of(add)));
        Some(Sign::circumstantial(text, Some(fault)))
    };
    let since_then = || match answer.node {
        Some(node) => {
            let Sign { text, fault, .. } = sign::circumstance(records, node, since, answer.period())?;
            Some(Sign::circumstantial(format!(". {node} answered {text}"), fault))
        }
        None => {
            let fault = sign::only_fault(records, (since, answer.end))?;
            Some(Sign::circumstantial(format!(". In between, a fault {}", deed(records, fault, None)), Some(fault)))
        }
    };
    let restart = answer.node.and_then(|node| restarted(records, node, (since, answer.end), !once.is_empty()));
    let sign = restart.or_else(at_add).or_else(since_then);
    let period = (add.call_time, answer.end);
    Some((Blame { answer, sign: sign.map(|sign| Sign { text: format!("{facts}{}.", sign.text), ..sign }) }, period))
}

/// The node restarted in the period. If a read had the element once, the request itself was not executed twice.
fn restarted<'a>(records: &Records<'a>, node: &str, period: (u64, u64), was_once: bool) -> Option<Sign<'a>> {
    let restarts = records.life(node).restarts(period);
    let fault = records.killer(node, *restarts.last()?);
    let times = listed(&restarts.into_iter().map(at).collect::<Vec<_>>());
    let after = fault.map(|fault| format!(", after a fault that {}", deed(records, fault, None))).unwrap_or_default();
    let so =
        if was_once { format!(". So {node} likely applied it again when it recovered its data") } else { "".into() };
    Some(Sign { text: format!(". In between, {node} restarted at {times}{after}{so}"), fault, is_shown: was_once })
}
