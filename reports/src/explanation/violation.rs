//! Explains a violation: who answered, under which faults, and the likely cause.

use super::{
    data::is_final,
    duplicate,
    effect::{FaultEffect, deed},
    loss, missing,
    outage::Outage,
    records::{NodeState, Records},
    sign::{self, Answer, Blame, Sign},
};
use crate::text::at;
use serde::Serialize;
use std::cmp::Reverse;
use whitewater_engine::runner::PROCESS_LIVENESS;
use whitewater_model::{
    checker::{Violation, Witness, WitnessEvent, WitnessOperation, assertions},
    history::{Effect, Fault, Operation, Outcome, Processes},
    test::Commands,
    verdict::{Identity, Origin},
};

/// A violation with its circumstances.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ExplainedViolation {
    /// The name of the checker that found it.
    pub checker: String,
    /// The guarantee that was violated.
    pub property: String,
    /// The violation in one sentence.
    pub summary: String,
    /// The lines with which the program itself has given the reason, such as the message of a panic. For an
    /// interleaving of a SQL database, they are its steps and their answers.
    pub said: Vec<String>,
    /// The time in ns since the start of the run.
    pub time: Option<u64>,
    /// The key of the object, if the violation is about one.
    pub key: Option<String>,
    /// The node that gave the decisive answer, or did the decisive step.
    pub node: Option<DecisiveNode>,
    /// The fault that explains the violation, followed by the others that were in force, and then by those between the
    /// operations that contradict each other.
    pub faults: Vec<FaultEffect>,
    /// The IDs of the earlier faults without which a replay has had the violation, too.
    pub needless: Vec<u64>,
    /// The leaders and the outcomes of operations, if the violation is an outage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<Outage>,
    /// Whether it is known that no fault had begun when it happened.
    pub is_before_faults: bool,
    /// The likely cause, or `None` if the records do not show one.
    pub cause: Option<Cause>,
}

impl ExplainedViolation {
    /// Returns whether it is an interleaving of a SQL database, which is reduced and needs no fault.
    pub(crate) fn is_case(&self) -> bool {
        self.checker == whitewater_model::verdict::INTEGRITY && self.time.is_none()
    }
}

/// The node that gave the decisive answer, or did the decisive step.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct DecisiveNode {
    pub name: String,
    /// Its role in the system file, if that has several.
    pub role: Option<String>,
    /// The answer or the step, such as `read → 3` or `became leader of term 3`.
    pub did: Option<String>,
    /// The time in ns since the start of the run.
    pub time: u64,
    /// The state of the node at that time, if it is recorded.
    pub state: Option<NodeState>,
    /// Whether the violation is that its process ended. The state is then the last one before.
    #[serde(skip)]
    pub has_ended: bool,
}

/// The likely cause of a violation.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Cause {
    /// The cause in a few sentences.
    pub text: String,
    /// The number of the fault that led to it, if there is one.
    pub fault: Option<u64>,
    /// Whether the records show a mistake of a node. Otherwise the text only tells what came before the violation.
    pub is_shown: bool,
}

impl ExplainedViolation {
    /// Explains a violation. If it is an outage, `outage` is its period.
    pub fn new(records: &Records, checker: &str, violation: &Violation, outage: Option<(u64, u64)>) -> Self {
        Self::at_node(records, checker, violation, Origin::of_earlier(checker, violation).node.as_deref(), outage)
    }

