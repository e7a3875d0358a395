//! The restarts, disk faults and file operations of one node before a violation.
//!
//! - `incident`: the restarts and disk faults of a node, with its output.
//! - `context`: what an incident has lost, in a few sentences.
//! - `replays`: the lost changes that replays have found.
//! - `step`: the file operations and acknowledgements before an incident.
//! - `source`: the source lines of these operations.

mod context;
mod incident;
mod replays;
mod source;
mod step;

pub use incident::Incident;
pub use replays::Replays;
pub(super) use source::Caller;
pub use step::{Mark, Step, StepKind};

use super::{Records, failure::Basis, replayed::Replayed};
use crate::run::Run;
use serde::Serialize;
use whitewater_explain::cause::Suspect;
use whitewater_model::{
    checker::{Violation, Witness},
    disk::{DataLoss, FileRecord},
    history::Fault,
    store::read_json,
};

#[derive(Clone, Debug, Serialize)]
pub struct Crash {
    pub node: String,
    /// The restarts and disk faults of the node before the violation, in their order.
    pub incidents: Vec<Incident>,
    /// The position of the incident that the steps lead to.
    pub focus: usize,
    pub steps: Vec<Step>,
    /// The result of the replays in which lost changes were kept.
    pub replays: Option<Replays>,
    /// Sentences that say how to get what is missing.
    pub hints: Vec<String>,
    /// Sentences about the incident in focus, if any of its lost changes may matter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) context: Option<String>,
    #[serde(skip)]
    pub(super) tie: Tie,
}

/// The kinds of evidence that an incident has led to the violation, the strongest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tie {
    /// Replays have shown that some of its lost changes matter.
    Suspect,
    /// Its fault is a step of the story, and the node's last or failed call is all that it has done to the files.
    Call,
    /// Its fault is a step of the story, and has lost changes of which any may matter.
    Loss,
    /// It is only one of a node that has a part in the violation.
    Node,
}

/// The records of one node.
struct NodeRecords<'a> {
    run: &'a Run,
    records: &'a Records<'a>,
    node: &'a str,
    files: FileRecord,
}

impl<'a> NodeRecords<'a> {
    fn read(run: &'a Run, records: &'a Records<'a>, node: &'a str) -> NodeRecords<'a> {
        NodeRecords { run, records, node, files: read_json(&run.dir.node_files(node)).unwrap_or_default() }
    }

    /// Converts a time of the machine's clock.
    fn time(&self, monotonic: u64) -> u64 {
        monotonic.saturating_sub(self.run.epoch.unwrap_or(0))
    }

    fn loss_of(&self, suspect: &Suspect) -> Option<&DataLoss> {
        self.files.losses.iter().find(|loss| loss.time == suspect.time)
    }
}

/// Returns whether a disk has lost anything before the violation.
pub(super) fn has_loss(basis: &Basis) -> bool {
    let until = basis.explained.time.unwrap_or(u64::MAX);
    basis.run.lives.iter().any(|life| {
        let node = NodeRecords::read(basis.run, basis.records, &life.node);
        node.files.losses.iter().any(|loss| node.time(loss.time) <= until && !loss.changes.is_empty())
    })
}

/// Returns the lost changes with which a replay has had this very violation.
fn own_suspect<'a>(replayed: &'a Replayed, violation: &Violation) -> Option<&'a Suspect> {
    replayed.suspect().filter(|suspect| replays::Difference::of(suspect, violation).is_none())
}

/// Returns the fault that has lost these changes.
pub(super) fn fault_of_suspect<'a>(
    run: &Run,
    records: &Records<'a>,
    replayed: &Replayed,
    violation: &Violation,
) -> Option<&'a Fault> {
    let suspect = own_suspect(replayed, violation)?;
    let time = suspect.time.saturating_sub(run.epoch.unwrap_or(0));
    // A disk loses its data after its node has gone down, and at the latest at the next start.
    let (down, _) = records.life(&suspect.node).down.iter().find(|(_, start)| *start >= time)?;
    records.killer(&suspect.node, *down)
}

