//! Computes the periods in which clients were served or not.

use crate::{operation::fate, run::Run};
use whitewater_model::history::Outcome;

/// A period without a success counts as an outage if clients sent requests in it, and if it is at least this many ns
/// long and this many times as long as the median latency. Without the second condition, a single slow client would
/// cause an outage between any two successes.
const OUTAGE_MIN: u64 = 40_000_000;
const WAITS_MIN: u64 = 4;

/// Whether clients were served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    /// Operations succeeded.
    Served,
    /// No operation succeeded.
    Unserved,
}

/// A period in which the service did not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stretch {
    /// The start in ns.
    pub start: u64,
    /// The end in ns.
    pub end: u64,
    pub service: Service,
}

/// Returns the periods of the workload phase, computed from the times of successful operations. The availability
/// windows in the results are longer than many outages, so they are used only if there is no history.
pub fn stretches(run: &Run) -> Vec<Stretch> {
    // One script may succeed while the system serves no other, so their history does not show this.
    if run.test.as_ref().is_some_and(|test| test.commands.is_some()) {
        return Vec::new();
    }
    let recorded = run.operations.iter().filter_map(|operation| operation.end_time).max();
    let end = if run.workload_end > 0 { run.workload_end.min(run.end) } else { run.end };
    // It is unknown whether clients were served after the end of a killed run's record.
    let end = if run.results.is_some() { end } else { end.min(recorded.unwrap_or(0)) };
    let availability = run.results.as_ref().map(|results| &results.availability);
    let outages = match (recorded, availability) {
        _ if run.test.as_ref().is_some_and(|test| !test.has_clients()) => Vec::new(),
        (None, Some(availability)) => availability.gaps.iter().map(|gap| (gap.start, gap.end)).collect(),
        _ => outages(run, end, availability.map_or(u64::MAX, |availability| availability.window)),
    };
    let mut stretches = Vec::new();
    let mut add = |start: u64, end: u64, service| {
        if start < end {
            stretches.push(Stretch { start, end, service });
        }
    };
    let mut reached = 0;
    for (from, to) in outages.into_iter().map(|(from, to)| (from.min(end), to.min(end))) {
        add(reached, from, Service::Served);
        add(from, to, Service::Unserved);
        reached = to;
    }
    add(reached, end, Service::Served);
    stretches
}

/// Returns the periods up to `end` without a success. Those longer than `always` are always included. Shorter ones must
/// have the minimum length of an outage, and clients must have sent requests in them.
fn outages(run: &Run, end: u64, always: u64) -> Vec<(u64, u64)> {
    let (mut served, mut refused, mut waits) = (Vec::new(), Vec::new(), Vec::new());
    // For each operation, in the order of invocations: the latest end of all operations so far. It shows whether any of
    // them was still waiting at a given time.
    let (mut waiting, mut latest) = (Vec::new(), 0);
    for operation in &run.operations {
        let at = operation.last_time();
        latest = at.max(latest);
        waiting.push((operation.call_time, latest));
        if at <= end && fate(operation) == Outcome::Ok {
            served.push(at);
            waits.push(at - operation.call_time);
        } else if at <= end {
            refused.push(at);
        }
    }
    served.sort_unstable();
    refused.sort_unstable();
    waits.sort_unstable();
    let usual_wait = waits.get(waits.len() / 2).copied().unwrap_or(0);
    let least = OUTAGE_MIN.max(usual_wait.saturating_mul(WAITS_MIN));
    let asked = |from: u64, to: u64| {
        let middle = from + (to - from) / 2;
        let invoked = waiting.partition_point(|(call, _)| *call < middle);
        let was_refused = refused.get(refused.partition_point(|at| *at <= from)).is_some_and(|at| *at < to);
        was_refused || invoked > 0 && waiting[invoked - 1].1 > middle
    };
    let starts = [0].into_iter().chain(served.iter().copied());
    let stretches = starts.zip(served.iter().copied().chain([end]));
    stretches.filter(|&(from, to)| to - from > always || to - from >= least && asked(from, to)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::Value;
    use whitewater_model::{
        checker::{Availability, Results},
        history::{Operation, Outcome},
        store::RunDir,
    };

    const MS: u64 = 1_000_000;

    fn run(operations: Vec<Operation>) -> Run {
        let availability = Availability { window: 500 * MS, ..Availability::default() };
        Run {
            labels: whitewater_model::labels::NodeLabels::default(),
            dir: RunDir::new("run"),
            test: None,
            results: Some(Results { availability, ..Results::default() }),
            operations,
            faults: Vec::new(),
            lanes: Vec::new(),
            lives: Vec::new(),
            workload_end: 1000 * MS,
            end: 1000 * MS,
            epoch: None,
            notes: Vec::new(),
        }
    }

    /// Returns an operation every `every` ms, each of which takes `takes` ms.
    fn operations(every: u64, takes: u64, outcome: impl Fn(u64) -> Outcome) -> Vec<Operation> {
        let operation = |call: u64| Operation {
            process: 1,
            f: "read".into(),
            input: Value::Null.into(),
            outcome: outcome(call),
            output: Value::Null.into(),
            error: None,
            found: None,
            node: None,
            call: call * 2,
            ret: Some(call * 2 + 1),
            call_time: call * MS,
            end_time: Some((call + takes) * MS),
        };
        (0..1000 / every).map(|number| operation(number * every)).collect()
    }

    fn unserved(run: &Run) -> Vec<(u64, u64)> {
        let stretches = stretches(run).into_iter().filter(|stretch| stretch.service == Service::Unserved);
        stretches.map(|stretch| (stretch.start / MS, stretch.end / MS)).collect()
    }

    #[test]
    fn an_outage_much_shorter_than_a_window_is_seen() {
        let refused = |call| if (300..400).contains(&call) { Outcome::Fail } else { Outcome::Ok };
        assert_eq!(unserved(&run(operations(10, 2, refused))), [(292, 402)]);
    }

    #[test]
    fn a_slow_client_and_one_that_asks_nothing_are_no_outage() {
        assert_eq!(unserved(&run(operations(100, 90, |_| Outcome::Ok))), [], "one after the other, without a pause");
        assert_eq!(unserved(&run(operations(100, 2, |_| Outcome::Ok))), [], "nobody asks most of the time");
    }
}
