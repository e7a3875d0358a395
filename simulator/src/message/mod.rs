//! Tells the messages between hosts apart, without knowledge of a protocol. A message is the payload of one system call.
//!
//! A message is known by its first words, or else by its length and its stack. Most answers look alike, so an answer is known
//! by its request.

use serde::{Deserialize, Serialize};
use std::net::IpAddr;

const WORDS_MAX: usize = 6;
/// Shorter runs of letters often arise by chance in binary fields.
const LETTERS_MIN: usize = 3;
const EXAMINED_BYTES: usize = 256;
/// Reports show the words, so they end before the value of such a field.
const BEFORE_SECRETS: [&str; 5] = ["auth", "pass", "secret", "token", "cookie"];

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
        let first = words(bytes);
        match first.len() {
            0 => {
                let least = 1 << bytes.len().max(1).ilog2();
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

/// Returns the first words of a message, except for those with digits. Encrypted and compressed bytes have none.
pub fn words(message: &[u8]) -> Vec<String> {
    let mut start = message[..message.len().min(EXAMINED_BYTES)].to_vec();
    if 5 * start.iter().filter(|byte| !byte.is_ascii()).count() > start.len() {
        return Vec::new();
    }
    // The last byte of a big-endian length can be a letter or a digit, and would join the word after it.
    for (at, field) in message[..start.len()].windows(4).enumerate() {
        if matches!(*field, [0, 0, high, low] if usize::from(u16::from_be_bytes([high, low])) <= message.len() - at) {
            start[at + 3] = 0;
        }
    }
    let mut runs = start.split(|byte| !byte.is_ascii_alphanumeric() && !b"_-".contains(byte));
    if start.len() < message.len() {
        runs.next_back();
    }
    let is_word = |run: &&[u8]| run.len() >= LETTERS_MIN && !run.iter().any(u8::is_ascii_digit);
    let mut words = Vec::from_iter(runs.filter(is_word).take(WORDS_MAX).map(|run| run.escape_ascii().to_string()));
    let precedes_secret = |word: &String| BEFORE_SECRETS.iter().any(|part| word.to_ascii_lowercase().contains(part));
    words.truncate(words.iter().position(precedes_secret).map_or(WORDS_MAX, |last| last + 1));
    words
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

    #[test]
    fn words_lack_numbers_ids_lengths_and_passwords() {
        let query = |text: &str| [b"Q", &(text.len() as u32 + 5).to_be_bytes()[..], text.as_bytes(), b"\0"].concat();
        for digits in 0..200 {
            assert_eq!(words(&query(&format!("DELETE FROM jobs {}", "7".repeat(digits)))), ["DELETE", "FROM", "jobs"]);
        }
        assert_eq!(words(b"*2\r\n$3\r\nGET\r\n$22\r\njob:c123a56d-beef-4ab1\r\n"), ["GET", "job"]);
        assert_eq!(words(b"HELLO 3 AUTH default swordfish"), ["HELLO", "AUTH"]);
    }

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
