//! The part of a file that survives a power failure.

use super::{BLOCK_BYTES, BLOCK_SECTORS, Changes, Content, SECTOR_BYTES, Sector, ZEROS};
use crate::disk::{FileSystem, Loss};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    os::unix::fs::FileExt,
};

/// The length and the sectors of a file after a power failure.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Remainder {
    pub length: u64,
    /// The sectors that do not keep their newest bytes.
    pub(super) stale: BTreeMap<u64, Stale>,
    /// The blocks that are holes again.
    pub(super) holes: BTreeSet<u64>,
    /// The shares that survive: of the overwritten sectors, of the change of the length, and of the appended sectors below
    /// that length.
    pub shares: [Share; 3],
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Stale {
    /// The first group whose change is lost, or `None` if only a failed sync has lost one.
    pub group: Option<u64>,
    pub bytes: Sector,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Share {
    Nothing,
    Part,
    All,
}

impl Share {
    pub fn of(kept: u64, all: u64) -> Share {
        match kept {
            0 => Share::Nothing,
            _ if kept == all => Share::All,
            _ => Share::Part,
        }
    }
}

/// The changes of one sector that are not stored.
pub(super) struct History {
    pub sector: u64,
    pub groups: Vec<u64>,
    /// How many of them survive, the oldest first.
    pub kept: usize,
}

impl History {
    pub fn start(&self) -> u64 {
        self.sector * SECTOR_BYTES
    }

    pub fn count_before(&self, group: u64) -> usize {
        self.groups.partition_point(|own| *own < group)
    }

    fn is_kept(&self) -> bool {
        self.kept == self.groups.len()
    }

    pub fn shares_block(&self, other: &History) -> bool {
        self.sector / BLOCK_SECTORS == other.sector / BLOCK_SECTORS
    }
}

impl Content {
    /// Chooses the changes that a power failure keeps. The entries of the journal that survive must have been stored, and
    /// `lost_entry` is the number of the first other one. `label` distinguishes the file from others.
    pub fn plan_loss(&self, file_system: FileSystem, loss: Loss, lost_entry: u64, label: &str) -> Remainder {
        let mut sectors = self.histories();
        if sectors.is_empty() && self.length == self.synced_length {
            return self.remainder(&[], self.length);
        }
        let numbers = Vec::from_iter(sectors.iter().map(|history| history.sector));
        let survivors = loss.surviving_sectors(&numbers, label);
        let groups = Vec::from_iter(self.changes.keys().copied());
        let writebacks = loss.earlier_writebacks(sectors.len(), groups.len(), label);
        for (place, history) in sectors.iter_mut().enumerate() {
            history.kept = match file_system {
                _ if survivors[place] => history.groups.len(),
                FileSystem::Ordered => 0,
                _ => history.count_before(groups[writebacks[place]]),
            };
        }
        let length = match file_system {
            FileSystem::Ext4 => self.restrict_to_ext4(&mut sectors, loss, lost_entry, label),
            FileSystem::Posix if loss.leaves_gaps(label) => self.draw_any_length(u64::MAX, loss, label),
            _ => self.length_of_kept(&sectors, loss),
        };
        for history in &mut sectors {
            // A file that was cut off and is not gets back all that was behind its end.
            let is_back =
                file_system == FileSystem::Ordered && length.min(history.start() + SECTOR_BYTES) > self.length;
            if is_back || history.start() >= length {
                history.kept = 0;
            } else if history.start() >= self.length.next_multiple_of(BLOCK_BYTES) {
                history.kept = history.kept.min(history.groups.len() - 1);
            }
        }
        self.remainder(&sectors, length)
    }

    fn histories(&self) -> Vec<History> {
        let mut groups = BTreeMap::<u64, Vec<u64>>::new();
        for (group, changes) in &self.changes {
            for sector in changes.sectors.keys() {
                groups.entry(*sector).or_default().push(*group);
            }
        }
        groups.into_iter().map(|(sector, groups)| History { sector, groups, kept: 0 }).collect()
    }

    /// Returns the length of a file that becomes longer when the bytes at its end are stored.
    fn length_of_kept(&self, sectors: &[History], loss: Loss) -> u64 {
        if loss != Loss::Whole && sectors.iter().all(History::is_kept) {
            return self.length;
        }
        let end = sectors.iter().rfind(|history| history.is_kept()).map_or(0, |last| last.start() + SECTOR_BYTES);
        end.min(self.length).max(self.synced_length)
    }

    /// Returns the group that has first written to the block of these sectors, if the disk has a hole there.
    pub(super) fn filling_group(&self, block: &[History]) -> Option<u64> {
        let first = block.iter().map(|history| history.groups[0]).min()?;
        self.changes[&first].new_blocks.contains(&(block[0].sector / BLOCK_SECTORS)).then_some(first)
    }

    fn remainder(&self, sectors: &[History], length: u64) -> Remainder {
        let failed = self.failed.iter().map(|(sector, bytes)| (*sector, Stale { group: None, bytes: bytes.clone() }));
        let mut stale = BTreeMap::from_iter(failed);
        for History { sector, groups, kept } in sectors {
            let failed = stale.remove(sector).filter(|_| *kept == 0);
            if let Some(group) = groups.get(*kept) {
                let bytes = failed.map_or_else(|| self.changes[group].sectors[sector].clone(), |failed| failed.bytes);
                stale.insert(*sector, Stale { group: Some(*group), bytes });
            }
        }
        let holes = sectors
            .chunk_by(History::shares_block)
            .filter(|block| block.iter().all(|history| history.kept == 0) && self.filling_group(block).is_some())
            .map(|block| block[0].sector / BLOCK_SECTORS)
            .filter(|block| self.failed.range(block * BLOCK_SECTORS..(block + 1) * BLOCK_SECTORS).next().is_none())
            .collect();
        let below = |length: u64| sectors.partition_point(|history| history.start() < length);
        let (overwritten, appended) = sectors[..below(length)].split_at(below(length.min(self.synced_length)));
        let of_length = Share::of(length.abs_diff(self.synced_length), self.length.abs_diff(self.synced_length));
        Remainder { length, stale, holes, shares: [share_of(overwritten), of_length, share_of(appended)] }
    }

    /// Makes the file what is left of it.
    pub fn lose_power(&mut self, Remainder { length, stale, holes, .. }: &Remainder) -> io::Result<()> {
        let length = *length;
        // A file that has not changed need not be opened.
        if length != self.length {
            self.file()?.set_len(length)?;
        }
        for block in holes.range(..length.div_ceil(BLOCK_BYTES)) {
            match self.punch(block * BLOCK_BYTES..(block + 1) * BLOCK_BYTES) {
                Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                    self.restore(block * BLOCK_BYTES, &[0; BLOCK_BYTES as usize], length)?;
                }
                punched => punched?,
            }
        }
        for (sector, Stale { bytes, .. }) in stale.range(..length.div_ceil(SECTOR_BYTES)) {
            if !holes.contains(&(sector / BLOCK_SECTORS)) {
                self.restore(sector * SECTOR_BYTES, bytes.as_deref().unwrap_or(&ZEROS), length)?;
            }
        }
        self.changes = BTreeMap::from([(self.begin_sync(), Changes { length, ..Changes::default() })]);
        self.failed.clear();
        self.allocated.end = self.allocated.end.min(length);
        self.length = length;
        self.synced_length = length;
        Ok(())
    }

    fn restore(&self, offset: u64, bytes: &[u8], length: u64) -> io::Result<()> {
        self.file()?.write_all_at(&bytes[..bytes.len().min((length - offset) as usize)], offset)
    }
}

fn share_of(sectors: &[History]) -> Share {
    let kept = sectors.iter().map(|history| history.kept as u64).sum();
    Share::of(kept, sectors.iter().map(|history| history.groups.len() as u64).sum())
}
