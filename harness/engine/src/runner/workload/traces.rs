//! Reads and judges the nodes' traces while they grow.

use crate::{
    checker::{
        CheckResult, NodeTrace, RaftSafety,
        raft_safety::{Reader, TracePosition, parse_line},
    },
    history::trace::{TraceEvent, TraceEventKind},
    store::RunDir,
    test::Test,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, BufRead, BufReader, Read, Seek},
    path::PathBuf,
};

/// The number of bytes that are read from a trace at a time.
const CHUNK: u64 = 64 << 10;

/// The traces of a run, as far as they have been read and judged.
pub(crate) struct Traces {
    files: Vec<TraceFile>,
    safety: RaftSafety,
    buffer: Vec<u8>,
}

struct TraceFile {
    path: PathBuf,
    /// Whether the node may never have been started.
    is_spare: bool,
    /// The lines that are kept: all except those about log entries.
    kept: NodeTrace,
    reader: Reader,
    file: Option<File>,
    /// The last error of reading the file.
    error: Option<io::Error>,
    /// The time of the last line that has been read.
    reached: u64,
    /// The number of bytes that are still to be read at present.
    left: u64,
}

impl Traces {
    /// Returns the traces of a run. Nothing has been read yet.
    pub(crate) fn of(test: &Test, run: &RunDir) -> Traces {
        let (founders, spares) = (test.node_names(), test.spare_names());
        let safety = RaftSafety::new(founders.iter().chain(&spares).map(String::as_str), &founders);
        let file = |(node, is_spare): (&String, bool)| TraceFile {
            path: run.node_trace(node),
            is_spare,
            kept: NodeTrace { node: node.clone(), ..NodeTrace::default() },
            reader: Reader::default(),
            file: None,
            error: None,
            reached: 0,
            left: 0,
        };
        let all = founders.iter().map(|node| (node, false)).chain(spares.iter().map(|node| (node, true)));
        Traces { files: all.map(file).collect(), safety, buffer: Vec::new() }
    }

    /// Reads what was appended to the files since the last call, and judges it up to the time `until`. That is a time
    /// on the machine's clock that has already passed.
    ///
    /// The nodes are still running, and the files are read one after the other. Without a common end, one trace could
    /// contain a consequence (a commit) whose cause (an acknowledgement) is missing from another trace that was read
    /// earlier. A node writes a line before it sends anything that depends on it, so the cause of every line before the
    /// common end is present.
    ///
    /// The next chunk is always read from the trace that is furthest behind in time, so that few lines of any trace
    /// have to be kept in memory.
    pub(crate) fn read(&mut self, until: u64) {
        for (node, file) in self.files.iter_mut().enumerate() {
            let looked = file.look();
            file.left = *looked.as_ref().unwrap_or(&0);
            file.error = looked.err();
            // A missing file may still be created later.
            if let Some(error) = file.error.as_ref().filter(|error| error.kind() != io::ErrorKind::NotFound) {
                self.safety.close(node, unreadable(error));
            }
        }
        let lagging = |files: &[TraceFile]| {
            let unread = files.iter().enumerate().filter(|(_, file)| file.left > 0);
            unread.min_by_key(|(_, file)| file.reached).map(|(node, _)| node)
        };
        while let Some(node) = lagging(&self.files) {
            self.read_some(node);
            // Further lines with the same time may follow in the trace, so judge only up to the time before.
            let passed = lagging(&self.files).map_or(until, |node| self.files[node].reached.saturating_sub(1));
            self.safety.advance(passed.min(until));
        }
        self.safety.advance(until);
    }

    fn read_some(&mut self, node: usize) {
        let (Traces { files, safety, buffer }, mut times) = (self, 0);
        let TraceFile { kept, reader, file: Some(file), error, reached, left, .. } = &mut files[node] else { return };
        buffer.clear();
        match file.take(CHUNK.min(*left)).read_to_end(buffer) {
            Ok(0) => *left = 0,
            Ok(count) => *left -= count as u64,
            Err(why) => {
                safety.close(node, unreadable(&why));
                (*left, *error) = (0, Some(why));
            }
        }
        reader.read(buffer, |line, event| {
            match &event {
                Ok(event) if event.kind.is_about_entries() => times = times.max(event.t),
                Ok(event) => {
                    times = times.max(event.t);
                    kept.lines.push((line, event.clone()));
                }
                Err(error) => kept.broken.push((line, error.clone())),
            }
            safety.line(TracePosition { node, line }, event);
        });
        *reached = times.max(*reached);
    }

    /// Returns a violation of Raft's safety properties, if the lines read so far show one.
    pub(crate) fn violation(&self) -> Option<String> {
        self.safety.violation()
    }

    /// Returns the judgement of Raft's safety properties, with times since `epoch`.
    pub(crate) fn judge(&self, epoch: u64) -> CheckResult {
        let result = self.safety.result(epoch, |spots| self.again(spots));
        let has_lines = result.counts.get("lines").is_some_and(|lines| *lines > 0);
        result.not_judged_unless(has_lines, "no node has left a trace")
    }

    /// Reads the lines at these positions again.
    fn again(&self, spots: &BTreeSet<TracePosition>) -> BTreeMap<TracePosition, TraceEvent> {
        let mut events = BTreeMap::new();
        for (node, file) in self.files.iter().enumerate() {
            let Some(last) = spots.iter().rfind(|spot| spot.node == node) else { continue };
            // The explanation omits lines that cannot be read any more.
            let Ok(file) = File::open(&file.path) else { continue };
            let lines = (1..=last.line).zip(BufReader::new(file).split(b'\n').map_while(Result::ok));
            for (line, text) in lines {
                let spot = TracePosition { node, line };
                if spots.contains(&spot) {
                    events.extend(parse_line(&text).map(|event| (spot, event)));
                }
            }
        }
        events
    }

