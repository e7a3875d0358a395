//! Reads and decodes the text of a file, a pipe or standard input, in a single pass.
//!
//! The encoding can be UTF-8 or UTF-16, with or without a byte-order mark, and either can be compressed with gzip. All
//! kinds of line ends become `\n`.

use flate2::read::MultiGzDecoder;
use std::{
    fs::File,
    io::{self, Read},
    path::Path,
};

/// The minimum number of bytes that are read at a time.
const CHUNK_BYTES: usize = 1 << 20;
/// The maximum size of the decoded text that has not been consumed, in bytes. No event may be longer.
const WINDOW_BYTES_MAX: usize = 256 << 20;

/// A window on the text, which contains the part that has been read but not consumed.
pub struct Text {
    from: Box<dyn Read + Send>,
    encoding: Option<Encoding>,
    /// Bytes that have not been decoded, because they end within a character or a line end.
    undecoded: Vec<u8>,
    window: String,
    /// The number of consumed bytes in the window.
    at: usize,
    line: u64,
    is_end: bool,
    is_cut: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Encoding {
    Utf8,
    Utf16 { is_big: bool },
}

impl Text {
    /// Opens a file, or standard input if the path is `-`.
    ///
    /// # Errors
    /// If the file cannot be opened, or is compressed in another format than gzip.
    pub fn open(path: &Path) -> io::Result<Text> {
        if path == Path::new("-") {
            return Text::of(io::stdin());
        }
        Text::of(File::open(path)?)
    }

    /// Creates a text from a byte stream.
    ///
    /// # Errors
    /// As for [`Text::open`].
    pub fn of(mut from: impl Read + Send + 'static) -> io::Result<Text> {
        let mut beginning = Vec::new();
        from.by_ref().take(6).read_to_end(&mut beginning)?;
        let compressions: [(&str, &[u8]); 4] =
            [("zstd", b"\x28\xb5\x2f\xfd"), ("xz", b"\xfd7zXZ"), ("bzip2", b"BZh"), ("zip", b"PK\x03\x04")];
        if let Some((name, _)) = compressions.iter().find(|(_, mark)| beginning.starts_with(mark)) {
            return Err(invalid(format!("it is compressed with {name}; decompress it first, or use gzip")));
        }
        let is_gzip = beginning.starts_with(b"\x1f\x8b");
        let whole = io::Cursor::new(beginning).chain(from);
        let from: Box<dyn Read + Send> = if is_gzip { Box::new(MultiGzDecoder::new(whole)) } else { Box::new(whole) };
        Ok(Text {
            from,
            encoding: None,
            undecoded: Vec::new(),
            window: String::new(),
            at: 0,
            line: 1,
            is_end: false,
            is_cut: false,
        })
    }

    /// Returns the text that has been read but not consumed.
    pub fn rest(&self) -> &str {
        &self.window[self.at..]
    }

    /// Returns the number of the line on which [`Text::rest`] begins, from 1.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// Returns whether nothing follows after [`Text::rest`].
    pub fn is_end(&self) -> bool {
        self.is_end
    }

    /// Returns whether the text ends early because the compressed file is incomplete.
    pub fn is_cut(&self) -> bool {
        self.is_cut
    }

    /// Consumes this number of bytes of [`Text::rest`].
    pub fn pass(&mut self, bytes: usize) {
        let passed = &self.window.as_bytes()[self.at..self.at + bytes];
        self.line += count_lines(passed);
        self.at += bytes;
    }

    /// Reads more, so that [`Text::rest`] becomes longer or [`Text::is_end`] becomes true.
    ///
    /// # Errors
    /// If the input cannot be read or decoded, or if [`Text::rest`] is longer than any event may be.
    pub fn more(&mut self) -> io::Result<()> {
        self.window.drain(..self.at);
        self.at = 0;
        let known = self.window.len();
        if known > WINDOW_BYTES_MAX {
            return Err(invalid(format!("an event is longer than {} MiB", WINDOW_BYTES_MAX >> 20)));
        }
        while self.window.len() == known && !self.is_end {
            // The caller parses the whole window again after each read. Doubling its size keeps the total work linear.
            let wanted = CHUNK_BYTES.max(known);
            let before = self.undecoded.len();
            match self.from.by_ref().take(wanted as u64).read_to_end(&mut self.undecoded) {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => self.is_cut = true,
                read => drop(read?),
            }
            self.is_end = self.is_cut || self.undecoded.len() - before < wanted;
            self.decode()?;
        }
        Ok(())
    }

