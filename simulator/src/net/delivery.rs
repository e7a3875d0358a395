//! The way of a packet from one socket to another.

use super::{
    DATAGRAM_BUFFER_BYTES, DEVICE, Event, HostId, LOOPBACK, Network, SocketId,
    socket::{Socket, State},
};
use crate::{
    clock::{MICROSECOND, NEVER},
    tcp::{ACK, Connection, Header, Packet, Phase, RST, SYN},
    timeline::FlowId,
};
use nix::{
    errno::Errno,
    libc::{POLLERR, POLLIN},
};
use rand::RngExt;
use std::{mem, net::SocketAddr, ops::Range};

/// The time of a packet between two hosts, as in one data centre.
const LATENCY: Range<i64> = 30 * MICROSECOND..300 * MICROSECOND;
/// The least part of a buffer that a datagram takes besides its data.
const DATAGRAM_OVERHEAD: usize = 576;
/// A device that has so many unread packets drops further ones.
const UNREAD_MAX: usize = 4096;

impl Network {
    /// Returns the ends of a connection that is not held yet, unless the host `outside` has opened it.
    pub fn way_to_peer(&self, id: SocketId, outside: HostId) -> Option<[SocketAddr; 2]> {
        let socket = self.sockets.get(&id).filter(|socket| socket.is_stream())?;
        let ends @ [local, peer] = [socket.local, socket.peer().ok()?];
        let is_opener = self.hosts[socket.host].ports.get(&local.port()).is_some_and(|bound| bound.contains(&id));
        let is_among_others =
            self.hosts.iter().position(|host| host.address() == Some(peer.ip())).is_some_and(|host| host != outside);
        ((is_opener || is_among_others) && !self.is_held(ends)).then_some(ends)
    }

    pub fn hold(&mut self, ends: [SocketAddr; 2]) {
        self.held.entry(ends).or_default();
    }

    pub fn release(&mut self, ends: [SocketAddr; 2]) {
        self.held.remove(&ends).into_iter().flatten().for_each(|(from, packet)| self.forward(from, packet));
    }

    pub fn is_held(&self, ends: [SocketAddr; 2]) -> bool {
        self.held.contains_key(&ends)
    }

    /// Lets all packets between these ends arrive now and in their order, also those that are on their way.
    pub fn release_at_once(&mut self, ends: [SocketAddr; 2]) {
        self.release(ends);
        let is_meant = |event: &Event| matches!(event, Event::Passage(_, packet) if [packet.from, packet.to] == ends);
        for (_, event) in Vec::from_iter(self.events.extract_if(.., |_, event| is_meant(event))) {
            self.schedule(self.now, event);
        }
    }

    /// Drops the held packets of a socket, and resets its connection at both ends, as a firewall or a proxy can.
    pub fn break_held(&mut self, id: SocketId, ends: [SocketAddr; 2]) {
        self.held.remove(&ends);
        self.drive(id, |connection| connection.abort(Some(Errno::ECONNRESET)));
    }

    pub(super) fn transmit(&mut self, from: HostId, packet: Packet) {
        if let Some(captured) = &mut self.captured {
            let mut copy = packet.clone();
            // Without aliases, both directions of a connection have the same addresses.
            if let Some(way) = self.hosts[from].direct.get(&packet.to.ip()) {
                copy.to.set_ip(way.ends[1].into());
            }
            captured.push((self.now, copy.into_capture()));
        }
        self.forward(from, packet);
    }

    fn forward(&mut self, from: HostId, packet: Packet) {
        if let Some(waiting) = self.held.get_mut(&[packet.from, packet.to]) {
            return waiting.push((from, packet));
        }
        let host = &mut self.hosts[from];
        let ip = packet.to.ip();
        host.traffic_with(ip).sent.add(packet.length());
        host.traffic_like(&packet).sent.add(packet.length());
        if host.owns(ip) {
            return self.schedule(self.now, Event::Arrival(from, packet));
        }
        let busy_until = host.busy_until.entry(ip).or_default();
        let time = (self.now + self.rng.random_range(LATENCY)).max(*busy_until);
        *busy_until = time;
        self.schedule(time, Event::Passage(from, packet));
    }

