//! Finds out from the history whether a violation is a missing write, and when the write was there and when not.

use super::{
    data::{
        Item, Kind, is_about, is_final, is_same, may_delete, named_in, names, seen, seen_at, times, writers, written,
    },
    records::Records,
    sign::Answer,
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
    /// The nodes that had returned it by then.
    pub holders: BTreeSet<&'a str>,
    pub fate: Fate,
    /// The value or the element, if it is known.
    pub value: Option<&'a Value>,
}

/// The later state of a missing write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// A read showed it again at this time, so the answer without it was only old.
    Back(u64),
    /// No later read shows it.
    Lost,
    /// The last read, at this time, lacks it too.
    Gone(u64),
    /// The history does not tell, for example because the register was written again.
    Unknown,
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
    let is_update = |it: &WitnessOperation| records.operation(it).is_none_or(|known| !known.only_reads());
    let is_before = |it: &&WitnessOperation| it.outcome == "ok" && it.end.is_some_and(|end| end < last.start);
    let mut earlier: Vec<&WitnessOperation> = operations.iter().filter(is_before).collect();
    earlier.sort_by_key(|it| (!is_update(it), Reverse(it.end)));
    let read = records.operation(last);
    if read.is_some_and(|read| read.f == "take") {
        // A queue may have lost a job, or only skipped it, and no answer shows when.
        return None;
    }
    let is_loss = violation.is_loss();
    let mut unjudged = None;
    for known in earlier.into_iter().take(CANDIDATES_MAX) {
        let mut subjects = read.map(|read| Subject::all(records, known, read)).unwrap_or_default();
        subjects
            .sort_by_key(|it| Reverse((is_about(violation, it.item.key), names(&violation.summary, it.item.value))));
        let views: Vec<View> = subjects.iter().zip(read.into_iter().cycle()).map(|(it, read)| it.view(read)).collect();
        if let Some(at) = views.iter().position(|view| *view == View::Lacks) {
            return subjects[at].follow(records, violation, known, last);
        }
        unjudged = unjudged.or((!views.contains(&View::Shows)).then_some(known));
    }
    // The checker has found a loss in data that is not read here, such as the messages of a queue or a log.
    let is_write =
        |it: &WitnessOperation| it.outcome == "ok" && records.operation(it).is_some_and(|it| it.f == "enqueue");
    let (known, missed) = match operations.iter().all(is_write) {
        true => (operations.iter().min_by_key(|it| it.end)?, None),
        false => (unjudged?, Answer::of(records, last)),
    };
    let known = Answer::of(records, known).filter(|_| is_loss)?;
    Some(Missing { last_seen: known.end, known, missed, holders: BTreeSet::new(), fate: Fate::Lost, value: None })
}

impl<'a> Subject<'a> {
    /// Returns what `known` wrote, or else saw, at the keys that `read` saw.
    fn all(records: &Records<'a>, known: &WitnessOperation, read: &Operation) -> Vec<Subject<'a>> {
        let Some(operation) = records.operation(known) else { return Vec::new() };
        let (mut items, operations) = (written(operation), records.operations);
        let own = items.len();
        for (key, value) in seen(operation).into_iter().filter(|_| own == 0) {
            let Some(later) = seen_at(read, key) else { continue };
            match value.as_array() {
                Some(elements) => {
                    let kept: BTreeSet<String> = later.as_array().into_iter().flatten().map(plain).collect();
                    let gone: Vec<&Value> = elements.iter().filter(|it| !kept.contains(&plain(it))).collect();
                    let element = named_in(&known.text, &gone).or(elements.first());
                    items.extend(element.map(|value| Item { key, value, kind: Kind::Element }));
                }
                None if !value.is_null() => items.push(Item { key, value, kind: Kind::Value }),
                None => {}
            }
        }
        items.retain(|item| seen_at(read, item.key).is_some() || item.kind == Kind::Count);
        // An answer may rightly lack an item that a client has deleted.
        items.retain(|item| !operations.iter().any(|operation| may_delete(operation, item)));
        let subject = |item: Item<'a>| {
            let mut values: BTreeMap<String, Vec<&Operation>> = BTreeMap::default();
            let effective = operations.iter().filter(|it| item.kind == Kind::Value && it.outcome != Outcome::Fail);
            for writer in effective {
                for other in written(writer).iter().filter(|other| other.key == item.key) {
                    values.entry(plain(other.value)).or_default().push(writer);
                }
            }
            let only = || <[_; 1]>::try_from(writers(operations, item.key, item.value)).ok().map(|[writer]| writer);
            Subject { item, writer: if own > 0 { Some(operation) } else { only() }, values, operations }
        };
        // A count that may fall does not show what it lacks.
        let may_fall = || operations.iter().any(|it| it.f == "add-and-get" && it.input[1].as_i64() < Some(0));
        items.into_iter().filter(|item| item.kind != Kind::Count || !may_fall()).map(subject).collect()
    }

