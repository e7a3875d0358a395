//! Checks for long forks: two reads see two writes in opposite orders, as if there were two histories of the data.
//! Parallel snapshot isolation allows long forks, and snapshot isolation forbids them (Sovran, Power, Aguilera and Li,
//! "Transactional storage for geo-replicated systems", 2011).
//!
//! Each key is written at most once, and the keys of a group are read together. If one read of a group saw a write that
//! another read did not see, this write is later than all writes that the other read saw. So of two reads, one must
//! have seen everything that the other saw. Real time does not matter: a read may be arbitrarily stale.
//!
//! **Algorithm.** The reads of a group are sorted by the number of writes that they saw. There is no fork exactly if
//! each read saw everything that the read before it saw. If a read did not, these two reads are a fork: the later one
//! saw at least as many writes, and so one that the earlier one did not see.

use crate::history::{Operation, Outcome};
use crate::{
    Budget, CheckResult, Checker, OnPrefix, Record, Violation, WitnessOperation, impossible::impossible_value,
    property::Property, text::time, values::value_text,
};
use serde_json::Value;
use std::collections::BTreeMap;

/// The checker for reads of groups of keys.
///
/// Operations are `write` with the value `[["w", key, value]]`, and `read` with the value `[["r", key, null], …]`. A
/// read returns the same list with the values that it saw.
#[derive(Clone, Copy, Debug, Default)]
pub struct LongFork;

/// A read, with the value that it saw for each key.
#[derive(Clone, Debug)]
struct Read<'a> {
    operation: &'a Operation,
    values: BTreeMap<String, &'a Value>,
}

impl Read<'_> {
    fn seen(&self) -> impl Iterator<Item = &String> {
        self.values.iter().filter(|(_, value)| !value.is_null()).map(|(key, _)| key)
    }

    /// Returns a key whose write this read saw, and the other did not.
    fn beyond(&self, other: &Read<'_>) -> Option<&String> {
        self.seen().find(|key| other.values.get(*key).is_none_or(|value| value.is_null()))
    }

    /// Formats the read: `read k1 = 7, k2 = nil`.
    fn text(&self) -> String {
        let values = self.values.iter().map(|(key, value)| format!("{key} = {}", value_text(value)));
        format!("read {}", values.collect::<Vec<_>>().join(", "))
    }
}

impl Checker for LongFork {
    fn name(&self) -> &'static str {
        "long-fork"
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let (reads, writes) = match parts(&record.operations) {
            Ok(parts) => parts,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let count = reads.len() as u64;
        let is_telling = |read: &&Read<'_>| (1..read.values.len()).contains(&read.seen().count());
        let telling = reads.iter().filter(is_telling).count() as u64;
        // A history may consist of the reads alone.
        let has_writes = record.operations.iter().any(|operation| operation.f == "write");
        let mut violations: Vec<Violation> =
            reads.iter().filter(|_| has_writes).filter_map(|read| unwritten(read, &writes)).collect();
        let mut groups: BTreeMap<Vec<String>, Vec<Read<'_>>> = BTreeMap::new();
        for read in reads {
            groups.entry(read.values.keys().cloned().collect()).or_default().push(read);
        }
        let counts = [("groups", groups.len() as u64), ("reads", count), ("telling_reads", telling)];
        for mut reads in groups.into_values() {
            crate::sort::by_key(&mut reads, |read| (read.seen().count(), read.operation.call));
            let forks = reads.windows(2).filter_map(|pair| accuse(&pair[0], &pair[1], &writes));
            violations.extend(forks);
        }
        CheckResult::of(violations, counts, || {
            format!("no fork in {count} reads, of which {telling} saw some writes of their group and not others")
        })
        .not_judged_unless(telling > 0, "no read saw some writes of its group and not others")
    }
}

/// The reads that succeeded, and the writes that may have taken effect, by key.
type Parts<'a> = (Vec<Read<'a>>, BTreeMap<String, &'a Operation>);