    pub(super) fn pass(&mut self, from: HostId, mut packet: Packet) {
        let host = &mut self.hosts[from];
        let only_acknowledges = packet.data.is_empty() && packet.header.is_some_and(|header| header.flags == ACK);
        if let Some(&way) = host.direct.get(&packet.to.ip()).filter(|way| way.takes_all || only_acknowledges) {
            packet.from.set_ip(way.ends[0].into());
            packet.to.set_ip(way.ends[1].into());
            self.arrive(way.host, packet);
        } else if let Some((_, owner)) = host.device.filter(|_| host.outbox.len() < UNREAD_MAX) {
            host.outbox.push_back(packet.encode());
            self.news.push((owner, POLLIN));
        }
    }

    /// Takes a packet that was written to the device of a host.
    pub fn inject(&mut self, host: HostId, bytes: &[u8]) {
        match Packet::decode(bytes) {
            Some(packet) => self.arrive(host, packet),
            None => self.hosts[host].checksum_errors += 1,
        }
    }

    pub(super) fn arrive(&mut self, host: HostId, packet: Packet) {
        self.hosts[host].traffic_with(packet.from.ip()).received.add(packet.length());
        self.hosts[host].traffic_like(&packet).received.add(packet.length());
        let Some(header) = packet.header else { return self.deliver_datagram(host, &packet) };
        let Packet { from, to, data, .. } = packet;
        let now = self.now;
        if let Some(&id) = self.hosts[host].connections.get(&[to, from]) {
            self.drive(id, |connection| connection.receive(header, data, now));
            return;
        }
        let listeners = self.receivers(host, to, &|socket| matches!(socket.state, State::Listening { .. }));
        if header.flags == SYN && !listeners.is_empty() {
            self.admit(listeners[usize::from(from.port()) % listeners.len()], [to, from], header);
        } else if !header.has(RST) {
            let sequence = header.acknowledged;
            let acknowledged = header.sequence.wrapping_add(1);
            let header = Some(Header { flags: RST | ACK, sequence, acknowledged, window: 0 });
            self.transmit(host, Packet { from: to, to: from, header, data: Vec::new() });
        }
    }

    fn receivers(&self, host: HostId, to: SocketAddr, is_fit: &dyn Fn(&Socket) -> bool) -> Vec<SocketId> {
        let bound = self.hosts[host].ports.get(&to.port()).into_iter().flatten().copied();
        let interface = if to.ip().is_loopback() { LOOPBACK } else { DEVICE };
        let is_reached =
            |socket: &Socket| socket.covers(to.ip()) && socket.options.interface.is_none_or(|only| only == interface);
        bound.filter(|id| is_reached(&self.sockets[id]) && is_fit(&self.sockets[id])).collect()
    }

    /// Answers a SYN, unless the listener's queue is full.
    fn admit(&mut self, listener: SocketId, ends @ [local, peer]: [SocketAddr; 2], syn: Header) {
        let Socket { host, family, ref options, ref state, .. } = self.sockets[&listener];
        if matches!(state, State::Listening { backlog, queue } if queue.len() > *backlog) {
            return;
        }
        let options = options.clone();
        let connection = Connection::open(self.rng.random(), Some(syn), self.now);
        let id = self.open(host, true, family);
        let socket = self.socket(id);
        socket.local = local;
        socket.peer = Some(peer);
        socket.flow = Some(FlowId::Stream { port: peer.port(), sequence: syn.sequence, is_from_opener: false });
        socket.options = options;
        socket.listener = Some(listener);
        socket.state = State::Connected(Box::new(connection));
        self.hosts[host].connections.insert(ends, id);
        self.drive(id, |_| ());
    }

