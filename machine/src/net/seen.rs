//! The last messages of a link, which show what the nodes told each other before a violation.

use crate::lock;
use serde::{Deserialize, Serialize};
use simulator::guest::{FRAME_START_BYTES, FRAMES_KEPT};
use std::{collections::VecDeque, sync::Mutex, time::Instant};

/// The number of messages of a link that are kept. In a busy cluster, these are the messages of half a minute.
const KEPT_MAX: usize = FRAMES_KEPT;
/// The number of bytes of a message that are kept. All fields before the data of entries and snapshots fit into them.
const BYTES_KEPT: usize = FRAME_START_BYTES;

/// The fate of a message at its link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Passage {
    /// The receiver's kernel has it.
    Forwarded,
    /// It waits, because a rule delays it.
    Held,
    /// A rule has dropped it.
    Lost,
    /// The link was cut.
    Dropped,
    /// The receiver is down.
    Undeliverable,
}

/// A message, as its link saw it. A message that was held and then forwarded was seen twice.
#[derive(Clone, Debug)]
pub struct SeenMessage {
    pub moment: Instant,
    pub passage: Passage,
    start: [u8; BYTES_KEPT],
    /// The length of the message.
    pub bytes: usize,
}

impl SeenMessage {
    /// `first_bytes` may be the whole message, which has this length.
    pub(super) fn new(moment: Instant, passage: Passage, first_bytes: &[u8], bytes: usize) -> SeenMessage {
        let mut start = [0; BYTES_KEPT];
        let kept = first_bytes.len().min(BYTES_KEPT);
        start[..kept].copy_from_slice(&first_bytes[..kept]);
        SeenMessage { moment, passage, start, bytes }
    }

    /// Returns the first bytes of the message.
    pub fn start(&self) -> &[u8] {
        &self.start[..self.bytes.min(BYTES_KEPT)]
    }
}

#[derive(Default)]
pub(super) struct SeenMessages(Mutex<VecDeque<SeenMessage>>);

impl SeenMessages {
    pub fn add(&self, message: &[u8], passage: Passage) {
        let mut seen = lock(&self.0);
        if seen.len() == KEPT_MAX {
            seen.pop_front();
        }
        seen.push_back(SeenMessage::new(Instant::now(), passage, message, message.len()));
    }

    /// Returns the messages of this period, in order.
    pub fn between(&self, start: Instant, end: Instant) -> Vec<SeenMessage> {
        let seen = lock(&self.0);
        seen.iter().filter(|message| (start..=end).contains(&message.moment)).cloned().collect()
    }
}
