//! The bytes of a file, and those that they have replaced since the last sync.

mod ext4;
mod layout;
mod lost;
mod remainder;

pub(super) use layout::{Journaled, Layout};
pub(super) use lost::{ContentChange, Piece};
pub(super) use remainder::{Remainder, Share};

use super::backing::Backing;
use nix::{
    errno::Errno,
    unistd::{Whence, lseek},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io,
    ops::Range,
    os::unix::fs::{FileExt, MetadataExt},
    sync::Arc,
    time::Instant,
};

/// The unit in which a disk writes, in bytes. A sector is stored completely or not at all.
const SECTOR_BYTES: u64 = 512;
/// The unit in which ext4 gives space to a file, in bytes.
pub(super) const BLOCK_BYTES: u64 = 4096;
const BLOCK_SECTORS: u64 = BLOCK_BYTES / SECTOR_BYTES;
const ZEROS: [u8; SECTOR_BYTES as usize] = [0; SECTOR_BYTES as usize];
/// How many sectors are read at once.
const PIECE_SECTORS: u64 = 2048;
/// With so many groups of changes, a write joins the last one. That limits the versions of a sector in memory.
const GROUPS_MAX: usize = 32;

/// The bytes of a sector. `None` stands for zeros.
type Sector = Option<Arc<[u8]>>;

/// Replaces a part of a sector. `offset` counts from the start of the file.
fn patch(sector: &mut Sector, offset: u64, part: &[u8]) {
    let mut bytes = sector.as_deref().unwrap_or(&ZEROS).to_vec();
    bytes[(offset % SECTOR_BYTES) as usize..][..part.len()].copy_from_slice(part);
    *sector = (bytes != ZEROS).then(|| bytes.into());
}

/// The bytes of a file.
#[derive(Clone)]
pub(super) struct Content {
    /// The file with this number on the disk below has the newest bytes.
    backing: Arc<Backing>,
    number: u64,
    length: u64,
    /// The length up to which the file can grow without new space.
    reserved: u64,
    /// The last range that has got its blocks from fallocate(2).
    allocated: Range<u64>,
    /// The length that is stored.
    synced_length: u64,
    /// The groups of changes that are not stored, by rising numbers. A sync that begins closes the last group, and has the
    /// number of the new one.
    changes: BTreeMap<u64, Changes>,
    /// Sectors that a sync has failed to store, with what is stored instead. As on Linux, no later sync stores them, unless
    /// they are written again.
    failed: BTreeMap<u64, Sector>,
    /// The program whose sync has failed last, until it goes on with one that succeeds.
    failed_program: Option<u32>,
}

/// A group of changes, between which no writeback falls.
#[derive(Clone, Default)]
struct Changes {
    /// The length of the file before them.
    length: u64,
    /// The changed sectors as they were before.
    sectors: BTreeMap<u64, Sector>,
    bytes_written: u64,
    first_write: Option<Instant>,
    /// Whether a write has made the file longer, or has filled a hole.
    has_grown: bool,
    /// The blocks that were holes before a write.
    new_blocks: BTreeSet<u64>,
    freed_blocks: Range<u64>,
    /// The entries of the journal below this number precede the last of these changes.
    next_entry: u64,
}

impl Changes {
    /// Removes the changes of some blocks, and returns their sectors.
    fn take_blocks(&mut self, blocks: Range<u64>) -> BTreeMap<u64, Sector> {
        let sectors = blocks.start * BLOCK_SECTORS..blocks.end.max(blocks.start) * BLOCK_SECTORS;
        let mut taken = BTreeMap::new();
        for sector in Vec::from_iter(self.sectors.range(sectors).map(|(sector, _)| *sector)) {
            taken.extend(self.sectors.remove_entry(&sector));
            self.new_blocks.remove(&(sector / BLOCK_SECTORS));
        }
        self.bytes_written = self.bytes_written.min(self.sectors.len() as u64 * SECTOR_BYTES);
        taken
    }

    fn join(&mut self, later: Changes) {
        for (sector, before) in later.sectors {
            self.sectors.entry(sector).or_insert(before);
        }
        self.bytes_written += later.bytes_written;
        self.first_write = self.first_write.or(later.first_write);
        self.has_grown |= later.has_grown;
        self.new_blocks.extend(later.new_blocks);
        self.next_entry = later.next_entry;
    }
}

impl Content {
    /// Creates an empty file.
    pub fn create(backing: &Arc<Backing>, number: u64) -> io::Result<Content> {
        backing.add(number)?;
        let changes = BTreeMap::from([(0, Changes::default())]);
        Ok(Content {
            backing: Arc::clone(backing),
            number,
            length: 0,
            reserved: 0,
            allocated: 0..0,
            synced_length: 0,
            changes,
            failed: BTreeMap::new(),
            failed_program: None,
        })
    }

