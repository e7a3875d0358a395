//! The requests of Maelstrom's clients.

use crate::{kafka::Consumer, keys::Keys};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::{
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Process, ProcessId},
    seed::rng,
    test::RunSpec,
};

/// The number of different values in `lin-kv`.
const VALUES: u64 = 5;
/// The number of operations after which a key of `lin-kv` is left. Maelstrom has no such limit, and its check may not end.
const OPERATIONS_PER_REGISTER: u32 = 300;
/// The share of the transactions that begin a pair, in a search for write cycles.
const PAIRS: f64 = 0.03;
/// The share of the operations of `kafka` in which a consumer chooses other logs.
const CHANGES: f64 = 1.0 / 64.0;
/// The number of logs in a final request.
const LOGS_PER_REQUEST: usize = 32;

/// Returns the position of a key. Each is twice as likely as the one before it.
fn slot(rng: &mut Xoshiro256PlusPlus, keys: &Keys) -> usize {
    loop {
        if let Some(slot) = (keys.active() - 1).checked_sub(rng.random::<u64>().leading_zeros() as usize) {
            return slot;
        }
    }
}

/// Returns a key and the value to write to it. The values of each key count from 1.
fn next_write(rng: &mut Xoshiro256PlusPlus, keys: &mut Keys) -> (String, u32) {
    let slot = slot(rng, keys);
    let value = keys.operations(slot) + 1;
    (keys.take(slot), value)
}

/// A workload with one type of request.
pub(super) struct Constant {
    rng: Xoshiro256PlusPlus,
    f: &'static str,
    value: fn(&mut Xoshiro256PlusPlus) -> Value,
}

impl Constant {
    pub fn echo(test: &RunSpec) -> Constant {
        let value = |rng: &mut Xoshiro256PlusPlus| format!("Please echo {}", rng.random_range(0..128)).into();
        Constant { rng: rng(test.seed, "echo"), f: "echo", value }
    }

    pub fn generate(test: &RunSpec) -> Constant {
        Constant { f: "generate", value: |_| Value::Null, ..Constant::echo(test) }
    }
}

impl Generator for Constant {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        Next::Invoke(Invocation::new(self.f, (self.value)(&mut self.rng)))
    }
}

/// `lin-kv`: each key has two clients at each node. One only reads, and the other sends twice as many `cas` as writes.
pub(super) struct Registers {
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    nodes: usize,
    clients: usize,
    /// Until a `cas` has succeeded, each expects the last known value. A short run must not lack a success by chance.
    has_swapped: bool,
}

impl Registers {
    pub fn new(test: &RunSpec) -> Registers {
        let (nodes, clients) = (test.nodes, test.concurrency);
        let keys = Keys::of(test, (clients / (2 * nodes)).max(1)).retiring_after(OPERATIONS_PER_REGISTER);
        Registers { rng: rng(test.seed, "register"), keys, nodes, clients, has_swapped: false }
    }
}

impl Generator for Registers {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        let (client, size) = (process as usize % self.clients, 2 * self.nodes);
        // Maelstrom refuses clients that do not fill a group. Here they both read and write.
        let is_in_group = client / size < self.clients / size;
        let is_read = if is_in_group { client % size < self.nodes } else { self.rng.random_bool(0.5) };
        let slot = client / size % self.keys.active();
        let [one, other] = [(); 2].map(|()| Value::from(self.rng.random_range(0..VALUES)));
        let (f, argument) = match self.keys.seen(slot).last() {
            _ if is_read => ("read", Value::Null),
            _ if self.rng.random_bool(1.0 / 3.0) => ("write", one),
            Some(known) if !self.has_swapped => ("cas", json!([known, other])),
            _ => ("cas", json!([one, other])),
        };
        Next::Invoke(Invocation::new(f, json!([self.keys.take(slot), argument])))
    }

    fn complete(&mut self, Event { f, kind, value, .. }: &Event) {
        let key = value[0].as_str().unwrap_or_default();
        match (f.as_str(), kind) {
            ("write", EventType::Ok) => self.keys.saw(key, &value[1]),
            ("cas", EventType::Ok) => self.has_swapped = true,
            ("write" | "cas", EventType::Info) => self.keys.lost(key),
            _ => {}
        }
    }
}

/// `txn-list-append` and `txn-rw-register`: half of the steps are reads.
pub(super) struct Transactions {
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    write: &'static str,
    steps_max: usize,
    /// Whether the last values are read in the end. Some pairs of transactions then write two keys of their own in opposite
    /// orders. Maelstrom does neither, and finds no write cycles.
    seeks_cycles: bool,
    second: Option<Value>,
}

