//! One end of a TCP connection (RFC 9293), with windows, retransmission and keep-alive.
//!
//! It has no congestion control, no Nagle's algorithm, no delayed acknowledgements, no urgent data and no TIME-WAIT.

use super::{ACK, FIN, Header, RST, SYN};
use crate::clock::{MILLISECOND, NEVER, SECOND};
use nix::errno::Errno;
use std::{collections::VecDeque, mem, ops::Range};

const SEND_BYTES_MAX: usize = 2560 << 10;
const RECEIVE_BYTES_MAX: usize = 256 << 10;
const SEGMENT_BYTES_MAX: usize = 32 << 10;
/// Linux's `tcp_rto_min_us` and `tcp_rto_max_ms`. Its defaults would dominate the time to recover from lost packets.
const TIMEOUT_MIN: i64 = 20 * MILLISECOND;
const TIMEOUT_MAX: i64 = SECOND;
/// The silence after which Linux gives up a new connection, an established one, and one that its program has closed.
const OPENING_PATIENCE: i64 = 127 * SECOND;
const PATIENCE: i64 = 924 * SECOND;
const ORPHAN_PATIENCE: i64 = 60 * SECOND;

pub type Segment = (Header, Vec<u8>);

/// The options of a socket that end a silent connection.
#[derive(Clone, Copy, Default)]
pub struct Timeouts {
    pub keep_alive: Option<KeepAlive>,
    /// In ns.
    pub user_timeout: Option<i64>,
}

#[derive(Clone, Copy)]
pub struct KeepAlive {
    pub idle_seconds: i64,
    pub interval_seconds: i64,
    pub probes: i64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    #[default]
    SynSent,
    SynReceived,
    Open,
    Closed,
}

#[derive(Default)]
pub struct Connection {
    pub phase: Phase,
    /// The reason for the end, until the program has learnt it.
    pub error: Option<Errno>,
    /// The segments to send.
    pub output: Vec<Segment>,
    /// Whether a call has told the program that the connection is established.
    pub is_reported: bool,
    pub was_open: bool,
    pub is_orphan: bool,

    /// The bytes that the peer has not acknowledged, and the sequence number of the first one.
    pub outgoing: VecDeque<u8>,
    oldest: u32,
    /// How many sequence numbers from `oldest` on were sent, and how many of them twice. SYN and FIN each take one.
    sent: usize,
    resent: usize,
    /// How many of them were under way at the last sign of a loss.
    doubtful: usize,
    peer_window: usize,
    pub is_write_shut: bool,
    pub is_fin_acknowledged: bool,

    pub incoming: VecDeque<u8>,
    expected: u32,
    /// The segments behind a gap.
    early: Vec<Segment>,
    announced_window: usize,
    pub is_read_shut: bool,
    pub has_fin: bool,

    /// The times of the last segment from the peer, of the beginning of the wait for an answer, and of the last attempt.
    heard: i64,
    waiting_since: i64,
    tried: i64,
    /// The attempts since the last progress.
    attempts: u32,
    round_trip: i64,
    /// A sequence number whose acknowledgement is being timed, and when it was sent.
    timed: Option<(u32, i64)>,
}

fn distance(from: u32, to: u32) -> i64 {
    to.wrapping_sub(from).cast_signed().into()
}

fn copy(bytes: &VecDeque<u8>, Range { start, end }: Range<usize>) -> Vec<u8> {
    let (front, back) = bytes.as_slices();
    let length = front.len();
    [&front[start.min(length)..end.min(length)], &back[start.saturating_sub(length)..end.saturating_sub(length)]]
        .concat()
}

impl Connection {
    /// Begins a connection with this sequence number, or answers the peer's SYN.
    pub fn open(first: u32, syn: Option<Header>, now: i64) -> Connection {
        let mut connection =
            Connection { oldest: first, sent: 1, heard: now, waiting_since: now, tried: now, ..Connection::default() };
        if let Some(syn) = syn {
            connection.phase = Phase::SynReceived;
            connection.expected = syn.sequence.wrapping_add(1);
            connection.is_reported = true;
        }
        connection.resend();
        connection
    }

    /// Goes on with an established connection, in place of the receiver of this segment. Its data is not taken yet.
    pub fn take_over(segment: Header, now: i64) -> Connection {
        Connection {
            phase: Phase::Open,
            oldest: segment.acknowledged,
            expected: segment.sequence,
            peer_window: segment.window as usize,
            heard: now,
            ..Connection::default()
        }
    }

