//! Explains a violation after a kill, a power failure or a disk error.
//!
//! - `incident`: the restarts and disk faults of a node, with its output.
//! - `context`: the last failed call or the last step, in a few sentences.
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

use super::{ExplainedViolation, Records, effect::FaultEffect};
use crate::run::Run;
use serde::Serialize;
use whitewater_explain::cause::{Conclusion, Investigation, Suspect};
use whitewater_model::{
    checker::{Violation, Witness},
    disk::{DataLoss, FileRecord},
    store::read_json,
    verdict::Accusation,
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
    /// Sentences about a failed call, or else about the node's last step, if it has crashed or there is no other context.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) context: Option<String>,
    /// The violation, if it follows a loss of data that replays can investigate.
    #[serde(skip)]
    pub(super) subject: Option<Accusation>,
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

    /// Returns whether the disk has lost anything up to a time, or at all.
    fn has_loss(&self, until: Option<u64>) -> bool {
        let is_before = |loss: &&DataLoss| until.is_none_or(|until| self.time(loss.time) <= until);
        self.files.losses.iter().filter(is_before).any(|loss| !loss.changes.is_empty())
    }

    /// Converts a time of the machine's clock.
    fn time(&self, monotonic: u64) -> u64 {
        monotonic.saturating_sub(self.run.epoch.unwrap_or(0))
    }
}

impl Crash {
    /// Returns the fault whose loss replays have proved to be the cause.
    pub(super) fn proved_fault(&self) -> Option<&FaultEffect> {
        self.replays
            .as_ref()
            .filter(|replays| !replays.is_of_other)?
            .cause_text
            .as_ref()
            .and(self.incidents[self.focus].fault.as_ref())
    }

    /// Returns `None` if no data was lost before the violation, and none of its nodes had a restart or a disk fault.
    /// `followed_loss` has the node and the time at which a disk has lost the ID that the violation names.
    pub(super) fn of(
        run: &Run,
        records: &Records,
        violation: &Violation,
        explained: &ExplainedViolation,
        accusation: Option<&Accusation>,
        followed_loss: Option<&(String, u64)>,
    ) -> Option<Crash> {
        let investigation =
            read_json::<Investigation>(&run.dir.cause()).ok().filter(|it| Some(&it.subject) == accusation);
        let proved = match investigation.as_ref().map(|it| &it.conclusion) {
            Some(Conclusion::Suspect(suspect)) if suspect.is_proved() => Some(&**suspect),
            _ => None,
        };
        let suspect = proved.filter(|suspect| replays::other_violation(suspect, violation).is_none());
        // The loss of one node can make another one fail.
        let nodes = run.lives.iter().map(|life| life.node.as_str());
        let losers =
            Vec::from_iter(nodes.filter(|node| NodeRecords::read(run, records, node).has_loss(explained.time)));
        let has_loss = !losers.is_empty();
        let has_ended = explained.node.as_ref().is_some_and(|node| node.has_ended);
        let followed_loss = followed_loss.filter(|_| suspect.is_none() && !has_ended);
        let first = followed_loss.map(|(node, _)| node.as_str());
        let (node, incidents) =
            first.into_iter().chain(accused(run, violation, explained, suspect)).chain(losers).find_map(|node| {
                let node = NodeRecords::read(run, records, node);
                let mut incidents = node.incidents(explained);
                incidents.retain(|incident| {
                    let is_proved = suspect.is_some_and(|suspect| incident.loss_time == Some(suspect.time));
                    is_proved || incident.fault.as_ref().is_none_or(|fault| !explained.needless.contains(&fault.id))
                });
                (!incidents.is_empty()).then_some((node, incidents))
            })?;
        let proof = suspect.and_then(|suspect| suspect.violation.as_ref()).unwrap_or(violation);
        let promises = node.promises(proof);
        let has_lost_it = |incident: &Incident| {
            let time = incident.loss_time.map(|time| node.time(time));
            followed_loss.is_some_and(|(loser, loss_time)| loser == node.node && time == Some(*loss_time))
        };
        let focus = incidents.iter().position(has_lost_it).unwrap_or_else(|| focus(&incidents, suspect, &promises));
        let mut steps = node.steps(&incidents[focus], suspect, promises);
        // The fault of a disk may outlast the violation.
        let is_late =
            |step: &mut Step| step.kind == StepKind::Gap || explained.time.is_some_and(|time| step.time > time);
        while !incidents[focus].is_restart && steps.pop_if(is_late).is_some() {}

        let is_deterministic = run.test.as_ref().is_some_and(|test| test.deterministic);
        let mut hints = source::add_frames(run, &mut steps);
        if !is_deterministic && !steps.is_empty() {
            if run.dir.raft_messages().exists() {
                hints.push(
                    "A printed message has the time at which it was read, and may have been sent earlier.".to_owned(),
                );
            }
            hints.push(
                "For the source lines, and for replays that find the lost writes that matter, run the test with \
                 --deterministic."
                    .to_owned(),
            );
        } else if has_loss && investigation.is_none() {
            hints.push("`explain` finds the lost changes that matter with replays, and adds them here.".to_owned());
        }
        if proof.summary != violation.summary {
            hints.push(format!("With only the cause lost, a replay has this violation: {}.", proof.summary));
        }
        let last_step = || node.last_step(&incidents[focus], &steps).filter(|_| explained.cause.is_none() || has_ended);
        let loser = proved.map(|suspect| NodeRecords::read(run, records, &suspect.node));
        Some(Crash {
            context: node.last_failure(explained.time, &steps).or_else(last_step),
            node: node.node.to_owned(),
            focus,
            steps,
            replays: investigation.as_ref().map(|it| loser.as_ref().unwrap_or(&node).replays(it, violation)),
            hints,
            subject: accusation.filter(|_| is_deterministic && has_loss).cloned(),
            incidents,
        })
    }
}

/// Returns the nodes that have a part in a violation, the likeliest first.
fn accused<'a>(
    run: &'a Run,
    violation: &'a Violation,
    explained: &'a ExplainedViolation,
    suspect: Option<&'a Suspect>,
) -> Vec<&'a str> {
    let mut nodes = Vec::from_iter(suspect.map(|suspect| suspect.node.as_str()));
    nodes.extend(explained.node.as_ref().map(|node| node.name.as_str()));
    match &violation.witness {
        Witness::Operations { operations, .. } => nodes.extend(operations.iter().filter_map(|it| it.node.as_deref())),
        Witness::Nodes { events } => nodes.extend(events.iter().map(|event| event.node.as_str())),
        Witness::None => {}
    }
    // A check may look at the whole system, wherever it runs.
    let is_check = violation.witness == Witness::None && !explained.node.as_ref().is_some_and(|node| node.has_ended);
    if (nodes.is_empty() || is_check) && explained.outage.is_none() {
        nodes.extend(run.lives.iter().map(|life| life.node.as_str()));
    }
    nodes.dedup();
    nodes
}

/// Returns the position of the incident with the proved loss. Otherwise it is the first one after the last promise that
/// has any after it, or else the last one that had an effect.
fn focus(incidents: &[Incident], suspect: Option<&Suspect>, promises: &[Step]) -> usize {
    let proved = suspect.and_then(|suspect| incidents.iter().position(|it| it.loss_time == Some(suspect.time)));
    let after = |promise: &Step| incidents.iter().position(|it| it.is_restart && it.time >= promise.time);
    let last = || incidents.iter().rposition(|it| it.is_restart || it.failed_calls > 0);
    proved.or_else(|| promises.iter().filter_map(after).max()).or_else(last).unwrap_or(incidents.len() - 1)
}
