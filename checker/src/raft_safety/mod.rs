//! Checks the safety properties of Raft against the traces of the nodes, line by line.
//!
//! Clients observe only the keys that they access, so a node that lost its vote may go unnoticed for hours. The traces
//! show such an error immediately, and where it happened. The checks are the five properties of Figure 3 of the Raft
//! paper, over every entry of every log, and the rules from which the paper derives them. Because of the running
//! hashes, one comparison covers an entry and its whole prefix.
//!
//! The lines of all nodes are processed in order of time. The nodes share one monotonic clock, and a node writes a line
//! before other nodes can observe the action. So a cause never has a later time than its effect. No conclusion is drawn
//! from the order of lines with equal times.
//!
//! Each line is processed once and not kept. Of every entry, only the term, the hash and the position of the line are
//! stored. The lines that a violation refers to are read again for the report.
//!
//! A run can be judged while it is in progress, one cut at a time. A cut is a moment before the files are read, and
//! each step judges the lines of all traces up to the cut. A node may take the time of a line before the cut and be
//! suspended before it writes the line. Such a late line is judged with the next cut and is not an error. Other nodes
//! can react to a line only after it was written, which is after the cut. So every effect of a late line is judged
//! after it.
//!
//! A node whose log was replaced by a snapshot no longer shows the earlier entries. They are compared with the
//! committed history of the cluster instead. Where that is unknown too, no violation is reported.
//!
//! If a trace contradicts its own format, the lines after the contradiction are not used, and the verdict is "unknown"
//! unless other lines show a violation.

mod cluster;
mod configuration;
mod log;
mod merge;
mod parse;
mod property;
mod quorum;
mod replay;

#[doc(hidden)]
pub use crate::deprecated::raft_safety::*;
pub use parse::{Reader, parse, parse_line};
pub use property::{Property, TracePosition};

use super::{CheckResult, NodeTrace, Verdict};
use crate::history::trace::TraceEvent;
use merge::Merge;
use replay::Replay;
use std::collections::{BTreeMap, BTreeSet};

/// The name of this checker.
pub const NAME: &str = "raft-safety";

/// Checks the traces of a Raft system while they grow.
#[derive(Debug)]
pub struct RaftSafety {
    merge: Merge,
    replay: Replay,
    lines: u64,
}

impl RaftSafety {
    /// Creates a checker for the traces of `nodes`. A valid verdict requires a trace of each of the `founders`. They
    /// are also the voters until a node names a configuration.
    pub fn new<'a>(nodes: impl Iterator<Item = &'a str>, founders: &[String]) -> RaftSafety {
        let nodes: Vec<_> = nodes.map(Into::into).collect();
        RaftSafety { merge: Merge::new(nodes.len()), replay: Replay::new(nodes, founders), lines: 0 }
    }

    /// Adds the next line of a trace: its event, or what is wrong with it.
    pub fn line(&mut self, spot: TracePosition, line: Result<TraceEvent, String>) {
        let wrong = match line {
            Err(error) => format!("is not of the documented form: {error}"),
            Ok(event) => {
                let t = event.t;
                let Err(before) = self.merge.push(spot, event) else { return };
                format!("has the time {t}, before that of the line above it, {before}")
            }
        };
        self.close(spot.node, format!("line {} {wrong}", spot.line));
    }

    /// Ignores the rest of a trace because it is unknown or cannot be trusted.
    pub fn close(&mut self, node: usize, why: String) {
        self.merge.close(node);
        self.replay.distrust(node, why);
    }

    /// Judges all lines up to the time `until`. Lines that are added later must not be the cause of any of them.
    pub fn advance(&mut self, until: u64) {
        while let Some((spot, event)) = self.merge.pop(until) {
            self.lines += 1;
            if let Err(contradiction) = self.replay.line(spot, event) {
                self.merge.forget(spot.node);
                self.replay.distrust(spot.node, format!("line {} {contradiction}", spot.line));
            }
        }
        self.replay.settle(until.saturating_add(1));
    }

    /// Returns the summary of the first violation in the lines judged so far. Later lines cannot refute it.
    pub fn violation(&self) -> Option<String> {
        self.replay.outcome().findings.first().map(Into::into)
    }

    /// Returns the result, with times relative to `epoch`. `again` reads the given lines a second time. Lines that it
    /// does not return are missing from the evidence of the violations.
    pub fn result(
        &self,
        epoch: u64,
        again: impl FnOnce(&BTreeSet<TracePosition>) -> BTreeMap<TracePosition, TraceEvent>,
    ) -> CheckResult {
        let outcome = self.replay.outcome();
        let mut counts: BTreeMap<String, u64> =
            outcome.tally.iter().map(|(name, n)| ((*name).to_owned(), *n)).collect();
        counts.insert("lines".into(), self.lines);
        let spots = outcome.findings.spots();
        let events = if spots.is_empty() { BTreeMap::new() } else { again(&spots) };
        let (broken, violations) = outcome.findings.into_parts(&events, epoch);
        counts.insert("violations".into(), broken.iter().map(|(_, count)| *count as u64).sum());
        let (verdict, summary) = if let Some(first) = violations.first() {
            let names: Vec<String> = broken.iter().map(|(property, n)| format!("{} ({n})", property.name())).collect();
            (Verdict::Invalid, format!("{} broken: {}", names.join(", "), first.summary))
        } else if let Some(first) = outcome.distrust.first() {
            let more = outcome.distrust.len() - 1;
            let more = if more > 0 { format!(" (and {more} more)") } else { String::new() };
            (Verdict::Unknown, format!("the traces cannot be judged: {first}{more}"))
        } else {
            (Verdict::Valid, format!("every property of Raft holds in {}", examined(&counts)))
        };
        CheckResult { verdict, summary, violations, counts }
    }
}

/// Describes how much data a valid verdict is based on.
fn examined(counts: &BTreeMap<String, u64>) -> String {
    let [lines, nodes, leaders, entries] = ["lines", "nodes", "leaders", "entries"].map(|name| counts[name]);
    let mut what = format!("{lines} trace lines of {nodes} nodes, with {leaders} leaders and {entries} entries");
    let (installs, configurations) = (counts["installs"], counts["configurations"]);
    if installs > 0 {
        what.push_str(&format!(", {installs} installed snapshots"));
    }
    if configurations > 1 {
        what.push_str(&format!(", {configurations} configurations"));
    }
    what
}

/// Judges complete traces that are in memory.
pub fn judge(traces: &[NodeTrace], founders: &[String], epoch: u64) -> CheckResult {
    let mut safety = RaftSafety::new(traces.iter().map(|trace| trace.node.as_str()), founders);
    for (node, trace) in traces.iter().enumerate() {
        let broken = trace.broken.first();
        let is_trusted = |line: &u64| broken.is_none_or(|(broken, _)| line <= broken);
        for (line, event) in trace.lines.iter().filter(|(line, _)| is_trusted(line)) {
            safety.line(TracePosition { node, line: *line }, Ok(event.clone()));
        }
        if let Some((line, error)) = broken {
            safety.line(TracePosition { node, line: *line }, Err(error.clone()));
        }
    }
    safety.advance(u64::MAX);
    safety.result(epoch, |spots| {
        let find = |spot: &TracePosition| traces[spot.node].lines.iter().find(|(line, _)| *line == spot.line);
        spots.iter().filter_map(|spot| find(spot).map(|(_, event)| (*spot, event.clone()))).collect()
    })
}
