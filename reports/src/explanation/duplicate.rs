//! Finds an element that was added once and that a read returned twice.

use super::{
    answer::Answer,
    data::{is_about, is_final, seen, seen_at, times, writers},
    records::Records,
};
use crate::text::plain;
use serde_json::Value;
use std::collections::BTreeSet;
use whitewater_model::{
    checker::{Violation, WitnessOperation, objects::WrongAnswer},
    history::Operation,
};

pub struct Duplicate<'a> {
    /// The first read with the element twice.
    pub read: Answer<'a>,
    pub element: String,
    pub add: &'a Operation,
    /// The last time at which the node of the read is known to have had it at most once.
    pub right_until: u64,
}

/// `lacks_something` says whether the read `last` also lacks a write of the witness.
pub fn find<'a>(
    records: &Records<'a>,
    violation: &Violation,
    last: &'a WitnessOperation,
    lacks_something: bool,
) -> Option<Duplicate<'a>> {
    let is_about_loss = match WrongAnswer::marked_in(violation) {
        Some(class) => matches!(class, WrongAnswer::Lost | WrongAnswer::Stale | WrongAnswer::Missed),
        None => lacks_something,
    };
    if is_about_loss || is_final(violation) {
        return None;
    }
    let mut seen = seen(records.operation(last)?);
    seen.sort_by_key(|(key, _)| !is_about(violation, key));
    let (key, element) = seen.into_iter().find_map(|(key, all)| Some((key, first_repeated(all)?)))?;
    let [add] = writers(records.operations, key, element)[..] else { return None };
    let count = |read: &Operation| seen_at(read, key).map_or(0, |all| times(all, element));
    let first = records.operations.iter().filter(|read| count(read) > 1).min_by_key(|read| read.end_time)?;
    let element = plain(element);
    let read = Answer::of_history(records, first, format!("read with {element} twice"))?;
    // Another node may have had the right data all the time.
    let is_right = |other: &&'a Operation| {
        count(other) == 1 && other.end_time < Some(read.start) && records.node_of(other) == read.node
    };
    let right_until = records.operations.iter().rfind(is_right).unwrap_or(add).call_time;
    Some(Duplicate { read, element, add, right_until })
}

fn first_repeated(collection: &Value) -> Option<&Value> {
    let mut met = BTreeSet::new();
    collection.as_array()?.iter().find(|element| !met.insert(plain(element)))
}
