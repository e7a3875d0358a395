//! The records of a run, and what they say about a node at a moment.

use super::{
    effect::effect,
    log::{Entry, LogPosition, NodeLog},
};
use crate::lane::{Lane, Span, State};
use harness::{
    checker::WitnessOperation,
    history::{Effect, Fault, Operation},
};
use serde::Serialize;
use std::time::Duration;

/// The records from which a run is explained.
#[derive(Clone, Copy)]
pub struct Records<'a> {
    /// The nodes with which the cluster began.
    pub nodes: &'a [String],
    pub faults: &'a [Fault],
    /// The roles and terms of the nodes. They may be missing.
    pub lanes: &'a [Lane],
    /// The logs of the nodes that write traces.
    pub logs: &'a [NodeLog],
    /// The history, sorted by invocation.
    pub operations: &'a [Operation],
    /// Whether the operations name the nodes that their clients were to use, which may not have answered.
    pub are_nodes_assumed: bool,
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
    pub term: u64,
    /// The commit index, if the node writes a trace.
    pub commit: Option<u64>,
    /// The last entry of the log, if the node writes a trace.
    pub last: Option<Entry>,
}

impl<'a> Records<'a> {
    /// Returns the state of a node, if its role is recorded.
    pub fn state(&self, node: &str, moment: u64) -> Option<NodeState> {
        let lane = self.lanes.iter().find(|lane| lane.node == node)?;
        let span = lane.spans.iter().rev().find(|span| span.start <= moment)?;
        let log = self.log(node, moment);
        Some(NodeState {
            role: span.state,
            is_paused: lane.paused.iter().any(|(start, end)| (*start..*end).contains(&moment)),
            term: span.term,
            commit: log.map(|log| log.commit),
            last: log.map(|log| log.last),
        })
    }

    /// Returns the position of a node's log.
    pub fn log(&self, node: &str, moment: u64) -> Option<&'a LogPosition> {
        self.logs.iter().find(|log| log.node == node)?.at(moment)
    }

    /// Returns the leader of the latest term that had a leader before this moment, and when it was elected.
    pub fn last_leader(&self, moment: u64) -> Option<(&'a str, &'a Span)> {
        let spans = self.lanes.iter().flat_map(|lane| lane.spans.iter().map(|span| (lane.node.as_str(), span)));
        let led = spans.filter(|(_, span)| span.state == State::Leader && span.start < moment);
        led.max_by_key(|(_, span)| (span.term, span.start))
    }

    /// Returns an operation of a witness as the history has it.
    pub fn operation(&self, witness: &WitnessOperation) -> Option<&'a Operation> {
        self.operations.binary_search_by_key(&witness.index, |known| known.call).ok().map(|at| &self.operations[at])
    }

    /// Returns the faults that began and may have had an effect.
    pub fn felt(&self) -> impl Iterator<Item = &'a Fault> + use<'a> {
        self.faults.iter().filter(|fault| is_felt(fault))
    }

    /// Returns the node that answered an operation. If the record does not name it, it is the one that answered the
    /// process before.
    pub fn answered_by(&self, operation: &'a WitnessOperation) -> Option<&'a str> {
        if self.are_nodes_assumed {
            return None;
        }
        let until = self.operations.partition_point(|known| known.call <= operation.index);
        let of_process = |known: &&Operation| known.process == operation.process;
        let known = || self.operations[..until].iter().rev().filter(of_process).find_map(|known| known.node.as_deref());
        operation.node.as_deref().or_else(known)
    }

    /// Returns a fault because of which a node could not reach a majority of the nodes in the whole period.
    pub fn isolating(&self, node: &str, period: (u64, u64)) -> Option<&'a Fault> {
        let lasts = |fault: &&Fault| {
            is_felt(fault) && fault.started <= Some(period.0) && fault.healed.is_none_or(|healed| healed >= period.1)
        };
        let faults: Vec<&Fault> = self.faults.iter().filter(lasts).collect();
        let cuts = |fault: &Fault, other: &str| {
            fault
                .links_cut
                .iter()
                .any(|link| (link.from == node && link.to == other) || (link.from == other && link.to == node))
        };
        let separates =
            |fault: &Fault, other: &String| *other != node && (fault.nodes_down.contains(other) || cuts(fault, other));
        let is_reached = |other: &&String| !faults.iter().any(|fault| separates(fault, other));
        if 2 * self.nodes.iter().filter(is_reached).count() > self.nodes.len() {
            return None;
        }
        let separating = faults.into_iter().filter(|fault| self.nodes.iter().any(|other| separates(fault, other)));
        separating.max_by_key(|fault| (!fault.links_cut.is_empty(), fault.started))
    }

    /// Returns the faults that may explain what a node did in a period, the likeliest first: those in force before those
    /// that had ended, and those that hit the node, or damaged data, before those that hit only `others`.
    pub fn suspects(&self, node: Option<&str>, others: &[&str], (start, end): (u64, u64)) -> Vec<&'a Fault> {
        // A fault that ended longer ago explains a violation only if it restarted the node.
        let recently = (self.fail_over * 2 / 3).as_nanos() as u64;
        let rank = |fault: &Fault| {
            let hits = |node: &str| effect(fault, node).is_some();
            let (hits_node, hits_others) = (node.is_some_and(hits), others.iter().copied().any(hits));
            let damages = match fault.nemesis.as_str() {
                "power" | "file-damage" => true,
                nemesis => nemesis == "disk" && !fault.nodes_down.is_empty(),
            };
            let is_restart = node.is_some_and(|node| fault.nodes_down.iter().any(|down| down == node));
            let since = fault.healed.map_or(0, |healed| start.saturating_sub(healed));
            match (since, hits_node, hits_others) {
                (0, true, _) => 6,
                (0, ..) if damages => 6,
                (0, _, true) => 5,
                (0, ..) => 4,
                (_, true, _) if since <= recently => 3,
                (_, _, true) if since <= recently => 2,
                _ => u8::from(is_restart && fault.nemesis != "pause"),
            }
        };
        let begun = self.faults.iter().filter(|fault| is_felt(fault) && fault.started <= Some(end));
        let mut suspects: Vec<(u8, &Fault)> = begun.map(|fault| (rank(fault), fault)).collect();
        suspects.retain(|(rank, _)| *rank > 0);
        suspects.sort_by_key(|(rank, fault)| std::cmp::Reverse((*rank, fault.started)));
        suspects.into_iter().map(|(_, fault)| fault).collect()
    }
}

/// Returns whether a fault began and may have had an effect.
fn is_felt(fault: &Fault) -> bool {
    fault.started.is_some() && fault.evidence.effect != Effect::Skipped
}

/// Returns whether a fault was in force in a part of the period.
pub fn is_in_force(fault: &Fault, (start, end): (u64, u64)) -> bool {
    is_felt(fault) && fault.started <= Some(end) && fault.healed.is_none_or(|healed| healed >= start)
}
