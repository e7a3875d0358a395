//! The calls that change or sync the content of files, and the notices with which a watcher follows a file system.

use super::{
    error,
    map::{MappedFile, WHOLE},
    name::Place,
    transfer::Transfer,
};
use crate::{
    Change, FILE_BYTES_MAX, Moment, Notice,
    clock::MICROSECOND,
    kernel::{FileId, Inode, Kernel, Kind, Progress, Question, Reply, Stop},
    linux::{Tid, descriptor},
    net::HostId,
};
use bytes::Bytes;
use nix::{errno::Errno, libc::*};
use rand::RngExt;
use std::{
    collections::{BTreeMap, BTreeSet},
    io::{Seek, SeekFrom, Write},
    ops::Range,
    os::unix::fs::FileExt,
};

/// The time of a sync, as on a fast disk.
const SYNC_TIME: Range<i64> = 100 * MICROSECOND..1000 * MICROSECOND;

/// The watched file systems, by their device.
#[derive(Default)]
pub struct Disks(pub(super) BTreeMap<u64, Disk>);

#[derive(Default)]
pub struct Disk {
    pub watch: FileId,
    /// The notices that the watcher has not read, each after its length.
    notices: Vec<u8>,
    pub has_ended: bool,
    pub asks_before_writes: bool,
    /// The hosts that have changed a file.
    users: BTreeSet<HostId>,
    /// The files that were written since they were last closed.
    written: BTreeSet<u64>,
    pub mapped: BTreeMap<u64, MappedFile>,
    /// The cost of the files that were added to these since the unmapped ones were last removed.
    pub newly_mapped_bytes: u64,
}

impl Disks {
    pub fn has(&self, device: u64) -> bool {
        self.0.get(&device).is_some_and(|disk| !disk.has_ended)
    }

    pub fn has_notices(&self, device: u64) -> bool {
        self.0.get(&device).is_none_or(|disk| disk.has_ended || !disk.notices.is_empty())
    }

    pub(super) fn take_notices(&mut self, device: u64, most: usize) -> Reply<Vec<u8>> {
        match (self.has_notices(device), self.0.get_mut(&device)) {
            (true, Some(Disk { notices, .. })) => Ok(notices.drain(..most.min(notices.len())).collect()),
            _ => error(EAGAIN),
        }
    }
}

impl Kernel {
    pub(super) fn add_watch(&mut self, device: u64, watch: FileId) {
        self.disks.0.insert(device, Disk { watch, ..Disk::default() });
    }

    pub fn remove_watch(&mut self, device: u64, watch: FileId) {
        self.disks.0.retain(|_, disk| disk.watch != watch);
        self.inodes.forget_device(device);
    }

    pub(super) fn tell(&mut self, device: u64, moment: Moment, change: Change) {
        let Some(disk) = self.disks.0.get_mut(&device).filter(|disk| !disk.has_ended) else { return };
        if let Change::Write { file, .. } = change {
            disk.written.insert(file);
        }
        let notice = postcard::to_stdvec(&Notice { thread: self.current as u32, moment, change });
        let notice = notice.expect("a notice has only plain data");
        disk.notices.extend_from_slice(&(notice.len() as u64).to_le_bytes());
        disk.notices.extend_from_slice(&notice);
        let watch = disk.watch;
        self.notify(watch, POLLIN);
    }

    /// Parks the thread until the watcher has answered. If the call has a result, the answer ends it.
    fn ask<T>(&mut self, device: u64, moment: Moment, change: Change, result: Option<i64>) -> Reply<T> {
        self.tell(device, moment, change);
        self.call.question = Question::Open { result };
        Err(Stop::Park)
    }

    /// Asks the watcher, if there is one, whether a change may happen. Returns its answer when the handler runs again.
    pub(super) fn ask_before(&mut self, device: u64, change: &Change) -> Reply<()> {
        match self.call.question {
            Question::Answered(answer) => Ok(answer?),
            _ if self.disks.has(device) => self.ask(device, Moment::Before, change.clone(), None),
            _ => Ok(()),
        }
    }

