//! The values that an operation of the history wrote and saw.

use crate::text::plain;
use serde_json::Value;
use whitewater_model::{
    checker::{Violation, property::Property},
    history::{Operation, Outcome},
};

/// How a read shows what was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// As one element of a set or a list.
    Element,
    /// As the value of a register, until another write replaces it.
    Value,
    /// As a count that is at least as great.
    Count,
}

/// Something that was written to a key.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Item<'a> {
    pub key: &'a Value,
    pub value: &'a Value,
    pub kind: Kind,
}

/// Returns the steps `[function, key, value]` of a transaction.
fn steps(value: &Value) -> Option<&[Value]> {
    let steps = value.as_array()?;
    steps.iter().all(|step| step[0].is_string()).then_some(steps)
}

/// Returns what an operation writes if it takes effect.
pub fn written(operation: &Operation) -> Vec<Item<'_>> {
    if let Some(steps) = steps(&operation.input) {
        let is_replaced = |at: usize| steps[at + 1..].iter().any(|later| later[0] == "w" && later[1] == steps[at][1]);
        let kind = |at: usize| match steps[at][0].as_str()? {
            "append" => Some(Kind::Element),
            "w" if !is_replaced(at) => Some(Kind::Value),
            _ => None,
        };
        let items = steps.iter().enumerate();
        return items.filter_map(|(at, step)| Some(Item { key: &step[1], value: &step[2], kind: kind(at)? })).collect();
    }
    let (key, argument) = (&operation.input[0], &operation.input[1]);
    let (value, kind) = match operation.f.as_str() {
        "write" => (argument, Kind::Value),
        "cas" => (&argument[1], Kind::Value),
        "add" | "append" | "broadcast" => (argument, Kind::Element),
        "add-and-get" => (&operation.output[1], Kind::Count),
        _ => return Vec::new(),
    };
    if value.is_null() { Vec::new() } else { vec![Item { key, value, kind }] }
}

pub fn may_delete(Operation { f, input, outcome, .. }: &Operation, item: &Item<'_>) -> bool {
    let is_deletion = f == "delete" || (f == "remove" && is_same(&input[1], item.value));
    let deletes_row = steps(input).into_iter().flatten().any(|step| step[0] == "delete" && step[1] == *item.key);
    (deletes_row || (is_deletion && input[0] == *item.key)) && *outcome != Outcome::Fail
}

/// Returns each key that an operation saw, with its value. A transaction sees a register only before it writes it.
pub fn seen(operation: &Operation) -> Vec<(&Value, &Value)> {
    let key = &operation.input[0];
    if operation.outcome != Outcome::Ok {
        return operation.found.iter().map(|found| (key, &**found)).collect();
    }
    if let Some(steps) = steps(&operation.output) {
        let is_own = |at: usize| steps[..at].iter().any(|earlier| earlier[0] == "w" && earlier[1] == steps[at][1]);
        let reads = steps.iter().enumerate().filter(|(at, step)| step[0] == "r" && !is_own(*at));
        return reads.map(|(_, step)| (&step[1], &step[2])).chain(steps.iter().flat_map(selected)).collect();
    }
    match operation.f.as_str() {
        "read" if operation.output.is_array() => vec![(&operation.output[0], &operation.output[1])],
        "cas" => vec![(key, &operation.input[1][0])],
        _ => Vec::new(),
    }
}

/// Returns each row that a `select` returned, with its key.
fn selected(step: &Value) -> impl Iterator<Item = (&Value, &Value)> {
    step[1]["keys"].as_array().into_iter().flatten().filter_map(|key| Some((key, step[2].get(key.as_str()?)?)))
}

/// Returns the value that an operation saw for a key.
pub fn seen_at<'a>(operation: &'a Operation, key: &Value) -> Option<&'a Value> {
    seen(operation).into_iter().find(|(known, _)| *known == key).map(|(_, value)| value)
}

/// Returns whether two values are equal. A number that a client returns as a text is not missing.
pub fn is_same(one: &Value, other: &Value) -> bool {
    one == other || (one.is_string() != other.is_string() && plain(one) == plain(other))
}

/// Returns how often an element is in a set or a list.
pub fn times(collection: &Value, element: &Value) -> usize {
    collection.as_array().map_or(0, |all| all.iter().filter(|other| is_same(other, element)).count())
}

/// Returns the operations that may have written this value to a key.
pub fn writers<'a>(operations: &'a [Operation], key: &Value, value: &Value) -> Vec<&'a Operation> {
    let writes =
        |operation: &Operation| written(operation).iter().any(|item| item.key == key && is_same(item.value, value));
    operations.iter().filter(|operation| operation.outcome != Outcome::Fail && writes(operation)).collect()
}

/// Returns whether a violation is about this key.
pub fn is_about(violation: &Violation, key: &Value) -> bool {
    violation.witness.keys().any(|own| own == plain(key))
}

/// Returns whether a violation says that the final reads lack something.
pub fn is_final(violation: &Violation) -> bool {
    violation.is_loss() || violation.is_of(Property::UndeliveredElement) || violation.is_of(Property::UndeliveredChange)
}
