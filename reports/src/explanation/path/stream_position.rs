//! Tells which messages of a stream its receiver has read.
//!
//! A fault may replace a message with one of another length, on a connection that goes on. The positions of the two sides then
//! differ, so each message is also recognised by its first bytes.

use std::collections::VecDeque;

/// A binary protocol has the length and the number of a message within so many bytes.
const START_BYTES: usize = 12;

#[derive(Default)]
pub(super) struct StreamPosition {
    sent: u64,
    read: u64,
    unread: VecDeque<Unread>,
    /// Whether the receiver is reading bytes that were not sent.
    is_altered: bool,
}

struct Unread {
    number: usize,
    offset: u64,
    start: Vec<u8>,
}

impl Unread {
    fn fits(&self, bytes: &[u8]) -> bool {
        self.start.iter().zip(bytes).all(|(sent, read)| sent == read)
    }
}

impl StreamPosition {
    /// Notes bytes that belong to no message.
    pub fn skip(&mut self, bytes: &[u8]) {
        self.sent += bytes.len() as u64;
    }

    /// A message that has several parts counts as read with its last one.
    pub fn send(&mut self, number: usize, bytes: &[u8]) {
        self.unread.pop_back_if(|last| last.number == number);
        let start = bytes[..bytes.len().min(START_BYTES)].to_vec();
        self.unread.push_back(Unread { number, offset: self.sent, start });
        self.skip(bytes);
    }

    /// Returns the number of each message that is settled now, and whether the receiver has got it.
    pub fn receive(&mut self, bytes: &[u8]) -> Vec<(usize, bool)> {
        if self.is_altered {
            let Some(next) = self.unread.iter().find(|message| message.fits(bytes)) else { return Vec::new() };
            (self.read, self.is_altered) = (next.offset, false);
        }
        let (first, mut settled) = (self.read, Vec::new());
        self.read += bytes.len() as u64;
        while !self.is_altered
            && let Some(message) = self.unread.pop_front_if(|message| message.offset < self.read)
        {
            self.is_altered = message.offset.checked_sub(first).is_some_and(|at| !message.fits(&bytes[at as usize..]));
            settled.push((message.number, !self.is_altered));
        }
        settled
    }

    /// Returns the numbers of the messages that the receiver will never read.
    pub fn close(&mut self) -> Vec<usize> {
        self.unread.drain(..).map(|message| message.number).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replaced_message_is_not_read_and_the_next_ones_are() {
        for replacement in ["2x", "9 much longer"] {
            let mut position = StreamPosition::default();
            for (number, message) in ["5 one", "6 second", "5 two", "7 three"].into_iter().enumerate() {
                position.send(number, message.as_bytes());
            }
            assert_eq!(position.receive(b"5 o"), [(0, true)]);
            assert_eq!(position.receive(b"ne"), []);
            assert_eq!(position.receive(&replacement.as_bytes()[..1]), [(1, false)]);
            assert_eq!(position.receive(&replacement.as_bytes()[1..]), []);
            assert_eq!(position.receive(b"5 two"), [(2, true)]);
            assert_eq!(position.close(), [3]);
        }
    }
}
