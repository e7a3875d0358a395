//! The facts that the records have about an answer and its node, and their words. None of them claims a cause.

use super::{
    answer::Answer,
    effect::{deed, hits},
    records::Records,
};
use crate::{
    lane::State,
    text::{at, plural},
};
use whitewater_model::history::Fault;

/// Times are in ns since the start of the run. One without an answer of its own is about the answer before it.
pub enum Observation<'a> {
    Answered(Answer<'a>),
    Lacked(Answer<'a>),
    NeverReturned,
    ShownAgain(Answer<'a>),
    WithoutMajority { node: &'a str, fault: &'a Fault },
    SecondLeader { node: &'a str, other: &'a str, since: u64 },
    Uncommitted { node: &'a str },
    Hit { node: &'a str, fault: &'a Fault },
    Restarted { node: &'a str, times: Vec<u64>, fault: Option<&'a Fault> },
    OnlyFault(&'a Fault),
}

impl<'a> Observation<'a> {
    /// Returns what is recorded about the node of an answer while it gave that answer.
    pub fn of_node(records: &Records<'a>, answer: &Answer<'a>) -> Vec<Observation<'a>> {
        let Some(node) = answer.node else { return Vec::new() };
        let mut observations = Vec::new();
        let is_hit = |fault: &&Fault| hits(fault, node) && fault.nodes_down.is_empty();
        match (records.isolating(node, answer.period()), records.effective(answer.period()).filter(is_hit).last()) {
            (Some(fault), _) if records.needs_majority => {
                observations.push(Observation::WithoutMajority { node, fault });
            }
            (_, Some(fault)) => observations.push(Observation::Hit { node, fault }),
            (_, None) => {}
        }
        observations.extend(successor(records, node, answer));
        if let (Some(before), Some(after)) = (records.log(node, answer.start), records.log(node, answer.end))
            && answer.is_update
            && (after.commit..after.last.index).contains(&before.last.index)
        {
            // Its entry is among those that the node has appended during the request, and none of these is committed.
            observations.push(Observation::Uncommitted { node });
        }
        observations
    }

    /// Returns the restarts of a node in a period, with the fault before the first one.
    pub fn of_restarts(records: &Records<'a>, node: &'a str, period: (u64, u64)) -> Option<Observation<'a>> {
        let times = records.life(node).restarts(period);
        Some(Observation::Restarted { node, fault: records.killer(node, *times.first()?), times })
    }

    /// Returns the fault that had an effect in a period, if there was only one.
    pub fn of_period(records: &Records<'a>, period: (u64, u64)) -> Option<Observation<'a>> {
        match Vec::from_iter(records.effective(period))[..] {
            [fault] => Some(Observation::OnlyFault(fault)),
            _ => None,
        }
    }

    pub fn fault(&self) -> Option<&'a Fault> {
        match *self {
            Observation::WithoutMajority { fault, .. }
            | Observation::Hit { fault, .. }
            | Observation::OnlyFault(fault) => Some(fault),
            Observation::Restarted { fault, .. } => fault,
            _ => None,
        }
    }

    /// Returns whether a node that serves as usual would not have it.
    pub fn is_unusual(&self) -> bool {
        matches!(
            self,
            Observation::WithoutMajority { .. }
                | Observation::SecondLeader { .. }
                | Observation::Uncommitted { .. }
                | Observation::Restarted { .. }
        )
    }

    pub fn sentence(&self, records: &Records) -> String {
        match self {
            Observation::Answered(answer) => format!("{answer}."),
            Observation::Lacked(Answer { node: Some(node), end, .. }) => {
                format!("{node} answered without it at {}.", at(*end))
            }
            Observation::Lacked(Answer { node: None, end, .. }) => format!("An answer at {} lacked it.", at(*end)),
            Observation::NeverReturned => "No later answer has it.".to_owned(),
            Observation::ShownAgain(answer) => {
                format!("{} had it again at {}.", answer.node.unwrap_or("An answer"), at(answer.end))
            }
            Observation::WithoutMajority { node, fault } => format!(
                "{node} could not reach a majority of the nodes then, under a fault that {}.",
                deed(records, fault, Some(node))
            ),
            Observation::SecondLeader { node, other, since } => {
                format!("{node} acted as the leader, although {other} had become the leader by {}.", at(*since))
            }
            Observation::Uncommitted { node } => format!("{node} had not committed it yet."),
            Observation::Hit { node, fault } => {
                format!("That request met a fault that {}.", deed(records, fault, Some(node)))
            }
            Observation::Restarted { node, times, fault } => {
                let mut text = format!("{node} had restarted at {}", at(times[0]));
                text.extend(fault.map(|fault| format!(", after a fault that {}", deed(records, fault, None))));
                if times.len() > 1 {
                    text += &format!(", and {}", plural(times.len() as u64 - 1, "more time", "more times"));
                }
                text + "."
            }
            Observation::OnlyFault(fault) => {
                format!("In that time, there was a fault that {}.", deed(records, fault, None))
            }
        }
    }
}

/// Returns the leader that had replaced a node which still acted as one.
fn successor<'a>(records: &Records<'a>, node: &'a str, answer: &Answer) -> Option<Observation<'a>> {
    if records.active_state(node, answer.period())?.role != State::Leader {
        return None;
    }
    let (_, own) = records.leaderships().filter(|(leader, span)| *leader == node && span.start <= answer.end).last()?;
    // Without terms, only a node that still leads is known to be the successor.
    let (other, newer) =
        if own.term > 0 { records.last_leader(answer.start)? } else { records.leader(answer.start)? };
    let is_replaced = other != node && (newer.term, newer.start) > (own.term, own.start);
    is_replaced.then_some(Observation::SecondLeader { node, other, since: newer.start })
}
