//! The path of a write: who sent its bytes to whom, who stored and synced them, and where a copy was lost or repeated. It comes
//! from the timeline of a replay, and needs no knowledge of a protocol.
//!
//! - `inquiry`: what a replay has to record, and the single pass over its timeline.
//! - `subject`: the writes that bear on a violation, and the bytes by which they are known.
//! - `trail`: each place at which these bytes were seen.
//! - `steps`, `facts`: a trail as a list of steps, and in a few sentences.
//! - `traffic`: the readable messages between hosts, as requests with their replies.
//! - `clue`, `blame`, `thread`: the ID that a failure names, its messages, and the faults that hit them.
//! - `stored`: the writes, reads and losses of that ID in files.
//! - `exchange`: the messages around a fault.
//! - `waits`: what a process that hangs waits for.
//! - `nearby`: all events just before the failure.

mod blame;
mod clue;
mod exchange;
mod facts;
mod inquiry;
mod nearby;
mod steps;
mod stored;
mod subject;
mod thread;
mod traffic;
mod trail;
mod waits;

pub(super) use blame::blamed;
pub use clue::Clue;
pub use inquiry::Inquiry;
pub use nearby::{Category, Happening};
pub(super) use thread::Thread;
pub(super) use trail::Removal;

use crate::run::Run;
use serde::{Deserialize, Serialize};
use whitewater_explain::timeline::Party;
use whitewater_model::{checker::Violation, store::read_json};

/// The number of faults whose messages are shown.
const EXCHANGES_MAX: usize = 2;

/// All that is kept of a timeline. Times are in ns since the start of the run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Paths {
    /// The summary of the violation, if they are about one.
    violation: Option<String>,
    pub paths: Vec<Path>,
    #[serde(default)]
    pub(crate) exchanges: Vec<FaultMessages>,
    #[serde(default)]
    pub(crate) thread: Option<Thread>,
    /// Those of the program that has failed.
    #[serde(default)]
    pub(crate) last_messages: Vec<PathStep>,
    /// Sentences about processes that hang.
    pub waits: Vec<String>,
    /// Sentences about what the timeline cannot show.
    pub notes: Vec<String>,
    pub(crate) nearby: Vec<Happening>,
}

/// The messages around a fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FaultMessages {
    pub fault: u64,
    /// Whether the fault has hit a request with the number or the ID that the failure names.
    pub has_clue: bool,
    /// The process whose connection had the message for which the fault has waited.
    #[serde(default)]
    pub process: Option<u32>,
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
        (saved.violation.as_ref() == violation.map(|it| &it.summary)).then_some(saved)
    }

    /// Keeps the messages of the first of these faults.
    pub(super) fn keep_exchanges(&mut self, faults: impl Iterator<Item = u64>) {
        let found = faults.filter_map(|id| self.exchanges.iter().find(|it| it.fault == id));
        self.exchanges = found.take(EXCHANGES_MAX).cloned().collect();
    }

    /// Returns the faults at the messages of a process.
    pub(super) fn faults_at(&self, process: u32) -> impl Iterator<Item = u64> {
        self.exchanges.iter().filter(move |it| it.process == Some(process)).map(|it| it.fault)
    }

    pub(super) fn has_repeat(&self) -> bool {
        self.paths.iter().any(|path| path.is_repeated)
    }

    /// Returns the times at which a copy or a message was lost.
    pub(super) fn losses(&self) -> impl Iterator<Item = u64> {
        let steps = self.paths.iter().take(1).flat_map(|path| &path.steps);
        steps.filter(|step| matches!(step.kind, PathStepKind::Loss | PathStepKind::UnreadMessage)).map(|step| step.time)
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
        self.payload.as_ref().filter(|_| is_message).or(self.source.first())
    }

    pub(super) fn ends_operation(&self) -> bool {
        matches!(self.kind, PathStepKind::Outcome | PathStepKind::Answer)
    }

    pub(super) fn is_to_client(&self) -> bool {
        self.to.as_deref() == Some(Party::CLIENTS)
    }
}
