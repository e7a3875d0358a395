//! The path of a write: who sent its bytes to whom, who stored and synced them, and where a copy was lost or repeated. It comes
//! from the timeline of a replay, and needs no knowledge of a protocol.
//!
//! - `inquiry`: what a replay has to record, and what is kept of its timeline.
//! - `reading`, `scene`: the single pass over that timeline, and all that its results refer to.
//! - `subject`: the writes that bear on a violation, and the bytes by which they are known.
//! - `trail`: each place at which these bytes were seen.
//! - `steps`, `facts`, `write_fact`: a trail as a list of steps, and in a few sentences.
//! - `traffic`, `hit`: the readable messages between hosts as requests with their replies, and the faults that hit them.
//! - `stream_position`: the messages of a stream that its receiver has read.
//! - `clue`, `named`, `id`: the words that may be IDs, those that a failure names, and the one that the test has sent.
//! - `thread`, `stored`: the messages of that ID, and its writes, reads and losses in files.
//! - `exchange`: the messages of a failure without an ID.
//! - `waits`: what a process that hangs waits for.
//! - `nearby`: all events just before the failure.

mod clue;
mod exchange;
mod facts;
mod hit;
mod id;
mod inquiry;
mod named;
mod nearby;
mod reading;
mod scene;
mod steps;
mod stored;
mod stream_position;
mod subject;
mod thread;
mod traffic;
mod trail;
mod waits;
mod write_fact;

pub use clue::Clue;
pub use inquiry::Inquiry;
pub use nearby::{Category, Happening};
pub(super) use thread::Thread;
pub(super) use trail::Removal;

use super::{Records, records::cuts, relevance::Relevance};
use crate::run::Run;
use serde::{Deserialize, Serialize};
use whitewater_explain::timeline::Party;
use whitewater_model::{checker::Violation, history::Fault, store::read_json};

/// Earlier versions have also followed words that were no IDs.
const VERSION: u32 = 2;

/// All that is kept of a timeline. Times are in ns since the start of the run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Paths {
    /// `explain` records the timeline again if this is below [`VERSION`].
    #[serde(default)]
    version: u32,
    /// The summary of the violation, if they are about one, and its time.
    violation: Option<String>,
    #[serde(default)]
    time: Option<u64>,
    pub paths: Vec<Path>,
    #[serde(default)]
    pub(crate) exchanges: Vec<FaultMessages>,
    #[serde(default)]
    pub(crate) thread: Option<Thread>,
    /// Those of a node that has crashed.
    #[serde(default)]
    pub(crate) last_messages: Vec<PathStep>,
    /// The last fault that has hit a call of a failed command.
    #[serde(default)]
    pub(crate) last_fault: Option<u64>,
    /// Sentences about processes that hang.
    pub waits: Vec<String>,
    /// Sentences about what the timeline cannot show.
    pub notes: Vec<String>,
    pub(crate) nearby: Vec<Happening>,
}

