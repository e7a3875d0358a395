//! Finds the final reads of a history, and those of them that came after the time for recovery.

use crate::{
    Record,
    history::{EventIndex, Operation},
};
use std::{collections::BTreeMap, time::Duration};

/// The end of a history, in which clients only look at what is left.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ending {
    /// The invocation of the first final operation.
    first: EventIndex,
    /// The invocation of the first one that began after the time for recovery.
    late: EventIndex,
}

impl Ending {
    /// The final operations follow all updates. In a run, they also follow the workload, and have processes of their
    /// own. `recovery` counts from the first of them.
    pub(crate) fn of(record: &Record, recovery: Duration, is_update: impl Fn(&Operation) -> bool) -> Ending {
        let all = &record.operations;
        // The last invocations of the workload may have a time just after its end, so their processes identify them.
        let working =
            all.iter().filter(|operation| record.workload_end > 0 && operation.call_time <= record.workload_end);
        let last_process = working.map(|operation| operation.process).max();
        let earlier = all.iter().filter(|operation| is_update(operation) || Some(operation.process) <= last_process);
        let end = earlier.map(|operation| operation.ret.unwrap_or(operation.call)).max();
        let finals = &all[all.partition_point(|operation| Some(operation.call) <= end)..];
        let Some(first) = finals.first() else { return Ending { first: EventIndex::MAX, late: EventIndex::MAX } };
        let late =
            finals.iter().find(|it| u128::from(it.call_time.saturating_sub(first.call_time)) >= recovery.as_nanos());
        Ending { first: first.call, late: late.map_or(EventIndex::MAX, |late| late.call) }
    }

    pub(crate) fn is_final(self, operation: &Operation) -> bool {
        operation.call >= self.first
    }

    /// Returns the last final read of each node, of reads that are in order. Where the node is not known, each process may
    /// have read from another one.
    pub(crate) fn last_reads<'a, R>(self, reads: impl Iterator<Item = (&'a Operation, R)>) -> Vec<R> {
        let mut last = BTreeMap::new();
        for (operation, read) in reads.filter(|(operation, _)| self.is_final(operation)) {
            last.insert(operation.node.as_deref().ok_or(operation.process), read);
        }
        last.into_values().collect()
    }

    /// Returns whether the system had had its time to recover when the operation began.
    pub(crate) fn is_late(self, operation: &Operation) -> bool {
        operation.call >= self.late
    }
}
