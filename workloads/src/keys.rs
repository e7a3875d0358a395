//! The keys in use: a window that slides over `k1`, `k2`, …, unless the conventions of the test have other names.

use serde_json::{Value, json};
use std::collections::VecDeque;
use whitewater_model::{
    generator::Invocation,
    test::{Conventions, RunSpec},
};

/// The number of operations after which a key is retired.
pub(crate) const OPERATIONS_MAX: u32 = 120;
/// The number of writes and compare-and-sets with an unknown outcome after which a key is retired. Each of them may
/// take effect at any later time, which makes the history of the key expensive to check.
pub(crate) const LOST_MAX: u32 = 12;
/// The number of recent values that are remembered for each key.
const SEEN_MAX: usize = 4;
/// The number of the latest retired keys, all of which get a final read.
pub(crate) const RECENT_MAX: usize = 1_000;
/// The greatest number of older keys that get a final read. They show whether an early fault has lost data.
pub(crate) const OLDER_MAX: usize = 500;

/// The keys in use, and the retired ones that get a final read.
pub(crate) struct Keys {
    active: Vec<Key>,
    /// The latest retired keys, oldest first.
    recent: VecDeque<String>,
    older: Sample,
    prefix: String,
    /// The number of the newest key.
    newest: u64,
    /// The number of operations after which a key is retired.
    operations_max: u32,
}

struct Key {
    name: String,
    operations: u32,
    lost: u32,
    /// The values that completed operations have seen, newest last.
    seen: Vec<Value>,
}

impl Key {
    fn new(prefix: &str, number: u64) -> Key {
        Key { name: format!("{prefix}{number}"), operations: 0, lost: 0, seen: Vec::new() }
    }
}

/// Every `stride`th of the keys that were offered, oldest first. The stride doubles whenever they become too many.
struct Sample {
    keys: Vec<String>,
    offered: u64,
    stride: u64,
}

impl Sample {
    fn offer(&mut self, key: String) {
        if self.offered.is_multiple_of(self.stride) {
            self.keys.push(key);
        }
        self.offered += 1;
        if self.keys.len() > OLDER_MAX {
            self.keys = self.keys.drain(..).step_by(2).collect();
            self.stride *= 2;
        }
    }
}

impl Keys {
    /// Creates a window of `active` keys.
    pub(crate) fn new(active: usize) -> Keys {
        Keys::named(Conventions::default(), active)
    }

    /// Creates a window of `active` keys, named as the nodes of this test see them.
    pub(crate) fn of(test: &RunSpec, active: usize) -> Keys {
        Keys::named(test.conventions(), active)
    }

    fn named(conventions: Conventions, active: usize) -> Keys {
        let Conventions { key_prefix: prefix, first_key_number: first, .. } = conventions;
        let newest = (first + active as u64).saturating_sub(1);
        let active: Vec<_> = (first..).take(active).map(|number| Key::new(&prefix, number)).collect();
        let older = Sample { keys: Vec::new(), offered: 0, stride: 1 };
        Keys { prefix, newest, active, recent: VecDeque::new(), older, operations_max: OPERATIONS_MAX }
    }

    pub(crate) fn retiring_after(self, operations_max: u32) -> Keys {
        Keys { operations_max, ..self }
    }

    /// Creates the window of a workload with transactions or logs, as the conventions of the test shape it.
    pub(crate) fn shaped(test: &RunSpec) -> Keys {
        let Conventions { key_count, writes_per_key, .. } = test.conventions();
        let active = key_count.unwrap_or((test.concurrency / 3).max(2));
        Keys::of(test, active).retiring_after(writes_per_key.unwrap_or(OPERATIONS_MAX))
    }

    /// Returns reads of the keys that were used, and then of all of them again: if the first read of a key is wrong, the
    /// second one contradicts it.
    pub(crate) fn read_twice(&self) -> Vec<Invocation> {
        let keys = self.for_final_reads();
        keys.iter().chain(&keys).map(|key| Invocation::new("read", json!([key, null]))).collect()
    }

    /// Returns the name of the key at position `slot`.
    pub(crate) fn name(&self, slot: usize) -> &str {
        &self.active[slot].name
    }

    /// Returns a new key that is retired at once.
    pub(crate) fn spare(&mut self) -> String {
        self.newest += 1;
        let name = Key::new(&self.prefix, self.newest).name;
        self.remember(name.clone());
        name
    }

    /// Returns the number of keys in use.
    pub(crate) fn active(&self) -> usize {
        self.active.len()
    }

    /// Returns the number of operations so far on the key at position `slot`.
    pub(crate) fn operations(&self, slot: usize) -> u32 {
        self.active[slot].operations
    }

    /// Returns the values that were lately seen in the key at position `slot`, newest last.
    pub(crate) fn seen(&self, slot: usize) -> &[Value] {
        &self.active[slot].seen
    }

    /// Returns the name of the key at position `slot` and counts one more operation on it.
    pub(crate) fn take(&mut self, slot: usize) -> String {
        let key = &mut self.active[slot];
        key.operations += 1;
        let name = key.name.clone();
        if key.operations == self.operations_max {
            self.retire(slot);
        }
        name
    }

    /// Records that a completed operation saw `value` in the key.
    pub(crate) fn saw(&mut self, name: &str, value: &Value) {
        // The values serve as expected values of compare-and-sets, for which absent values and retired keys are of no
        // use.
        let Some(key) = self.active.iter_mut().find(|key| key.name == name).filter(|_| !value.is_null()) else {
            return;
        };
        key.seen.retain(|seen| seen != value);
        if key.seen.len() == SEEN_MAX {
            key.seen.remove(0);
        }
        key.seen.push(value.clone());
    }

    /// Records an operation with an unknown outcome, which may have changed the key or may still change it.
    pub(crate) fn lost(&mut self, name: &str) {
        let Some(slot) = self.active.iter().position(|key| key.name == name) else { return };
        self.active[slot].lost += 1;
        if self.active[slot].lost == LOST_MAX {
            self.retire(slot);
        }
    }

    /// Retires half of the keys in use, as far as they hold values. What was last written to them is then not overwritten,
    /// and the final reads show whether it has survived.
    pub(crate) fn preserve_half(&mut self) {
        for slot in 0..self.active.len().div_ceil(2) {
            if !self.active[slot].seen.is_empty() {
                self.retire(slot);
            }
        }
    }

    /// Retires a key that can no longer be used.
    pub(crate) fn give_up(&mut self, name: &str) {
        if let Some(slot) = self.active.iter().position(|key| key.name == name) {
            self.retire(slot);
        }
    }

    fn retire(&mut self, slot: usize) {
        self.newest += 1;
        let key = std::mem::replace(&mut self.active[slot], Key::new(&self.prefix, self.newest));
        self.remember(key.name);
    }

    fn remember(&mut self, retired: String) {
        self.recent.push_back(retired);
        if self.recent.len() > RECENT_MAX
            && let Some(oldest) = self.recent.pop_front()
        {
            self.older.offer(oldest);
        }
    }

    /// Returns the keys in use that had an operation, and then retired ones, newest first.
    pub(crate) fn for_final_reads(&self) -> Vec<String> {
        let used = self.active.iter().filter(|key| key.operations > 0).map(|key| &key.name);
        used.chain(self.older.keys.iter().chain(&self.recent).rev()).cloned().collect()
    }
}
