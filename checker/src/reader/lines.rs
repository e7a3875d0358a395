//! Reads a file line by line, in the encodings and compressions that a history may have.

use super::{HistoryError, Refused, text::Text};
use crate::memory::resident_bytes;
use std::path::{Path, PathBuf};

pub struct LineReader {
    path: PathBuf,
    text: Text,
    /// The memory that this process may use, in bytes.
    most: u64,
}

impl LineReader {
    /// Opens a file, or standard input if the path is `-`. Reading ends when this process uses more than `most` bytes of
    /// memory.
    ///
    /// # Errors
    /// If the file cannot be opened.
    pub fn open(path: &Path, most: u64) -> Result<LineReader, HistoryError> {
        let text = Text::open(path).map_err(|error| Refused::Io(error).named(path, most))?;
        Ok(LineReader { path: path.to_owned(), text, most })
    }

    /// Replaces `line` by the next line. Returns whether there was one.
    ///
    /// # Errors
    /// If the file cannot be read, if its compressed form is cut off, or if the memory is used up.
    pub fn read(&mut self, line: &mut String) -> Result<bool, HistoryError> {
        line.clear();
        let length = self.next_length().map_err(|refused| refused.named(&self.path, self.most))?;
        line.push_str(&self.text.rest()[..length]);
        self.text.pass(length);
        Ok(length > 0)
    }

    fn next_length(&mut self) -> Result<usize, Refused> {
        loop {
            match self.text.rest().find('\n') {
                Some(end) => return Ok(end + 1),
                None if self.text.is_cut() => return Err(Refused::Cut { line: self.text.line() }),
                None if self.text.is_end() => return Ok(self.text.rest().len()),
                None => {}
            }
            // As with histories, a small file is read whatever the limit is.
            let is_first = self.text.line() == 1 && self.text.rest().is_empty();
            if !is_first && resident_bytes(std::process::id()).is_ok_and(|bytes| bytes > self.most) {
                return Err(Refused::TooLarge);
            }
            self.text.more().map_err(Refused::Io)?;
        }
    }
}
