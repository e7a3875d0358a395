//! Parses a `trace.jsonl` that arrives in pieces of any size.

use crate::NodeTrace;
use crate::history::trace::{TraceEvent, TraceEventKind};
use std::io::BufRead as _;

/// Reads the trace of a node while it grows.
///
/// A line that is not of the documented form is *torn* if the process was killed while writing it. In that case it is
/// the last line, or the next event in the file is a `start`. That event may be on the same line, because the restarted
/// process found no line end. Torn lines are skipped: the node had not acted on them yet. Any other malformed line is
/// broken, and nothing after it can be trusted.
#[derive(Debug, Default)]
pub struct Reader {
    /// The beginning of a line whose end has not been read yet.
    begun: Vec<u8>,
    /// The number of lines read.
    count: u64,
    /// The previous line, if it was malformed. The next line decides whether it is torn or broken.
    doubtful: Option<(u64, String)>,
}

impl Reader {
    /// Reads bytes that were appended to the trace. Calls `take` with the number of each line (from 1) and its event,
    /// or what is wrong with it.
    pub fn read(&mut self, mut bytes: &[u8], mut take: impl FnMut(u64, Result<TraceEvent, String>)) {
        // Reading from memory cannot fail.
        while bytes.read_until(b'\n', &mut self.begun).is_ok_and(|count| count > 0) {
            if self.begun.ends_with(b"\n") {
                let line = std::mem::take(&mut self.begun);
                self.line(&line, &mut take);
                self.begun = line;
                self.begun.clear();
            }
        }
    }

    fn line(&mut self, line: &[u8], take: &mut impl FnMut(u64, Result<TraceEvent, String>)) {
        self.count += 1;
        if line.trim_ascii().is_empty() {
            return;
        }
        let event = parse_line(line);
        let is_start = matches!(event, Ok(TraceEvent { kind: TraceEventKind::Start { .. }, .. }));
        if let Some((number, error)) = self.doubtful.take()
            && !is_start
        {
            take(number, Err(error));
        }
        match event {
            Ok(event) => take(self.count, Ok(event)),
            Err(error) => self.doubtful = Some((self.count, error)),
        }
    }
}

/// Parses the complete trace of `node`.
pub fn parse(node: &str, text: &str) -> NodeTrace {
    let mut trace = NodeTrace { node: node.to_owned(), ..NodeTrace::default() };
    let mut reader = Reader::default();
    for bytes in [text.as_bytes(), b"\n"] {
        reader.read(bytes, |number, line| match line {
            Ok(event) => trace.lines.push((number, event)),
            Err(error) => trace.broken.push((number, error)),
        });
    }
    trace
}

/// Parses a line. A `start` event may follow the remains of a torn line.
///
/// # Errors
/// Returns what is wrong if the line is not of the documented form.
pub fn parse_line(line: &[u8]) -> Result<TraceEvent, String> {
    let line = String::from_utf8_lossy(line);
    serde_json::from_str(&line).or_else(|error| start_within(&line).ok_or_else(|| error.to_string()))
}

fn start_within(line: &str) -> Option<TraceEvent> {
    let event: TraceEvent = serde_json::from_str(&line[line.rfind("{\"t\"")?..]).ok()?;
    matches!(event.kind, TraceEventKind::Start { .. }).then_some(event)
}
