//! Explains a violation: who answered, under which faults, and the likely cause.

use super::{
    duplicate,
    effect::{FaultEffect, deed},
    loss, missing,
    outage::Outage,
    records::{NodeState, Records},
    sign::{self, Answer, Blame, Sign},
};
use crate::text::at;
use harness::{
    checker::{Violation, Witness, WitnessEvent, WitnessOperation},
    runner::PROCESS_LIVENESS,
};
use serde::Serialize;
use std::cmp::Reverse;

/// A violation with its circumstances.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ExplainedViolation {
    /// The name of the checker that found it.
    pub checker: String,
    /// The guarantee that was violated.
    pub property: String,
    /// The violation in one sentence.
    pub summary: String,
    /// The time in ns since the start of the run.
    pub time: Option<u64>,
    /// The key of the object, if the violation is about one.
    pub key: Option<String>,
    /// The node that gave the decisive answer, or did the decisive step.
    pub node: Option<DecisiveNode>,
    /// The fault that explains the violation, followed by the others that were in force.
    pub faults: Vec<FaultEffect>,
    /// Who led and how operations ended, if the violation is an outage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<Outage>,
    /// Whether it is known that no fault had begun when it happened.
    pub is_before_faults: bool,
    /// The likely cause, or `None` if the records do not show one.
    pub cause: Option<Cause>,
}

/// The node that gave the decisive answer, or did the decisive step.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct DecisiveNode {
    pub name: String,
    /// The answer or the step, such as `read → 3` or `became leader of term 3`.
    pub did: Option<String>,
    /// The time in ns since the start of the run.
    pub time: u64,
    /// The state of the node at that time, if it is recorded.
    pub state: Option<NodeState>,
}

/// The likely cause of a violation.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Cause {
    /// The cause in a few sentences.
    pub text: String,
    /// The number of the fault that led to it, if there is one.
    pub fault: Option<u64>,
}

impl ExplainedViolation {
    /// Explains a violation. If it is an outage, `outage` is its period.
    pub fn new(records: &Records, checker: &str, violation: &Violation, outage: Option<(u64, u64)>) -> Self {
        let outage = outage.map(|period| Outage::new(records, period));
        let (key, blame) = match &violation.witness {
            Witness::Operations { key, operations, context, .. } => {
                (Some(key.clone()), of_operations(records, violation, operations, context))
            }
            Witness::Nodes { events } => (None, of_protocol(records, events, violation.time)),
            Witness::None if outage.is_some() => (None, None),
            Witness::None => (None, of_summary(records, violation)),
        };
        let (answer, sign) = blame.map_or((None, None), |Blame { answer, sign }| (Some(answer), sign));
        let sign = sign.or_else(|| outage.as_ref()?.sign(records));
        // A violation without a time has no moment at which faults or states could be looked up.
        let is_timed = violation.time.is_some() || violation.witness != Witness::None;
        let moment = answer.as_ref().map(|answer| answer.end).or(violation.time).filter(|_| is_timed);
        let period = outage.as_ref().map(|outage| (outage.start, outage.end)).or(moment.map(|moment| (moment, moment)));
        let (node, fault) = (answer.as_ref().and_then(|answer| answer.node), sign.as_ref().and_then(|sign| sign.fault));
        let others = period.into_iter().flat_map(|period| records.in_force(period));
        let others = others.filter(|other| fault.is_none_or(|fault| fault.id != other.id));
        let until = period.map_or(u64::MAX, |(_, end)| end.max(violation.time.unwrap_or(0)));
        ExplainedViolation {
            checker: checker.to_owned(),
            property: violation.property.clone(),
            summary: violation.summary.clone(),
            time: violation.time,
            key,
            node: answer.zip(node).map(|(answer, node)| DecisiveNode {
                name: node.to_owned(),
                state: records.active_state(node, answer.period()).filter(|_| is_timed),
                did: Some(answer.text).filter(|text| !text.is_empty()),
                time: answer.end,
            }),
            faults: fault.into_iter().chain(others).map(|fault| FaultEffect::new(records, fault, node)).collect(),
            outage,
            is_before_faults: records.in_force((0, until)).next().is_none(),
            cause: sign.map(|sign| Cause { text: sign.text, fault: fault.map(|fault| fault.id) }),
        }
    }
}

/// Blames the answer that should not have been given, or the last one if there is no sign of that.
fn of_operations<'a>(
    records: &Records<'a>,
    violation: &Violation,
    operations: &'a [WitnessOperation],
    context: &'a [WitnessOperation],
) -> Option<Blame<'a>> {
    // The answer that shows the violation comes first, and then the others, the latest first.
    let mut ended: Vec<&WitnessOperation> = operations.iter().filter(|operation| operation.end.is_some()).collect();
    ended.sort_by_key(|operation| (operation.end != violation.time, Reverse(operation.end)));
    let last = *ended.first()?;
    let answers: Vec<Answer> = ended.into_iter().filter_map(|operation| Answer::of(records, operation)).collect();
    let blame = (duplicate::explain(records, last))
        .or_else(|| sign::find_denied(records, last, context))
        .or_else(|| Some(loss::explain(records, &missing::find(records, violation, operations, last)?)))
        .or_else(|| sign::find(records, &answers, &[sign::isolated]))
        .or_else(|| sign::find(records, &answers, &sign::IN_TRACES));
    blame.or_else(|| by_circumstances(records, &answers, Answer::told))
}

