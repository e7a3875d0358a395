//! A connection that the switch has taken over. It stays so until its end, or until the sequence numbers of both sides agree
//! again, because nothing was changed.

use super::{Ends, rule::Claim, watch::Found};
use simulator::tcp::{Connection, Header, Packet, Phase, Timeouts};
use whitewater_protocols::{End, Exchange, Plan};

/// How often to look whether the rule was removed while the server has not answered. In ns.
const LOOK_AGAIN: i64 = 50_000_000;

pub(super) struct Relay {
    ends: Ends,
    /// The connection with the client, and that with the server.
    client: Connection,
    server: Connection,
    exchange: Box<dyn Exchange>,
    claim: Claim,
    /// The bytes of the head that `client` has yet to deliver. The exchange has them already.
    head_bytes: usize,
    last_advance: i64,
}

impl Relay {
    pub fn new(ends: Ends, headers: [Header; 2], found: Found, (plan, claim): (Plan, Claim), now: i64) -> Relay {
        let head_bytes = found.request.bytes().len() - found.passed;
        let exchange = found.request.exchange(plan, found.passed);
        let [client, server] = headers.map(|header| Connection::take_over(header, now));
        Relay { ends, client, server, exchange, claim, head_bytes, last_advance: now }
    }

    pub fn receive(&mut self, Packet { from, header, data, .. }: Packet, now: i64) {
        let connection = if from == self.ends[0] { &mut self.client } else { &mut self.server };
        connection.receive(header.expect("only segments are taken"), data, now);
    }

    pub fn due(&self, now: i64) -> i64 {
        let look = if self.exchange.output().end.is_none() { self.last_advance + LOOK_AGAIN } else { i64::MAX };
        let timers = [&self.client, &self.server].map(|connection| connection.due(Timeouts::default()));
        timers.into_iter().fold(look, i64::min).max(now)
    }

    pub fn expire(&mut self, now: i64) {
        self.client.expire(Timeouts::default(), now);
        self.server.expire(Timeouts::default(), now);
    }

    /// Moves all bytes for which there is room.
    pub fn advance(&mut self, now: i64) {
        self.last_advance = now;
        let Relay { ends, client, server, exchange, claim, head_bytes, .. } = self;
        send(client, &mut exchange.output_mut().to_client, now);
        send(server, &mut exchange.output_mut().to_server, now);
        claim.follow(&mut **exchange, |exchange| {
            // A side is read only when the other one has taken all earlier bytes, which limits the memory.
            if !exchange.output().is_full
                && let Some(bytes) = received(client, &exchange.output().to_server)
            {
                let known = bytes.len().min(*head_bytes);
                *head_bytes -= known;
                exchange.add_from_client(&bytes[known..]);
            }
            if let Some(bytes) = received(server, &exchange.output().to_client) {
                exchange.add_from_server(&bytes);
            }
            if has_ended(server) || client.phase == Phase::Closed && !exchange.output().is_holding {
                exchange.note_end();
            }
        });
        claim.follow_next(*ends, &mut **exchange);
        let (is_refusal, exchange) = (exchange.is_refusal(), exchange.output_mut());
        send(client, &mut exchange.to_client, now);
        send(server, &mut exchange.to_server, now);
        match exchange.end {
            Some(End::Reset | End::Broken) => {
                client.abort(None);
                server.abort(None);
            }
            Some(End::Close) => {
                server.abort(None);
                exchange.to_server.clear();
                if exchange.to_client.is_empty() && !client.is_write_shut {
                    client.shut_write(now);
                }
            }
            Some(End::Unchanged | End::Replaced) => {
                pass_end(server, client, &exchange.to_client, now);
                pass_end(client, server, &exchange.to_server, now);
            }
            // The server has no part in a refusal, and the client will never send the rest of its request.
            None if is_refusal && has_ended(client) => {
                client.abort(None);
                server.abort(None);
            }
            None if exchange.is_holding => {}
            None => pass_end(client, server, &exchange.to_server, now),
        }
    }

    pub fn take_packets(&mut self) -> impl Iterator<Item = Packet> {
        let [client, server] = self.ends;
        let between = |from, to| move |(header, data)| Packet { from, to, header: Some(header), data };
        let to_server = self.server.output.drain(..).map(between(client, server));
        to_server.chain(self.client.output.drain(..).map(between(server, client)))
    }

    pub fn is_over(&self) -> bool {
        let Relay { client, server, exchange, .. } = self;
        let is_unchanged = exchange.output().end == Some(End::Unchanged) && client.is_in_step_with(server);
        is_unchanged || [client, server].iter().all(|connection| connection.phase == Phase::Closed)
    }
}

fn received(connection: &mut Connection, unsent: &[u8]) -> Option<Vec<u8>> {
    if !unsent.is_empty() || connection.incoming.is_empty() {
        return None;
    }
    connection.read(usize::MAX, false).ok()
}

fn send(connection: &mut Connection, bytes: &mut Vec<u8>, now: i64) {
    if connection.is_write_shut {
        bytes.clear();
    } else if !bytes.is_empty() {
        let count = bytes.len().min(connection.room());
        connection.write(&bytes[..count], now);
        bytes.drain(..count);
    }
}

/// Returns whether the peer sends no more bytes, and all were read.
fn has_ended(connection: &Connection) -> bool {
    connection.is_read_shut && connection.incoming.is_empty()
}

/// Passes on the end or the reset of one side, behind its last bytes.
fn pass_end(source: &Connection, target: &mut Connection, unsent: &[u8], now: i64) {
    if !has_ended(source) || !unsent.is_empty() {
        return;
    }
    if source.has_fin && source.error.is_none() {
        if !target.is_write_shut {
            target.shut_write(now);
        }
    } else if target.outgoing.is_empty() {
        target.abort(None);
    }
}
