//! Lists what an operation reads and writes, for the rules that hold for several kinds of data.

use crate::{
    history::{Operation, Outcome},
    keyed::keyed,
};
use serde_json::Value;

/// A read or a write of one key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Access<'a> {
    pub kind: Kind,
    pub key: &'a Value,
    pub value: &'a Value,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Read,
    /// Replaces the value.
    Write,
    /// Adds to a list, a set, a queue or a counter.
    Add,
}

/// Returns the accesses of an operation in their order. One that failed has none, and one with an unknown outcome has no
/// reads.
pub(crate) fn accesses(operation: &Operation) -> Vec<Access<'_>> {
    let value: &Value = match operation.outcome {
        Outcome::Fail => return Vec::new(),
        Outcome::Ok if ["read", "txn", "dequeue"].contains(&operation.f.as_str()) => &operation.output,
        _ => &operation.input,
    };
    let mut all: Vec<Access<'_>> = if has_steps(operation) {
        let mut all = Vec::new();
        for part in value.as_array().into_iter().flatten() {
            match step(part) {
                Some(access) => all.push(access),
                None => all.extend(selected(part)),
            }
        }
        all
    } else {
        let Some((key, value)) = keyed(value) else { return Vec::new() };
        let access = |kind, value| Access { kind, key, value };
        match operation.f.as_str() {
            "read" | "dequeue" => vec![access(Kind::Read, value)],
            "write" => vec![access(Kind::Write, value)],
            "cas" => vec![access(Kind::Read, &value[0]), access(Kind::Write, &value[1])],
            "add" | "add-and-get" | "enqueue" => vec![access(Kind::Add, value)],
            _ => Vec::new(),
        }
    };
    all.retain(|access| access.kind != Kind::Read || operation.outcome == Outcome::Ok);
    all
}

/// Returns whether the value of an operation is a list of steps such as `["r", key, value]`.
pub(crate) fn has_steps(operation: &Operation) -> bool {
    step(&operation.input[0]).is_some() || is_on_rows(&operation.input[0])
}

/// Returns whether a step is a `select`, an `exists` or a `delete`.
pub(crate) fn is_on_rows(step: &Value) -> bool {
    matches!(step[0].as_str(), Some("select" | "exists" | "delete"))
}

/// Returns the keys of the rows that a transaction has removed, or may have removed if its outcome is unknown.
pub(crate) fn deletions(operation: &Operation) -> impl Iterator<Item = &Value> {
    let steps = match operation.outcome {
        Outcome::Ok => operation.output.as_array(),
        Outcome::Info => operation.input.as_array(),
        Outcome::Fail => None,
    };
    let may_remove = |step: &&Value| step[0] == "delete" && (operation.outcome == Outcome::Info || step[2] == true);
    steps.map_or(&[][..], Vec::as_slice).iter().filter(may_remove).map(|step| &step[1])
}

/// Returns a read for each row that a `select` returned.
pub(crate) fn selected(step: &Value) -> impl Iterator<Item = Access<'_>> {
    let keys = step[1]["keys"].as_array().into_iter().flatten();
    keys.filter_map(|key| Some(Access { kind: Kind::Read, key, value: step[2].get(key_text(key))? }))
}

fn step(step: &Value) -> Option<Access<'_>> {
    let kind = match step[0].as_str()? {
        "r" => Kind::Read,
        "w" => Kind::Write,
        "append" => Kind::Add,
        _ => return None,
    };
    Some(Access { kind, key: step.get(1)?, value: step.get(2)? })
}

/// Returns a key without quotes.
pub(crate) fn key_text(key: &Value) -> String {
    key.as_str().map_or_else(|| key.to_string(), str::to_owned)
}