    /// Returns whether the peers of both connections could go on with each other: each has all that the other one has sent.
    pub fn is_in_step_with(&self, other: &Connection) -> bool {
        let has_passed_on = |source: &Connection, target: &Connection| {
            source.phase == Phase::Open && source.expected == target.oldest && target.unacknowledged() == 0
        };
        has_passed_on(self, other) && has_passed_on(other, self)
    }

    pub fn is_opening(&self) -> bool {
        matches!(self.phase, Phase::SynSent | Phase::SynReceived)
    }

    pub fn room(&self) -> usize {
        SEND_BYTES_MAX - self.outgoing.len()
    }

    /// As on Linux, a writer wakes up only when a third of the buffer is free.
    pub fn is_writable(&self) -> bool {
        self.is_write_shut || !self.is_opening() && self.room() >= SEND_BYTES_MAX / 3
    }

    pub fn write(&mut self, bytes: &[u8], now: i64) {
        self.begin_waiting(now);
        self.outgoing.extend(bytes);
        self.send(now);
    }

    pub fn read(&mut self, most: usize, is_peek: bool) -> Result<Vec<u8>, Errno> {
        if self.incoming.is_empty() && !self.has_fin {
            self.error.take().or((!self.is_read_shut).then_some(Errno::EAGAIN)).map_or(Ok(()), Err)?;
        }
        let bytes = copy(&self.incoming, 0..most.min(self.incoming.len()));
        if !is_peek {
            self.incoming.drain(..bytes.len());
            if self.phase == Phase::Open && self.window() >= SEGMENT_BYTES_MAX.max(2 * self.announced_window) {
                self.emit(ACK, self.sent, Vec::new());
            }
        }
        Ok(bytes)
    }

    pub fn shut_write(&mut self, now: i64) {
        self.begin_waiting(now);
        self.is_write_shut = true;
        self.send(now);
    }

    /// Ends the connection after its program has closed it. Unread data causes a reset (RFC 2525, section 2.17).
    pub fn close(&mut self, resets: bool, now: i64) {
        self.is_orphan = true;
        match self.phase {
            Phase::Open if !resets && self.incoming.is_empty() => self.shut_write(now),
            _ => self.abort(None),
        }
    }

    pub fn abort(&mut self, error: Option<Errno>) {
        if matches!(self.phase, Phase::Open | Phase::SynReceived) {
            self.emit(RST | ACK, self.sent, Vec::new());
        }
        self.end(error);
    }

    fn end(&mut self, error: Option<Errno>) {
        self.phase = Phase::Closed;
        self.error = error;
        self.is_read_shut = true;
        self.is_write_shut = true;
        self.outgoing = VecDeque::new();
    }

    pub fn receive(&mut self, header: Header, data: Vec<u8>, now: i64) {
        let answers_syn = header.has(ACK) && distance(self.oldest, header.acknowledged) == 1;
        let is_near = distance(self.expected, header.sequence).abs() <= 2 * RECEIVE_BYTES_MAX as i64;
        match self.phase {
            Phase::Closed => return,
            Phase::SynSent if header.has(RST) && answers_syn => return self.end(Some(Errno::ECONNREFUSED)),
            Phase::SynSent if header.has(SYN) && answers_syn => self.expected = header.sequence.wrapping_add(1),
            // The peer still has an earlier connection with the same ports.
            Phase::SynSent if header.has(ACK) && !header.has(RST) && !answers_syn => {
                return self.output.push((Header { flags: RST, sequence: header.acknowledged, ..header }, Vec::new()));
            }
            Phase::SynSent => return,
            _ if header.has(RST) && is_near => {
                let error = if self.has_fin { Errno::EPIPE } else { Errno::ECONNRESET };
                return self.end((!(self.has_fin && self.is_write_shut)).then_some(error));
            }
            _ if header.has(RST) => return,
            Phase::SynReceived if !answers_syn => return self.resend(),
            Phase::Open if header.has(SYN) || !is_near => return self.emit(ACK, self.sent, Vec::new()),
            Phase::SynReceived | Phase::Open => {}
        }
        self.phase = Phase::Open;
        self.was_open = true;
        self.heard = now;
        let needs_answer = !data.is_empty() || header.has(SYN | FIN);
        self.note_acknowledgement(header, needs_answer, now);
        if self.is_orphan && distance(self.expected, header.sequence) + data.len() as i64 > 0 && !data.is_empty() {
            return self.abort(None);
        }
        if needs_answer {
            self.take(header, data);
            self.emit(ACK, self.sent, Vec::new());
        }
        self.send(now);
        if self.has_fin && self.is_fin_acknowledged {
            self.end(None);
        }
    }

