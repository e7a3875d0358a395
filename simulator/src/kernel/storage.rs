//! The space and the activity of the disks, as tools such as df(1) and iostat(1) show them.

use crate::{Change, Moment, PRIVATE_FOLDERS};
use nix::sys::statvfs::statvfs;
use std::{collections::BTreeMap, fs, os::unix::fs::MetadataExt};

/// The only block device. It stands for all watched file systems together.
pub const BLOCK_DEVICE: &str = "vda";
const SECTOR_BYTES: u64 = 512;

pub struct Storage {
    /// The blocks that each private folder has used at the start, by its device. They hold the files that describe the
    /// simulation, which may differ between a run and its replay.
    pub initial_blocks: BTreeMap<u64, u64>,
    writes: u64,
    written_sectors: u64,
    syncs: u64,
}

impl Storage {
    pub(super) fn new() -> Storage {
        let used = |folder| {
            let system = statvfs(folder).ok()?;
            Some((fs::metadata(folder).ok()?.dev(), system.blocks() - system.blocks_free()))
        };
        let initial_blocks = PRIVATE_FOLDERS.into_iter().filter_map(used).collect();
        Storage { initial_blocks, writes: 0, written_sectors: 0, syncs: 0 }
    }

    /// Counts a report to the watcher of a file system.
    pub fn count(&mut self, moment: Moment, change: &Change) {
        match (moment, change) {
            (Moment::After | Moment::Past, Change::Write { bytes, .. }) => {
                self.writes += 1;
                self.written_sectors += (bytes.len() as u64).div_ceil(SECTOR_BYTES);
            }
            (Moment::Before, Change::Sync { .. }) => self.syncs += 1,
            _ => {}
        }
    }

    /// Returns the 17 counters of the block device. All files are cached, so it has no reads.
    pub fn counters(&self) -> String {
        format!("0 0 0 0 {} 0 {} 0 0 0 0 0 0 0 0 {} 0\n", self.writes, self.written_sectors, self.syncs)
    }
}
