//! Reading and writing, for each kind of file.

use super::{argument::flags, error, has, time::Unit};
use crate::{
    kernel::{Descriptor, FileId, Kernel, Kind, Progress, Reply, Restart, Stop},
    linux::{Buffer, Buffers, Pointer, ResultBuffer, descriptor},
    net::{Family, SocketId},
};
use nix::{errno::Errno, libc::*};
use std::io::{Read, Write};

/// The most that is copied from or to a stream at once. No buffer of the real kernel takes more by default.
const STREAM_BYTES_MAX: usize = 256 << 10;

flags! {
    pub struct MessageFlags: i32 {
        MSG_DONTWAIT, MSG_ERRQUEUE, MSG_FASTOPEN, MSG_MORE, MSG_NOSIGNAL, MSG_OOB, MSG_PEEK, MSG_TRUNC, MSG_WAITALL
    }
}

/// The arguments of any call that reads or writes.
pub struct Transfer {
    pub descriptor: Descriptor,
    buffers: Buffers,
    /// The bytes to write, if they are not in the memory of the program.
    bytes: Option<Vec<u8>>,
    pub offset: Option<u64>,
    /// The flags of a call that only sockets have.
    flags: Option<MessageFlags>,
    /// The address to which a message is sent.
    pub destination: Option<Buffer>,
    /// The place for the address from which a message has come.
    pub source: Option<ResultBuffer>,
    /// The place for the flags of a received message.
    pub result_flags: Option<Pointer<i32>>,
    /// The flags of open(2) that hold for this call alone.
    pub mode: i32,
    pub may_wait: bool,
    /// Whether a write that may wait ends only with its last byte.
    pub wants_all: bool,
}

impl Transfer {
    pub fn new(descriptor: Descriptor, buffers: Buffers) -> Transfer {
        Transfer {
            descriptor,
            buffers,
            bytes: None,
            offset: None,
            flags: None,
            destination: None,
            source: None,
            result_flags: None,
            mode: 0,
            may_wait: true,
            wants_all: true,
        }
    }

    pub fn of_bytes(descriptor: Descriptor, bytes: Vec<u8>) -> Transfer {
        let buffers = Buffers::single(Pointer::new(0), bytes.len());
        Transfer { bytes: Some(bytes), ..Transfer::new(descriptor, buffers) }
    }

    /// Adds the offset and the flags of preadv2(2) or pwritev2(2). Many file systems lack the other flags.
    pub fn extended(self, offset: u64, flags: u64) -> Reply<Transfer> {
        if has(flags, !(RWF_HIPRI | RWF_DSYNC | RWF_SYNC | RWF_APPEND)) {
            return error(EOPNOTSUPP);
        }
        let modes = [(RWF_DSYNC, O_DSYNC), (RWF_SYNC, O_SYNC), (RWF_APPEND, O_APPEND)];
        let mode = modes.into_iter().filter(|(flag, _)| has(flags, *flag)).fold(0, |all, (_, mode)| all | mode);
        Ok(Transfer { offset: (offset != u64::MAX).then_some(offset), mode, ..self })
    }

    pub fn at(self, offset: u64) -> Transfer {
        Transfer { offset: Some(offset), ..self }
    }

    pub fn with_flags(self, flags: MessageFlags) -> Transfer {
        let may_wait = !flags.intersects(MessageFlags::MSG_DONTWAIT | MessageFlags::MSG_ERRQUEUE);
        Transfer { flags: Some(flags), may_wait, ..self }
    }

    fn has(&self, flag: i32) -> bool {
        self.flags.is_some_and(|flags| flags.bits() & flag != 0)
    }

    /// Returns whether this kind of file has the call. If not, the real kernel refuses it.
    fn fits(&self, kind: Kind) -> bool {
        match kind {
            Kind::Stream | Kind::Socket(_) => self.offset.is_none(),
            Kind::Private(_) | Kind::Plain | Kind::Random => self.flags.is_none(),
            _ => self.offset.is_none() && self.flags.is_none(),
        }
    }
}

impl Kernel {
    pub(super) fn sys_recvfrom(
        &mut self,
        descriptor: Descriptor,
        start: Pointer<u8>,
        length: usize,
        flags: MessageFlags,
        source: Option<Pointer<u8>>,
        source_length: Pointer<socklen_t>,
    ) -> Reply {
        let mut transfer = Transfer::new(descriptor, Buffers::single(start, length)).with_flags(flags);
        transfer.source = source.map(|start| ResultBuffer { start, length: source_length });
        self.read(transfer)
    }