    fn note_acknowledgement(&mut self, header: Header, has_content: bool, now: i64) {
        let count = usize::try_from(distance(self.oldest, header.acknowledged));
        let Some(count) = count.ok().filter(|count| *count <= self.sent) else { return };
        let is_update = mem::replace(&mut self.peer_window, header.window as usize) < header.window as usize;
        if count > 0 {
            self.is_fin_acknowledged |= self.is_write_shut && count > self.outgoing.len();
            self.outgoing.drain(..count.min(self.outgoing.len()));
            self.oldest = header.acknowledged;
            self.attempts = 0;
            self.tried = now;
            [self.sent, self.resent, self.doubtful] =
                [self.sent, self.resent, self.doubtful].map(|numbers| numbers.saturating_sub(count));
            if let Some((_, since)) = self.timed.take_if(|(number, _)| distance(*number, header.acknowledged) >= 0) {
                self.round_trip += (now - since - self.round_trip) / 4;
            }
        } else if self.sent == 0 && !self.is_waiting() {
            self.attempts = 0;
        } else if !has_content && !is_update && now - self.tried > self.round_trip {
            self.doubtful = self.sent;
        }
        if self.doubtful > 0 && self.resent == 0 {
            self.resend();
        }
    }

    /// Adds the new bytes of a segment to the stream, with those of the segments that have waited for it.
    fn take(&mut self, header: Header, data: Vec<u8>) {
        self.early.push((header, data));
        while let Some(next) = self.early.iter().position(|(header, _)| distance(header.sequence, self.expected) >= 0) {
            let (header, data) = self.early.swap_remove(next);
            if let Some(new) = data.get(distance(header.sequence, self.expected) as usize..).filter(|_| !self.has_fin) {
                self.incoming.extend(new);
                self.has_fin = header.has(FIN);
                self.is_read_shut |= self.has_fin;
                self.expected = self.expected.wrapping_add(new.len() as u32 + u32::from(self.has_fin));
            }
        }
    }

    fn window(&self) -> usize {
        RECEIVE_BYTES_MAX.saturating_sub(self.incoming.len())
    }

    /// Returns how many sequence numbers the peer has yet to acknowledge, once the connection is open.
    fn unacknowledged(&self) -> usize {
        self.outgoing.len() + usize::from(self.is_write_shut && !self.is_fin_acknowledged)
    }

    fn is_waiting(&self) -> bool {
        self.is_opening() || self.unacknowledged() > 0
    }

    fn begin_waiting(&mut self, now: i64) {
        if !self.is_waiting() {
            self.waiting_since = now;
            self.tried = now;
            self.attempts = 0;
        }
    }

    fn send(&mut self, now: i64) {
        let end = self.unacknowledged().min(self.peer_window);
        while self.phase == Phase::Open && self.sent < end {
            self.sent = self.emit_part(self.sent..end);
            self.timed.get_or_insert((self.oldest.wrapping_add(self.sent as u32), now));
        }
    }

    fn resend(&mut self) {
        match self.phase {
            Phase::SynSent => self.emit(SYN, 0, Vec::new()),
            Phase::SynReceived => self.emit(SYN | ACK, 0, Vec::new()),
            // A probe repeats a byte that the peer has, so that it answers with its window.
            _ if self.sent == 0 => self.emit(ACK, u32::MAX as usize, vec![0]),
            _ => self.resent = self.emit_part(0..self.sent),
        }
    }

    /// Sends a segment with the first of these sequence numbers, and returns its end.
    fn emit_part(&mut self, Range { start, end }: Range<usize>) -> usize {
        let end = end.min(start + SEGMENT_BYTES_MAX);
        let length = self.outgoing.len();
        self.emit(if end > length { ACK | FIN } else { ACK }, start, copy(&self.outgoing, start..end.min(length)));
        end
    }

    fn emit(&mut self, flags: u8, offset: usize, data: Vec<u8>) {
        self.announced_window = self.window();
        let sequence = self.oldest.wrapping_add(offset as u32);
        let window = self.announced_window as u32;
        self.output.push((Header { flags, sequence, acknowledged: self.expected, window }, data));
    }

