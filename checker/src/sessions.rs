//! Divides the operations of each process into sessions.
//!
//! The client of a run keeps its process number when it connects again, perhaps to another node. The system cannot know
//! that the new connection continues the old one, so it begins a new session. The history does not show connections.
//! So a session ends wherever the client may have connected again.

use crate::{
    Record,
    history::{MISMATCH, Operation, Outcome, ProcessId},
};
use rustc_hash::FxHashMap;

/// Returns the number of each operation's session. Without `reconnects`, each process is one session.
pub(crate) fn sessions(record: &Record, reconnects: bool) -> Vec<u64> {
    let mut last: FxHashMap<ProcessId, (u64, &Operation)> = FxHashMap::default();
    let mut sessions = Vec::with_capacity(record.operations.len());
    for (new, operation) in (0..).zip(&record.operations) {
        let continued = last.get(&operation.process);
        let continued = continued.filter(|(_, before)| !(reconnects && may_reconnect(record, before, operation)));
        let session = continued.map_or(new, |(session, _)| *session);
        last.insert(operation.process, (session, operation));
        sessions.push(session);
    }
    sessions
}

fn may_reconnect(record: &Record, before: &Operation, after: &Operation) -> bool {
    let has_failed = before.outcome == Outcome::Fail && before.error.as_deref() != Some(MISMATCH);
    let was_down = |node: &str| {
        let end = after.end_time.unwrap_or(u64::MAX);
        record.absences().any(|(absent, from, to)| absent == node && from <= end && to >= before.call_time)
    };
    has_failed || before.node != after.node || after.node.as_deref().is_some_and(was_down)
}
