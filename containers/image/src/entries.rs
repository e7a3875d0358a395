//! Reads tar files within the limits. On its own, `tar` keeps a header of any size in memory.

use crate::{Limit, Problem, compression::BUFFER_BYTES};
use std::{
    cell::Cell,
    fs::File,
    io::{self, Read, Seek, SeekFrom, Write},
    path::Path,
};

pub type Entry<'a, 'b, R> = tar::Entry<'a, Limited<'b, R>>;

pub struct Limited<'a, R> {
    input: R,
    allowed: &'a Cell<u64>,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.input.read(buffer)?;
        let Some(left) = self.allowed.get().checked_sub(length as u64) else {
            return Err(io::Error::other(Problem::TooLarge(Limit::Header)));
        };
        self.allowed.set(left);
        Ok(length)
    }
}

impl<R: Seek> Seek for Limited<'_, R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.input.seek(position)
    }
}

/// Reads `input` to its end. The size of an entry is added to `total_bytes`, and checked, before its content is read.
pub fn read_all<R: Read>(
    input: R,
    total_bytes: &mut u64,
    mut visit: impl FnMut(&mut Entry<R>) -> Result<(), Problem>,
) -> Result<(), Problem> {
    let allowed = Cell::new(Limit::Header.value());
    let mut archive = tar::Archive::new(Limited { input, allowed: &allowed });
    for entry in archive.entries().map_err(Problem::in_stream)? {
        let mut entry = entry.map_err(Problem::in_stream)?;
        let header_bytes = Limit::Header.value() - allowed.get();
        Limit::Bytes.add(total_bytes, entry.size().saturating_add(header_bytes))?;
        if entry.header().entry_type().is_pax_global_extensions() {
            Limit::Header.check(entry.size())?;
        }
        allowed.set(entry.size());
        visit(&mut entry)?;
        io::copy(&mut entry, &mut io::sink()).map_err(Problem::in_stream)?;
        allowed.set(Limit::Header.value());
    }
    io::copy(&mut archive.into_inner(), &mut io::sink()).map(drop).map_err(Problem::in_stream)
}

pub fn read_headers(file: &File, mut visit: impl FnMut(&Entry<&File>) -> Result<(), Problem>) -> Result<(), Problem> {
    let allowed = Cell::new(Limit::Header.value());
    let mut archive = tar::Archive::new(Limited { input: file, allowed: &allowed });
    for entry in archive.entries_with_seek().map_err(Problem::in_stream)? {
        visit(&entry.map_err(Problem::in_stream)?)?;
        allowed.set(Limit::Header.value());
    }
    Ok(())
}

/// Unlike `io::copy`, it tells a damaged image from a full disk.
pub fn copy(entry: &mut Entry<impl Read>, mut file: &File, path: &Path) -> Result<(), Problem> {
    let mut left = entry.size();
    let mut buffer = vec![0; left.min(BUFFER_BYTES as u64) as usize];
    while left > 0 {
        let length = entry.read(&mut buffer).map_err(Problem::in_stream)?;
        if length == 0 {
            return Err(cut_off(entry));
        }
        file.write_all(&buffer[..length]).map_err(Problem::writing(path))?;
        left -= length as u64;
    }
    Ok(())
}

pub fn cut_off(entry: &Entry<impl Read>) -> Problem {
    Problem::Damaged(format!("it ends in the middle of {}", String::from_utf8_lossy(&entry.path_bytes())))
}
