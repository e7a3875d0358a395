//! The file to which all nodes append their messages. One file keeps the order of cause and effect without any clock.

use crate::{
    checker::raft_messages::{RaftMessages, decode::JsonReader},
    machine::monotonic_ns,
};
use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read, Write},
    path::PathBuf,
};

/// A longer line is read in parts, which are no messages.
pub(super) const LINE_BYTES_MAX: u64 = 64 << 20;

pub(super) struct Printed {
    pub path: PathBuf,
    file: BufReader<File>,
    /// The number of bytes that were read, and those of them that are no whole line yet.
    length: u64,
    begun: Vec<u8>,
    reader: JsonReader,
}

impl Printed {
    pub fn create(path: PathBuf, reader: JsonReader) -> io::Result<Printed> {
        let file = BufReader::new(File::options().read(true).append(true).create(true).open(&path)?);
        Ok(Printed { path, file, length: 0, begun: Vec::new(), reader })
    }

    /// Adds a line for a later `check` of the file.
    pub fn note_data_loss(&self, node: &str) {
        let line = format!("{}\n", serde_json::json!({"lost_data": node}));
        let written = File::options().append(true).open(&self.path).and_then(|mut it| it.write_all(line.as_bytes()));
        if let Err(error) = written {
            crate::warnings::warn_about(&self.path, format!("it does not say that {node} has lost data: {error}"));
        }
    }

    pub fn read(&mut self, checker: &mut RaftMessages) {
        if let Err(error) = self.read_new(checker) {
            checker.note_gap(format!("the file of the messages cannot be read: {error}"));
        }
    }

    fn read_new(&mut self, checker: &mut RaftMessages) -> io::Result<()> {
        let (end, now) = (self.file.get_ref().metadata()?.len(), monotonic_ns());
        while self.length != end {
            let left = end.saturating_sub(self.length).min(LINE_BYTES_MAX);
            self.length += match (&mut self.file).take(left).read_until(b'\n', &mut self.begun)? {
                0 => return Err(io::Error::other("a node has emptied it, and has to append to it")),
                count => count as u64,
            };
            if self.begun.ends_with(b"\n") || self.begun.len() as u64 >= LINE_BYTES_MAX {
                // The clock of a node may be wrong. Only a simulator knows when the line was written.
                let time = simulator::guest::grown_at(self.file.get_ref(), self.length).unwrap_or(now);
                self.reader.read_line(&String::from_utf8_lossy(&self.begun), |_| time, checker);
                self.begun.clear();
            }
        }
        Ok(())
    }
}
