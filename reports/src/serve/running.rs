//! The progress of a running test, from the files that it writes.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    path::Path,
};
use whitewater_engine::nemesis::Schedule;
use whitewater_model::{
    history::{Event, EventType, Process},
    store::{RunDir, read_json},
    test::Test,
};

/// How much of the history is read, from its end, in bytes.
const TAIL_BYTES: u64 = 256 << 10;
/// The time over which the speed is measured, in ns.
const RECENT: u64 = 1_000_000_000;

/// The progress of a running test. Times are in ns since its clients started.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Progress {
    /// The time of the last event.
    pub time: u64,
    /// The planned duration.
    pub time_limit: u64,
    pub operations: u64,
    /// The number of successful operations per second, at present.
    pub rate: f64,
    /// The median latency of these operations, in ms.
    pub latency_ms: Option<f64>,
    /// The faults in force.
    pub faults: Vec<String>,
    /// The number of faults that are over.
    pub faults_over: usize,
}

impl Progress {
    /// Reads the progress. Files that do not exist yet count as empty.
    pub fn read(run: &RunDir, test: &Test) -> Progress {
        let events = tail(&run.history()).unwrap_or_default();
        let faults = read_json::<Schedule>(&run.schedule()).map(|schedule| schedule.faults).unwrap_or_default();
        let faults: Vec<_> = faults.into_iter().filter_map(|fault| fault.outcome).collect();
        let in_force = faults.iter().filter(|fault| fault.started.is_some() && fault.healed.is_none());
        Progress {
            time_limit: test.time_limit_ms * 1_000_000,
            faults: in_force.map(|fault| fault.summary.clone()).collect(),
            faults_over: faults.iter().filter(|fault| fault.healed.is_some()).count(),
            ..Progress::of(&events)
        }
    }

    fn of(events: &[Event]) -> Progress {
        let [first, .., last] = events else { return Progress::default() };
        let since = first.time.max(last.time.saturating_sub(RECENT));
        let (mut begun, mut latencies) = (BTreeMap::new(), Vec::new());
        for Event { process, kind, time, .. } in events.iter().filter(|event| event.process != Process::Nemesis) {
            match kind {
                EventType::Invoke => drop(begun.insert(*process, *time)),
                EventType::Ok if *time >= since => latencies.extend(begun.get(process).map(|start| time - start)),
                _ => {}
            }
        }
        latencies.sort_unstable();
        Progress {
            time: last.time,
            // Each operation has two events.
            operations: last.index.div_ceil(2),
            rate: latencies.len() as f64 * 1e9 / (last.time - since).max(1) as f64,
            latency_ms: latencies.get(latencies.len() / 2).map(|ns| *ns as f64 / 1e6),
            ..Progress::default()
        }
    }
}

/// Returns the last events of a history that is still written.
fn tail(history: &Path) -> io::Result<Vec<Event>> {
    let mut file = File::open(history)?;
    let start = file.metadata()?.len().saturating_sub(TAIL_BYTES);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    // The first line and the last one may be incomplete.
    Ok(bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn speed_is_that_of_the_last_second() {
        let event = |index: u64, ms: u64, process: u64, kind: &str| {
            let event = json!({"index": index, "time": ms * 1_000_000, "process": process, "type": kind, "f": "read"});
            serde_json::from_value(event).expect("an event")
        };
        let events = [
            event(0, 0, 1, "invoke"),
            event(1, 100, 1, "ok"),
            event(2, 1400, 1, "invoke"),
            event(3, 1500, 2, "invoke"),
            event(4, 1510, 2, "ok"),
            event(5, 2000, 1, "ok"),
            event(6, 2000, 2, "invoke"),
            event(7, 2000, 2, "fail"),
        ];
        let progress = Progress::of(&events);
        assert_eq!((progress.time, progress.operations, progress.rate), (2_000_000_000, 4, 2.0));
        assert_eq!(progress.latency_ms, Some(600.0));
        assert_eq!(Progress::of(&events[..1]), Progress::default());
    }
}