    fn view(&self, operation: &Operation) -> View {
        let Item { key, value, kind } = self.item;
        let has = |has: bool| if has { View::Shows } else { View::Lacks };
        let counted =
            |count: Option<i64>| count.zip(value.as_i64()).map_or(View::Nothing, |(it, least)| has(it >= least));
        match (kind, seen_at(operation, key)) {
            (Kind::Count, None) if operation.f == "add-and-get" && operation.output[0] == *key => {
                let sum = operation.output[1].as_i64().filter(|_| operation.outcome == Outcome::Ok);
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
        others.retain(|it| Some(it.call_time) <= read.end_time);
        let precedes = |one: &Operation, other: &Operation| {
            one.outcome == Outcome::Ok && one.end_time.is_some_and(|end| end < other.call_time)
        };
        let saw = |it: &Operation| seen_at(it, self.item.key).is_some_and(|seen| is_same(seen, other));
        let was_seen = || saw(writer) || self.operations.iter().any(|it| precedes(it, writer) && saw(it));
        match others[..] {
            [] => None,
            _ if others.iter().all(|it| precedes(it, writer)) => Some(View::Lacks),
            _ if others.iter().all(|it| precedes(writer, it)) => Some(View::Newer),
            [_] => was_seen().then_some(View::Lacks),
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
        let (is_loss, without) = (violation.is_loss(), format!("read without {}", plain(self.item.value)));
        if self.item.kind == Kind::Element && records.operation(last).is_some_and(|it| it.f == "read") {
            missed.text.clone_from(&without);
        }
        let reader = missed.node;
        // Where each node answers from its own data, the reads at other nodes do not show what the reader had.
        let counts = |it: &'a Operation| records.needs_majority || reader.is_none() || records.node_of(it) == reader;
        let later = self.operations.iter().filter(|it| it.end_time.is_some_and(|end| end >= known.start));
        let views: Vec<(&Operation, View)> =
            later.map(|it| (it, self.view(it))).filter(|(_, view)| *view != View::Nothing).collect();
        let (before, after) = views.split_at(views.partition_point(|(it, _)| it.call_time < last.start));
        let kept = before.iter().filter(|(it, view)| *view != View::Lacks && it.end_time < Some(last.start));
        let last_seen = kept.clone().filter(|(it, _)| counts(it)).map(|(it, _)| it.call_time).fold(known.end, u64::max);
        let holders = kept.filter(|(_, view)| *view == View::Shows).filter_map(|(it, _)| records.node_of(it));
        let holders: BTreeSet<&str> = holders.collect();

        // A final read shows a loss long after it happened. A replica that has never had the item may only lag.
        let had_it = |node: &str| known.node == Some(node) || holders.contains(&node);
        let leads = |node: &str, time| records.leader(time).is_some_and(|(leader, _)| leader == node);
        let first = before.iter().filter(|(it, view)| is_loss && *view == View::Lacks && it.call_time > last_seen);
        let lacking = first.map(|(it, _)| *it).filter(|it| counts(it));
        let mut lacking =
            lacking.filter(|it| records.node_of(it).is_none_or(|node| had_it(node) || leads(node, it.call_time)));
        if let Some(first) = lacking.clone().next() {
            // Other nodes may only pass on the answers of one that had the item and has restarted since.
            let period = (last_seen, first.end_time?);
            let has_restarted = |node: &str| had_it(node) && !records.life(node).restarts(period).is_empty();
            let later = after.iter().filter(|(it, view)| *view == View::Lacks && counts(it)).map(|(it, _)| *it);
            let is_restarted = |it: &&'a Operation| records.node_of(it).is_some_and(has_restarted);
            let read = lacking.find(is_restarted).or_else(|| later.clone().find(is_restarted));
            // A read after a further restart would be explained by that one.
            let is_same_process = |it: &&'a Operation| {
                let since = (period.1, it.end_time.unwrap_or(u64::MAX));
                records.node_of(it).is_some_and(|node| records.life(node).restarts(since).is_empty())
            };
            missed = Answer::of_history(records, read.filter(is_same_process).unwrap_or(first), without)?;
        }

        // A value that was written after the answer says nothing about the write that the answer lacks.
        let is_proof = |it: &Operation, view: View| match (view, self.item.kind) {
            (View::Lacks, _) | (_, Kind::Count) => false,
            (_, Kind::Element) => true,
            _ => {
                let writers = seen_at(it, self.item.key).and_then(|value| self.values.get(&plain(value)));
                let mut writers = writers.into_iter().flatten().filter(|writer| Some(writer.call_time) <= it.end_time);
                writers.all(|writer| writer.outcome == Outcome::Ok && writer.end_time < Some(last.start))
            }
        };
        let since = || after.iter().filter(|(it, _)| Some(it.call_time) > last.end);
        let is_readers = |it: &'a Operation| reader.is_some() && records.node_of(it) == reader;
        let lacks = |read: &&(&Operation, View)| read.1 == View::Lacks;
        let gone = since().next_back().filter(lacks);
        let stays = gone.is_none() && since().rfind(|(it, _)| is_readers(it)).filter(lacks).is_none();
        // A node that is cut off, or a second leader, may still have a write that the others have lost.
        let speaks_for_all = |it: &'a Operation| {
            let period = (it.call_time, it.end_time.unwrap_or(u64::MAX));
            let is_second =
                records.node_of(it).zip(reader).is_some_and(|(it, reader)| records.leads_beside(it, reader, period));
            !is_final(violation) && !is_second && records.in_force(period).all(|fault| fault.links_cut.is_empty())
        };
        let back = since().find(|(it, view)| stays && is_proof(it, *view) && (is_readers(it) || speaks_for_all(it)));
        let is_shown = views.iter().any(|(it, view)| *view == View::Shows && it.call_time > missed.start);
        let fate = match (back.and_then(|(it, _)| it.end_time), gone.and_then(|(it, _)| it.end_time)) {
            (Some(time), _) => Fate::Back(time),
            _ if is_loss && !is_shown => Fate::Lost,
            (_, Some(time)) => Fate::Gone(time),
            _ => Fate::Unknown,
        };
        Some(Missing { known, missed: Some(missed), last_seen, holders, fate, value: Some(self.item.value) })
    }
}
