//! Temporary folders for runs.

use nix::sys::statvfs::{FsFlags, statvfs};
use std::{ops::Deref, path::Path, thread};
use tempfile::TempDir;

const PREFIX: &str = "whitewater-test-";
const MEMORY: &str = "/dev/shm";
/// A container may have only 64 MiB there.
const FREE_BYTES_MIN: u64 = 1 << 30;

/// A folder that is kept if its test fails, so that the run can be examined.
pub struct Folder(TempDir);

pub fn folder() -> Folder {
    Folder(TempDir::with_prefix(PREFIX).expect("a temporary folder"))
}

/// Returns a folder for a real cluster, in memory if the machine allows it. On a busy disk, a sync can take longer than an
/// election timeout.
pub fn folder_in_memory() -> Folder {
    let is_usable = statvfs(MEMORY).is_ok_and(|memory| {
        let free_bytes = memory.blocks_available() * memory.fragment_size();
        free_bytes >= FREE_BYTES_MIN && !memory.flags().contains(FsFlags::ST_NOEXEC)
    });
    if !is_usable {
        return folder();
    }
    TempDir::with_prefix_in(PREFIX, MEMORY).map_or_else(|_| folder(), Folder)
}

impl Deref for Folder {
    type Target = TempDir;

    fn deref(&self) -> &TempDir {
        &self.0
    }
}

impl AsRef<Path> for Folder {
    fn as_ref(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if thread::panicking() {
            self.0.disable_cleanup(true);
            eprintln!("the files of this test are kept in {}", self.0.path().display());
        }
    }
}