    /// Moves all complete lines that are available into `lines`. If no text is left, `lines` is empty.
    ///
    /// # Errors
    /// As for [`Text::more`].
    pub fn take_lines(&mut self, lines: &mut String) -> io::Result<()> {
        lines.clear();
        while !self.is_end && !self.rest().contains('\n') {
            self.more()?;
        }
        let end = self.rest().rfind('\n').filter(|_| !self.is_end).map_or(self.window.len(), |end| self.at + end + 1);
        // Swapping the buffers avoids copying all lines.
        std::mem::swap(lines, &mut self.window);
        self.window.push_str(&lines[end..]);
        lines.truncate(end);
        lines.drain(..std::mem::take(&mut self.at));
        self.line += count_lines(lines.as_bytes());
        if !lines.is_empty() && !lines.ends_with('\n') {
            lines.push('\n');
        }
        Ok(())
    }

    fn decode(&mut self) -> io::Result<()> {
        let encoding = *self.encoding.get_or_insert_with(|| Encoding::of(&mut self.undecoded));
        // The second half of a line end may be in the next chunk.
        let is_halved = |bytes: &[u8]| match encoding {
            Encoding::Utf8 => bytes.ends_with(b"\r"),
            Encoding::Utf16 { .. } => bytes.ends_with(b"\r\0") || bytes.ends_with(b"\0\r"),
        };
        let mut whole = self.undecoded.len();
        if !self.is_end && is_halved(&self.undecoded) {
            whole -= if encoding == Encoding::Utf8 { 1 } else { 2 };
        }
        let start = self.window.len();
        let decoded = match encoding {
            Encoding::Utf8 => self.decode_utf8(whole)?,
            Encoding::Utf16 { is_big } => self.decode_utf16(whole, is_big)?,
        };
        self.undecoded.drain(..decoded);
        if memchr::memchr(b'\r', &self.window.as_bytes()[start..]).is_some() {
            let lines = self.window[start..].replace("\r\n", "\n").replace('\r', "\n");
            self.window.truncate(start);
            self.window.push_str(&lines);
        }
        Ok(())
    }

    fn decode_utf8(&mut self, whole: usize) -> io::Result<usize> {
        let bytes = &self.undecoded[..whole];
        let (valid, error) = match std::str::from_utf8(bytes) {
            Ok(text) => (text, None),
            Err(error) => {
                let valid = &bytes[..error.valid_up_to()];
                (std::str::from_utf8(valid).unwrap_or_default(), Some(error))
            }
        };
        self.window.push_str(valid);
        match error {
            Some(error) if error.error_len().is_some() || self.is_end => {
                let line = self.line + count_lines(&self.window.as_bytes()[self.at..]);
                let byte = bytes[error.valid_up_to()];
                Err(invalid(format!("line {line}: byte 0x{byte:02X} is no UTF-8; save the file as UTF-8")))
            }
            _ => Ok(valid.len()),
        }
    }

    fn decode_utf16(&mut self, whole: usize, is_big: bool) -> io::Result<usize> {
        let unit = if is_big { u16::from_be_bytes } else { u16::from_le_bytes };
        let mut units: Vec<u16> = self.undecoded[..whole].as_chunks::<2>().0.iter().map(|two| unit(*two)).collect();
        // Two surrogates form one character, so do not separate them.
        if !self.is_end && units.last().is_some_and(|last| (0xD800..0xDC00).contains(last)) {
            units.pop();
        }
        let text = String::from_utf16(&units).map_err(|_| invalid("it looks like UTF-16, and is not".to_owned()))?;
        self.window.push_str(&text);
        Ok(if self.is_end { whole } else { 2 * units.len() })
    }
}

impl Encoding {
    /// Detects the encoding from the beginning of a text, and removes the byte-order mark.
    fn of(beginning: &mut Vec<u8>) -> Encoding {
        let (encoding, mark) = match *beginning.as_slice() {
            [0xEF, 0xBB, 0xBF, ..] => (Encoding::Utf8, 3),
            [0xFF, 0xFE, ..] => (Encoding::Utf16 { is_big: false }, 2),
            [0xFE, 0xFF, ..] => (Encoding::Utf16 { is_big: true }, 2),
            [1..=255, 0, 1..=255, 0, ..] => (Encoding::Utf16 { is_big: false }, 0),
            [0, 1..=255, 0, 1..=255, ..] => (Encoding::Utf16 { is_big: true }, 0),
            _ => (Encoding::Utf8, 0),
        };
        beginning.drain(..mark);
        encoding
    }
}

/// Returns the number of line ends.
fn count_lines(text: &[u8]) -> u64 {
    memchr::memchr_iter(b'\n', text).count() as u64
}

fn invalid(reason: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

/// Reads the whole text of a file that users write by hand, such as a configuration.
///
/// # Errors
/// If the file cannot be read or decoded.
pub fn read_text(path: &Path) -> io::Result<String> {
    let mut text = Text::open(path)?;
    while !text.is_end() {
        text.more()?;
    }
    Ok(text.window)
}
