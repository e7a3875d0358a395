//! The places where seeded bugs change the storage. [`Bug`] describes each of them.
//!
//! If no bug is switched on, `sync` and `sync_dir` only do what their names say, `may_write_directly` returns true, and
//! `may_cut_damage` returns false.

use super::disk::{Disk, DiskFile};
use crate::raft::{Bug, Bugs};
use std::{io, path::Path};

impl Bugs {
    pub(super) fn sync_dir(self, disk: &mut dyn Disk, dir: &Path) -> io::Result<()> {
        if self.has(Bug::NoDirectorySync) { Ok(()) } else { disk.sync_dir(dir) }
    }

    pub(super) fn sync(self, file: &mut dyn DiskFile) -> io::Result<()> {
        let synced = file.sync();
        if synced.is_err() && self.has(Bug::RetryFsync) { file.sync() } else { synced }
    }

    /// A direct write is its own sync, so the bug could not try that again.
    pub(super) fn may_write_directly(self) -> bool {
        !self.has(Bug::RetryFsync)
    }

    pub(super) fn may_cut_damage(self) -> bool {
        self.has(Bug::TruncateAtDamage)
    }
}
