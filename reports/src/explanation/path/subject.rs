//! Chooses the writes to follow for a violation, and the bytes by which each is recognised.

use crate::{
    explanation::{
        Records,
        answer::Answer,
        data::{seen, written},
        missing,
    },
    operation::Sentence,
    text::clip,
};
use serde_json::Value;
use std::cmp::Reverse;
use whitewater_engine::runner::start_of_long_value;
use whitewater_explain::timeline::Marks;
use whitewater_model::{
    checker::{Violation, Witness, WitnessOperation},
    history::{Operation, Outcome},
};

/// Each mark makes it likelier that the replay differs from the run.
const VALUES_MAX: usize = 2;
/// A wrong sum does not tell which addition is to blame, so the last ones before it are all followed.
const ADDITIONS_MAX: usize = 12;
/// Each value that might be followed takes a pass over the history.
const CANDIDATES_MAX: usize = 256;
const TITLE_LETTERS: usize = 60;

/// A write, or a string of the user.
pub(super) struct Subject<'a> {
    pub title: String,
    pub operation: Option<&'a Operation>,
    /// The first one is text.
    pub forms: Vec<Vec<u8>>,
    pub is_marked: bool,
}

/// The operations of a violation.
#[derive(Default)]
pub(super) struct Case<'a> {
    pub witness: &'a [WitnessOperation],
    /// The answer that shows the violation. If that is a missing write, it is the first answer without it.
    pub answer: Option<Answer<'a>>,
    pub is_missing: bool,
    /// The writes with their values, the most important first. An addition has no value of its own.
    pub writes: Vec<(&'a Operation, Option<u64>)>,
}

impl<'a> Subject<'a> {
    pub fn of_string(string: &str) -> Subject<'a> {
        let title = clip(&whitewater_explain::timeline::excerpt(string.as_bytes()), TITLE_LETTERS);
        Subject { title, operation: None, forms: vec![string.into()], is_marked: false }
    }
}

impl<'a> Case<'a> {
    pub fn of(records: &Records<'a>, violation: &'a Violation) -> Option<Case<'a>> {
        let Witness::Operations { operations: witness, .. } = &violation.witness else { return None };
        let last = witness.iter().max_by_key(|told| (told.end.is_some() && told.end == violation.time, told.end))?;
        let missing = missing::find(records, violation, witness, last);
        let known = missing.as_ref().map(|missing| missing.known.start);
        let mut operations = Vec::from_iter(witness.iter().filter_map(|told| records.operation(told)));
        // If a proof begins with an update, its operations on other keys only show that the system has gone on.
        if let Some(first) = operations.iter().min_by_key(|operation| operation.last_time()).copied()
            && !first.only_reads()
            && !witness.iter().any(WitnessOperation::is_transaction)
        {
            operations.retain(|operation| shares_key(first, operation));
        }
        operations.sort_by_key(|other| (Some(other.call_time) != known, !is_write(other), Reverse(other.last_time())));

        let mut writes = additions(records, &operations);
        if writes.is_empty() {
            let lacking = missing.as_ref().and_then(|missing| missing.value?.as_u64());
            writes = with_values(records, &operations, lacking);
        }
        let is_missing = missing.is_some();
        let answer = missing.map_or_else(|| Answer::of(records, last), |missing| missing.missed);
        Some(Case { witness, answer, is_missing, writes })
    }

    /// Gives the first `count` writes their marks. Long values need none.
    pub fn subjects(&self, history: &[Operation], value_bytes: Option<u64>, count: usize) -> (Vec<Subject<'a>>, Marks) {
        let mut marks = Marks::default();
        let subject = |&(operation, value): &(&'a Operation, Option<u64>)| Subject {
            title: clip(&request(operation), TITLE_LETTERS),
            operation: Some(operation),
            forms: match (value, value_bytes) {
                (Some(value), Some(most)) => vec![start_of_long_value(value, most).into()],
                (Some(value), None) => Marks::forms(marks.add_value(value)),
                (None, _) => Marks::forms(marks.add_addition(operation, history)),
            },
            is_marked: value_bytes.is_none(),
        };
        (self.writes.iter().take(count).map(subject).collect(), marks)
    }
}

