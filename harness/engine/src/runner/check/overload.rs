//! Leaves an outage undecided if this machine was too busy to run the nodes. A correct cluster elects no leader if its nodes
//! wait for a processor about as long as for a heartbeat.

use crate::{
    checker::{AvailabilityRule, CheckResult, Record, Verdict},
    history::Outcome,
    runner::Clock,
};
use std::{fs, time::Duration};
use tokio::time::sleep;

/// The name of the count that marks such a result.
const OVERLOADED: &str = "overloaded";
const INTERVAL: Duration = Duration::from_millis(100);
/// The number of threads that may be ready to run for each processor, besides one for each node.
const THREADS_PER_PROCESSOR: u64 = 3;
/// Operations are slow if the median takes this part of the time for a fail-over.
const SLOW_DIVISOR: u32 = 100;

/// How many threads of the whole machine were ready to run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Load {
    processors: u64,
    /// Each has its time in ns.
    samples: Vec<(u64, u64)>,
}

impl Load {
    pub async fn measure(&mut self, clock: Clock) -> ! {
        // The limits of a container do not count, because the threads are those of the whole machine, too.
        let is_processor = |line: &&str| line.starts_with("cpu") && !line.starts_with("cpu ");
        self.processors =
            fs::read_to_string("/proc/stat").unwrap_or_default().lines().filter(is_processor).count() as u64;
        loop {
            let text = fs::read_to_string("/proc/loadavg").unwrap_or_default();
            let ready = text.split([' ', '/']).nth(3).and_then(|count| count.parse().ok());
            self.samples.extend(ready.map(|ready| (clock.now(), ready)));
            sleep(INTERVAL).await;
        }
    }

    /// Returns the median number of ready threads in the fail-over that begins at `from`.
    fn during(&self, from: u64, record: &Record) -> u64 {
        let within = from..from + record.fail_over.as_nanos() as u64;
        median(self.samples.iter().filter(|(time, _)| within.contains(time)).map(|(_, ready)| *ready))
    }

    /// Returns for how long Whitewater itself did not run in this period, in ns. Its clients and proxies stand still then.
    fn stalled(&self, from: u64, to: u64) -> u64 {
        let due = |time: u64| time + 2 * INTERVAL.as_nanos() as u64;
        self.samples.windows(2).map(|pair| pair[1].0.min(to).saturating_sub(due(pair[0].0).max(from))).sum()
    }

    /// Returns the evidence if no outage is too long without the time in which Whitewater did not run.
    fn describe_stalls(&self, result: &CheckResult, record: &Record) -> Option<String> {
        let longest = result.counts.get(AvailabilityRule::LONGEST)? * 1_000_000;
        let starts = result.violations.iter().map(|outage| outage.time);
        let stalled = starts.map(|from| from.map_or(0, |from| self.stalled(from, from + longest))).min()?;
        let is_cause = stalled > 0 && Duration::from_nanos(longest - stalled) <= record.fail_over;
        is_cause.then(|| format!("Whitewater itself did not run for {} ms of that time", stalled / 1_000_000))
    }

    /// Returns the evidence if too many threads were ready in each outage, and if that also slowed down the operations that
    /// succeeded.
    fn describe_load(&self, result: &CheckResult, record: &Record) -> Option<String> {
        let loads = result.violations.iter().map(|outage| outage.time.map_or(0, |from| self.during(from, record)));
        let most = THREADS_PER_PROCESSOR * self.processors + record.nodes.len() as u64;
        let ready = loads.min().filter(|ready| self.processors > 0 && *ready > most)?;
        let successes = record.operations.iter().filter(|operation| operation.outcome == Outcome::Ok);
        let latency = Duration::from_nanos(median(successes.filter_map(|it| Some(it.end_time? - it.call_time))));
        if latency < record.fail_over / SLOW_DIVISOR {
            return None;
        }
        let (processors, latency_ms) = (self.processors, latency.as_millis());
        Some(format!(
            "{ready} threads wanted its {processors} processors, and the median operation took {latency_ms} ms"
        ))
    }

    /// Changes the result of `availability` to unknown if the machine was overloaded in each outage.
    pub fn excuse(&self, result: &mut CheckResult, record: &Record) {
        let Some(evidence) = self.describe_load(result, record).or_else(|| self.describe_stalls(result, record)) else {
            return;
        };
        result.summary +=
            &format!(". But this machine was overloaded: {evidence}. Repeat the test on a quieter machine");
        result.verdict = Verdict::Unknown;
        result.violations.clear();
        result.counts.insert(OVERLOADED.to_owned(), 1);
    }
}

fn median(numbers: impl Iterator<Item = u64>) -> u64 {
    let mut numbers: Vec<u64> = numbers.collect();
    numbers.sort_unstable();
    numbers.get(numbers.len() / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        checker::{Violation, Witness},
        history::Operation,
    };
    use serde_json::Value;

    const SECOND: u64 = 1_000_000_000;

    fn outage(second: &u64) -> Violation {
        Violation {
            property: "Availability".to_owned(),
            summary: String::new(),
            explanation: Vec::new(),
            time: Some(second * SECOND),
            witness: Witness::None,
        }
    }

    /// Judges outages that begin at these seconds. The machine is overloaded in the first ten.
    fn verdict(outages: &[u64], latency_ms: u64) -> Verdict {
        let samples = (0..20).map(|second| (second * SECOND, if second < 10 { 25 } else { 9 })).collect();
        let read = Operation {
            process: 0,
            f: "read".into(),
            input: Value::Null.into(),
            outcome: Outcome::Ok,
            output: Value::Null.into(),
            error: None,
            found: None,
            node: None,
            call: 0,
            ret: Some(1),
            call_time: 0,
            end_time: Some(latency_ms * 1_000_000),
        };
        let (nodes, fail_over) = (vec![String::new(); 3], Duration::from_secs(3));
        let record = Record { operations: vec![read], nodes, fail_over, ..Record::default() };
        let mut result = CheckResult::of(outages.iter().map(outage).collect(), [], String::new);
        Load { processors: 2, samples }.excuse(&mut result, &record);
        result.verdict
    }

    #[test]
    fn the_time_in_which_whitewater_did_not_run_is_no_part_of_an_outage() {
        let ticks = (0..100).filter(|tick| !(21..35).contains(tick));
        let load = Load { processors: 2, samples: ticks.map(|tick| (tick * SECOND / 10, 1)).collect() };
        let record = Record { fail_over: Duration::from_secs(3), ..Record::default() };
        let verdict = |second: u64, length_ms: u64| {
            let counts = [(AvailabilityRule::LONGEST, length_ms)];
            let mut result = CheckResult::of(vec![outage(&second)], counts, String::new);
            load.excuse(&mut result, &record);
            result.verdict
        };
        assert_eq!(verdict(1, 4000), Verdict::Unknown);
        assert_eq!([verdict(1, 5000), verdict(4, 3100)], [Verdict::Invalid; 2]);
    }

    #[test]
    fn outages_are_undecided_only_if_each_had_an_overloaded_machine_and_operations_were_slow() {
        assert_eq!(verdict(&[1, 5], 200), Verdict::Unknown);
        assert_eq!([verdict(&[1, 12], 200), verdict(&[1, 5], 5)], [Verdict::Invalid; 2]);
        assert_eq!(verdict(&[], 200), Verdict::Valid);
    }
}
