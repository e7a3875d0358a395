//! Finds out from the history whether a violation is a missing write, and when the write was there and when not.

use super::{
    answer::Answer,
    data::{Item, Kind, is_about, is_same, may_delete, seen, seen_at, times, writers, written},
    records::Records,
};
use crate::text::plain;
use serde_json::Value;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};
use whitewater_model::{
    checker::{Violation, WitnessOperation},
    history::{Operation, Outcome},
};

/// The greatest number of operations of a witness that are examined. Each takes a pass over the history.
const CANDIDATES_MAX: usize = 8;

/// Something that a client was told of, and that a later answer lacks.
pub struct Missing<'a> {
    /// The write, or a read that returned what it wrote.
    pub known: Answer<'a>,
    /// The first answer without it. A queue that never returns an element has none.
    pub missed: Option<Answer<'a>>,
    /// The last time before that at which it was there. If each node answers from its own data, only the reader counts.
    pub last_seen: u64,
    /// The first later read that has it.
    pub again: Option<Answer<'a>>,
    /// The value or the element, if it is known.
    pub value: Option<&'a Value>,
}

/// The state of an item in an answer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum View {
    Shows,
    /// It has a value that was written later.
    Newer,
    Lacks,
    Nothing,
}

/// An item, with what is needed to tell whether an answer has it.
struct Subject<'a> {
    item: Item<'a>,
    writer: Option<&'a Operation>,
    /// For a register, the operations that may have written each value.
    values: BTreeMap<String, Vec<&'a Operation>>,
    operations: &'a [Operation],
}

/// Returns the missing write, if `last` lacks what another operation of the witness had told of before it began.
pub fn find<'a>(
    records: &Records<'a>,
    violation: &Violation,
    operations: &'a [WitnessOperation],
    last: &'a WitnessOperation,
) -> Option<Missing<'a>> {
    let is_ok = |operation: &WitnessOperation| operation.outcome == Outcome::Ok.name();
    let is_before = |known: &&WitnessOperation| is_ok(known) && known.end.is_some_and(|end| end < last.start);
    let mut earlier = Vec::from_iter(operations.iter().filter(is_before));
    earlier.sort_by_key(|known| (records.operation(known).is_some_and(Operation::only_reads), Reverse(known.end)));
    let read = records.operation(last);
    if read.is_some_and(|read| read.f == "take") {
        // A queue may have lost a job, or only skipped it, and no answer shows when.
        return None;
    }
    let mut unjudged = None;
    for known in earlier.into_iter().take(CANDIDATES_MAX) {
        let mut is_shown = false;
        if let Some(read) = read {
            let mut subjects = Subject::all(records, known, read);
            subjects.sort_by_key(|subject| !is_about(violation, subject.item.key));
            if let Some(subject) = subjects.iter().find(|subject| subject.view(read) == View::Lacks) {
                return subject.follow(records, violation, known, last);
            }
            is_shown = subjects.iter().any(|subject| subject.view(read) == View::Shows);
        }
        if !is_shown {
            unjudged = unjudged.or(Some(known));
        }
    }
    if !violation.is_loss() {
        return None;
    }
    // The checker has found a loss in data that is not read here, such as the messages of a queue or a log.
    let is_enqueue = |known: &WitnessOperation| {
        is_ok(known) && records.operation(known).is_some_and(|operation| operation.f == "enqueue")
    };
    let (known, missed) = if operations.iter().all(is_enqueue) {
        (operations.iter().min_by_key(|known| known.end)?, None)
    } else {
        (unjudged?, Answer::of(records, last))
    };
    let known = Answer::of(records, known)?;
    Some(Missing { last_seen: known.end, known, missed, again: None, value: None })
}

/// Returns the items that an earlier operation saw at the keys of a read. Of a collection, it is one that the read lacks.
fn seen_before<'a>(operation: &'a Operation, read: &Operation) -> Vec<Item<'a>> {
    let mut items = Vec::new();
    for (key, value) in seen(operation) {
        let Some(later) = seen_at(read, key) else { continue };
        match value.as_array() {
            Some(elements) => {
                let kept: BTreeSet<String> = later.as_array().into_iter().flatten().map(plain).collect();
                let element = elements.iter().find(|element| !kept.contains(&plain(element))).or(elements.first());
                items.extend(element.map(|value| Item { key, value, kind: Kind::Element }));
            }
            None if !value.is_null() => items.push(Item { key, value, kind: Kind::Value }),
            None => {}
        }
    }
    items
}

/// Returns the operations that may have written each value of a register.
fn values_of<'a>(operations: &'a [Operation], key: &Value) -> BTreeMap<String, Vec<&'a Operation>> {
    let mut values = BTreeMap::<_, Vec<_>>::new();
    for writer in operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
        for item in written(writer).iter().filter(|item| item.key == key) {
            values.entry(plain(item.value)).or_default().push(writer);
        }
    }
    values
}