/// Separates the operations into reads and writes.
///
/// # Errors
/// If an operation does not have the documented form, or if a key is written twice: a sentence that says so.
fn parts(operations: &[Operation]) -> Result<Parts<'_>, String> {
    let (mut reads, mut writes) = (Vec::new(), BTreeMap::new());
    let mut values: BTreeMap<String, &Value> = BTreeMap::new();
    let has_writes = operations.iter().any(|operation| operation.f == "write");
    for operation in operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
        let (call, f) = (operation.call, &operation.f);
        let wrong = || format!("event {call}: `{f}` is not a write of [[w key value]] or a read of [[r key nil] …]");
        let is_read = match f.as_str() {
            "read" if operation.outcome == Outcome::Info => continue,
            "read" => true,
            "write" => false,
            _ => return Err(wrong()),
        };
        let steps = steps(if is_read { &operation.output } else { &operation.input }).ok_or_else(wrong)?;
        for (key, value) in steps.iter().filter(|(_, value)| !value.is_null()) {
            if !has_writes && values.insert(key.clone(), value).is_some_and(|other| other != *value) {
                return Err(format!(
                    "event {call}: key {key} has another value than before, and may be written once only"
                ));
            }
            if !is_read && writes.insert(key.clone(), operation).is_some() {
                return Err(format!("event {call}: key {key} is written again, and may be written once only"));
            }
        }
        if is_read {
            reads.push(Read { operation, values: steps.into_iter().collect() });
        }
    }
    Ok((reads, writes))
}

/// Returns the value that the write of a key wrote.
fn written<'a>(key: &str, writes: &BTreeMap<String, &'a Operation>) -> Option<&'a Value> {
    steps(&writes.get(key)?.input)?.into_iter().find(|(written, _)| written == key).map(|(_, value)| value)
}

/// Returns a violation if a read saw a value that no operation had begun to write, or whose write failed.
fn unwritten(read: &Read<'_>, writes: &BTreeMap<String, &Operation>) -> Option<Violation> {
    let has_begun = |key: &str| writes.get(key).is_some_and(|write| Some(write.call) < read.operation.ret);
    let is_written = |key: &str, value: &Value| has_begun(key) && written(key, writes) == Some(value);
    let (key, value) = read.values.iter().find(|(key, value)| !value.is_null() && !is_written(key, value))?;
    Some(impossible_value(read.operation, (key, "register", "nil"), value, "no operation can have written that"))
}

/// Returns the keys with their values. `value` is the list of steps itself, or has the form `[key, steps]`.
fn steps<'a>(value: &'a Value) -> Option<Vec<(String, &'a Value)>> {
    let of = |value: &'a Value| -> Option<Vec<(String, &'a Value)>> { value.as_array()?.iter().map(step).collect() };
    of(value).or_else(|| of(value.as_array()?.get(1)?))
}

/// Parses a step: `["r", key, value]`.
fn step(step: &Value) -> Option<(String, &Value)> {
    match step.as_array()?.as_slice() {
        [f, key, value] if f.is_string() => Some((key.as_str().map_or_else(|| key.to_string(), str::to_owned), value)),
        _ => None,
    }
}

fn accuse(one: &Read<'_>, other: &Read<'_>, writes: &BTreeMap<String, &Operation>) -> Option<Violation> {
    let (first, second) = (one.beyond(other)?, other.beyond(one)?);
    let (mine, theirs) = (one.operation.process, other.operation.process);
    let ended = |read: &Read<'_>| time(read.operation.last_time());
    let write = |key: &String| {
        let (operation, value) = (writes.get(key)?, written(key, writes)?);
        Some(WitnessOperation::of(operation, format!("write {key} = {}", value_text(value))))
    };
    let reads = [one, other].map(|read| WitnessOperation::of(read.operation, read.text()));
    let mut operations: Vec<WitnessOperation> = [first, second].into_iter().filter_map(write).chain(reads).collect();
    crate::sort::by_number(&mut operations, |operation| operation.index);
    let summary = format!(
        "process {mine} saw `{first}` written and `{second}` not, at {}, and process {theirs} saw it the other way \
             round, at {}",
        ended(one),
        ended(other),
    );
    let explanation = vec![
        format!("Process {mine} {}: so `{first}` was written before `{second}`.", one.text()),
        format!("Process {theirs} {}: so `{second}` was written before `{first}`.", other.text()),
        "Each key is written once at most, so that no later write can explain it.".to_owned(),
    ];
    let violation = Violation::shown(
        Property::LongFork.name(),
        (&format!("{first}, {second}"), "nil"),
        summary,
        explanation,
        operations,
    );
    Some(Violation { time: one.operation.end_time.max(other.operation.end_time), ..violation })
}
