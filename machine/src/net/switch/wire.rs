//! One direction of a link through the switch: what its faults do to each packet.

use super::{
    LOOK_AGAIN,
    packet::{ACK, Packet, Ports, RST, SYN},
};
use crate::{
    net::{queue::Queue, seen::Passage, table::SharedLink},
    power::Supply,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
    time::Duration,
};
use tokio::time::Instant;

/// How often to look whether the processes are gone that have lost their power. The next boot may follow at once.
const LOOK_FOR_END: Duration = Duration::from_millis(1);

/// The way in which the switch handles a packet that has just arrived.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Forward,
    /// The packet was dropped, or waits for its time.
    Keep,
    /// Drop the packet, and send these two instead: one to its sender, and one to its receiver.
    Reset([Vec<u8>; 2]),
}

pub(super) struct Wire {
    pub link: Arc<SharedLink>,
    waiting: Queue,
    connections: Connections,
    /// The last packet of each connection that was dropped for a cut or a receiver without power, and whether it needs an
    /// acknowledgement. It is forwarded as soon as the link works again.
    /// Otherwise TCP would send it again only after a pause that grows with the length of the cut, and the system under test
    /// would seem to recover slowly.
    last_dropped: BTreeMap<Ports, (bool, Vec<u8>)>,
    /// A reset for each socket of a sender without power. Its kernel still runs, and would repeat its FIN after the boot.
    sender_resets: BTreeMap<Ports, Vec<u8>>,
    /// Whether the receiver gets a reset for each old connection when the sender has booted, as if it used keep-alive.
    /// Otherwise a client would wait for a lost reply while the node serves again, which would look like an outage.
    has_keep_alive: bool,
}

/// The connections that a fault has to distinguish from others.
#[derive(Default)]
struct Connections {
    /// The number of resets, and of cuts, for which the following sets are valid.
    resets: u64,
    cuts_made: u64,
    /// Those that began after the last reset.
    begun: BTreeSet<Ports>,
    /// Those that the last reset has ended.
    reset: BTreeSet<Ports>,
    /// Those that the last cut has hit.
    cut: BTreeSet<Ports>,
}

impl Wire {
    pub fn new(link: Arc<SharedLink>) -> Wire {
        Wire {
            link,
            waiting: Queue::default(),
            connections: Connections::default(),
            last_dropped: BTreeMap::new(),
            sender_resets: BTreeMap::new(),
            has_keep_alive: false,
        }
    }

    pub fn to_clients(link: Arc<SharedLink>) -> Wire {
        Wire { has_keep_alive: true, ..Wire::new(link) }
    }

    /// Decides what happens to a packet that arrives now.
    pub fn arrive(&mut self, packet: &Packet<'_>) -> Decision {
        self.link.tap.get().inspect(|tap| tap(packet.ip()));
        let (decision, passage) = self.decide(packet);
        self.link.seen.add(packet.ip(), passage);
        decision
    }

    fn decide(&mut self, packet: &Packet<'_>) -> (Decision, Passage) {
        let now = Instant::now();
        self.follow(now);
        let (state, counters) = (self.link.state.borrow(), &self.link.counters);
        if state.sender != Supply::On {
            if let Some((ports, [back, on])) = packet.ports().zip(packet.resets()) {
                if packet.tcp_flags() & RST == 0 {
                    self.sender_resets.insert(ports, back);
                }
                if self.has_keep_alive {
                    self.last_dropped.insert(ports, (false, on));
                }
            }
            return (Decision::Keep, Passage::Dropped);
        }
        let is_cut = state.cuts > 0;
        if is_cut || !state.has_power() {
            if is_cut {
                counters.dropped(1, packet.len());
            }
            if let Some(ports) = packet.ports() {
                if is_cut && self.connections.cut.insert(ports) {
                    counters.lock().connections_cut += 1;
                }
                // A mere acknowledgement is repeated when data arrives, but not the other way round.
                let (needs_answer, last) = self.last_dropped.entry(ports).or_default();
                if packet.needs_acknowledgement() || !*needs_answer {
                    (*needs_answer, *last) = (packet.needs_acknowledgement(), packet.bytes().to_vec());
                }
            }
            return (Decision::Keep, Passage::Dropped);
        }
        let flags = packet.tcp_flags();
        if flags & (SYN | ACK) == SYN {
            counters.lock().connections += 1;
        }
        if state.resets > 0
            && let Some(ports) = packet.ports()
        {
            if flags & SYN != 0 {
                self.connections.begun.insert(ports);
            } else if !self.connections.begun.contains(&ports)
                && let Some(resets) = packet.resets()
            {
                // A side that has just received something else ignores the reset. The next packet causes another one.
                if self.connections.reset.insert(ports) {
                    counters.lock().resets += 1;
                }
                return (Decision::Reset(resets), Passage::Dropped);
            }
        }
        if state.rules.is_empty() && self.waiting.is_empty() {
            return (Decision::Forward, Passage::Forwarded);
        }
        if !self.waiting.has_room() {
            // A full queue drops what arrives, which makes the sender slow down.
            counters.lock().messages_lost += 1;
            return (Decision::Keep, Passage::Lost);
        }
        let is_held = self.waiting.admit(packet.bytes(), now, &state.rules, counters);
        (Decision::Keep, if is_held { Passage::Held } else { Passage::Lost })
    }

