//! The facts that the records have about an answer and its node, and their words. None of them claims a cause.

use super::{
    answer::Answer,
    effect::{deed, hits},
    missing::Fate,
    records::Records,
};
use crate::{
    lane::State,
    text::{at, plural},
};
use whitewater_model::history::Fault;

/// Times are in ns since the start of the run.
pub enum Observation<'a> {
    Answered(Answer<'a>),
    /// This answer lacks what the one before has told of.
    Lacked(Answer<'a>),
    /// A queue has never returned what the answer before has put into it.
    NeverReturned,
    Later(Fate),
    ReturnedTwice {
        read: Answer<'a>,
        element: String,
        added: u64,
    },
    /// The operation was reported as failed, and a read has returned its value.
    TookEffect(Answer<'a>),
    // The following ones are about the answer before them.
    WithoutMajority {
        node: &'a str,
        fault: &'a Fault,
    },
    SecondLeader {
        node: &'a str,
        other: &'a str,
        since: u64,
    },
    Follower {
        node: &'a str,
        leader: &'a str,
    },
    Behind {
        node: &'a str,
        commit: u64,
        other: &'a str,
        other_commit: u64,
    },
    Uncommitted {
        node: &'a str,
    },
    StartedWithout {
        node: &'a str,
        time: u64,
        fault: Option<&'a Fault>,
    },
    Hit {
        node: &'a str,
        fault: &'a Fault,
    },
    // The following ones are about the time before an answer.
    Restarted {
        node: &'a str,
        time: u64,
        fault: Option<&'a Fault>,
        further: u64,
    },
    NewLeader {
        node: &'a str,
        time: u64,
    },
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
        observations.extend(role(records, node, answer));
        if answer.is_update {
            observations.extend(entry(records, node, answer));
        } else {
            observations.extend(lag(records, node, answer));
        }
        observations
    }

    /// Returns the first restart of a node in a period.
    pub fn of_restart(records: &Records<'a>, node: &'a str, period: (u64, u64)) -> Option<Observation<'a>> {
        let restarts = records.life(node).restarts(period);
        let (time, further) = restarts.split_first()?;
        let fault = records.killer(node, *time);
        Some(Observation::Restarted { node, time: *time, fault, further: further.len() as u64 })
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
            Observation::StartedWithout { fault, .. } | Observation::Restarted { fault, .. } => fault,
            _ => None,
        }
    }

    /// Returns whether a node that serves as usual would not have it.
    pub fn is_unusual(&self) -> bool {
        matches!(
            self,
            Observation::TookEffect(_)
                | Observation::WithoutMajority { .. }
                | Observation::SecondLeader { .. }
                | Observation::Behind { .. }
                | Observation::Uncommitted { .. }
                | Observation::StartedWithout { .. }
                | Observation::Restarted { .. }
        )
    }

    pub fn sentence(&self, records: &Records) -> String {
        let after = |fault: &Option<&Fault>| match fault {
            Some(fault) => format!(", after a fault that {}", deed(records, fault, None)),
            None => String::new(),
        };
        match self {
            Observation::Answered(answer) => format!("{answer}."),
            Observation::Lacked(Answer { node: Some(node), end, .. }) => {
                format!("{node} answered without it at {}.", at(*end))
            }
            Observation::Lacked(Answer { node: None, end, .. }) => format!("An answer at {} lacked it.", at(*end)),
            Observation::NeverReturned => "It never came out.".to_owned(),
            Observation::Later(Fate::Back(time)) => {
                format!("A read at {} shows that it was not lost: the answer was old.", at(*time))
            }
            Observation::Later(Fate::Lost) => "No later read shows it.".to_owned(),
            Observation::Later(Fate::Gone(time)) => format!("The last read, at {}, lacks it too.", at(*time)),
            Observation::ReturnedTwice { read, element, added } => format!(
                "{} returned {element} twice at {}. It was added once, at {}.",
                read.node.unwrap_or("A read"),
                at(read.end),
                at(*added)
            ),
            Observation::TookEffect(answer) => {
                format!("{} was reported as failed at {}, but it took effect.", answer.quoted(), at(answer.end))
            }
            Observation::WithoutMajority { node, fault } => format!(
                "{node} could not reach a majority of the nodes then, under a fault that {}.",
                deed(records, fault, Some(node))
            ),
            Observation::SecondLeader { node, other, since } => {
                format!("{node} acted as the leader, although {other} had become the leader by {}.", at(*since))
            }
            Observation::Follower { node, leader } => format!("{node} was a follower then, and {leader} led."),
            Observation::Behind { node, commit, other, other_commit } => format!(
                "The commit index of {node} was {commit}, and that of {other} was {other_commit} before the operation \
                 began."
            ),
            Observation::Uncommitted { node } => format!("{node} had not committed it yet."),
            Observation::StartedWithout { node, time, fault } => {
                format!("{node} started at {} without it{}.", at(*time), after(fault))
            }
            Observation::Hit { node, fault } => {
                format!("That request met a fault that {}.", deed(records, fault, Some(node)))
            }
            Observation::Restarted { node, time, fault, further: 0 } => {
                format!("{node} had restarted at {}{}.", at(*time), after(fault))
            }
            Observation::Restarted { node, time, fault, further } => {
                let further = plural(*further, "more time", "more times");
                format!("{node} had restarted at {}{}, and {further}.", at(*time), after(fault))
            }
            Observation::NewLeader { node, time } => {
                format!("{node} was first seen as the new leader at {}.", at(*time))
            }
            Observation::OnlyFault(fault) => {
                format!("In that time, there was a fault that {}.", deed(records, fault, None))
            }
        }
    }
}

