//! Reads recorded histories in any supported form: JSON lines, a JSON array, EDN, Jepsen's log and its `history.txt`.
//!
//! Every file is processed in these steps:
//! 1. `text` reads and decodes the text in a single pass, so that the file may be a pipe.
//! 2. `maps` or `log`, with `notation` for the values, parses the events. Each becomes a
//!    `written::Written`, with all members that a model, a checker or an export uses.
//! 3. `order` determines the order of the events.
//! 4. Pairing creates the operations. A completion without an invocation, for instance because the record began in the
//!    middle of the operation, counts as begun before everything else.
//! 5. `keys` brings the values into the form `[key value]`, whether or not the file contains keys.
//!
//! For long files without any peculiarities, `usual` does the first four steps at once.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "this module reads files")]

pub(crate) mod export;
mod keys;
mod known;
mod lines;
mod log;
mod maps;
pub(crate) mod notation;
mod order;
mod recorded;
mod text;
mod usual;
pub(crate) mod written;

pub use export::export;
pub use known::{KnownHistory, known_histories};
pub use lines::LineReader;
pub use notation::Notation;
pub use recorded::{HistoryError, Recorded, read_events, read_history};
pub use text::read_text;
pub use written::is_transaction;

use crate::{
    history::{EventType, Pairing, Process, RecordError, Shared, numbered},
    memory::resident_bytes,
};
use log::Lines;
use maps::Maps;
use notation::shown;
use order::Order;
use serde_json::Value;
use std::{io, path::Path};
use text::Text;
use written::{Events, Lexicon, Seen, Written};

/// The number of events between two checks of the memory usage.
const LOOK_EVERY: u64 = 1 << 16;

/// The supported forms, for error messages.
const FORMS: &str = "JSON lines, a JSON array, EDN, jepsen.log and history.txt";

/// The reason why a file cannot be read to its end.
#[derive(Debug)]
enum Refused {
    Io(io::Error),
    /// A line is invalid.
    Line {
        line: u64,
        reason: String,
    },
    /// The text ends within the event that begins on this line.
    Cut {
        line: u64,
    },
    /// The process uses more memory than allowed.
    TooLarge,
}

impl Refused {
    fn named(self, path: &Path, most: u64) -> HistoryError {
        let path = path.display().to_string();
        match self {
            Refused::Io(error) => HistoryError::Io { path, error },
            Refused::Line { line, reason } => HistoryError::Line { path, line, reason },
            Refused::Cut { line } => HistoryError::Torn { path, line },
            Refused::TooLarge => HistoryError::TooLarge { path, bytes: most },
        }
    }
}

/// The parser for the form of a file.
enum Form {
    Maps(Maps),
    Lines(Lines),
}

/// The events of a file in their order, up to the first error.
#[derive(Default)]
struct Reading {
    events: Events,
    /// Remarks on how the events were interpreted.
    notes: Vec<String>,
    error: Option<HistoryError>,
}

/// The operations of a file, up to the first error.
#[derive(Default)]
struct Paired {
    pairing: Pairing,
    /// Whether at least one value is explicitly marked as a key with a value.
    has_tuples: bool,
    notes: Vec<String>,
    error: Option<HistoryError>,
}

impl Paired {
    /// Adds the next event. `Seen` tells which members the events of this file have.
    fn take(&mut self, event: Written, Seen { times, processes, invocations, .. }: Seen) -> Result<(), String> {
        let pairing = &mut self.pairing;
        let time = match event.time.number() {
            _ if !times => numbered(pairing.events()),
            time => time.unwrap_or_default().max(pairing.time()),
        };
        let process = match event.process {
            Some(Process::Client(process)) => process,
            Some(Process::Nemesis) => {
                pairing.skip(time);
                return Ok(());
            }
            // If no event names a process, all events belong to a single one.
            None if !processes => 0,
            None => return Err("it names no `process`, as others do".to_owned()),
        };
        let Written { kind, f, value, error, found, node, .. } = event;
        let event = Shared { process, time, kind, f, value, error, found, node };
        if kind != EventType::Invoke && (!invocations || pairing.is_new(process)) {
            pairing.take_orphan(event);
            return Ok(());
        }
        pairing.take(event).map_err(|contradiction| match contradiction {
            RecordError::TwoOpen { .. } if !processes => format!("{contradiction}; no event names its `process`"),
            contradiction => contradiction.to_string(),
        })
    }
}

