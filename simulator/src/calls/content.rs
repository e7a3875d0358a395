//! The calls that change the content of files in memory.

use super::{argument::registers, disk::Asker, error, name::PathAt, sync::Scope, transfer::Transfer};
use crate::{
    Change, Moment,
    kernel::{Descriptor, FileId, Inode, Kernel, Kind, Reply, Stop},
    linux::{Pointer, descriptor},
};
use bytes::Bytes;
use nix::{
    fcntl::{AtFlags, FallocateFlags},
    libc::*,
};
use std::{
    io::{Seek, SeekFrom, Write},
    os::unix::fs::FileExt,
};

/// The outcome of a write whose bytes are in the file.
pub enum Written {
    Complete(i64),
    /// The write ends with this count when its asker gets the answer of the watcher or of a sync.
    Pending(i64),
}

impl Kernel {
    /// Serves a call that writes to a file in memory.
    pub(super) fn write_file(&mut self, id: FileId, inode: Inode, transfer: &Transfer) -> Reply {
        match self.begin_write(id, inode, transfer, self.current_asker())? {
            Written::Complete(count) => Ok(count),
            Written::Pending(count) => self.await_answer(Some(count)),
        }
    }

    /// Writes to a file in memory. It parks the thread only before the bytes are written.
    pub(super) fn begin_write(
        &mut self,
        id: FileId,
        inode: Inode,
        transfer: &Transfer,
        asker: Asker,
    ) -> Reply<Written> {
        let Inode { device, number: file } = inode;
        let flags = self.flags_for_write(id, inode) | transfer.mode;
        let limit = self.call.write_limit.take().unwrap_or(usize::MAX);
        let bytes = Bytes::from(self.outgoing(transfer, limit)?);
        let mut duplicate = &self.file(id).duplicate;
        let offset = match transfer.offset {
            _ if flags & O_APPEND != 0 => duplicate.metadata()?.len(),
            Some(offset) => offset,
            None => duplicate.stream_position()?,
        };
        let change = Change::Write { file, offset, bytes: bytes.clone() };
        if self.disks.0.get(&device).is_some_and(|disk| disk.asks_before_writes) {
            self.ask_before(device, change.clone())?;
        }

        let duplicate = &mut self.file(id).duplicate;
        if transfer.mode & O_APPEND != 0 && transfer.offset.is_none() {
            duplicate.seek(SeekFrom::End(0))?;
        }
        let written = match transfer.offset {
            Some(_) => duplicate.write_all_at(&bytes, offset),
            None => duplicate.write_all(&bytes),
        };
        self.check_space(written.map_err(Stop::from))?;
        if bytes.is_empty() {
            return Ok(Written::Complete(0));
        }
        if flags & O_APPEND != 0 && !self.disks.has(device) {
            self.note_appended_bytes(inode, offset, &bytes);
        }
        if self.appended.has(inode) {
            self.appended.note_write(id, &bytes);
            self.record_report(&bytes);
        } else {
            self.record_output(&bytes);
        }
        self.note_change(device, &change);
        self.trace_write(id, inode, offset, &bytes);

        let count = self.progress(bytes.len())?;
        if flags & O_DSYNC != 0 {
            self.tell(device, Moment::Past, change);
            // O_SYNC has the bit of O_DSYNC, and another one.
            let is_data_only = flags & O_SYNC != O_SYNC;
            self.begin_sync(
                Scope { range: Some(offset..offset + bytes.len() as u64), ..Scope::of_file(inode, is_data_only) },
                asker,
            );
        } else if self.disks.has(device) {
            self.report(device, asker, Moment::After, change.into());
        } else {
            return Ok(Written::Complete(count));
        }
        Ok(Written::Pending(count))
    }

    /// Returns the flags of an open file, which gets O_APPEND if programs may only append to it.
    fn flags_for_write(&mut self, id: FileId, inode: Inode) -> i32 {
        let mut flags = descriptor::flags(&self.file(id).duplicate);
        if flags & O_APPEND == 0 && self.appended.has(inode) {
            flags |= O_APPEND;
            descriptor::set_flags(&self.file(id).duplicate, flags);
        }
        flags
    }

    fn note_appended_bytes(&mut self, inode: Inode, offset: u64, bytes: &[u8]) {
        // Libraries write a line in parts.
        if !bytes.ends_with(b"\n") && self.appended.is_named(inode) {
            self.call.keeps_turn = true;
        } else {
            self.note_append(inode, offset + bytes.len() as u64);
        }
    }

    pub(super) fn sys_truncate(&mut self, path: Pointer<u8>, length: u64) -> Reply {
        let found = self.look_up(PathAt::here(path), AtFlags::empty())?;
        self.set_length(found.inode, length)
    }

    pub(super) fn sys_ftruncate(&mut self, descriptor: Descriptor, length: u64) -> Reply {
        let found = self.look_up_descriptor(descriptor)?;
        self.set_length(found.inode, length)
    }

    fn set_length(&mut self, inode: Inode, length: u64) -> Reply {
        if self.appended.has(inode) {
            return Ok(0);
        }
        let Inode { device, number: file } = inode;
        self.change(device, Change::SetLength { file, length }, |kernel, _| kernel.perform())
    }

    pub(super) fn sys_fallocate(
        &mut self,
        descriptor: Descriptor,
        mode: FallocateFlags,
        offset: u64,
        length: u64,
    ) -> Reply {
        let (id, Kind::Private(Inode { device, number: file })) = self.find(descriptor)? else {
            return Err(Stop::Pass);
        };
        let Some(end) = offset.checked_add(length).filter(|end| length > 0 && i64::try_from(*end).is_ok()) else {
            return error(EINVAL);
        };
        if mode.intersects(FallocateFlags::FALLOC_FL_COLLAPSE_RANGE | FallocateFlags::FALLOC_FL_INSERT_RANGE) {
            return Err(Stop::Unsupported("with FALLOC_FL_COLLAPSE_RANGE or FALLOC_FL_INSERT_RANGE"));
        }
        if descriptor::flags(&self.file(id).duplicate) & O_ACCMODE == O_RDONLY {
            return error(EBADF);
        }
        // Databases reserve much more than they write, so the space stays a hole.
        self.change(device, Change::Allocate { file, offset, length, mode: mode.bits() }, |kernel, _| {
            if mode.intersects(FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_ZERO_RANGE) {
                let punch = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
                kernel.execute(SYS_fallocate, registers![descriptor, punch, offset, length])?;
            }
            let duplicate = &kernel.file(id).duplicate;
            if !mode.contains(FallocateFlags::FALLOC_FL_KEEP_SIZE) && end > duplicate.metadata()?.len() {
                duplicate.set_len(end)?;
            }
            Ok(0)
        })
    }
}
