//! The bytes of a file, and what a power failure leaves of them.

use super::{FileSystem, Loss, backing::Backing};
use nix::{
    errno::Errno,
    fcntl::{FallocateFlags, fallocate},
    unistd::{Whence, lseek},
};
use std::{
    collections::{BTreeMap, VecDeque},
    fs::File,
    io, mem,
    ops::Range,
    os::unix::fs::{FileExt, MetadataExt},
    sync::Arc,
    time::Instant,
};

/// The unit in which a disk writes, in bytes. A sector is stored completely or not at all.
const SECTOR_BYTES: u64 = 512;
/// The unit in which ext4 gives space to a file, in bytes.
const BLOCK_BYTES: u64 = 4096;
const ZEROS: [u8; SECTOR_BYTES as usize] = [0; SECTOR_BYTES as usize];
/// How many sectors are read at once.
const PIECE_SECTORS: u64 = 2048;

/// The bytes of a sector. `None` stands for zeros.
type Sector = Option<Box<[u8]>>;

/// The bytes of a file.
pub(super) struct Content {
    /// The file with this number on the disk below has the newest bytes.
    backing: Arc<Backing>,
    number: u64,
    length: u64,
    /// The length up to which the file can grow without new space.
    reserved: u64,
    /// The length that is stored.
    synced_length: u64,
    /// The changes that are not stored, the oldest first. A sync that begins closes the last group, and a new one follows.
    changes: VecDeque<Changes>,
    /// How many groups of changes there were before these.
    groups_before: u64,
    /// Sectors that a sync has failed to store, with what is stored instead. As on Linux, no later sync stores them, unless
    /// they are written again.
    failed: BTreeMap<u64, Sector>,
}

/// The changes between the beginnings of two syncs.
struct Changes {
    /// The length of the file before them.
    length: u64,
    /// The changed sectors as they were before.
    sectors: BTreeMap<u64, Sector>,
    bytes_written: u64,
    first_write: Option<Instant>,
    /// Whether a write has made the file longer, or has filled a hole.
    has_grown: bool,
}

impl Changes {
    fn since(length: u64) -> Changes {
        Changes { length, sectors: BTreeMap::new(), bytes_written: 0, first_write: None, has_grown: false }
    }
}

