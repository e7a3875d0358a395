//! Finds the lost commits of lists and registers.
//!
//! A list has to hold every acknowledged element. A register shows only one write, so another one is certainly lost only
//! if the register is empty, or if the system had to order that write after the one that it shows.

use super::{Durability, End, Shown, Tally, WriteOrder, deletion};
use crate::{
    Record, Violation, WitnessOperation,
    access::{Access, Kind, accesses, deletions, has_steps, key_text},
    history::{EventIndex, Invocation, Operation, Outcome},
    remark::Survivor,
    sessions::sessions,
    text::time,
    values::value_text,
};
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::{Value, json};
use std::cell::OnceCell;

/// The number of elements at the end of a list that a proof quotes.
const QUOTED_MAX: usize = 6;

type Write<'a> = (&'a Operation, &'a Value);

struct Key<'a> {
    name: &'a Value,
    is_list: bool,
    /// The writes that have not failed, in the order of their starts.
    writes: Vec<Write<'a>>,
    finals: Vec<(&'a Operation, &'a Value)>,
    /// A read that is no transaction. A further read has to ask for the same group of keys.
    plain_read: Option<&'a Operation>,
}

struct Rules<'a> {
    record: &'a Record,
    order: WriteOrder,
    sessions: OnceCell<Vec<u64>>,
}

pub(super) fn tally(record: &Record, end: End, order: WriteOrder) -> Tally<'_> {
    let (mut keys, mut places, mut tally) = (Vec::new(), FxHashMap::default(), Tally::default());
    let mut deleters: FxHashMap<&Value, Vec<&Operation>> = FxHashMap::default();
    for operation in &record.operations {
        let all = accesses(operation);
        let mut has_written = all.iter().any(|it| it.kind != Kind::Read);
        for key in deletions(operation) {
            deleters.entry(key).or_default().push(operation);
            has_written = true;
        }
        tally.commits += u64::from(operation.outcome == Outcome::Ok && has_written);
        for Access { kind, key: name, value } in all {
            let place = *places.entry(name).or_insert(keys.len());
            if place == keys.len() {
                keys.push(Key { name, is_list: false, writes: Vec::new(), finals: Vec::new(), plain_read: None });
            }
            let key = &mut keys[place];
            if kind != Kind::Read {
                key.is_list = kind == Kind::Add;
                key.writes.push((operation, value));
            } else if end.ending.is_final(operation) {
                key.finals.push((operation, value));
            }
            if operation.f == "read" {
                key.plain_read = Some(operation);
            }
        }
    }
    let rules = Rules { record, order, sessions: OnceCell::new() };
    for key in keys.iter().filter(|key| key.acknowledged().next().is_some()) {
        if deleters.get(key.name).is_some_and(|deleters| key.may_be_written_after(deleters[0])) {
            tally.limit = Some("rows that may have been created again after their deletion".to_owned());
            continue;
        }
        let judge = |read, answer| match deleters.get(key.name) {
            Some(deleters) if let Some(shown) = deletion::shown(key.name, deleters, read, answer) => shown,
            _ if key.is_list => key.list(read, answer),
            _ => key.register(read, answer, &rules),
        };
        tally.add(end, (key.text(), key.read_again()), &key.finals, judge);
        if !key.is_list && order != WriteOrder::RealTime {
            tally.limit = Some("writes that a later write has replaced".to_owned());
        }
    }
    tally
}

impl<'a> Key<'a> {
    fn text(&self) -> String {
        format!("`{}`", key_text(self.name))
    }

