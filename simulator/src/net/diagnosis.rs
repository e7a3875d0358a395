//! Answers the requests of sock_diag(7) for lists of TCP and UDP sockets.
//!
//! Other questions get the answer of a kernel without their module. Tools then read `/proc/net`.

use super::{
    Family, Identity, Listed,
    netlink::{Answer, Message, Refused, Request},
};
use crate::linux::Plain;
use nix::{errno::Errno, libc::*};
use std::net::{IpAddr, SocketAddr};

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const SOCK_DESTROY: u16 = 21;

/// The question of a `struct inet_diag_req_v2`. Its filters for addresses are ignored, because ss(8) applies them again.
pub struct SocketQuery {
    pub family: Family,
    pub is_stream: bool,
    /// A bit for each wanted state.
    states: u32,
}

impl SocketQuery {
    pub fn of(request: &Request) -> Result<Result<SocketQuery, Errno>, Refused> {
        match request.header.nlmsg_type {
            SOCK_DESTROY => Err(Refused::Destruction),
            SOCK_DIAG_BY_FAMILY if request.is_dump() => Ok(SocketQuery::parse(request.body).ok_or(Errno::ENOENT)),
            _ => Ok(Err(Errno::ENOENT)),
        }
    }

    fn parse(body: &[u8]) -> Option<SocketQuery> {
        let [family, protocol, _extensions, _padding, rest @ ..] = body else { return None };
        let family = match i32::from(*family) {
            AF_INET => Family::V4,
            AF_INET6 => Family::V6,
            _ => return None,
        };
        let is_stream = match i32::from(*protocol) {
            IPPROTO_TCP => true,
            IPPROTO_UDP => false,
            _ => return None,
        };
        Some(SocketQuery { family, is_stream, states: u32::from_prefix(rest)? })
    }

    pub fn answer(&self, sockets: Vec<Listed>, mut identify: impl FnMut(Option<u64>) -> Identity) -> Answer {
        let wanted = sockets.iter().filter(|socket| self.states & (1 << socket.state as u32) != 0);
        Ok(wanted.map(|socket| self.describe(socket, identify(socket.owner))).collect())
    }

    /// Returns a `struct inet_diag_msg`, without a timer, an interface and a cookie.
    fn describe(&self, socket: &Listed, Identity { user, inode }: Identity) -> Message {
        let domain = if self.family == Family::V6 { AF_INET6 } else { AF_INET };
        let ends = [socket.local, socket.peer.unwrap_or(SocketAddr::new(self.family.unspecified(), 0))];
        let mut body = vec![domain as u8, socket.state as u8, 0, 0];
        body.extend(ends.iter().flat_map(|end| end.port().to_be_bytes()));
        body.extend(ends.iter().flat_map(|end| self.encode(end.ip())));
        body.extend([0; 16]);
        let send_queue = socket.backlog.unwrap_or(socket.unacknowledged);
        body.extend([socket.unread as u32, send_queue as u32, user, inode as u32].map(u32::to_ne_bytes).concat());
        Message { kind: SOCK_DIAG_BY_FAMILY, body }
    }

    fn encode(&self, ip: IpAddr) -> [u8; 16] {
        match ip {
            IpAddr::V6(ip) => ip.octets(),
            IpAddr::V4(ip) if self.family == Family::V6 => ip.to_ipv6_mapped().octets(),
            IpAddr::V4(ip) => (u128::from(ip.to_bits()) << 96).to_be_bytes(),
        }
    }
}
