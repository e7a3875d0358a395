//! Estimates how much a busy machine has delayed a run.

use crate::{history::Operation, outcome::CallError};
use std::time::Duration;

/// Only the waits of one thread are measured. The nodes and the clients are taken to wait as long again.
const FACTOR: u64 = 2;

/// The periods in which the thread of the pipes did not keep up, in ns and in their order.
#[derive(Default)]
pub(super) struct Stalls(pub Vec<(u64, u64)>);

impl Stalls {
    /// Returns the time that was lost in a period, in ns.
    fn within(&self, start: u64, end: u64) -> u64 {
        let later = &self.0[self.0.partition_point(|(_, to)| *to <= start)..];
        let during = later.iter().take_while(|(from, _)| *from < end);
        FACTOR * during.map(|(from, to)| end.min(*to) - start.max(*from)).sum::<u64>()
    }

    /// Returns the share of the time until `end` that was lost.
    pub fn share(&self, end: u64) -> f64 {
        (self.within(0, end) as f64 / end.max(1) as f64).min(1.0)
    }

    /// Returns the most time that was lost in any period of this length.
    pub fn worst(&self, length: Duration) -> Duration {
        let lost = self.0.iter().map(|(from, _)| self.within(*from, from.saturating_add(length.as_nanos() as u64)));
        Duration::from_nanos(lost.max().unwrap_or(0))
    }

    /// Returns whether an operation has timed out, and all of its time may have been lost.
    pub fn explain(&self, Operation { error, call_time, end_time, .. }: &Operation) -> bool {
        let is_timeout = error.as_deref() == Some(&CallError::Timeout.to_string());
        is_timeout && end_time.is_some_and(|end| self.within(*call_time, end) >= end - call_time)
    }
}
