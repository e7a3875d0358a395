//! Reading and writing for each kind of file, and waiting until a file is ready.
//!
//! Each attempt transfers what it can without waiting. If that is nothing, or too little, the thread waits for the file,
//! and the next attempt skips the bytes that were transferred.

use super::{
    argument::registers,
    error,
    timeout::Time,
    transfer::{MessageFlags, Transfer},
};
use crate::{
    kernel::{Descriptor, FileId, Kernel, Kind, Progress, Reply, Restart, Stop},
    linux::{Buffers, Plain, descriptor},
    net::{Family, SocketId},
};
use nix::{errno::Errno, libc::*};
use std::io::{Read, Write};

/// The most that is copied from or to a stream at once. No buffer of the real kernel takes more by default.
pub const STREAM_BYTES_MAX: usize = 256 << 10;
/// The size of the value of an eventfd or a timerfd.
const COUNT_BYTES: usize = size_of::<u64>();

impl Kernel {
    pub(super) fn read(&mut self, mut transfer: Transfer) -> Reply {
        let (file, kind) = self.hold(transfer.descriptor)?;
        transfer.buffers.skip(self.call.transferred());
        let length = transfer.buffers.length();
        let reply = match kind {
            _ if !transfer.fits(kind) => return Err(Stop::Pass),
            Kind::Private(inode) => {
                self.trace_read(file, inode, transfer.offset, length);
                return Err(Stop::Pass);
            }
            Kind::Plain | Kind::Output | Kind::Epoll => return Err(Stop::Pass),
            Kind::Random => return self.fill_randomly(&transfer.buffers),
            Kind::Socket(_) if length == 0 && transfer.flags.is_none() => return Ok(0),
            Kind::Socket(socket) => self.receive(socket, &transfer),
            Kind::Stream if self.is_first_of_message(&transfer) => self.perform_without_waiting(file),
            Kind::Signals(_) => self.perform_without_waiting(file),
            _ => self.read_bytes(file, &transfer.buffers),
        };
        let wants_all = transfer.has(MessageFlags::MSG_WAITALL)
            && descriptor::option(&self.file(file).duplicate, SOL_SOCKET, SO_TYPE) == Some(SOCK_STREAM);
        if !transfer.has(MessageFlags::MSG_PEEK) {
            return self.end_transfer(reply, file, POLLIN, &transfer, wants_all);
        }
        // A peek takes nothing, so it begins anew until all bytes are there.
        let is_short = matches!((kind, &reply), (Kind::Socket(_), &Ok(count)) if (count as usize) < length);
        if wants_all && is_short && transfer.may_wait && self.is_blocking(file) && self.events(file) & POLLRDHUP == 0 {
            self.block(file, POLLIN)?;
        }
        self.end_transfer(reply, file, POLLIN, &transfer, false)
    }

    /// Returns whether the real kernel has to make the call, because it may have addresses, flags or descriptors.
    fn is_first_of_message(&self, transfer: &Transfer) -> bool {
        transfer.flags.is_some() && self.call.transferred() == 0
    }

    pub(super) fn read_bytes(&mut self, file: FileId, buffers: &Buffers) -> Reply {
        let bytes = self.take_bytes(file, buffers.length())?;
        self.deliver_taken(buffers, &bytes)?;
        Ok(bytes.len() as i64)
    }

    /// If the memory cannot be written, Linux leaves the bytes in their stream. The simulator has taken them already.
    fn deliver_taken(&self, buffers: &Buffers, bytes: &[u8]) -> Reply<()> {
        self.memory.scatter(buffers, bytes).map_err(|_| Stop::Unsupported("with a buffer that cannot be written"))
    }

    pub(super) fn take_bytes(&mut self, id: FileId, most: usize) -> Reply<Vec<u8>> {
        let file = self.file(id);
        match file.kind {
            Kind::Counter { .. } | Kind::Timer if most < COUNT_BYTES => error(EINVAL),
            Kind::Counter { .. } | Kind::Timer if file.count == 0 => error(EAGAIN),
            kind @ (Kind::Counter { .. } | Kind::Timer) => {
                let count = if kind == (Kind::Counter { is_semaphore: true }) { 1 } else { file.count };
                file.count -= count;
                self.notify(id, POLLOUT);
                Ok(count.to_le_bytes().into())
            }
            Kind::Device(host) => Ok(self.network().hosts[host].outbox.pop_front().ok_or(Errno::EAGAIN)?),
            Kind::Watch(device) => self.disks.take_reports(device, most),
            _ => {
                let mut bytes = vec![0; most.min(STREAM_BYTES_MAX)];
                let count =
                    self.without_waiting(id, |kernel| Ok(kernel.file(id).duplicate.read(&mut bytes)? as i64))?;
                bytes.truncate(count as usize);
                Ok(bytes)
            }
        }
    }