    /// Returns one sentence for each trace that should exist but cannot be read.
    pub(crate) fn missing(&self) -> impl Iterator<Item = String> {
        self.files.iter().filter_map(|file| {
            let error = file.error.as_ref()?;
            let is_absent = error.kind() == io::ErrorKind::NotFound;
            (!is_absent || !file.is_spare).then(|| format!("the trace of {} cannot be read: {error}", file.kept.node))
        })
    }

    /// Returns the lines so far that the checkers of a history need.
    pub(crate) fn starts_and_roles(&self) -> Vec<NodeTrace> {
        let is_needed =
            |event: &TraceEvent| matches!(event.kind, TraceEventKind::Start { .. } | TraceEventKind::Role { .. });
        let excerpt = |TraceFile { kept, .. }: &TraceFile| NodeTrace {
            node: kept.node.clone(),
            lines: kept.lines.iter().filter(|(_, event)| is_needed(event)).cloned().collect(),
            broken: Vec::new(),
        };
        self.files.iter().filter(|file| file.file.is_some()).map(excerpt).collect()
    }

    /// Returns the kept lines of all existing traces, up to the time `until`.
    pub(crate) fn into_lines(self, until: u64) -> Vec<NodeTrace> {
        let was_there = self.files.into_iter().filter(|file| file.file.is_some());
        let kept = was_there.map(|TraceFile { mut kept, .. }| {
            kept.lines.retain(|(_, event)| event.t <= until);
            kept
        });
        kept.collect()
    }
}

fn unreadable(error: &io::Error) -> String {
    format!("has a trace that cannot be read: {error}")
}

impl TraceFile {
    /// Opens the file if necessary, and returns the number of unread bytes.
    fn look(&mut self) -> io::Result<u64> {
        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(File::open(&self.path)?),
        };
        Ok(file.metadata()?.len().saturating_sub(file.stream_position()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        checker::{Verdict, Witness},
        test::Test,
    };
    use std::{fs::OpenOptions, io::Write};

    /// The trace of a single node that becomes the leader, commits an entry, and then votes twice.
    const LINES: [&str; 9] = [
        r#"{"t":1,"e":"start","version":2,"node":"n1","term":0,"vote":null,"last":0,"hash":"0000000000000000"}"#,
        r#"{"t":2,"e":"role","role":"candidate","term":1}"#,
        r#"{"t":3,"e":"vote","term":1,"for":"n1"}"#,
        r#"{"t":4,"e":"role","role":"leader","term":1}"#,
        r#"{"t":5,"e":"append","first":1,"terms":[[1,1]],"hashes":["8f00000000000000"]}"#,
        r#"{"t":6,"e":"ack","term":1,"index":1}"#,
        r#"{"t":7,"e":"commit","term":1,"index":1}"#,
        r#"{"t":8,"e":"apply","index":1,"hash":"8f00000000000000"}"#,
        r#"{"t":9,"e":"vote","term":1,"for":"n2"}"#,
    ];

    fn run() -> (tempfile::TempDir, RunDir, Traces) {
        let directory = tempfile::tempdir().expect("a directory");
        let run = RunDir::new(directory.path());
        std::fs::create_dir_all(run.node("n1")).expect("another");
        let traces = Traces::of(&Test { nodes: 1, ..Test::example() }, &run);
        (directory, run, traces)
    }

    #[test]
    fn a_trace_is_judged_while_it_grows() {
        let (_directory, run, mut traces) = run();
        traces.read(1);
        assert_eq!((traces.violation(), traces.missing().count()), (None, 1));
        let mut file = OpenOptions::new().create(true).append(true).open(run.node_trace("n1")).expect("a file");
        let text = LINES.join("\n") + "\n";
        for piece in text.as_bytes().chunks(50) {
            assert_eq!(traces.violation(), None);
            file.write_all(piece).expect("room");
            traces.read(8);
        }
        let result = traces.judge(0);
        assert_eq!((result.verdict, result.counts["lines"]), (Verdict::Valid, 8), "{result:?}");
        traces.read(9);
        assert!(traces.violation().is_some_and(|violation| violation.contains("voted for both n1 and n2")));
        let result = traces.judge(2);
        let Witness::Nodes { events } = &result.violations[0].witness else { panic!("{result:?}") };
        let told: Vec<_> = events.iter().map(|event| (event.line, event.time, event.text.as_str())).collect();
        let votes = [(3, 1, "granted its vote of term 1 to n1"), (9, 7, "granted its vote of term 1 to n2")];
        assert_eq!(told, votes);
        assert_eq!(traces.missing().count(), 0);
        let kept: Vec<u64> = traces.into_lines(8)[0].lines.iter().map(|(line, _)| *line).collect();
        assert_eq!(kept, [1, 2, 3, 4]);
    }

    #[test]
    fn what_cannot_be_read_accuses_nobody() {
        let (_directory, run, mut traces) = run();
        std::os::unix::fs::symlink("trace.jsonl", run.node_trace("n1")).expect("a link to itself");
        traces.read(9);
        let result = traces.judge(0);
        assert_eq!(result.verdict, Verdict::Unknown);
        assert!(traces.missing().next().is_some_and(|missing| missing.starts_with("the trace of n1 cannot be read")));
    }
}
