//! The records of a run, and what they say about a node at a moment.

use super::{
    effect::{has_effect, hits, kills},
    log::{Entry, LogPosition, NodeLog},
};
use crate::{
    lane::{Lane, Span, State},
    life::Life,
};
use serde::Serialize;
use std::time::Duration;
use whitewater_model::{
    checker::WitnessOperation,
    history::{Effect, Fault, Operation, Outcome, Processes},
};

/// The life of a node of which nothing is recorded.
static UNKNOWN: Life = Life { node: String::new(), down: Vec::new(), paused: Vec::new(), is_recorded: false };

/// The records from which a run is explained.
#[derive(Clone, Copy)]
pub struct Records<'a> {
    /// The nodes with which the cluster began, of all roles.
    pub nodes: &'a [String],
    /// Those of them that have the first role, which has the leader.
    pub voters: &'a [String],
    pub faults: &'a [Fault],
    /// The roles and terms of the nodes. They may be missing.
    pub lanes: &'a [Lane],
    pub lives: &'a [Life],
    /// The logs of the nodes that write traces.
    pub logs: &'a [NodeLog],
    /// The history, sorted by invocation.
    pub operations: &'a [Operation],
    /// Whether the operations name the nodes that their clients were to use, which may not have answered.
    pub are_nodes_assumed: bool,
    /// The same for the operations that ended with an error.
    pub are_error_nodes_assumed: bool,
    /// Whether a node should not answer without a majority. Some workloads ask it to.
    pub needs_majority: bool,
    /// How long a fail-over may take.
    pub fail_over: Duration,
}

/// The state of a node at a moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct NodeState {
    pub role: State,
    /// Whether the process was stopped, with its memory intact.
    pub is_paused: bool,
    /// The term, or 0 if none is known.
    pub term: u64,
    /// The commit index, if the node writes a trace.
    pub commit: Option<u64>,
    /// The last entry of the log, if the node writes a trace.
    pub last: Option<Entry>,
}

