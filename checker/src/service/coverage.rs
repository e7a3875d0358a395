//! Counts the situations that a run has exercised. For example, a valid run in which the leader never changed says
//! little about elections. The counts show what the verdict is based on, and what it does not cover.

use super::{
    SituationKind::{AcrossFault, LeaderChange, LeaderChangeUnderFault, Served},
    survival::outlived,
};
use crate::Record;
use crate::history::{
    Fault, Outcome,
    trace::{Role, TraceEventKind},
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A situation that a meaningful test should produce from time to time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Situation {
    /// A short name: `log truncated`.
    pub name: String,
    /// A description of what was counted, in one sentence.
    pub summary: String,
    pub count: u64,
}

/// The situation without which the loss of data cannot be detected.
pub const SURVIVAL: &str = "data survived a fault";

/// Counts all situations: first those in the traces, if there are any, then those of operations, overall and under each
/// kind of fault.
pub fn coverage(record: &Record) -> Vec<Situation> {
    let mut situations = protocol_coverage(record);
    clients(record, &mut situations);
    situations
}

/// Counts only the situations in the traces.
pub fn protocol_coverage(record: &Record) -> Vec<Situation> {
    let mut situations = Vec::new();
    if !record.traces.is_empty() {
        protocol(record, &mut situations);
    }
    situations
}

fn add(situations: &mut Vec<Situation>, name: impl Into<String>, summary: impl Into<String>, count: usize) {
    situations.push(Situation { name: name.into(), summary: summary.into(), count: count as u64 });
}

/// Counts the situations that the traces of the nodes show.
fn protocol(record: &Record, situations: &mut Vec<Situation>) {
    let events = || record.traces.iter().flat_map(|trace| trace.lines.iter().map(|(_, event)| event));
    let count = |is_it: fn(&TraceEventKind) -> bool| events().filter(|event| is_it(&event.kind)).count();
    // The time at which the leader of each term was elected.
    let mut leaders: BTreeMap<u64, u64> = BTreeMap::new();
    let mut candidates: BTreeSet<u64> = BTreeSet::new();
    for event in events() {
        match event.kind {
            TraceEventKind::Role { role: Role::Leader, term } => {
                let since = leaders.entry(term).or_insert(event.t);
                *since = event.t.min(*since);
            }
            TraceEventKind::Role { role: Role::Candidate, term } => drop(candidates.insert(term)),
            _ => {}
        }
    }
    let is_under_fault = |t: &&u64| record.faults.iter().any(|fault| fault.is_in_force(t.saturating_sub(record.epoch)));
    let during = leaders.values().skip(1).filter(is_under_fault);
    let lost = candidates.iter().filter(|term| !leaders.contains_key(term)).count();
    let starts = count(|kind| matches!(kind, TraceEventKind::Start { .. }));
    let joint = count(|kind| matches!(kind, TraceEventKind::Configuration { outgoing, .. } if !outgoing.is_empty()));
    let changes = leaders.len().max(1) - 1;
    add(situations, LeaderChange.name(), "a node became the leader after another leadership", changes);
    add(situations, LeaderChangeUnderFault.name(), "the same, while a fault was in force", during.count());
    add(situations, "election without a winner", "a candidate's term ended without a leader", lost);
    add(
        situations,
        "log truncated",
        "a follower removed entries that its leader did not have",
        count(|kind| matches!(kind, TraceEventKind::Truncate { .. })),
    );
    add(
        situations,
        "snapshot taken",
        "a node's log began behind a snapshot of its own",
        count(|kind| matches!(kind, TraceEventKind::Compact { .. })),
    );
    add(
        situations,
        "snapshot installed",
        "a node's log gave way to a leader's snapshot",
        count(|kind| matches!(kind, TraceEventKind::Install { .. })),
    );
    let restarts = starts.saturating_sub(record.traces.len());
    add(situations, "node restarted", "a node recovered from its stable storage during the run", restarts);
    if joint > 0 {
        add(situations, "joint configuration", "a node entered a joint configuration", joint);
    }
}

/// Counts the situations that the operations of the clients show, overall and under each kind of fault.
fn clients(record: &Record, situations: &mut Vec<Situation>) {
    let unknown = record.operations.iter().filter(|operation| operation.outcome == Outcome::Info).count();
    add(
        situations,
        "outcome unknown",
        "an operation ended, and its client does not know whether it took effect",
        unknown,
    );
    let mut families: BTreeMap<&str, Vec<(u64, u64)>> = BTreeMap::new();
    for fault in &record.faults {
        families.entry(&fault.nemesis).or_default().extend(fault.period());
    }
    let overlapping = overlaps(record.faults.iter().filter_map(Fault::period).collect());
    if record.faults.len() > 1 {
        add(situations, "faults overlapped", "a fault began while another was in force", overlapping);
    }
    let (outlived, faults) = outlived(record);
    if faults > 0 {
        add(situations, SURVIVAL, "a value that was written before a fault was read after it", outlived);
    }
    for (family, spans) in families {
        let (mut across, mut reads, mut writes) = (0, 0, 0);
        for operation in &record.operations {
            let (from, to) = (operation.call_time, operation.end_time.unwrap_or(u64::MAX));
            let within = spans.iter().any(|(start, end)| *start <= from && to <= *end);
            across += usize::from(!within && spans.iter().any(|(start, end)| from < *end && to > *start));
            if within && operation.outcome == Outcome::Ok {
                *if ["read", "watch", "take"].contains(&operation.f.as_str()) { &mut reads } else { &mut writes } += 1;
            }
        }
        for (function, count) in [("read", reads), ("write", writes)] {
            let summary = format!("a {function} that succeeded began and ended while a {family} fault was in force");
            add(situations, Served { function, nemesis: family }.name(), summary, count);
        }
        add(
            situations,
            AcrossFault { nemesis: family }.name(),
            format!("an operation was under way when a {family} fault began or was healed"),
            across,
        );
    }
}

/// Counts the spans that begin while an earlier one lasts.
fn overlaps(mut spans: Vec<(u64, u64)>) -> usize {
    spans.sort_unstable();
    let mut until = 0;
    let begins_within = |(start, end): &(u64, u64)| {
        let is_within = *start < until;
        until = until.max(*end);
        is_within
    };
    spans.iter().copied().filter(begins_within).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Operation;
    use crate::{
        NodeTrace,
        history::{Effect, Evidence},
        raft_safety,
    };
    use serde_json::Value;

    fn fault(nemesis: &str, started: u64, healed: u64) -> Fault {
        Fault {
            nemesis: nemesis.to_owned(),
            started: Some(started),
            healed: Some(healed),
            evidence: Evidence { effect: Effect::Installed, ..Evidence::default() },
            ..Fault::default()
        }
    }

    fn operation(f: &str, outcome: Outcome, call_time: u64, end_time: u64) -> Operation {
        Operation {
            process: 0,
            f: f.into(),
            input: Value::Null.into(),
            outcome,
            output: Value::Null.into(),
            error: None,
            found: None,
            node: None,
            call: 0,
            ret: None,
            call_time,
            end_time: Some(end_time),
        }
    }

    fn counts(record: &Record) -> BTreeMap<String, u64> {
        coverage(record).into_iter().map(|situation| (situation.name, situation.count)).collect()
    }

    #[test]
    fn operations_are_counted_under_the_faults_that_they_met() {
        let record = Record {
            operations: vec![
                operation("read", Outcome::Ok, 0, 5),
                operation("read", Outcome::Ok, 10, 20),
                operation("write", Outcome::Ok, 9, 12),
                operation("cas", Outcome::Ok, 12, 19),
                operation("write", Outcome::Info, 12, 19),
                operation("write", Outcome::Fail, 31, 33),
            ],
            faults: vec![fault("pause", 10, 20), fault("pause", 30, 40), fault("kill", 15, 18)],
            ..Record::default()
        };
        let counts = counts(&record);
        let of = |name: &str| counts[name];
        assert_eq!((of("read served under pause"), of("write served under pause")), (1, 1));
        assert_eq!(of("operation across the edge of a pause"), 1);
        assert_eq!((of("read served under kill"), of("operation across the edge of a kill")), (0, 3));
        assert_eq!((of("faults overlapped"), of("outcome unknown")), (1, 1));
        assert!(!counts.contains_key("leader changed"), "there is no trace to tell");
    }

    #[test]
    fn traces_tell_what_the_protocol_did() {
        let lines = [
            r#"{"t":100,"e":"start","version":2,"node":"n1","term":0,"vote":null,"last":0,"hash":"0000000000000000"}"#,
            r#"{"t":101,"e":"role","role":"candidate","term":1}"#,
            r#"{"t":102,"e":"role","role":"leader","term":1}"#,
            r#"{"t":103,"e":"truncate","from":1}"#,
            r#"{"t":104,"e":"role","role":"candidate","term":2}"#,
            r#"{"t":105,"e":"start","version":2,"node":"n1","term":2,"vote":null,"last":0,"hash":"0000000000000000"}"#,
            r#"{"t":115,"e":"role","role":"leader","term":3}"#,
            r#"{"t":125,"e":"role","role":"leader","term":4}"#,
        ];
        let trace: NodeTrace = raft_safety::parse("n1", &(lines.join("\n") + "\n"));
        assert!(trace.broken.is_empty());
        let record =
            Record { traces: vec![trace], epoch: 100, faults: vec![fault("kill", 10, 20)], ..Record::default() };
        let counts = counts(&record);
        let of = |name: &str| counts[name];
        assert_eq!((of("leader changed"), of("leader changed under a fault")), (2, 1));
        assert_eq!((of("election without a winner"), of("log truncated"), of("node restarted")), (1, 1, 1));
        assert_eq!((of("snapshot taken"), of("snapshot installed")), (0, 0));
        assert!(!counts.contains_key("joint configuration"), "no membership change was asked for");
    }
}