    pub(super) fn sys_sendto(
        &mut self,
        descriptor: Descriptor,
        start: Pointer<u8>,
        length: usize,
        flags: MessageFlags,
        destination: Option<Pointer<u8>>,
        destination_length: socklen_t,
    ) -> Reply {
        let mut transfer = Transfer::new(descriptor, Buffers::single(start, length)).with_flags(flags);
        transfer.destination = destination.map(|start| Buffer { start, length: destination_length as usize });
        self.write(transfer)
    }

    pub(super) fn read(&mut self, mut transfer: Transfer) -> Reply {
        let (file, kind) = self.hold(transfer.descriptor)?;
        transfer.buffers.skip(self.call.transferred());
        let length = transfer.buffers.length();
        let reply = match kind {
            _ if !transfer.fits(kind) => return Err(Stop::Pass),
            Kind::Private(_) | Kind::Plain | Kind::Output | Kind::Epoll => return Err(Stop::Pass),
            Kind::Random => return self.fill_randomly(&transfer.buffers),
            Kind::Socket(_) if length == 0 && transfer.flags.is_none() => return Ok(0),
            Kind::Socket(socket) => self.receive(socket, &transfer),
            Kind::Stream if transfer.flags.is_some() && self.call.transferred() == 0 => {
                self.perform_without_waiting(file)
            }
            Kind::Signals(_) => self.perform_without_waiting(file),
            _ => self.take_bytes(file, length).and_then(|bytes| {
                self.memory.scatter(&transfer.buffers, &bytes)?;
                Ok(bytes.len() as i64)
            }),
        };
        let wants_all = transfer.has(MSG_WAITALL)
            && descriptor::option(&self.file(file).duplicate, SOL_SOCKET, SO_TYPE)[0] == i64::from(SOCK_STREAM);
        let is_short =
            wants_all && matches!((kind, &reply), (Kind::Socket(_), Ok(count)) if (*count as usize) < length);
        if is_short
            && transfer.has(MSG_PEEK)
            && transfer.may_wait
            && self.is_blocking(file)
            && self.events(file) & POLLRDHUP == 0
        {
            self.block(file, POLLIN)?;
        }
        self.end_transfer(reply, file, POLLIN, &transfer, wants_all && !transfer.has(MSG_PEEK))
    }

    fn take_bytes(&mut self, id: FileId, most: usize) -> Reply<Vec<u8>> {
        let file = self.file(id);
        match file.kind {
            Kind::Counter { .. } | Kind::Timer if most < 8 => error(EINVAL),
            Kind::Counter { .. } | Kind::Timer if file.count == 0 => error(EAGAIN),
            kind @ (Kind::Counter { .. } | Kind::Timer) => {
                let count = if kind == (Kind::Counter { is_semaphore: true }) { 1 } else { file.count };
                file.count -= count;
                self.notify(id, POLLOUT);
                Ok(count.to_le_bytes().into())
            }
            Kind::Device(host) => Ok(self.network().hosts[host].outbox.pop_front().ok_or(Errno::EAGAIN)?),
            Kind::Watch(device) => self.disks.take_notices(device, most),
            _ => {
                let mut bytes = vec![0; most.min(STREAM_BYTES_MAX)];
                let count =
                    self.without_waiting(id, &mut |kernel| Ok(kernel.file(id).duplicate.read(&mut bytes)? as i64))?;
                bytes.truncate(count as usize);
                Ok(bytes)
            }
        }
    }

    fn receive(&mut self, socket: SocketId, transfer: &Transfer) -> Reply {
        if transfer.has(MSG_OOB | MSG_ERRQUEUE) {
            return error(if transfer.has(MSG_OOB) { EINVAL } else { EAGAIN });
        }
        let room = transfer.buffers.length();
        let family = self.network().socket(socket).family;
        let (bytes, peer) = self.network().receive(socket, room, transfer.has(MSG_PEEK))?;
        let count = room.min(bytes.len());
        // A stream discards its bytes with this flag, and a datagram tells its whole length.
        if peer.is_some() || !transfer.has(MSG_TRUNC) {
            self.memory.scatter(&transfer.buffers, &bytes[..count])?;
        }
        if let Some(source) = transfer.source {
            self.write_peer(source, peer, family)?;
        }
        self.memory.write_optional(transfer.result_flags, &if count < bytes.len() { MSG_TRUNC } else { 0 })?;
        Ok(if transfer.has(MSG_TRUNC) { bytes.len() } else { count } as i64)
    }