    pub(super) fn answer(&mut self, tid: Tid, error: i32) -> Reply {
        let call = self.threads.get_mut(&tid).and_then(|thread| thread.call.as_mut()).ok_or(Errno::ESRCH)?;
        let answer = if error == 0 { Ok(()) } else { Err(Errno::from_raw(error)) };
        if let Question::Open { result } = call.question {
            call.question =
                result.map_or(Question::Answered(answer), |result| Question::Decided(answer.and(Ok(result))));
        }
        self.wake(tid);
        Ok(0)
    }

    /// Makes a change between two questions to the watcher, if there is one. `perform` completes its description.
    pub(super) fn change(
        &mut self,
        device: u64,
        mut change: Change,
        perform: &mut dyn FnMut(&mut Kernel, &mut Change) -> Reply,
    ) -> Reply {
        self.ask_before(device, &change)?;
        if let Change::SetLength { file, .. } | Change::Allocate { file, .. } = change {
            self.write_back(device, Some(file), WHOLE);
        }
        let reply = perform(self, &mut change);
        let result = self.check_space(reply).inspect_err(|_| self.tell(device, Moment::Never, change.clone()))?;
        self.note_change(device, &change);
        if !self.disks.has(device) {
            return Ok(result);
        }
        self.ask(device, Moment::After, change, Some(result))
    }

    fn note_change(&mut self, device: u64, change: &Change) {
        let files = match change {
            Change::Make { name, file, .. } => [name.0, *file],
            Change::Link { name, .. } | Change::Remove(name) => [name.0; 2],
            Change::Rename { from, to, .. } => [from.0, to.0],
            Change::Write { file, .. } | Change::SetLength { file, .. } | Change::Allocate { file, .. } => [*file; 2],
            _ => return,
        };
        files.into_iter().for_each(|file| self.touch((device, file)));
        // inotify reports changes through a stream.
        self.files.are_streams_touched = true;
        let host = self.thread().host;
        if let Some(disk) = self.disks.0.get_mut(&device) {
            disk.users.insert(host);
            disk.mapped.entry(files[1]).and_modify(|mapped| mapped.follow(change));
        }
    }

    /// A program must not be blamed for the limit of the simulation.
    fn check_space(&mut self, reply: Reply) -> Reply {
        if reply == error(ENOSPC) {
            self.fail(format!("the files of the programs need more than {} GiB", FILE_BYTES_MAX >> 30));
        }
        reply
    }

    pub(super) fn write_file(&mut self, id: FileId, (device, file): Inode, transfer: &Transfer) -> Reply {
        let is_appended = self.appended.has((device, file));
        let mut flags = descriptor::flags(&self.file(id).duplicate);
        if is_appended && flags & O_APPEND == 0 {
            flags |= O_APPEND;
            descriptor::set_flags(&self.file(id).duplicate, flags);
        }
        flags |= transfer.mode;
        if self.call.transferred() == 0 {
            let (bytes, mut duplicate) = (Bytes::from(self.outgoing(transfer, usize::MAX)?), &self.file(id).duplicate);
            let offset = match transfer.offset {
                _ if flags & O_APPEND != 0 => duplicate.metadata()?.len(),
                Some(offset) => offset,
                None => duplicate.stream_position()?,
            };
            let change = Change::Write { file, offset, bytes: bytes.clone() };
            if self.disks.has(device) && self.disks.0[&device].asks_before_writes {
                self.ask_before(device, &change)?;
            }
            let duplicate = &mut self.file(id).duplicate;
            if transfer.mode & O_APPEND != 0 && transfer.offset.is_none() {
                duplicate.seek(SeekFrom::End(0))?;
            }
            let written = if transfer.offset.is_some() {
                duplicate.write_all_at(&bytes, offset)
            } else {
                duplicate.write_all(&bytes)
            };
            if self.check_space(written.map(|()| bytes.len() as i64).map_err(Stop::from))? == 0 {
                return Ok(0);
            }
            self.call.progress = Progress::Transferred(bytes.len());
            if flags & O_APPEND != 0 && !self.disks.has(device) {
                // Libraries write a line in parts.
                if !bytes.ends_with(b"\n") && self.appended.is_named((device, file)) {
                    self.call.keeps_turn = true;
                } else {
                    self.note_append((device, file), offset + bytes.len() as u64);
                }
            }
            if is_appended {
                self.appended.note_write(id, &bytes);
                self.record_report(&bytes);
            } else {
                self.record_output(&bytes);
            }
            self.note_change(device, &change);
            if self.disks.has(device) {
                return self.ask(device, Moment::After, change, None);
            }
        } else if let Question::Answered(answer) = self.call.question {
            answer?;
        }
        if flags & O_DSYNC != 0 {
            self.sync(device, Some(file), 0..0, flags & O_SYNC != O_SYNC)
        } else {
            self.progress(self.call.transferred())
        }
    }

