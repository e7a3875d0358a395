//! Damage to one place of a file.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

/// How many bytes before the damage show that the place was not written anew.
const CONTEXT_BYTES: usize = 64;

/// Damage that can be undone as long as nothing was written over it.
pub struct Wound {
    path: PathBuf,
    offset: usize,
    /// The bytes from `offset` on, as far as they differ.
    intact: Vec<u8>,
    damaged: Vec<u8>,
}

impl Wound {
    /// Flips this bit of a byte. Without a bit, cuts the file off there.
    pub fn inflict(path: &Path, at: usize, bit: Option<u64>) -> io::Result<Wound> {
        let (offset, file) = (at.saturating_sub(CONTEXT_BYTES), File::options().write(true).open(path)?);
        let mut intact = fs::read(path)?.split_off(offset);
        let mut damaged = intact[..at - offset].to_vec();
        if let Some(bit) = bit {
            damaged.push(intact[at - offset] ^ 1 << bit);
            intact = intact[..damaged.len()].to_vec();
            file.write_all_at(&damaged, offset as u64)?;
        } else {
            file.set_len(at as u64)?;
        }
        Ok(Wound { path: path.to_owned(), offset, intact, damaged })
    }

    /// Undoes the damage if it is still as it was made. Returns whether it was.
    pub fn heal(&self) -> io::Result<bool> {
        let is_there = fs::read(&self.path)?.iter().skip(self.offset).take(self.intact.len()).eq(&self.damaged);
        if is_there {
            File::options().write(true).open(&self.path)?.write_all_at(&self.intact, self.offset as u64)?;
        }
        Ok(is_there)
    }
}
