//! The operations that a fault holds, and lets fail.

use super::{Volume, durability::Sync};
use crate::disk::{
    FileCall,
    content::BLOCK_BYTES,
    watch::{Reached, Release},
};
use nix::errno::Errno;
use std::{ffi::OsStr, ops::Range, path::PathBuf};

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

    /// Holds a change of a file or directory before it happens. `written` has the offsets of a write. Returns the number of its
    /// bytes that are left, if it is cut short.
    pub fn hold_change(
        &self,
        reached: &mut Reached,
        (file, written): (u64, Range<u64>),
        is_killed: IsKilled,
    ) -> Result<Option<u64>, Errno> {
        let refuse = |error| {
            self.note_failure(file);
            self.record_refusal(file, error);
            Err(error)
        };
        match (reached.hold(false, is_killed), first_part(written.clone())) {
            (Release::Go, _) => Ok(None),
            (Release::Killed, _) => Err(Errno::EIO),
            (Release::Fail(error), _) => refuse(error),
            (Release::Cut, None) => refuse(Errno::ENOSPC),
            (Release::Cut, part) => {
                self.note_failure(file);
                self.record_short_write(file, written.start, written.end - written.start);
                Ok(part)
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

/// Returns about half of the bytes of a write, up to the end of a block. Linux finds space for whole blocks, so it never cuts a
/// write within one.
pub(in crate::disk) fn first_part(written: Range<u64>) -> Option<u64> {
    let middle = written.start.midpoint(written.end);
    let first_end = (written.start + 1).next_multiple_of(BLOCK_BYTES);
    let end = first_end.max(middle - middle % BLOCK_BYTES);
    (end < written.end).then(|| end - written.start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_is_cut_only_at_the_end_of_a_block() {
        let parts = [0..0, 1800..1904, 0..4096, 4000..4097, 0..8192, 100..20_000].map(first_part);
        assert_eq!(parts, [None, None, None, Some(96), Some(4096), Some(8092)]);
    }
}
