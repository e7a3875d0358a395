//! The operations of a program on its sockets, with the errors of Linux. None of them waits.

use super::{Event, HostId, Interface, Joint, Netlink, Network, SocketId};
use crate::{
    clock::NEVER,
    tcp::{Connection, KeepAlive, Packet, Phase, Timeouts},
    timeline::FlowId,
};
use nix::{
    errno::Errno::{self, *},
    libc::{POLLERR, POLLHUP, POLLIN, POLLOUT, POLLRDHUP},
};
use rand::RngExt;
use std::{
    collections::VecDeque,
    mem,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    ops::Range,
};

pub const EPHEMERAL_PORTS: Range<u16> = 32768..61000;
const DATAGRAM_BYTES_MAX: usize = 65507;
pub const BACKLOG_MAX: usize = 4096;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    V4,
    V6,
    /// A socket for datagrams from the kernel. It has no IP address.
    Netlink(Netlink),
}

impl Family {
    pub fn unspecified(self) -> IpAddr {
        if self == Family::V6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }
    }
}

pub struct Socket {
    /// The number under which [`Network::news`] reports the socket.
    pub owner: Option<u64>,
    pub family: Family,
    /// The port is 0 until the socket is bound. An address of IPv4 is never in its form for IPv6.
    pub local: SocketAddr,
    /// The local address without a connection.
    bound: IpAddr,
    pub options: Options,
    pub(super) peer: Option<SocketAddr>,
    pub host: HostId,
    pub(super) state: State,
    /// The error of a datagram socket, and whether it is shut down for reading.
    pub(super) error: Option<Errno>,
    is_shut: bool,
    /// The socket that will get this connection when it is established.
    pub(super) listener: Option<SocketId>,
    /// The time of the next timer.
    pub(super) timer: i64,
    pub(super) joint: Option<Joint>,
    /// The direction of its connection in which it sends.
    pub(super) flow: Option<FlowId>,
}

/// The options that change the behaviour of a socket here.
#[derive(Clone, Default)]
pub struct Options {
    pub reuses_address: bool,
    pub reuses_port: bool,
    pub is_v6_only: bool,
    pub may_broadcast: bool,
    pub resets_on_close: bool,
    pub skips_own_host: bool,
    pub keep_alive: Option<KeepAlive>,
    /// In ns.
    pub user_timeout: Option<i64>,
    pub receive_bytes: Option<usize>,
    pub send_bytes: Option<usize>,
    pub groups: Vec<IpAddr>,
    /// The only interface from which the socket takes datagrams and connections.
    pub interface: Option<Interface>,
}

impl Options {
    pub(super) fn timeouts(&self) -> Timeouts {
        Timeouts { keep_alive: self.keep_alive, user_timeout: self.user_timeout }
    }
}

pub(super) enum State {
    Unconnected,
    Listening { backlog: usize, queue: VecDeque<SocketId> },
    Connected(Box<Connection>),
    Datagrams(VecDeque<(SocketAddr, Vec<u8>)>),
}

impl Socket {
    pub fn is_stream(&self) -> bool {
        !matches!(self.state, State::Datagrams(_))
    }

