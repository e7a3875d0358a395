//! The files of the machine that a simulation uses.

use crate::{digest, fingerprint::mix};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    os::{fd::AsRawFd, unix::fs::FileExt},
    path::{Path, PathBuf},
};

/// The hash of a longer input covers only its beginning and its length.
const HASHED_BYTES_MAX: u64 = 1 << 30;

/// The files that the programs of a simulation have used.
#[derive(Debug, Default)]
pub struct UsedFiles {
    /// The absolute paths that programs have asked for, each with whether one tried to open or to execute it.
    pub paths: BTreeMap<PathBuf, bool>,
    /// The hashes of the files that were opened. A path or an inode would not do, because mounts change them.
    contents: BTreeSet<u64>,
}

impl UsedFiles {
    pub(crate) fn note_read(&mut self, file: &File) {
        // The program may have opened the file only for writing.
        self.contents.extend(hash_at(Path::new(&format!("/proc/self/fd/{}", file.as_raw_fd()))));
    }

    /// Returns whether a program has opened this regular file, or one with the same content.
    pub fn has_read(&self, path: &Path) -> bool {
        hash_at(path).is_some_and(|hash| self.contents.contains(&hash))
    }
}

fn hash_at(path: &Path) -> Option<u64> {
    let file = File::open(path).ok()?;
    Some(hash_of(&file, file.metadata().ok()?.len()))
}

pub(crate) fn hash_of(file: &File, length: u64) -> u64 {
    let mut block = vec![0; length.min(1 << 17) as usize];
    let mut hash = length;
    let mut offset = 0;
    while offset < HASHED_BYTES_MAX
        && let Ok(count @ 1..) = file.read_at(&mut block, offset)
    {
        hash = mix(hash, digest(&block[..count]));
        offset += count as u64;
    }
    hash
}