    pub fn note_close(&mut self, (device, file): Inode) {
        if self.disks.0.get_mut(&device).is_some_and(|disk| disk.written.remove(&file)) {
            self.tell(device, Moment::Past, Change::Close(file));
        }
    }

    pub(super) fn set_length(&mut self, place: Place, length: u64) -> Reply {
        let (device, file) = self.look_up(place, 0)?.inode;
        if self.appended.has((device, file)) {
            return Ok(0);
        }
        self.change(device, Change::SetLength { file, length }, &mut |kernel, _| kernel.perform())
    }

    pub(super) fn allocate(&mut self, descriptor: u64, mode: i32, offset: u64, length: u64) -> Reply {
        let (id, Kind::Private((device, file))) = self.find(descriptor)? else { return Err(Stop::Pass) };
        let Some(end) = offset.checked_add(length).filter(|end| length > 0 && *end < 1 << 63) else {
            return error(EINVAL);
        };
        if mode & (FALLOC_FL_COLLAPSE_RANGE | FALLOC_FL_INSERT_RANGE) != 0 {
            return Err(Stop::Unsupported("with FALLOC_FL_COLLAPSE_RANGE or FALLOC_FL_INSERT_RANGE"));
        } else if descriptor::flags(&self.file(id).duplicate) & O_ACCMODE == O_RDONLY {
            return error(EBADF);
        }
        // Databases reserve much more than they write, so the space stays a hole.
        self.change(device, Change::Allocate { file, offset, length, mode }, &mut |kernel, _| {
            if mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE) != 0 {
                let punch = (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE) as u64;
                kernel.execute(SYS_fallocate, &[descriptor, punch, offset, length])?;
            }
            let duplicate = &kernel.file(id).duplicate;
            if mode & FALLOC_FL_KEEP_SIZE == 0 && end > duplicate.metadata()?.len() {
                duplicate.set_len(end)?;
            }
            Ok(0)
        })
    }

    pub(super) fn sync_descriptor(&mut self, descriptor: u64) -> Reply {
        let (id, kind) = self.hold(descriptor)?;
        match (kind, self.call.number) {
            _ if descriptor::flags(&self.file(id).duplicate) & O_PATH != 0 => error(EBADF),
            (Kind::Private((device, _)), SYS_syncfs) => self.sync(device, None, WHOLE, false),
            (Kind::Private((device, file)), number) => self.sync(device, Some(file), WHOLE, number == SYS_fdatasync),
            _ => Err(Stop::Pass),
        }
    }

    /// Syncs the disks that the host of the thread has used, one after the other.
    pub(super) fn sync_host(&mut self) -> Reply {
        let host = self.thread().host;
        let last = if let Progress::SyncedUpTo(watch) = self.call.progress { watch } else { 0 };
        let left =
            self.disks.0.iter().filter(|(_, disk)| disk.watch > last && !disk.has_ended && disk.users.contains(&host));
        let Some((watch, device)) = left.map(|(device, disk)| (disk.watch, *device)).min() else { return Ok(0) };
        let reply = self.sync(device, None, WHOLE, false);
        if let Question::Open { result } = &mut self.call.question {
            // The call goes on with the next disk, whatever the answer is.
            *result = None;
            self.call.progress = Progress::SyncedUpTo(watch);
        }
        reply
    }

    /// Lets a sync take its time, and ends the call with the number of bytes that it has written. Of the writes through maps,
    /// it stores those in a range of the file.
    pub(super) fn sync(&mut self, device: u64, file: Option<u64>, mapped: Range<u64>, is_data_only: bool) -> Reply {
        let time = self.rng.random_range(SYNC_TIME);
        self.delay(time)?;
        let written = if let Progress::Transferred(count) = self.call.progress { count } else { 0 };
        let result = self.progress(written)?;
        if !self.disks.has(device) {
            return Ok(result);
        }
        self.write_back(device, file, mapped);
        self.ask(device, Moment::Before, Change::Sync { file, is_data_only }, Some(result))
    }
}