    pub fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening { .. })
    }

    pub(super) fn covers(&self, ip: IpAddr) -> bool {
        let own = self.local.ip();
        own == ip || own.is_unspecified() && if ip.is_ipv6() { own.is_ipv6() } else { !self.options.is_v6_only }
    }

    /// Returns the events of poll(2).
    pub fn events(&self) -> i16 {
        let when = |holds: bool, events| if holds { events } else { 0 };
        match &self.state {
            State::Unconnected => POLLOUT | POLLHUP,
            State::Listening { queue, .. } => when(!queue.is_empty(), POLLIN),
            State::Datagrams(queue) => {
                POLLOUT | when(!queue.is_empty() || self.is_shut, POLLIN) | when(self.error.is_some(), POLLERR)
            }
            State::Connected(connection) => {
                when(!connection.incoming.is_empty(), POLLIN)
                    | when(connection.is_read_shut, POLLIN | POLLRDHUP)
                    | when(connection.is_writable(), POLLOUT)
                    | when(connection.is_read_shut && connection.is_write_shut, POLLHUP)
                    | when(connection.error.is_some(), POLLERR)
            }
        }
    }

    /// Returns how many bytes the next read can return.
    pub fn unread(&self) -> usize {
        match &self.state {
            State::Connected(connection) => connection.incoming.len(),
            State::Datagrams(queue) => queue.front().map_or(0, |(_, data)| data.len()),
            _ => 0,
        }
    }

    pub fn unacknowledged(&self) -> usize {
        if let State::Connected(connection) = &self.state { connection.outgoing.len() } else { 0 }
    }

    pub fn take_error(&mut self) -> Option<Errno> {
        if let State::Connected(connection) = &mut self.state { connection.error.take() } else { self.error.take() }
    }

    pub fn peer(&self) -> Result<SocketAddr, Errno> {
        let is_down = matches!(&self.state, State::Connected(connection) if connection.phase != Phase::Open);
        self.peer.filter(|_| !is_down).ok_or(ENOTCONN)
    }

    /// Returns how many of so many bytes can be sent now.
    pub fn room(&mut self, wanted: usize) -> Result<usize, Errno> {
        self.take_error().map_or(Ok(()), Err)?;
        match &self.state {
            State::Datagrams(_) if wanted > DATAGRAM_BYTES_MAX => Err(EMSGSIZE),
            State::Datagrams(_) => Ok(wanted),
            State::Connected(connection) if connection.is_write_shut => Err(EPIPE),
            State::Connected(connection) if connection.is_opening() || connection.room() == 0 => Err(EAGAIN),
            State::Connected(connection) => Ok(connection.room().min(wanted)),
            _ => Err(EPIPE),
        }
    }
}

impl Network {
    pub fn open(&mut self, host: HostId, is_stream: bool, family: Family) -> SocketId {
        let socket = Socket {
            owner: None,
            family,
            local: SocketAddr::new(family.unspecified(), 0),
            bound: family.unspecified(),
            options: Options::default(),
            peer: None,
            host,
            state: if is_stream { State::Unconnected } else { State::Datagrams(VecDeque::new()) },
            error: None,
            is_shut: false,
            listener: None,
            timer: NEVER,
            joint: None,
            flow: None,
        };
        self.serial += 1;
        self.sockets.insert(self.serial, socket);
        self.serial
    }

    pub fn set_options(&mut self, id: SocketId, options: Options) {
        self.socket(id).options = options;
        self.drive(id, |_| ());
    }

    pub fn bind(&mut self, id: SocketId, address: SocketAddr) -> Result<(), Errno> {
        let Socket { host, local: unbound, .. } = self.sockets[&id];
        let ip = address.ip();
        if !ip.is_unspecified() && !self.hosts[host].owns(ip) && !self.hosts[host].is_group(ip) {
            return Err(EADDRNOTAVAIL);
        } else if unbound.port() != 0 {
            return Err(EINVAL);
        }
        let port = if address.port() == 0 { self.free_port(host)? } else { address.port() };
        self.socket(id).local = (ip, port).into();
        self.check_port(id).inspect_err(|_| self.socket(id).local = unbound)?;
        self.socket(id).bound = ip;
        self.hosts[host].ports.entry(port).or_default().push(id);
        Ok(())
    }

    fn free_port(&mut self, host: HostId) -> Result<u16, Errno> {
        let host = &mut self.hosts[host];
        let mut ports = EPHEMERAL_PORTS.map(|_| {
            host.ports_drawn += 1;
            EPHEMERAL_PORTS.start + (host.ports_drawn as usize % EPHEMERAL_PORTS.len()) as u16
        });
        ports.find(|port| !host.ports.contains_key(port)).ok_or(EADDRINUSE)
    }

    fn check_port(&self, id: SocketId) -> Result<(), Errno> {
        let socket = &self.sockets[&id];
        let bound = self.hosts[socket.host].ports.get(&socket.local.port()).into_iter().flatten();
        let is_rival = |other: &Socket| {
            let shares = socket.options.reuses_port && other.options.reuses_port
                || socket.options.reuses_address && other.options.reuses_address && !other.is_listening();
            let overlaps = socket.covers(other.local.ip()) || other.covers(socket.local.ip());
            other.is_stream() == socket.is_stream() && overlaps && !shares
        };
        if bound.filter(|other| **other != id).any(|other| is_rival(&self.sockets[other])) {
            Err(EADDRINUSE)
        } else {
            Ok(())
        }
    }

