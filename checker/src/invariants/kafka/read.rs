//! Reads the values of the operations.

use super::{
    Kafka,
    partition::{At, History, Partition, Polled, Sent, Step, TXN, ValueKey},
};
use crate::history::{Operation, Outcome, ProcessId};
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;
use std::{borrow::Cow, collections::BTreeSet};

/// The functions whose values are lists of steps.
const WITH_STEPS: [&str; 6] = ["send", "poll", TXN, "commit", "audit", "close"];
/// Functions of Jepsen's workload that say nothing about records.
const IGNORED: [&str; 2] = ["crash", "debug-topic-partitions"];
/// The number of characters of a step that an error quotes.
const QUOTED_MAX: usize = 60;

/// The sentence with which the reader refuses an operation.
type Mistake = String;

#[derive(Default)]
struct Consumer {
    is_subscribed: bool,
    /// The partitions in which it may have a position.
    held: BTreeSet<usize>,
    /// The partitions that it has chosen, or has ever reported as assigned. `None` if it may have others.
    granted: Option<BTreeSet<usize>>,
}

struct Reader<'a> {
    history: History<'a>,
    /// The position of each partition. The key of a map is a string, also if it is a number elsewhere.
    by_name: FxHashMap<String, usize>,
    by_key: FxHashMap<&'a Value, usize>,
    consumers: FxHashMap<ProcessId, Consumer>,
}

impl<'a> History<'a> {
    /// # Errors
    /// If an operation does not have the form of one on logs: a sentence that names it.
    pub fn read(operations: &'a [Operation], promise: Kafka) -> Result<History<'a>, String> {
        let history = History {
            promise,
            operations,
            fates: operations.iter().map(|operation| operation.outcome).collect(),
            shown_sends: vec![None; operations.len()],
            partitions: Vec::new(),
            copiers: FxHashSet::default(),
            unanswered_polls: Vec::new(),
            has_rebalance_logs: false,
        };
        let (by_name, by_key, consumers) = Default::default();
        let mut reader = Reader { history, by_name, by_key, consumers };
        for (at, operation) in operations.iter().enumerate() {
            reader.add_operation(at).map_err(|mistake| format!("event {}: {mistake}", operation.call))?;
        }
        reader.history.partitions.iter_mut().for_each(Partition::link_reads);
        Ok(reader.history)
    }
}

impl<'a> Reader<'a> {
    fn add_operation(&mut self, at: At) -> Result<(), Mistake> {
        let operation = &self.history.operations[at];
        match operation.f.as_str() {
            "assign" => self.choose_partitions(at, false),
            "subscribe" => self.choose_partitions(at, true),
            f if WITH_STEPS.contains(&f) => self.add_steps(at),
            f if IGNORED.contains(&f) => Ok(()),
            f => Err(format!("`{f}` is no operation of a producer or a consumer")),
        }
    }

    /// A consumer keeps its position in the partitions that it chooses again.
    fn choose_partitions(&mut self, at: At, is_subscribed: bool) -> Result<(), Mistake> {
        let operation = &self.history.operations[at];
        let seeks = [&operation.input, &operation.output].iter().any(|value| value["from_beginning"] == true);
        let keys = operation.input.get("keys").unwrap_or(&operation.input);
        let chosen = self.keys(keys).ok_or_else(|| format!("`{}` needs a list of keys", operation.f))?;
        let consumer = self.consumer(at);
        let is_unchanged = !seeks && consumer.is_subscribed == is_subscribed;
        // After a failure, it is not known which of the two choices holds.
        consumer.is_subscribed = is_subscribed || operation.outcome != Outcome::Ok && consumer.is_subscribed;
        let left = Vec::from_iter(consumer.held.extract_if(.., |key| !is_unchanged || !chosen.contains(key)));
        consumer.granted = (!is_subscribed && operation.outcome == Outcome::Ok).then_some(chosen);
        for key in left {
            self.history.partitions[key].steps.push((at, Step::Left));
        }
        Ok(())
    }

    /// The completion has the results. An operation that did not succeed may lack it, or some of its steps.
    fn add_steps(&mut self, at: At) -> Result<(), Mistake> {
        let operation = &self.history.operations[at];
        let list = |value: &'a Value| match value {
            Value::Null => Ok(&[][..]),
            Value::Array(steps) => Ok(steps.as_slice()),
            _ => Err(format!("the value of `{}` is no list of steps", operation.f)),
        };
        let (asked, done) = (list(&operation.input)?, list(&operation.output)?);
        let is_asked = |step: &&Value| ["send", "poll", "commit"].iter().any(|name| step[0] == *name);
        let missing = asked.iter().filter(is_asked).skip(done.iter().filter(is_asked).count());
        for step in done.iter().chain(missing) {
            let wrong = || format!("`{}` is no step of a producer or a consumer", quoted(step));
            self.add_step(at, step.as_array().ok_or_else(wrong)?)?.ok_or_else(wrong)?;
        }
        if operation.f == "close" {
            for key in std::mem::take(self.consumer(at)).held {
                self.history.partitions[key].steps.push((at, Step::Left));
            }
        }
        Ok(())
    }

