//! The errors with which faults have answered requests. A driver that passes one on has done nothing wrong.

use crate::{lock, net::Recipients};
use std::{collections::BTreeMap, sync::Mutex, time::Instant};
use whitewater_protocols::Status;

/// By the number of the fault.
#[derive(Default)]
pub(crate) struct ToldErrors(Mutex<BTreeMap<u64, Told>>);

struct Told {
    status: Status,
    recipients: Recipients,
    end: Option<Instant>,
}

impl ToldErrors {
    pub fn begin(&self, fault: u64, status: Status, recipients: Recipients) {
        lock(&self.0).insert(fault, Told { status, recipients, end: None });
    }

    pub fn end(&self, fault: u64, now: Instant) {
        lock(&self.0).entry(fault).and_modify(|told| told.end = Some(now));
    }

    /// Returns those that a driver may have got, which has this first process and began at this time.
    pub fn of_driver(&self, pid: u32, begun: Instant) -> Vec<Status> {
        let may_have_got = |told: &&Told| told.end.is_none_or(|end| end >= begun) && told.recipients.may_include(pid);
        lock(&self.0).values().filter(may_have_got).map(|told| told.status).collect()
    }
}
