//! How far the log of a node reached, from its trace.

use serde::Serialize;
use std::{
    fmt,
    fs::File,
    io::{BufRead, BufReader},
    path::Path,
};
use whitewater_model::history::trace::{TraceEvent, TraceEventKind};

/// An entry of a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Entry {
    pub index: u64,
    pub term: u64,
}

/// Formats the entry as `1210@3`.
impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}

/// The commit index and the last entry of a node from a moment on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogPosition {
    /// The time, in ns since the start of the run.
    pub time: u64,
    pub commit: u64,
    pub last: Entry,
}

/// The positions of a node's log over time.
#[derive(Clone, Debug)]
pub struct NodeLog {
    pub node: String,
    /// The positions, in order.
    pub positions: Vec<LogPosition>,
}

impl NodeLog {
    /// Reads the trace of a node up to the last of the moments, which are sorted. `epoch` is the time on the machine's
    /// clock at which the run started. Returns `None` if there is no trace.
    pub fn read(path: &Path, node: &str, epoch: u64, moments: &[u64]) -> Option<NodeLog> {
        let lines = BufReader::with_capacity(1 << 20, File::open(path).ok()?).split(b'\n').map_while(Result::ok);
        // A node may be killed while it writes a line.
        let events = lines.filter_map(|line| serde_json::from_slice(&line).ok());
        Some(NodeLog::new(node, epoch, moments, events))
    }

    /// As [`NodeLog::read`], with the events of the trace.
    pub fn new(node: &str, epoch: u64, moments: &[u64], events: impl Iterator<Item = TraceEvent>) -> NodeLog {
        let mut log = NodeLog { node: node.to_owned(), positions: Vec::new() };
        let (mut terms, mut position) = (Vec::new(), LogPosition::default());
        let until = moments.last().copied().unwrap_or(0);
        for TraceEvent { t, kind } in events {
            position.time = t.saturating_sub(epoch);
            if position.time > until {
                break;
            }
            if position.advance(kind, &mut terms) {
                log.add(position, moments);
            }
        }
        log
    }

    /// Adds a position. Of those between two moments, only the last one is needed.
    fn add(&mut self, position: LogPosition, moments: &[u64]) {
        let next = |time: u64| moments.partition_point(|moment| *moment < time);
        match self.positions.last_mut() {
            Some(last) if next(last.time) == next(position.time) => *last = position,
            _ => self.positions.push(position),
        }
    }

    /// Returns the position at one of the moments.
    pub fn at(&self, moment: u64) -> Option<&LogPosition> {
        self.positions[..self.positions.partition_point(|position| position.time <= moment)].last()
    }
}

impl LogPosition {
    /// Follows an event. `terms` contains the first index of each term in the log. Returns whether the event is about
    /// the log.
    fn advance(&mut self, kind: TraceEventKind, terms: &mut Vec<Entry>) -> bool {
        match kind {
            TraceEventKind::Start { last, .. } => {
                terms.retain(|first| first.index <= last);
                (self.commit, self.last.index) = (0, last);
            }
            TraceEventKind::Append { first, terms: appended, .. } => {
                terms.retain(|known| known.index < first);
                self.last.index = first.saturating_sub(1);
                for (term, count) in appended {
                    terms.push(Entry { index: self.last.index + 1, term });
                    self.last.index += count;
                }
                terms.dedup_by_key(|first| first.term);
            }
            TraceEventKind::Truncate { from } => {
                terms.retain(|first| first.index < from);
                self.last.index = from.saturating_sub(1);
            }
            TraceEventKind::Install { index, term, .. } => {
                *terms = vec![Entry { index, term }];
                (self.commit, self.last.index) = (index, index);
            }
            TraceEventKind::Commit { index, .. } => self.commit = index,
            _ => return false,
        }
        self.last.term = terms.last().map_or(0, |first| first.term);
        true
    }
}
