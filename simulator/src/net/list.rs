//! The sockets of a host, as tools list them.

use super::{
    Family, HostId, Network,
    socket::{Socket, State},
};
use crate::tcp::Phase;
use std::net::SocketAddr;

/// The states of RFC 9293, with Linux's numbers. Linux gives a datagram socket one of them, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TcpState {
    Established = 1,
    SynSent = 2,
    SynReceived = 3,
    FinWait1 = 4,
    FinWait2 = 5,
    Closed = 7,
    CloseWait = 8,
    LastAck = 9,
    Listen = 10,
}

pub struct Listed {
    pub local: SocketAddr,
    pub peer: Option<SocketAddr>,
    pub state: TcpState,
    pub unacknowledged: usize,
    /// The bytes that can be read, or the connections that can be accepted.
    pub unread: usize,
    /// Only a listener has one.
    pub backlog: Option<usize>,
    pub owner: Option<u64>,
}

/// The numbers that stat(2) shows for the file of a socket.
pub struct Identity {
    pub user: u32,
    pub inode: u64,
}

impl Socket {
    pub fn tcp_state(&self) -> TcpState {
        match &self.state {
            State::Datagrams(_) if self.peer.is_some() => TcpState::Established,
            State::Unconnected | State::Datagrams(_) => TcpState::Closed,
            State::Listening { .. } => TcpState::Listen,
            State::Connected(connection) => match connection.phase {
                Phase::SynSent => TcpState::SynSent,
                Phase::SynReceived => TcpState::SynReceived,
                Phase::Closed => TcpState::Closed,
                Phase::Open if connection.has_fin && connection.is_write_shut => TcpState::LastAck,
                Phase::Open if connection.has_fin => TcpState::CloseWait,
                Phase::Open if connection.is_fin_acknowledged => TcpState::FinWait2,
                Phase::Open if connection.is_write_shut => TcpState::FinWait1,
                Phase::Open => TcpState::Established,
            },
        }
    }

    fn listed(&self) -> Listed {
        Listed {
            local: self.local,
            peer: self.peer,
            state: self.tcp_state(),
            unacknowledged: self.unacknowledged(),
            unread: if let State::Listening { queue, .. } = &self.state { queue.len() } else { self.unread() },
            backlog: if let State::Listening { backlog, .. } = self.state { Some(backlog) } else { None },
            owner: self.owner,
        }
    }
}

impl Network {
    /// Returns the TCP sockets that listen or have a connection, or the UDP sockets that are bound. The oldest comes first.
    pub fn list(&self, host: HostId, family: Family, is_stream: bool) -> Vec<Listed> {
        let is_in_use =
            |socket: &Socket| if is_stream { socket.tcp_state() != TcpState::Closed } else { socket.local.port() != 0 };
        let sockets = self.sockets_of(host).filter(|socket| socket.family == family && socket.is_stream() == is_stream);
        sockets.filter(|socket| is_in_use(socket)).map(Socket::listed).collect()
    }

    /// Returns all sockets of a host. The oldest comes first.
    pub fn sockets_of(&self, host: HostId) -> impl Iterator<Item = &Socket> {
        let mut sockets = Vec::from_iter(self.sockets.iter().filter(|(_, socket)| socket.host == host));
        sockets.sort_by_key(|(id, _)| **id);
        sockets.into_iter().map(|(_, socket)| socket)
    }
}
