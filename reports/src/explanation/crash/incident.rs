//! The restarts and the disk faults of a node, with what it had not synced, and its output around each restart.

use super::NodeRecords;
use crate::{
    explanation::{
        ExplainedViolation,
        effect::{FaultEffect, hits, is_of_disk},
    },
    text::{at, clip, plural},
};
use serde::Serialize;
use std::{ops::Range, path::Path};
use whitewater_explain::cause::Suspect;
use whitewater_model::{
    disk::{CallResult, Unsynced},
    history::{Effect, Fault},
    store::{OutputStart, read_output},
};

/// The number of lines from each stream of the output, and the bytes in which they are looked for.
const LINES: usize = 3;
const BYTES: u64 = 8192;
const LETTERS_MAX: usize = 300;

/// A restart, or a fault of the disk that does not end the node by itself. Times are in ns since the start of the run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Incident {
    pub is_restart: bool,
    /// The time at which the node went down, or the disk fault began.
    pub time: u64,
    /// The time at which the node was started again, or the disk fault ended.
    pub until: Option<u64>,
    pub fault: Option<FaultEffect>,
    /// The data that was not synced, if the disk has lost any or all of that.
    pub unsynced: Option<Unsynced>,
    pub lost_changes: usize,
    /// The number of calls that have failed during the disk fault.
    pub failed_calls: usize,
    pub last_lines: Vec<String>,
    pub first_lines: Vec<String>,
    /// The time of the loss on the machine's clock.
    #[serde(skip)]
    pub(super) loss_time: Option<u64>,
}

impl Incident {
    /// Returns a text such as `n1 went down at 2.020 s (power whole: n1), and started at 2.200 s. Not synced: 6 bytes of a.`
    pub fn describe(&self, node: &str) -> String {
        let unsynced = match &self.unsynced {
            None => String::new(),
            Some(unsynced) if self.lost_changes == 0 && *unsynced != Unsynced::default() => {
                format!(" Not synced, but not lost: {unsynced}.")
            }
            // Data whose sync has failed does not count as unsynced.
            Some(unsynced) if self.lost_changes > 0 && *unsynced == Unsynced::default() => {
                format!(" Its disk lost {}.", plural(self.lost_changes as u64, "change", "changes"))
            }
            Some(unsynced) => format!(" Not synced: {unsynced}."),
        };
        self.outline(node) + &unsynced
    }

    /// As [`Incident::describe`], without the list of changes.
    pub fn outline(&self, node: &str) -> String {
        let fault = self.fault.as_ref().map(|fault| format!(" ({})", fault.fault)).unwrap_or_default();
        let time = at(self.time);
        if !self.is_restart {
            let until = self.until.map_or_else(|| "the end".to_owned(), at);
            let failed = plural(self.failed_calls as u64, "call", "calls");
            let failed = if self.failed_calls > 0 { format!(" {failed} failed in that time.") } else { String::new() };
            return format!("The disk of {node} had a fault from {time} to {until}{fault}.{failed}");
        }
        let start = self.until.map(|start| format!(", and started at {}", at(start))).unwrap_or_default();
        format!("{node} went down at {time}{fault}{start}.")
    }
}

