//! The errors with which faults have answered requests. A driver that passes one on has done nothing wrong.

use crate::lock;
use std::{collections::BTreeMap, sync::Mutex, time::Instant};
use whitewater_protocols::Status;

/// Each with the end of its fault, by the number of that fault.
#[derive(Default)]
pub(crate) struct ToldErrors(Mutex<BTreeMap<u64, (Status, Option<Instant>)>>);

impl ToldErrors {
    pub fn begin(&self, fault: u64, error: Option<Status>) {
        lock(&self.0).extend(error.map(|status| (fault, (status, None))));
    }

    pub fn end(&self, fault: u64, now: Instant) {
        lock(&self.0).entry(fault).and_modify(|(_, end)| *end = Some(now));
    }

    /// Returns those that a program may have got which began at this time.
    pub fn since(&self, begun: Instant) -> Vec<Status> {
        lock(&self.0)
            .values()
            .filter(|(_, end)| end.is_none_or(|end| end >= begun))
            .map(|(status, _)| *status)
            .collect()
    }
}
