//! The calls that sync files.
//!
//! A sync takes some time, and then the watcher of its disk decides its result. As on Linux, a sync that has begun goes on
//! if its process is killed. Otherwise, a restarted program could read the bytes of a write with O_DSYNC that are not stored.

use super::{
    disk::Asker,
    error,
    map::{WHOLE, whole_pages},
};
use crate::{
    Change, Moment, Subject,
    clock::MICROSECOND,
    kernel::{Alarm, Descriptor, FileId, Inode, Kernel, Kind, Progress, Reply, Stop},
    linux::descriptor,
};
use nix::libc::*;
use rand::RngExt;
use std::ops::Range;

/// The time of a sync, as on a fast disk.
const SYNC_TIME: Range<i64> = 100 * MICROSECOND..1000 * MICROSECOND;

/// The data that a sync stores.
#[derive(Clone)]
pub struct Scope {
    pub device: u64,
    /// `None` stands for all files of the device.
    pub file: Option<u64>,
    /// The bytes of the file, if not all.
    pub range: Option<Range<u64>>,
    pub is_data_only: bool,
}

impl Scope {
    pub fn of_file(Inode { device, number: file }: Inode, is_data_only: bool) -> Scope {
        Scope { device, file: Some(file), range: None, is_data_only }
    }

    fn of_device(device: u64) -> Scope {
        Scope { device, file: None, range: None, is_data_only: false }
    }
}

/// A sync whose time has not passed.
pub struct PendingSync {
    scope: Scope,
    asker: Asker,
    /// The watch of the device when the sync began.
    watch: Option<FileId>,
    /// The stack of the call. Its thread may end before the sync does.
    stack: u64,
}

impl Kernel {
    pub(super) fn sys_fsync(&mut self, descriptor: Descriptor) -> Reply {
        let inode = self.file_to_sync(descriptor)?;
        self.sync(Scope::of_file(inode, false))
    }

    pub(super) fn sys_fdatasync(&mut self, descriptor: Descriptor) -> Reply {
        let inode = self.file_to_sync(descriptor)?;
        self.sync(Scope::of_file(inode, true))
    }

    pub(super) fn sys_syncfs(&mut self, descriptor: Descriptor) -> Reply {
        let device = self.file_to_sync(descriptor)?.device;
        self.sync(Scope::of_device(device))
    }

    /// Syncs the disks that the host of the thread has used, in the order of their watches. It reports no errors.
    pub(super) fn sys_sync(&mut self) -> Reply {
        let host = self.thread().host;
        let last = if let Progress::SyncedUpTo(watch) = self.call.progress { watch } else { 0 };
        let used = self.disks.0.iter().filter(|(_, disk)| !disk.has_ended && disk.users.contains(&host));
        let next = used.filter(|(_, disk)| disk.watch > last).min_by_key(|(_, disk)| disk.watch);
        let Some((&device, disk)) = next else { return Ok(0) };
        self.call.progress = Progress::SyncedUpTo(disk.watch);
        self.begin_sync(Scope::of_device(device), self.current_asker());
        self.await_answer(None)
    }

    fn file_to_sync(&mut self, descriptor: Descriptor) -> Reply<Inode> {
        let (id, kind) = self.hold(descriptor)?;
        match kind {
            _ if descriptor::flags(&self.file(id).duplicate) & O_PATH != 0 => error(EBADF),
            Kind::Private(inode) => Ok(inode),
            _ => Err(Stop::Pass),
        }
    }

    /// Ends the current call with the result of a sync.
    pub(super) fn sync(&mut self, scope: Scope) -> Reply {
        let result = self.progress(0)?;
        self.begin_sync(scope, self.current_asker());
        self.await_answer(Some(result))
    }

    /// Begins a sync. The asker gets exactly one answer, and never during its current turn.
    pub(super) fn begin_sync(&mut self, scope: Scope, asker: Asker) {
        let end = self.now + self.rng.random_range(SYNC_TIME);
        let watch = self.disks.watch(scope.device);
        let Scope { device, file, is_data_only, .. } = scope;
        let stack = self.stack_for(device);
        self.trace_sync(asker.ticket, device, file, scope.range.clone());
        self.write_back(device, file, scope.range.as_ref().map_or(WHOLE, whole_pages));
        self.report(
            device,
            asker,
            Moment::Past,
            Subject::SyncBegins { file, is_data_only, range: scope.range.clone() },
        );
        self.set_alarm(end, Alarm::Sync(PendingSync { scope, asker, watch, stack }));
    }

    pub fn end_sync(&mut self, PendingSync { scope, asker, watch, stack }: PendingSync) {
        let Scope { device, file, is_data_only, .. } = scope;
        if watch.is_none() || watch != self.disks.watch(device) {
            return self.answer(asker.ticket, Ok(()));
        }
        self.report_with_stack(device, asker, Moment::Before, Change::Sync { file, is_data_only }.into(), stack);
    }
}
