//! The facts that sum up the trail of a write, and their words.

use crate::{
    explanation::story::Who,
    text::{at, at_exactly, listed},
};
use std::{collections::BTreeMap, fmt};
use whitewater_model::history::Outcome;

const FILES_MAX: usize = 3;

/// Times are in ns since the start of the run.
pub(super) enum WriteFact {
    AtOutcome { title: String, outcome: Option<Outcome>, time: u64, nodes: Stages },
    AtAnswer { answer: String, time: u64, lacking: Vec<String> },
    Repeated(Repeat),
}

/// The nodes, by how far the write had come there when its client stopped waiting.
pub(super) type Stages = BTreeMap<Stage, Vec<String>>;

/// A write that syncs may have saved has the paths of its files.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    Written { unsynced: Vec<String>, synced: Vec<String> },
    Stored,
    Received,
    Unseen,
}

/// One request has become two records of a log.
#[derive(Clone)]
pub(super) struct Repeat {
    pub title: String,
    /// The node to which the client has sent it.
    pub entry: String,
    pub node: String,
    pub path: String,
    pub appends: [u64; 2],
    /// The sender and the time of the message that has brought it there in between.
    pub message: (Who, u64),
}

impl fmt::Display for WriteFact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WriteFact::AtOutcome { title, outcome, time, nodes } => {
                let parts = Vec::from_iter(nodes.iter().map(|(stage, nodes)| stage.describe(&listed(nodes))));
                let (time, parts) = (at(*time), parts.join("; "));
                match outcome {
                    None => write!(f, "`{title}` was still open at {time}: {parts}."),
                    Some(Outcome::Ok) => write!(f, "When `{title}` was acknowledged at {time}, {parts}."),
                    Some(_) => write!(f, "When `{title}` ended with an error at {time}, {parts}."),
                }
            }
            WriteFact::AtAnswer { answer, time, lacking } => {
                let (time, nodes) = (at_exactly(*time), listed(lacking));
                write!(f, "When a client got `{answer}` at {time}, the write had not been seen at {nodes}.")
            }
            WriteFact::Repeated(Repeat { title, entry, node, path, appends, message: (sender, sent) }) => {
                let [first, second] = appends.map(at_exactly);
                write!(f, "A client sent `{title}` once, to {entry}, ")?;
                write!(f, "but {node} appended it to {path} at {first} and again at {second}. ")?;
                write!(f, "In between, it got it from {sender}, which sent it at {}.", at_exactly(*sent))
            }
        }
    }
}

impl Stage {
    fn describe(&self, nodes: &str) -> String {
        let files =
            |paths: &[String]| if paths.len() > FILES_MAX { format!("{} files", paths.len()) } else { listed(paths) };
        match self {
            Stage::Written { unsynced, synced } => {
                let mut parts = Vec::new();
                if !synced.is_empty() {
                    parts.push(format!("synced it in {}", files(synced)));
                }
                if !unsynced.is_empty() {
                    parts.push(format!("written it to {} without a sync", files(unsynced)));
                }
                format!("{nodes} had {}", parts.join(", and "))
            }
            Stage::Stored => format!("{nodes} had written it to a file"),
            Stage::Received => format!("{nodes} had received it"),
            Stage::Unseen => format!("it had not been seen at {nodes}"),
        }
    }
}
