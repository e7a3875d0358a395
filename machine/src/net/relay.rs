//! A relay: one connection through a proxy. A message is forwarded if it has arrived whole and the link is not cut at
//! that moment. So the receiver gets whole messages or none, and a late message cannot pass a cut.
//!
//! If a link has no rules, messages are forwarded directly from the read buffer: all messages of one read in one write,
//! before the task sleeps again. This is safe at both ends of a fault, because the decision follows the read, and uses
//! the state of the link at that time. A message that was sent after a fault was installed is subject to the fault, and
//! no message is forwarded directly while an earlier one waits. In a simulation, the simulator does that forwarding.
//!
//! If a link has rules, messages go through a queue, from which each is forwarded when it is due. Waiting messages are
//! in flight. If the sender ends, even by a kill, they are still delivered, and the end of the connection follows the
//! last one. A cut drops them. If the receiver's connection ends, they are undeliverable.

use super::{
    frame::{FRAME_HEADER_BYTES, Frames},
    outlet::{End, Outlet, reset_on_close},
    proxy::Proxy,
    queue::Queue,
    seen::Passage,
    table::LinkState,
};
use bytes::{Buf, BytesMut};
use std::{future::pending, sync::Arc};
use tokio::{
    io::AsyncReadExt,
    net::TcpStream,
    sync::watch,
    time::{Instant, sleep_until},
};

/// The minimum space in the buffer for each read.
const READ_BYTES: usize = 64 << 10;
/// The largest buffer to keep. A buffer that one long message has made larger than this is replaced afterwards.
const BUFFER_BYTES_KEPT: usize = 1 << 20;

/// Relays messages until one of the two sides ends the connection.
pub(super) async fn run(proxy: Arc<Proxy>, source: TcpStream) {
    let mut relay = Relay {
        source,
        outlet: Outlet::new(proxy.clone()),
        state: proxy.link.state.subscribe(),
        proxy,
        buffer: BytesMut::with_capacity(READ_BYTES),
        frames: Frames::default(),
        waiting: Queue::default(),
        has_corrupted: false,
    };
    let end = relay.relay().await;
    let (counters, waiting) = (&relay.proxy.link.counters, &relay.waiting);
    match end {
        End::Source => {}
        End::Target => counters.lock().messages_undeliverable += waiting.len() as u64,
        End::Malformed => counters.lock().malformed += 1,
        End::Reset => {
            counters.lock().resets += 1;
            counters.dropped(waiting.len(), waiting.bytes());
            relay.outlet.reset();
            reset_on_close(&relay.source);
        }
    }
}

struct Relay {
    proxy: Arc<Proxy>,
    source: TcpStream,
    outlet: Outlet,
    state: watch::Receiver<LinkState>,
    /// Data that was read and not processed yet: at most one message and one read.
    buffer: BytesMut,
    frames: Frames,
    /// Empty as long as the link has no rules.
    waiting: Queue,
    /// Whether the receiver was sent a corrupted message on its current connection.
    has_corrupted: bool,
}

