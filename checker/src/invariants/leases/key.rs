//! The leases on one key, as the operations show them.

use crate::{
    history::{MISMATCH, Operation, Outcome, event_number},
    invariants::patience::WrongClocks,
    keyed::{answer, keyed},
};
use rustc_hash::FxHashMap;
use serde_json::Value;

/// A lease may end this share of its TTL early, because servers round their timers.
const TOLERANCE_PERCENT: u64 = 2;

#[derive(Default)]
pub struct Key<'a> {
    pub name: &'a str,
    /// One for each grant that has not failed.
    pub leases: Vec<Lease<'a>>,
    /// The index of each holder in `leases`.
    pub indices: FxHashMap<&'a Value, usize>,
    /// Those that succeeded, each with the holder that it found.
    pub reads: Vec<(&'a Operation, &'a Value)>,
    /// The grants that were told that the key had a holder.
    pub refused: Vec<&'a Operation>,
    /// The first operation that shows a holder without a grant.
    pub stray: Option<(&'a Operation, &'a Value)>,
}

pub struct Lease<'a> {
    pub holder: &'a Value,
    pub grant: &'a Operation,
    pub ttl_ns: u64,
    /// The operation by whose end the lease had certainly begun.
    pub first: Option<&'a Operation>,
    /// The time before which it cannot have ended, with the operation that proves this.
    pub until: (u64, &'a Operation),
    /// The renewals that were told that it had ended.
    pub refusals: Vec<&'a Operation>,
    pub is_disturbed: bool,
}

impl<'a> Key<'a> {
    /// # Errors
    /// If an operation has another form: a sentence that names it.
    pub fn read(name: &'a str, operations: &[&'a Operation], clocks: &WrongClocks) -> Result<Key<'a>, String> {
        if operations.iter().any(|operation| event_number(operation.call_time).is_some()) {
            return Err("the events have no `time`".to_owned());
        }
        let mut key = Key { name, ..Key::default() };
        for grant in operations.iter().filter(|it| it.f == "grant" && it.outcome != Outcome::Fail) {
            key.add_lease(grant, clocks)?;
        }
        key.refused.extend(operations.iter().filter(|it| it.f == "grant" && it.error.as_deref() == Some(MISMATCH)));
        for &operation in operations {
            if operation.f != "read" {
                let (holder, ttl_ns) = argument(operation)?;
                if key.indices.get(holder).is_some_and(|index| key.leases[*index].ttl_ns != ttl_ns) {
                    return Err(format!("event {}: holder {holder} has another TTL in its `grant`", operation.call));
                }
                key.add(operation, (holder, ttl_ns), clocks);
            } else if operation.outcome == Outcome::Ok {
                let holder = answer(operation)?;
                key.reads.push((operation, holder));
                if !holder.is_null() {
                    key.add(operation, (holder, 0), clocks);
                }
            }
        }
        Ok(key)
    }

    fn add_lease(&mut self, grant: &'a Operation, clocks: &WrongClocks) -> Result<(), String> {
        let (holder, ttl_ns) = argument(grant)?;
        if self.indices.insert(holder, self.leases.len()).is_some() {
            return Err(format!("event {}: each `grant` needs a new holder, and {holder} had one", grant.call));
        }
        let until = (grant.call_time, grant);
        let mut lease = Lease { holder, grant, ttl_ns, first: None, until, refusals: Vec::new(), is_disturbed: false };
        lease.prolong(grant, ttl_ns, clocks);
        self.leases.push(lease);
        Ok(())
    }

    fn add(&mut self, operation: &'a Operation, (holder, ttl_ns): (&'a Value, u64), clocks: &WrongClocks) {
        let lease = self.indices.get(holder).map(|index| &mut self.leases[*index]);
        let Some(lease) = lease.filter(|lease| operation.ret.is_none_or(|ret| lease.grant.call < ret)) else {
            self.stray = self.stray.or((operation.outcome == Outcome::Ok).then_some((operation, holder)));
            return;
        };
        match operation.outcome {
            Outcome::Ok => {
                lease.first = lease.first.filter(|first| first.ret < operation.ret).or(Some(operation));
                lease.prolong(operation, ttl_ns, clocks);
            }
            Outcome::Fail if operation.f == "renew" && operation.error.as_deref() == Some(MISMATCH) => {
                lease.refusals.push(operation);
            }
            Outcome::Fail | Outcome::Info => {}
        }
    }
}

impl<'a> Lease<'a> {
    fn prolong(&mut self, operation: &'a Operation, ttl_ns: u64, clocks: &WrongClocks) {
        let end = operation.call_time.saturating_add(ttl_ns / 100 * (100 - TOLERANCE_PERCENT));
        // A clock that is set back may also revive a lease.
        if clocks.overlap(self.grant.call_time, end.max(operation.last_time())) {
            self.is_disturbed = true;
        } else if end > self.until.0 {
            self.until = (end, operation);
        }
    }
}

/// Returns the holder and the TTL in ns.
fn argument(Operation { call, f, input, .. }: &Operation) -> Result<(&Value, u64), String> {
    let parts = keyed(&input[1]).and_then(|(holder, ms)| Some((holder, ms.as_u64()?.checked_mul(1_000_000)?)));
    let parts = parts.filter(|(holder, _)| !holder.is_null());
    parts.ok_or_else(|| format!("event {call}: `{f}` does not have a value [key, [holder, TTL in ms]]"))
}
