//! The calls that copy from one descriptor to another: sendfile(2), copy_file_range(2) and splice(2).
//!
//! The simulator looks at the bytes of the source, writes them as any others, and then removes those that were written.

use super::{error, has, transfer::Transfer};
use crate::{
    kernel::{FileId, Kernel, Kind, Question, Reply, Stop},
    linux::descriptor,
};
use nix::libc::*;
use std::{
    io::{Read, Seek, SeekFrom},
    os::unix::fs::{FileExt, MetadataExt},
};

const BYTES_MAX: usize = 16 << 20;

impl Kernel {
    /// Each side is a descriptor, and the address of its offset or 0. The flags are those of splice(2).
    pub(super) fn copy(&mut self, [source, from]: [u64; 2], [target, to]: [u64; 2], count: u64, flags: u64) -> Reply {
        let ((file, kind), (target_file, target_kind)) = (self.find(source)?, self.hold(target)?);
        let types = [file, target_file].map(|id| self.file(id).duplicate.metadata().map_or(0, |it| it.mode() & S_IFMT));
        let appends = descriptor::flags(&self.file(target_file).duplicate) & O_APPEND != 0;
        match (self.call.number, types) {
            (SYS_copy_file_range, [S_IFREG, S_IFREG]) if appends => return error(EBADF),
            (SYS_copy_file_range, [S_IFREG, S_IFREG]) => {}
            (SYS_sendfile, [S_IFREG, _]) | (SYS_splice, [S_IFIFO, _] | [S_IFREG | S_IFSOCK, S_IFIFO]) if !appends => {}
            _ => return error(EINVAL),
        }
        let may_wait = !has(flags, SPLICE_F_NONBLOCK as i32);
        let [start, target_start] = [from, to].map(|address| (address != 0).then(|| self.memory.words::<1>(address)));
        let [start, target_start] =
            [start.transpose()?, target_start.transpose()?].map(|it| it.map(|[offset]| offset as u64));
        let mut bytes = match self.peek(file, start, (count as usize).min(BYTES_MAX)) {
            Ok(bytes) if bytes.is_empty() && self.call.transferred() == 0 => return Ok(0),
            Ok(bytes) => bytes,
            Err(stop) => return self.block_if_busy(Err(stop), file, POLLIN, may_wait),
        };
        if target_kind == Kind::Plain {
            return self.pass();
        }
        // The source may have become shorter while the call waited.
        bytes.resize(bytes.len().max(self.call.transferred()), 0);
        let is_pipe = types[1] == S_IFIFO;
        let mut transfer = Transfer::of_bytes(target.into(), bytes);
        (transfer.offset, transfer.may_wait, transfer.wants_all) = (target_start, may_wait || !is_pipe, !is_pipe);
        let reply = self.write(transfer);
        // A write that is also a sync has its result before it ends.
        let ((&Ok(count), _) | (_, Question::Open { result: Some(count) })) = (&reply, self.call.question) else {
            return reply;
        };
        for (address, start) in [(from, start), (to, target_start)] {
            self.memory.put_words(address, &[start.unwrap_or(0) as i64 + count])?;
        }
        match kind {
            Kind::Socket(socket) => _ = self.network().receive(socket, count as usize, false)?,
            Kind::Stream => {
                _ = self.without_waiting(file, &mut |it| {
                    Ok(it.file(file).duplicate.read(&mut vec![0; count as usize])? as i64)
                })?
            }
            _ => _ = self.file(file).duplicate.seek(SeekFrom::Current(if from == 0 { count } else { 0 }))?,
        }
        reply
    }

    fn peek(&mut self, id: FileId, offset: Option<u64>, most: usize) -> Reply<Vec<u8>> {
        let file = self.file(id);
        match (file.kind, offset) {
            (Kind::Socket(_) | Kind::Stream, Some(_)) => error(ESPIPE),
            (Kind::Socket(socket), _) => Ok(self.network().receive(socket, most.min(1 << 16), true)?.0),
            (Kind::Stream, _) => descriptor::peek(&file.duplicate, most.min(1 << 16)).map_err(Stop::from),
            _ => {
                let offset = offset.map_or_else(|| file.duplicate.stream_position(), Ok)?;
                let mut bytes = vec![0; most.min(file.duplicate.metadata()?.len().saturating_sub(offset) as usize)];
                let count = file.duplicate.read_at(&mut bytes, offset)?;
                bytes.truncate(count);
                Ok(bytes)
            }
        }
    }
}