    fn bind_anywhere(&mut self, id: SocketId) -> Result<(), Errno> {
        let local = self.socket(id).local;
        if local.port() == 0 { self.bind(id, local) } else { Ok(()) }
    }

    pub fn listen(&mut self, id: SocketId, most: usize) -> Result<(), Errno> {
        match &mut self.socket(id).state {
            State::Datagrams(_) => return Err(EOPNOTSUPP),
            State::Connected(_) => return Err(EINVAL),
            State::Listening { backlog, .. } => *backlog = most.min(BACKLOG_MAX),
            State::Unconnected => {
                self.bind_anywhere(id)?;
                self.check_port(id)?;
                self.socket(id).state = State::Listening { backlog: most.min(BACKLOG_MAX), queue: VecDeque::new() };
            }
        }
        Ok(())
    }

    /// Returns the next connection of a listener, with the address of its peer.
    pub fn accept(&mut self, id: SocketId, is_peek: bool) -> Result<(SocketId, SocketAddr), Errno> {
        let next = match &mut self.socket(id).state {
            State::Listening { queue, .. } if is_peek => queue.front().copied(),
            State::Listening { queue, .. } => queue.pop_front(),
            State::Datagrams(_) => return Err(EOPNOTSUPP),
            _ => return Err(EINVAL),
        };
        next.and_then(|next| Some((next, self.socket(next).peer?))).ok_or(EAGAIN)
    }

    /// Returns the addresses of a packet from this socket.
    fn route(&mut self, id: SocketId, mut to: SocketAddr) -> Result<[SocketAddr; 2], Errno> {
        let socket = &self.sockets[&id];
        let host = &self.hosts[socket.host];
        let bound = Some(socket.local.ip()).filter(|ip| !ip.is_unspecified());
        if to.ip().is_unspecified() {
            to.set_ip(bound.unwrap_or(if to.is_ipv6() {
                Ipv6Addr::LOCALHOST.into()
            } else {
                Ipv4Addr::LOCALHOST.into()
            }));
        }
        let is_barred = to.is_ipv4() && socket.options.is_v6_only || socket.is_stream() && host.is_group(to.ip());
        let usual = host.source_for(to.ip()).filter(|_| !is_barred).ok_or(ENETUNREACH)?;
        let source = bound.filter(|ip| host.owns(*ip)).unwrap_or(usual);
        if source.is_ipv4() != to.is_ipv4() {
            return Err(ENETUNREACH);
        } else if source.is_loopback() && !host.owns(to.ip()) {
            return Err(EINVAL);
        } else if host.is_broadcast(to.ip()) && !socket.options.may_broadcast {
            return Err(EACCES);
        }
        self.bind_anywhere(id)?;
        Ok([(source, self.socket(id).local.port()).into(), to])
    }

    /// Begins to connect, or returns the result of that.
    pub fn connect(&mut self, id: SocketId, to: SocketAddr) -> Result<(), Errno> {
        match &mut self.socket(id).state {
            State::Listening { .. } => return Err(EISCONN),
            State::Connected(connection) if connection.is_reported => return Err(EISCONN),
            State::Connected(connection) if connection.is_opening() => return Err(EALREADY),
            State::Connected(connection) if connection.was_open => {
                connection.is_reported = true;
                return Ok(());
            }
            State::Connected(connection) => {
                let error = connection.error.unwrap_or(ECONNABORTED);
                self.disconnect(id);
                return Err(error);
            }
            State::Unconnected | State::Datagrams(_) => {}
        }
        let ends @ [local, peer] = self.route(id, to)?;
        let host = self.socket(id).host;
        if self.socket(id).is_stream() && (local == peer || self.hosts[host].connections.contains_key(&ends)) {
            return Err(if local == peer { ECONNREFUSED } else { EADDRNOTAVAIL });
        }
        let socket = self.socket(id);
        socket.local = local;
        socket.peer = Some(peer);
        if !socket.is_stream() {
            return Ok(());
        }
        let sequence = self.rng.random();
        self.socket(id).flow = Some(FlowId::Stream { port: local.port(), sequence, is_from_opener: true });
        self.socket(id).state = State::Connected(Box::new(Connection::open(sequence, None, self.now)));
        self.hosts[host].connections.insert(ends, id);
        self.drive(id, |_| ());
        Err(EINPROGRESS)
    }

