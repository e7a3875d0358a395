//! The common part of workloads with transactions: one to four reads and writes that take effect together, on a few
//! keys at a time.

use crate::keys::Keys;
use harness::{
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, ProcessId},
    seed::rng,
    test::Test,
};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::json;

/// The function name of a transaction.
const TXN: &str = "txn";
/// The micro-operation of a read.
const READ: &str = "r";
/// The greatest number of micro-operations in a transaction.
const OPERATIONS_MAX: usize = 4;

pub(crate) struct Transactions {
    seed: u64,
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    /// The micro-operation of a write.
    write: &'static str,
    /// The number of writes so far. Each write writes its number.
    written: u64,
}

impl Transactions {
    /// Creates a generator whose writes are called `write`.
    pub(crate) fn new(test: &Test, write: &'static str) -> Transactions {
        let (seed, keys) = (test.seed, Keys::new((test.concurrency / 3).max(2)));
        Transactions { seed, rng: rng(seed, &format!("transactions/{write}")), keys, write, written: 0 }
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
        let (reads, count) = (self.reads(process), self.rng.random_range(1..=OPERATIONS_MAX));
        let parts = (0..count).map(|_| {
            let slot = self.rng.random_range(0..self.keys.active());
            let key = self.keys.take(slot);
            if self.rng.random_bool(reads) {
                return json!([READ, key, null]);
            }
            self.written += 1;
            json!([self.write, key, self.written])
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

    /// Reads the keys that were used, and then all of them again: if the first read of a key is
    /// wrong, the second one contradicts it.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        let keys = self.keys.for_final_reads();
        let read = |keys: &[String]| keys.iter().map(|key| json!([READ, key, null])).collect();
        let all = keys.chunks(OPERATIONS_MAX).chain(keys.chunks(1));
        all.map(|keys| Invocation::new(TXN, read(keys))).collect()
    }
}
