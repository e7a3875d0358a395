//! The part of a file that survives a power failure.

use super::{BLOCK_BYTES, Changes, Content, SECTOR_BYTES, Sector, ZEROS};
use crate::disk::{FileSystem, Loss};
use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    os::unix::fs::FileExt,
};

/// The changes of a file that a power failure keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remainder {
    pub length: u64,
    /// The changed sectors that have their new bytes.
    pub sectors: BTreeSet<u64>,
    /// The shares of the overwritten sectors and of the change of the length that survive.
    pub shares: [Share; 2],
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

impl Content {
    /// Chooses the changes that a power failure keeps, if the journal stores the sync with the number `stored`. With
    /// `is_behind`, the journal of ext4 loses an entry. `label` distinguishes the file from others.
    pub fn plan_loss(
        &self,
        file_system: FileSystem,
        loss: Loss,
        stored: u64,
        is_behind: bool,
        label: &str,
    ) -> Remainder {
        let unstored = || self.changes.range(stored..).map(|(_, changes)| changes);
        let synced_length = match self.changes.range(..stored).next() {
            Some(_) => unstored().next().map_or(self.length, |changes| changes.length),
            None => self.synced_length,
        };
        let mut before = BTreeMap::new();
        for (sector, bytes) in unstored().flat_map(|changes| &changes.sectors) {
            before.entry(*sector).or_insert(bytes);
        }
        let sectors = Vec::from_iter(before.keys().copied());
        let mut survivors = loss.surviving_sectors(&sectors, label);
        let is_inside = |sector: u64| sector * SECTOR_BYTES < synced_length;
        if is_behind {
            // A new length and new blocks need the journal. Blocks that the file had already are written without it.
            let may_have_moved = unstored().any(|changes| changes.has_cleared);
            let has_new_blocks = unstored().any(|changes| changes.has_grown);
            for (sector, survives) in sectors.iter().zip(&mut survivors) {
                let may_be_hole = has_new_blocks && before[sector].is_none();
                *survives &= is_inside(*sector) && !may_have_moved && !may_be_hole;
            }
        } else if file_system == FileSystem::Ext4 && self.length > synced_length {
            // ext4 stores the new length after the blocks below it, so what was appended has no gaps.
            let first = synced_length / BLOCK_BYTES;
            let blocks = loss.first_survivors((self.length.div_ceil(BLOCK_BYTES) - first) as usize, label);
            let end = (first + blocks as u64) * BLOCK_BYTES;
            for (sector, survives) in sectors.iter().zip(&mut survivors) {
                if *sector >= synced_length / SECTOR_BYTES {
                    *survives = sector * SECTOR_BYTES < end;
                }
            }
        }
        let kept = sectors.iter().zip(survivors).filter(|(_, survives)| *survives);
        let kept = BTreeSet::from_iter(kept.map(|(sector, _)| *sector));
        let may_lack_bytes = file_system == FileSystem::Posix && matches!(loss, Loss::Subset(_));
        let length = match kept.len() == sectors.len() && loss != Loss::Whole {
            _ if is_behind => synced_length,
            true => self.length,
            false if may_lack_bytes && loss.spares(&format!("{label}/length")) => self.length,
            // The file becomes longer when the bytes at its end are stored.
            false if self.length > synced_length => {
                kept.last().map_or(0, |last| (last + 1) * SECTOR_BYTES).clamp(synced_length, self.length)
            }
            false => synced_length,
        };
        let kept_inside = kept.iter().filter(|sector| is_inside(**sector)).count();
        let all_inside = sectors.iter().filter(|sector| is_inside(**sector)).count();
        let shares = [
            Share::of(kept_inside as u64, all_inside as u64),
            Share::of(length.abs_diff(synced_length), self.length.abs_diff(synced_length)),
        ];
        Remainder { length, sectors: kept, shares }
    }

    /// Undoes all other changes that are not stored.
    pub fn lose_power(&mut self, Remainder { length, sectors: kept, .. }: &Remainder) -> io::Result<()> {
        let length = *length;
        let number = self.begin_sync();
        let mut synced: BTreeMap<u64, Sector> = BTreeMap::new();
        for (sector, before) in mem::take(&mut self.changes).into_values().flat_map(|changes| changes.sectors) {
            synced.entry(sector).or_insert(before);
        }
        // A file that has not changed need not be opened.
        if length != self.length {
            self.file()?.set_len(length)?;
        }
        for (sector, before) in synced {
            let before = self.failed.remove(&sector).unwrap_or(before);
            // A file that was cut off and is not gets back all that was behind its end.
            let is_back = length > self.length && (sector + 1) * SECTOR_BYTES > self.length;
            if !kept.contains(&sector) || is_back {
                self.restore(sector, before, length)?;
            }
        }
        for (sector, before) in mem::take(&mut self.failed) {
            self.restore(sector, before, length)?;
        }
        self.length = length;
        self.synced_length = length;
        self.changes.insert(number, Changes::since(length));
        Ok(())
    }

    fn restore(&self, sector: u64, before: Sector, length: u64) -> io::Result<()> {
        let start = sector * SECTOR_BYTES;
        let count = length.saturating_sub(start).min(SECTOR_BYTES) as usize;
        if count == 0 {
            return Ok(());
        }
        self.file()?.write_all_at(&before.as_deref().unwrap_or(&ZEROS)[..count], start)
    }
}
