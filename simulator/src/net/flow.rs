//! Describes sockets for the timeline.

use super::{Family, Network, SocketId, socket::State};
use crate::{
    tcp::Phase,
    timeline::{Flow, FlowId},
};
use std::net::SocketAddr;

impl Network {
    /// Returns the flow on which a socket sends. A datagram may name its peer.
    pub fn flow(&self, id: SocketId, peer: Option<SocketAddr>) -> Option<Flow> {
        let socket = self.sockets.get(&id).filter(|socket| !matches!(socket.family, Family::Netlink(_)))?;
        let to = peer.or(socket.peer)?;
        let mut from = socket.local;
        if socket.is_stream() {
            return Some(Flow { id: socket.flow?, from, to });
        }
        if from.ip().is_unspecified() {
            from.set_ip(self.hosts[socket.host].source_for(to.ip())?);
        }
        Some(Flow::of_datagrams(from, to))
    }

    /// Returns whether a socket takes its connection for open, although the other side has closed or lost it.
    pub fn is_forgotten(&self, id: SocketId) -> bool {
        let socket = &self.sockets[&id];
        let mut peers = self.sockets.values().filter(|other| other.flow == socket.flow.map(FlowId::reversed));
        matches!(&socket.state, State::Connected(own) if own.phase == Phase::Open && !own.is_read_shut)
            && !peers.any(|it| matches!(&it.state, State::Connected(it) if it.phase != Phase::Closed && !it.is_orphan))
    }
}
