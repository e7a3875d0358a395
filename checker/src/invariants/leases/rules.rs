//! The rules for the leases on one key.

use super::key::{Key, Lease};
use crate::{
    IMPOSSIBLE_VALUE, Violation, WitnessOperation,
    history::{Operation, Outcome},
    invariants::{Patience, patience::WrongClocks},
    promise::Ending,
    property::Property,
    text::time,
    values::value_text,
};

/// A state of the key that had begun by the end of `first`, and cannot have ended before `until`.
struct Period<'a> {
    /// `None` if the key was free.
    lease: Option<&'a Lease<'a>>,
    first: &'a Operation,
    until: (u64, &'a Operation),
}

impl Key<'_> {
    pub fn impossible(&self) -> Option<Violation> {
        let (operation, holder) = self.stray?;
        let (f, holder) = (&operation.f, value_text(holder));
        let summary =
            format!("a `{f}` showed holder {holder} on `{}`, but its grant failed or had not begun", self.name);
        Some(self.violation(IMPOSSIBLE_VALUE, summary, [operation].into_iter()))
    }

    /// Finds two periods of which each had begun before the other one ended. Without such a pair, all have an order, for the
    /// same reason as the zones in `linearizability::monitors::unique_values`.
    pub fn overlap(&self) -> Option<Violation> {
        let periods = self.periods();
        // For each period, the one that lasts longest of those up to it.
        let mut longest: Vec<&Period<'_>> = Vec::new();
        for (index, period) in periods.iter().enumerate() {
            let begun = periods[..index].partition_point(|other| other.first.last_time() < period.until.0);
            if let Some(other) = longest[..begun].last().filter(|other| period.first.last_time() < other.until.0) {
                let what = match period.lease {
                    Some(second) => format!("holder {} had one, too", value_text(second.holder)),
                    None => "a read found no holder".to_owned(),
                };
                return Some(self.broken(other.lease?, &what, [period.first, period.until.1]));
            }
            longest.push(longest.last().copied().filter(|other| other.until.0 > period.until.0).unwrap_or(period));
        }
        None
    }

    fn periods(&self) -> Vec<Period<'_>> {
        let held =
            self.leases.iter().filter_map(|it| Some(Period { lease: Some(it), first: it.first?, until: it.until }));
        let free = self.reads.iter().filter(|(_, holder)| holder.is_null());
        let free = free.map(|&(read, _)| Period { lease: None, first: read, until: (read.call_time, read) });
        let mut periods = Vec::from_iter(held.chain(free));
        crate::sort::by_number(&mut periods, |period| period.first.last_time());
        periods
    }

    pub fn refusal(&self) -> Option<Violation> {
        self.leases.iter().find_map(|lease| {
            let since = lease.first?.last_time();
            let refusal = lease.refusals.iter().find(|it| since < it.call_time && it.last_time() < lease.until.0)?;
            Some(self.broken(lease, "a renewal was told that it had ended", [refusal; 2]))
        })
    }

    /// `against` are the operations that contradict the lease, the first of which gives the time.
    fn broken(&self, lease: &Lease<'_>, what: &str, against: [&Operation; 2]) -> Violation {
        let (holder, until, at) = (value_text(lease.holder), time(lease.until.0), against[0].last_time());
        let summary =
            format!("holder {holder} had a lease on `{}` until {until}, but by {}, {what}", self.name, time(at));
        let operations = lease.first.into_iter().chain([lease.until.1]).chain(against);
        Violation { time: Some(at), ..self.violation(Property::BrokenLease.name(), summary, operations) }
    }

    /// Counts the grants that were refused although a read had shown the end of each lease that had begun. That is safe, and some
    /// systems keep a key locked for a while.
    pub fn needless_refusals(&self) -> u64 {
        let mut free = Vec::from_iter(self.reads.iter().filter(|(_, holder)| holder.is_null()).map(|(read, _)| *read));
        crate::sort::by_number(&mut free, |read| read.last_time());
        // The time by which the first so many leases had all begun.
        let mut begun = vec![0];
        for lease in &self.leases {
            begun.push(lease.first.map_or(u64::MAX, Operation::last_time).max(begun[begun.len() - 1]));
        }
        let is_needless = |grant: &&&Operation| {
            let leases = self.leases.partition_point(|lease| lease.grant.call_time <= grant.last_time());
            let reads = &free[..free.partition_point(|read| read.last_time() < grant.call_time)];
            reads.last().is_some_and(|read| begun[leases] < read.call_time)
        };
        self.refused.iter().filter(is_needless).count() as u64
    }

    pub fn is_free_in_the_end(&self, ending: Ending) -> bool {
        self.reads.last().is_some_and(|(read, holder)| ending.is_final(read) && holder.is_null())
    }

    /// Only the time since the first final read counts, because a new leader may start all timers anew.
    pub fn endless(&self, ending: Ending, patience: Patience, clocks: &WrongClocks) -> Option<Violation> {
        let &(first, _) = self.reads.iter().find(|(read, _)| ending.is_final(read))?;
        let &(last, holder) = self.reads.iter().rfind(|(_, holder)| !holder.is_null())?;
        let lease = &self.leases[*self.indices.get(holder)?];
        let is_overdue = patience.is_over(first.call_time.saturating_add(lease.ttl_ns), last);
        if !is_overdue || clocks.overlap(lease.grant.call_time, u64::MAX) {
            return None;
        }
        let summary = format!(
            "holder {} still had its lease of {} ms on `{}` at {}, although it was not renewed after {}",
            value_text(holder),
            lease.ttl_ns / 1_000_000,
            self.name,
            time(last.call_time),
            time(first.call_time),
        );
        Some(self.violation(Property::EndlessLease.name(), summary, [lease.grant, first, last].into_iter()))
    }

    fn violation<'a>(&self, property: &str, summary: String, proof: impl Iterator<Item = &'a Operation>) -> Violation {
        let operations = proof.map(|operation| WitnessOperation::of(operation, text(operation))).collect();
        Violation::listing(property, (self.name, "nil"), summary, operations)
    }
}

fn text(Operation { f, input, output, outcome, .. }: &Operation) -> String {
    let (holder, ttl_ms) = (value_text(&input[1][0]), &input[1][1]);
    match outcome {
        _ if f == "read" => format!("read → {}", value_text(&output[1])),
        Outcome::Fail => format!("{f} {holder} → it has ended"),
        Outcome::Ok | Outcome::Info => format!("{f} {holder} for {ttl_ms} ms"),
    }
}