    /// Returns `None` if the step has no known form.
    fn add_step(&mut self, at: At, step: &'a [Value]) -> Result<Option<()>, Mistake> {
        let Some((Value::String(name), arguments)) = step.split_first() else { return Ok(None) };
        Ok(match (name.as_str(), arguments) {
            ("send", [key, value, outcome @ ..]) => match own_outcome(outcome) {
                Some(outcome) => Some(self.add_send(at, key, value, outcome)?),
                None => None,
            },
            ("poll", [] | [Value::Null]) => {
                self.add_unanswered_poll(at);
                Some(())
            }
            ("poll", [polled]) => self.add_poll(at, polled),
            ("audit", [] | [Value::Null]) | ("committed", [] | [Value::Null | Value::Array(_)]) => Some(()),
            ("audit", [logs]) => self.add_audit(at, logs)?,
            ("commit", [offsets, word]) if word == "once" => self.add_commit(at, offsets, Some(Outcome::Ok)),
            ("commit", [offsets, outcome @ ..]) => {
                own_outcome(outcome).and_then(|own| self.add_commit(at, offsets, own))
            }
            ("committed", [offsets]) => self.add_offsets(at, offsets, |offset| {
                Some(Step::Committed { offset: if offset.is_null() { -1 } else { offset.as_i64()? } })
            }),
            ("assigned", [keys] | [keys, Value::Null]) => self.add_assignment(at, keys, None),
            ("assigned", [keys, generation]) => {
                generation.as_i64().and_then(|number| self.add_assignment(at, keys, (number >= 0).then_some(number)))
            }
            ("revoked", [keys]) => self.add_to_each(at, keys, || Step::Revoked),
            ("lost", [keys]) => self.add_to_each(at, keys, || Step::Left),
            ("rewind", [keys]) => self.add_to_each(at, keys, || Step::Rewound),
            ("seek", [keys]) => self.add_to_each(at, keys, || Step::Moved),
            ("rebalanced", [keys]) => {
                self.history.has_rebalance_logs = true;
                self.add_to_each(at, keys, || Step::Moved)
            }
            _ => None,
        })
    }

    fn add_send(&mut self, at: At, key: &'a Value, sent: &'a Value, outcome: Option<Outcome>) -> Result<(), Mistake> {
        let (offset, value) = match sent.as_array().map(Vec::as_slice) {
            // A library gives -1 for an offset that it does not know.
            Some([offset, value]) if offset.is_null() || offset.is_i64() => {
                (offset.as_i64().filter(|it| *it >= 0), value)
            }
            _ => (None, sent),
        };
        let key = self.key(key);
        let partition = &mut self.history.partitions[key];
        if partition.by_value.insert(ValueKey::of(value), partition.sends.len()).is_some() {
            return Err(format!(
                "{} is sent to `{}` again, and each try needs its own value",
                quoted(value),
                partition.name
            ));
        }
        partition.sends.push(Sent { at, value, offset, own_outcome: outcome, reader: None, is_audited: false });
        Ok(())
    }

    fn add_poll(&mut self, at: At, polled: &'a Value) -> Option<()> {
        for (name, pairs) in polled.as_object()? {
            let (key, records) = (self.named(name), records(pairs)?);
            let consumer = self.consumer(at);
            consumer.held.insert(key);
            let is_subscribed = consumer.is_subscribed;
            let is_foreign = consumer.granted.as_ref().is_some_and(|granted| !granted.contains(&key));
            self.history.partitions[key].steps.push((at, Step::Poll { records, is_subscribed, is_foreign }));
        }
        Some(())
    }

    /// A poll that fails has returned nothing. But it may have been another step that failed, after the poll had its records.
    fn add_unanswered_poll(&mut self, at: At) {
        let operation = &self.history.operations[at];
        let is_only_step = operation.input.as_array().is_none_or(|steps| steps.len() == 1);
        match operation.outcome {
            Outcome::Info => self.history.unanswered_polls.push(operation),
            Outcome::Fail if !is_only_step => {
                for key in self.consumer(at).held.clone() {
                    self.history.partitions[key].steps.push((at, Step::Moved));
                }
            }
            Outcome::Ok | Outcome::Fail => {}
        }
    }