    fn acknowledged(&self) -> impl Iterator<Item = Write<'a>> {
        self.writes.iter().copied().filter(|(writer, _)| writer.outcome == Outcome::Ok)
    }

    fn may_be_written_after(&self, other: &Operation) -> bool {
        self.writes.iter().any(|(writer, _)| writer.ret.is_none_or(|ret| other.call < ret))
    }

    fn read_again(&self) -> Invocation {
        let (writer, steps) = (self.writes[0].0, json!([["r", self.name, null]]));
        match self.plain_read {
            Some(read) => Invocation::new("read", Value::clone(&read.input)),
            None if writer.f == "txn" => Invocation::new("txn", steps),
            None => Invocation::new("read", if has_steps(writer) { steps } else { json!([self.name, null]) }),
        }
    }

    fn list(&self, read: &Operation, answer: &Value) -> Shown<'a> {
        let elements: FxHashSet<&Value> = answer.as_array().into_iter().flatten().collect();
        let lost: Vec<_> = self.acknowledged().filter(|(_, element)| !elements.contains(element)).collect();
        self.loss(&lost, (read, answer), None)
    }

    fn register(&self, read: &Operation, answer: &'a Value, rules: &Rules<'a>) -> Shown<'a> {
        let writes = self.writes.iter().enumerate().filter(|(_, (_, value))| *value == answer);
        let Some((place, &(kept, _))) = writes.max_by_key(|(_, (writer, _))| writer.ret.unwrap_or(EventIndex::MAX))
        else {
            // The checker of the promise reports a value that no client wrote.
            let lost: Vec<_> = self.acknowledged().filter(|_| answer.is_null()).collect();
            return self.loss(&lost, (read, answer), None);
        };
        let own = self.writes[place + 1..].iter().rfind(|(writer, _)| writer.call == kept.call);
        if let Some(&own) = own.filter(|_| kept.outcome == Outcome::Ok) {
            let because = format!("The same transaction had written {} before.", value_text(answer));
            return self.loss(&[own], (read, answer), Some((kept, because)));
        }
        let later: Vec<_> = self.acknowledged().filter(|(writer, _)| Survivor::is_outdated(kept, writer)).collect();
        let Some(&(first, value)) = later.first() else { return Shown::All };
        match rules.following(kept, &later) {
            Some((lost, reason)) => {
                let (value, ended) = (value_text(answer), time(kept.end_time.unwrap_or_default()));
                let because = format!("The write of {value} had been acknowledged before, at {ended}, {reason}.");
                self.loss(&lost, (read, answer), Some((kept, because)))
            }
            None => {
                let (kept_value, later_value) = (value_text(answer), value_text(value));
                Shown::Older(Survivor { key: self.text(), kept, kept_value, later: first, later_value })
            }
        }
    }

    /// Accuses a read of lacking these writes. `kept` is the write that it shows, with the reason why that is older.
    fn loss(
        &self,
        lost: &[Write<'a>],
        (read, answer): (&Operation, &Value),
        kept: Option<(&Operation, String)>,
    ) -> Shown<'a> {
        let Some(&(writer, first)) = lost.first() else { return Shown::All };
        // No read may show a write that its own transaction has replaced.
        let last = lost.iter().rfind(|(other, _)| !self.is_list && other.call == writer.call);
        let value = last.map_or(first, |(_, value)| value);
        let (key, verb) = (key_text(self.name), if self.is_list { "append" } else { "write" });
        let (write, answer) = (format!("{verb} {}", value_text(value)), quoted(answer));
        let at = Operation::at_node;
        let summary = format!("`{write}` on `{key}` was acknowledged, and the last read{} does not show it", at(read));
        let mut shown =
            vec![WitnessOperation::of(writer, write.clone()), WitnessOperation::of(read, format!("read → {answer}"))];
        let ended = time(writer.end_time.unwrap_or_default());
        let mut explanation =
            vec![format!("Process {} did `{write}`{}, which was acknowledged at {ended}.", writer.process, at(writer))];
        if let Some((kept, because)) = kept {
            explanation.push(because);
            shown.extend((kept.call != writer.call).then(|| WitnessOperation::of(kept, format!("write {answer}"))));
        }
        explanation.push(format!(
            "At {}, after all updates and after the time for recovery, process {} read {answer}{}.",
            time(read.call_time),
            read.process,
            at(read)
        ));
        crate::sort::by_number(&mut shown, |operation| operation.index);
        let object = (key.as_str(), if self.is_list { "[]" } else { "nil" });
        let violation = Violation::shown(Durability::PROPERTY, object, summary, explanation, shown);
        Shown::Loss(Box::new(violation), lost.iter().map(|(writer, _)| writer.call).collect())
    }
}

impl<'a> Rules<'a> {
    /// Returns those of the `later` writes that have to follow `kept` for one reason, and that reason.
    fn following(&self, kept: &Operation, later: &[Write<'a>]) -> Option<(Vec<Write<'a>>, &'static str)> {
        let those = |follows: &dyn Fn(&Operation) -> bool, reason| {
            let lost: Vec<_> = later.iter().copied().filter(|(writer, _)| follows(writer)).collect();
            (!lost.is_empty()).then_some((lost, reason))
        };
        let in_session = |writer: &Operation| {
            let sessions = self.sessions.get_or_init(|| sessions(self.record, true));
            sessions[self.place(writer.call)] == sessions[self.place(kept.call)]
        };
        let by_promise = match self.order {
            WriteOrder::RealTime => those(&|_| true, "and the promise keeps the order of real time"),
            WriteOrder::Sessions => those(&in_session, "in the same session"),
            WriteOrder::Dependencies => None,
        };
        by_promise.or_else(|| {
            let readers = self.readers(kept, later.last()?.0.call);
            those(&|writer| readers.contains(&writer.call), "and the later write depends on it through reads")
        })
    }

    fn place(&self, call: EventIndex) -> usize {
        self.record.operations.partition_point(|operation| operation.call < call)
    }

    /// Returns the operations up to `last` that read a write of `first`, or of another one of them.
    fn readers(&self, first: &Operation, last: EventIndex) -> FxHashSet<EventIndex> {
        let (mut written, mut readers) = (FxHashSet::default(), FxHashSet::default());
        for operation in &self.record.operations[self.place(first.call)..=self.place(last)] {
            let (reads, writes): (Vec<_>, Vec<_>) =
                accesses(operation).into_iter().partition(|it| it.kind == Kind::Read);
            if operation.call == first.call || reads.iter().any(|read| written.contains(&(read.key, read.value))) {
                readers.insert(operation.call);
                written.extend(writes.iter().map(|write| (write.key, write.value)));
            }
        }
        readers
    }
}

pub(super) fn quoted(answer: &Value) -> String {
    match answer.as_array().filter(|elements| elements.len() > QUOTED_MAX) {
        Some(elements) => {
            let last: Vec<String> = elements[elements.len() - QUOTED_MAX..].iter().map(value_text).collect();
            format!("[… {}]", last.join(" "))
        }
        None => value_text(answer),
    }
}
