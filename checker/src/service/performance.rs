//! Measures the speed of the service, for comparisons with other runs.

use super::{
    availability::{gaps, served_times},
    majority::{covered, healthy_stretches},
    stats::percentile,
};
use crate::Record;
use crate::history::{Fault, Outcome, merged};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A time without a success is an outage if it is at least this long, in ns, and this many times as long as the average
/// time between two successes. A change of the leader takes longer.
const OUTAGE_MIN: u64 = 100_000_000;
const PAUSES_MIN: u64 = 10;

/// The speed of the service in the workload phase.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Performance {
    /// The median latency of `ok` operations during which no fault was in force, by function, in ms.
    pub latency_ms: BTreeMap<String, f64>,
    /// The average length of an outage, in ms. Only the time in which a majority of the nodes was up and connected
    /// counts. `None` if there was no outage.
    pub recovery_ms: Option<f64>,
}

/// Measures the speed of the service.
pub fn performance(record: &Record) -> Performance {
    let (end, faults) = (record.end_of_workload(), merged(record.faults.iter().filter_map(Fault::period)));
    let is_calm = |from: u64, to: u64| {
        let begun = faults.partition_point(|(start, _)| *start <= to);
        begun == 0 || faults[begun - 1].1 < from
    };
    let mut latencies: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    for operation in record.operations.iter().filter(|operation| operation.outcome == Outcome::Ok) {
        let call = operation.call_time;
        if let Some(ended) = operation.end_time.filter(|ended| *ended <= end && is_calm(call, *ended)) {
            latencies.entry(&operation.f).or_default().push(ended.saturating_sub(call));
        }
    }
    let median = |(f, mut sample): (&str, Vec<u64>)| {
        sample.sort_unstable();
        (f.to_owned(), percentile(&sample, 50) as f64 / 1e6)
    };
    Performance { latency_ms: latencies.into_iter().map(median).collect(), recovery_ms: recovery_ms(record, end) }
}

fn recovery_ms(record: &Record, end: u64) -> Option<f64> {
    let (served, stretches) = (served_times(record), healthy_stretches(record, 0, end));
    let pause = end / (served.partition_point(|at| *at <= end) as u64).max(1);
    let least = OUTAGE_MIN.max(pause.saturating_mul(PAUSES_MIN));
    let gaps = gaps(&served, 0, end).filter(|(from, to)| to - from >= least);
    let outages = gaps.map(|(from, to)| covered(&stretches, from, to)).filter(|length| *length >= least);
    let outages: Vec<u64> = outages.collect();
    (!outages.is_empty()).then(|| outages.iter().sum::<u64>() as f64 / outages.len() as f64 / 1e6)
}
