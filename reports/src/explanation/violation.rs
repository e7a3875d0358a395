//! Explains a violation: who answered, under which faults, and the likely cause.

use super::{
    effect::{FaultEffect, effect},
    loss::{self, Loss},
    records::{NodeState, Records, is_in_force},
    sign::{self, Answer, Sign},
};
use crate::text::{at, between};
use harness::{
    checker::{Violation, Witness, WitnessEvent, WitnessOperation},
    history::Fault,
    runner::PROCESS_LIVENESS,
};
use serde::Serialize;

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
    /// The cause in one sentence.
    pub text: String,
    /// The number of the fault that led to it, if there is one.
    pub fault: Option<u64>,
}

/// The answer or the step of a node that completed the violation, with a sign that it was wrong, if there is one.
struct DecisiveStep<'a> {
    node: Option<&'a str>,
    did: Option<&'a str>,
    time: u64,
    /// The period in which a fault may have led to it.
    period: (u64, u64),
    sign: Option<Sign<'a>>,
    /// Other nodes that took part.
    others: Vec<&'a str>,
}

impl ExplainedViolation {
    /// Explains a violation. If it is an outage, `until` is its end.
    pub fn new(records: &Records, checker: &str, violation: &Violation, until: Option<u64>) -> ExplainedViolation {
        let mut step = DecisiveStep::of(records, violation, until);
        // Faults that hit the leader before have led to the election of the present one.
        step.others.extend(records.last_leader(step.period.0).map(|(leader, _)| leader));
        let mut suspects = records.suspects(step.node, &step.others, step.period);
        if let Some(node) = step.node.filter(|_| violation.property == PROCESS_LIVENESS) {
            // The node has ended by itself. Data that other nodes lost explains wrong answers, but seldom that.
            suspects.sort_by_key(|fault| !(is_in_force(fault, step.period) && effect(fault, node).is_some()));
        }
        let loss = match &violation.witness {
            Witness::Operations { operations, .. } if step.sign.is_none() => loss::find(records, operations),
            _ => None,
        };
        let fault = step.sign.as_ref().and_then(|sign| sign.fault).or(loss.as_ref().map(|loss| loss.fault));
        let fault = fault.or(suspects.first().copied());
        let others = suspects.into_iter().filter(|suspect| is_in_force(suspect, (step.time, step.time)));
        let others = others.filter(|suspect| fault.is_none_or(|fault| fault.id != suspect.id));
        let key = match &violation.witness {
            Witness::Operations { key, .. } => Some(key.clone()),
            _ => None,
        };
        ExplainedViolation {
            checker: checker.to_owned(),
            property: violation.property.clone(),
            summary: violation.summary.clone(),
            time: violation.time,
            key,
            node: step.node.map(|node| DecisiveNode {
                name: node.to_owned(),
                did: step.did.map(str::to_owned),
                time: step.time,
                state: records.state(node, step.time),
            }),
            faults: fault.into_iter().chain(others).map(|fault| FaultEffect::new(fault, step.node)).collect(),
            cause: loss.map(|loss| Cause::of_loss(records, &loss)).or_else(|| step.cause(fault)),
        }
    }
}

impl Cause {
    fn of_loss(records: &Records, Loss { write, node, fault, is_at_write }: &Loss) -> Cause {
        let (text, time) = (&write.text, write.end.unwrap_or(write.start));
        let acknowledged = match node {
            Some(node) => format!("{node} acknowledged `{text}` at {}", at(time)),
            None => format!("`{text}` was acknowledged at {}", at(time)),
        };
        let leader = records.last_leader(time).map(|(leader, _)| leader);
        let hit = node.iter().copied().chain(leader).find_map(|node| effect(fault, node));
        let hit =
            hit.or_else(|| fault.nodes.first().and_then(|node| effect(fault, node)).filter(|_| fault.nodes.len() == 1));
        let hit = hit.unwrap_or_else(|| format!("hit {}", fault.nodes.join(" and ")));
        let text = match is_at_write {
            true => format!("{acknowledged}, under a fault that {hit}. Later, it was missing."),
            false => format!("{acknowledged}. It was missing after a fault that {hit}."),
        };
        Cause { text, fault: Some(fault.id) }
    }
}