impl Relay {
    async fn relay(&mut self) -> End {
        self.source.set_nodelay(true).ok();
        // The reason why nothing more is read. The relay ends when no message waits any more.
        let mut ending = None;
        loop {
            if self.outlet.is_reset() {
                return End::Reset;
            }
            if let Err(end) = self.hand_on().await {
                return end;
            }
            let waits = !self.waiting.is_empty();
            let reads = match ending {
                None => self.waiting.has_room(),
                Some(_) if waits => false,
                Some(end) => return end,
            };
            let next = if waits { self.waiting.next(&self.state.borrow().rules) } else { None };
            self.buffer.reserve(READ_BYTES);
            tokio::select! {
                read = self.source.read_buf(&mut self.buffer), if reads => match read {
                    Ok(0) | Err(_) => {
                        ending = Some(End::Source);
                        continue;
                    }
                    Ok(_) => {}
                },
                () = self.outlet.closed() => {
                    // While the link is cut, the sender is not notified that the receiver closed the connection, or
                    // why.
                    let answer = self.outlet.take_answer();
                    if !self.outlet.is_cut() {
                        let _ = self.source.try_write(&answer);
                        return End::Target;
                    }
                    self.has_corrupted = false;
                    continue;
                }
                () = until(next), if waits => continue,
                _ = self.state.changed() => continue,
            }
            self.frames.scan(&self.buffer);
            if self.must_wait() {
                self.hold();
            } else {
                let delivered = self.outlet.deliver(&self.buffer[..self.frames.bytes()], &self.frames.ends).await;
                self.note(&self.buffer, &self.frames.ends, delivered);
                if let Err(end) = delivered {
                    return end;
                }
            }
            if self.frames.malformed {
                ending = Some(End::Malformed);
                continue;
            }
            self.buffer.advance(self.frames.bytes());
            if self.buffer.is_empty() && self.waiting.is_empty() {
                self.outlet.splice(&self.source);
            }
            if self.buffer.is_empty() && self.buffer.capacity() > BUFFER_BYTES_KEPT {
                self.buffer = BytesMut::with_capacity(READ_BYTES);
            }
        }
    }

    /// Returns whether the messages that have arrived must go through the queue, because there are rules, or because
    /// they must not overtake messages that were held back by former rules.
    fn must_wait(&mut self) -> bool {
        self.follow();
        let state = self.state.borrow();
        state.cuts == 0 && !(state.rules.is_empty() && self.waiting.is_empty())
    }

    /// Adds the complete frames in the buffer to the queue, according to the rules.
    fn hold(&mut self) {
        let (state, now) = (self.state.borrow(), Instant::now());
        let mut start = 0;
        for end in &self.frames.ends {
            let frame = &self.buffer[start..*end];
            let is_held = self.waiting.admit(frame, now, &state.rules, &self.proxy.link.counters);
            let passage = if is_held { Passage::Held } else { Passage::Lost };
            self.proxy.link.seen.add(&frame[FRAME_HEADER_BYTES..], passage);
            start = *end;
        }
    }

    /// Forwards the messages that are due.
    async fn hand_on(&mut self) -> Result<(), End> {
        if self.waiting.is_empty() {
            return Ok(());
        }
        self.follow();
        let batch = self.waiting.take_due(Instant::now(), &self.state.borrow().rules, !self.has_corrupted);
        self.proxy.link.counters.lock().messages_reordered += batch.reordered as u64;
        self.proxy.link.counters.lock().messages_throttled += batch.throttled as u64;
        let delivered = self.outlet.deliver(&batch.bytes, &batch.ends).await;
        self.note(&batch.bytes, &batch.ends, delivered);
        let forwarded = delivered?;
        if batch.ends_corrupted && forwarded == batch.ends.len() {
            self.has_corrupted = true;
            self.proxy.link.counters.lock().messages_corrupted += 1;
        }
        Ok(())
    }

    /// Notes which of these frames were forwarded.
    fn note(&self, bytes: &[u8], ends: &[usize], delivered: Result<usize, End>) {
        let others = if delivered == Err(End::Target) { Passage::Undeliverable } else { Passage::Dropped };
        let mut start = 0;
        for (position, end) in ends.iter().enumerate() {
            let passage =
                if delivered.is_ok_and(|forwarded| position < forwarded) { Passage::Forwarded } else { others };
            self.proxy.link.seen.add(&bytes[start + FRAME_HEADER_BYTES..*end], passage);
            start = *end;
        }
    }

    /// Applies the changes of the link to the waiting messages.
    fn follow(&mut self) {
        let (messages, bytes) = self.waiting.follow(&self.state.borrow());
        self.proxy.link.counters.dropped(messages, bytes);
    }
}

async fn until(time: Option<Instant>) {
    match time {
        Some(time) => sleep_until(time).await,
        None => pending().await,
    }
}