    fn file(&self) -> io::Result<Arc<File>> {
        self.backing.file(self.number)
    }

    pub fn length(&self) -> u64 {
        self.length
    }

    /// Returns the length up to which writes need no new space.
    pub fn room(&self) -> u64 {
        self.length.max(self.reserved)
    }

    /// Returns the part of a write that the blocks of the file still hold, in bytes, if the write reaches their end. FUSE may
    /// have split it there.
    pub fn part_that_fits(&self, offset: u64, count: u64) -> Option<u64> {
        let fitting = self.room().next_multiple_of(BLOCK_BYTES).saturating_sub(offset);
        ((1..=count).contains(&fitting) && offset + count > self.room()).then_some(fitting)
    }

    pub fn reserve(&mut self, range: Range<u64>) {
        self.reserved = self.reserved.max(range.end);
        if (self.allocated.start..=self.allocated.end).contains(&range.start) {
            self.allocated.end = self.allocated.end.max(range.end);
        } else {
            self.allocated = range;
        }
    }

    /// Returns the space that the file takes, as in `st_blocks`.
    pub fn sectors(&self) -> u64 {
        self.file()
            .and_then(|file| file.metadata())
            .map_or(0, |below| below.blocks())
            .max(self.reserved.div_ceil(SECTOR_BYTES))
    }

    /// Finds the next data or the next hole.
    pub fn seek(&self, offset: i64, whence: Whence) -> io::Result<i64> {
        Ok(lseek(self.file()?, offset, whence)?)
    }

    /// Returns whether a write that is not stored has made the file longer, or has filled a hole.
    pub fn has_grown(&self) -> bool {
        self.changes.values().any(|changes| changes.has_grown)
    }

    /// Returns whether a write waits for ext4 to allocate its block.
    pub fn has_delayed_blocks(&self) -> bool {
        let mut blocks = self.changes.values().flat_map(|changes| &changes.new_blocks);
        blocks.any(|block| !self.allocated.contains(&(block * BLOCK_BYTES)))
    }

    /// Returns the time of the oldest write that is not stored.
    pub fn dirty_since(&self) -> Option<Instant> {
        self.changes.values().find_map(|changes| changes.first_write)
    }