    /// Takes out the packets that end the sockets of a sender whose power has failed, once its processes are gone.
    pub fn take_resets(&mut self) -> impl Iterator<Item = Vec<u8>> + use<> {
        let is_due = self.link.state.borrow().sender != Supply::Failing;
        let resets = if is_due { mem::take(&mut self.sender_resets) } else { BTreeMap::new() };
        resets.into_values()
    }

    /// Takes out the next waiting packet that is due.
    pub fn take_next(&mut self, now: Instant) -> Option<Vec<u8>> {
        self.follow(now);
        let (state, counters) = (self.link.state.borrow(), &self.link.counters);
        let mut message = self.waiting.take_next(now, &state.rules)?;
        counters.lock().messages_reordered += u64::from(message.is_reordered);
        counters.lock().messages_throttled += u64::from(message.is_throttled);
        if let Some(flip) = message.flip
            && let Some(mut packet) = Packet::new(&mut message.bytes)
        {
            packet.corrupt(flip);
            counters.lock().messages_corrupted += 1;
        }
        Some(message.bytes)
    }

    /// Returns when the next packet may be due, or `None` if none waits.
    pub fn next(&self) -> Option<Instant> {
        match self.waiting.is_empty() {
            _ if !self.sender_resets.is_empty() => Some(Instant::now() + LOOK_FOR_END),
            false => self.waiting.next(&self.link.state.borrow().rules),
            true if self.last_dropped.is_empty() => None,
            // The cut may be over by then.
            true => Some(Instant::now() + LOOK_AGAIN),
        }
    }

