//! The calls that open, bind and connect sockets. The placeholder of a TCP, UDP or netlink socket is a real one that is never
//! bound. The real kernel serves Unix sockets.

use super::{argument::registers, error};
use crate::{
    kernel::{Descriptor, FileId, Kernel, Kind, Reply, Restart},
    linux::{Buffer, Pointer, ResultBuffer},
    net::{Family, Netlink, SocketId},
};
use linux_raw_sys::netlink::sockaddr_nl;
use nix::{errno::Errno, libc::*};

/// The bits of the type of a socket that are flags.
const FLAGS: i32 = SOCK_CLOEXEC | SOCK_NONBLOCK;

impl Kernel {
    pub(super) fn sys_socket(&mut self, domain: i32, kind: i32, protocol: i32) -> Reply {
        let family = match (domain, kind & !FLAGS, protocol) {
            (AF_UNIX, ..) => return self.perform(),
            (AF_INET, SOCK_STREAM, 0 | IPPROTO_TCP) | (AF_INET, SOCK_DGRAM, 0 | IPPROTO_UDP) => Family::V4,
            (AF_INET6, SOCK_STREAM, 0 | IPPROTO_TCP) | (AF_INET6, SOCK_DGRAM, 0 | IPPROTO_UDP) => Family::V6,
            (AF_NETLINK, _, NETLINK_ROUTE | NETLINK_SOCK_DIAG) => {
                Family::Netlink(Netlink { protocol, port: 0, groups: 0 })
            }
            // These are the answers to an ordinary user, from a kernel without other protocols.
            (AF_INET | AF_INET6, SOCK_RAW, _) | (AF_PACKET, ..) => return error(EPERM),
            (AF_INET | AF_INET6 | AF_NETLINK, ..) => return error(EPROTONOSUPPORT),
            _ => return error(EAFNOSUPPORT),
        };
        // Each kernel has the protocol 0 of these domains.
        let descriptor = self.execute(SYS_socket, registers![domain, kind, 0])?;
        let host = self.thread().host;
        let socket = self.network().open(host, kind & !FLAGS == SOCK_STREAM, family);
        self.own(descriptor.into(), socket)?;
        Ok(descriptor)
    }

    fn own(&mut self, descriptor: Descriptor, socket: SocketId) -> Reply<FileId> {
        let file = self.adopt(descriptor, Kind::Socket(socket))?;
        self.network().socket(socket).owner = Some(file);
        Ok(file)
    }

    /// Returns the simulated socket of a descriptor. The real kernel gets the call if it has none.
    fn find_socket(&mut self, descriptor: Descriptor) -> Reply<SocketId> {
        match self.find(descriptor)? {
            (_, Kind::Socket(socket)) => Ok(socket),
            _ => self.pass(),
        }
    }

    pub(super) fn sys_accept(
        &mut self,
        descriptor: Descriptor,
        peer: Option<Pointer<u8>>,
        length: Pointer<socklen_t>,
    ) -> Reply {
        self.sys_accept4(descriptor, peer, length, 0)
    }

    pub(super) fn sys_accept4(
        &mut self,
        descriptor: Descriptor,
        peer: Option<Pointer<u8>>,
        length: Pointer<socklen_t>,
        flags: i32,
    ) -> Reply {
        let (file, kind) = self.hold(descriptor)?;
        let reply = match kind {
            Kind::Socket(listener) if flags & !FLAGS == 0 => {
                self.take_connection(file, listener, peer.map(|start| ResultBuffer { start, length }), flags)
            }
            _ => self.perform_without_waiting(file),
        };
        self.block_if_busy(reply, file, POLLIN, true)
    }

