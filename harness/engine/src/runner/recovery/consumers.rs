//! Checks that the consumers of a queue get items again. They have to end before the final reads, because they may hold items
//! that they have fetched in advance, so the measure of recovery has new ones.
//!
//! A correct broker may give all items to one consumer. So a delivery to any of them is enough.

use super::final_reads::keys;
use crate::{
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Operation, Outcome, ProcessId},
    statistics::Rate,
    verdict::{RecoveryFailure, Sample, Shortfall},
};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const TAKES: [&str; 2] = ["take", "dequeue"];
const PUTS: [&str; 2] = ["submit", "enqueue"];

/// Asks the queues in which items wait, until one is delivered.
pub(super) struct Takes {
    requests: Vec<Invocation>,
    count: usize,
    has_item: bool,
}

impl Takes {
    /// Returns `None` if there has been a delivery since the last fault, or none before it, or if no item is known to wait.
    pub fn of(workload: &[Operation], last_heal: u64) -> Option<Takes> {
        let last = workload.iter().rfind(|operation| is_delivery(operation))?;
        let requests =
            waiting_queues(workload).into_iter().map(|queue| Invocation::new(&*last.f, json!([queue, null])));
        let requests = Vec::from_iter(requests);
        if last.call_time >= last_heal || requests.is_empty() {
            return None;
        }
        Some(Takes { requests, count: 0, has_item: false })
    }
}

impl Generator for Takes {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        if self.has_item {
            return Next::Done;
        }
        self.count += 1;
        Next::Invoke(self.requests[self.count % self.requests.len()].clone())
    }

    fn complete(&mut self, completion: &Event) {
        self.has_item |= completion.kind == EventType::Ok && !completion.value[1].is_null();
    }
}

fn is_take(operation: &Operation) -> bool {
    TAKES.contains(&&*operation.f)
}

fn is_delivery(operation: &Operation) -> bool {
    is_take(operation) && operation.outcome == Outcome::Ok && !operation.output[1].is_null()
}

/// A request with an unknown outcome may have taken an item, and a job may be delivered several times.
fn waiting_queues(workload: &[Operation]) -> BTreeSet<&str> {
    let mut balances = BTreeMap::<&str, i64>::new();
    let mut delivered = BTreeSet::new();
    for operation in workload {
        let Some(queue) = keys(&operation.input).pop() else { continue };
        let item = &operation.output[1];
        let is_new = is_delivery(operation) && delivered.insert(item.get(0).unwrap_or(item).to_string());
        if PUTS.contains(&&*operation.f) && operation.outcome == Outcome::Ok {
            *balances.entry(queue).or_default() += 1;
        } else if is_new || (is_take(operation) && operation.outcome == Outcome::Info) {
            *balances.entry(queue).or_default() -= 1;
        }
    }
    balances.into_iter().filter(|(_, balance)| *balance > 0).map(|(queue, _)| queue).collect()
}

/// Returns a failure if the consumers of the workload got nothing while they asked, and the final reads then did.
pub(super) fn judge(history: &[Operation], asked: std::ops::Range<u64>) -> Option<RecoveryFailure> {
    let takes = Vec::from_iter(history.iter().filter(|operation| is_take(operation)));
    let (earlier, later) = takes.split_at(takes.partition_point(|take| take.call_time < asked.start));
    let (own, finals) = later.split_at(later.partition_point(|take| take.call_time < asked.end));
    let working = &earlier[..=earlier.iter().rposition(|take| is_delivery(take))?];
    let sample = Sample { before: without_item(working), late: without_item(own) };
    let found = finals.iter().find(|take| is_delivery(take))?;
    if sample.late.shown < sample.late.trials || !sample.is_surely_worse() {
        return None;
    }
    let sentence = format!(
        "the consumers of the workload got nothing from {} requests in the time for recovery, but a new client did; if they \
         only need longer, raise --recovery",
        own.len()
    );
    Some(Shortfall::Worse.failure_of(&found.f, sentence))
}

fn without_item(takes: &[&Operation]) -> Rate {
    let mut rate = Rate::default();
    for take in takes {
        rate.add(!is_delivery(take));
    }
    rate
}
