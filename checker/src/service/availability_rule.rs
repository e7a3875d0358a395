//! Checks that clients are served while a majority of the nodes is healthy.
//!
//! Raft promises service while a majority of the nodes is alive and connected, provided that broadcast time ≪ election
//! timeout ≪ mean time between failures (section 5.6 of the paper). It does not promise how long it takes until a
//! leader serves. The system under test states that time; by default it is ten election timeouts, because randomised
//! timeouts rarely need more than two or three rounds.
//!
//! It must be the same majority during all that time. If a different node fails every second, there always is some
//! majority, but each leader may fail before it has served a request. No implementation could prevent that.

use super::availability::{gaps, is_served, nanos, served_times};
use super::majority::{NODES_MAX, Stretch, covered, healthy_stretches};
use crate::history::{Fault, Operation, Outcome};
use crate::{
    Budget, CheckResult, Checker, Record, Remark, Verdict, Violation, Witness, property::Property,
    verdict::VIOLATIONS_MAX,
};
use std::{collections::BTreeSet, time::Duration};

pub const NAME: &str = "availability";
/// A system that fails some of its requests at all times has an outage by chance with at most this probability.
const CHANCE_MAX: f64 = 1e-6;
/// The number of operations as which an expected share of failures counts.
const EXPECTATION_WEIGHT: f64 = 20.0;

/// The rule that a healthy majority serves clients. A violation concerns liveness: the system was still safe.
#[derive(Clone, Copy, Debug, Default)]
pub struct AvailabilityRule;

/// An interval in which clients tried operations, but none was served.
struct Outage {
    gap: (u64, u64),
    stretch: Stretch,
    attempts: usize,
    /// Whether its attempts are too many for broken connections and chance to explain them.
    is_certain: bool,
}

/// Returns the outage in this gap, if clients tried for longer than `limit` in the part of the gap that lies within the
/// healthy interval.
///
/// A gap without operations shows no outage, and neither does a gap with a single short attempt. So the outage lasts
/// from the first to the last operation that was not served, or that took longer than `limit`.
fn outage(record: &Record, gap: (u64, u64), stretch: Stretch, limit: u64) -> Option<Outage> {
    let (from, to) = (gap.0.max(stretch.from), gap.1.min(stretch.to));
    if to.saturating_sub(from) <= limit {
        return None;
    }
    let end = |operation: &Operation| operation.end_time.unwrap_or(u64::MAX);
    let vain: Vec<&Operation> = (record.operations.iter())
        .filter(|operation| operation.call_time < to && end(operation) > from)
        .filter(|operation| !is_served(operation) || end(operation) - operation.call_time > limit)
        .collect();
    let first = vain.iter().map(|operation| operation.call_time.max(from)).min()?;
    let last = vain.iter().map(|operation| end(operation).min(to)).max()?;
    // The client of the node that serves again may still have been starting.
    if last - first <= limit + nanos(record.client_start) {
        return None;
    }
    let has_long_wait = vain.iter().any(|operation| end(operation).min(to) - operation.call_time.max(from) > limit);
    let is_certain = has_long_wait || chance(record, &vain, gap.0, limit) <= CHANCE_MAX;
    Some(Outage { gap: (first, last), stretch, attempts: vain.len(), is_certain })
}