    /// Returns the first bytes that a call still has to write.
    pub(super) fn outgoing(&self, transfer: &Transfer, most: usize) -> Reply<Vec<u8>> {
        let count = most.min(transfer.buffers.length());
        match &transfer.bytes {
            Some(bytes) => Ok(bytes[bytes.len() - transfer.buffers.length()..][..count].to_vec()),
            None => Ok(self.memory.gather(&transfer.buffers, count)?),
        }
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
                let is_message = transfer.flags.is_some() && self.call.transferred() == 0;
                let reply = if is_message { self.perform_without_waiting(file) } else { self.put_bytes(file, &bytes) };
                let record = if kind == Kind::Output { Kernel::record_report } else { Kernel::record_output };
                reply.inspect(|count| record(self, &bytes[..bytes.len().min(*count as usize)]))
            }
            _ => {
                self.record_output(&self.outgoing(&transfer, STREAM_BYTES_MAX)?);
                return self.progress(0).and(Err(Stop::Pass));
            }
        };
        if reply == error(EPIPE) && !transfer.has(MSG_NOSIGNAL) {
            self.execute(SYS_tkill, &[self.current as u64, SIGPIPE as u64])?;
        }
        self.end_transfer(reply, file, POLLOUT, &transfer, transfer.wants_all && !matches!(kind, Kind::Counter { .. }))
    }

    fn put_bytes(&mut self, id: FileId, bytes: &[u8]) -> Reply {
        let file = self.file(id);
        match file.kind {
            Kind::Counter { .. } => {
                let added =
                    bytes.first_chunk().map(|word| u64::from_le_bytes(*word)).filter(|added| *added != u64::MAX);
                let sum = file.count.saturating_add(added.ok_or(Errno::EINVAL)?);
                file.count = Some(sum).filter(|sum| *sum != u64::MAX).ok_or(Errno::EAGAIN)?;
                self.notify(id, POLLIN);
                return Ok(8);
            }
            Kind::Device(host) => self.network().inject(host, bytes),
            // The run must not depend on its reader.
            Kind::Output => drop(file.duplicate.write_all(bytes)),
            _ => return self.without_waiting(id, &mut |kernel| Ok(kernel.file(id).duplicate.write(bytes)? as i64)),
        }
        Ok(bytes.len() as i64)
    }

    fn send(&mut self, id: SocketId, transfer: &Transfer) -> Reply {
        if transfer.has(MSG_OOB) {
            return Err(Stop::Unsupported("with MSG_OOB"));
        } else if transfer.has(MSG_MORE) && !self.network().socket(id).is_stream() {
            return Err(Stop::Unsupported("with MSG_MORE for a datagram"));
        } else if transfer.has(MSG_FASTOPEN) {
            return error(EOPNOTSUPP);
        }
        let socket = self.network().socket(id);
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
        self.network().send(id, bytes, peer)?;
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
        let may_wait = transfer.may_wait;
        if let Ok(count) = reply {
            self.call.progress = Progress::Transferred(self.call.transferred() + count as usize);
            let is_part = count > 0 && (count as usize) < transfer.buffers.length();
            if !(is_part && wants_all && may_wait && self.is_blocking(file)) {
                return self.progress(self.call.transferred());
            }
            // The file may be ready for the next part already.
            (self.call.delayed_until, reply) = (Some(self.now + 1), error(EAGAIN));
        }
        match self.block_if_busy(reply, file, events, may_wait) {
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
            let timeout = Unit::Microsecond.join(descriptor::option(&self.file(file).duplicate, SOL_SOCKET, option))?;
            self.set_timeout((timeout > 0).then_some(timeout));
        }
        self.await_file(file, events);
        self.wait(Restart::IfAsked)
    }

    pub(super) fn is_blocking(&mut self, file: FileId) -> bool {
        descriptor::flags(&self.file(file).duplicate) & O_NONBLOCK == 0
    }

    pub(super) fn perform_without_waiting(&mut self, file: FileId) -> Reply {
        // Another thread may have closed the descriptor, and its number may now stand for a file that blocks.
        let number = self.call.arguments[0] as i32;
        if self.process().descriptors.get(&number) != Some(&file) {
            return error(EBADF);
        }
        self.without_waiting(file, &mut Kernel::perform)
    }

    /// Uses a stream of the real kernel in non-blocking mode. No other thread runs, so none notices that.
    pub(super) fn without_waiting(&mut self, file: FileId, attempt: &mut dyn FnMut(&mut Kernel) -> Reply) -> Reply {
        let blocking = Some(descriptor::flags(&self.file(file).duplicate)).filter(|flags| flags & O_NONBLOCK == 0);
        blocking.inspect(|flags| descriptor::set_flags(&self.file(file).duplicate, flags | O_NONBLOCK));
        let reply = attempt(self);
        blocking.inspect(|flags| descriptor::set_flags(&self.file(file).duplicate, *flags));
        self.files.are_streams_touched |= reply.is_ok();
        reply
    }
}