    /// Applies the changes of the link since the last packet.
    fn follow(&mut self, now: Instant) {
        let state = self.link.state.borrow();
        let (packets, bytes) = self.waiting.follow(&state);
        self.link.counters.dropped(packets, bytes);
        if state.cuts == 0 && state.has_power() {
            for (_, packet) in mem::take(&mut self.last_dropped).into_values() {
                self.waiting.admit(&packet, now, &state.rules, &self.link.counters);
            }
        }
        let connections = &mut self.connections;
        if connections.resets != state.resets {
            connections.resets = state.resets;
            connections.begun.clear();
            connections.reset.clear();
        }
        if connections.cuts_made != state.cuts_made {
            connections.cuts_made = state.cuts_made;
            connections.cut.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        history::Link,
        net::{
            LinkTable, Rule,
            switch::packet::tests::{HERE, THERE, segment},
        },
    };

    fn wire() -> (LinkTable, Vec<Link>, Wire) {
        let link = Link { from: "n1".to_owned(), to: "n2".to_owned() };
        let table = LinkTable::new([link.clone()], 1);
        let wire = Wire::new(table.iter().next().expect("a link").1.clone());
        (table, vec![link], wire)
    }

    fn arrive(wire: &mut Wire, ports: Ports, flags: u8) -> Decision {
        wire.arrive(&Packet::new(&mut segment(ports, flags, b"data")).expect("a packet"))
    }

    #[test]
    fn a_cut_drops_packets_and_counts_the_connections_that_it_hits() {
        let (table, links, mut wire) = wire();
        assert_eq!(arrive(&mut wire, [1; 2], ACK), Decision::Forward);
        table.cut(&links);
        for ports in [[1; 2], [1; 2], [2; 2]] {
            assert_eq!(arrive(&mut wire, ports, ACK), Decision::Keep);
        }
        let counters = table.counters()[&links[0]];
        assert_eq!((counters.messages_dropped, counters.bytes_dropped, counters.connections_cut), (3, 3 * 44, 2));
    }

    #[test]
    fn the_last_packet_of_a_connection_passes_as_soon_as_a_cut_is_over() {
        let (table, links, mut wire) = wire();
        table.cut(&links);
        let sent = [b"old".as_slice(), b"last", b""].map(|payload| segment([1; 2], ACK, payload));
        for mut packet in sent.clone() {
            assert_eq!(wire.arrive(&Packet::new(&mut packet).expect("a packet")), Decision::Keep);
        }
        assert_eq!(wire.take_next(Instant::now()), None);
        assert!(wire.next().is_some(), "the end of the cut must be noticed without another packet");
        table.restore(&links);
        assert_eq!(wire.take_next(Instant::now()).as_ref(), Some(&sent[1]));
        assert_eq!((wire.take_next(Instant::now()), wire.next()), (None, None));
        assert_eq!(arrive(&mut wire, [1; 2], ACK), Decision::Forward);
    }

    #[test]
    fn a_sender_without_power_is_silent_and_loses_its_sockets_after_its_processes() {
        let (_table, _, mut to_node) = wire();
        let mut to_clients = Wire::to_clients(Arc::clone(&to_node.link));
        let link = Arc::clone(&to_node.link);
        let target = |mut reset: Vec<u8>| Packet::new(&mut reset).expect("a packet").target();
        link.change(|state| state.sender = Supply::Failing);
        for wire in [&mut to_node, &mut to_clients] {
            assert_eq!(arrive(wire, [1; 2], ACK), Decision::Keep);
            assert_eq!(wire.take_resets().count(), 0);
        }
        link.change(|state| state.sender = Supply::Off);
        for wire in [&mut to_node, &mut to_clients] {
            assert_eq!(Vec::from_iter(wire.take_resets().map(target)), [HERE]);
            assert_eq!(wire.take_next(Instant::now()), None);
        }
        link.change(|state| state.sender = Supply::On);
        assert_eq!(to_node.take_next(Instant::now()), None);
        assert_eq!(to_clients.take_next(Instant::now()).map(target), Some(THERE));
    }

    #[test]
    fn a_reset_ends_the_connections_that_exist_and_no_later_one() {
        let (table, links, mut wire) = wire();
        table.reset(&links);
        assert_eq!(arrive(&mut wire, [2; 2], SYN), Decision::Forward);
        assert_eq!(arrive(&mut wire, [2; 2], ACK), Decision::Forward);
        for _ in 0..2 {
            let Decision::Reset([mut back, mut on]) = arrive(&mut wire, [1; 2], ACK) else { panic!("it goes on") };
            assert_eq!(Packet::new(&mut back).expect("a packet").target(), HERE);
            assert_eq!(Packet::new(&mut on).expect("a packet").target(), THERE);
        }
        assert_eq!(table.counters()[&links[0]].resets, 1, "both packets belong to one connection");
        table.reset(&links);
        assert!(matches!(arrive(&mut wire, [2; 2], ACK), Decision::Reset(_)));
        assert_eq!(table.counters()[&links[0]].resets, 2);
    }

    #[test]
    fn packets_wait_until_they_are_due_or_their_rule_is_removed() {
        let (table, links, mut wire) = wire();
        let delay = Duration::from_secs(3600);
        let distribution = crate::net::Distribution::Uniform;
        let rule = table.add_rule(&links, Rule::Delay { delay, jitter: Duration::ZERO, distribution });
        assert_eq!(arrive(&mut wire, [1; 2], ACK), Decision::Keep);
        let now = Instant::now();
        assert!(wire.take_next(now).is_none() && wire.next() > Some(now));
        assert_eq!(wire.take_next(now + delay), Some(segment([1; 2], ACK, b"data")));
        assert_eq!(arrive(&mut wire, [2; 2], ACK), Decision::Keep);
        table.remove_rule(rule);
        assert_eq!(arrive(&mut wire, [3; 2], ACK), Decision::Keep, "it must not overtake the one that waits");
        let now = Instant::now();
        assert_eq!(wire.take_next(now), Some(segment([2; 2], ACK, b"data")));
        assert_eq!(wire.take_next(now), Some(segment([3; 2], ACK, b"data")));
        assert_eq!((wire.next(), arrive(&mut wire, [1; 2], ACK)), (None, Decision::Forward));
    }

    #[test]
    fn a_corrupted_packet_is_counted() {
        let (table, links, mut wire) = wire();
        table.add_rule(&links, Rule::Corrupt { probability: 1.0 });
        assert_eq!(arrive(&mut wire, [1; 2], ACK), Decision::Keep);
        assert_ne!(wire.take_next(Instant::now()), Some(segment([1; 2], ACK, b"data")));
        assert_eq!(table.counters()[&links[0]].messages_corrupted, 1);
    }
}