    /// Ends the connection of a socket, or its listening.
    pub fn disconnect(&mut self, id: SocketId) {
        self.drive(id, |connection| connection.abort(None));
        let socket = self.socket(id);
        socket.peer = None;
        socket.local.set_ip(socket.bound);
        if socket.is_stream()
            && let State::Listening { queue, .. } = mem::replace(&mut socket.state, State::Unconnected)
        {
            queue.into_iter().for_each(|waiting| self.reset(waiting));
            self.announce(id, POLLHUP);
        }
    }

    /// Sends bytes for which the socket has [room](Socket::room).
    pub fn send(&mut self, id: SocketId, data: Vec<u8>, to: Option<SocketAddr>) -> Result<(), Errno> {
        let now = self.now;
        if self.drive(id, |connection| connection.write(&data, now)).is_some() {
            return Ok(());
        }
        let to = to.or(self.socket(id).peer).ok_or(EDESTADDRREQ)?;
        let [from, to] = self.route(id, Some(to).filter(|to| to.port() != 0).ok_or(EINVAL)?)?;
        let packet = Packet { from, to, header: None, data };
        let host = self.socket(id).host;
        if self.hosts[host].is_broadcast(to.ip()) || to.ip().is_multicast() && !self.socket(id).options.skips_own_host {
            self.schedule(now, Event::Arrival(host, packet.clone()));
        }
        self.transmit(host, packet);
        Ok(())
    }

    /// Gives a netlink socket the answers to a request.
    pub fn send_from_kernel(&mut self, id: SocketId, answers: Vec<Vec<u8>>) {
        let local = self.socket(id).local;
        let State::Datagrams(queue) = &mut self.socket(id).state else { unreachable!("netlink has no streams") };
        queue.extend(answers.into_iter().map(|answer| (local, answer)));
        self.announce(id, POLLIN);
    }

    /// Returns at most so many bytes of a stream, or a whole datagram with its sender.
    pub fn receive(
        &mut self,
        id: SocketId,
        most: usize,
        is_peek: bool,
    ) -> Result<(Vec<u8>, Option<SocketAddr>), Errno> {
        if let Some(bytes) = self.drive(id, |connection| connection.read(most, is_peek)) {
            return Ok((bytes?, None));
        }
        let socket = self.socket(id);
        socket.error.take().map_or(Ok(()), Err)?;
        let State::Datagrams(queue) = &mut socket.state else { return Err(ENOTCONN) };
        match if is_peek { queue.front().cloned() } else { queue.pop_front() } {
            Some((from, data)) => Ok((data, Some(from))),
            None if socket.is_shut => Ok((Vec::new(), None)),
            None => Err(EAGAIN),
        }
    }

    pub fn shut_down(&mut self, id: SocketId, reading: bool, writing: bool) -> Result<(), Errno> {
        let now = self.now;
        let socket = self.socket(id);
        match socket.state {
            State::Listening { .. } if reading => self.disconnect(id),
            State::Listening { .. } => {}
            State::Datagrams(_) => {
                socket.is_shut |= reading;
                self.announce(id, POLLIN);
                self.socket(id).peer()?;
            }
            State::Connected(ref connection) if connection.is_opening() => {
                self.drive(id, |connection| connection.abort(Some(ECONNRESET)));
            }
            _ => {
                socket.peer()?;
                self.drive(id, |connection| {
                    connection.is_read_shut |= reading;
                    if writing {
                        connection.shut_write(now);
                    }
                });
            }
        }
        Ok(())
    }

    pub fn close(&mut self, id: SocketId) {
        let now = self.now;
        let socket = self.socket(id);
        let host = socket.host;
        let port = socket.local.port();
        let resets = socket.options.resets_on_close;
        socket.owner = None;
        socket.joint = None;
        if let Some(bound) = self.hosts[host].ports.get_mut(&port) {
            bound.retain(|other| *other != id);
            if bound.is_empty() {
                self.hosts[host].ports.remove(&port);
            }
        }
        if self.drive(id, |connection| connection.close(resets, now)).is_none() {
            self.disconnect(id);
            self.sockets.remove(&id);
        }
    }
}
