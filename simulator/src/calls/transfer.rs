//! The calls that read and write. Each handler only describes its transfer; `stream.rs` and `content.rs` carry it out.

use super::{argument::flags, error};
use crate::{
    kernel::{Descriptor, Kernel, Kind, Reply},
    linux::{Buffer, Buffers, Pointer, ResultBuffer},
};
use nix::libc::*;

flags! {
    pub struct MessageFlags: i32 {
        MSG_DONTWAIT, MSG_ERRQUEUE, MSG_FASTOPEN, MSG_MORE, MSG_NOSIGNAL, MSG_OOB, MSG_PEEK, MSG_TRUNC, MSG_WAITALL
    }
}

flags! {
    /// The flags of preadv2(2) and pwritev2(2) that all file systems have.
    pub struct ReadWriteFlags: i32 { RWF_HIPRI, RWF_DSYNC, RWF_SYNC, RWF_APPEND }
}

/// The offset with which preadv2(2) and pwritev2(2) use the position of the file.
const CURRENT_POSITION: u64 = u64::MAX;

/// The arguments of any call that reads or writes.
pub struct Transfer {
    pub descriptor: Descriptor,
    /// The parts that are left.
    pub buffers: Buffers,
    /// All bytes to write, if they are not in the memory of the program. Then `buffers` only has the length that is left.
    bytes: Option<Vec<u8>>,
    pub offset: Option<u64>,
    /// The flags of a call that only sockets have.
    pub flags: Option<MessageFlags>,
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

    fn single(descriptor: Descriptor, start: Pointer<u8>, length: usize) -> Transfer {
        Transfer::new(descriptor, Buffers::single(start, length))
    }

    pub fn of_bytes(descriptor: Descriptor, bytes: Vec<u8>) -> Transfer {
        let transfer = Transfer::single(descriptor, Pointer::new(0), bytes.len());
        Transfer { bytes: Some(bytes), ..transfer }
    }

    pub fn at(self, offset: u64) -> Transfer {
        Transfer { offset: Some(offset), ..self }
    }

    pub fn with_mode(mut self, flags: ReadWriteFlags) -> Reply<Transfer> {
        for flag in flags {
            self.mode |= match flag {
                ReadWriteFlags::RWF_HIPRI => 0,
                ReadWriteFlags::RWF_DSYNC => O_DSYNC,
                ReadWriteFlags::RWF_SYNC => O_SYNC,
                ReadWriteFlags::RWF_APPEND => O_APPEND,
                _ => return error(EOPNOTSUPP),
            };
        }
        Ok(self)
    }

    pub fn with_flags(self, flags: MessageFlags) -> Transfer {
        let may_wait = !flags.intersects(MessageFlags::MSG_DONTWAIT | MessageFlags::MSG_ERRQUEUE);
        Transfer { flags: Some(flags), may_wait, ..self }
    }

    pub fn has(&self, flag: MessageFlags) -> bool {
        self.flags.is_some_and(|flags| flags.contains(flag))
    }

    /// Returns whether this kind of file has the call. If not, the real kernel refuses it.
    pub fn fits(&self, kind: Kind) -> bool {
        match kind {
            Kind::Stream | Kind::Socket(_) => self.offset.is_none(),
            Kind::Private(_) | Kind::Plain | Kind::Random => self.flags.is_none(),
            _ => self.offset.is_none() && self.flags.is_none(),
        }
    }
}

impl Kernel {
    pub(super) fn sys_read(&mut self, descriptor: Descriptor, start: Pointer<u8>, length: usize) -> Reply {
        self.read(Transfer::single(descriptor, start, length))
    }

    pub(super) fn sys_write(&mut self, descriptor: Descriptor, start: Pointer<u8>, length: usize) -> Reply {
        self.write(Transfer::single(descriptor, start, length))
    }

    pub(super) fn sys_pread64(
        &mut self,
        descriptor: Descriptor,
        start: Pointer<u8>,
        length: usize,
        offset: u64,
    ) -> Reply {
        self.read(Transfer::single(descriptor, start, length).at(offset))
    }

    pub(super) fn sys_pwrite64(
        &mut self,
        descriptor: Descriptor,
        start: Pointer<u8>,
        length: usize,
        offset: u64,
    ) -> Reply {
        self.write(Transfer::single(descriptor, start, length).at(offset))
    }

    pub(super) fn sys_readv(&mut self, descriptor: Descriptor, vectors: Pointer<iovec>, count: usize) -> Reply {
        self.read(self.vectored(descriptor, vectors, count)?)
    }

    pub(super) fn sys_writev(&mut self, descriptor: Descriptor, vectors: Pointer<iovec>, count: usize) -> Reply {
        self.write(self.vectored(descriptor, vectors, count)?)
    }

    pub(super) fn sys_preadv(
        &mut self,
        descriptor: Descriptor,
        vectors: Pointer<iovec>,
        count: usize,
        offset: u64,
    ) -> Reply {
        self.read(self.vectored(descriptor, vectors, count)?.at(offset))
    }

    pub(super) fn sys_pwritev(
        &mut self,
        descriptor: Descriptor,
        vectors: Pointer<iovec>,
        count: usize,
        offset: u64,
    ) -> Reply {
        self.write(self.vectored(descriptor, vectors, count)?.at(offset))
    }

    pub(super) fn sys_preadv2(
        &mut self,
        descriptor: Descriptor,
        vectors: Pointer<iovec>,
        count: usize,
        offset: u64,
        _high_offset: u64,
        flags: ReadWriteFlags,
    ) -> Reply {
        let transfer = self.vectored(descriptor, vectors, count)?.with_mode(flags)?;
        self.read(if offset == CURRENT_POSITION { transfer } else { transfer.at(offset) })
    }

    pub(super) fn sys_pwritev2(
        &mut self,
        descriptor: Descriptor,
        vectors: Pointer<iovec>,
        count: usize,
        offset: u64,
        _high_offset: u64,
        flags: ReadWriteFlags,
    ) -> Reply {
        let transfer = self.vectored(descriptor, vectors, count)?.with_mode(flags)?;
        self.write(if offset == CURRENT_POSITION { transfer } else { transfer.at(offset) })
    }

    pub(super) fn sys_recvfrom(
        &mut self,
        descriptor: Descriptor,
        start: Pointer<u8>,
        length: usize,
        flags: MessageFlags,
        source: Option<Pointer<u8>>,
        source_length: Pointer<socklen_t>,
    ) -> Reply {
        let mut transfer = Transfer::single(descriptor, start, length).with_flags(flags);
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
        let mut transfer = Transfer::single(descriptor, start, length).with_flags(flags);
        transfer.destination = destination.map(|start| Buffer { start, length: destination_length as usize });
        self.write(transfer)
    }

    fn vectored(&self, descriptor: Descriptor, vectors: Pointer<iovec>, count: usize) -> Reply<Transfer> {
        Ok(Transfer::new(descriptor, self.memory.read_buffers(vectors, count)?))
    }

    /// Returns the first bytes that a call still has to write.
    pub(super) fn outgoing(&self, transfer: &Transfer, most: usize) -> Reply<Vec<u8>> {
        let left = transfer.buffers.length();
        match &transfer.bytes {
            Some(bytes) => Ok(bytes[bytes.len() - left..][..most.min(left)].to_vec()),
            None => Ok(self.memory.gather(&transfer.buffers, most.min(left))?),
        }
    }
}