    fn deliver_datagram(&mut self, host: HostId, &Packet { from, to, ref data, .. }: &Packet) {
        let is_fit = |socket: &Socket| !socket.is_stream() && socket.peer.is_none_or(|peer| peer == from);
        let mut receivers = self.receivers(host, to, &is_fit);
        if to.ip().is_multicast() {
            receivers.retain(|id| self.sockets[id].options.groups.contains(&to.ip()));
        } else if !self.hosts[host].is_broadcast(to.ip()) {
            let closeness = |id: &SocketId| (self.sockets[id].peer.is_some(), self.sockets[id].local == to);
            receivers = receivers.into_iter().max_by_key(closeness).into_iter().collect();
            if receivers.is_empty() && self.hosts[host].owns(from.ip()) {
                for sender in self.receivers(host, from, &|socket| !socket.is_stream() && socket.peer == Some(to)) {
                    self.socket(sender).error = Some(Errno::ECONNREFUSED);
                    self.announce(sender, POLLERR);
                }
            }
        }
        for id in receivers {
            if let Socket { state: State::Datagrams(queue), options, .. } = self.socket(id)
                && queue.iter().map(|(_, data)| DATAGRAM_OVERHEAD + data.len()).sum::<usize>()
                    < options.receive_bytes.unwrap_or(DATAGRAM_BUFFER_BYTES)
            {
                queue.push_back((from, data.clone()));
                self.announce(id, POLLIN);
            }
        }
    }

    pub(super) fn announce(&mut self, id: SocketId, events: i16) {
        self.news.extend(self.sockets[&id].owner.filter(|_| events != 0).map(|owner| (owner, events)));
    }

    pub(super) fn expire(&mut self, id: SocketId, time: i64) {
        if let Some(socket) = self.sockets.get_mut(&id).filter(|socket| socket.timer == time) {
            socket.timer = NEVER;
            let timeouts = socket.options.timeouts();
            let now = self.now;
            self.drive(id, |connection| connection.expire(timeouts, now));
        }
    }

    /// Changes the connection of a socket, and carries out all that follows. Returns `None` if it has none.
    pub(super) fn drive<T>(&mut self, id: SocketId, change: impl FnOnce(&mut Connection) -> T) -> Option<T> {
        let socket = self.socket(id);
        let before = (socket.events(), socket.unread());
        let State::Connected(connection) = &mut socket.state else { return None };
        let result = change(connection);
        self.splice(id);
        self.follow(id, before);
        Some(result)
    }

    fn follow(&mut self, id: SocketId, (events, unread): (i16, usize)) {
        let socket = self.socket(id);
        let news = socket.events() & !events | if socket.unread() > unread { POLLIN } else { 0 };
        let (State::Connected(connection), Some(to)) = (&mut socket.state, socket.peer) else { return };
        let output = mem::take(&mut connection.output);
        let due = connection.due(socket.options.timeouts());
        let phase = connection.phase;
        let listener = socket.listener.take_if(|_| phase == Phase::Open);
        let is_unowned = connection.is_orphan || socket.listener.is_some();
        let Socket { host, local: from, .. } = *socket;
        // A timer that comes too early does no harm, so most changes need no new one.
        if due < socket.timer {
            socket.timer = due;
            self.schedule(due, Event::Timer(id));
        }
        for (header, data) in output {
            self.transmit(host, Packet { from, to, header: Some(header), data });
        }
        self.announce(id, news);
        if let Some(listener) = listener {
            match self.sockets.get_mut(&listener).map(|socket| &mut socket.state) {
                Some(State::Listening { queue, .. }) => queue.push_back(id),
                _ => return self.reset(id),
            }
            self.announce(listener, POLLIN);
        }
        if phase == Phase::Closed {
            if self.hosts[host].connections.get(&[from, to]) == Some(&id) {
                self.hosts[host].connections.remove(&[from, to]);
            }
            if is_unowned {
                self.sockets.remove(&id);
            }
        }
    }

    /// Ends a connection that no program has accepted.
    pub(super) fn reset(&mut self, id: SocketId) {
        self.drive(id, |connection| connection.close(true, 0));
    }
}
