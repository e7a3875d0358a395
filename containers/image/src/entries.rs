//! Reads tar files within the limits. On its own, `tar` keeps a header of any size in memory.

use crate::{
    Limit, Problem,
    compression::BUFFER_BYTES,
    pax::{self, BLOCK_BYTES, Records},
};
use std::{
    cell::{Cell, RefCell},
    ffi::OsStr,
    fs::File,
    io::{self, Read, Seek, SeekFrom, Write},
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

pub struct Entry<'a, 'b, R: Read> {
    content: tar::Entry<'a, Limited<'b, R>>,
    pub records: Records,
}

impl<'a, 'b, R: Read> Entry<'a, 'b, R> {
    fn new(content: io::Result<tar::Entry<'a, Limited<'b, R>>>, reading: &Reading) -> Result<Self, Problem> {
        let content = content.map_err(Problem::in_stream)?;
        let headers = reading.headers.take().expect("the headers are kept until here");
        // They follow the padding of the last entry.
        let records = pax::records(&headers[headers.len() % BLOCK_BYTES..])?;
        let size = records.get(b"size".as_slice()).and_then(|text| str::from_utf8(text).ok()?.parse::<u64>().ok());
        if size.is_some_and(|size| size != content.size()) && !content.header().entry_type().is_gnu_sparse() {
            return Err(Problem::Unsupported("files of over 8 GiB with a line feed in an extended attribute"));
        }
        Ok(Entry { content, records })
    }

    pub fn header(&self) -> &tar::Header {
        self.content.header()
    }

    pub fn size(&self) -> u64 {
        self.content.size()
    }

    pub fn raw_file_position(&self) -> u64 {
        self.content.raw_file_position()
    }

    pub fn path(&self) -> PathBuf {
        self.name(b"path", &self.header().path_bytes())
    }

    /// Empty if the entry is no link.
    pub fn link_target(&self) -> PathBuf {
        self.name(b"linkpath", &self.header().link_name_bytes().unwrap_or_default())
    }

    fn name(&self, key: &[u8], short: &[u8]) -> PathBuf {
        OsStr::from_bytes(self.records.get(key).map_or(short, Vec::as_slice)).into()
    }
}

/// The state that the input shares with the loop over its entries.
#[derive(Default)]
struct Reading {
    allowed: Cell<u64>,
    /// The bytes since the end of the last entry, or `None` inside of an entry.
    headers: RefCell<Option<Vec<u8>>>,
}

impl Reading {
    fn begin_headers(&self) {
        self.allowed.set(Limit::Header.value());
        self.headers.replace(Some(Vec::new()));
    }
}

struct Limited<'a, R> {
    input: R,
    reading: &'a Reading,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.input.read(buffer)?;
        let Some(left) = self.reading.allowed.get().checked_sub(length as u64) else {
            return Err(io::Error::other(Problem::TooLarge(Limit::Header)));
        };
        self.reading.allowed.set(left);
        if let Some(headers) = &mut *self.reading.headers.borrow_mut() {
            headers.extend(&buffer[..length]);
        }
        Ok(length)
    }
}

impl<R: Seek> Seek for Limited<'_, R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        // `tar` only seeks to the beginning of a block.
        if let Some(headers) = &mut *self.reading.headers.borrow_mut() {
            headers.resize(headers.len().next_multiple_of(BLOCK_BYTES), 0);
        }
        self.input.seek(position)
    }
}

/// Reads `input` to its end. The size of an entry is added to `total_bytes`, and checked, before its content is read.
pub fn read_all<R: Read>(
    input: R,
    total_bytes: &mut u64,
    mut visit: impl FnMut(&mut Entry<R>) -> Result<(), Problem>,
) -> Result<(), Problem> {
    let reading = Reading::default();
    reading.begin_headers();
    let mut archive = tar::Archive::new(Limited { input, reading: &reading });
    for entry in archive.entries().map_err(Problem::in_stream)? {
        let mut entry = Entry::new(entry, &reading)?;
        let header_bytes = Limit::Header.value() - reading.allowed.get();
        Limit::Bytes.add(total_bytes, entry.size().saturating_add(header_bytes))?;
        if entry.header().entry_type().is_pax_global_extensions() {
            Limit::Header.check(entry.size())?;
        }
        reading.allowed.set(entry.size());
        visit(&mut entry)?;
        io::copy(&mut entry.content, &mut io::sink()).map_err(Problem::in_stream)?;
        reading.begin_headers();
    }
    io::copy(&mut archive.into_inner(), &mut io::sink()).map(drop).map_err(Problem::in_stream)
}

pub fn read_headers(file: &File, mut visit: impl FnMut(&Entry<&File>) -> Result<(), Problem>) -> Result<(), Problem> {
    let reading = Reading::default();
    reading.begin_headers();
    let mut archive = tar::Archive::new(Limited { input: file, reading: &reading });
    for entry in archive.entries_with_seek().map_err(Problem::in_stream)? {
        visit(&Entry::new(entry, &reading)?)?;
        reading.begin_headers();
    }
    Ok(())
}

/// Unlike `io::copy`, it tells a damaged image from a full disk.
pub fn copy(entry: &mut Entry<impl Read>, mut file: &File, path: &Path) -> Result<(), Problem> {
    let mut left = entry.size();
    let mut buffer = vec![0; left.min(BUFFER_BYTES as u64) as usize];
    while left > 0 {
        let length = entry.content.read(&mut buffer).map_err(Problem::in_stream)?;
        if length == 0 {
            return Err(cut_off(entry));
        }
        file.write_all(&buffer[..length]).map_err(Problem::writing(path))?;
        left -= length as u64;
    }
    Ok(())
}

pub fn cut_off(entry: &Entry<impl Read>) -> Problem {
    Problem::Damaged(format!("it ends in the middle of {}", entry.path().display()))
}
