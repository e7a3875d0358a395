//! Writes `history.jsonl`.

use super::{HistoryError, Recorded, read_history};
use crate::history::{Event, EventIndex, EventType, Operation, Pairing, Process, RecordError};
use crate::{lock, memory::free_bytes, outcome::Completion};
use serde_json::Value;
use std::{
    fs::File,
    io::{self, Write},
    path::{Path, PathBuf},
    sync::Mutex,
};

/// The buffer is written to the file as soon as it contains at least this many bytes.
const BUFFER_BYTES: usize = 8 << 10;

/// Writes a history, one event per line, while the events occur. So the file contains all earlier events if the harness
/// is killed. The operations are also kept in memory, so that the run can be judged without reading the file.
///
/// The position and the time of an event are assigned under the same lock under which its line is written. So the order
/// of the lines is the order of the events, and the times never decrease.
pub struct HistoryWriter {
    /// After a panic of a writer, the last line may be incomplete. The reader then reports it.
    inner: Mutex<Inner>,
    clock: Box<dyn Fn() -> u64 + Send + Sync>,
    path: PathBuf,
    /// Whether the completions of clients may stay in the buffer.
    is_buffered: bool,
}

struct Inner {
    file: File,
    /// Complete lines that have not been written to the file yet.
    buffer: Vec<u8>,
    /// The number of bytes in the file. They are complete lines.
    written: u64,
    /// The first write error. After it nothing more is written, and the history ends with the last complete line before
    /// it.
    failed: Option<(io::ErrorKind, String)>,
    next: EventIndex,
    time: u64,
    /// The operations so far, and the first contradiction among the events. `pairing` is `None` after the operations
    /// have been returned.
    pairing: Option<Pairing>,
    contradiction: Option<(EventIndex, RecordError)>,
}

impl Inner {
    /// Writes the buffer to the file. If that fails, the incomplete line at the end of the file is removed.
    fn flush(&mut self) -> io::Result<()> {
        if let Some((kind, reason)) = &self.failed {
            return Err(io::Error::new(*kind, reason.clone()));
        }
        let mut done = 0;
        while done < self.buffer.len() {
            let error = match self.file.write(&self.buffer[done..]) {
                Ok(0) => io::ErrorKind::WriteZero.into(),
                Ok(bytes) => {
                    done += bytes;
                    continue;
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => error,
            };
            let whole = self.buffer[..done].iter().rposition(|&byte| byte == b'\n').map_or(0, |last| last + 1);
            self.file.set_len(self.written + whole as u64)?;
            self.failed = Some((error.kind(), error.to_string()));
            return Err(error);
        }
        self.written += done as u64;
        self.buffer.clear();
        Ok(())
    }
}

impl HistoryWriter {
    /// Creates a history in a new file. `clock` returns the time since the start of the run, in ns.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn create(path: &Path, clock: impl Fn() -> u64 + Send + Sync + 'static) -> io::Result<HistoryWriter> {
        let file = File::create_new(path)?;
        whitewater_machine::world::keep_as_log(&file)?;
        let inner = Inner {
            file,
            buffer: Vec::new(),
            written: 0,
            failed: None,
            next: 0,
            time: 0,
            pairing: Some(Pairing::default()),
            contradiction: None,
        };
        Ok(HistoryWriter {
            inner: Mutex::new(inner),
            clock: Box::new(clock),
            path: path.to_owned(),
            is_buffered: false,
        })
    }

    /// Leaves the completions of clients in the buffer until it is full or [flushed](HistoryWriter::flush).
    #[doc(hidden)]
    pub fn buffered(self, is_buffered: bool) -> HistoryWriter {
        HistoryWriter { is_buffered, ..self }
    }

    /// Records the start of an operation. It must be called before the request is sent.
    ///
    /// # Errors
    /// If the event cannot be written.
    pub fn invoke(&self, process: Process, f: &str, value: Value) -> io::Result<Event> {
        self.record(Event {
            index: 0,
            time: 0,
            process,
            kind: EventType::Invoke,
            f: f.to_string(),
            value,
            error: None,
            found: None,
            node: None,
        })
    }

