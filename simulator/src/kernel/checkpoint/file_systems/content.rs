//! The bytes and the holes of a regular file. Equal parts of all files and checkpoints share their memory.

use super::path::link_to;
use crate::linux::page_bytes;
use nix::{
    errno::Errno,
    fcntl::{FallocateFlags, fallocate},
    unistd::{Whence, lseek},
};
use rustc_hash::{FxBuildHasher, FxHashMap};
use std::{
    fs::{File, Metadata},
    hash::BuildHasher,
    io,
    ops::Range,
    os::unix::fs::{FileExt, MetadataExt},
    rc::{Rc, Weak},
};

const CHUNK_BYTES: u64 = 64 << 10;
/// The unit of `st_blocks`.
const SECTOR_BYTES: u64 = 512;

/// The bytes have an allocation of their own, which a weak reference does not keep.
pub struct Chunk(pub Vec<u8>);

pub struct Chunks {
    by_hash: FxHashMap<u64, Weak<Chunk>>,
    buffer: Vec<u8>,
}

impl Chunks {
    pub fn new() -> Chunks {
        Chunks { by_hash: FxHashMap::default(), buffer: vec![0; CHUNK_BYTES as usize] }
    }

    pub fn bytes(&self) -> u64 {
        self.by_hash.values().filter_map(Weak::upgrade).map(|chunk| chunk.0.len() as u64).sum()
    }

    pub fn forget_unused(&mut self) {
        self.by_hash.retain(|_, chunk| chunk.strong_count() > 0);
    }

    fn read(&mut self, file: &File, range: Range<u64>) -> io::Result<Rc<Chunk>> {
        let bytes = &mut self.buffer[..(range.end - range.start) as usize];
        file.read_exact_at(bytes, range.start)?;
        let known = self.by_hash.entry(FxBuildHasher.hash_one(&bytes)).or_default();
        if let Some(chunk) = known.upgrade().filter(|chunk| chunk.0 == bytes) {
            return Ok(chunk);
        }
        let chunk = Rc::new(Chunk(bytes.to_vec()));
        *known = Rc::downgrade(&chunk);
        Ok(chunk)
    }

    fn is_at(&mut self, chunk: &Chunk, file: &File, offset: u64) -> io::Result<bool> {
        let bytes = &mut self.buffer[..chunk.0.len()];
        file.read_exact_at(bytes, offset)?;
        Ok(chunk.0 == bytes)
    }
}

#[derive(PartialEq)]
struct Layout {
    length: u64,
    /// The whole pages that have data, in rising order.
    extents: Vec<Range<u64>>,
    /// With the pages from fallocate(2), which tmpfs reports as holes.
    allocated_bytes: u64,
}

impl Layout {
    fn of(file: &File, status: &Metadata) -> io::Result<Layout> {
        let mut extents = Vec::new();
        let mut end = 0;
        while end < status.len() {
            let start = match lseek(file, end as i64, Whence::SeekData) {
                Err(Errno::ENXIO) => break,
                start => start?,
            };
            end = (lseek(file, start, Whence::SeekHole)? as u64).next_multiple_of(page_bytes());
            extents.push(start as u64..end);
        }
        Ok(Layout { length: status.len(), extents, allocated_bytes: status.blocks() * SECTOR_BYTES })
    }

    fn is_preallocated(&self) -> bool {
        self.allocated_bytes > self.extents.iter().map(|extent| extent.end - extent.start).sum()
    }

    /// Returns the parts of a range that have no data.
    fn holes_in(&self, range: &Range<u64>) -> Vec<Range<u64>> {
        let later = &self.extents[self.extents.partition_point(|extent| extent.end <= range.start)..];
        let mut holes = Vec::new();
        let mut start = range.start;
        for extent in later.iter().take_while(|extent| extent.start < range.end) {
            holes.push(start..extent.start);
            start = extent.end;
        }
        holes.push(start..range.end);
        holes.retain(|hole| !hole.is_empty());
        holes
    }
}

pub struct Content {
    layout: Layout,
    /// Each with its offset.
    pub chunks: Vec<(u64, Rc<Chunk>)>,
}

impl Content {
    pub fn save(file: &File, status: &Metadata, all: &mut Chunks) -> io::Result<Content> {
        let layout = Layout::of(file, status)?;
        if layout.is_preallocated() && layout.allocated_bytes < layout.length {
            return Err(io::Error::other("a file has both holes and reserved space, which Linux does not tell apart"));
        }
        let mut chunks = Vec::new();
        for extent in &layout.extents {
            let end = extent.end.min(layout.length);
            for start in (extent.start..end).step_by(CHUNK_BYTES as usize) {
                chunks.push((start, all.read(file, start..end.min(start + CHUNK_BYTES))?));
            }
        }
        Ok(Content { layout, chunks })
    }

    /// Does not touch a file that has this content, because a template may execute it.
    pub fn restore(&self, file: &File, status: &Metadata, all: &mut Chunks) -> io::Result<()> {
        let present = Layout::of(file, status)?;
        let mut rest = &self.chunks[..];
        if present == self.layout {
            while let [(offset, chunk), later @ ..] = rest
                && all.is_at(chunk, file, *offset)?
            {
                rest = later;
            }
            if rest.is_empty() {
                return Ok(());
            }
        }
        let file = File::options().write(true).open(link_to(file))?;
        for (offset, chunk) in rest {
            file.write_all_at(&chunk.0, *offset)?;
        }
        self.restore_holes(&file, &present)
    }

    fn restore_holes(&self, file: &File, earlier: &Layout) -> io::Result<()> {
        let layout = &self.layout;
        let change = |flags, holes: &[Range<u64>]| {
            let flags = flags | FallocateFlags::FALLOC_FL_KEEP_SIZE;
            holes.iter().try_for_each(|hole| fallocate(file, flags, hole.start as i64, (hole.end - hole.start) as i64))
        };
        let has_same_space = earlier.length == layout.length && earlier.allocated_bytes == layout.allocated_bytes;
        let holes = if has_same_space && layout.is_preallocated() {
            // Databases reserve large logs, and a branch fills only a few pages of them.
            earlier.extents.iter().flat_map(|extent| layout.holes_in(extent)).collect()
        } else {
            file.set_len(layout.length)?;
            layout.holes_in(&(0..layout.allocated_bytes.max(layout.length.next_multiple_of(page_bytes()))))
        };
        change(FallocateFlags::FALLOC_FL_PUNCH_HOLE, &holes)?;
        if layout.is_preallocated() {
            change(FallocateFlags::empty(), &holes)?;
        }
        if file.metadata()?.blocks() * SECTOR_BYTES != layout.allocated_bytes {
            return Err(io::Error::other("a restored file takes another amount of space"));
        }
        Ok(())
    }
}
