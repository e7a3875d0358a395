//! Reads the lines that nodes append to their files.

use std::{
    fs::{self, File},
    io::{self, Read, Seek, SeekFrom},
    path::PathBuf,
};

/// The greatest number of bytes that one call reads from a file. A longer line is read in parts.
const BYTES_MAX: usize = 1 << 20;

/// Files, each with the number of its bytes that were read.
pub(crate) struct Tail(Vec<(PathBuf, u64)>);

impl Tail {
    pub fn from_start(files: impl IntoIterator<Item = PathBuf>) -> Tail {
        Tail(files.into_iter().map(|file| (file, 0)).collect())
    }

    pub fn from_end(files: impl IntoIterator<Item = PathBuf>) -> Tail {
        let mut tail = Tail::from_start(files);
        tail.0.iter_mut().for_each(|(file, read)| *read = fs::metadata(file).map_or(0, |file| file.len()));
        tail
    }

    /// Returns the whole lines that are new since the last call. A file that cannot be read has none yet.
    pub fn lines(&mut self) -> String {
        self.parts().iter().map(|(.., bytes)| String::from_utf8_lossy(bytes)).collect()
    }

    /// Returns the same lines by their file, with the offset of the first one.
    pub fn parts(&mut self) -> Vec<(File, u64, Vec<u8>)> {
        let more = |(path, read): &mut (PathBuf, u64)| -> io::Result<_> {
            if path.metadata()?.len() == *read {
                return Ok(None);
            }
            let (mut file, mut bytes) = (File::open(path)?, Vec::new());
            let offset = file.seek(SeekFrom::Start(*read))?;
            (&file).take(BYTES_MAX as u64).read_to_end(&mut bytes)?;
            let whole = bytes.iter().rposition(|byte| *byte == b'\n').map(|last| last + 1);
            bytes.truncate(whole.unwrap_or(if bytes.len() == BYTES_MAX { BYTES_MAX } else { 0 }));
            *read += bytes.len() as u64;
            Ok(Some((file, offset, bytes)))
        };
        self.0.iter_mut().flat_map(more).flatten().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_is_read_once_when_it_is_whole() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("output");
        fs::write(&path, "old\n").expect("a file");
        let mut tail = Tail::from_end([path.clone(), folder.path().join("absent")]);
        fs::write(&path, b"old\nn\xe9w\r\nha").expect("a file");
        assert_eq!([tail.lines(), tail.lines()], ["n\u{fffd}w\r\n", ""]);
        fs::write(&path, b"old\nn\xe9w\r\nhalf\n").expect("a file");
        assert_eq!(tail.lines(), "half\n");
    }
}
