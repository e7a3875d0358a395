//! The generator of the operations of workloads that only add: each addition goes to one of a few keys, and each read
//! returns a whole key.
//!
//! Some processes mostly read. A leader that has been cut off answers no additions, so only a client that seldom adds
//! stays with it for long enough to observe stale reads.

use crate::keys::Keys;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::json;
use whitewater_model::{
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, ProcessId},
    seed::rng,
    test::RunSpec,
};

/// The function name of a read.
pub(crate) const READ: &str = "read";

pub(crate) struct Additions {
    seed: u64,
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    /// The function name of an addition.
    add: &'static str,
    /// Returns the argument of the addition with this number, counted from 1.
    amount: fn(u64) -> u64,
    /// The number of additions so far.
    added: u64,
    /// The share of reads among the operations of a reader.
    of_readers: f64,
}

impl Additions {
    /// Creates a generator whose additions have the function name `add` and the arguments that `amount` returns.
    pub(crate) fn new(test: &RunSpec, add: &'static str, amount: fn(u64) -> u64) -> Additions {
        let keys = Keys::new((test.concurrency / 3).max(2));
        Additions {
            seed: test.seed,
            rng: rng(test.seed, &format!("additions/{add}")),
            keys,
            add,
            amount,
            added: 0,
            of_readers: 0.9,
        }
    }

    /// Makes readers only read. A client that never adds is never redirected to the leader, so it stays with the node
    /// that it reads from.
    pub(crate) fn with_mere_readers(self) -> Additions {
        Additions { of_readers: 1.0, ..self }
    }

    /// Returns the share of reads among the operations of a process. Whether the process is a reader depends on its
    /// number and the seed.
    fn reads(&self, process: ProcessId) -> f64 {
        let is_reader = rng(self.seed, &format!("additions/{}/{process}", self.add)).random_bool(1.0 / 3.0);
        if is_reader { self.of_readers } else { 0.3 }
    }
}

impl Generator for Additions {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        let slot = self.rng.random_range(0..self.keys.active());
        let is_read = self.rng.random_bool(self.reads(process));
        let key = self.keys.take(slot);
        if is_read {
            return Next::Invoke(Invocation::new(READ, json!([key, null])));
        }
        self.added += 1;
        Next::Invoke(Invocation::new(self.add, json!([key, (self.amount)(self.added)])))
    }

    fn complete(&mut self, completion: &Event) {
        if let (Some(key), EventType::Info) = (completion.value[0].as_str(), completion.kind)
            && completion.f == self.add
        {
            self.keys.lost(key);
        }
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        self.keys.read_twice()
    }
}