impl Content {
    /// Creates an empty file.
    pub fn create(backing: &Arc<Backing>, number: u64) -> io::Result<Content> {
        backing.add(number)?;
        let changes = VecDeque::from([Changes::since(0)]);
        Ok(Content {
            backing: Arc::clone(backing),
            number,
            length: 0,
            reserved: 0,
            synced_length: 0,
            changes,
            groups_before: 0,
            failed: BTreeMap::new(),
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

    pub fn reserve(&mut self, length: u64) {
        self.reserved = self.reserved.max(length);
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
        self.changes.iter().any(|changes| changes.has_grown)
    }

    /// Returns the time of the oldest write that is not stored.
    pub fn dirty_since(&self) -> Option<Instant> {
        self.changes.iter().find_map(|changes| changes.first_write)
    }

    /// Returns the bytes from `offset` on, up to the end of the file.
    pub fn read(&self, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; self.length.saturating_sub(offset).min(count as u64) as usize];
        self.file()?.read_exact_at(&mut bytes, offset)?;
        Ok(bytes)
    }

    pub fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let end = offset + bytes.len() as u64;
        self.keep(offset, end)?;
        if !self.newest().has_grown {
            let is_hole = |at: u64| self.seek(at.cast_signed(), Whence::SeekData).ok() != Some(at.cast_signed());
            self.newest().has_grown = is_hole(end.saturating_sub(1)) || is_hole(offset);
        }
        self.newest().first_write.get_or_insert_with(Instant::now);
        self.file()?.write_all_at(bytes, offset)?;
        self.length = self.length.max(end);
        self.newest().bytes_written += bytes.len() as u64;
        Ok(())
    }

    pub fn set_length(&mut self, length: u64) -> io::Result<()> {
        self.keep_data(length..self.length)?;
        self.file()?.set_len(length)?;
        if length <= self.length {
            self.reserved = self.reserved.min(length);
        }
        self.length = length;
        Ok(())
    }

    /// Replaces a range with zeros that take no space. The length stays.
    pub fn punch(&mut self, range: Range<u64>) -> io::Result<()> {
        self.keep_data(range.clone())?;
        let mode = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
        Ok(fallocate(self.file()?, mode, range.start.cast_signed(), (range.end - range.start).cast_signed())?)
    }

    /// Begins a sync of all changes so far. Returns its number for [`Content::end_sync`].
    pub fn begin_sync(&mut self) -> u64 {
        self.changes.push_back(Changes::since(self.length));
        self.groups_before + self.changes.len() as u64 - 1
    }

    /// Ends a sync, which has stored the changes or has failed.
    pub fn end_sync(&mut self, number: u64, is_stored: bool) {
        while self.groups_before < number
            && let Some(changes) = self.changes.pop_front()
        {
            self.groups_before += 1;
            for (sector, before) in changes.sectors {
                if is_stored {
                    self.failed.remove(&sector);
                } else {
                    self.failed.entry(sector).or_insert(before);
                }
            }
            if let Some(next) = self.changes.front().filter(|_| is_stored) {
                self.synced_length = next.length;
            }
        }
    }

    /// Returns how many bytes were written since the last sync, or `None` if nothing has changed.
    pub fn unsynced_bytes(&self) -> Option<u64> {
        let has_changed =
            self.length != self.synced_length || self.changes.iter().any(|changes| !changes.sectors.is_empty());
        has_changed.then(|| self.changes.iter().map(|changes| changes.bytes_written).sum())
    }

    /// Changes the file to what a power failure leaves of it. `label` distinguishes it from other files.
    pub fn lose_power(&mut self, file_system: FileSystem, loss: Loss, label: &str) -> io::Result<()> {
        self.groups_before += self.changes.len() as u64;
        let mut synced: BTreeMap<u64, Sector> = BTreeMap::new();
        for (sector, before) in mem::take(&mut self.changes).into_iter().flat_map(|changes| changes.sectors) {
            synced.entry(sector).or_insert(before);
        }
        let mut survivors = loss.survivors(synced.len(), label);
        if file_system == FileSystem::Ext4 && self.length > self.synced_length {
            // ext4 stores the new length after the blocks below it, so what was appended has no gaps.
            let first = self.synced_length / BLOCK_BYTES;
            let blocks = loss.first_survivors((self.length.div_ceil(BLOCK_BYTES) - first) as usize, label);
            let end = (first + blocks as u64) * BLOCK_BYTES;
            let sectors = synced.keys().zip(&mut survivors);
            for (sector, survives) in sectors.filter(|(sector, _)| **sector >= self.synced_length / SECTOR_BYTES) {
                *survives = sector * SECTOR_BYTES < end;
            }
        }
        let may_lack_bytes = file_system == FileSystem::Posix && matches!(loss, Loss::Subset(_));
        let mut surviving = synced.keys().zip(&survivors).filter(|(_, survives)| **survives).map(|(sector, _)| *sector);
        let length = match surviving.clone().count() == synced.len() && loss != Loss::Whole {
            true => self.length,
            false if may_lack_bytes && loss.spares(&format!("{label}/length")) => self.length,
            // The file becomes longer when the bytes at its end are stored.
            false if self.length > self.synced_length => {
                let end = surviving.next_back().map_or(0, |last| (last + 1) * SECTOR_BYTES);
                end.clamp(self.synced_length, self.length)
            }
            false => self.synced_length,
        };
        // A file that has not changed need not be opened.
        if length != self.length {
            self.file()?.set_len(length)?;
        }
        for ((sector, before), survives) in synced.into_iter().zip(survivors) {
            let before = self.failed.remove(&sector).unwrap_or(before);
            // A file that was cut off and is not gets back all that was behind its end.
            let is_back = length > self.length && (sector + 1) * SECTOR_BYTES > self.length;
            if !survives || is_back {
                self.restore(sector, before, length)?;
            }
        }
        for (sector, before) in mem::take(&mut self.failed) {
            self.restore(sector, before, length)?;
        }
        (self.length, self.synced_length) = (length, length);
        self.changes.push_back(Changes::since(length));
        Ok(())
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
        self.changes.back_mut().expect("the last group is never removed")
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
            let is_kept = |sector| self.changes.back().is_some_and(|changes| changes.sectors.contains_key(&sector));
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

    fn restore(&self, sector: u64, before: Sector, length: u64) -> io::Result<()> {
        let start = sector * SECTOR_BYTES;
        let count = length.saturating_sub(start).min(SECTOR_BYTES) as usize;
        self.file()?.write_all_at(&before.as_deref().unwrap_or(&ZEROS)[..count], start)
    }
}
