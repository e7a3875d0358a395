//! The orders in which ext4 can store the bytes and the length of a file. `machine/ext4/` has the evidence.
//!
//! A block that is on the disk is overwritten in place, at any time. A new block and a new length appear only through the
//! journal, and the length does not wait for the bytes below it.

use super::{BLOCK_BYTES, BLOCK_SECTORS, Content, SECTOR_BYTES, remainder::History};
use crate::disk::Loss;

impl Content {
    /// Changes a random choice of sectors to one that ext4 can leave, and returns a length for it.
    pub(super) fn restrict_to_ext4(&self, sectors: &mut [History], loss: Loss, lost_entry: u64, label: &str) -> u64 {
        let late = self.changes.iter().find(|(_, changes)| changes.next_entry > lost_entry);
        let late = late.map_or(u64::MAX, |(group, _)| *group);
        let leaves_gaps = loss.leaves_gaps(label);
        let length =
            if leaves_gaps { self.draw_any_length(late, loss, label) } else { self.draw_block_end(late, loss, label) };
        if !leaves_gaps && length > self.synced_length {
            for history in sectors.iter_mut().filter(|history| history.sector >= self.synced_length / SECTOR_BYTES) {
                history.kept = history.groups.len();
            }
        }
        for block in sectors.chunk_by_mut(History::shares_block) {
            self.restrict_block(block, late);
        }
        length
    }

    /// `late` is the first group that follows a lost entry of the journal.
    fn restrict_block(&self, block: &mut [History], late: u64) {
        if let Some(first) = self.filling_group(block) {
            // A new block reads as zeros until all of it is written.
            let is_there = first < late && block[0].kept > 0;
            for history in block.iter_mut() {
                history.kept = if is_there { history.kept.max(history.count_before(first + 1)) } else { 0 };
            }
        }
        // After a block was freed, writes go to another place, which only the journal knows.
        let number = block[0].sector / BLOCK_SECTORS;
        let groups = block.iter().flat_map(|history| &history.groups).copied();
        if let Some(freeing) = groups.filter(|group| self.changes[group].freed_blocks.contains(&number)).min() {
            for history in block {
                history.kept = history.kept.min(history.count_before(freeing));
            }
        }
    }

    /// Draws the stored length, or the end of a block that was appended before the group `late`.
    fn draw_block_end(&self, late: u64, loss: Loss, label: &str) -> u64 {
        let last = self.length_before(late);
        let sectors = self.changes.range(..late).flat_map(|(_, changes)| changes.sectors.keys());
        let ends = sectors.map(|sector| (sector / BLOCK_SECTORS + 1) * BLOCK_BYTES).filter(|end| *end < last);
        self.draw_length(ends.chain([last]), loss, label)
    }

    /// Also draws the lengths that the file has had between its writes.
    pub(super) fn draw_any_length(&self, late: u64, loss: Loss, label: &str) -> u64 {
        match loss.first_survivors(3, &format!("{label}/length")) {
            0 => self.draw_block_end(late, loss, label),
            1 => self.draw_length(self.changes.range(..late).map(|(_, changes)| changes.length), loss, label),
            _ => self.length_before(late),
        }
    }

    fn draw_length(&self, lengths: impl Iterator<Item = u64>, loss: Loss, label: &str) -> u64 {
        let mut lengths = Vec::from_iter(lengths.filter(|length| *length > self.synced_length));
        lengths.push(self.synced_length);
        lengths.sort_unstable();
        lengths.dedup();
        // The sectors of a subset have used the plain label, and the length must not depend on them.
        let label = if matches!(loss, Loss::Subset(_)) { &format!("{label}/end") } else { label };
        lengths[loss.first_survivors(lengths.len() - 1, label)]
    }

    pub(super) fn length_before(&self, group: u64) -> u64 {
        self.changes.range(group..).next().map_or(self.length, |(_, changes)| changes.length)
    }
}