    /// Returns the times of the next attempt, and of giving up.
    fn times(&self, options: Timeouts) -> [i64; 2] {
        let silent_since = self.heard.max(self.waiting_since);
        let give_up = |usual| silent_since + options.user_timeout.unwrap_or(usual);
        let timeout = ((TIMEOUT_MIN + 2 * self.round_trip) << self.attempts.min(6)).min(TIMEOUT_MAX);
        match options.keep_alive {
            _ if self.phase == Phase::Closed => [NEVER; 2],
            _ if self.is_opening() => [self.tried + TIMEOUT_MAX, give_up(OPENING_PATIENCE)],
            _ if self.is_waiting() => [self.tried + timeout, give_up(PATIENCE)],
            _ if self.is_orphan => [NEVER, silent_since + ORPHAN_PATIENCE],
            Some(KeepAlive { idle_seconds, interval_seconds, probes }) => {
                let probe = |number: i64| silent_since + (idle_seconds + interval_seconds * number) * SECOND;
                [probe(self.attempts.into()), give_up(probe(probes) - silent_since).max(probe(1))]
            }
            None => [NEVER; 2],
        }
    }

    /// Returns when [`Connection::expire`] has work.
    pub fn due(&self, options: Timeouts) -> i64 {
        let [attempt, give_up] = self.times(options);
        attempt.min(give_up)
    }

    pub fn expire(&mut self, options: Timeouts, now: i64) {
        let [attempt, give_up] = self.times(options);
        if now >= give_up {
            self.end(Some(Errno::ETIMEDOUT));
        } else if now >= attempt {
            self.attempts += 1;
            self.tried = now;
            self.doubtful = self.sent;
            // The time of a long outage says nothing about the round trip.
            self.timed.take_if(|_| self.attempts > 4);
            self.resend();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

    #[test]
    fn both_streams_arrive_whole_although_segments_are_lost_doubled_and_reordered() {
        for seed in 0..40 {
            let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
            let mut client = Connection::open(u32::MAX - 1000, None, 0);
            let server = Connection::open(rng.random(), Some(client.output.remove(0).0), 0);
            let stream: Vec<u8> = (0..rng.random_range(0..600_000)).map(|_| rng.random()).collect();
            let (mut ends, mut wire) = ([client, server].map(|end| (end, 0, Vec::new(), false)), Vec::new());
            for now in (0..200 * SECOND).step_by(5 * MILLISECOND as usize) {
                for (side, (end, written, read, is_done)) in ends.iter_mut().enumerate() {
                    if end.phase == Phase::Open && !end.is_write_shut {
                        let count = rng.random_range(1..50_000).min(stream.len() - *written);
                        if count > 0 {
                            end.write(&stream[*written..][..count], now)
                        } else {
                            end.shut_write(now)
                        }
                        *written += count;
                    }
                    // The reader starts late, so that the window closes.
                    if let Some(Ok(bytes)) = (now > 3 * SECOND).then(|| end.read(20_000, false)) {
                        *is_done = bytes.is_empty();
                        read.extend(bytes);
                    }
                    end.expire(Timeouts::default(), now);
                    for segment in end.output.drain(..) {
                        let copies = [0, 1, 1, 1, 2][rng.random_range(0..5)];
                        wire.extend((0..copies).map(|_| (1 - side, segment.clone())));
                    }
                    assert!(end.incoming.len() <= RECEIVE_BYTES_MAX, "seed {seed}");
                }
                for (side, (header, data)) in wire.extract_if(.., |_| rng.random()) {
                    ends[side].0.receive(header, data, now);
                }
                if ends.iter().all(|(.., is_done)| *is_done) {
                    break;
                }
            }
            assert!(ends.iter().all(|(_, _, read, is_done)| *read == stream && *is_done), "seed {seed}");
        }
    }

    #[test]
    fn keep_alive_ends_a_connection_only_when_the_peer_is_silent() {
        let keep_alive = Some(KeepAlive { idle_seconds: 10, interval_seconds: 2, probes: 3 });
        let options = Timeouts { keep_alive, user_timeout: None };
        let mut client = Connection::open(1, None, 0);
        let (mut server, mut now) = (Connection::open(9, Some(client.output.remove(0).0), 0), 0);
        while client.phase != Phase::Closed {
            while now <= 100 * SECOND && client.output.len() + server.output.len() > 0 {
                server.output.drain(..).for_each(|(header, data)| client.receive(header, data, now));
                client.output.drain(..).for_each(|(header, data)| server.receive(header, data, now));
            }
            now = client.due(options);
            client.expire(options, now);
        }
        assert_eq!((now, client.error, server.incoming.len()), (116 * SECOND, Some(Errno::ETIMEDOUT), 0));
    }
}