/// Returns the text of an operation without its result.
fn request(operation: &Operation) -> String {
    Sentence::new(&Operation { outcome: Outcome::Info, found: None, ..operation.clone() }).to_string()
}

/// Returns the first writes whose values these operations have carried. `lacking` is a value of the first one.
fn with_values<'a>(
    records: &Records<'a>,
    operations: &[&'a Operation],
    lacking: Option<u64>,
) -> Vec<(&'a Operation, Option<u64>)> {
    let mut candidates = Vec::from_iter(operations.first().copied().zip(lacking));
    // An answer with many items, such as that of a watch, has mostly right ones.
    for operation in operations.iter().filter(|operation| !is_batch(operation)) {
        candidates.extend(values(operation).into_iter().map(|value| (*operation, value)));
    }
    let mut writes = Vec::new();
    for (carrier, value) in candidates.into_iter().take(CANDIDATES_MAX) {
        if writes.len() < VALUES_MAX && writes.iter().all(|(_, known)| *known != Some(value)) {
            writes.extend(writer(records, carrier, value).map(|writer| (writer, Some(value))));
        }
    }
    writes
}

/// An operation without a key shares one with all.
fn shares_key(operation: &Operation, other: &Operation) -> bool {
    let keys = Sentence::new(operation).keys;
    keys.is_empty() || Sentence::new(other).keys.iter().any(|key| keys.contains(key))
}

fn is_batch(operation: &Operation) -> bool {
    !is_write(operation)
        && seen(operation).is_empty()
        && operation.output.as_array().is_some_and(|parts| parts.iter().any(Value::is_array))
}

fn is_write(operation: &Operation) -> bool {
    operation.outcome != Outcome::Fail && !sent(operation).is_empty()
}

/// Returns the values that an operation brings into the system.
fn sent(operation: &Operation) -> Vec<u64> {
    match written(operation)[..] {
        [] => Marks::values_in(&operation.f, &operation.input),
        ref items => items.iter().filter_map(|item| item.value.as_u64()).collect(),
    }
}

/// Returns the values of an operation that may bear on a violation. Of a collection, these are the repeated elements.
fn values(operation: &Operation) -> Vec<u64> {
    let mut values = if is_write(operation) { sent(operation) } else { Vec::new() };
    let seen = seen(operation);
    for (_, value) in &seen {
        let mut elements = Vec::from_iter(value.as_array().into_iter().flatten().filter_map(Value::as_u64));
        elements.sort_unstable();
        values.extend(elements.windows(2).filter(|pair| pair[0] == pair[1]).map(|pair| pair[0]).chain(value.as_u64()));
    }
    if seen.is_empty() && operation.outcome == Outcome::Ok {
        values.extend(Marks::values_in(&operation.f, &operation.output));
    }
    values
}

/// Returns the first operation that has sent a value which another one has carried.
fn writer<'a>(records: &Records<'a>, carrier: &Operation, value: u64) -> Option<&'a Operation> {
    let writers = records.operations.iter().filter(|other| sent(other).contains(&value) && shares_key(carrier, other));
    writers.min_by_key(|writer| writer.outcome == Outcome::Fail)
}

/// Returns the additions to the counter of a witness, if it has one.
fn additions<'a>(records: &Records<'a>, witness: &[&'a Operation]) -> Vec<(&'a Operation, Option<u64>)> {
    let Some(first) = witness.first() else { return Vec::new() };
    let end = witness.iter().map(|operation| operation.last_time()).fold(0, u64::max);
    let earlier = records.operations.iter().take_while(|operation| operation.call_time <= end);
    let is_possible = |addition: &&Operation| {
        Marks::is_addition(addition) && addition.input[0] == first.input[0] && addition.outcome != Outcome::Fail
    };
    let mut all = Vec::from_iter(earlier.filter(is_possible));
    all.sort_by_key(|addition| (addition.call != first.call, Reverse(addition.last_time())));
    // If only one can be followed, it should be one that has counted.
    if let Some(acknowledged) = all.iter().position(|addition| addition.outcome == Outcome::Ok) {
        all[..=acknowledged].rotate_right(1);
    }
    all.into_iter().take(ADDITIONS_MAX).map(|addition| (addition, None)).collect()
}
