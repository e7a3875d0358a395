//! The things that a step of a story or of a path can tell, and their words.

use crate::{
    explanation::{Mark, PathStep, PathStepKind as Kind, Records, path::Removal},
    lane::State,
    run::Run,
    text::{at, at_exactly, clip, count, duration},
};
use std::fmt;
use whitewater_explain::timeline::Party;
use whitewater_model::history::Outcome;

const LETTERS_MAX: usize = 80;
const LINE_MAX: usize = 130;

/// A node or the clients.
#[derive(Clone)]
pub struct Who {
    pub name: String,
    /// Its role in the system file, and that in its protocol.
    roles: Vec<String>,
}

impl Who {
    pub fn named(name: &str) -> Who {
        Who { name: name.to_owned(), roles: Vec::new() }
    }

    pub fn at(run: &Run, records: &Records, name: &str, time: u64) -> Who {
        let state = records.state(name, time).map(|state| state.role);
        let state = state.filter(|state| ![State::Running, State::Down].contains(state)).map(State::name);
        Who {
            name: name.to_owned(),
            roles: run.labels.role(name).into_iter().chain(state).map(str::to_owned).collect(),
        }
    }
}

/// Formats it as `n1 (database, leader)`.
impl fmt::Display for Who {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.roles[..] {
            _ if self.name == Party::CLIENTS => f.write_str("a client"),
            [] => f.write_str(&self.name),
            roles => write!(f, "{} ({})", self.name, roles.join(", ")),
        }
    }
}

/// Whether the receiver of a message has read it. Times are in ns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// It was read at once, or nothing else is known.
    Usual,
    Late {
        delay: u64,
    },
    /// The recording has ended too soon to tell.
    Open {
        until: u64,
    },
    Unread(Obstacle),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Obstacle {
    Cut,
    Paused,
    Down {
        since: u64,
    },
    /// The recording ends at this time, and the receiver may read the message afterwards.
    EndOfRecording(u64),
    Unknown,
}

/// Formats the words that follow the name of the receiver.
impl fmt::Display for Delivery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reason = match *self {
            Delivery::Usual => return Ok(()),
            Delivery::Late { delay } => return write!(f, ", which read it {} later", duration(delay)),
            Delivery::Open { until } => return write!(f, ", which had not read it by {}", at_exactly(until)),
            Delivery::Unread(Obstacle::Cut) => ": the link was cut",
            Delivery::Unread(Obstacle::Paused) => ": it was paused",
            Delivery::Unread(Obstacle::Down { since }) => &format!(": it was down from {}", at(since)),
            Delivery::Unread(Obstacle::EndOfRecording(time)) => &format!(" by {}", at(time)),
            Delivery::Unread(Obstacle::Unknown) => "",
        };
        write!(f, ", which did not read it{reason}")
    }
}

pub struct Payload {
    /// Empty if it is not readable.
    pub text: String,
    pub delivery: Delivery,
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.text.is_empty() { f.write_str("a message") } else { write!(f, "`{}`", self.text) }
    }
}

/// In the words of a fact, "it" is the value that is followed.
pub enum Fact {
    /// `reply` is the next message in the other direction, if that has come at once.
    Message {
        from: Who,
        to: Who,
        payload: Payload,
        reply: Option<Payload>,
        is_repeat: bool,
    },
    Passed {
        from: Who,
        to: Who,
        delivery: Delivery,
    },
    Wrote {
        who: Who,
        path: String,
        /// `None` if the replay has longer values than the run.
        offset: Option<u64>,
    },
    Synced {
        node: String,
        path: String,
        is_done: bool,
    },
    Read {
        who: Who,
        path: String,
    },
    Printed {
        who: Who,
        line: Option<String>,
    },
    Removed {
        node: String,
        path: String,
        removal: Removal,
    },
    /// The end of the operation that has brought the value.
    Ended {
        node: Option<String>,
        outcome: Outcome,
        error: String,
    },
    Answered {
        node: Option<String>,
        operation: String,
    },
    /// The end of any other operation.
    Operation {
        who: Option<Who>,
        text: String,
        outcome: Outcome,
    },
    Acknowledged {
        text: String,
    },
    FileCall {
        node: String,
        call: String,
        mark: Option<Mark>,
    },
    Reported {
        who: Who,
        text: String,
    },
    /// `until` is `None` if the fault has no length, and `u64::MAX` if it was not undone.
    Fault {
        id: u64,
        name: String,
        effect: Option<String>,
        until: Option<u64>,
    },
    Down {
        who: Who,
    },
    Started {
        who: Who,
    },
    Leads {
        node: String,
    },
    LeftOut {
        what: String,
    },
    Failure {
        text: String,
    },
}

impl Fact {
    pub fn at(self, time: u64) -> PathStep {
        let (kind, from, to) = self.shape();
        let [from, to] = [from, to].map(|name| name.map(str::to_owned));
        let fault = if let Fact::Fault { id, .. } = self { Some(id) } else { None };
        PathStep {
            time,
            kind,
            from,
            to,
            text: self.to_string(),
            excerpt: None,
            payload: None,
            source: Vec::new(),
            fault,
            times: 1,
        }
    }