impl<'a> DecisiveStep<'a> {
    fn of(records: &Records<'a>, violation: &'a Violation, until: Option<u64>) -> DecisiveStep<'a> {
        let time = violation.time.unwrap_or(0);
        let nothing = DecisiveStep {
            node: None,
            did: None,
            time,
            period: (time, until.unwrap_or(time)),
            sign: None,
            others: Vec::new(),
        };
        match &violation.witness {
            Witness::Operations { operations, context, .. } => {
                // The data of the first answer may have been lost at any time since then.
                let first = operations.iter().filter_map(|operation| operation.end).min().unwrap_or(time);
                let unknown = DecisiveStep { period: (first.min(time), time), ..nothing };
                DecisiveStep::answer(records, operations, context, time).unwrap_or(unknown)
            }
            Witness::Nodes { events } => DecisiveStep::of_protocol(records, events, time).unwrap_or(nothing),
            Witness::None => {
                let words = violation.summary.split(|letter: char| !letter.is_alphanumeric());
                let mut named: Vec<&str> = words.filter(|word| records.nodes.iter().any(|node| node == word)).collect();
                named.dedup();
                let leader = records.last_leader(nothing.period.1).map(|(leader, _)| leader);
                let node = if let [node] = named[..] { Some(node) } else { leader };
                DecisiveStep { node, ..nothing }
            }
        }
    }

    /// Returns the answer that should not have been given, or the last one if there is no sign of that.
    fn answer(
        records: &Records<'a>,
        operations: &'a [WitnessOperation],
        context: &'a [WitnessOperation],
        time: u64,
    ) -> Option<DecisiveStep<'a>> {
        let answer = |operation: &'a WitnessOperation| {
            Some(Answer { node: records.answered_by(operation)?, operation, end: operation.end? })
        };
        let mut answers: Vec<Answer> = operations.iter().filter_map(answer).collect();
        // The answer that shows the violation comes first, and then the others, the latest first.
        answers.sort_by_key(|answer| (answer.end != time, std::cmp::Reverse(answer.end)));
        let (last, first) = (*answers.first()?, answers.iter().map(|answer| answer.end).min()?);
        let others = answers.iter().map(|answer| answer.node).collect();
        let given = |Answer { node, operation, end }: Answer<'a>, period, sign| DecisiveStep {
            node: Some(node),
            did: Some(&operation.text),
            time: end,
            period,
            sign,
            others,
        };
        let found = sign::find_denied(records, operations, context).or_else(|| sign::find(records, &answers));
        Some(match found {
            Some((answer, sign)) => given(answer, (answer.operation.start, answer.end), Some(sign)),
            // The data of the first answer may have been lost at any time since then.
            None => given(last, (first, last.end), None),
        })
    }

    /// Returns the step of the protocol with which the violation was complete.
    fn of_protocol(records: &Records<'a>, events: &'a [WitnessEvent], time: u64) -> Option<DecisiveStep<'a>> {
        let event = events.iter().rfind(|event| event.time == time).or(events.last())?;
        let position = records.log(&event.node, event.time).filter(|position| position.time == event.time);
        let mut others: Vec<&str> = events.iter().map(|event| event.node.as_str()).collect();
        let sign = match position {
            // A start violates only one rule: that data survives a restart.
            Some(position) if position.is_start => {
                Some(Sign { text: format!("{} lost data in a restart", event.node), fault: None })
            }
            Some(position) if position.is_removal => {
                sign::replaced(records, &event.node, event.time).map(|(sign, former)| {
                    others.push(former);
                    sign
                })
            }
            _ => None,
        };
        Some(DecisiveStep {
            node: Some(&event.node),
            did: Some(&event.text),
            time: event.time,
            period: (event.time, event.time),
            sign,
            others,
        })
    }

    /// Describes the likely cause: the sign, if there is one, and the fault under which it happened.
    fn cause(&self, fault: Option<&Fault>) -> Option<Cause> {
        let sign = self.sign.as_ref().map(|sign| sign.text.as_str());
        let Some(fault) = fault else { return sign.map(|sign| Cause { text: format!("{sign}."), fault: None }) };
        let hit = self.node.and_then(|node| effect(fault, node));
        let hit = hit.or_else(|| self.others.iter().find_map(|node| effect(fault, node)));
        let hit = hit.unwrap_or_else(|| format!("hit {}", fault.nodes.join(" and ")));
        let when = match fault.healed.filter(|healed| *healed < self.period.0) {
            Some(healed) => format!("{} after the end of a fault that {hit}", between(healed, self.period.0)),
            None if fault.started > Some(self.period.1) => format!("after a fault that {hit}"),
            None => format!("under a fault that {hit}"),
        };
        let text = sign.map_or_else(|| format!("It happened {when}."), |sign| format!("{sign}, {when}."));
        Some(Cause { text, fault: Some(fault.id) })
    }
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
