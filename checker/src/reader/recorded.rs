//! Reads `history.jsonl` as the harness writes it, and defines what all readers return.

use super::LOOK_EVERY;
use crate::{
    history::{Event, Operation, Pairing, RecordError},
    memory::resident_bytes,
};
use std::{
    fs::File,
    io::{self, BufRead, BufReader},
    path::Path,
};

/// The reason why a history cannot be read completely.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The file cannot be read.
    #[error("{path}: {error}")]
    Io {
        /// The path as shown to the user.
        path: String,
        error: io::Error,
    },
    /// A line is not a valid event.
    #[error("{path}, line {line}: {reason}")]
    Line {
        path: String,
        /// The line number, from 1.
        line: u64,
        /// The error in the line.
        reason: String,
    },
    /// The file ends within an event, or before its end. Either its writer was killed, or it is an incomplete copy.
    #[error("{path}, line {line}: the file ends here, in the middle of an event")]
    Torn {
        path: String,
        /// The line number, from 1.
        line: u64,
    },
    /// An event contradicts earlier ones.
    #[error("{path}, line {line}: {error}")]
    Contradiction {
        path: String,
        /// The number of the event's line, from 1.
        line: u64,
        /// The contradiction.
        error: RecordError,
    },
    /// The history is ambiguous.
    #[error("{path}, {reason}")]
    Unclear {
        path: String,
        /// The ambiguity, with the number of the event.
        reason: String,
    },
    /// The history needs more memory than allowed, or probably would, according to its length.
    #[error("{path}: it may take more than {} MiB of memory to read", bytes >> 20)]
    TooLarge {
        path: String,
        /// The memory limit, in bytes.
        bytes: u64,
    },
}

/// Reads a history and passes each event to `take`, with the number of its line.
///
/// # Errors
/// If the file cannot be read, a line is not a valid event, the last line is incomplete, or `take` returns an error.
/// All earlier events have been passed to `take`.
pub fn read_events(
    path: &Path,
    mut take: impl FnMut(u64, Event) -> Result<(), HistoryError>,
) -> Result<(), HistoryError> {
    let name = || path.display().to_string();
    let failed = |error| HistoryError::Io { path: name(), error };
    let mut reader = BufReader::with_capacity(1 << 20, File::open(path).map_err(failed)?);
    let mut bytes = Vec::new();
    for line in 1.. {
        bytes.clear();
        if reader.read_until(b'\n', &mut bytes).map_err(failed)? == 0 {
            break;
        }
        // Checking the whole line for valid UTF-8 at once is faster than checking each string in it.
        let text = std::str::from_utf8(&bytes).map_err(serde::de::Error::custom);
        match text.and_then(serde_json::from_str) {
            Ok(event) => take(line, event)?,
            Err(_) if bytes.last() != Some(&b'\n') => return Err(HistoryError::Torn { path: name(), line }),
            Err(error) => return Err(HistoryError::Line { path: name(), line, reason: error.to_string() }),
        }
    }
    Ok(())
}

/// The contents of a history. The events themselves are not kept in memory.
#[derive(Debug)]
pub struct Recorded {
    /// The operations, in the order of their invocations.
    pub operations: Vec<Operation>,
    /// The number of events.
    pub events: u64,
    /// The time of the last event, in ns.
    pub end: u64,
    /// The reason why the history was not read completely, or cannot be trusted.
    pub error: Option<HistoryError>,
    /// Remarks on how the file was interpreted, in whole sentences.
    pub notes: Vec<String>,
}

/// Reads a history up to the first error, or until this process uses more than `most` bytes of memory.
pub fn read_history(path: &Path, most: u64) -> Recorded {
    let mut pairing = Pairing::default();
    let name = || path.display().to_string();
    let read = read_events(path, |line, event| {
        if line % LOOK_EVERY == 0 && resident_bytes(std::process::id()).is_ok_and(|bytes| bytes > most) {
            return Err(HistoryError::TooLarge { path: name(), bytes: most });
        }
        pairing.push(event).map_err(|error| HistoryError::Contradiction { path: name(), line, error })
    });
    let error = read.err();
    let (events, end) = (pairing.events(), pairing.time());
    Recorded { operations: pairing.finish(), events, end, error, notes: Vec::new() }
}