    /// Returns its symbol in a picture, and the parties at which that begins and ends.
    fn shape(&self) -> (Kind, Option<&str>, Option<&str>) {
        fn to_client(kind: Kind, node: Option<&str>) -> (Kind, Option<&str>, Option<&str>) {
            (kind, node.or(Some(Party::CLIENTS)), node.and(Some(Party::CLIENTS)))
        }
        match self {
            Fact::Message { from, to, payload: Payload { delivery, .. }, .. } | Fact::Passed { from, to, delivery } => {
                let kind = if matches!(delivery, Delivery::Unread(_)) { Kind::UnreadMessage } else { Kind::Message };
                (kind, Some(&from.name), Some(&to.name))
            }
            Fact::Wrote { who, .. } => (Kind::Write, Some(&who.name), None),
            Fact::FileCall { node, mark: None, .. } => (Kind::Write, Some(node), None),
            Fact::Synced { node, is_done: true, .. } => (Kind::Sync, Some(node), None),
            Fact::Synced { node, .. } | Fact::Removed { node, .. } | Fact::FileCall { node, .. } => {
                (Kind::Loss, Some(node), None)
            }
            Fact::Read { who, .. } => (Kind::Read, Some(&who.name), None),
            Fact::Printed { who, .. } | Fact::Reported { who, .. } => (Kind::Print, Some(&who.name), None),
            Fact::Ended { node, outcome: Outcome::Ok, .. } => to_client(Kind::Outcome, node.as_deref()),
            Fact::Ended { .. } => to_client(Kind::Outcome, None),
            Fact::Answered { node, .. } => to_client(Kind::Answer, node.as_deref()),
            Fact::Operation { who, .. } => to_client(Kind::Answer, who.as_ref().map(|who| who.name.as_str())),
            Fact::Acknowledged { .. } => (Kind::Outcome, None, None),
            Fact::Down { who } | Fact::Started { who } => (Kind::Context, Some(&who.name), None),
            Fact::Leads { node } => (Kind::Context, Some(node), None),
            Fact::Fault { .. } | Fact::LeftOut { .. } => (Kind::Context, None, None),
            Fact::Failure { .. } => (Kind::Loss, None, None),
        }
    }
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fact::Message { from, to, payload, reply, is_repeat } => {
                let repeat = if *is_repeat { "[repeated] " } else { "" };
                write!(f, "{repeat}{from} sent {payload} to {to}{}", payload.delivery)?;
                reply.iter().try_for_each(|reply| write!(f, ", and got {reply}"))
            }
            Fact::Passed { from, to, delivery } => write!(f, "{from} sent it to {to}{delivery}"),
            Fact::Wrote { who, path, offset: None } => write!(f, "{who} wrote it to {path}"),
            Fact::Wrote { who, path, offset: Some(offset) } => {
                write!(f, "{who} wrote it to {path}, at byte {}", count(*offset))
            }
            Fact::Synced { node, path, is_done: true } => write!(f, "{node} synced {path}"),
            Fact::Synced { node, path, is_done: false } => write!(f, "{node} failed to sync {path}"),
            Fact::Read { who, path } => write!(f, "{who} read it from {path}"),
            Fact::Printed { who, line: None } => write!(f, "{who} printed it"),
            Fact::Printed { who, line: Some(line) } => write!(f, "{who} printed: {}", clip(line, LINE_MAX)),
            Fact::Removed { node, path, removal } => f.write_str(&loss(node, path, *removal)),
            Fact::Ended { node, outcome, error } => match (outcome, node, clip(error, LETTERS_MAX)) {
                (Outcome::Ok, Some(node), _) => write!(f, "the client got ok from {node}"),
                (Outcome::Ok, None, _) => f.write_str("the client got ok"),
                (Outcome::Fail, _, error) => write!(f, "the client took it for failed: {error}"),
                (Outcome::Info, _, error) => write!(f, "the client gave up, with an unknown outcome: {error}"),
            },
            Fact::Answered { node, operation } => {
                write!(f, "{} answered `{}`", node.as_deref().unwrap_or("the system"), clip(operation, LETTERS_MAX))
            }
            Fact::Operation { who, text, outcome } => {
                let end = if *outcome == Outcome::Ok { "succeeded" } else { "ended with an error" };
                write!(f, "`{}` {end}", clip(text, LETTERS_MAX))?;
                who.iter().try_for_each(|who| write!(f, " at {who}"))
            }
            Fact::Acknowledged { text } => write!(f, "[acknowledged] {text}"),
            Fact::FileCall { node, call, mark: Some(mark) } => write!(f, "{node}: [{}] {call}", mark.word()),
            Fact::FileCall { node, call, mark: None } => write!(f, "{node}: {call}"),
            Fact::Reported { who, text } => write!(f, "{who} {text}"),
            Fact::Fault { name, effect, until, .. } => {
                match *until {
                    None => write!(f, "FAULT: {name}")?,
                    Some(u64::MAX) => write!(f, "FAULT until the end: {name}")?,
                    Some(end) => write!(f, "FAULT until {}: {name}", at(end))?,
                }
                effect.iter().try_for_each(|effect| write!(f, "; it {effect}"))
            }
            Fact::Down { who } => write!(f, "{who} went down"),
            Fact::Started { who } => write!(f, "{who} started"),
            Fact::Leads { node } => write!(f, "{node} reported that it leads"),
            Fact::LeftOut { what } => write!(f, "left out: {what}"),
            Fact::Failure { text } => f.write_str(&clip(text, LINE_MAX)),
        }
    }
}

fn loss(node: &str, path: &str, removal: Removal) -> String {
    match removal {
        Removal::Lost { is_whole: true } => format!("the disk of {node} lost the write to {path}"),
        Removal::Lost { is_whole: false } => format!("the disk of {node} lost a part of the write to {path}"),
        Removal::NameLost => {
            format!("the disk of {node} lost the creation or the new name of the file written as {path}")
        }
        Removal::Deleted => {
            format!("{node} deleted or replaced the file with its last visible copy, written as {path}")
        }
        Removal::Truncated => format!("{node} cut its last visible copy off {path}"),
        Removal::Overwritten => format!("{node} overwrote its last visible copy, in {path}"),
    }
}
