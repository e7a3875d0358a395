//! One direction of a link for whole messages without connections: what its faults do to each message.

use crate::history::Link;
use crate::net::{LinkTable, Passage, queue::Queue, table::SharedLink};
use std::{sync::Arc, time::Instant};

#[doc(hidden)]
pub struct MessageWire {
    link: Arc<SharedLink>,
    waiting: Queue,
    /// The number of the link's resets that have had their effect.
    resets: u64,
}

impl MessageWire {
    /// Returns a wire for each link.
    pub fn all(links: &LinkTable) -> impl Iterator<Item = (&Link, MessageWire)> {
        let wire = |link: &Arc<SharedLink>| MessageWire { link: link.clone(), waiting: Queue::default(), resets: 0 };
        links.iter().map(move |(link, shared)| (link, wire(shared)))
    }

    /// Shows the body of a message to the tap of the link, if it has one.
    pub fn show(&self, body: &[u8]) {
        self.link.tap.get().inspect(|tap| tap(body));
    }

    /// Counts a message that has left the wire.
    pub fn count(&self, bytes: usize, passage: Passage) {
        self.link.counters.lock().messages_undeliverable += u64::from(passage != Passage::Forwarded);
        self.link.counters.forwarded(usize::from(passage == Passage::Forwarded), bytes);
    }

    pub fn waiting_bytes(&self) -> usize {
        self.waiting.bytes()
    }

    /// Decides what happens to a message that arrives now. If it is not forwarded or held, it is counted here.
    pub fn arrive(&mut self, line: &[u8], now: Instant, has_room: bool) -> Passage {
        self.follow();
        let (state, counters) = (self.link.state.borrow(), &self.link.counters);
        if state.cuts > 0 {
            counters.dropped(1, line.len());
            return Passage::Dropped;
        }
        // There are no connections. A reset takes the next message, and those that are on their way.
        if std::mem::replace(&mut self.resets, state.resets) != state.resets {
            counters.lock().resets += 1;
            counters.dropped(self.waiting.len() + 1, self.waiting.bytes() + line.len());
            self.waiting = Queue::default();
            return Passage::Lost;
        }
        if state.rules.is_empty() && self.waiting.is_empty() {
            return Passage::Forwarded;
        }
        if !has_room || !self.waiting.has_room() {
            counters.lock().messages_lost += 1;
            return Passage::Lost;
        }
        if self.waiting.admit(line, now.into(), &state.rules, counters) { Passage::Held } else { Passage::Lost }
    }

    /// Takes out the next message that is due. The protocol has no checksum, so a corrupted message is lost, as it is in
    /// any real transport.
    pub fn take_next(&mut self, now: Instant) -> Option<(Vec<u8>, Passage)> {
        self.follow();
        let (state, counters) = (self.link.state.borrow(), &self.link.counters);
        let message = self.waiting.take_next(now.into(), &state.rules)?;
        counters.lock().messages_reordered += u64::from(message.is_reordered);
        counters.lock().messages_throttled += u64::from(message.is_throttled);
        counters.lock().messages_corrupted += u64::from(message.flip.is_some());
        Some((message.bytes, if message.flip.is_some() { Passage::Lost } else { Passage::Forwarded }))
    }

    /// Returns when the next message is due, if one waits.
    pub fn next(&self) -> Option<Instant> {
        self.waiting.next(&self.link.state.borrow().rules).filter(|_| !self.waiting.is_empty()).map(Into::into)
    }

    fn follow(&mut self) {
        let (messages, bytes) = self.waiting.follow(&self.link.state.borrow());
        self.link.counters.dropped(messages, bytes);
    }
}
