//! Writes that bypass the page cache.
//!
//! A small batch that goes through the page cache is copied there, marked as dirty, found again by the sync, written,
//! and marked as clean. If the file is open for direct and synchronous writes, the same block needs only one request.
//! This saves a tenth of the time that a single client waits. The kernel keeps both ways of access to a file coherent.

use nix::fcntl::{OFlag, PosixFadviseAdvice, posix_fadvise};
use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, OpenOptionsExt};

/// The alignment of direct writes, in bytes: for the position in the file, the length and the memory address. No disk
/// in use has longer blocks.
const BLOCK_BYTES: usize = 4096;
/// The maximum capacity of an empty buffer, in bytes. It releases the memory of an unusually large batch.
const BUFFER_BYTES_KEPT: usize = 1 << 20;

/// A file, open for appends that are durable when they return.
pub struct Direct {
    file: File,
    blocks: Blocks,
    /// The position after the last append, if it succeeded. `blocks` then begins with the block of that position,
    /// including the zeros at its end.
    end: Option<u64>,
}

impl Direct {
    /// Opens the same file again for direct writes. Returns `None` if its file system does not support them.
    pub fn open(file: &File) -> Option<Direct> {
        let flags = OFlag::O_DIRECT | OFlag::O_DSYNC;
        // Use the descriptor, because the file may have been renamed.
        let path = format!("/proc/self/fd/{}", file.as_raw_fd());
        let file = OpenOptions::new().write(true).custom_flags(flags.bits()).open(path).ok()?;
        Some(Direct { file, blocks: Blocks::new(BLOCK_BYTES), end: None })
    }

    /// Writes bytes at `offset`, and zeros after them up to the end of the block. `file` is used to read the existing
    /// bytes before them in the first block.
    pub fn append(&mut self, file: &File, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let head = offset as usize % BLOCK_BYTES;
        let (start, end) = (offset - head as u64, head + bytes.len());
        if self.end.take() != Some(offset) {
            self.blocks = Blocks::new(BLOCK_BYTES);
            file.read_exact_at(&mut self.blocks.bytes()[..head], start)?;
            self.evict();
        }
        let length = end.next_multiple_of(BLOCK_BYTES);
        if self.blocks.bytes().len() < length {
            self.blocks.resize(length);
        }
        let blocks = &mut self.blocks.bytes()[..length];
        blocks[head..end].copy_from_slice(bytes);
        if end > BLOCK_BYTES {
            blocks[end..].fill(0);
        }
        self.file.write_all_at(blocks, start)?;
        if end >= BLOCK_BYTES {
            let tail = end % BLOCK_BYTES;
            blocks.copy_within(end - tail..end, 0);
            blocks[tail..BLOCK_BYTES].fill(0);
        }
        if length > BUFFER_BYTES_KEPT {
            self.blocks.resize(BLOCK_BYTES);
        }
        self.end = Some(start + end as u64);
        Ok(())
    }

    /// Removes the synced parts of the file from the page cache. While any part is there, each direct write has to
    /// search the cache.
    pub fn evict(&self) {
        // This is only a hint.
        let _ = posix_fadvise(&self.file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED);
    }
}

/// A buffer of at least one block, at an aligned address.
struct Blocks(Vec<u8>);

impl Blocks {
    fn new(bytes: usize) -> Blocks {
        Blocks(vec![0; bytes + BLOCK_BYTES])
    }

    fn bytes(&mut self) -> &mut [u8] {
        let (begin, length) = (self.0.as_ptr().align_offset(BLOCK_BYTES), self.0.len() - BLOCK_BYTES);
        &mut self.0[begin..begin + length]
    }

    /// Only the first block keeps its content.
    fn resize(&mut self, bytes: usize) {
        let mut old = std::mem::replace(self, Blocks::new(bytes));
        self.bytes()[..BLOCK_BYTES].copy_from_slice(&old.bytes()[..BLOCK_BYTES]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

    #[test]
    fn what_is_appended_is_what_is_read() {
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let path = dir.path().join("file");
        let file = OpenOptions::new().read(true).write(true).create_new(true).open(&path).unwrap();
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut expected: Vec<u8> = (0..100).collect();
        file.write_all_at(&expected, 0).unwrap();
        file.write_all_at(&vec![9; 1 << 20], 100).unwrap();
        let Some(mut direct) = Direct::open(&file) else {
            panic!("the file system of the sources does not write past the page cache");
        };
        for round in 0..200 {
            // From time to time, write to the file by other means.
            if round % 50 == 49 {
                file.write_all_at(&[7; 10], expected.len() as u64).unwrap();
                expected.extend([7; 10]);
            }
            if round == 99 {
                direct = Direct::open(&file).unwrap();
            }
            let length = match rng.random_range(0..10) {
                _ if round == 180 => BUFFER_BYTES_KEPT + 1,
                0 => rng.random_range(1..20_000),
                1 => rng.random_range(1..3) * BLOCK_BYTES - expected.len() % BLOCK_BYTES,
                _ => rng.random_range(1..500),
            };
            let bytes: Vec<u8> = (0..length).map(|_| rng.random()).collect();
            direct.append(&file, expected.len() as u64, &bytes).unwrap();
            expected.extend(&bytes);
            let mut read = vec![1; expected.len().next_multiple_of(BLOCK_BYTES)];
            file.read_exact_at(&mut read, 0).unwrap();
            let (written, rest) = read.split_at(expected.len());
            assert!(written == expected && rest.iter().all(|byte| *byte == 0), "after {round} appends");
        }
        let end = expected.len().next_multiple_of(BLOCK_BYTES);
        assert_eq!(file.metadata().unwrap().len(), ((1 << 20) + 100).max(end) as u64);
    }
}
