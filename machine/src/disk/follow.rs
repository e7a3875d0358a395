//! Shows each call that changes a disk to a follower, before it takes effect. Only a simulation does that.

use super::{FileCall, SavedDisk, metadata, volume::Volume};
use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
};

pub struct Follower {
    /// Returns the context of the call: a number that tells it from other calls of its sort on such files.
    pub see: Box<dyn Fn(&SeenCall<'_>) -> u32 + Send + Sync>,
    /// Whether it calls [`SeenCall::save`].
    pub saves: bool,
}

/// A call that is about to change a disk. No other call on that disk ends while the follower looks at it.
pub struct SeenCall<'a> {
    pub call: FileCall,
    /// The path from the data directory; for a rename, the new one.
    pub path: PathBuf,
    /// A hash of the caller's stack, or 0.
    pub stack: u64,
    /// Whether the call is a write that a fault can cut short.
    pub can_be_short: bool,
    /// The file of the call, or the directory of its name.
    pub(super) file: u64,
    pub(super) volume: &'a Volume,
    /// The folder that the node uses, and the volume's number for each inode there.
    pub(super) mounted: &'a Path,
    pub(super) numbers: &'a BTreeMap<u64, u64>,
}

impl SeenCall<'_> {
    /// Returns whether names, the length of the call's file, its bytes, and the bytes of other files are not synced.
    pub fn unsynced_sorts(&self) -> [bool; 4] {
        self.volume.unsynced_sorts(self.file)
    }

    /// Returns the length of all files.
    pub fn disk_bytes(&self) -> u64 {
        self.volume.bytes()
    }

    /// Copies the disk as it is before the call.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn save(&self) -> io::Result<SavedDisk> {
        for path in self.volume.paths().into_values() {
            // Another thread may have changed a name, and wait for the volume to follow.
            let _gone =
                metadata::adopt(self.volume, &self.mounted.join(path), |inode| self.numbers.get(&inode).copied());
        }
        self.volume.save()
    }
}
