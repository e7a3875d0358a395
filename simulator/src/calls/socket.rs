//! The calls that open, bind and connect sockets. The placeholder of a TCP or UDP socket is a real one that is never bound.

use super::{error, has};
use crate::{
    kernel::{FileId, Kernel, Kind, Reply, Restart, Stop},
    net::SocketId,
};
use nix::{errno::Errno, libc::*};

impl Kernel {
    pub(super) fn socket(&mut self, family: i32, kind: i32) -> Reply {
        let is_stream = match (family, kind & 0xf, self.call.arguments[2] as i32) {
            (AF_UNIX | AF_NETLINK, ..) => return Err(Stop::Pass),
            (AF_INET | AF_INET6, SOCK_STREAM, 0 | IPPROTO_TCP) => true,
            (AF_INET | AF_INET6, SOCK_DGRAM, 0 | IPPROTO_UDP) => false,
            // These are the answers to an ordinary user, from a kernel without other protocols.
            (AF_INET | AF_INET6, SOCK_RAW, _) | (AF_PACKET, ..) => return error(EPERM),
            (AF_INET | AF_INET6, ..) => return error(EPROTONOSUPPORT),
            _ => return error(EAFNOSUPPORT),
        };
        let (descriptor, host) = (self.perform()?, self.thread().host);
        let socket = self.network().open(host, is_stream, family == AF_INET6);
        self.own(descriptor, socket).map(|_| descriptor)
    }

    fn own(&mut self, descriptor: i64, socket: SocketId) -> Reply<FileId> {
        let file = self.adopt(descriptor, Kind::Socket(socket))?;
        self.network().socket(socket).owner = Some(file);
        Ok(file)
    }

    pub(super) fn accept(&mut self, descriptor: u64, address: [u64; 2], flags: u64) -> Reply {
        let (file, kind) = self.hold(descriptor)?;
        let reply = match kind {
            Kind::Socket(listener) if !has(flags, !(SOCK_CLOEXEC | SOCK_NONBLOCK)) => {
                self.take_connection((file, listener), address, flags)
            }
            _ => self.perform_without_waiting(file),
        };
        self.block_if_busy(reply, file, POLLIN, true)
    }

    fn take_connection(&mut self, (file, listener): (FileId, SocketId), address: [u64; 2], flags: u64) -> Reply {
        let ((socket, peer), is_v6) = (self.network().accept(listener, true)?, self.network().socket(listener).is_v6);
        self.put_address(address, Some(peer), is_v6)?;
        let family = if is_v6 { AF_INET6 } else { AF_INET };
        let descriptor = self.execute(SYS_socket, &[family as u64, SOCK_STREAM as u64 | flags])?;
        self.network().accept(listener, false)?;
        let new = self.own(descriptor, socket)?;
        self.inherit_options(file, new);
        Ok(descriptor)
    }

    pub(super) fn connect(&mut self, descriptor: u64, address: [u64; 2]) -> Reply {
        let (file, kind) = self.hold(descriptor)?;
        let Kind::Socket(socket) = kind else {
            let reply = self.perform_without_waiting(file);
            if reply == error(EAGAIN) && self.is_blocking(file) {
                self.try_later(Restart::IfAsked)?;
            }
            return reply;
        };
        let is_v6 = self.network().socket(socket).is_v6;
        let Some(address) = self.address(address, is_v6)? else {
            self.network().disconnect(socket);
            return Ok(0);
        };
        match self.network().connect(socket, address) {
            Err(Errno::EINPROGRESS | Errno::EALREADY) if self.is_blocking(file) => {
                self.block(file, POLLOUT).and(error(EINPROGRESS))
            }
            result => Ok(result.map(|()| 0)?),
        }
    }

    pub(super) fn manage_socket(&mut self, descriptor: u64, arguments: [u64; 2]) -> Reply {
        let (_, Kind::Socket(id)) = self.find(descriptor)? else { return self.pass() };
        let socket = self.network().socket(id);
        let (is_v6, local, peer) = (socket.is_v6, socket.local, socket.peer());
        match (self.call.number, arguments[0] as i32) {
            (SYS_bind, _) => {
                let address = self.address(arguments, is_v6)?.ok_or(Errno::EAFNOSUPPORT)?;
                self.network().bind(id, address)?;
            }
            (SYS_listen, backlog) => self.network().listen(id, backlog as u32 as usize)?,
            (SYS_shutdown, how @ SHUT_RD..=SHUT_RDWR) => {
                self.network().shut_down(id, how != SHUT_WR, how != SHUT_RD)?
            }
            (SYS_getsockname, _) => self.put_address(arguments, Some(local), is_v6)?,
            (SYS_getpeername, _) => self.put_address(arguments, Some(peer?), is_v6)?,
            _ => return error(EINVAL),
        }
        Ok(0)
    }
}
