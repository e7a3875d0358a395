//! The measurements of a run that are compared with those of other runs.

use crate::text::{count, millis};
use serde::{Serialize, Serializer};
use std::{collections::BTreeMap, fmt, fs, path::Path};
use whitewater_engine::runner::record_of;
use whitewater_model::{
    checker::{Performance, Record, Results, performance},
    memory::free_bytes,
    store::{RunDir, folder_of, missing, read_history, read_json},
    test::Test,
};

/// A quantity that is measured in each run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Measure {
    /// The median latency of the operations with this function outside faults, in ms.
    Latency(String),
    /// The number of completed operations per second.
    Throughput,
    /// The average length of an outage, in ms.
    Recovery,
}

impl Measure {
    /// Returns a value with its unit.
    pub fn text(&self, value: f64) -> String {
        match self {
            Measure::Latency(_) | Measure::Recovery => format!("{} ms", millis(value)),
            Measure::Throughput => format!("{}/s", count(value.round() as u64)),
        }
    }
}

impl fmt::Display for Measure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Measure::Latency(function) => write!(f, "{function} latency"),
            Measure::Throughput => f.write_str("throughput"),
            Measure::Recovery => f.write_str("time to recover"),
        }
    }
}

impl Serialize for Measure {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A run with its measurements.
#[derive(Clone, Debug)]
pub struct MeasuredRun {
    pub test: Test,
    /// The values that are not zero.
    pub measures: BTreeMap<Measure, f64>,
}

impl MeasuredRun {
    pub fn new(test: Test, rate: f64, performance: &Performance) -> MeasuredRun {
        let latencies = performance.latency_ms.iter().map(|(function, ms)| (Measure::Latency(function.clone()), *ms));
        let recovery = performance.recovery_ms.map(|ms| (Measure::Recovery, ms));
        let measures = latencies.chain([(Measure::Throughput, rate)]).chain(recovery);
        MeasuredRun { test, measures: measures.filter(|(_, value)| *value > 0.0).collect() }
    }

    fn read(run: &RunDir) -> Result<MeasuredRun, String> {
        let refuse = |error: String| format!("{}: {error}", run.path().display());
        let test: Test = read_json(&run.test()).map_err(refuse)?;
        test.check_real_time().map_err(refuse)?;
        let results: Results = read_json(&run.results()).map_err(refuse)?;
        let performance = match results.performance {
            Some(performance) => performance,
            None => measure(run, &test, results.stats.duration).map_err(refuse)?,
        };
        Ok(MeasuredRun::new(test, results.stats.rate, &performance))
    }
}

/// Measures a run of an older version of this program from its history.
fn measure(run: &RunDir, test: &Test, workload_end: u64) -> Result<Performance, String> {
    let recorded = read_history(&run.history(), free_bytes() / 2);
    if let Some(error) = &recorded.error {
        return Err(error.to_string());
    }
    let record = record_of(run, test, recorded)?;
    Ok(performance(&Record { workload_end, ..record }))
}

/// Reads a run from its folder, or all runs from a folder that contains their folders.
///
/// # Errors
/// If there is no run with results. The error is a sentence that names the folder.
pub fn read_runs(named: &Path) -> Result<Vec<MeasuredRun>, String> {
    let folder = folder_of(named);
    if !folder.exists() {
        return Err(missing(named));
    }
    if RunDir::new(folder.as_path()).test().exists() {
        return Ok(vec![MeasuredRun::read(&RunDir::new(folder))?]);
    }
    let entries = fs::read_dir(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    // The link `latest` would add a run twice.
    let folders = entries.flatten().map(|entry| entry.path()).filter(|path| !path.is_symlink());
    let mut runs: Vec<RunDir> = folders.map(RunDir::new).filter(|run| run.results().exists()).collect();
    runs.sort_by(|first, second| first.path().cmp(second.path()));
    if runs.is_empty() {
        return Err(format!("{} contains no run with results", folder.display()));
    }
    runs.iter().map(MeasuredRun::read).collect()
}
