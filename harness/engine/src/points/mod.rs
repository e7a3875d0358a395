//! Crash points: the calls with which nodes change their disks, each in its context, and the kinds of messages. A deterministic
//! trial records them, and a search then tries several faults at each.

mod messages;
mod names;
mod notes;
mod recorder;
mod states;

pub(crate) use messages::Hosts;
pub use messages::Sending;
pub use messages::{MessageKind, MessagePoint};
pub use names::Names;
pub(crate) use recorder::Recorder;
pub(crate) use states::{Saved, states_in_order};

use crate::{
    disk::{FileCall, Loss},
    store::{RunDir, read_json},
};
use serde::{Deserialize, Serialize};
use simulator::message::Sample;
use std::{collections::BTreeSet, fmt, path::Path};
use whitewater_protocols::Unreadable;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Point {
    File(FilePoint),
    Message(MessagePoint),
}

impl Point {
    pub fn file(&self) -> Option<&FilePoint> {
        if let Point::File(point) = self { Some(point) } else { None }
    }

    pub fn message(&self) -> Option<&MessageKind> {
        if let Point::Message(point) = self { Some(&point.kind) } else { None }
    }

    /// Returns the number that tells points with the same text apart.
    pub fn context(&self) -> u32 {
        match self {
            Point::File(point) => point.context,
            Point::Message(point) => point.stack,
        }
    }
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Point::File(point) => point.fmt(f),
            Point::Message(point) => point.kind.fmt(f),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FilePoint {
    pub call: FileCall,
    /// A pattern for the path from the data directory; for a rename, for the new one.
    pub file: String,
    /// A hash of the stack and of the call before. Without a stack, the two calls before count, with their files.
    pub context: u32,
}

impl fmt::Display for FilePoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of `{}`", self.call.name(), self.file)
    }
}

/// One time at which a node has come to a point. Times are in ns since the start of the workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passing {
    pub point: FilePoint,
    pub node: String,
    pub time: u64,
    /// The number of this call among all of its sort on such files.
    pub number: u64,
    /// The same among those since a time shortly before, around which the node has made none.
    pub since: u64,
    pub number_since: u64,
    /// Whether the call is a write that a fault can cut short.
    #[serde(default)]
    pub can_be_short: bool,
}

/// The crash that leaves a state of the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Crash {
    Kill,
    WholeLoss,
    /// The number is the `random` of a fault that leaves the same state.
    PartialLoss(u64),
}

impl Crash {
    pub fn loss(self) -> Option<Loss> {
        match self {
            Crash::Kill => None,
            Crash::WholeLoss => Some(Loss::Whole),
            Crash::PartialLoss(random) => Some(Loss::Subset(random)),
        }
    }
}

/// The file `points.json` of a trial.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Recording {
    pub passings: Vec<Passing>,
    #[serde(default)]
    pub sendings: Vec<Sending>,
    /// The roles of a client and a server whose requests cannot be read.
    #[serde(default)]
    pub unreadable: BTreeSet<(String, String, Unreadable)>,
    /// The cases of a walk, each with its ID and the number of its occurrences.
    pub cases: Vec<(u32, u64)>,
    /// The states of a walk, in their order.
    pub states: Vec<TriedState>,
    /// Whether the disk or the notes were too large to be saved at a point.
    pub is_too_large: bool,
    /// Whether the trial had more passings than it may note.
    #[serde(default)]
    pub lacks_passings: bool,
}

impl Recording {
    /// `epoch` is the start of the workload on the monotonic clock, in ns.
    pub(crate) fn add_sample(&mut self, sample: &Sample, hosts: &Hosts, epoch: u64) {
        self.sendings.extend(sample.sent.iter().map(|sent| hosts.sending(sent, epoch)));
        for (ends, reason) in &sample.unreadable {
            let [from, to] = ends.map(|end| hosts.role(end).to_owned());
            self.unreadable.insert((from, to, *reason));
        }
    }

    /// Reads the recording in the folder of a run. A run that has none has seen no point.
    pub fn of(run: &Path) -> Recording {
        read_json(&RunDir::new(run).points()).unwrap_or_default()
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TriedState {
    pub passing: Passing,
    pub case: u32,
    pub crash: Crash,
    /// The time at which its checks began; `None` if an equal state was checked before.
    pub checked_at: Option<u64>,
    /// Whether a check did not end.
    pub has_hung: bool,
}