    fn add_audit(&mut self, at: At, logs: &'a Value) -> Result<Option<()>, Mistake> {
        let Some(logs) = logs.as_object() else { return Ok(None) };
        for (name, pairs) in logs {
            let (key, Some(records)) = (self.named(name), records(pairs)) else { return Ok(None) };
            let is_ok = self.history.operations[at].outcome == Outcome::Ok;
            // Two values at one offset are a violation, and no mistake of form.
            let is_disorder = |[one, next]: &&[Polled<'_>; 2]| {
                one.offset > next.offset || (one.offset, one.value) == (next.offset, next.value)
            };
            if let Some([_, next]) = records.array_windows().find(is_disorder) {
                return Err(format!("the offsets in the audit of `{name}` have to rise, but {} does not", next.offset));
            }
            if is_ok && self.history.partitions[key].audit.replace((at, records)).is_some() {
                return Err(format!("`{name}` has a second audit; record the earlier one as a `poll`"));
            }
        }
        Ok(Some(()))
    }

    fn add_commit(&mut self, at: At, offsets: &Value, own_outcome: Option<Outcome>) -> Option<()> {
        if self.history.is_transaction(at) {
            self.history.copiers.insert(self.history.operations[at].process);
        }
        self.add_offsets(at, offsets, |offset| Some(Step::Commit { offset: offset.as_i64()?, own_outcome }))
    }

    fn add_offsets(&mut self, at: At, offsets: &Value, step: impl Fn(&Value) -> Option<Step<'a>>) -> Option<()> {
        for (name, offset) in offsets.as_object()? {
            let key = self.named(name);
            self.history.partitions[key].steps.push((at, step(offset)?));
        }
        Some(())
    }

    fn add_assignment(&mut self, at: At, keys: &'a Value, generation: Option<i64>) -> Option<()> {
        let assigned = self.keys(keys)?;
        let consumer = self.consumer(at);
        consumer.is_subscribed = true;
        consumer.held.extend(assigned);
        consumer.granted = Some(consumer.held.clone());
        self.add_to_each(at, keys, || Step::Assigned { generation })
    }

    fn add_to_each(&mut self, at: At, keys: &'a Value, step: impl Fn() -> Step<'a>) -> Option<()> {
        for key in self.keys(keys)? {
            self.history.partitions[key].steps.push((at, step()));
        }
        Some(())
    }

    fn consumer(&mut self, at: At) -> &mut Consumer {
        self.consumers.entry(self.history.operations[at].process).or_default()
    }

    fn keys(&mut self, keys: &'a Value) -> Option<BTreeSet<usize>> {
        Some(keys.as_array()?.iter().map(|key| self.key(key)).collect())
    }

    fn key(&mut self, key: &'a Value) -> usize {
        if let Some(position) = self.by_key.get(key) {
            return *position;
        }
        let position = self.named(&key.as_str().map_or_else(|| Cow::Owned(key.to_string()), Cow::Borrowed));
        self.by_key.insert(key, position);
        position
    }

    fn named(&mut self, name: &str) -> usize {
        if let Some(position) = self.by_name.get(name) {
            return *position;
        }
        let partitions = &mut self.history.partitions;
        partitions.push(Partition { name: name.to_owned(), ..Partition::default() });
        self.by_name.insert(name.to_owned(), partitions.len() - 1);
        partitions.len() - 1
    }
}

/// Reads the end of a step. Returns `None` if it is no outcome.
fn own_outcome(rest: &[Value]) -> Option<Option<Outcome>> {
    match rest {
        [] => Some(None),
        [word] if word == "ok" => Some(None),
        [word] if word == "fail" => Some(Some(Outcome::Fail)),
        [word] if word == "info" => Some(Some(Outcome::Info)),
        _ => None,
    }
}

fn records(pairs: &Value) -> Option<Vec<Polled<'_>>> {
    let mut records = Vec::with_capacity(pairs.as_array()?.len());
    for pair in pairs.as_array()? {
        let [offset, value] = pair.as_array()?.as_slice() else { return None };
        records.push(Polled { offset: offset.as_i64().filter(|offset| *offset >= 0)?, value, send: None });
    }
    Some(records)
}

/// Returns a value for a sentence, without the end of a long one.
pub fn quoted(value: &Value) -> String {
    let mut text = value.to_string();
    if let Some((end, _)) = text.char_indices().nth(QUOTED_MAX) {
        text.replace_range(end.., "…");
    }
    text
}
