//! Determines during which times a node ran without a restart.

use crate::Record;
use crate::history::{Operation, trace::TraceEventKind};
use std::collections::{BTreeMap, BTreeSet};

/// The *lives* of the nodes. A life is the time from one start of a node to the next.
pub struct Lives<'a> {
    /// The start times of each node, in ns since the beginning of the run, ascending.
    starts: BTreeMap<&'a str, Vec<u64>>,
    /// Nodes that were down during the run but have no trace, so that their start times are unknown.
    unknown: BTreeSet<&'a str>,
}

impl<'a> Lives<'a> {
    /// Determines the lives from the traces of a run.
    pub fn of(record: &'a Record) -> Lives<'a> {
        let starts = record.traces.iter().map(|trace| {
            let is_start = |kind: &TraceEventKind| matches!(kind, TraceEventKind::Start { .. });
            let starts = trace.lines.iter().filter(|(_, event)| is_start(&event.kind));
            (trace.node.as_str(), starts.map(|(_, event)| event.t.saturating_sub(record.epoch)).collect())
        });
        let starts: BTreeMap<&str, Vec<u64>> = crate::sort::tree(starts);
        let died = record.absences().map(|(node, ..)| node);
        Lives { unknown: died.filter(|node| !starts.contains_key(node)).collect(), starts }
    }

    /// Returns the node that answered the operation and the number of the life in which it did. Returns `None` if the
    /// node may have restarted during the operation. Lives matter because a restarted node has to learn again how far
    /// the other nodes have progressed.
    pub fn of_operation(&self, operation: &'a Operation) -> Option<(&'a str, usize)> {
        let node = operation.node.as_deref().unwrap_or_default();
        let life = |time| self.starts.get(node).map_or(0, |starts| starts.partition_point(|start| *start <= time));
        let first = life(operation.call_time);
        let is_one = !self.unknown.contains(node) && first == life(operation.end_time?);
        is_one.then_some((node, first))
    }
}