/// Returns the probability of so many failures in a row somewhere in the run, at the rates of the times in which the system has
/// worked without faults. If those are short, the times in which it has worked under faults count, too. The first attempt of a
/// client that was served before `since` may have met a broken connection.
fn chance(record: &Record, vain: &[&Operation], since: u64, limit: u64) -> f64 {
    let served = served_times(record);
    let long_gaps = Vec::from_iter(gaps(&served, 0, record.end_of_workload()).filter(|(from, to)| to - from > limit));
    let fail_overs = record.faults.iter().filter_map(Fault::period).map(|(from, to)| (from, to.saturating_add(limit)));
    let fail_overs = Vec::from_iter(fail_overs);
    let away_from = |periods: &[(u64, u64)], operation: &Operation| {
        periods.iter().all(|(from, to)| operation.last_time() <= *from || operation.call_time >= *to)
    };
    let (mut in_service, mut usual) = (Failures::default(), Failures::default());
    let mut connected = BTreeSet::new();
    for operation in record.operations.iter().filter(|operation| operation.call_time <= record.end_of_workload()) {
        if is_served(operation) && operation.call_time <= since {
            connected.insert(operation.process);
        }
        if away_from(&long_gaps, operation) {
            in_service.add(operation);
            if away_from(&fail_overs, operation) {
                usual.add(operation);
            }
        }
    }
    let mut chance = record.operations.len() as f64;
    for operation in vain.iter().filter(|operation| !connected.remove(&operation.process)) {
        chance *= usual.share_near(in_service.share(operation.outcome), operation.outcome);
    }
    chance
}

#[derive(Default)]
struct Failures {
    operations: u32,
    refused: u32,
    unknown: u32,
}

impl Failures {
    fn add(&mut self, operation: &Operation) {
        self.operations += 1;
        self.refused += u32::from(operation.outcome == Outcome::Fail && !is_served(operation));
        self.unknown += u32::from(operation.outcome == Outcome::Info);
    }

    fn share(&self, outcome: Outcome) -> f64 {
        let alike = if outcome == Outcome::Fail { self.refused } else { self.unknown };
        f64::from(alike) / f64::from(self.operations.max(1))
    }

    /// The fewer the operations, the nearer the result is to `expected`.
    fn share_near(&self, expected: f64, outcome: Outcome) -> f64 {
        let count = f64::from(self.operations);
        (count * self.share(outcome) + EXPECTATION_WEIGHT * expected) / (count + EXPECTATION_WEIGHT)
    }
}

/// Returns the longest outage in each gap of the service, within the intervals that were healthy for longer than `limit`.
fn outages(record: &Record, stretches: &[Stretch], limit: u64) -> Vec<Outage> {
    let longest = |gap| {
        let all = stretches.iter().filter_map(|stretch| outage(record, gap, *stretch, limit));
        all.max_by_key(|outage| (outage.is_certain, outage.gap.1 - outage.gap.0))
    };
    gaps(&served_times(record), 0, record.end_of_workload()).filter_map(longest).collect()
}

/// Returns for how long clients had waited for a healthy majority when the load ended, in ns.
fn last_wait(record: &Record, served: &[u64], stretches: &[Stretch]) -> Option<u64> {
    let end = record.end_of_workload();
    let healthy = stretches.iter().filter(|stretch| stretch.to == end).map(|stretch| stretch.from).min()?;
    let from = served.iter().rfind(|time| **time <= end).map_or(healthy, |time| healthy.max(*time));
    let vain = record.operations.iter().filter(|operation| operation.end_time.is_none_or(|time| time > from));
    end.checked_sub(vain.map(|operation| operation.call_time.max(from)).min()?)
}

impl AvailabilityRule {
    /// The name of the count with the length of the longest outage that broke the limit.
    pub const LONGEST: &str = "longest_outage_ms";
    /// The name of the count with the length of an outage that the end of the load has cut off.
    pub const LAST_WAIT: &str = "last_wait_ms";

    /// Returns the length of the last outage of a result without violations, if service came back so many ms after the load.
    pub fn last_outage(result: &CheckResult, served_after_ms: u64) -> Option<Duration> {
        let under_load = result.counts.get(Self::LAST_WAIT).filter(|_| result.violations.is_empty())?;
        Some(Duration::from_millis(under_load + served_after_ms))
    }
}