/// Blames the first answer. The cause is what had happened to its node, or else to that of another answer.
fn by_circumstances<'a>(
    records: &Records<'a>,
    answers: &[Answer<'a>],
    told: impl Fn(&Answer<'a>) -> String,
) -> Option<Blame<'a>> {
    let (last, first) = (answers.first()?, answers.iter().map(|answer| answer.end).min()?);
    let of_node = |answer: &Answer<'a>| {
        let Sign { text, fault } = sign::circumstance(records, answer.node?, first, answer.period())?;
        Some(Sign { text: format!("{}, {text}.", told(answer)), fault })
    };
    let of_time = || {
        let since = first.min(last.start.saturating_sub(records.recently()));
        let fault = sign::only_fault(records, (since, last.end)).filter(|_| last.node.is_none())?;
        let text = format!("{}, after the start of a fault that {}.", told(last), deed(records, fault, None));
        Some(Sign { text, fault: Some(fault) })
    };
    Some(Blame { answer: last.clone(), sign: answers.iter().find_map(of_node).or_else(of_time) })
}

/// Blames the step of the protocol with which the violation was complete.
fn of_protocol<'a>(records: &Records<'a>, events: &'a [WitnessEvent], time: Option<u64>) -> Option<Blame<'a>> {
    let event = events.iter().rfind(|event| Some(event.time) == time).or(events.last())?;
    let step = |WitnessEvent { node, time, text, .. }: &'a WitnessEvent| Answer {
        node: Some(node),
        text: text.clone(),
        start: *time,
        end: *time,
        is_update: false,
    };
    let sign = match records.log(&event.node, event.time).filter(|position| position.time == event.time) {
        // A start violates only one rule: that data survives a restart.
        Some(position) if position.is_start => {
            let fault = records.killer(&event.node, event.time);
            let after = fault.map(|fault| format!(", after a fault that {}", deed(records, fault, None)));
            Some(Sign { text: format!("{} lost data in a restart{}.", event.node, after.unwrap_or_default()), fault })
        }
        Some(position) if position.is_removal => sign::replaced(records, &event.node, event.time),
        _ => None,
    };
    if sign.is_some() {
        return Some(Blame { answer: step(event), sign });
    }
    let steps: Vec<Answer> = [event].into_iter().chain(events.iter().rev()).map(step).collect();
    by_circumstances(records, &steps, |step| {
        format!("{} made its step at {}", step.node.unwrap_or_default(), at(step.end))
    })
}

/// Blames the node with whose name a summary begins, as in `n3 printed …` and `node n3 ended …`. Other names may be part
/// of what it quotes.
fn of_summary<'a>(records: &Records<'a>, violation: &'a Violation) -> Option<Blame<'a>> {
    let subject = violation.summary.strip_prefix("node ").unwrap_or(&violation.summary);
    let mut words = subject.split([' ', ':']);
    let is_node =
        |word: &&str| records.nodes.iter().chain(records.lives.iter().map(|it| &it.node)).any(|it| it == word);
    let node = words.next().filter(is_node).filter(|_| words.next() != Some("and"))?;
    let end = violation.time.unwrap_or(0);
    let has_ended = violation.property == PROCESS_LIVENESS;
    // The state that matters is the last one before the end.
    let death = records.life(node).down.iter().map(|(death, _)| *death).rfind(|death| has_ended && *death <= end);
    let start = death.map_or(end, |death| death.saturating_sub(1));
    let answer = Answer { node: Some(node), text: String::new(), start, end, is_update: false };
    let sign = violation.time.and_then(|_| sign::circumstance(records, node, start, (start, start)));
    let what = if has_ended { "ended" } else { "did this" };
    Some(Blame { answer, sign: sign.map(|sign| Sign { text: format!("{node} {what} {}.", sign.text), ..sign }) })
}

/// Returns the moments at which an explanation needs the state of the nodes, in order.
pub fn moments(violation: &Violation) -> Vec<u64> {
    let mut moments: Vec<u64> = match &violation.witness {
        Witness::Operations { operations, context, .. } => {
            let operations = operations.iter().chain(context);
            operations.flat_map(|operation| [Some(operation.start), operation.end]).flatten().collect()
        }
        Witness::Nodes { events } => events.iter().map(|event| event.time).collect(),
        Witness::None => Vec::new(),
    };
    moments.extend(violation.time);
    moments.sort_unstable();
    moments.dedup();
    moments
}
