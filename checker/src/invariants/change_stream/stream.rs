//! The updates and the watches of a history.

use crate::{
    access::key_text,
    history::{EventIndex, Operation, Outcome},
    keyed::keyed,
    values::value_text,
};
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;
use std::fmt;

/// The harness writes keys with these prefixes outside of the history.
const OWN_KEYS: [&str; 2] = ["whitewater:", "k999999999"];

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Change<'a> {
    pub key: &'a Value,
    pub value: &'a Value,
}

/// The operations that may have made one change. Usually there is one.
pub struct Update<'a> {
    pub change: Change<'a>,
    pub first: &'a Operation,
    pub attempts: usize,
    /// The first one by whose end the change was certainly made.
    pub acknowledged: Option<&'a Operation>,
}

/// A position with its change, or with `None` for a gap.
pub type Item<'a> = (u64, Option<Change<'a>>);

pub struct Watch<'a> {
    pub operation: &'a Operation,
    pub after: u64,
    pub items: Vec<Item<'a>>,
}

#[derive(Default)]
pub struct Stream<'a> {
    pub updates: Vec<Update<'a>>,
    /// The index of each change in `updates`.
    pub indices: FxHashMap<Change<'a>, usize>,
    /// Those that succeeded, in the order of their ends.
    pub watches: Vec<Watch<'a>>,
    /// The end of the first acknowledged write of each key.
    created: FxHashMap<&'a Value, EventIndex>,
}

impl<'a> Stream<'a> {
    /// # Errors
    /// If an operation has another form: a sentence that names it.
    pub fn read(operations: &'a [Operation]) -> Result<Stream<'a>, String> {
        let mut stream = Stream::default();
        for operation in operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
            stream.add(operation).map_err(|why| format!("event {}: `{}` {why}", operation.call, operation.f))?;
        }
        crate::sort::by_number(&mut stream.watches, |watch| watch.operation.ret.unwrap_or_default());
        Ok(stream)
    }

    fn add(&mut self, operation: &'a Operation) -> Result<(), &'static str> {
        match (operation.f.as_str(), keyed(&operation.input)) {
            ("watch", _) if operation.outcome == Outcome::Ok => self.watches.push(Watch::of(operation)?),
            ("watch", _) => {}
            ("write", Some((key, value))) => {
                if let Some(end) = operation.ret {
                    self.created.entry(key).and_modify(|first| *first = end.min(*first)).or_insert(end);
                }
                self.add_update(Change { key, value }, operation, true);
            }
            ("delete", Some((key, _))) => {
                // The deletion of a key that does not exist is no change.
                let has_existed = self.created.get(key).is_some_and(|end| *end < operation.call);
                self.add_update(Change { key, value: &Value::Null }, operation, has_existed);
            }
            _ => return Err("is no `watch`, and no `write` or `delete` of a key"),
        }
        Ok(())
    }

    fn add_update(&mut self, change: Change<'a>, operation: &'a Operation, has_effect: bool) {
        let index = *self.indices.entry(change).or_insert_with(|| {
            self.updates.push(Update { change, first: operation, attempts: 0, acknowledged: None });
            self.updates.len() - 1
        });
        let update = &mut self.updates[index];
        update.attempts += 1;
        let is_earliest = update.acknowledged.is_none_or(|other| operation.ret < other.ret);
        if has_effect && operation.outcome == Outcome::Ok && is_earliest {
            update.acknowledged = Some(operation);
        }
    }

    /// Returns how often a change may have been made. The history does not say that of the harness's own.
    pub fn attempts(&self, change: Change<'a>) -> usize {
        self.indices.get(&change).map_or(usize::MAX, |index| self.updates[*index].attempts)
    }

    /// Returns the gaps with which final watches have ended, and after which none has resumed.
    pub fn final_gaps(&self, workload_end: u64) -> Vec<u64> {
        let finals = || self.watches.iter().filter(|watch| watch.operation.call_time >= workload_end);
        let resumed: FxHashSet<u64> = finals().map(|watch| watch.after).collect();
        let gaps = finals().filter_map(|watch| watch.items.last()).filter(|(_, change)| change.is_none());
        gaps.map(|(position, _)| *position).filter(|position| !resumed.contains(position)).collect()
    }
}

impl<'a> Watch<'a> {
    fn of(operation: &'a Operation) -> Result<Watch<'a>, &'static str> {
        let after = operation.input["after"].as_u64().ok_or("does not have a value {\"after\": position}")?;
        let item = |item: &'a Value| {
            let [position, key, value] = item.as_array()?.as_slice() else { return None };
            let change = (!key.is_null()).then_some(Change { key, value });
            Some((position.as_u64().filter(|position| *position > 0 || change.is_none())?, change))
        };
        let items = operation.output.as_array().and_then(|items| items.iter().map(item).collect());
        let items = items.ok_or("does not return a list of [position, key, value] with positions above 0")?;
        Ok(Watch { operation, after, items })
    }

    /// Returns whether it got nothing new.
    pub fn is_empty(&self) -> bool {
        self.items.iter().all(|(position, _)| *position <= self.after)
    }

    /// Describes the answer around this position.
    pub fn text(&self, position: u64) -> String {
        let at = self.items.iter().rposition(|(other, _)| *other == position).unwrap_or_default();
        let shown = at.saturating_sub(1)..self.items.len().min(at + 1);
        let mut parts = Vec::from_iter((shown.start > 0).then(|| "…".to_owned()));
        parts.extend(self.items[shown.clone()].iter().map(|(position, change)| match change {
            Some(change) => format!("{position}: {change}"),
            None => format!("a gap up to {position}"),
        }));
        parts.extend((shown.end < self.items.len()).then(|| "…".to_owned()));
        let answer = if parts.is_empty() { "nothing".to_owned() } else { parts.join(", ") };
        format!("watch after {} → {answer}", self.after)
    }
}

impl Change<'_> {
    pub fn is_of_harness(self) -> bool {
        self.key.as_str().is_some_and(|key| OWN_KEYS.iter().any(|prefix| key.starts_with(prefix)))
    }
}

impl fmt::Display for Change<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.value {
            Value::Null => write!(f, "delete {}", key_text(self.key)),
            value => write!(f, "write {} {}", key_text(self.key), value_text(value)),
        }
    }
}