    fn take_connection(&mut self, file: FileId, listener: SocketId, place: Option<ResultBuffer>, flags: i32) -> Reply {
        // The connection stays in the queue until no step can fail any more.
        let (socket, peer) = self.network().accept(listener, true)?;
        let family = self.network().socket(listener).family;
        if let Some(place) = place {
            self.write_peer(place, Some(peer), family)?;
        }
        let domain = if family == Family::V6 { AF_INET6 } else { AF_INET };
        let descriptor = self.execute(SYS_socket, registers![domain, SOCK_STREAM | flags, 0])?;
        let (taken, _) = self.network().accept(listener, false)?;
        assert_eq!(taken, socket, "no other thread has run in between");
        let connection = self.own(descriptor.into(), socket)?;
        self.inherit_options(file, connection);
        self.trace_open(socket);
        Ok(descriptor)
    }

    pub(super) fn sys_connect(&mut self, descriptor: Descriptor, start: Pointer<u8>, length: socklen_t) -> Reply {
        let (file, kind) = self.hold(descriptor)?;
        let Kind::Socket(socket) = kind else {
            let reply = self.perform_without_waiting(file);
            if reply == error(EAGAIN) && self.is_blocking(file) {
                self.try_later(Restart::IfAsked)?;
            }
            return reply;
        };
        let family = self.network().socket(socket).family;
        if let Family::Netlink(netlink) = family {
            self.bind_netlink(socket, netlink, 0);
            return Ok(0);
        }
        let Some(address) = self.read_address(Buffer { start, length: length as usize }, family)? else {
            self.network().disconnect(socket);
            return Ok(0);
        };
        let result = self.network().connect(socket, address);
        if result == Err(Errno::EINPROGRESS) {
            self.trace_open(socket);
        }
        match result {
            Err(Errno::EINPROGRESS | Errno::EALREADY) if self.is_blocking(file) => {
                self.block(file, POLLOUT).and(error(EINPROGRESS))
            }
            result => Ok(result.map(|()| 0)?),
        }
    }

    pub(super) fn sys_bind(&mut self, descriptor: Descriptor, start: Pointer<u8>, length: socklen_t) -> Reply {
        let socket = self.find_socket(descriptor)?;
        let buffer = Buffer { start, length: length as usize };
        match self.network().socket(socket).family {
            Family::Netlink(netlink) => {
                let address: sockaddr_nl = self.read_at_least(buffer, size_of::<sockaddr_nl>())?;
                self.bind_netlink(socket, Netlink { groups: address.nl_groups, ..netlink }, address.nl_pid);
            }
            family => {
                let address = self.read_address(buffer, family)?.ok_or(Errno::EAFNOSUPPORT)?;
                self.network().bind(socket, address)?;
            }
        }
        Ok(0)
    }

    pub(super) fn sys_listen(&mut self, descriptor: Descriptor, backlog: u32) -> Reply {
        let socket = self.find_socket(descriptor)?;
        self.network().listen(socket, backlog as usize)?;
        Ok(0)
    }

    pub(super) fn sys_shutdown(&mut self, descriptor: Descriptor, how: i32) -> Reply {
        let socket = self.find_socket(descriptor)?;
        if ![SHUT_RD, SHUT_WR, SHUT_RDWR].contains(&how) {
            return error(EINVAL);
        }
        self.network().shut_down(socket, how != SHUT_WR, how != SHUT_RD)?;
        Ok(0)
    }

    pub(super) fn sys_getsockname(
        &mut self,
        descriptor: Descriptor,
        start: Pointer<u8>,
        length: Pointer<u32>,
    ) -> Reply {
        let socket = self.find_socket(descriptor)?;
        let local = self.network().socket(socket).local;
        let family = self.network().socket(socket).family;
        self.write_own_address(ResultBuffer { start, length }, local, family)?;
        Ok(0)
    }

    pub(super) fn sys_getpeername(
        &mut self,
        descriptor: Descriptor,
        start: Pointer<u8>,
        length: Pointer<u32>,
    ) -> Reply {
        let socket = self.find_socket(descriptor)?;
        let peer = self.network().socket(socket).peer()?;
        let family = self.network().socket(socket).family;
        self.write_peer(ResultBuffer { start, length }, Some(peer), family)?;
        Ok(0)
    }
}