/// The messages around the one that a fault has hit.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FaultMessages {
    pub fault: u64,
    pub path: Path,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Path {
    /// Such as `write k1 7`.
    pub title: String,
    /// The most important steps in sentences.
    pub facts: Vec<String>,
    pub steps: Vec<PathStep>,
    /// Sentences on how the bytes were recognised, and on what is left out.
    pub notes: Vec<String>,
    /// Whether a node has appended one request to a file twice.
    pub is_repeated: bool,
    /// The times of these appends, and of the message between them.
    #[serde(default)]
    pub repeated_at: Vec<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PathStep {
    pub time: u64,
    pub kind: PathStepKind,
    /// A node, or `client`. A fault has neither.
    pub from: Option<String>,
    pub to: Option<String>,
    pub text: String,
    /// The bytes around the followed ones.
    pub excerpt: Option<String>,
    /// The readable beginning of its message.
    #[serde(default)]
    pub payload: Option<String>,
    /// The first frames of the program's own code.
    pub source: Vec<String>,
    pub fault: Option<u64>,
    /// How often the bytes are in this one call.
    pub times: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PathStepKind {
    Message,
    UnreadMessage,
    Write,
    Sync,
    Read,
    Print,
    Loss,
    /// The end of the followed operation, and that of another one of the witness.
    Outcome,
    Answer,
    /// A fault, a restart or a new leader.
    Context,
}

impl Paths {
    /// Returns what `explain` has saved about this violation, or without one about a missed limit.
    pub(crate) fn read(run: &Run, violation: Option<&Violation>) -> Option<Paths> {
        let saved: Paths = read_json(&run.dir.paths()).ok()?;
        let has_time = saved.time.is_none() || saved.time == violation.and_then(|violation| violation.time);
        (has_time && saved.violation.as_ref() == violation.map(|violation| &violation.summary)).then_some(saved)
    }

    /// Drops the needless faults, and the messages around those that the story does not have.
    pub(super) fn with_only(mut self, relevance: &Relevance) -> Paths {
        for path in &mut self.paths {
            path.steps.retain(|step| step.fault.is_none_or(|id| !relevance.needless.contains(&id)));
        }
        if let Some(thread) = &mut self.thread {
            thread.faults.retain(|id| !relevance.needless.contains(id));
            thread.retry.take_if(|retry| relevance.needless.contains(&retry.fault));
        }
        self.exchanges.retain(|exchange| relevance.is_told(exchange.fault));
        self
    }

    /// Returns the path of the first write, if its bytes were seen.
    pub(super) fn path(&self) -> Option<&Path> {
        self.paths.first().filter(|path| !path.steps.is_empty())
    }

    pub(super) fn has_subject(&self) -> bool {
        self.path().is_some() || self.thread.is_some()
    }

    /// Returns whether the steps of a write or an ID show what the faults have done to it.
    pub(super) fn shows_faults(&self) -> bool {
        self.path().is_some() || self.thread.as_ref().is_some_and(|thread| !thread.faults.is_empty())
    }

    /// Returns the faults that have lost a message or a copy of the write, or have hit the ID or the failed command.
    pub(super) fn faults(&self, records: &Records) -> Vec<u64> {
        match (self.path(), &self.thread) {
            (Some(path), _) => path.steps.iter().filter_map(|step| step.lost_by(records)).collect(),
            (None, Some(thread)) => thread.faults.clone(),
            (None, None) => Vec::from_iter(self.last_fault),
        }
    }

    pub(super) fn facts(&self) -> &[String] {
        self.paths.first().map_or(&[], |path| &path.facts)
    }
}

impl PathStep {
    /// Returns the payload that shows in which kind of message a value was, or else its source line.
    pub(crate) fn detail(&self) -> Option<&String> {
        let is_message =
            matches!(self.kind, PathStepKind::Message | PathStepKind::UnreadMessage) && !self.is_to_client();
        match &self.payload {
            Some(payload) if is_message => Some(payload),
            _ => self.source.first(),
        }
    }

    /// Returns the fault that has kept this message from its receiver, or has ended the node that lost this copy.
    fn lost_by(&self, records: &Records) -> Option<u64> {
        let fault = match (self.kind, self.from.as_deref()?, self.to.as_deref()) {
            (PathStepKind::UnreadMessage, from, Some(to)) => {
                let stops = |fault: &&Fault| cuts(fault, from, to) || fault.nodes_down.iter().any(|node| node == to);
                records.effective((self.time, self.time)).find(stops)
            }
            (PathStepKind::Loss, node, _) => records.killer(node, self.time),
            _ => None,
        };
        fault.map(|fault| fault.id)
    }

    pub(super) fn ends_operation(&self) -> bool {
        matches!(self.kind, PathStepKind::Outcome | PathStepKind::Answer)
    }

    pub(super) fn is_to_client(&self) -> bool {
        self.to.as_deref() == Some(Party::CLIENTS)
    }
}
