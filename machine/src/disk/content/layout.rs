//! Truncations and allocations. The journal stores them without the bytes that were written before.

use super::{BLOCK_BYTES, BLOCK_SECTORS, Content, GROUPS_MAX, SECTOR_BYTES, Sector, ZEROS, patch};
use nix::fcntl::{FallocateFlags, fallocate};
use std::{collections::BTreeMap, io, ops::Range};

/// A change of a file that is no write.
#[derive(Clone)]
pub struct Layout {
    pub length: Option<u64>,
    /// The bytes that become zeros, or are cut off.
    pub cleared: Range<u64>,
}

/// The change of a file that an entry of the journal stores.
#[derive(Clone)]
pub enum Journaled {
    /// All groups of changes before the one with this number.
    Data(u64),
    /// The only change of the group with this number.
    Layout(u64, Layout),
}

impl Layout {
    pub fn truncation(from: u64, to: u64) -> Layout {
        let cleared = if to < from { to..from.next_multiple_of(BLOCK_BYTES) } else { 0..0 };
        Layout { length: Some(to), cleared }
    }

    fn freed_blocks(&self) -> Range<u64> {
        self.cleared.start.div_ceil(BLOCK_BYTES)..self.cleared.end / BLOCK_BYTES
    }

    fn partly_cleared_blocks(&self) -> impl Iterator<Item = u64> {
        let edges = [self.cleared.start, self.cleared.end].into_iter();
        edges.filter(|edge| !edge.is_multiple_of(BLOCK_BYTES)).map(|edge| edge / BLOCK_BYTES)
    }

    fn clear(&self, sectors: &mut BTreeMap<u64, Sector>) {
        let Range { start, end } = self.cleared;
        for (sector, bytes) in sectors.range_mut(start / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES)) {
            let part = start.max(sector * SECTOR_BYTES)..end.min((sector + 1) * SECTOR_BYTES);
            patch(bytes, part.start, &ZEROS[..(part.end - part.start) as usize]);
        }
    }
}

impl Content {
    pub fn change_layout(&mut self, layout: &Layout) -> io::Result<()> {
        self.keep_data(layout.cleared.clone())?;
        if let Some(length) = layout.length {
            self.file()?.set_len(length)?;
            if length <= self.length {
                self.reserved = self.reserved.min(length);
                self.allocated.end = self.allocated.end.min(length);
            }
            self.length = length;
        }
        if !layout.cleared.is_empty() && layout.cleared.start < self.length {
            self.punch(layout.cleared.clone())?;
            self.allocated.end = self.allocated.end.min(layout.cleared.start);
        }
        Ok(())
    }

    /// Ends a group whose only change is this one, and which is stored with the entry that has this number.
    pub fn end_layout(&mut self, layout: Layout, entry: u64) -> Journaled {
        self.newest().freed_blocks = layout.freed_blocks();
        self.newest().next_entry = entry + 1;
        Journaled::Layout(self.begin_sync() - 1, layout)
    }

    pub fn store(&mut self, change: &Journaled) {
        match change {
            Journaled::Data(number) => self.end_sync(*number, true),
            Journaled::Layout(group, layout) => self.store_layout(*group, layout),
        }
    }

    fn store_layout(&mut self, group: u64, layout: &Layout) {
        self.changes.remove(&group);
        self.synced_length = layout.length.unwrap_or(self.synced_length);
        layout.clear(&mut self.failed);
        for (_, changes) in self.changes.range_mut(..group) {
            changes.length = layout.length.unwrap_or(changes.length);
            changes.take_blocks(layout.freed_blocks());
            layout.clear(&mut changes.sectors);
        }
        // ext4 writes a block in which it has cleared some bytes before it commits, if that block is on the disk.
        for block in layout.partly_cleared_blocks() {
            if self.changes.range(..group).any(|(_, changes)| changes.new_blocks.contains(&block)) {
                continue;
            }
            for (_, changes) in self.changes.range_mut(..group) {
                changes.take_blocks(block..block + 1);
            }
            self.failed.retain(|sector, _| sector / BLOCK_SECTORS != block);
        }
        self.join_groups_before(group);
    }

    /// Otherwise, each truncation of a file that is never synced would take longer than the last one.
    fn join_groups_before(&mut self, end: u64) {
        let mut numbers = self.changes.range(..end).map(|(group, _)| *group).skip(GROUPS_MAX - 1);
        let Some(last) = numbers.next() else { return };
        for group in Vec::from_iter(numbers) {
            let later = self.changes.remove(&group).expect("it was listed");
            self.changes.get_mut(&last).expect("it was listed").join(later);
        }
    }

    /// Replaces a range of the file below with zeros that take no space.
    pub(super) fn punch(&self, range: Range<u64>) -> io::Result<()> {
        let mode = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
        Ok(fallocate(self.file()?, mode, range.start.cast_signed(), (range.end - range.start).cast_signed())?)
    }
}
