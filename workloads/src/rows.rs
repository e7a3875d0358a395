//! The workload `rows`: the transactions of `append`, with predicate reads and deletions. Each list is a row of a table.

mod table;

use crate::{Append, keys::Keys, transactions::final_reads};
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::SliceRandom};
use serde_json::{Value, json};
use table::{Stage, Table};
use whitewater_engine::{client::OperationKind, workload::Workload};
use whitewater_model::{
    checker::Checker,
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, ProcessId},
    seed::rng,
    test::RunSpec,
};

/// One of so many processes mostly reads, so that it stays with a node that has been cut off from the others.
const READER_STRIDE: u64 = 5;
/// The share of read-only transactions for such a process, and for the others. Together they make a quarter.
const READ_ONLY_OF_READERS: f64 = 0.8;
const READ_ONLY_OF_OTHERS: f64 = 0.11;
/// The share of appends among the steps of a transaction that writes, besides the one append that it always has.
const APPENDS: f64 = 0.35;
/// The share of the transactions that touch the row that is being deleted, while there is one.
const NEAR_DELETION: f64 = 0.6;
/// The share of the reads that look for a row that was deleted earlier.
const OF_DELETED: f64 = 0.03;
const SELECTED_KEYS_MAX: usize = 6;
/// The share of the read-only transactions that select all keys in use. Only a reader of two keys shows the order of their writes.
const WIDE_READS: f64 = 0.5;
/// The share of the transactions with writes that the next such one mirrors: it reads their writes, and writes their reads.
/// The two run at the same time and form a cycle unless the system isolates them. Random ones seldom share two keys.
const MIRRORED: f64 = 0.75;

#[derive(Clone, Copy, Debug, Default)]
pub struct Rows;

impl Workload for Rows {
    fn name(&self) -> &'static str {
        "rows"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Rows
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Clients {
            seed: test.seed,
            rng: rng(test.seed, "rows"),
            keys: Keys::shaped(test),
            table: Table::default(),
            appended: 0,
            to_mirror: Vec::new(),
            steps_max: test.conventions().transaction_steps_max,
            counts_only_writes: test.conventions().writes_per_key.is_some(),
        })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Append.checkers()
    }
}

struct Clients {
    seed: u64,
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    table: Table,
    /// The number of appends so far. Each appends its number.
    appended: u64,
    /// The steps that the next transaction with writes mirrors.
    to_mirror: Vec<Value>,
    steps_max: usize,
    /// Whether only appends count towards the limit of a key.
    counts_only_writes: bool,
}

impl Clients {
    fn slot(&mut self) -> usize {
        self.rng.random_range(0..self.keys.active())
    }

    /// Counts an operation on a key in use, and returns its name.
    fn take(&mut self, slot: usize) -> String {
        let key = self.keys.take(slot);
        if self.keys.name(slot) != key {
            self.table.retire(&key);
        }
        key
    }

    fn append(&mut self, slot: usize) -> Value {
        self.table.begin_append(self.keys.name(slot));
        self.appended += 1;
        json!(["append", self.take(slot), self.appended])
    }

    fn key_to_read(&mut self) -> String {
        let (slot, deleted) = (self.slot(), self.table.deleted());
        if !deleted.is_empty() && self.rng.random_bool(OF_DELETED) {
            deleted[self.rng.random_range(0..deleted.len())].clone()
        } else if self.counts_only_writes {
            self.keys.name(slot).to_owned()
        } else {
            self.take(slot)
        }
    }

    fn read(&mut self, key: String) -> Value {
        let length = self.table.length(&key);
        match self.rng.random_range(0..4) {
            // A predicate shows an anomaly only if a concurrent append changes its answer.
            0 => {
                let length = length + self.rng.random_range(0..=2);
                self.select(key, length.max(1))
            }
            1 if length == 0 => json!(["exists", key, null]),
            _ => json!(["r", key, null]),
        }
    }

    /// Returns a `select` of this key and some of those in use.
    fn select(&mut self, key: String, length: u32) -> Value {
        let mut keys = vec![key];
        for _ in 0..self.rng.random_range(0..SELECTED_KEYS_MAX) {
            let slot = self.slot();
            keys.push(self.keys.name(slot).to_owned());
        }
        select(keys, length)
    }

