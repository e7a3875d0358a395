//! The lines that a node wrote to its standard error, and its messages to other nodes, with the times of the run.

use crate::{explanation::Happening, output::Output, run::Run, text::clip};
use serde::Deserialize;
use std::{
    fs::File,
    io::{BufRead, BufReader},
    path::PathBuf,
    time::UNIX_EPOCH,
};
use whitewater_engine::{net::Passage, runner::MessageLine};
use whitewater_model::store::RunDir;

/// The greatest length of a line.
const LETTERS: usize = 160;

/// A line of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// The time in ns since the start of the run.
    pub time: u64,
    /// The line without its date and time.
    pub text: String,
}

/// The first line of a trace. Only its time is needed here.
#[derive(Deserialize)]
struct First {
    t: u64,
}

/// The lines of a node's log, and its messages.
#[derive(Clone, Debug, Default)]
pub struct NodeLines {
    pub log: Vec<LogLine>,
    /// Its messages to other nodes shortly before the first violation, if they were recorded.
    pub sent: Vec<LogLine>,
}

impl NodeLines {
    /// Reads the lines of all nodes that have a lane.
    pub fn read(run: &Run, output: &Output) -> Vec<NodeLines> {
        let messages = messages(run);
        let node = |name: &str| NodeLines {
            log: match run.epoch {
                Some(epoch) if output.lines.is_empty() => read(&run.dir, name, epoch),
                _ => output.lines.iter().filter(|line| line.node == name).map(undated).collect(),
            },
            sent: messages.iter().filter(|message| message.from == name).map(sent).collect(),
        };
        run.lanes.iter().map(|lane| node(&lane.node)).collect()
    }
}

/// Returns the messages around the first violation, if they were recorded.
pub fn messages(run: &Run) -> Vec<MessageLine> {
    lines(run.dir.messages()).filter_map(|line| serde_json::from_slice(&line).ok()).collect()
}

/// Returns the end of a sentence about a message that was not simply forwarded.
pub fn fate(passage: Passage) -> &'static str {
    match passage {
        Passage::Forwarded => "",
        Passage::Held => ", delayed",
        Passage::Lost => ", lost",
        Passage::Dropped => ", dropped by a cut",
        Passage::Undeliverable => ", not received: the node is down",
    }
}

fn undated(Happening { time, text, .. }: &Happening) -> LogLine {
    LogLine { time: *time, text: dated(text).map_or_else(|| clip(text, LETTERS), |(_, rest)| rest) }
}

fn sent(MessageLine { time, to, passage, message, .. }: &MessageLine) -> LogLine {
    LogLine { time: *time, text: clip(&format!("→ {to}: {message}{}", fate(*passage)), LETTERS) }
}

/// For runs without the times of their output.
/// Reads the lines that begin with a date and a time, as in RFC 3339. They are in the time of day, and the run is not. So
/// the first line counts as simultaneous with the first line of the node's trace, and without a trace there are no lines.
fn read(dir: &RunDir, node: &str, epoch: u64) -> Vec<LogLine> {
    let Some(First { t }) = lines(dir.node_trace(node)).next().and_then(|line| serde_json::from_slice(&line).ok())
    else {
        return Vec::new();
    };
    let mut dated = lines(dir.node_stderr(node)).filter_map(|line| dated(&String::from_utf8_lossy(&line))).peekable();
    let Some(&(begun, _)) = dated.peek() else { return Vec::new() };
    let time = |at: u64| (t + at.saturating_sub(begun)).saturating_sub(epoch);
    dated.map(|(at, text)| LogLine { time: time(at), text }).collect()
}

fn lines(path: PathBuf) -> impl Iterator<Item = Vec<u8>> {
    File::open(path).ok().into_iter().flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok))
}

/// Returns the time of a line in ns since 1970, and the rest of the line.
fn dated(line: &str) -> Option<(u64, String)> {
    let (date, text) = line.split_once(char::is_whitespace)?;
    let time = humantime::parse_rfc3339(date).ok()?.duration_since(UNIX_EPOCH).ok()?;
    Some((u64::try_from(time.as_nanos()).ok()?, clip(text.trim(), LETTERS)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn lines_get_the_time_of_the_run() {
        let folder = tempfile::tempdir().expect("a folder");
        let dir = RunDir::new(folder.path());
        fs::create_dir_all(dir.node("n1")).expect("a folder");
        let log = "2026-12-20T11:20:20.5Z  INFO recovered\na panic without a time\n2026-12-20T11:20:22Z  WARN leader\n";
        fs::write(dir.node_stderr("n1"), log).expect("a log");
        assert_eq!(read(&dir, "n1", 1_000), [], "there is no trace");
        fs::write(dir.node_trace("n1"), "{\"t\":800,\"e\":\"stop\"}\n").expect("a trace");
        let lines: Vec<_> = read(&dir, "n1", 1_000).into_iter().map(|line| (line.time, line.text)).collect();
        assert_eq!(lines, [(0, "INFO recovered".to_owned()), (1_499_999_800, "WARN leader".to_owned())]);
    }
}
