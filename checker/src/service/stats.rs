//! Counts and latencies of operations.

use crate::Record;
use crate::history::Outcome;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Counts and latencies of a run's operations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Stats {
    /// Operations by function and outcome: `{"read": {"ok": 9, "fail": 0, "info": 1}}`.
    pub operations: BTreeMap<String, BTreeMap<String, u64>>,
    /// The number of completed operations per second, over the workload phase.
    pub rate: f64,
    /// Latency percentiles of `ok` operations by function, in ms:
    /// `{"read": {"p50": 1.2, "p90": …, "p99": …, "max": …}}`.
    pub latency_ms: BTreeMap<String, BTreeMap<String, f64>>,
    /// Length of the workload phase, in ns.
    pub duration: u64,
}

/// Counts all operations. The rate and the latencies cover only the workload phase.
pub fn stats(record: &Record) -> Stats {
    let duration = record.end_of_workload();
    let mut stats = Stats { duration, ..Stats::default() };
    let mut latencies: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    let mut completed = 0u64;
    for operation in &record.operations {
        let outcomes = stats.operations.entry(operation.f.to_string()).or_default();
        for name in ["ok", "fail", "info"] {
            outcomes.entry(name.into()).or_default();
        }
        *outcomes.entry(operation.outcome.name().into()).or_default() += 1;
        let Some(end) = operation.end_time.filter(|end| *end <= duration) else { continue };
        completed += u64::from(operation.outcome != Outcome::Info);
        if operation.outcome == Outcome::Ok {
            latencies.entry(&operation.f).or_default().push(end - operation.call_time.min(end));
        }
    }
    stats.rate = if duration == 0 { 0.0 } else { completed as f64 * 1e9 / duration as f64 };
    for (f, mut sample) in latencies {
        // The sample contains all latencies, so the percentiles are exact.
        sample.sort_unstable();
        let of = |percent| percentile(&sample, percent) as f64 / 1e6;
        let values = [("p50", of(50)), ("p90", of(90)), ("p99", of(99)), ("max", of(100))];
        stats.latency_ms.insert(f.into(), values.map(|(name, ms)| (name.to_owned(), ms)).into());
    }
    stats
}

/// Returns the smallest value of the sorted sample that is at least as large as `percent` % of the sample (nearest
/// rank).
pub fn percentile(sorted: &[u64], percent: usize) -> u64 {
    let rank = (sorted.len() * percent).div_ceil(100).max(1);
    sorted.get(rank - 1).copied().unwrap_or(0)
}
