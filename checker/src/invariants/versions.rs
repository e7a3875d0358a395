//! The versions of a register, and their order as far as it is certain.
//!
//! A version is the value that one write gave the register. It was created at one moment, for which bounds are known:
//! - If values *grow* (the sums of a counter, which every addition returns), the value itself serves as the moment.
//! - If values are *unique*, the write took effect after it was called, and before it returned or its value was first
//!   seen.
//!
//! A version is older than another one if its moment is certainly earlier. The initial value is older than all others.

use crate::history::{ONLY_KEY, Operation, Outcome};
use crate::{
    Violation,
    impossible::impossible_value,
    keyed::{answer, by_key},
    values::{other_form, value_text, with_form},
};
use rustc_hash::FxHashMap;
use serde_json::Value;
use std::collections::BTreeMap;

/// The function that adds to a counter and returns the sum.
pub const ADD: &str = "add-and-get";

/// When a version was created, as positions of events or as sums.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Version {
    pub earliest: u64,
    pub latest: u64,
}

impl Version {
    /// The initial value of a register.
    const FIRST: Version = Version { earliest: 0, latest: 0 };

    /// Returns whether this version is certainly older than `other`.
    pub fn is_before(self, other: Version) -> bool {
        self.latest < other.earliest
    }
}

/// How an operation accessed a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    Read,
    Write,
}

/// An operation that is known to have read or written a version.
#[derive(Clone, Copy, Debug)]
pub struct Seen<'a> {
    pub operation: &'a Operation,
    pub access: Access,
    pub value: &'a Value,
    pub version: Version,
}

impl Seen<'_> {
    /// Formats the access: `read 7`, `wrote 7`.
    pub fn text(&self) -> String {
        let value = value_text(self.value);
        match self.access {
            Access::Read => format!("read {value}"),
            Access::Write => format!("wrote {value}"),
        }
    }
}

/// Returns the accesses to each key by operations of known outcome, in order of invocation. Every register initially
/// holds `initial`.
///
/// # Errors
/// If an operation is not one of a register or counter with a key, if a value was written twice, or if a value was read
/// that no operation can have written: a sentence that says so.
pub fn of<'a>(operations: &'a [Operation], initial: &Value) -> Result<BTreeMap<String, Vec<Seen<'a>>>, String> {
    let keys = keys(operations)?;
    // This is determined from all keys, because a key that was only read does not show whether it is a counter.
    let grows = operations.iter().any(|operation| operation.f == ADD);
    let has_only_reads = operations.iter().all(|operation| operation.f == "read");
    let versions = keys.into_iter().map(|(key, operations)| match of_key(&operations, initial, grows) {
        Ok(seen) => Ok((key, seen)),
        Err(_) if has_only_reads => {
            Err("the history has only reads, which do not show the first value of a key".to_owned())
        }
        Err(reason) if key == ONLY_KEY => Err(reason),
        Err(reason) => Err(format!("key {key}: {reason}")),
    });
    versions.collect()
}

fn keys(operations: &[Operation]) -> Result<BTreeMap<String, Vec<&Operation>>, String> {
    by_key(operations, &["read", "write", "cas", ADD], "an operation of a register (read, write, cas, add-and-get)")
}

/// Returns a violation for each operation that saw a value which is no version of its key.
pub fn unwritten(operations: &[Operation], initial: &Value) -> Vec<Violation> {
    let grows = operations.iter().any(|operation| operation.f == ADD);
    // Reads alone do not show whether the keys are counters or registers.
    let keys = keys(operations).ok().filter(|_| operations.iter().any(|operation| operation.f != "read"));
    let (mut violations, first) = (Vec::new(), value_text(initial));
    for (key, operations) in keys.unwrap_or_default() {
        let is_version: Box<dyn Fn(&Value) -> bool> = if grows {
            let Some(most) = greatest_sum(&operations, initial) else { continue };
            Box::new(move |sum| sum == initial || sum.as_u64().is_some_and(|sum| sum <= most))
        } else {
            let Ok(table) = Table::of(&operations, initial) else { continue };
            Box::new(move |value| value == initial || table.0.contains_key(value))
        };
        let (noun, because) = match grows {
            true => ("counter", "the additions cannot add up to that"),
            false => ("register", "no operation can have written that"),
        };
        for operation in operations.iter().filter(|operation| answer(operation).is_ok()) {
            let value = known(operation).map(|(_, value)| value).filter(|value| !is_version(value));
            violations.extend(value.map(|value| impossible_value(operation, (&key, noun, &first), value, because)));
        }
    }
    violations
}

