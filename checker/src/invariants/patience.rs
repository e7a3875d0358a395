//! The limits of the checkers that depend on the timers of a system.

use crate::{
    Record,
    history::{Fault, Operation, event_number},
};
use std::time::Duration;

#[derive(Clone, Copy, Debug)]
pub struct Patience {
    /// How long a system without faults may delay an event that is due.
    pub recovery: Duration,
    pub changes_clocks: fn(&Fault) -> bool,
}

impl Patience {
    /// Returns whether an operation began after the time for recovery. In a history without times, any later one did.
    pub(super) fn is_over(self, since: u64, operation: &Operation) -> bool {
        let waited = operation.call_time.checked_sub(since);
        waited.is_some_and(|ns| event_number(since).is_some() || Duration::from_nanos(ns) >= self.recovery)
    }

    pub(super) fn wrong_clocks(self, record: &Record) -> WrongClocks {
        let faults = record.faults.iter().filter(|fault| (self.changes_clocks)(fault));
        WrongClocks(faults.filter_map(Fault::period).collect())
    }
}

/// The time at which the final reads last made progress. All queues or logs count together, because they may share a limit on
/// their rate.
#[derive(Clone, Copy)]
pub(super) struct LastProgress {
    pub time: Option<u64>,
    pub recovery: Duration,
}

impl LastProgress {
    /// Returns whether an empty answer came too late to be a pause in the delivery of a long backlog.
    pub fn is_long_before(self, empty: &Operation) -> bool {
        let Some(since) = self.time.filter(|time| event_number(*time).is_none()) else { return true };
        Duration::from_nanos(empty.call_time.saturating_sub(since)) >= self.recovery / 2
    }
}

/// The periods in which a fault changed the clock of a node. A timer that runs in one may end at any time.
pub(super) struct WrongClocks(Vec<(u64, u64)>);

impl WrongClocks {
    /// Returns an addition to the reason for an unknown verdict.
    pub fn clause(&self) -> &'static str {
        if self.0.is_empty() { "" } else { ", or a clock fault may have delayed a timer" }
    }

    pub fn overlap(&self, from: u64, to: u64) -> bool {
        self.0.iter().any(|&(start, end)| start <= to && from <= end)
    }
}
