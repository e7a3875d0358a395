//! The calls that copy from one descriptor to another, or between memory and a pipe.
//!
//! The simulator looks at the bytes of the source, writes them as any others, and then removes those that were written.

use super::{
    argument::{flags, registers},
    error,
    stream::STREAM_BYTES_MAX,
    transfer::Transfer,
};
use crate::{
    kernel::{Descriptor, FileId, Kernel, Kind, Question, Reply},
    linux::{Pointer, descriptor},
};
use nix::libc::*;
use std::{
    io::{Seek, SeekFrom},
    os::unix::fs::FileExt,
};

/// The most that one call copies from a file, and from a pipe or a socket.
const FILE_BYTES_MAX: usize = 16 << 20;
const PIPE_BYTES_MAX: usize = 64 << 10;

flags! {
    pub struct SpliceFlags: u32 { SPLICE_F_MOVE, SPLICE_F_NONBLOCK, SPLICE_F_MORE, SPLICE_F_GIFT }
}

/// The source or the target of a copy.
#[derive(Clone, Copy)]
struct Side {
    descriptor: Descriptor,
    /// The offset that is used and advanced in place of that of the file.
    offset: Option<Pointer<u64>>,
}

impl Kernel {
    pub(super) fn sys_sendfile(
        &mut self,
        target: Descriptor,
        source: Descriptor,
        offset: Option<Pointer<u64>>,
        count: usize,
    ) -> Reply {
        self.copy(Side { descriptor: source, offset }, Side { descriptor: target, offset: None }, count, true)
    }

    /// Serves copy_file_range(2), too.
    pub(super) fn sys_splice(
        &mut self,
        source: Descriptor,
        source_offset: Option<Pointer<u64>>,
        target: Descriptor,
        target_offset: Option<Pointer<u64>>,
        count: usize,
        flags: SpliceFlags,
    ) -> Reply {
        let source = Side { descriptor: source, offset: source_offset };
        let target = Side { descriptor: target, offset: target_offset };
        self.copy(source, target, count, !flags.contains(SpliceFlags::SPLICE_F_NONBLOCK))
    }

    fn copy(&mut self, source: Side, target: Side, count: usize, may_wait: bool) -> Reply {
        let (source_file, _) = self.find(source.descriptor)?;
        let (target_file, target_kind) = self.hold(target.descriptor)?;
        let source_type = self.file(source_file).file_type();
        let target_type = self.file(target_file).file_type();
        let appends = descriptor::flags(&self.file(target_file).duplicate) & O_APPEND != 0;
        match (self.call.number, source_type, target_type) {
            (SYS_copy_file_range, S_IFREG, S_IFREG) if appends => return error(EBADF),
            _ if appends => return error(EINVAL),
            (SYS_copy_file_range, S_IFREG, S_IFREG) | (SYS_sendfile, S_IFREG, _) => {}
            (SYS_splice, S_IFIFO, _) | (SYS_splice, S_IFREG | S_IFSOCK, S_IFIFO) => {}
            _ => return error(EINVAL),
        }
        let source_start = self.memory.read_optional(source.offset)?;
        let target_start = self.memory.read_optional(target.offset)?;
        let mut bytes = match self.peek(source_file, source_start, count) {
            Ok(bytes) if bytes.is_empty() && self.call.transferred() == 0 => return Ok(0),
            Ok(bytes) => bytes,
            Err(stop) => return self.block_if_busy(Err(stop), source_file, POLLIN, may_wait),
        };
        if target_kind == Kind::Plain {
            return self.pass();
        }

        // The source may have become shorter while the call waited.
        bytes.resize(bytes.len().max(self.call.transferred()), 0);
        let mut transfer = Transfer::of_bytes(target.descriptor, bytes);
        transfer.offset = target_start;
        // SPLICE_F_NONBLOCK concerns only pipes.
        transfer.may_wait = may_wait || target_type != S_IFIFO;
        transfer.wants_all = target_type != S_IFIFO;
        let reply = self.write(transfer);
        let count = match (&reply, self.call.question) {
            // A write to a file has its result while it waits for the disk.
            (&Ok(count), _) | (_, Question::Open { result: Some(count) }) => count as u64,
            _ => return reply,
        };

        self.memory.write_optional(target.offset, &(target_start.unwrap_or(0) + count))?;
        match source_start {
            Some(start) => self.memory.write_optional(source.offset, &(start + count))?,
            None => self.discard(source_file, count as usize)?,
        }
        reply
    }