    /// Returns the steps of one transaction on the row that is being deleted.
    fn near_deletion(&mut self, only_reads: bool) -> Vec<Value> {
        let Some((key, stage)) = self.table.touch_target() else { return Vec::new() };
        let step = |function: &str| json!([function, key, null]);
        if stage == Stage::Unread {
            return vec![step("r")];
        }
        match self.rng.random_range(0..if only_reads { 3 } else { 5 }) {
            0 => vec![step("r")],
            1 => vec![step("exists")],
            2 => vec![self.select(key, 1)],
            // A promise without real time lets other reads lack an append, but not the read of the deleter.
            3 if self.steps_max > 1 => vec![step("r"), step("delete")],
            _ => vec![step("delete")],
        }
    }

    fn random_steps(&mut self, only_reads: bool) -> Vec<Value> {
        let near = if self.rng.random_bool(NEAR_DELETION) { self.near_deletion(only_reads) } else { Vec::new() };
        let count = self.rng.random_range(1..=self.steps_max).min(self.steps_max - near.len());
        let special = self.rng.random_range(0..count.max(1));
        let mut steps = Vec::new();
        for at in 0..count {
            steps.push(if only_reads && at == special && self.rng.random_bool(WIDE_READS) {
                select((0..self.keys.active()).map(|slot| self.keys.name(slot).to_owned()).collect(), 1)
            } else if !only_reads && (at == special || self.rng.random_bool(APPENDS)) {
                let slot = self.slot();
                self.append(slot)
            } else {
                let key = self.key_to_read();
                self.read(key)
            });
        }
        let at = self.rng.random_range(0..=count);
        steps.splice(at..at, near);
        steps
    }

    /// Returns `None` if there is no transaction to mirror, or if it has read no key that can be written.
    fn mirror(&mut self) -> Option<Vec<Value>> {
        let original = std::mem::take(&mut self.to_mirror);
        let (writes, reads): (Vec<_>, Vec<_>) =
            original.iter().partition(|step| step[0] == "append" || step[0] == "delete");
        let read_keys = reads.iter().filter_map(|step| step[1].as_str().or(step[1]["keys"][0].as_str()));
        // Two writers of one row would only wait for each other.
        let only_read = read_keys.filter(|key| writes.iter().all(|write| write[1] != *key));
        let mut steps = Vec::from_iter(only_read.filter_map(|key| self.write(key)));
        if steps.is_empty() {
            return None;
        }
        for write in writes {
            let key = write[1].as_str().unwrap_or_default().to_owned();
            steps.push(if write[0] == "delete" && self.rng.random() {
                json!(["exists", key, null])
            } else {
                self.read(key)
            });
        }
        steps.shuffle(&mut self.rng);
        Some(steps)
    }

    /// Returns the step that can change this row at present.
    fn write(&mut self, key: &str) -> Option<Value> {
        match (0..self.keys.active()).find(|slot| self.keys.name(*slot) == key) {
            Some(slot) => Some(self.append(slot)),
            None => self.table.target(key, Stage::Deletable).map(|_| json!(["delete", key, null])),
        }
    }
}

fn select(mut keys: Vec<String>, length: u32) -> Value {
    // All names have the same prefix, so this is the order of their numbers.
    keys.sort_unstable_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
    keys.dedup();
    json!(["select", {"keys": keys, "length": length}, null])
}

impl Generator for Clients {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        let is_reader = process.wrapping_add(self.seed).is_multiple_of(READER_STRIDE);
        let steps = if self.rng.random_bool(if is_reader { READ_ONLY_OF_READERS } else { READ_ONLY_OF_OTHERS }) {
            self.random_steps(true)
        } else if let Some(mirror) = self.mirror() {
            mirror
        } else {
            let steps = self.random_steps(false);
            if self.rng.random_bool(MIRRORED) {
                self.to_mirror.clone_from(&steps);
            }
            steps
        };
        Next::Invoke(Invocation::new("txn", Value::Array(steps)))
    }

    fn complete(&mut self, completion: &Event) {
        for step in completion.value.as_array().into_iter().flatten() {
            let (Some(function), Some(key)) = (step[0].as_str(), step[1].as_str()) else { continue };
            match (function, completion.kind) {
                // This append never ends for the table, so its row is never deleted.
                ("append", EventType::Info) => self.keys.lost(key),
                ("append", kind) => self.table.end_append(key, kind == EventType::Ok),
                ("r", EventType::Ok) => self.table.was_read(key, step[2].as_array().map_or(0, Vec::len)),
                ("delete", EventType::Ok) => self.table.was_deleted(key),
                _ => {}
            }
        }
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        final_reads(&self.keys, self.steps_max)
    }
}

#[cfg(test)]
mod tests;
