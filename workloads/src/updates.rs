//! Draws updates that store keys or elements, and later delete some of them.
//!
//! An item is deleted only after it was acknowledged, and only once, so a checker can tell each deletion from all others.

use crate::keys::Keys;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use whitewater_model::{
    generator::Invocation,
    history::{Event, EventType},
    test::RunSpec,
};

/// The mean number of updates between storing an item and deleting it. A store may move it to another file meanwhile.
const LIFETIME: usize = 50;
/// One of so many values is deleted. The others show lost writes.
const DELETED_ONE_IN: u64 = 3;
/// With more writes, nearly each key would be deleted.
const WRITES_PER_KEY: u32 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Items {
    Keys,
    Elements,
}

impl Items {
    /// Returns the functions that read, store and delete.
    pub(crate) fn functions(self) -> &'static [&'static str; 3] {
        match self {
            Items::Keys => &["read", "write", "delete"],
            Items::Elements => &["read", "add", "remove"],
        }
    }
}

pub(crate) struct Updates {
    pub keys: Keys,
    items: Items,
    /// The last value that was stored or tried.
    value: u64,
    /// The arguments of the deletions that are still to come.
    planned: Vec<Value>,
    planned_keys: BTreeSet<String>,
    /// Even a short run needs a deletion.
    has_deleted: bool,
}

impl Updates {
    pub fn new(items: Items, test: &RunSpec) -> Updates {
        let keys = Keys::new((test.concurrency / 3).max(2));
        let keys = if items == Items::Keys { keys.retiring_after(WRITES_PER_KEY) } else { keys };
        Updates { keys, items, value: 0, planned: Vec::new(), planned_keys: BTreeSet::new(), has_deleted: false }
    }

    pub fn next(&mut self, rng: &mut Xoshiro256PlusPlus) -> Invocation {
        let &[_, store, delete] = self.items.functions();
        let position = if self.has_deleted { rng.random_range(0..LIFETIME) } else { 0 };
        if position < self.planned.len() {
            return Invocation::new(delete, self.planned.swap_remove(position));
        }
        self.value += 1;
        let key = self.keys.take(rng.random_range(0..self.keys.active()));
        Invocation::new(store, json!([key, self.value]))
    }

    pub fn complete(&mut self, Event { f, kind, value, .. }: &Event) {
        let &[read, store, delete] = self.items.functions();
        let Some(key) = value[0].as_str().filter(|_| f != read) else { return };
        match kind {
            EventType::Info => self.keys.lost(key),
            EventType::Fail if f == delete => self.planned.push(value.clone()),
            EventType::Ok if f == delete => self.has_deleted = true,
            EventType::Ok if f == store && value[1].as_u64().is_some_and(|it| it % DELETED_ONE_IN == 1) => {
                if self.items == Items::Elements {
                    self.planned.push(value.clone());
                } else if self.planned_keys.insert(key.to_owned()) {
                    self.planned.push(json!([key, null]));
                }
            }
            _ => {}
        }
    }
}
