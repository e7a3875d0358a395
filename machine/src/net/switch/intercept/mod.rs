//! Changes the answers to the requests of HTTP and Kafka.
//!
//! No proxy stands before a server, so without a rule, all traffic stays as it is. While a rule is in force, its links pass the
//! switch, which reads along. At a request that fits, the switch takes over the connection: it speaks TCP with each side, in
//! the name of the other one. That happens behind the faults of the links, so each direction still meets them once.
//!
//! | file | job |
//! | --- | --- |
//! | `rule` | the rules, as a nemesis and the switch share them |
//! | `watch` | finds the requests in a client's segments, and proves that the server has not got them |
//! | `relay` | carries a connection that was taken over |
//! | `scripts` | finds the script that has sent a request |

mod relay;
mod rule;
mod scripts;
mod watch;

pub(super) use rule::Rules;
pub use rule::{AnswerRule, Hit, Interception, Progress, Reach, Recipients};
pub use scripts::{KnownScript, Purpose};

use relay::Relay;
use simulator::tcp::{FIN, Packet, RST, SYN};
use std::{collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};
use tokio::time::Instant;
use watch::{Probe, Reply, Watch};
use whitewater_linux::packet::{Ip, OFFLOAD_BYTES};

/// The client and the server of a connection.
type Ends = [SocketAddr; 2];

pub(super) struct Interceptor {
    rules: Arc<Rules>,
    start: Instant,
    watches: BTreeMap<Ends, Watch>,
    probes: BTreeMap<Ends, Probe>,
    relays: BTreeMap<Ends, Relay>,
    /// The packets that the switch has to pass to their receivers, each behind its offload header.
    pub output: Vec<Vec<u8>>,
}

impl Interceptor {
    pub fn new(rules: Arc<Rules>) -> Interceptor {
        let (watches, probes, relays) = Default::default();
        Interceptor { rules, start: Instant::now(), watches, probes, relays, output: Vec::new() }
    }

    /// Returns the time in ns since the start.
    fn now(&self) -> i64 {
        self.start.elapsed().as_nanos() as i64
    }

    /// Returns whether it has taken a packet that was about to reach its receiver.
    pub fn takes(&mut self, bytes: &[u8]) -> bool {
        if self.relays.is_empty() && self.probes.is_empty() && self.rules.is_empty() {
            self.watches.clear();
            return false;
        }
        let Some(packet) = self.read(bytes) else { return false };
        let (there, back, now) = ([packet.from, packet.to], [packet.to, packet.from], self.now());
        if packet.header.is_some_and(|header| header.has(SYN)) {
            // Another connection has the same ports.
            self.watches.remove(&there);
            self.relays.remove(&there);
            false
        } else if let Some(ends) = [there, back].into_iter().find(|ends| self.relays.contains_key(ends)) {
            self.drive(ends, |relay| relay.receive(packet, now));
            true
        } else if let Some(reply) = self.probes.get(&back).and_then(|probe| probe.judge(&packet)) {
            self.end_probe(back, reply);
            false
        } else {
            self.watch(&packet, bytes)
        }
    }

    /// Returns `None` unless it is an intact segment that a rule may concern. The receiver rejects a damaged one.
    fn read(&self, bytes: &[u8]) -> Option<Packet> {
        let ip = Ip::parse(bytes.get(OFFLOAD_BYTES..)?)?;
        let segment = ip.segment().filter(|segment| segment.tcp.is_some())?;
        let [from, to] = [segment.from, segment.to].map(SocketAddr::V4);
        let is_known = |ends: &Ends| self.relays.contains_key(ends) || self.probes.contains_key(ends);
        let is_meant = [[from, to], [to, from]].iter().any(is_known) || self.rules.has_route([from.ip(), to.ip()]);
        (is_meant && (super::packet::lacks_checksum(bytes) || ip.is_intact())).then(|| Packet::of(segment))
    }

    fn watch(&mut self, packet: &Packet, bytes: &[u8]) -> bool {
        let ends = [packet.from, packet.to];
        let route = ends.map(|end| end.ip());
        let mut found = None;
        match Watch::follow(self.watches.remove(&ends), packet) {
            Ok(Some((watch, request))) => {
                found = request;
                if !packet.header.is_some_and(|header| header.has(FIN | RST)) {
                    self.watches.insert(ends, watch);
                }
            }
            Ok(None) => {}
            Err(reason) => self.rules.note_unreadable(route, reason),
        }
        if let Some(probe) = self.probes.get_mut(&ends) {
            probe.held.push(bytes.to_vec());
            return true;
        }
        let Some(found) = found.filter(|found| self.rules.wants(ends, &found.request)) else { return false };
        let (probe, question) = Probe::begin(found, packet, bytes, self.now());
        self.probes.insert(ends, probe);
        self.output.push(question.encode());
        true
    }

    fn end_probe(&mut self, ends: Ends, reply: Reply) {
        let Some(probe) = self.probes.remove(&ends) else { return };
        if let Reply::Waiting(server) = reply
            && let Some((plan, claim)) = self.rules.claim(ends, &probe.found.request)
        {
            let now = self.now();
            self.watches.remove(&ends);
            self.relays.insert(ends, Relay::new(ends, [probe.client, server], probe.found, (plan, claim), now));
            for packet in Vec::from_iter(probe.held.iter().filter_map(|bytes| self.read(bytes))) {
                self.drive(ends, |relay| relay.receive(packet, now));
            }
        } else {
            self.output.extend(probe.held);
        }
    }

    fn drive(&mut self, ends: Ends, change: impl FnOnce(&mut Relay)) {
        let now = self.now();
        let Some(relay) = self.relays.get_mut(&ends) else { return };
        change(relay);
        relay.advance(now);
        self.output.extend(relay.take_packets().map(|packet| packet.encode()));
        if relay.is_over() {
            self.relays.remove(&ends);
        }
    }

    /// Does the work whose time has come, and returns how long the next one can wait.
    pub fn expire(&mut self) -> Option<Duration> {
        if self.relays.is_empty() && self.probes.is_empty() {
            return None;
        }
        let now = self.now();
        for ends in Vec::from_iter(self.probes.iter().filter(|(_, it)| it.due <= now).map(|(ends, _)| *ends)) {
            self.end_probe(ends, Reply::Other);
        }
        for ends in Vec::from_iter(self.relays.iter().filter(|(_, it)| it.due(now) <= now).map(|(ends, _)| *ends)) {
            self.drive(ends, |relay| relay.expire(now));
        }
        let times = self.probes.values().map(|probe| probe.due).chain(self.relays.values().map(|it| it.due(now)));
        times.min().map(|due| Duration::from_nanos(due.saturating_sub(now).max(0).cast_unsigned()))
    }
}
