//! The events of a node that a fault can wait for, and their words in a schedule.

use crate::as_text::serde_as_text;
use crate::disk::{DiskAction, FileEvent};
use serde::{Deserialize, Serialize};
use std::fmt;
use whitewater_checker::raft_messages::EVENTS;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Event {
    File(FileEvent),
    /// The node prints a line that contains this pattern.
    Line(String),
    /// The node reports this role, one of [`Event::ROLES`], and did not report it before.
    Role(&'static str),
    /// The node gets a new process.
    Start,
    /// A program on the node or beside the nodes reaches an assertion whose message contains this pattern.
    Assertion(String),
    /// The node sends this kind of message, one of [`EVENTS`].
    Message(&'static str),
}

const VERBS: [(DiskAction, &str, &str); 5] = [
    (DiskAction::Create, "create", "created"),
    (DiskAction::Sync, "sync", "synced"),
    (DiskAction::Rename, "rename", "renamed"),
    (DiskAction::Truncate, "truncate", "truncated"),
    (DiskAction::Delete, "delete", "deleted"),
];

impl Event {
    pub const ROLES: [&str; 3] = ["leader", "follower", "candidate"];

    /// Parses the words after the name of the node.
    pub(super) fn parse(text: &str) -> Option<Event> {
        let pattern = |text: &str| {
            let text = text.trim();
            let text = text.strip_prefix('`').and_then(|text| text.strip_suffix('`')).unwrap_or(text);
            (!text.is_empty()).then(|| text.to_owned())
        };
        if let Some(line) = after(text, "has logged") {
            return pattern(line).map(Event::Line);
        }
        if let Some(message) = after(text, "has reached") {
            return pattern(message).map(Event::Assertion);
        }
        if let Some(kind) = after(text, "has sent") {
            return EVENTS.into_iter().find(|known| *known == kind.trim_end()).map(Event::Message);
        }
        if let Some(role) = after(text, "has become") {
            return Event::ROLES.into_iter().find(|known| *known == role.trim_end()).map(Event::Role);
        }
        let file = VERBS.into_iter().find_map(|(action, present, past)| {
            let before = after(text, &format!("is about to {present}")).map(|file| (file, false));
            let (file, is_done) = before.or(after(text, &format!("has {past}")).map(|file| (file, true)))?;
            Some(Event::File(FileEvent { action, is_done, file: pattern(file)? }))
        });
        file.or(after(text, "has started").filter(|rest| rest.is_empty()).map(|_| Event::Start))
    }
}

/// Returns the rest of a text that begins with these words.
pub(super) fn after<'a>(text: &'a str, words: &str) -> Option<&'a str> {
    words.split(' ').try_fold(text.trim_start(), |text, word| {
        let (first, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
        (first == word).then(|| rest.trim_start())
    })
}

/// Formats the event as it follows the name of a node: ``is about to sync `*.wal` ``.
impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::File(FileEvent { action, is_done, file }) => {
                let (_, present, past) = VERBS.iter().find(|verb| verb.0 == *action).expect("each action has a verb");
                if *is_done { write!(f, "has {past} `{file}`") } else { write!(f, "is about to {present} `{file}`") }
            }
            Event::Line(pattern) => write!(f, "has logged `{pattern}`"),
            Event::Role(role) => write!(f, "has become {role}"),
            Event::Assertion(pattern) => write!(f, "has reached `{pattern}`"),
            Event::Message(kind) => write!(f, "has sent {kind}"),
            Event::Start => f.write_str("has started"),
        }
    }
}

serde_as_text!(Event, |text| Event::parse(text).ok_or_else(|| format!("`{text}` is no event")));

/// An event that a run has seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sighting {
    /// In ns since the start of the workload. Roles and starts are seen a little late, and outside of a simulation, so are
    /// lines and assertions.
    pub time: u64,
    pub node: String,
    /// Whether the node was the last known leader.
    pub leads: bool,
    pub event: Event,
}