/// Reads a history in any supported form, up to the first error, or until this process uses more than `most` bytes of
/// memory. `initial` is the initial value of registers. If it is not null, a read of nil is ignored, as in Knossos,
/// because Jepsen's clients also complete a read with nil if they did not see the register's value.
pub fn read_any_history(path: &Path, initial: &Value, most: u64) -> Recorded {
    let paired = usual::read(path, usual::BYTES_MIN, most).unwrap_or_else(|| read_thoroughly(path, most));
    let Paired { pairing, has_tuples, notes, mut error } = paired;
    let (events, end) = (pairing.events(), pairing.time());
    let mut operations = pairing.finish();
    if let Err(reason) = keys::settle(&mut operations, has_tuples, initial) {
        error = error.or(Some(HistoryError::Unclear { path: path.display().to_string(), reason }));
    }
    Recorded { operations, events, end, error, notes }
}

/// Reads all events of a file and then pairs them.
fn read_thoroughly(path: &Path, most: u64) -> Paired {
    let Reading { events, notes, error } = read_written(path, most);
    let seen = events.seen;
    let mut paired = Paired { pairing: Pairing::default(), has_tuples: seen.tuples, notes, error };
    for event in events {
        let line = event.line;
        if let Err(reason) = paired.take(event, seen) {
            paired.error = Some(HistoryError::Line { path: path.display().to_string(), line, reason });
            break;
        }
    }
    paired
}

/// Reads the events of a file and sorts them.
fn read_written(path: &Path, most: u64) -> Reading {
    let mut reading = Reading::default();
    let mut order = Order::default();
    let read = read(path, most, &mut reading, &mut order);
    let arranged = match order.arrange(&mut reading.events) {
        Ok(note) => {
            reading.notes.extend(note);
            Ok(())
        }
        Err((line, reason)) => {
            // Without a known order, the events cannot be used.
            reading.events = Events::default();
            Err(Refused::Line { line, reason })
        }
    };
    reading.error = arranged.and(read).err().map(|refused| refused.named(path, most));
    reading
}

fn read(path: &Path, most: u64, reading: &mut Reading, order: &mut Order) -> Result<(), Refused> {
    let mut text = Text::open(path).map_err(Refused::Io)?;
    text.more().map_err(Refused::Io)?;
    let beginning = shown(text.rest().trim_start());
    let mut form = Maps::of(text.rest()).map_or_else(|| Form::Lines(Lines::default()), Form::Maps);
    let mut lexicon = Lexicon::new(match &form {
        Form::Maps(maps) => maps.notation(),
        Form::Lines(_) => Notation::Edn,
    });
    let end = loop {
        let next = match &mut form {
            Form::Maps(maps) => maps.next(&mut text, &mut lexicon),
            Form::Lines(lines) => lines.next(&mut text, &mut lexicon),
        };
        let Ok(Some(event)) = next else { break next.map(drop) };
        order.see(&event);
        reading.events.push(event);
        if reading.events.count().is_multiple_of(LOOK_EVERY)
            && resident_bytes(std::process::id()).is_ok_and(|bytes| bytes > most)
        {
            break Err(Refused::TooLarge);
        }
    };
    reading.notes.extend(lexicon.number_clients(&mut reading.events));
    end?;
    if text.is_cut() {
        return Err(Refused::Cut { line: text.line() });
    }
    match form {
        Form::Lines(_) if reading.events.count() == 0 && !beginning.is_empty() => {
            let reason =
                format!("the format of a file that begins with `{beginning}` is not known; these are read: {FORMS}");
            Err(Refused::Line { line: 1, reason })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