impl NodeRecords<'_> {
    /// Returns the incidents before a violation, in their order. Those of needless faults are left out, unless replays
    /// have found a suspect among their lost changes.
    pub(super) fn incidents(&self, violation: &ExplainedViolation, suspect: Option<&Suspect>) -> Vec<Incident> {
        let limit = violation.time.unwrap_or(u64::MAX);
        let has_ended = violation.crashed_node() == Some(self.node);
        let starts = OutputStart::read(&self.run.dir.node_states(self.node));
        let mut incidents = Vec::new();
        let mut running_since = 0;
        for &(end, start) in &self.records.life(self.node).down {
            let is_back = start < u64::MAX && start <= limit;
            // Each node is stopped after the run, and the end that is the violation is no incident before it.
            let is_killed = end <= limit && !has_ended && self.records.killer(self.node, end).is_some();
            if is_back || is_killed {
                incidents.push(self.restart(running_since, end..start, &starts));
            }
            running_since = start;
        }
        for fault in self.records.in_force((0, limit)).filter(|fault| hits(fault, self.node) && is_of_disk(fault)) {
            let is_restart = incidents.iter().flat_map(|incident| &incident.fault).any(|known| known.id == fault.id);
            let has_effect = fault.evidence.effect == Effect::Installed;
            if (has_effect && !is_restart) || !self.failures(fault).is_empty() {
                incidents.push(self.disk_fault(fault));
            }
        }
        incidents.retain(|incident| {
            suspect.is_some_and(|suspect| incident.loss_time == Some(suspect.time))
                || incident.fault.as_ref().is_none_or(|fault| !violation.needless.contains(&fault.id))
        });
        incidents.sort_by_key(|incident| incident.time);
        incidents
    }

    fn restart(&self, running_since: u64, down: Range<u64>, starts: &[OutputStart]) -> Incident {
        let loss = self.files.losses.iter().find(|loss| (running_since + 1..=down.end).contains(&self.time(loss.time)));
        let mut incident = Incident {
            is_restart: true,
            time: down.start,
            until: Some(down.end).filter(|start| *start < u64::MAX),
            fault: self.records.killer(self.node, down.start).map(|fault| FaultEffect::new(self.records, fault, None)),
            unsynced: loss.map(|loss| loss.unsynced.clone()),
            lost_changes: loss.map_or(0, |loss| loss.changes.len()),
            loss_time: loss.map(|loss| loss.time),
            ..Incident::default()
        };
        let next = starts.partition_point(|start| self.time(start.change.t) < down.end);
        let mut add_lines = |path: &Path, offset: fn(&OutputStart) -> u64| {
            // The output of the process that one of the starts has begun.
            let output = |position: usize| {
                Some(offset(starts.get(position)?)..starts.get(position + 1).map_or(u64::MAX, offset))
            };
            incident
                .last_lines
                .extend(next.checked_sub(1).and_then(output).into_iter().flat_map(|range| last(path, range)));
            incident.first_lines.extend(output(next).into_iter().flat_map(|range| first(path, range)));
        };
        add_lines(&self.run.dir.node_stdout(self.node), |start| start.stdout);
        add_lines(&self.run.dir.node_stderr(self.node), |start| start.stderr);
        // A machine without a server prints one fixed line at each start.
        if incident.first_lines.len() == 1 && incident.first_lines == incident.last_lines {
            incident.first_lines.clear();
            incident.last_lines.clear();
        }
        incident
    }

    fn disk_fault(&self, fault: &Fault) -> Incident {
        Incident {
            time: fault.started.unwrap_or(0),
            until: fault.healed,
            fault: Some(FaultEffect::new(self.records, fault, None)),
            failed_calls: self.failures(fault).len(),
            ..Incident::default()
        }
    }

    fn failures(&self, fault: &Fault) -> Vec<usize> {
        self.failures_in(fault.started.unwrap_or(0), fault.healed)
    }

    /// Returns the positions of the operations that failed in a period.
    pub(super) fn failures_in(&self, start: u64, end: Option<u64>) -> Vec<usize> {
        let period = start..=end.unwrap_or(u64::MAX);
        let failed = self.files.operations.iter().enumerate().filter(|(_, operation)| {
            matches!(operation.result, CallResult::Failed(_) | CallResult::CutShort)
                && period.contains(&self.time(operation.time))
        });
        failed.map(|(position, _)| position).collect()
    }
}

fn first(path: &Path, range: Range<u64>) -> Vec<String> {
    let mut lines = lines(path, range);
    lines.truncate(LINES);
    lines
}

fn last(path: &Path, range: Range<u64>) -> Vec<String> {
    let end = range.end.min(path.metadata().map_or(0, |file| file.len()));
    let mut lines = lines(path, range.start.max(end.saturating_sub(BYTES))..end);
    let mut first = lines.len().saturating_sub(LINES);
    // An indented line continues an error, and says little without its head.
    while first > 0 && lines[first].starts_with(char::is_whitespace) {
        first -= 1;
    }
    let mut last = lines.split_off(first);
    if last.len() > LINES {
        last.drain(1..=last.len() - LINES);
    }
    last
}

/// Returns the lines at the beginning of a range that are not empty. A missing file has none.
fn lines(path: &Path, range: Range<u64>) -> Vec<String> {
    let text = read_output(path, range.start, range.end.saturating_sub(range.start).min(BYTES));
    text.lines().map(str::trim_end).filter(|line| !line.is_empty()).map(|line| clip(line, LETTERS_MAX)).collect()
}
