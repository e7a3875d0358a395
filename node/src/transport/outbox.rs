//! The frames that wait to be sent to a peer.
//!
//! A message is usually encoded at once. But encoding megabytes would delay heartbeats. So if much is waiting, a message
//! is encoded only when its turn comes, and a large one by another thread.

use super::{
    frame::{Greeting, Introduction, STEP_BYTES, encode, encode_greeting, encode_introduction},
    passport::Stamp,
};
use crate::raft::{Body, Entry, Message};
use bytes::{Buf, Bytes, BytesMut};
use std::collections::VecDeque;

/// The waiting data. It is sent in the order of the fields.
#[derive(Debug, Default)]
pub struct Outbox {
    /// The rest of a large frame. It has its own buffer, which is freed when it is sent.
    large: Bytes,
    /// Complete frames, except that the beginning of the first one may have been sent.
    frames: BytesMut,
    /// Messages that are not encoded yet, each with its approximate size.
    messages: VecDeque<(Stamp, Message, usize)>,
    /// The sum of these sizes.
    message_bytes: usize,
}

impl Outbox {
    /// Returns the approximate size of all that waits, in bytes.
    pub fn len(&self) -> usize {
        self.large.len() + self.frames.len() + self.message_bytes
    }

    pub fn clear(&mut self) {
        *self = Outbox::default();
    }

    pub fn add(&mut self, stamp: Stamp, message: &Message) {
        let bytes = size_of::<Message>()
            + match &message.body {
                Body::Append { entries, .. } => entries.iter().map(Entry::bytes).sum(),
                Body::Chunk { data, .. } => data.len(),
                _ => 0,
            };
        if self.messages.is_empty() && self.frames.len() + bytes <= STEP_BYTES {
            return encode(stamp, message, &mut self.frames);
        }
        self.messages.push_back((stamp, message.clone(), bytes));
        self.message_bytes += bytes;
    }

    /// Adds an introduction, which may overtake messages.
    pub fn add_introduction(&mut self, stamp: Stamp, introduction: &Introduction) {
        encode_introduction(stamp, introduction, &mut self.frames);
    }

    /// Puts a greeting before the frames that were added while the connection was opened.
    pub fn begin_with(&mut self, stamp: Stamp, greeting: &Greeting) {
        let frames = std::mem::take(&mut self.frames);
        encode_greeting(stamp, greeting, &mut self.frames);
        self.frames.extend_from_slice(&frames);
    }

    /// Returns the bytes to send next. There are none while a [large message](Outbox::large_message) is next.
    pub fn next_bytes(&mut self) -> &[u8] {
        if !self.large.is_empty() {
            return &self.large[..self.large.len().min(STEP_BYTES)];
        }
        while let Some((stamp, message, bytes)) = self.messages.front()
            && self.frames.len() + bytes <= STEP_BYTES
        {
            encode(*stamp, message, &mut self.frames);
            self.remove_message();
        }
        &self.frames
    }

    /// Records that the first `count` of the [next bytes](Outbox::next_bytes) were sent.
    pub fn advance(&mut self, count: usize) {
        match self.large.is_empty() {
            true => self.frames.advance(count),
            false if count == self.large.len() => self.large = Bytes::new(),
            false => self.large.advance(count),
        }
    }

    /// If a large message is next, returns a function that encodes it.
    pub fn large_message(&self) -> Option<impl FnOnce() -> Bytes + use<>> {
        let is_next = self.large.is_empty() && self.frames.is_empty();
        let (stamp, message, bytes) =
            self.messages.front().filter(|(.., bytes)| is_next && *bytes > STEP_BYTES)?.clone();
        Some(move || {
            let mut frame = BytesMut::with_capacity(bytes);
            encode(stamp, &message, &mut frame);
            frame.freeze()
        })
    }

    /// Replaces the [large message](Outbox::large_message) by its frame.
    pub fn replace_large_message(&mut self, frame: Bytes) {
        // A part of an introduction may have been sent meanwhile. Then the message is encoded again after the rest.
        if self.frames.is_empty() {
            self.remove_message();
            self.large = frame;
        }
    }

    fn remove_message(&mut self) {
        self.message_bytes -= self.messages.pop_front().map_or(0, |(.., bytes)| bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        raft::{EntryId, Incarnation, NodeId, Term},
        transport::{Frame, decode},
    };
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

    const STAMP: Stamp = Stamp { cluster: 1, incarnation: Incarnation(1) };

    fn message(offset: u64, bytes: usize) -> Message {
        let body = Body::Chunk { last: EntryId::default(), size: 0, checksum: 0, offset, data: vec![7; bytes].into() };
        Message { from: NodeId(1), to: NodeId(2), term: Term(1), body }
    }

    #[test]
    fn messages_of_any_size_leave_whole_in_order_and_in_small_steps() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let (mut outbox, mut network, mut encoding) = (Outbox::default(), BytesMut::new(), None);
        let (mut expected, mut added) = (VecDeque::new(), 0);
        for _ in 0..20_000 {
            match rng.random_range(0..12) {
                0 if added < 300 => {
                    added += 1;
                    let message = message(added, [0, 100, STEP_BYTES / 2, 2 * STEP_BYTES][rng.random_range(0..4)]);
                    outbox.add(STAMP, &message);
                    expected.push_back(message);
                }
                1 if added < 300 => {
                    outbox.add_introduction(STAMP, &Introduction { from: NodeId(1), asks: false, knows: None });
                }
                2..5 => match encoding.take() {
                    Some(frame) => outbox.replace_large_message(frame),
                    None => encoding = outbox.large_message().map(|encode| encode()),
                },
                _ => {
                    let bytes = outbox.next_bytes();
                    assert!(bytes.len() < STEP_BYTES + 1000);
                    let count = rng.random_range(0..=2 * bytes.len()).min(bytes.len());
                    network.extend_from_slice(&bytes[..count]);
                    outbox.advance(count);
                }
            }
            while let Some((_, frame)) = decode(&mut network).unwrap() {
                if let Frame::Message(message) = frame {
                    assert!(Some(message) == expected.pop_front());
                }
            }
        }
        assert_eq!((added, expected.len(), outbox.len()), (300, 0, 0));
    }
}
