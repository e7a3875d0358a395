//! Measures how stale reads are, without a verdict.
//!
//! A read is stale if it saw a version that had certainly been replaced when the read was called. Two numbers are
//! measured for each such read: the time since the version was replaced, and the number of versions that were known to
//! be newer. These are the Δ and the k of Golab, Li and Shah, "Analyzing consistency properties for fun and profit"
//! (2011), for each read separately. Only what is certain is counted, so both are lower bounds.
//!
//! A system that promises linearizable reads must not return stale values; `Linearizability` checks that. Here
//! no promise is assumed, so there are no violations.

use super::stats::percentile;
use crate::history::{EventIndex, event_number};
use crate::{
    Budget, CheckResult, Checker, Record,
    invariants::versions::{self, Access, Seen, Version},
    text::{named, time},
};
use rustc_hash::FxHashMap;
use serde_json::Value;

/// The measurement for registers with unique values, and for counters that return the sum.
#[derive(Clone, Copy, Debug, Default)]
pub struct Staleness;

/// A stale read.
#[derive(Clone, Copy, Debug)]
struct Stale<'a> {
    key: &'a str,
    read: Seen<'a>,
    /// How long a newer version had existed, in ns, or in events if the history has no times.
    by: u64,
    /// The number of newer versions.
    versions: u64,
}

impl Checker for Staleness {
    fn name(&self) -> &'static str {
        "staleness"
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let keys = match versions::of(&record.operations, &Value::Null) {
            Ok(keys) => keys,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let reads = keys.values().flatten().filter(|seen| seen.access == Access::Read).count() as u64;
        let stale: Vec<Stale<'_>> = keys.iter().flat_map(|(key, seen)| stale_reads(key, seen)).collect();
        let mut by: Vec<u64> = stale.iter().map(|stale| stale.by).collect();
        by.sort_unstable();
        let unit = Unit::of(record);
        let (names, divisor) = match unit {
            Unit::Nanoseconds => (["stale_us_p50", "stale_us_p90", "stale_us_p99", "stale_us_max"], 1_000),
            Unit::Events => (["stale_events_p50", "stale_events_p90", "stale_events_p99", "stale_events_max"], 1),
        };
        let versions_behind = stale.iter().map(|stale| stale.versions).max().unwrap_or_default();
        let counts = [("reads", reads), ("stale_reads", stale.len() as u64), ("versions_behind_max", versions_behind)];
        let spread = [50, 90, 99, 100].map(|percent| percentile(&by, percent) / divisor);
        let counts = counts.into_iter().chain(names.into_iter().zip(spread));
        let noun =
            if record.operations.iter().any(|operation| operation.f == versions::ADD) { "counter" } else { "register" };
        let worst = stale.iter().max_by_key(|stale| (stale.by, stale.versions));
        CheckResult::of(Vec::new(), counts, || match worst {
            None => format!("none of {reads} reads was stale"),
            Some(worst) => {
                let (count, half) = (stale.len(), unit.text(percentile(&by, 50)));
                let worst = worst.text(unit, noun);
                format!("{count} of {reads} reads were stale, half of them by {half} or less; {worst}")
            }
        })
        .not_judged_unless(reads > 0, "no read was answered")
    }
}

impl Stale<'_> {
    fn text(&self, unit: Unit, noun: &str) -> String {
        let Stale { key, read, by, versions } = self;
        let (operation, by, object) = (read.operation, unit.text(*by), named(key, noun));
        let at = operation.at_node();
        let (process, called) = (operation.process, time(operation.call_time));
        let behind = if *versions == 1 { "1 version".to_owned() } else { format!("{versions} versions") };
        format!("the worst by {by} and {behind}: process {process} {} of {object}{at}, asked at {called}", read.text())
    }
}

/// The unit of the times in a history.
#[derive(Clone, Copy, Debug)]
enum Unit {
    Nanoseconds,
    Events,
}

impl Unit {
    fn of(record: &Record) -> Unit {
        let first = record.operations.first();
        let is_numbered = first.is_some_and(|operation| event_number(operation.call_time).is_some());
        if is_numbered { Unit::Events } else { Unit::Nanoseconds }
    }

    /// Formats a duration: `6.000 ms`, `3 events`.
    fn text(self, by: u64) -> String {
        match self {
            Unit::Nanoseconds => format!("{}.{:03} ms", by / 1_000_000, by / 1_000 % 1_000),
            Unit::Events if by == 1 => "1 event".to_owned(),
            Unit::Events => format!("{by} events"),
        }
    }
}

/// A version, with the position and the time of the first completion that shows that it existed.
#[derive(Clone, Copy)]
struct Known {
    version: Version,
    ret: EventIndex,
    time: u64,
}

fn stale_reads<'a>(key: &'a str, seen: &[Seen<'a>]) -> Vec<Stale<'a>> {
    let mut first: FxHashMap<&Value, Known> = FxHashMap::default();
    for seen in seen {
        let (Some(ret), Some(time)) = (seen.operation.ret, seen.operation.end_time) else { continue };
        let known = Known { version: seen.version, ret, time };
        let earliest = first.entry(seen.value).or_insert(known);
        if ret < earliest.ret {
            *earliest = known;
        }
    }
    // In this order, the versions that are newer than a given one are at the end of the list.
    let mut known: Vec<Known> = first.into_values().collect();
    crate::sort::by_key(&mut known, |known| (known.version.earliest, known.ret));
    let mut told: Vec<usize> = (0..known.len()).collect();
    crate::sort::by_number(&mut told, |&place| known[place].ret);
    // For each place, the version that was known first of those from there on.
    let mut oldest = known.clone();
    for place in (1..oldest.len()).rev() {
        if oldest[place].ret < oldest[place - 1].ret {
            oldest[place - 1] = oldest[place];
        }
    }
    let mut told = told.into_iter().peekable();
    let mut sums = Sums(vec![0; known.len() + 1]);
    let mut stale = Vec::new();
    for read in seen.iter().filter(|seen| seen.access == Access::Read) {
        let call = read.operation.call;
        while let Some(place) = told.next_if(|&place| known[place].ret < call) {
            sums.add(place);
        }
        let newer = known.partition_point(|known| known.version.earliest <= read.version.latest);
        let Some(oldest) = oldest.get(newer).filter(|oldest| oldest.ret < call) else { continue };
        let by = read.operation.call_time.saturating_sub(oldest.time);
        stale.push(Stale { key, read: *read, by, versions: sums.from(newer) });
    }
    stale
}

/// Counts places, and returns in logarithmic time how many of them are at or after a given one (Fenwick 1994).
struct Sums(Vec<u64>);

impl Sums {
    fn add(&mut self, place: usize) {
        // The places are in reverse order, so that the sum over a prefix is the sum over a suffix of the places.
        let mut at = self.0.len() - 1 - place;
        while at < self.0.len() {
            self.0[at] += 1;
            at += at.isolate_lowest_one();
        }
    }

    fn from(&self, place: usize) -> u64 {
        let mut at = self.0.len() - 1 - place;
        let mut sum = 0;
        while at > 0 {
            sum += self.0[at];
            at &= at - 1;
        }
        sum
    }
}