impl<'a> Subject<'a> {
    /// Returns what `known` wrote, or else saw, at the keys that `read` saw.
    fn all(records: &Records<'a>, known: &WitnessOperation, read: &Operation) -> Vec<Subject<'a>> {
        let Some(operation) = records.operation(known) else { return Vec::new() };
        let operations = records.operations;
        let is_writer = !written(operation).is_empty();
        let items = if is_writer { written(operation) } else { seen_before(operation, read) };
        let subtracts = |other: &Operation| other.f == "add-and-get" && other.input[1].as_i64() < Some(0);
        let mut subjects = Vec::new();
        for item in items {
            let is_visible = match item.kind {
                // A count that may fall does not show what it lacks.
                Kind::Count => !operations.iter().any(subtracts),
                Kind::Element | Kind::Value => seen_at(read, item.key).is_some(),
            };
            // An answer may rightly lack an item that a client has deleted.
            if !is_visible || operations.iter().any(|other| may_delete(other, &item)) {
                continue;
            }
            let writer = if is_writer {
                Some(operation)
            } else if let [only] = writers(operations, item.key, item.value)[..] {
                Some(only)
            } else {
                None
            };
            let values = if item.kind == Kind::Value { values_of(operations, item.key) } else { BTreeMap::new() };
            subjects.push(Subject { item, writer, values, operations });
        }
        subjects
    }

    fn view(&self, operation: &Operation) -> View {
        let Item { key, value, kind } = self.item;
        let has = |has: bool| if has { View::Shows } else { View::Lacks };
        let counted =
            |count: Option<i64>| count.zip(value.as_i64()).map_or(View::Nothing, |(count, least)| has(count >= least));
        match (kind, seen_at(operation, key)) {
            (Kind::Count, None) if operation.f == "add-and-get" && operation.output[0] == *key => {
                let sum = if operation.outcome == Outcome::Ok { operation.output[1].as_i64() } else { None };
                counted(sum.zip(operation.input[1].as_i64()).and_then(|(sum, delta)| sum.checked_sub(delta)))
            }
            (_, None) => View::Nothing,
            (_, Some(Value::Null)) => View::Lacks,
            (Kind::Count, Some(count)) => counted(count.as_i64()),
            (Kind::Element, Some(all)) if all.is_array() => has(times(all, value) > 0),
            (Kind::Element, Some(_)) => View::Nothing,
            (Kind::Value, Some(other)) if is_same(other, value) => View::Shows,
            (Kind::Value, Some(other)) => self.compare(other, operation).unwrap_or(View::Nothing),
        }
    }

    /// Tells whether the other value that a read returned is older or newer than the item.
    fn compare(&self, other: &Value, read: &Operation) -> Option<View> {
        let writer = self.writer?;
        let mut others = self.values.get(&plain(other))?.clone();
        others.retain(|other| Some(other.call_time) <= read.end_time);
        let precedes = |one: &Operation, other: &Operation| {
            one.outcome == Outcome::Ok && one.end_time.is_some_and(|end| end < other.call_time)
        };
        let saw = |reader: &Operation| seen_at(reader, self.item.key).is_some_and(|seen| is_same(seen, other));
        let was_seen = || saw(writer) || self.operations.iter().any(|reader| precedes(reader, writer) && saw(reader));
        match others[..] {
            [] => None,
            _ if others.iter().all(|other| precedes(other, writer)) => Some(View::Lacks),
            _ if others.iter().all(|other| precedes(writer, other)) => Some(View::Newer),
            [_] if was_seen() => Some(View::Lacks),
            _ => None,
        }
    }

    /// Follows the item through the history, around the read of the witness that lacks it.
    fn follow(
        &self,
        records: &Records<'a>,
        violation: &Violation,
        known: &'a WitnessOperation,
        last: &'a WitnessOperation,
    ) -> Option<Missing<'a>> {
        let (known, mut missed) = (Answer::of(records, known)?, Answer::of(records, last)?);
        let without = format!("read without {}", plain(self.item.value));
        if self.item.kind == Kind::Element && records.operation(last).is_some_and(|read| read.f == "read") {
            missed.text.clone_from(&without);
        }
        let later = self.operations.iter().filter(|read| read.end_time.is_some_and(|end| end >= known.start));
        let views = later.map(|read| (read, self.view(read))).filter(|(_, view)| *view != View::Nothing);
        let views = Vec::from_iter(views);
        let before = &views[..views.partition_point(|(read, _)| read.call_time < last.start)];

        // Where each node answers from its own data, the reads at other nodes do not show what the reader had.
        let reader = missed.node;
        let counts =
            |read: &'a Operation| records.needs_majority || reader.is_none() || records.node_of(read) == reader;
        let mut last_seen = known.end;
        let mut holders = BTreeSet::from_iter(known.node);
        for (read, view) in
            before.iter().filter(|(read, view)| *view != View::Lacks && read.end_time < Some(last.start))
        {
            if counts(read) {
                last_seen = last_seen.max(read.call_time);
            }
            if *view == View::Shows {
                holders.extend(records.node_of(read));
            }
        }

        // A final read shows a loss long after it happened. A replica that has never had the item may only lag.
        let should_have_it = |read: &'a Operation| match records.node_of(read) {
            Some(node) => {
                holders.contains(node) || records.leader(read.call_time).is_some_and(|(leader, _)| leader == node)
            }
            None => true,
        };
        let mut lacking = before.iter().filter(|(read, view)| *view == View::Lacks && read.call_time > last_seen);
        if violation.is_loss()
            && let Some((first, _)) = lacking.find(|(read, _)| counts(read) && should_have_it(read))
        {
            missed = Answer::of_history(records, first, without)?;
        }

        // Another write of a register may have had the same value, and a count may have grown since.
        let is_unique = self.item.kind == Kind::Element || (self.item.kind == Kind::Value && self.writers().len() == 1);
        let again = match views.iter().find(|(read, view)| *view == View::Shows && read.call_time > missed.end) {
            Some((read, _)) if is_unique => Answer::of_history(records, read, String::new()),
            _ => None,
        };
        Some(Missing { known, missed: Some(missed), last_seen, again, value: Some(self.item.value) })
    }

    fn writers(&self) -> Vec<&'a Operation> {
        writers(self.operations, self.item.key, self.item.value)
    }
}