/// Returns the leader that a node followed, or the one that had replaced it.
fn role<'a>(records: &Records<'a>, node: &'a str, answer: &Answer) -> Option<Observation<'a>> {
    match records.active_state(node, answer.period())?.role {
        State::Follower if !answer.is_update => {
            let (leader, _) = records.leader(answer.end)?;
            (leader != node).then_some(Observation::Follower { node, leader })
        }
        State::Leader => {
            let own = records.leaderships().filter(|(leader, span)| *leader == node && span.start <= answer.end);
            let (_, own) = own.last()?;
            // Without terms, only a node that still leads is known to be the successor.
            let (other, newer) =
                if own.term > 0 { records.last_leader(answer.start)? } else { records.leader(answer.start)? };
            let is_replaced = other != node && (newer.term, newer.start) > (own.term, own.start);
            is_replaced.then_some(Observation::SecondLeader { node, other, since: newer.start })
        }
        _ => None,
    }
}

/// Returns the node that knew more entries to be committed before a read began.
fn lag<'a>(records: &Records<'a>, node: &'a str, answer: &Answer) -> Option<Observation<'a>> {
    let commit = records.log(node, answer.end)?.commit;
    let mut ahead = Vec::new();
    for log in records.logs.iter().filter(|log| log.node != node) {
        // A node that is cut off may have committed by mistake.
        if let Some(position) = log.at(answer.start)
            && position.commit > commit
            && records.isolating(&log.node, (answer.start, answer.start)).is_none()
        {
            ahead.push((position.commit, log.node.as_str()));
        }
    }
    let (other_commit, other) = ahead.into_iter().max()?;
    Some(Observation::Behind { node, commit, other, other_commit })
}

/// Returns what became of the entries that a node has appended during an update.
fn entry<'a>(records: &Records<'a>, node: &'a str, answer: &Answer) -> Option<Observation<'a>> {
    let log = records.logs.iter().find(|log| log.node == node)?;
    let (before, after) = (log.at(answer.start)?.last.index, log.at(answer.end)?);
    if after.last.index <= before {
        return None;
    }
    if after.commit <= before {
        return Some(Observation::Uncommitted { node });
    }
    let mut starts = log.positions.iter().filter(|position| position.is_start && position.time > answer.end);
    let time = starts.find(|start| start.last.index <= before)?.time;
    Some(Observation::StartedWithout { node, time, fault: records.killer(node, time) })
}