    /// `origin` is the node on which the violation arose, if it is known.
    pub(super) fn at_node(
        records: &Records,
        checker: &str,
        violation: &Violation,
        origin: Option<&str>,
        outage: Option<(u64, u64)>,
    ) -> Self {
        let outage = outage.map(|period| Outage::new(records, period));
        let mut between = None;
        let (key, blame) = match &violation.witness {
            // The data of a node may have gone wrong at any time.
            Witness::Operations { operations, .. } if checker == whitewater_model::checker::replicas::NAME => {
                between = violation.time.map(|time| (0, time));
                // The last dump has the rarer data.
                let answer = operations.last().and_then(|dump| Answer::of(records, dump));
                (None, answer.map(|answer| Blame { answer, sign: None }))
            }
            Witness::Operations { key, operations, context, .. } => {
                let (blame, period) = of_operations(records, violation, operations, context).unzip();
                between = period;
                (Some(key.clone()), blame)
            }
            Witness::Nodes { events } => (None, of_protocol(records, events, violation.time)),
            Witness::None if outage.is_some() => (None, None),
            // A program may notice harm long after the fault that did it, so each earlier one is a suspect.
            Witness::None if [assertions::NAME, Commands::NAME].contains(&checker) => {
                between = violation.time.map(|time| (0, time));
                (None, of_origin(records, violation, origin).map(|blame| Blame { sign: None, ..blame }))
            }
            Witness::None => (None, of_origin(records, violation, origin)),
        };
        let (answer, sign) = blame.map_or((None, None), |Blame { answer, sign }| (Some(answer), sign));
        let sign = sign.or_else(|| outage.as_ref()?.sign(records));
        // A violation without a time has no moment at which faults or states could be looked up.
        let is_timed = violation.time.is_some() || violation.witness != Witness::None;
        let moment = answer.as_ref().map(|answer| answer.end).or(violation.time).filter(|_| is_timed);
        let period = outage.as_ref().map(|outage| (outage.start, outage.end)).or(moment.map(|moment| (moment, moment)));
        let (node, fault) = (answer.as_ref().and_then(|answer| answer.node), sign.as_ref().and_then(|sign| sign.fault));
        let mut others: Vec<&Fault> =
            period.into_iter().chain(between).flat_map(|period| records.in_force(period)).collect();
        others.retain(|other| fault.is_none_or(|fault| fault.id != other.id));
        let (start, end) = period.unwrap_or_default();
        let distance = |it: &Fault| {
            start.saturating_sub(it.healed.unwrap_or(u64::MAX)).max(it.started.unwrap_or(0).saturating_sub(end))
        };
        others.sort_by_key(|other| (distance(other), other.id));
        others.dedup_by_key(|other| other.id);
        let until = period.map_or(u64::MAX, |(_, end)| end.max(violation.time.unwrap_or(0)));
        let until = until.max(between.map_or(0, |(_, end)| end));
        ExplainedViolation {
            checker: checker.to_owned(),
            property: violation.property.clone(),
            summary: violation.summary.clone(),
            said: Vec::new(),
            time: violation.time,
            key,
            node: answer.zip(node).map(|(answer, node)| DecisiveNode {
                name: node.to_owned(),
                role: None,
                state: records.active_state(node, answer.period()).filter(|_| is_timed),
                did: Some(answer.text).filter(|text| !text.is_empty()),
                time: answer.end,
                has_ended: violation.property == PROCESS_LIVENESS,
            }),
            faults: fault.into_iter().chain(others).map(|fault| FaultEffect::new(records, fault, node)).collect(),
            needless: Vec::new(),
            outage,
            is_before_faults: records.in_force((0, until)).next().is_none(),
            cause: sign.map(|sign| Cause {
                text: sign.text,
                fault: fault.map(|fault| fault.id),
                is_shown: sign.is_shown,
            }),
        }
    }
}

/// Returns the words of a program that the summary of its violation lacks, in the order in which it has printed them.
pub(super) fn said(origin: &Origin, violation: &Violation) -> Vec<String> {
    if origin.identity.case().is_some() {
        return violation.explanation.clone();
    }
    let mut lines: Vec<&str> = Vec::new();
    // Python underlines a part of its source with a line of carets.
    let spoken = origin.said.lines().map(str::trim).filter(|line| line.contains(char::is_alphanumeric));
    for line in spoken.filter(|line| !violation.summary.contains(line)) {
        if !lines.iter().any(|known| known.contains(line)) {
            lines.retain(|known| !line.contains(known));
            lines.push(line);
        }
    }
    let place = |line: &str| violation.explanation.iter().rposition(|printed| printed.contains(line));
    // If a stack follows the message, the last lines are only its outermost frames.
    if let Identity::Crash { frames, .. } = &origin.identity
        && let Some(function) = frames.first().and_then(|frame| frame.rsplit(['.', ':']).next())
        && let Some(message) = lines.first().and_then(|line| place(line))
        && let Some(distance) =
            violation.explanation[message + 1..].iter().position(|it| it.contains(&format!("{function}(")))
    {
        lines.retain(|line| place(line) <= Some(message + distance));
        lines.push(violation.explanation[message + 1 + distance].trim());
    }
    lines.sort_by_key(|line| place(line));
    lines.into_iter().map(str::to_owned).collect()
}