    fn receive(&mut self, socket: SocketId, transfer: &Transfer) -> Reply {
        if transfer.has(MessageFlags::MSG_OOB) {
            return error(EINVAL);
        } else if transfer.has(MessageFlags::MSG_ERRQUEUE) {
            return error(EAGAIN);
        }
        let room = transfer.buffers.length();
        let family = self.network().socket(socket).family;
        let (bytes, peer) = self.network().receive(socket, room, transfer.has(MessageFlags::MSG_PEEK))?;
        let count = room.min(bytes.len());
        if !transfer.has(MessageFlags::MSG_PEEK) {
            self.trace_receive(socket, peer, &bytes[..count]);
        }
        // A stream discards its bytes with this flag, and a datagram tells its whole length.
        let truncates = transfer.has(MessageFlags::MSG_TRUNC);
        if peer.is_some() || !truncates {
            self.deliver_taken(&transfer.buffers, &bytes[..count])?;
        }
        if let Some(source) = transfer.source {
            self.write_peer(source, peer, family)?;
        }
        self.memory.write_optional(transfer.result_flags, &if count < bytes.len() { MSG_TRUNC } else { 0 })?;
        Ok(if truncates { bytes.len() } else { count } as i64)
    }

    pub(super) fn write(&mut self, mut transfer: Transfer) -> Reply {
        let (file, kind) = self.hold(transfer.descriptor)?;
        transfer.buffers.skip(self.call.transferred());
        let reply = match kind {
            _ if !transfer.fits(kind) => return Err(Stop::Pass),
            Kind::Private(inode) => return self.write_file(file, inode, &transfer),
            Kind::Socket(socket) => self.send(socket, &transfer),
            Kind::Stream | Kind::Counter { .. } | Kind::Device(_) | Kind::Output => {
                let bytes = self.outgoing(&transfer, STREAM_BYTES_MAX)?;
                let reply = if self.is_first_of_message(&transfer) {
                    self.perform_without_waiting(file)
                } else {
                    self.put_bytes(file, &bytes)
                };
                let record = if kind == Kind::Output { Kernel::record_report } else { Kernel::record_output };
                reply.inspect(|count| record(self, &bytes[..bytes.len().min(*count as usize)]))
            }
            _ => {
                self.record_output(&self.outgoing(&transfer, STREAM_BYTES_MAX)?);
                return self.progress(0).and(Err(Stop::Pass));
            }
        };
        if reply == error(EPIPE) && !transfer.has(MessageFlags::MSG_NOSIGNAL) {
            self.raise_sigpipe()?;
        }
        self.end_transfer(reply, file, POLLOUT, &transfer, transfer.wants_all && !matches!(kind, Kind::Counter { .. }))
    }

    pub(super) fn raise_sigpipe(&mut self) -> Reply {
        self.execute(SYS_tkill, registers![self.current, SIGPIPE])
    }

    pub(super) fn put_bytes(&mut self, id: FileId, bytes: &[u8]) -> Reply {
        let file = self.file(id);
        match file.kind {
            Kind::Counter { .. } => {
                // An eventfd never has the greatest value.
                let added = u64::from_prefix(bytes).filter(|added| *added != u64::MAX).ok_or(Errno::EINVAL)?;
                file.count = file.count.checked_add(added).filter(|sum| *sum != u64::MAX).ok_or(Errno::EAGAIN)?;
                self.notify(id, POLLIN);
                return Ok(COUNT_BYTES as i64);
            }
            Kind::Device(host) => self.network().inject(host, bytes),
            Kind::Output => self.print(id, bytes),
            _ => return self.without_waiting(id, |kernel| Ok(kernel.file(id).duplicate.write(bytes)? as i64)),
        }
        Ok(bytes.len() as i64)
    }

