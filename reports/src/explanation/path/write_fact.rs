//! The facts that sum up the trail of a write, and their words.

use super::trail::Removal;
use crate::{
    explanation::story::{Delivery, Fact, Who},
    text::{at, at_exactly, listed},
};
use std::{collections::BTreeMap, fmt};
use whitewater_model::history::Outcome;

const FILES_MAX: usize = 3;

/// Times are in ns since the start of the run.
pub(super) enum WriteFact {
    /// How far it had come at each node when its client stopped waiting. An open operation has no outcome.
    AtOutcome {
        title: String,
        outcome: Option<Outcome>,
        time: u64,
        nodes: BTreeMap<Stage, Vec<String>>,
    },
    Undelivered {
        sender: String,
        receivers: Vec<String>,
        delivery: Delivery,
    },
    Lost {
        node: String,
        path: String,
        removal: Removal,
        time: u64,
    },
    /// The first and the last node that has sent it to a client, each with the time.
    ReturnedAgain([(String, u64); 2]),
    /// The nodes that lacked it at an answer whose node is not known.
    AtAnswerOfAny {
        answer: String,
        time: u64,
        lacking: Vec<String>,
    },
    AtAnswer {
        node: Who,
        answer: String,
        time: u64,
        arrival: Arrival,
    },
    Restarted {
        node: String,
        time: u64,
        later: AfterRestart,
    },
    Repeated(Repeat),
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// With the paths of the files.
    Written {
        unsynced: Vec<String>,
        synced: Vec<String>,
    },
    Stored,
    Received,
    Unseen,
}

pub(super) enum Arrival {
    NotSeen,
    At(u64),
    OnlyFromClient,
    FromNode { node: String, time: u64, first: u64, is_during_request: bool },
}

pub(super) enum AfterRestart {
    NotSeen,
    Read { path: String, time: u64 },
    Seen(u64),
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
    pub message: Option<(Who, u64)>,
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
            WriteFact::Undelivered { sender, receivers, delivery } => {
                write!(f, "{sender} sent it to {}{delivery}.", listed(receivers))
            }
            WriteFact::Lost { node, path, removal, time } => {
                let loss = Fact::Removed { node: node.clone(), path: path.clone(), removal: *removal };
                write!(f, "At {}, {loss}.", at(*time))
            }
            WriteFact::ReturnedAgain(senders) => {
                let [first, last] = senders.each_ref().map(|(node, time)| format!("{node} at {}", at_exactly(*time)));
                write!(f, "Clients got it more than once: first from {first}, and last from {last}.")
            }
            WriteFact::AtAnswerOfAny { answer, time, lacking } => {
                write!(f, "When a client got `{answer}` at {}, the write ", at_exactly(*time))?;
                if lacking.is_empty() {
                    f.write_str("had reached each node.")
                } else {
                    write!(f, "had not been seen at {}.", listed(lacking))
                }
            }
            WriteFact::AtAnswer { node, answer, time, arrival } => {
                write!(f, "When {node} answered `{answer}` at {}, the write {arrival}.", at_exactly(*time))
            }
            WriteFact::Restarted { node, time, later } => write!(f, "{node} restarted at {}, and {later}.", at(*time)),
            WriteFact::Repeated(Repeat { title, entry, node, path, appends, message }) => {
                let [first, second] = appends.map(at_exactly);
                write!(f, "A client sent `{title}` once, to {entry}, ")?;
                write!(f, "but {node} appended it to {path} at {first} and again at {second}. ")?;
                match message {
                    Some((sender, time)) => {
                        write!(f, "In between, it got it from {sender}, which sent it at {}.", at_exactly(*time))
                    }
                    None => f.write_str("No message was seen to bring it there in between."),
                }
            }
        }
    }
}

impl fmt::Display for Arrival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Arrival::NotSeen => f.write_str("had not been seen there"),
            Arrival::At(time) => write!(f, "had reached it at {}", at_exactly(*time)),
            Arrival::OnlyFromClient => f.write_str("had reached it from a client, but visibly from no node"),
            Arrival::FromNode { node, time, first, is_during_request } => {
                f.write_str("had reached it ")?;
                if first < time {
                    write!(f, "at {}, and again ", at_exactly(*first))?;
                }
                let during = if *is_during_request { ", during that request" } else { "" };
                write!(f, "from {node}, at {}{during}", at_exactly(*time))
            }
        }
    }
}

impl fmt::Display for AfterRestart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AfterRestart::NotSeen => f.write_str("the write was not seen there since"),
            AfterRestart::Read { path, time } => write!(f, "read it from {path} at {}", at(*time)),
            AfterRestart::Seen(time) => write!(f, "had it again at {}", at(*time)),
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