impl<'a> Records<'a> {
    pub fn life(&self, node: &str) -> &'a Life {
        self.lives.iter().find(|life| life.node == node).unwrap_or(&UNKNOWN)
    }

    fn lane(&self, node: &str) -> Option<&'a Lane> {
        self.lanes.iter().find(|lane| lane.node == node)
    }

    /// Returns the state of a node, if anything is recorded about it.
    pub fn state(&self, node: &str, moment: u64) -> Option<NodeState> {
        let (life, lane) = (self.life(node), self.lane(node));
        let span = lane.and_then(|lane| lane.spans.iter().rev().find(|span| span.start <= moment));
        let is_unsure = lane.is_some_and(|lane| lane.unsure.iter().any(|(from, to)| *from < moment && moment < *to));
        let (role, term) = match span {
            _ if life.is_recorded && life.is_down(moment) => (State::Down, 0),
            // A process runs a little before the first line of its trace.
            Some(span) if span.state == State::Down && life.is_recorded => (State::Running, 0),
            Some(span) if span.state == State::Down || !is_unsure => (span.state, span.term),
            None if life.is_down(moment) => (State::Down, 0),
            None if !life.is_recorded && !life.is_paused(moment) => return None,
            _ => (State::Running, 0),
        };
        let log = self.log(node, moment);
        let (commit, last) = (log.map(|log| log.commit), log.map(|log| log.last));
        Some(NodeState { role, is_paused: life.is_paused(moment), term, commit, last })
    }

    /// Returns the state in which a node acted in a period. It may have been killed or stopped before its answer arrived.
    pub fn active_state(&self, node: &str, (start, end): (u64, u64)) -> Option<NodeState> {
        let mut states = [end, start].into_iter().filter_map(|moment| self.state(node, moment));
        states.find(|state| state.role != State::Down && !state.is_paused)
    }

    /// Returns the position of a node's log.
    pub fn log(&self, node: &str, moment: u64) -> Option<&'a LogPosition> {
        self.logs.iter().find(|log| log.node == node)?.at(moment)
    }

    /// Returns each period in which a node said that it led.
    pub fn leaderships(&self) -> impl Iterator<Item = (&'a str, &'a Span)> + use<'a> {
        let spans = self.lanes.iter().flat_map(|lane| lane.spans.iter().map(|span| (lane.node.as_str(), span)));
        spans.filter(|(_, span)| span.state == State::Leader)
    }

    /// Returns when each node has taken over from another leader.
    pub fn new_leaders(&self) -> impl Iterator<Item = (u64, &'a str)> {
        let new = self.leaderships().filter(|(node, span)| {
            let has_led = self.leaderships().any(|(other, earlier)| other == *node && earlier.end == span.start);
            !has_led && self.last_leader(span.start).is_some_and(|(former, _)| former != *node)
        });
        new.map(|(node, span)| (span.start, node))
    }

    /// Returns the leader of the latest term that had a leader before this moment, and when it was elected. It may no
    /// longer lead.
    pub fn last_leader(&self, moment: u64) -> Option<(&'a str, &'a Span)> {
        self.leaderships().filter(|(_, span)| span.start < moment).max_by_key(|(_, span)| (span.term, span.start))
    }

    /// Returns the node that ran and led at this moment. Of several, it is the one that was elected last.
    pub fn leader(&self, moment: u64) -> Option<(&'a str, &'a Span)> {
        let leads = |node| self.active_state(node, (moment, moment)).is_some_and(|state| state.role == State::Leader);
        let leaders =
            self.leaderships().filter(|(node, span)| (span.start..=span.end).contains(&moment) && leads(node));
        leaders.max_by_key(|(_, span)| (span.term, span.start))
    }

    /// Returns an operation of a witness as the history has it.
    pub fn operation(&self, witness: &WitnessOperation) -> Option<&'a Operation> {
        self.operations.binary_search_by_key(&witness.index, |known| known.call).ok().map(|at| &self.operations[at])
    }

    /// Returns the node that answered an operation of a witness, if that is known.
    pub fn answered_by(&self, operation: &'a WitnessOperation) -> Option<&'a str> {
        let outcomes = [Outcome::Ok, Outcome::Fail, Outcome::Info];
        if !self.names_its_node(outcomes.into_iter().find(|outcome| outcome.name() == operation.outcome)?) {
            return None;
        }
        operation.node.as_deref().or_else(|| self.operation(operation)?.node.as_deref())
    }

    /// The same for an operation of the history.
    pub fn node_of(&self, operation: &'a Operation) -> Option<&'a str> {
        if self.names_its_node(operation.outcome) { operation.node.as_deref() } else { None }
    }

    /// Returns whether an operation with this outcome has the node that really answered it.
    fn names_its_node(&self, outcome: Outcome) -> bool {
        match outcome {
            Outcome::Ok => !self.are_nodes_assumed,
            Outcome::Fail => !self.are_nodes_assumed && !self.are_error_nodes_assumed,
            Outcome::Info => false,
        }
    }

    /// Returns for how long the end of a fault may still explain what a node does, in ns.
    pub fn recently(&self) -> u64 {
        (self.fail_over * 2 / 3).as_nanos() as u64
    }

    /// Returns the faults that were in force in a part of the period.
    pub fn in_force(&self, (start, end): (u64, u64)) -> impl Iterator<Item = &'a Fault> + use<'a> {
        let has_begun = move |fault: &&Fault| fault.started.is_some_and(|started| started <= end);
        let begun = self.faults.iter().filter(has_begun).filter(|fault| fault.evidence.effect != Effect::Skipped);
        begun.filter(move |fault| fault.healed.is_none_or(|healed| healed >= start))
    }

    /// Returns those of them that had an effect.
    pub fn effective(&self, period: (u64, u64)) -> impl Iterator<Item = &'a Fault> + use<'a> {
        self.in_force(period).filter(|fault| has_effect(fault))
    }

    /// Returns the last fault that hit a node in a period.
    pub fn last_hit(&self, node: &str, period: (u64, u64)) -> Option<&'a Fault> {
        self.effective(period).filter(|fault| hits(fault, node)).max_by_key(|fault| fault.started)
    }

    /// Returns the fault that had ended the process of a node which was down, or started, at this moment.
    pub fn killer(&self, node: &str, moment: u64) -> Option<&'a Fault> {
        // Another fault may keep the node down after that one is over.
        let down = self.life(node).down.iter().find(|(end, start)| (*end..=*start).contains(&moment));
        let since = down.map_or(moment, |(end, _)| *end);
        self.in_force((since, moment)).filter(|fault| kills(fault, node)).max_by_key(|fault| fault.started)
    }

    /// Returns whether a node has no majority without these nodes: neither of all nodes, nor of those that elect.
    fn lacks_majority(&self, node: &str, is_lost: impl Fn(&str) -> bool) -> bool {
        let reached = |nodes: &[String]| nodes.iter().filter(|other| *other == node || !is_lost(other)).count();
        let is_member = self.nodes.iter().any(|member| member == node);
        is_member && [self.nodes, self.voters].into_iter().all(|nodes| 2 * reached(nodes) <= nodes.len())
    }

    /// Returns whether the links that one fault cuts keep a node from a majority.
    pub fn isolates(&self, fault: &Fault, node: &str) -> bool {
        self.lacks_majority(node, |other| cuts(fault, node, other))
    }

    /// Returns a fault because of which a node could not reach a majority of the nodes in the whole period. Each other
    /// node counts as lost only while its link was cut or it did not run itself.
    pub fn isolating(&self, node: &str, period: (u64, u64)) -> Option<&'a Fault> {
        if self.in_force(period).any(|fault| fault.processes() == Processes::Replaced) {
            return None;
        }
        // Of a fault that is never healed, some links may be restored at its planned end.
        let lasts =
            |fault: &&Fault| fault.started <= Some(period.0) && fault.healed.unwrap_or(fault.planned.1) >= period.1;
        let faults: Vec<&Fault> = self.in_force(period).filter(lasts).collect();
        let is_absent = |other: &str| self.life(other).is_absent(period);
        if !self.lacks_majority(node, |other| is_absent(other) || faults.iter().any(|fault| cuts(fault, node, other))) {
            return None;
        }
        let separates = |fault: &&Fault| {
            let mut others = self.nodes.iter().filter(|other| *other != node);
            others.any(|other| cuts(fault, node, other) || (fault.nodes_down.contains(other) && is_absent(other)))
        };
        faults.into_iter().filter(separates).max_by_key(|fault| (!fault.links_cut.is_empty(), fault.started))
    }
}

/// Returns whether a fault cuts the link between two nodes in at least one direction.
pub fn cuts(fault: &Fault, one: &str, other: &str) -> bool {
    fault.links_cut.iter().any(|link| (link.from == one && link.to == other) || (link.from == other && link.to == one))
}
