//! Measures the availability to clients.

use super::majority::{covered, healthy_stretches};
use crate::Record;
use crate::history::{MISMATCH, Operation, Outcome};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// When clients were served, and when they were not.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Availability {
    /// Length of a window, in ns.
    pub window: u64,
    /// The windows of the workload phase, in order.
    pub windows: Vec<AvailabilityWindow>,
    /// The fraction of operations that succeeded, 0 to 1.
    pub success: f64,
    /// Every interval without a success that is longer than a window, unless no client waited in it.
    pub gaps: Vec<Gap>,
    /// For each start and each end of a fault, the time until the next success.
    pub recoveries: Vec<Recovery>,
}

/// The operations that completed in one interval of time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AvailabilityWindow {
    /// The start of the window, in ns.
    pub start: u64,
    /// The number of operations that completed as `ok`. A compare-and-set that did not match counts as `ok`, because it
    /// was served.
    pub ok: u64,
    /// The number of other operations that completed as `fail`.
    pub fail: u64,
    /// The number of operations that completed as `info`.
    pub info: u64,
}

/// An interval without a success.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Gap {
    /// The start, in ns.
    pub start: u64,
    /// The end, in ns.
    pub end: u64,
    /// For how long a majority of the nodes was alive and connected during the interval, in ns.
    pub majority: u64,
}

/// How long clients waited for a success after a fault began or ended.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Recovery {
    /// The id of the fault.
    pub fault: u64,
    /// The event: `start` or `heal`.
    pub edge: String,
    /// The time of the event, in ns.
    pub time: u64,
    /// The time until the next success, in ns; `None` if there was none.
    pub wait: Option<u64>,
}

/// Returns whether the client got an informative answer. A compare-and-set whose expected value did not match was
/// served, too.
pub fn is_served(operation: &Operation) -> bool {
    let mismatch = operation.error.as_deref() == Some(MISMATCH);
    operation.outcome == Outcome::Ok || (operation.outcome == Outcome::Fail && mismatch)
}

/// Measures the availability to clients: the operations in windows of this length, the intervals without service that
/// are longer than a window, and the time from each start and end of a fault to the next served operation.
pub fn availability(record: &Record, window: Duration) -> Availability {
    let end = record.end_of_workload();
    let window = nanos(window).max(1);
    let mut windows: Vec<AvailabilityWindow> =
        (0..end.div_ceil(window)).map(|n| AvailabilityWindow { start: n * window, ..Default::default() }).collect();
    let (mut attempts, mut successes) = (0u64, 0u64);
    for operation in record.operations.iter().filter(|operation| operation.call_time <= end) {
        attempts += 1;
        successes += u64::from(is_served(operation));
        let Some(at) = operation.end_time.filter(|at| *at <= end) else { continue };
        // An operation that completes at the very end belongs to the last window.
        let position = usize::try_from(at / window).unwrap_or(usize::MAX).min(windows.len().saturating_sub(1));
        let Some(it) = windows.get_mut(position) else { continue };
        match operation.outcome {
            _ if is_served(operation) => it.ok += 1,
            Outcome::Ok | Outcome::Fail => it.fail += 1,
            Outcome::Info => it.info += 1,
        }
    }
    let served = served_times(record);
    let stretches = healthy_stretches(record, 0, end);
    let gaps = gaps(&served, 0, end).filter(|(from, to)| to - from > window);
    let gaps = gaps.filter(|(from, to)| to - from - starting(record, *from, *to) > window);
    let gaps = gaps.filter(|(from, to)| has_failure(record, (*from, *to), window));
    let gaps = gaps.map(|(start, end)| Gap { start, end, majority: covered(&stretches, start, end) }).collect();
    let success = if attempts == 0 { 0.0 } else { successes as f64 / attempts as f64 };
    Availability { window, windows, success, gaps, recoveries: recoveries(record, &served) }
}

/// Returns whether an operation in this interval was not served within half a window. At a low rate, there are long intervals
/// in which no client asks.
fn has_failure(record: &Record, (from, to): (u64, u64), window: u64) -> bool {
    let mut begun = record.operations.iter().take_while(|operation| operation.call_time < to);
    begun.any(|operation| {
        let end = operation.end_time.unwrap_or(u64::MAX);
        end > from && (!is_served(operation) || end - operation.call_time > window / 2)
    })
}

/// Returns for how long all clients were starting in `from..to`, in ns: the longest time without an operation.
fn starting(record: &Record, from: u64, to: u64) -> u64 {
    if record.client_start.is_zero() {
        return 0;
    }
    let (mut busy_until, mut longest) = (from, 0);
    for operation in record.operations.iter().take_while(|operation| operation.call_time <= to) {
        longest = longest.max(operation.call_time.saturating_sub(busy_until));
        busy_until = busy_until.max(operation.end_time.unwrap_or(u64::MAX));
    }
    longest.max(to.saturating_sub(busy_until)).min(nanos(record.client_start))
}

pub fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

/// Returns the times at which operations were served, in ascending order.
/// A watch does not count, because a node answers it even if the cluster takes no writes.
pub fn served_times(record: &Record) -> Vec<u64> {
    let mut times: Vec<u64> =
        record.operations.iter().filter(|it| is_served(it) && it.f != "watch").filter_map(|o| o.end_time).collect();
    times.sort_unstable();
    times
}

/// Returns the intervals without service in `from..to`, including those before the first and after the last served
/// operation.
pub fn gaps(served: &[u64], from: u64, to: u64) -> impl Iterator<Item = (u64, u64)> {
    let inside: Vec<u64> = served.iter().copied().filter(|at| (from..=to).contains(at)).collect();
    let starts = [from].into_iter().chain(inside.clone());
    let ends = inside.into_iter().chain([to]);
    starts.zip(ends).collect::<Vec<_>>().into_iter()
}

fn recoveries(record: &Record, served: &[u64]) -> Vec<Recovery> {
    let edges = record.faults.iter().flat_map(|fault| {
        [("start", fault.started), ("heal", fault.healed)]
            .into_iter()
            .filter_map(|(edge, time)| time.map(|time| (fault.id, edge, time)))
    });
    let recovery = |(fault, edge, time): (u64, &str, u64)| {
        let next = served.get(served.partition_point(|at| *at < time));
        Recovery { fault, edge: edge.into(), time, wait: next.map(|at| at - time) }
    };
    edges.map(recovery).collect()
}