/// Returns the sum that a counter has if all additions take effect, or `None` if it does not only grow.
fn greatest_sum(operations: &[&Operation], initial: &Value) -> Option<u64> {
    let first = if initial.is_null() { 0 } else { initial.as_u64()? };
    let mut changes = operations.iter().filter(|operation| operation.f != "read" && operation.outcome != Outcome::Fail);
    changes.try_fold(first, |sum, change| sum.checked_add(change.input[1].as_u64().filter(|_| change.f == ADD)?))
}

fn of_key<'a>(operations: &[&'a Operation], initial: &Value, grows: bool) -> Result<Vec<Seen<'a>>, String> {
    let table = if grows { Table::default() } else { Table::of(operations, initial)? };
    // A counter to which nothing was added may have no value.
    let absent = |value: &Value| (value.is_null() && initial.is_null()).then_some(0);
    let mut seen = Vec::new();
    for operation in operations {
        let Some((access, value)) = known(operation) else { continue };
        let version = match grows {
            true => value.as_u64().or_else(|| absent(value)).map(sum),
            false if value == initial => Some(Version::FIRST),
            false => table.0.get(value).copied(),
        };
        let Some(version) = version else {
            let (call, f) = (operation.call, &operation.f);
            let other = other_form(value).filter(|other| table.0.contains_key(other));
            return Err(match other {
                None => format!("event {call}: `{f}` saw {}, which no operation has written", value_text(value)),
                Some(other) => {
                    format!("event {call}: `{f}` saw {}, and {} was written", with_form(value), with_form(&other))
                }
            });
        };
        seen.push(Seen { operation, access, value, version });
    }
    Ok(seen)
}

fn sum(sum: u64) -> Version {
    Version { earliest: sum, latest: sum }
}

/// Returns the value that an operation is known to have read or written.
fn known(operation: &Operation) -> Option<(Access, &Value)> {
    let (input, output) = (&operation.input[1], &operation.output[1]);
    match (operation.f.as_str(), operation.outcome) {
        ("read", Outcome::Ok) => Some((Access::Read, output)),
        ("cas", Outcome::Fail) => Some((Access::Read, operation.found.as_ref()?)),
        ("write", Outcome::Ok) => Some((Access::Write, input)),
        ("cas", Outcome::Ok) => Some((Access::Write, &input[1])),
        (ADD, Outcome::Ok) => Some((Access::Write, &output[1])),
        _ => None,
    }
}

/// The versions by their values, which are unique.
#[derive(Default)]
struct Table<'a>(FxHashMap<&'a Value, Version>);

impl<'a> Table<'a> {
    fn of(operations: &[&'a Operation], initial: &Value) -> Result<Table<'a>, String> {
        let mut versions = FxHashMap::default();
        for operation in operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
            let value = match operation.f.as_str() {
                "write" => &operation.input[1],
                "cas" => &operation.input[1][1],
                _ => continue,
            };
            // Positions are counted from 1, so that the initial value is older than all others.
            let version =
                Version { earliest: operation.call + 1, latest: operation.ret.map_or(u64::MAX, |ret| ret + 1) };
            if value == initial || versions.insert(value, version).is_some() {
                let (call, value) = (operation.call, value_text(value));
                return Err(format!(
                    "event {call}: {value} is written, which was there before: each value has to be new"
                ));
            }
        }
        for operation in operations {
            if let (Some((Access::Read, value)), Some(ret)) = (known(operation), operation.ret)
                && let Some(version) = versions.get_mut(value)
            {
                version.latest = version.latest.min(ret + 1);
            }
        }
        Ok(Table(versions))
    }
}
