//! The operations that a fault holds, and lets fail.

use super::{Volume, durability::Sync};
use crate::disk::{
    FileCall,
    watch::{Reached, Release},
};
use nix::errno::Errno;
use std::{ffi::OsStr, path::PathBuf};

/// Returns whether a thread has been killed.
type IsKilled = fn(u32) -> bool;

impl Volume {
    /// Returns the path of a file, or of a name in a directory.
    pub fn path_of(&self, file: u64, name: Option<&OsStr>) -> Option<PathBuf> {
        self.path(file).map(|path| name.map(|name| path.join(name)).unwrap_or(path))
    }

    /// Counts an operation of a thread on a file, or on a name in a directory.
    pub fn count(&self, thread: u32, call: FileCall, file: u64, name: Option<&OsStr>) -> Option<Reached> {
        self.watch.count(thread, call, || self.path_of(file, name))
    }

    /// Holds a change of a file or directory before it happens. Returns whether it is cut short.
    pub fn hold_change(&self, reached: &mut Reached, file: u64, is_killed: IsKilled) -> Result<bool, Errno> {
        match reached.hold(false, is_killed) {
            Release::Go => Ok(false),
            Release::Killed => Err(Errno::EIO),
            Release::Fail(error) => {
                self.note_failure(file);
                self.record_refusal(file, error);
                Err(error)
            }
            Release::Cut => {
                self.note_failure(file);
                Ok(true)
            }
        }
    }

    /// Ends a sync, and holds it before and after that.
    pub fn finish_held_sync(&self, sync: Sync, reached: &mut Reached, is_killed: IsKilled) -> Result<(), Errno> {
        match reached.hold(false, is_killed) {
            Release::Go | Release::Cut => self.finish_sync(sync).inspect(|()| _ = reached.hold(true, is_killed)),
            Release::Killed => Err(Errno::EIO),
            Release::Fail(error) => {
                self.faults.note_failure(true);
                let operation = sync.operation;
                let failed = self.end_sync(sync, false).map_err(|_| error);
                self.record_end_of_sync(operation, failed);
                failed
            }
        }
    }

    /// Notes that a fault has refused a change, or has cut it short.
    pub(super) fn note_failure(&self, file: u64) {
        self.faults.note_failure(false);
        self.usage().note_error(file);
    }
}