impl Checker for AvailabilityRule {
    fn name(&self) -> &'static str {
        NAME
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let limit = nanos(record.fail_over);
        if !can_judge(record) {
            let summary = format!("the rule needs the time that a failover may take, and 1 to {NODES_MAX} nodes");
            return CheckResult { verdict: Verdict::Unknown, summary, ..CheckResult::default() };
        }
        let end = record.end_of_workload();
        let served = served_times(record);
        let mut stretches = healthy_stretches(record, 0, end);
        let last_wait = last_wait(record, &served, &stretches).unwrap_or(0);
        stretches.retain(|stretch| stretch.to - stretch.from > limit);
        let mut outages = outages(record, &stretches, limit);
        outages.retain(|outage| outage.is_certain);
        let healthy = covered(&stretches, 0, end);
        let longest = outages.iter().map(|outage| outage.gap.1 - outage.gap.0).max().unwrap_or(0);
        let counts = crate::sort::tree([
            ("outages".to_owned(), outages.len() as u64),
            (Self::LONGEST.to_owned(), longest / 1_000_000),
            ("healthy_majority_ms".to_owned(), healthy / 1_000_000),
            (Self::LAST_WAIT.to_owned(), last_wait / 1_000_000),
        ]);
        let violations: Vec<Violation> = outages.iter().map(|outage| accuse(record, outage, limit)).collect();
        let (verdict, summary) = match violations.first() {
            Some(first) => (Verdict::Invalid, first.summary.clone()),
            None => {
                let (healthy, limit) = (seconds(healthy), seconds(limit));
                let summary = format!("no outage of {limit} or more in the {healthy} in which a majority was healthy");
                (Verdict::Valid, summary)
            }
        };
        let nothing = format!("no majority of the nodes stayed healthy for longer than {}", seconds(limit));
        CheckResult { verdict, summary, violations: violations.into_iter().take(VIOLATIONS_MAX).collect(), counts }
            .not_judged_unless(healthy > 0, &nothing)
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        if !can_judge(record) {
            return Vec::new();
        }
        let outages = outages(record, &healthy_stretches(record, 0, record.end_of_workload()), nanos(record.fail_over));
        let unclear = outages.iter().filter(|outage| !outage.is_certain).count() as u64;
        Remark::of_counts([(
            unclear,
            "of the gaps in the service had too few requests to show an outage; raise --rate",
        )])
    }
}

fn can_judge(record: &Record) -> bool {
    !record.fail_over.is_zero() && (1..=NODES_MAX).contains(&record.nodes.len())
}

/// Formats a time in seconds: `3 s`, `16.32 s`.
fn seconds(ns: u64) -> String {
    format!("{} s", (ns as f64 / 1e7).round() / 1e2)
}

fn accuse(record: &Record, outage: &Outage, limit: u64) -> Violation {
    let (from, to) = outage.gap;
    let members = record.nodes.iter().enumerate().filter(|(node, _)| outage.stretch.nodes >> node & 1 == 1);
    let members: Vec<&str> = members.map(|(_, name)| name.as_str()).collect();
    let members = members.join(", ");
    let (from, to, length) = (seconds(from), seconds(to), seconds(to - from));
    let enough = match record.quorums.is_empty() {
        true => format!("a majority of {} nodes", record.nodes.len()),
        false => "as many of each role as the system needs".to_owned(),
    };
    Violation {
        property: Property::Availability.name().into(),
        summary: format!(
            "no operation succeeded from {from} to {to} ({length}), although {members} were alive and connected all that time"
        ),
        explanation: vec![
            format!(
                "From {} to {} no fault touched {members} or the links between them, and they are {enough}.",
                seconds(outage.stretch.from),
                seconds(outage.stretch.to),
            ),
            format!("{} operations were tried from {from} to {to}, and none succeeded.", outage.attempts),
            format!(
                "A failover of this system may take {}; after that, operations should succeed again.",
                seconds(limit)
            ),
        ],
        time: Some(outage.gap.0),
        witness: Witness::None,
    }
}
