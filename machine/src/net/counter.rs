//! The counters of a link.

use crate::lock;
use serde::{Deserialize, Serialize};
use std::sync::{Mutex, MutexGuard};

/// The counts of a link since the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LinkCounters {
    /// Messages that the receiver's kernel has accepted completely.
    pub messages_forwarded: u64,
    /// The bytes of these messages, including headers.
    pub bytes_forwarded: u64,
    /// Messages dropped because the link was cut.
    pub messages_dropped: u64,
    /// The bytes of these messages, including headers.
    pub bytes_dropped: u64,
    /// Messages lost because no process listened at the receiver's address, or because its connection ended.
    pub messages_undeliverable: u64,
    /// Connections accepted from the sender.
    pub connections: u64,
    /// Connections reset, either by a fault that resets connections, or because a cut interrupted a blocked write.
    pub resets: u64,
    /// Connections closed because of a frame that was longer than the protocol allows.
    pub malformed: u64,
    /// Connections from which a cut has dropped something. Only a switch counts them.
    pub connections_cut: u64,
    /// Messages held back by a delay.
    pub messages_delayed: u64,
    /// Messages dropped by a rule.
    pub messages_lost: u64,
    /// Copies of messages that a rule added.
    pub messages_duplicated: u64,
    /// Messages forwarded after one that arrived later on the same connection.
    pub messages_reordered: u64,
    /// Messages forwarded with one bit flipped.
    pub messages_corrupted: u64,
    /// Messages that were due, but had to wait because of the link's rate limit.
    pub messages_throttled: u64,
}

/// The counters of a link in use.
#[derive(Default)]
pub(super) struct Counters(Mutex<LinkCounters>);

impl Counters {
    pub fn lock(&self) -> MutexGuard<'_, LinkCounters> {
        lock(&self.0)
    }

    pub fn forwarded(&self, messages: usize, bytes: usize) {
        let mut counts = self.lock();
        counts.messages_forwarded += messages as u64;
        counts.bytes_forwarded += bytes as u64;
    }

    pub fn dropped(&self, messages: usize, bytes: usize) {
        let mut counts = self.lock();
        counts.messages_dropped += messages as u64;
        counts.bytes_dropped += bytes as u64;
    }
}