impl Crash {
    /// Returns `None` if nothing ties a restart or a disk fault to the violation.
    pub(super) fn of(basis: &Basis, replays: Option<Replays>) -> Option<Crash> {
        let suspect = own_suspect(basis.replayed, basis.violation);
        let proof = suspect.and_then(|suspect| suspect.violation.as_ref()).unwrap_or(basis.violation);
        let involved = involved_nodes(basis);
        let mut candidates = Vec::new();
        for life in &basis.run.lives {
            let node = NodeRecords::read(basis.run, basis.records, &life.node);
            let suspect = suspect.filter(|suspect| suspect.node == life.node);
            let incidents = node.incidents(basis.explained, suspect);
            let Some((tie, focus)) = focus(basis, &incidents, suspect, &node.promises(proof)) else { continue };
            let place = involved.iter().position(|name| *name == life.node);
            if tie < Tie::Node || place.is_some() {
                candidates.push(((tie, place.unwrap_or(usize::MAX)), node, incidents, focus));
            }
        }
        let ((tie, _), node, incidents, focus) = candidates.into_iter().min_by_key(|(rank, ..)| *rank)?;

        let incident = &incidents[focus];
        let suspect = if tie == Tie::Suspect { suspect } else { None };
        let mut steps = node.steps(incident, suspect, node.promises(proof));
        // The fault of a disk may outlast the violation.
        let until = basis.explained.time.unwrap_or(u64::MAX);
        while !incident.is_restart && steps.pop_if(|step| step.kind == StepKind::Gap || step.time > until).is_some() {}

        let mut hints = source::add_frames(basis.run, &mut steps);
        if tie > Tie::Call {
            // No source line is shown by default.
            hints.clear();
        }
        if !basis.is_simulated() && !steps.is_empty() && basis.run.dir.raft_messages().exists() {
            hints.push(
                "A printed message has the time at which it was read, and may have been sent earlier.".to_owned(),
            );
        }
        if proof.summary != basis.violation.summary {
            hints.push(format!("With only these changes lost, a replay has this violation: {}.", proof.summary));
        }
        let said = basis.accusation.map_or("", |accusation| &accusation.origin.said);
        let context = (tie == Tie::Loss).then(|| node.context(incident, said));
        Some(Crash { node: node.node.to_owned(), incidents, focus, steps, replays, hints, context, tie })
    }
}

/// Returns the nodes that have a part in a violation, first the one that shows it.
fn involved_nodes<'a>(basis: &Basis<'a>) -> Vec<&'a str> {
    let mut nodes = Vec::from_iter(basis.explained.node.as_ref().map(|node| node.name.as_str()));
    match &basis.violation.witness {
        Witness::Operations { operations, .. } => {
            nodes.extend(operations.iter().filter_map(|operation| basis.records.answered_by(operation)));
        }
        Witness::Nodes { events } => nodes.extend(events.iter().map(|event| event.node.as_str())),
        Witness::None => {}
    }
    if let [only] = &basis.run.lives[..] {
        nodes.push(&only.node);
    }
    nodes
}

/// Returns the incident with the strongest tie. Of equal ones, it is the first restart after the last promise, or else the
/// last one.
fn focus(basis: &Basis, incidents: &[Incident], suspect: Option<&Suspect>, promises: &[Step]) -> Option<(Tie, usize)> {
    let tie_of = |incident: &Incident| {
        if suspect.is_some_and(|suspect| incident.loss_time == Some(suspect.time)) {
            Tie::Suspect
        } else if !incident.fault.as_ref().is_some_and(|fault| basis.relevance.is_told(fault.id)) {
            Tie::Node
        } else if incident.lost_changes > 0 && !basis.replayed.needs_no_loss() {
            Tie::Loss
        } else if incident.is_restart || incident.failed_calls > 0 {
            Tie::Call
        } else {
            Tie::Node
        }
    };
    let tie = incidents.iter().map(tie_of).min()?;
    let tied = Vec::from_iter((0..incidents.len()).filter(|position| tie_of(&incidents[*position]) == tie));
    let restart_after = |promise: &Step| {
        tied.iter().find(|position| incidents[**position].is_restart && incidents[**position].time >= promise.time)
    };
    let focus = promises.iter().filter_map(restart_after).max().or(tied.last())?;
    Some((tie, *focus))
}
