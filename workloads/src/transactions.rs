//! The common part of workloads with transactions: one to four reads and writes that take effect together, on a few
//! keys at a time.

use crate::keys::Keys;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use whitewater_model::{
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, ProcessId},
    seed::rng,
    test::RunSpec,
};

/// The function name of a transaction.
const TXN: &str = "txn";
/// The micro-operation of a read.
const READ: &str = "r";
/// The share of the transactions that begin a pair, if there are pairs.
const PAIRS: f64 = 0.05;

pub(crate) struct Transactions {
    seed: u64,
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    /// The micro-operation of a write.
    write: &'static str,
    /// The number of writes so far. Each write writes its number.
    written: u64,
    steps_max: usize,
    /// Whether only writes count towards the limit of a key.
    counts_only_writes: bool,
    /// Whether some pairs of transactions write the same two keys in opposite orders, which no other one overwrites.
    has_pairs: bool,
    /// The keys of the second transaction of a pair, if that comes next.
    second: Option<[String; 2]>,
}

impl Transactions {
    /// Creates a generator whose writes are called `write`.
    pub(crate) fn new(test: &RunSpec, write: &'static str) -> Transactions {
        Transactions {
            seed: test.seed,
            rng: rng(test.seed, &format!("transactions/{write}")),
            keys: Keys::shaped(test),
            write,
            written: 0,
            steps_max: test.conventions().transaction_steps_max,
            counts_only_writes: test.conventions().writes_per_key.is_some(),
            has_pairs: false,
            second: None,
        }
    }

    pub(crate) fn with_pairs(self) -> Transactions {
        Transactions { has_pairs: self.steps_max > 1, ..self }
    }

    /// Returns the keys of the next transaction if it belongs to a pair.
    fn pair(&mut self) -> Option<[String; 2]> {
        if self.second.is_some() || !self.has_pairs || !self.rng.random_bool(PAIRS) {
            return self.second.take();
        }
        let (one, other) = (self.keys.spare(), self.keys.spare());
        self.second = Some([other.clone(), one.clone()]);
        Some([one, other])
    }

    fn write(&mut self, key: &str) -> Value {
        self.written += 1;
        json!([self.write, key, self.written])
    }

    /// Returns the share of reads among the micro-operations of a process, which depends on its number and the seed.
    /// Some processes mostly read: a leader that has been cut off answers no writes, so only a client that seldom
    /// writes stays with it for long enough to observe stale reads.
    fn reads(&self, process: ProcessId) -> f64 {
        let is_reader = rng(self.seed, &format!("transactions/{}/{process}", self.write)).random_bool(1.0 / 3.0);
        if is_reader { 0.95 } else { 0.4 }
    }
}

impl Generator for Transactions {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        if let Some(keys) = self.pair() {
            return Next::Invoke(Invocation::new(TXN, keys.iter().map(|key| self.write(key)).collect()));
        }
        let (reads, count) = (self.reads(process), self.rng.random_range(1..=self.steps_max));
        let parts = (0..count).map(|_| {
            let slot = self.rng.random_range(0..self.keys.active());
            let is_read = self.rng.random_bool(reads);
            let key =
                if is_read && self.counts_only_writes { self.keys.name(slot).to_owned() } else { self.keys.take(slot) };
            if is_read { json!([READ, key, null]) } else { self.write(&key) }
        });
        Next::Invoke(Invocation::new(TXN, parts.collect()))
    }

    fn complete(&mut self, completion: &Event) {
        if completion.kind != EventType::Info {
            return;
        }
        for part in completion.value.as_array().into_iter().flatten().filter(|part| part[0] != READ) {
            self.keys.lost(part[1].as_str().unwrap_or_default());
        }
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        final_reads(&self.keys, self.steps_max)
    }
}

/// Reads the keys that were used, and then all of them again: if the first read of a key is wrong, the second one
/// contradicts it.
pub(crate) fn final_reads(keys: &Keys, steps_max: usize) -> Vec<Invocation> {
    let keys = keys.for_final_reads();
    let read = |keys: &[String]| keys.iter().map(|key| json!([READ, key, null])).collect();
    let all = keys.chunks(steps_max).chain(keys.chunks(1));
    all.map(|keys| Invocation::new(TXN, read(keys))).collect()
}
