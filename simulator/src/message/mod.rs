//! Tells the messages between hosts apart. A message is the payload of one system call.
//!
//! A request of HTTP or Kafka has a name. Any other message is known by its first words, or else by its length and its stack. Most answers
//! look alike, so an answer is known by its request.

mod words;

pub use words::words;

use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, net::IpAddr};
use whitewater_protocols::{Request, RequestKind, Unreadable};

const SAMPLE_MAX: usize = 2000;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Content {
    /// A single word, such as `COMMIT`, says little. `after` then has the words of the last longer message on its connection.
    Words {
        first: Vec<String>,
        after: Vec<String>,
    },
    Length {
        least: usize,
        most: usize,
    },
    Request(RequestKind),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Message {
    pub from: IpAddr,
    pub to: IpAddr,
    /// Whether it is the first message to the opener of its connection since that one has sent `content`.
    pub is_answer: bool,
    pub content: Content,
    /// A hash of the stack, or 0 if the content has words.
    pub stack: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sent {
    pub message: Message,
    /// The time of a right monotonic clock, in ns.
    pub time: u64,
    /// How many such messages were counted, with this one.
    pub number: u64,
}

/// The first, fourth, sixteenth and so on of each kind of message.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Sample {
    pub sent: Vec<Sent>,
    pub is_full: bool,
    /// The connections whose requests cannot be read, each with its opener and its other end.
    pub unreadable: BTreeSet<([IpAddr; 2], Unreadable)>,
}

impl Sample {
    /// Adds a message if its number is due.
    pub fn add(&mut self, sent: Sent) {
        if !self.is_full && sent.number == 4_u64.pow(sent.number.ilog(4)) {
            self.sent.push(sent);
            self.is_full = self.sent.len() >= SAMPLE_MAX;
        }
    }
}

/// The message for which a trap waits.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Awaited {
    /// Each with a sender and a receiver.
    pub routes: Vec<[IpAddr; 2]>,
    /// Whether `content` is that of the request which the message answers.
    pub is_answer: bool,
    pub content: Content,
    pub times: u64,
    pub fate: Fate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Fate {
    /// It arrives at once, so that a fault of its sender cannot overtake it.
    Delivered,
    /// It waits with all later packets of its direction, until the trap is removed.
    Held,
    /// It is lost, and both ends of its connection get a reset.
    Broken,
}

impl Content {
    pub const ANY: Content = Content::Words { first: Vec::new(), after: Vec::new() };

    /// `earlier` has the words of the last message with several ones on the connection.
    pub fn of(bytes: &[u8], earlier: &mut Vec<String>) -> Content {
        Content::with_words(words(bytes), bytes.len(), earlier)
    }

    fn with_words(first: Vec<String>, length: usize, earlier: &mut Vec<String>) -> Content {
        match first.len() {
            0 => {
                let least = 1 << length.max(1).ilog2();
                Content::Length { least, most: 2 * least - 1 }
            }
            1 => Content::Words { first, after: earlier.clone() },
            _ => {
                earlier.clone_from(&first);
                Content::Words { first, after: Vec::new() }
            }
        }
    }

    /// Returns whether this pattern describes a message with that content and that length.
    pub fn covers(&self, content: &Content, length: usize) -> bool {
        match (self, content) {
            (Content::Length { least, most }, Content::Length { .. }) => (least..=most).contains(&&length),
            (Content::Words { first, after }, Content::Words { first: words, after: earlier }) => {
                words.starts_with(first) && earlier.starts_with(after)
            }
            _ => *self == Content::ANY,
        }
    }
}

/// One direction of a connection.
#[derive(Default)]
pub struct Stream {
    /// The words of the last message with several ones: all of them, and the certain ones.
    words: [Vec<String>; 2],
    /// The last request with a name. The messages that follow it are its body.
    request: Option<Request>,
}

/// A message, with all by which a pattern may describe it.
#[derive(Clone)]
pub struct Described {
    /// Its kind.
    pub content: Content,
    /// Whether it only continues a request with a name.
    pub is_body: bool,
    /// Schedules may describe it by its certain words, or by all of them.
    by_words: [Content; 2],
    length: usize,
    request: Option<Request>,
}

impl Stream {
    pub fn describe(&mut self, bytes: &[u8]) -> Described {
        let [all, certain] = &mut self.words;
        let with_all_words = Content::of(bytes, all);
        let by_words = Content::with_words(words::certain_words(bytes), bytes.len(), certain);
        let head = Request::at_start(bytes);
        let is_body = head.is_none() && self.request.is_some();
        if let Some(head) = head {
            self.request = Some(head).filter(|head| !head.may_upgrade());
        }
        let content =
            self.request.as_ref().map_or(by_words.clone(), |request| Content::Request(RequestKind::of(request)));
        Described {
            content,
            is_body,
            by_words: [by_words, with_all_words],
            length: bytes.len(),
            request: self.request.clone(),
        }
    }

    pub fn has_request(&self) -> bool {
        self.request.is_some()
    }
}

impl Described {
    /// `is_answered` says that the pattern means the answer, which follows the last part of a request.
    pub fn fits(&self, pattern: &Content, is_answered: bool) -> bool {
        match (pattern, &self.request) {
            (Content::Request(kind), Some(request)) if kind.covers(request) => is_answered || !self.is_body,
            // Another protocol may have the same word, such as `Heartbeat`.
            (Content::Request(kind), None | Some(Request::Http(_))) if kind.is_of_kafka() => {
                let first = words(kind.to_string().as_bytes());
                self.fits(&Content::Words { first, after: Vec::new() }, is_answered)
            }
            _ => self.by_words.iter().any(|content| pattern.covers(content, self.length)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

    #[test]
    fn encrypted_messages_differ_only_in_their_lengths() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        for length in 64..128 {
            let bytes = Vec::from_iter((0..length).map(|_| rng.random::<u8>()));
            assert_eq!(Content::of(&bytes, &mut Vec::new()), Content::Length { least: 64, most: 127 });
        }
    }

    #[test]
    fn two_commits_differ_by_their_statements_and_a_shorter_pattern_covers_both() {
        let earlier = &mut Vec::new();
        let [any, _, one, _, other] =
            ["COMMIT", "UPDATE jobs", "COMMIT", "DELETE jobs", "COMMIT"].map(|it| Content::of(it.as_bytes(), earlier));
        assert!(any.covers(&one, 6) && any.covers(&other, 6) && !one.covers(&other, 6));
    }
}