    fn send(&mut self, id: SocketId, transfer: &Transfer) -> Reply {
        let socket = self.network().socket(id);
        if transfer.has(MessageFlags::MSG_OOB) {
            return Err(Stop::Unsupported("with MSG_OOB"));
        } else if transfer.has(MessageFlags::MSG_MORE) && !socket.is_stream() {
            return Err(Stop::Unsupported("with MSG_MORE for a datagram"));
        } else if transfer.has(MessageFlags::MSG_FASTOPEN) {
            return error(EOPNOTSUPP);
        }
        let count = socket.room(transfer.buffers.length())?;
        let family = socket.family;
        if let Family::Netlink(netlink) = family {
            return self.send_netlink(id, netlink, &self.outgoing(transfer, count)?);
        }
        let peer = match transfer.destination {
            Some(to) if !socket.is_stream() => self.read_address(to, family)?,
            _ => None,
        };
        let bytes = self.outgoing(transfer, count)?;
        self.record_output(&bytes);
        let copy = self.for_timeline(&bytes);
        self.send_message(id, bytes, peer)?;
        if let Some(copy) = copy {
            self.trace_send(id, peer, copy);
        }
        Ok(count as i64)
    }

    /// Ends a read or a write after an attempt, unless it has to wait for more.
    fn end_transfer(
        &mut self,
        mut reply: Reply,
        file: FileId,
        events: i16,
        transfer: &Transfer,
        wants_all: bool,
    ) -> Reply {
        if let Ok(count) = reply {
            let count = count as usize;
            self.call.progress = Progress::Transferred(self.call.transferred() + count);
            let is_part = (1..transfer.buffers.length()).contains(&count);
            if !(is_part && wants_all && transfer.may_wait && self.is_blocking(file)) {
                return self.progress(self.call.transferred());
            }
            // The file may be ready for the next part already.
            self.call.delayed_until = Some(self.now + 1);
            reply = error(EAGAIN);
        }
        match self.block_if_busy(reply, file, events, transfer.may_wait) {
            Err(Stop::Error(_) | Stop::Signal(_)) if self.call.transferred() > 0 => Ok(self.call.transferred() as i64),
            reply => reply,
        }
    }

    /// Waits for a file if an attempt has failed with EAGAIN, and the file is in blocking mode.
    pub(super) fn block_if_busy(&mut self, reply: Reply, file: FileId, events: i16, may_wait: bool) -> Reply {
        if reply == error(EAGAIN) && may_wait && self.is_blocking(file) {
            self.block(file, events)?;
        } else if reply == error(EAGAIN) {
            self.back_off().inspect_err(|_| self.await_file(file, events))?;
        }
        self.progress(reply? as usize)
    }

    /// Waits for a file. Returns `Ok` when the timeout of its socket has passed.
    pub(super) fn block(&mut self, file: FileId, events: i16) -> Reply<()> {
        if !self.call.is_resumed {
            let option = if events == POLLIN { SO_RCVTIMEO } else { SO_SNDTIMEO };
            let timeout: Option<timeval> = descriptor::option(&self.file(file).duplicate, SOL_SOCKET, option);
            // A timeout of 0 means none.
            self.set_timeout(timeout.map(Time::to_ns).transpose()?.filter(|ns| *ns > 0));
        }
        self.await_file(file, events);
        self.wait(Restart::IfAsked)
    }

    pub(super) fn is_blocking(&mut self, file: FileId) -> bool {
        descriptor::flags(&self.file(file).duplicate) & O_NONBLOCK == 0
    }

    /// Lets the real kernel make a call whose first argument is the descriptor of this file.
    pub(super) fn perform_without_waiting(&mut self, file: FileId) -> Reply {
        // Another thread may have closed the descriptor, and its number may now stand for a file that blocks.
        let Descriptor(number) = self.call.argument(0);
        if self.process().descriptors.get(&number) != Some(&file) {
            return error(EBADF);
        }
        self.without_waiting(file, Kernel::perform)
    }

    /// Uses a stream of the real kernel in non-blocking mode. No other thread runs, so none notices that.
    fn without_waiting(&mut self, file: FileId, attempt: impl FnOnce(&mut Kernel) -> Reply) -> Reply {
        let flags = descriptor::flags(&self.file(file).duplicate);
        let is_blocking = flags & O_NONBLOCK == 0;
        if is_blocking {
            descriptor::set_flags(&self.file(file).duplicate, flags | O_NONBLOCK);
        }
        let reply = attempt(self);
        if is_blocking {
            descriptor::set_flags(&self.file(file).duplicate, flags);
        }
        self.files.are_streams_touched |= reply.is_ok();
        reply
    }
}