    /// Records the end of an operation. It must be called after the whole reply has been received. It also writes the
    /// buffer to the file, so that the events up to here survive a crash of the harness.
    ///
    /// # Errors
    /// If the event cannot be written.
    pub fn complete(
        &self,
        process: Process,
        f: &str,
        completion: Completion,
        node: Option<String>,
    ) -> io::Result<Event> {
        let kind = completion.event_type();
        let Completion { value, error, found, .. } = completion;
        let event =
            self.record(Event { index: 0, time: 0, process, kind, f: f.to_string(), value, error, found, node })?;
        if !self.is_buffered || process == Process::Nemesis {
            self.flush()?;
        }
        Ok(event)
    }

    /// Records an action of the nemesis.
    ///
    /// # Errors
    /// If the event cannot be written.
    pub fn nemesis(&self, f: &str, value: Value) -> io::Result<Event> {
        let completion = Completion { outcome: crate::history::Outcome::Info, value, error: None, found: None };
        self.complete(Process::Nemesis, f, completion, None)
    }

    /// Writes the buffer to the file.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn flush(&self) -> io::Result<()> {
        lock(&self.inner).flush()
    }

    /// Writes everything to stable storage.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn sync(&self) -> io::Result<()> {
        let mut inner = lock(&self.inner);
        inner.flush()?;
        inner.file.sync_all()
    }

    /// Returns the history so far, with the same result as [`read_history`]. Later events are only in the file. This
    /// function must be called only once.
    pub fn recorded(&self) -> Recorded {
        let mut inner = lock(&self.inner);
        // If an event could not be written, judge only what is in the file, so that every result can be checked against
        // the file.
        if inner.failed.is_some() {
            return read_history(&self.path, free_bytes() / 2);
        }
        let pairing = inner.pairing.take().unwrap_or_default();
        let (events, end) = (pairing.events(), pairing.time());
        let contradiction = inner.contradiction.take();
        let error = contradiction.map(|(index, error)| {
            let (path, line) = (self.path.display().to_string(), index + 1);
            HistoryError::Contradiction { path, line, error }
        });
        Recorded { operations: pairing.finish(), events, end, error, notes: Vec::new() }
    }

    /// Returns the operations so far. Open operations have no completion.
    pub fn so_far(&self) -> Vec<Operation> {
        // Only the copy is made under the lock.
        let pairing = lock(&self.inner).pairing.clone();
        pairing.unwrap_or_default().finish()
    }

    /// Assigns the event its position and time, and writes it.
    fn record(&self, mut event: Event) -> io::Result<Event> {
        let mut inner = lock(&self.inner);
        let time = (self.clock)().max(inner.time);
        (event.index, event.time) = (inner.next, time);
        serde_json::to_writer(&mut inner.buffer, &event)?;
        inner.buffer.push(b'\n');
        if inner.buffer.len() >= BUFFER_BYTES {
            inner.flush()?;
        }
        (inner.next, inner.time) = (inner.next + 1, time);
        if inner.contradiction.is_none()
            && let Some(pairing) = &mut inner.pairing
            && let Err(error) = pairing.push(event.clone())
        {
            inner.contradiction = Some((event.index, error));
        }
        Ok(event)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::read_events;
    use serde_json::json;
    use std::sync::atomic::{AtomicU64, Ordering};

    fn written(clock: impl Fn() -> u64 + Send + Sync + 'static) -> (tempfile::TempDir, PathBuf) {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("history.jsonl");
        let writer = HistoryWriter::create(&path, clock).expect("a file");
        writer.invoke(Process::Client(3), "cas", json!(["k1", [1, 2]])).expect("written");
        writer.nemesis("start-partition", json!("n1 | n2 n3")).expect("written");
        let completion = Completion::mismatch(json!(["k1", [1, 2]]), Value::Null);
        writer.complete(Process::Client(3), "cas", completion, Some("n2".to_string())).expect("written");
        (directory, path)
    }

    #[test]
    fn what_is_handed_out_is_what_is_in_the_file() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("history.jsonl");
        let ticks = AtomicU64::new(0);
        let writer = HistoryWriter::create(&path, move || ticks.fetch_add(7, Ordering::Relaxed)).expect("a file");
        let begin = |process, value| writer.invoke(Process::Client(process), "cas", value).expect("written");
        begin(1, json!(["k1", [1, 2]]));
        writer.nemesis("start-partition", json!("n1 | n2 n3")).expect("written");
        begin(2, json!(["k1", [2, 3]]));
        let completion = Completion::mismatch(json!(["k1", [1, 2]]), Value::Null);
        writer.complete(Process::Client(1), "cas", completion.clone(), Some("n2".to_string())).expect("written");
        writer.flush().expect("flushed");
        let (read, handed) = (read_history(&path, u64::MAX), writer.recorded());
        assert_eq!((handed.operations, handed.events, handed.end), (read.operations, read.events, read.end));
        assert!(handed.error.is_none() && read.error.is_none() && read.events == 4);
        // A contradiction in the harness's own events is detected, as if the file had been read.
        let path = directory.path().join("broken.jsonl");
        let writer = HistoryWriter::create(&path, || 0).expect("a file");
        writer.complete(Process::Client(1), "cas", completion, None).expect("written");
        let (handed, read) = (writer.recorded(), read_history(&path, u64::MAX));
        let words = |recorded: &Recorded| recorded.error.as_ref().map(ToString::to_string);
        assert_eq!(words(&handed), words(&read));
        assert!(words(&handed).is_some_and(|error| error.contains("completes an operation that it never began")));
    }

    fn events(path: &Path) -> Vec<Event> {
        let mut events = Vec::new();
        let read = read_events(path, |_, event| {
            events.push(event);
            Ok(())
        });
        read.expect("whole");
        events
    }

    #[test]
    fn a_history_is_read_back_as_it_was_written() {
        // Simulate a clock that runs backwards, although a monotonic clock never does.
        let ticks = AtomicU64::new(90);
        let (_directory, path) = written(move || ticks.fetch_sub(30, Ordering::Relaxed));
        let events = events(&path);
        assert_eq!(
            events.iter().map(|event| (event.index, event.time)).collect::<Vec<_>>(),
            [(0, 90), (1, 90), (2, 90)]
        );
        assert_eq!(events[1].process, Process::Nemesis);
        assert_eq!(events[2].found, Some(Value::Null));
        assert_eq!(events[2].node.as_deref(), Some("n2"));
        let recorded = read_history(&path, u64::MAX);
        assert_eq!((recorded.operations.len(), recorded.events, recorded.end), (1, 3, 90));
        assert!(recorded.error.is_none());
    }

    #[test]
    fn what_is_completed_is_in_the_file_while_the_writer_lives() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("history.jsonl");
        let writer = HistoryWriter::create(&path, || 0).expect("a file");
        writer.invoke(Process::Client(0), "read", json!(["k1", null])).expect("written");
        writer.complete(Process::Client(0), "read", Completion::ok(json!(["k1", 1])), None).expect("written");
        assert_eq!(events(&path).len(), 2);
    }

    #[test]
    fn a_cut_off_last_line_leaves_the_rest() {
        let (_directory, path) = written(|| 0);
        let text = std::fs::read_to_string(&path).expect("text");
        std::fs::write(&path, &text[..text.len() - 9]).expect("written");
        let recorded = read_history(&path, u64::MAX);
        assert!(matches!(recorded.error, Some(HistoryError::Torn { line: 3, .. })), "{recorded:?}");
        assert_eq!((recorded.operations.len(), recorded.events), (1, 2));
    }

    #[test]
    fn a_missing_last_newline_is_no_harm() {
        let (_directory, path) = written(|| 0);
        let text = std::fs::read_to_string(&path).expect("text");
        std::fs::write(&path, text.trim_end()).expect("written");
        assert_eq!(events(&path).len(), 3);
    }

    #[test]
    fn a_bad_line_is_named() {
        let (_directory, path) = written(|| 0);
        let mut text = std::fs::read_to_string(&path).expect("text");
        let second = text.find('\n').expect("a line") + 1;
        text.insert_str(second, "{\"index\":1}\n");
        std::fs::write(&path, text).expect("written");
        let error = read_history(&path, u64::MAX).error.expect("a bad line");
        assert!(matches!(error, HistoryError::Line { line: 2, .. }), "{error}");
        assert!(error.to_string().contains("line 2"), "{error}");
    }

    #[test]
    fn a_history_that_fills_too_much_memory_is_left_alone() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("history.jsonl");
        let writer = HistoryWriter::create(&path, || 0).expect("a file");
        const LOOK_EVERY: u64 = 1 << 16;
        for _ in 0..LOOK_EVERY {
            writer.nemesis("heal", Value::Null).expect("written");
        }
        let recorded = read_history(&path, 1);
        assert!(matches!(recorded.error, Some(HistoryError::TooLarge { bytes: 1, .. })), "{:?}", recorded.error);
        assert_eq!((recorded.events, read_history(&path, u64::MAX).events), (LOOK_EVERY - 1, LOOK_EVERY));
    }
}