/// Blames the answer that should not have been given, or the last one if there is no sign of that. Also returns the
/// period in which the data went wrong, such as from an acknowledgement to the answer that lacks it.
fn of_operations<'a>(
    records: &Records<'a>,
    violation: &Violation,
    operations: &'a [WitnessOperation],
    context: &'a [WitnessOperation],
) -> Option<(Blame<'a>, (u64, u64))> {
    // The answer that shows the violation comes first, and then the others, the latest first.
    let mut ended: Vec<&WitnessOperation> = operations.iter().filter(|operation| operation.end.is_some()).collect();
    ended.sort_by_key(|operation| (operation.end != violation.time, Reverse(operation.end)));
    let last = *ended.first()?;
    let answers: Vec<Answer> = ended.into_iter().filter_map(|operation| Answer::of(records, operation)).collect();
    let period = (since(records, violation, operations, last), last.end?);
    let lost = || {
        let missing = missing::find(records, violation, operations, last)?;
        let end = missing.missed.as_ref().map_or(u64::MAX, |missed| missed.end);
        Some((loss::explain(records, &missing), (missing.known.start, end)))
    };
    let other = || {
        let blame = (sign::find(records, &answers, &[sign::isolated]))
            .or_else(|| sign::find(records, &answers, &sign::IN_TRACES))
            .or_else(|| by_circumstances(records, &answers, Answer::told))?;
        // Of several faults in a long period, the last one is no more likely than the others.
        let only = || {
            sign::only_fault(records, period)?;
            let Sign { text, fault, .. } =
                sign::circumstance(records, blame.answer.node?, period.0, blame.answer.period())?;
            Some(Sign::circumstantial(format!("{}, {text}.", blame.answer.told()), fault))
        };
        let sign = if blame.sign.is_some() { blame.sign } else { only() };
        Some((Blame { answer: blame.answer, sign }, period))
    };
    (duplicate::explain(records, violation, last, || lost().is_some()))
        .or_else(|| Some((sign::find_denied(records, last, context)?, period)))
        .or_else(lost)
        .or_else(other)
}

/// Returns the time from which a fault may have led to the last answer of a witness.
fn since(records: &Records, violation: &Violation, operations: &[WitnessOperation], last: &WitnessOperation) -> u64 {
    let first = operations.iter().map(|it| it.start).min().unwrap_or(last.start);
    // A final sum, as of a counter or an account, does not show which update it lacks.
    let only_reads = |it: &WitnessOperation| records.operation(it).is_some_and(Operation::only_reads);
    if is_final(violation) && operations.iter().all(only_reads) {
        return 0;
    }
    // An answer that is wrong by itself may come from anything since the same request was last answered.
    let previous = records.operation(last).filter(|_| operations.len() == 1).and_then(|read| {
        let is_before = |it: &&Operation| it.outcome == Outcome::Ok && it.end_time < Some(read.call_time);
        records.operations.iter().filter(is_before).rfind(|it| it.f == read.f && it.input == read.input)
    });
    previous.map_or(first, |it| it.call_time)
}

/// Blames the first answer. The cause is what had happened to its node, or else to that of another answer.
fn by_circumstances<'a>(
    records: &Records<'a>,
    answers: &[Answer<'a>],
    told: impl Fn(&Answer<'a>) -> String,
) -> Option<Blame<'a>> {
    let (last, first) = (answers.first()?, answers.iter().map(|answer| answer.end).min()?);
    let of_node = |answer: &Answer<'a>| {
        let Sign { text, fault, .. } = sign::circumstance(records, answer.node?, first, answer.period())?;
        Some(Sign::circumstantial(format!("{}, {text}.", told(answer)), fault))
    };
    let of_time = || {
        let since = first.min(last.start.saturating_sub(records.recently()));
        let fault = sign::only_fault(records, (since, last.end)).filter(|_| last.node.is_none())?;
        let text = format!("{}, after the start of a fault that {}.", told(last), deed(records, fault, None));
        Some(Sign::circumstantial(text, Some(fault)))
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
            Some(Sign::shown(format!("{} lost data in a restart{}.", event.node, after.unwrap_or_default()), fault))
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

/// Blames the node that has ended, or whose program has reported the violation.
fn of_origin<'a>(records: &Records<'a>, violation: &Violation, node: Option<&'a str>) -> Option<Blame<'a>> {
    let is_node =
        |name: &&str| records.nodes.iter().chain(records.lives.iter().map(|it| &it.node)).any(|it| it == name);
    let node = node.filter(is_node)?;
    let end = violation.time.unwrap_or(0);
    let has_ended = violation.property == PROCESS_LIVENESS;
    // The state that matters is the last one before the end.
    let death = records.life(node).down.iter().map(|(death, _)| *death).rfind(|death| has_ended && *death <= end);
    let start = death.map_or(end, |death| death.saturating_sub(1));
    let answer = Answer { node: Some(node), text: String::new(), start, end, is_update: false };
    // A process that ends right after its start is never seen running, so the last death is still that by a fault.
    let killer = death.and_then(|death| records.killer(node, death)).filter(|fault| {
        let has_killed = fault.processes() == Processes::Killed && fault.evidence.effect == Effect::Installed;
        has_killed
            && fault.planned.1 <= end
            && records.life(node).restarts((fault.started.unwrap_or(0), end)).is_empty()
    });
    let sign = match killer {
        Some(fault) => Some(Sign::circumstantial(
            format!("at its start, after a fault that {}", deed(records, fault, None)),
            killer,
        )),
        None => violation.time.and_then(|_| sign::circumstance(records, node, start, (start, start))),
    };
    let what = if has_ended { "ended" } else { "showed this" };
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
