//! Keeps the last events of a timeline before a failure, which the report shows among the lines of the logs.

use super::trail::short;
use crate::text::{count, plural};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use whitewater_explain::timeline::{Action, Event, FileCall, Flow, Parties, Party, excerpt};

const EVENTS_MAX: usize = 1000;
const EXCERPT_BYTES: usize = 120;

/// A row of the report's timeline.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Happening {
    /// In ns since the start of the run.
    pub time: u64,
    pub category: Category,
    /// A node or `client`; empty for a fault.
    pub node: String,
    /// The process, or the file of output.
    pub source: String,
    pub text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Category {
    Violation,
    Fault,
    Output,
    Operation,
    Message,
    Connection,
    File,
}

/// Each event has only the beginning of its payload, and the whole length.
#[derive(Default)]
pub(super) struct Nearby(VecDeque<(Event, usize)>);

impl Nearby {
    pub fn observe(&mut self, mut event: Event, parties: &Parties) {
        let is_of_node = parties.of(event.process) != Party::Clients;
        let length = match &mut event.action {
            Action::Send(flow, _) if parties.is_from_proxy(flow.id) => return,
            Action::File { call: FileCall::Read { .. }, .. } => return,
            Action::File { .. } | Action::Sync { .. } if !is_of_node => return,
            Action::Send(_, bytes) | Action::File { call: FileCall::Write { bytes, .. }, .. } => {
                let start = bytes[..bytes.len().min(EXCERPT_BYTES)].to_vec();
                std::mem::replace(bytes, start.into()).len()
            }
            Action::Open(_) | Action::Close(_) | Action::File { .. } | Action::Sync { .. } => 0,
            _ => return,
        };
        if self.0.len() == EVENTS_MAX {
            self.0.pop_front();
        }
        self.0.push_back((event, length));
    }

    pub fn finish(self, parties: &Parties) -> Vec<Happening> {
        let happening = |(Event { time, process, action, .. }, length): (Event, usize)| {
            let (category, text) = describe(&action, &plural(length as u64, "byte", "bytes"), parties)?;
            let node = parties.name(parties.of(process)).to_owned();
            Some(Happening { time, category, node, source: format!("{} {process}", parties.program(process)), text })
        };
        self.0.into_iter().filter_map(happening).collect()
    }
}

fn describe(action: &Action, length: &str, parties: &Parties) -> Option<(Category, String)> {
    let peer = |flow: &Flow| match parties.receiver(*flow) {
        Some(party) => format!("{}:{}", parties.name(party), flow.to.port()),
        None => flow.to.to_string(),
    };
    Some(match action {
        Action::Send(flow, bytes) => {
            (Category::Message, format!("sent {length} to {}: {}", peer(flow), excerpt(bytes)))
        }
        Action::Open(flow) if flow.id.is_from_opener() => {
            (Category::Connection, format!("began to connect to {}", peer(flow)))
        }
        Action::Open(flow) => (Category::Connection, format!("accepted a connection from {}", peer(flow))),
        Action::Close(flow) => (Category::Connection, format!("closed its socket for {}", peer(flow))),
        Action::File { path, call, .. } => (Category::File, describe_call(call, &short(path), length)),
        Action::Sync { path, is_done, .. } => {
            let name = if path.is_empty() { "its files".to_owned() } else { short(path) };
            (Category::File, format!("{} {name}", if *is_done { "synced" } else { "failed to sync" }))
        }
        _ => return None,
    })
}

fn describe_call(call: &FileCall, path: &str, length: &str) -> String {
    match call {
        FileCall::Create => format!("created {path}"),
        FileCall::Write { offset, bytes } => {
            format!("wrote {length} at {} to {path}: {}", count(*offset), excerpt(bytes))
        }
        FileCall::Read { .. } => format!("read {path}"),
        FileCall::Truncate { length } => format!("set the length of {path} to {}", count(*length)),
        FileCall::Rename { name } => format!("renamed {path} to {name}"),
        FileCall::Delete => format!("deleted or replaced {path}"),
    }
}