impl Transactions {
    pub fn new(test: &RunSpec, write: &'static str, seeks_cycles: bool) -> Transactions {
        let steps_max = test.conventions().transaction_steps_max;
        let (rng, keys) = (rng(test.seed, "transactions"), Keys::shaped(test));
        Transactions { rng, keys, write, steps_max, seeks_cycles, second: None }
    }

    fn step(&mut self) -> Value {
        if self.rng.random_bool(0.5) {
            return json!(["r", self.keys.name(slot(&mut self.rng, &self.keys)), null]);
        }
        let (key, value) = next_write(&mut self.rng, &mut self.keys);
        json!([self.write, key, value])
    }
}

impl Generator for Transactions {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        let steps = match self.second.take() {
            Some(second) => second,
            None if self.seeks_cycles && self.steps_max > 1 && self.rng.random_bool(PAIRS) => {
                let (one, other) = (self.keys.spare(), self.keys.spare());
                self.second = Some(json!([[self.write, other, 2], [self.write, one, 2]]));
                json!([[self.write, one, 1], [self.write, other, 1]])
            }
            None => (0..self.rng.random_range(1..=self.steps_max)).map(|_| self.step()).collect(),
        };
        Next::Invoke(Invocation::new("txn", steps))
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        let keys = if self.seeks_cycles { self.keys.for_final_reads() } else { Vec::new() };
        let read = |keys: &[String]| Invocation::new("txn", keys.iter().map(|key| json!(["r", key, null])).collect());
        keys.chunks(self.steps_max).map(read).collect()
    }
}

/// `kafka`: as many sends as polls. A new consumer has no logs, and polls an empty table.
pub(super) struct Logs {
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    consumers: BTreeMap<ProcessId, Consumer>,
    /// The highest acknowledged offset of each log in which no poll has come so far.
    unseen: BTreeMap<String, i64>,
}

impl Logs {
    pub fn new(test: &RunSpec) -> Logs {
        let (consumers, unseen) = Default::default();
        Logs { rng: rng(test.seed, "kafka"), keys: Keys::shaped(test), consumers, unseen }
    }
}

impl Generator for Logs {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        let consumer = self.consumers.entry(process).or_default();
        let (f, value) = if !consumer.uncommitted.is_empty() {
            ("commit_offsets", std::mem::take(&mut consumer.uncommitted).into())
        } else if self.rng.random_bool(CHANGES) {
            let mut keys = BTreeSet::from([self.keys.name(slot(&mut self.rng, &self.keys))]);
            if self.rng.random_bool(1.0 / 3.0) {
                keys.extend(self.unseen.keys().map(String::as_str));
            }
            ("list_committed_offsets", json!(keys))
        } else if self.rng.random_bool(0.5) {
            ("send", json!(next_write(&mut self.rng, &mut self.keys)))
        } else {
            ("poll", consumer.positions.clone().into())
        };
        Next::Invoke(Invocation::new(f, value))
    }

    fn complete(&mut self, Event { process, kind, f, value, .. }: &Event) {
        let Process::Client(process) = process else { return };
        if *kind == EventType::Info {
            self.consumers.remove(process);
        }
        let (Some(consumer), EventType::Ok) = (self.consumers.get_mut(process), kind) else { return };
        let logs = value.as_object().into_iter().flatten();
        match f.as_str() {
            "send" => {
                if let Some((key, offset)) = value[0].as_str().zip(value[1][0].as_i64()) {
                    let highest = self.unseen.entry(key.to_owned()).or_insert(offset);
                    *highest = offset.max(*highest);
                }
            }
            // Maelstrom's consumers ignore the listed offsets, and begin a new log at 0.
            "list_committed_offsets" => {
                let position = |key: &String| consumer.positions.get(key).cloned().unwrap_or(0.into());
                consumer.positions = logs.map(|(key, _)| (key.clone(), position(key))).collect();
            }
            "poll" => {
                for (key, messages) in logs {
                    let Some(last) = consumer.polled(key, messages) else { continue };
                    if self.unseen.get(key).is_some_and(|highest| *highest <= last) {
                        self.unseen.remove(key);
                    }
                }
            }
            _ => {}
        }
    }

    /// Polls each log from its start, and asks for its committed offset. The checker asks for the rest.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        let keys = self.keys.for_final_reads();
        let poll = |keys: &[String]| Invocation::new("poll", keys.iter().map(|key| (key.clone(), 0)).collect());
        let list = |keys: &[String]| Invocation::new("list_committed_offsets", json!(keys));
        keys.chunks(LOGS_PER_REQUEST).map(poll).chain(keys.chunks(LOGS_PER_REQUEST).map(list)).collect()
    }
}