    /// Returns the next bytes of a file, and leaves them there.
    fn peek(&mut self, id: FileId, offset: Option<u64>, most: usize) -> Reply<Vec<u8>> {
        let file = self.file(id);
        match (file.kind, offset) {
            (Kind::Socket(_) | Kind::Stream, Some(_)) => error(ESPIPE),
            (Kind::Socket(socket), None) => Ok(self.network().receive(socket, most.min(PIPE_BYTES_MAX), true)?.0),
            (Kind::Stream, None) => Ok(descriptor::peek(&file.duplicate, most.min(PIPE_BYTES_MAX))?),
            _ => {
                let offset = offset.map_or_else(|| file.duplicate.stream_position(), Ok)?;
                let rest = file.duplicate.metadata()?.len().saturating_sub(offset) as usize;
                let mut bytes = vec![0; most.min(rest).min(FILE_BYTES_MAX)];
                let count = file.duplicate.read_at(&mut bytes, offset)?;
                bytes.truncate(count);
                Ok(bytes)
            }
        }
    }

    /// Removes bytes that [`Kernel::peek`] has returned.
    fn discard(&mut self, id: FileId, count: usize) -> Reply<()> {
        match self.file(id).kind {
            Kind::Socket(socket) => {
                let (bytes, peer) = self.network().receive(socket, count, false)?;
                self.trace_receive(socket, peer, &bytes);
            }
            Kind::Stream => _ = self.take_bytes(id, count)?,
            _ => _ = self.file(id).duplicate.seek(SeekFrom::Current(count as i64))?,
        }
        Ok(())
    }

    pub(super) fn sys_tee(
        &mut self,
        source: Descriptor,
        target: Descriptor,
        count: usize,
        flags: SpliceFlags,
    ) -> Reply {
        let reply = self.execute(SYS_tee, registers![source, target, count, flags | SpliceFlags::SPLICE_F_NONBLOCK]);
        if reply != error(EAGAIN) {
            self.files.are_streams_touched = true;
            return self.progress(reply? as usize);
        }
        let (source, _) = self.find(source)?;
        let (target, _) = self.find(target)?;
        let may_wait =
            !flags.contains(SpliceFlags::SPLICE_F_NONBLOCK) && self.is_blocking(source) && self.is_blocking(target);
        if self.events(source) & POLLIN == 0 {
            self.block_if_busy(reply, source, POLLIN, may_wait)
        } else {
            self.block_if_busy(reply, target, POLLOUT, may_wait)
        }
    }

    /// Copies the bytes, so a program that changes its buffer too early does not see that mistake.
    pub(super) fn sys_vmsplice(
        &mut self,
        pipe: Descriptor,
        vectors: Pointer<iovec>,
        count: usize,
        flags: SpliceFlags,
    ) -> Reply {
        if !SpliceFlags::all().contains(flags) {
            return error(EINVAL);
        }
        let (file, _) = self.hold(pipe)?;
        let buffers = self.memory.read_buffers(vectors, count)?;
        let length = buffers.length().min(STREAM_BYTES_MAX);
        if length == 0 {
            return Ok(0);
        }
        if self.file(file).file_type() != S_IFIFO {
            return error(EBADF);
        }
        let is_read = descriptor::flags(&self.file(file).duplicate) & O_ACCMODE == O_RDONLY;
        let reply = if is_read {
            // fio first tries memory that cannot be written, and needs the bytes for its second attempt.
            let present = self.memory.gather(&buffers, 1)?;
            self.memory.scatter(&buffers, &present)?;
            self.read_bytes(file, &buffers)
        } else {
            let bytes = self.memory.gather(&buffers, length)?;
            self.put_bytes(file, &bytes).inspect(|count| self.record_output(&bytes[..*count as usize]))
        };
        if reply == error(EPIPE) {
            self.raise_sigpipe()?;
        }
        let events = if is_read { POLLIN } else { POLLOUT };
        // This call ignores O_NONBLOCK.
        if reply == error(EAGAIN) && !flags.contains(SpliceFlags::SPLICE_F_NONBLOCK) {
            self.block(file, events)?;
        }
        self.block_if_busy(reply, file, events, false)
    }
}
