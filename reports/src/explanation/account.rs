//! Collects what the records say about the answers of a violation. It chooses no culprit among their nodes.

use super::{
    answer::Answer,
    data::is_final,
    missing::{self, Missing},
    observation::Observation,
    records::Records,
};
use std::cmp::Reverse;
use whitewater_engine::runner::PROCESS_LIVENESS;
use whitewater_model::{
    checker::{Violation, Witness, WitnessEvent, WitnessOperation, replicas},
    history::{Operation, Outcome},
};

/// The greatest number of operations of a witness whose nodes are examined.
const ANSWERS_MAX: usize = 8;

#[derive(Default)]
pub struct Account<'a> {
    /// The answer or the step that shows the violation.
    pub answer: Option<Answer<'a>>,
    /// The time in which the data has gone wrong, such as from an acknowledgement to the answer that lacks it. `None`
    /// if the violation has no time.
    pub period: Option<(u64, u64)>,
    pub observations: Vec<Observation<'a>>,
}

impl<'a> Account<'a> {
    /// `origin` is the node on which the violation arose, if it is known.
    pub fn of(records: &Records<'a>, checker: &str, violation: &'a Violation, origin: Option<&'a str>) -> Account<'a> {
        // A program may notice harm long after the fault that did it.
        let all_before = violation.time.map(|time| (0, time));
        let account = match &violation.witness {
            Witness::Operations { operations, .. } if checker == replicas::NAME => {
                // The last dump has the rarer data.
                let answer = operations.last().and_then(|dump| Answer::of(records, dump));
                Some(Account { answer, period: all_before, observations: Vec::new() })
            }
            Witness::Operations { operations, .. } => of_operations(records, violation, operations),
            Witness::Nodes { events } => of_protocol(records, events, violation.time),
            Witness::None => None,
        };
        account.unwrap_or_else(|| Account {
            answer: origin.and_then(|node| last_moment(records, violation, node)),
            period: all_before,
            observations: Vec::new(),
        })
    }

    /// Adds an observation that tells of an answer, and what is recorded about its node then.
    fn add(&mut self, records: &Records<'a>, answer: &Answer<'a>, observation: Observation<'a>) {
        self.observations.push(observation);
        self.observations.extend(Observation::of_node(records, answer));
    }

    /// Adds what has happened to these nodes in the period. If no fault has hit them, it adds the only fault of that time.
    fn add_period(mut self, records: &Records<'a>, nodes: &[Option<&'a str>], period: (u64, u64)) -> Account<'a> {
        let mut nodes = Vec::from_iter(nodes.iter().flatten().copied());
        nodes.dedup();
        for node in nodes {
            self.observations.extend(Observation::of_restarts(records, node, period));
        }
        if self.observations.iter().all(|observation| observation.fault().is_none()) {
            self.observations.extend(Observation::of_period(records, period));
        }
        self
    }
}

fn of_operations<'a>(
    records: &Records<'a>,
    violation: &Violation,
    operations: &'a [WitnessOperation],
) -> Option<Account<'a>> {
    // The answer that shows the violation comes first, and then the others, the latest first.
    let mut ended = Vec::from_iter(operations.iter().filter(|operation| operation.end.is_some()));
    ended.sort_by_key(|operation| (operation.end != violation.time, Reverse(operation.end)));
    let (last, others) = ended.split_first()?;
    if let Some(missing) = missing::find(records, violation, operations, last) {
        return Some(of_missing(records, missing));
    }

    let answer = Answer::of(records, last)?;
    let period = (since(records, violation, operations, last), answer.end);
    let mut account = Account { answer: Some(answer.clone()), period: Some(period), observations: Vec::new() };
    for other in others.iter().take(ANSWERS_MAX).rev().filter_map(|other| Answer::of(records, other)) {
        if Observation::of_node(records, &other).iter().any(Observation::is_unusual) {
            account.add(records, &other, Observation::Answered(other.clone()));
        }
    }
    account.add(records, &answer, Observation::Answered(answer.clone()));
    let mut account = account.add_period(records, &[answer.node], period);
    if let [Observation::Answered(_)] = account.observations[..] {
        // The violation itself says as much.
        account.observations.clear();
    }
    Some(account)
}

fn of_missing<'a>(records: &Records<'a>, missing: Missing<'a>) -> Account<'a> {
    let Missing { known, missed, last_seen, again, .. } = missing;
    let end = missed.as_ref().map_or(u64::MAX, |missed| missed.end);
    let answer = Some(missed.clone().unwrap_or_else(|| known.clone()));
    let mut account = Account { answer, period: Some((known.start, end)), observations: Vec::new() };
    account.add(records, &known, Observation::Answered(known.clone()));
    match &missed {
        Some(missed) => account.add(records, missed, Observation::Lacked(missed.clone())),
        None => account.observations.push(Observation::NeverReturned),
    }
    let reader = missed.and_then(|missed| missed.node);
    let mut account = account.add_period(records, &[known.node, reader], (last_seen, end));
    account.observations.extend(again.map(Observation::ShownAgain));
    account
}

/// The violation was complete with one step of the protocol.
fn of_protocol<'a>(records: &Records<'a>, events: &'a [WitnessEvent], time: Option<u64>) -> Option<Account<'a>> {
    let event = events.iter().rfind(|event| Some(event.time) == time).or(events.last())?;
    let period = (events.iter().map(|event| event.time).min()?, event.time);
    let answer = Some(Answer::of_step(&event.node, event.text.clone(), event.time));
    let account = Account { answer, period: Some(period), observations: Vec::new() };
    Some(account.add_period(records, &[Some(&event.node)], period))
}

/// Returns the moment at which the program of a node has reported the violation, or the last one before it ended.
fn last_moment<'a>(records: &Records<'a>, violation: &Violation, node: &'a str) -> Option<Answer<'a>> {
    if !records.nodes.iter().any(|name| name == node) && !records.lives.iter().any(|life| life.node == node) {
        return None;
    }
    let mut moment = Answer::of_step(node, String::new(), violation.time.unwrap_or(0));
    if violation.property == PROCESS_LIVENESS
        && let Some((death, _)) = records.life(node).down.iter().rfind(|(death, _)| *death <= moment.end)
    {
        moment.start = death.saturating_sub(1);
    }
    Some(moment)
}

/// Returns the time from which a fault may have led to the last answer of a witness.
fn since(records: &Records, violation: &Violation, operations: &[WitnessOperation], last: &WitnessOperation) -> u64 {
    let only_reads = |operation: &WitnessOperation| records.operation(operation).is_some_and(Operation::only_reads);
    // A final sum, as of a counter or an account, does not show which update it lacks.
    if is_final(violation) && operations.iter().all(only_reads) {
        return 0;
    }
    // An answer that is wrong by itself may come from anything since the same request was last answered.
    if let ([_], Some(read)) = (operations, records.operation(last)) {
        let is_same_request = |other: &&Operation| other.f == read.f && other.input == read.input;
        let is_before = |other: &&Operation| other.outcome == Outcome::Ok && other.end_time < Some(read.call_time);
        let previous = records.operations.iter().filter(is_before).rfind(is_same_request);
        return previous.map_or(0, |previous| previous.call_time);
    }
    operations.iter().map(|operation| operation.start).min().unwrap_or(last.start)
}