    /// Returns the bytes from `offset` on, up to the end of the file.
    pub fn read(&self, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; self.length.saturating_sub(offset).min(count as u64) as usize];
        self.file()?.read_exact_at(&mut bytes, offset)?;
        Ok(bytes)
    }

    /// `next_entry` is the number that the journal gives to its next entry.
    pub fn write(&mut self, offset: u64, bytes: &[u8], next_entry: u64) -> io::Result<()> {
        if self.changes.len() < GROUPS_MAX && !self.newest().sectors.is_empty() {
            self.begin_sync();
        }
        let end = offset + bytes.len() as u64;
        self.keep(offset, end)?;
        let blocks = offset / BLOCK_BYTES..end.div_ceil(BLOCK_BYTES);
        let new_blocks = Vec::from_iter(blocks.filter(|block| self.is_hole(*block)));
        self.file()?.write_all_at(bytes, offset)?;
        let has_grown = end > self.length || !new_blocks.is_empty();
        self.length = self.length.max(end);
        let changes = self.newest();
        changes.has_grown |= has_grown;
        changes.new_blocks.extend(new_blocks);
        changes.first_write.get_or_insert_with(Instant::now);
        changes.bytes_written += bytes.len() as u64;
        changes.next_entry = changes.next_entry.max(next_entry);
        Ok(())
    }

    /// The sectors that were just kept usually answer this without a system call.
    fn is_hole(&mut self, block: u64) -> bool {
        let changes = self.newest();
        let mut kept = changes.sectors.range(block * BLOCK_SECTORS..(block + 1) * BLOCK_SECTORS);
        if changes.new_blocks.contains(&block) || kept.any(|(_, before)| before.is_some()) {
            return false;
        }
        let start = block * BLOCK_BYTES;
        let is_inside = |data: i64| data.cast_unsigned() < start + BLOCK_BYTES;
        start >= self.length || !self.seek(start.cast_signed(), Whence::SeekData).is_ok_and(is_inside)
    }

    /// Begins a sync of all changes so far. Returns its number for [`Content::end_sync`].
    pub fn begin_sync(&mut self) -> u64 {
        let number = self.changes.keys().next_back().map_or(0, |last| last + 1);
        let next_entry = self.newest().next_entry;
        self.changes.insert(number, Changes { length: self.length, next_entry, ..Changes::default() });
        number
    }

    /// Ends a sync, which has stored the changes or has failed.
    pub fn end_sync(&mut self, number: u64, is_stored: bool) {
        while let Some(oldest) = self.changes.first_entry().filter(|oldest| *oldest.key() < number) {
            let sectors = oldest.remove().sectors;
            self.settle(sectors, is_stored);
            if let Some(next) = self.changes.values().next().filter(|_| is_stored) {
                self.synced_length = next.length;
            }
        }
    }

    /// Ends a sync that concerns only the blocks of a range, as that of a write with O_DSYNC does.
    pub fn end_sync_of_range(&mut self, number: u64, range: &Range<u64>, is_stored: bool) {
        let end = range.end.saturating_add(BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
        let older = Vec::from_iter(self.changes.range(..number).map(|(group, _)| *group));
        let Some(length) = self.changes.range(number..).next().map(|(_, next)| next.length) else { return };
        if is_stored && !older.is_empty() {
            self.synced_length = self.synced_length.max(length.min(end));
        }
        for group in older {
            let mut changes = self.changes.remove(&group).expect("it was listed");
            let covered = changes.take_blocks(range.start / BLOCK_BYTES..end / BLOCK_BYTES);
            // An earlier sync that ends later must not make the file shorter again.
            changes.length = changes.length.max(self.synced_length);
            self.settle(covered, is_stored);
            if !changes.sectors.is_empty() || length != self.synced_length {
                self.changes.insert(group, changes);
            }
        }
    }

    /// Notes which program has asked for a sync that has just ended. If a program gives up after an error, the next one
    /// finds its data in the cache, and cannot know that it is not stored. So the first sync of that one stores it.
    pub fn note_caller(&mut self, program: impl FnOnce() -> Option<u32>, is_stored: bool) {
        if !is_stored {
            self.failed_program = program();
        } else if let Some(failed) = self.failed_program.take()
            && program().is_some_and(|program| program != failed)
        {
            self.failed.clear();
        }
    }

    /// Notes that a sync has stored these sectors, or has failed to.
    fn settle(&mut self, sectors: BTreeMap<u64, Sector>, is_stored: bool) {
        for (sector, before) in sectors {
            if is_stored {
                self.failed.remove(&sector);
            } else {
                self.failed.entry(sector).or_insert(before);
            }
        }
    }

    /// Returns how many bytes were written since the last sync, or `None` if nothing has changed.
    pub fn unsynced_bytes(&self) -> Option<u64> {
        let has_changed =
            self.length != self.synced_length || self.changes.values().any(|changes| !changes.sectors.is_empty());
        has_changed.then(|| self.changes.values().map(|changes| changes.bytes_written).sum())
    }

    /// Returns the next range from `start` on to which something was written. Databases reserve much more than that.
    fn next_data(&self, start: u64) -> io::Result<Option<Range<u64>>> {
        let data = match lseek(self.file()?, start.cast_signed(), Whence::SeekData) {
            Err(Errno::ENXIO) => return Ok(None),
            data => data?,
        };
        let end = lseek(self.file()?, data, Whence::SeekHole)?;
        Ok(Some(data.cast_unsigned()..end.cast_unsigned()))
    }

    fn newest(&mut self) -> &mut Changes {
        self.changes.values_mut().next_back().expect("the last group is never removed")
    }

    /// Keeps a range before it becomes zeros. Its holes need no copy.
    fn keep_data(&mut self, Range { mut start, end }: Range<u64>) -> io::Result<()> {
        while start < end
            && let Some(data) = self.next_data(start)?.filter(|data| data.start < end)
        {
            self.keep(data.start, data.end.min(end))?;
            start = data.end;
        }
        Ok(())
    }

    /// Keeps the sectors of this range as they are, before they change.
    fn keep(&mut self, start: u64, end: u64) -> io::Result<()> {
        let (mut first, end) = (start / SECTOR_BYTES, end.div_ceil(SECTOR_BYTES));
        while first < end {
            let next = end.min(first + PIECE_SECTORS);
            let is_kept =
                |sector| self.changes.values().next_back().is_some_and(|changes| changes.sectors.contains_key(&sector));
            if !(first..next).all(is_kept) {
                let mut bytes = self.read(first * SECTOR_BYTES, ((next - first) * SECTOR_BYTES) as usize)?;
                bytes.resize(((next - first) * SECTOR_BYTES) as usize, 0);
                for (sector, bytes) in (first..next).zip(bytes.chunks(SECTOR_BYTES as usize)) {
                    let before = || (*bytes != ZEROS).then(|| bytes.into());
                    self.newest().sectors.entry(sector).or_insert_with(before);
                }
            }
            first = next;
        }
        Ok(())
    }
}
