//! The register workload: reads, writes and compare-and-sets on many keys, each of which must be linearizable.
//!
//! The operations are chosen so that the history reveals as many errors as possible and stays cheap to check:
//! - Every written value is unique in the run, so that a read identifies the write that it saw.
//! - A compare-and-set usually expects a value that was seen lately, so that it often succeeds. Sometimes it expects an
//!   outdated value, or one that was never written, and must fail. A failed one returns the value that it found, and so
//!   serves as a read.
//! - Only a few keys are in use at a time, so that several processes always use the same one. Without concurrency, few
//!   errors can occur.
//! - Some processes mostly read, and write about once a second at any rate. A leader that has been cut off answers no
//!   writes, so only a client that seldom writes stays with it for long enough to observe stale reads.
//! - Each key is retired after a bounded number of operations and of unknown outcomes, because the cost of checking a
//!   key grows faster than its history.
//! - An outage retires some keys at once, and in a run that waits for fail-overs, so does an unknown outcome. Their last
//!   writes are the ones that a restart or a fail-over may lose.

use crate::keys::Keys;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use whitewater_engine::{client::ReadConsistency, workload::Workload};
use whitewater_model::{
    checker::{Checker, Linearizability},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, MISMATCH, ProcessId},
    seed::rng,
    test::RunSpec,
};

const READ: &str = "read";
const WRITE: &str = "write";
pub(crate) const CAS: &str = "cas";

/// The greatest share of writes among the operations of a reader.
const READER_WRITES_MAX: f64 = 0.1;
/// The mean time between two writes of a reader.
const READER_WRITES_EVERY_NS: f64 = 1e9;
/// The share of compare-and-sets that expect a value that was never written. Even a weak promise demands their refusal.
const UNWRITTEN: f64 = 0.05;

#[derive(Clone, Copy, Debug, Default)]
pub struct Register;

impl Workload for Register {
    fn name(&self) -> &'static str {
        "register"
    }

    fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
        (function == CAS).then(|| Box::new(WithoutCas(Register)) as Box<dyn Workload>)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(RegisterGenerator::new(test))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Linearizability::default())]
    }
}

/// A register workload that writes where it would compare and set.
pub(crate) struct WithoutCas<W>(pub(crate) W);

impl<W: Workload> Workload for WithoutCas<W> {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn reads(&self) -> ReadConsistency {
        self.0.reads()
    }

    fn functions(&self) -> &'static [&'static str] {
        &[READ, WRITE]
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(RegisterGenerator { has_cas: false, ..RegisterGenerator::new(test) })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        self.0.checkers()
    }
}

/// The generator of the operations of [`Register`].
struct RegisterGenerator {
    seed: u64,
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    /// The last value that was written or tried.
    value: u64,
    /// The time of the last operation of each client. A process and its successors are one client.
    last_ns: Vec<u64>,
    has_cas: bool,
    /// Whether a compare-and-set has succeeded. A run needs one, and a reader may be the only client that is served.
    has_swapped: bool,
    /// Even a short run needs a compare-and-set that must fail.
    has_expected_unwritten: bool,
    /// Whether an unknown outcome retires keys. Without traces, a lost write is found only if nothing overwrites it.
    preserves: bool,
    /// The operations without an answer since the last one with an answer. One for each client is an outage.
    unanswered: usize,
}

impl RegisterGenerator {
    fn new(test: &RunSpec) -> RegisterGenerator {
        let active = (test.concurrency / 3).max(2);
        RegisterGenerator {
            seed: test.seed,
            rng: rng(test.seed, "register"),
            keys: Keys::of(test, active),
            value: 0,
            last_ns: vec![0; test.concurrency.max(1)],
            has_cas: true,
            has_swapped: false,
            has_expected_unwritten: false,
            preserves: test.pacing.is_some(),
            unanswered: 0,
        }
    }

    fn value(&mut self) -> u64 {
        self.value += 1;
        self.value
    }

    /// Returns the probability that the next operation of a process is a read. Whether the process is a reader depends
    /// on its number and the seed, so it is independent of the home node. The only client is never one.
    fn reads(&mut self, process: ProcessId, now_ns: u64) -> f64 {
        let client = process as usize % self.last_ns.len();
        let idle_ns = now_ns.saturating_sub(std::mem::replace(&mut self.last_ns[client], now_ns));
        let has_readers = self.last_ns.len() > 1 && (self.has_swapped || !self.has_cas);
        let is_reader = has_readers && rng(self.seed, &format!("register/{process}")).random_bool(1.0 / 3.0);
        // The share of writes grows with the time since the last operation, so that a reader writes equally often at
        // any rate.
        if is_reader { 1.0 - (idle_ns as f64 / READER_WRITES_EVERY_NS).min(READER_WRITES_MAX) } else { 0.4 }
    }

    /// Returns the value that a compare-and-set expects: usually the newest known value of the key, sometimes an older
    /// or an unwritten one. Returns `None` if no value is known.
    fn expected(&mut self, slot: usize) -> Option<Value> {
        if self.has_swapped && self.rng.random_bool(UNWRITTEN) {
            return Some(self.value().into());
        }
        let seen = self.keys.seen(slot);
        let newest = seen.len().checked_sub(1)?;
        let position = if self.rng.random_bool(0.75) { newest } else { self.rng.random_range(0..=newest) };
        Some(seen[position].clone())
    }
}

impl Generator for RegisterGenerator {
    fn next(&mut self, now_ns: u64, process: ProcessId) -> Next {
        let slot = self.rng.random_range(0..self.keys.active());
        let reads = self.reads(process, now_ns);
        let (f, argument) = if self.has_cas && !self.has_expected_unwritten && !self.keys.seen(slot).is_empty() {
            self.has_expected_unwritten = true;
            (CAS, json!([self.value(), self.value()]))
        } else if self.rng.random_bool(reads) {
            (READ, Value::Null)
        } else {
            // Half of the changes are compare-and-sets if a value is known. They detect a lost write, which a plain
            // write would hide.
            let expected = if self.rng.random_bool(0.5) { self.expected(slot) } else { None };
            match expected {
                Some(old) if self.has_cas => (CAS, json!([old, self.value()])),
                _ => (WRITE, json!(self.value())),
            }
        };
        let key = self.keys.take(slot);
        Next::Invoke(Invocation::new(f, json!([key, argument])))
    }

    fn complete(&mut self, completion: &Event) {
        let Some(key) = completion.value[0].as_str() else { return };
        let value = &completion.value[1];
        self.has_swapped |= completion.f == CAS && completion.kind == EventType::Ok;
        match (completion.f.as_str(), completion.kind) {
            (READ | WRITE, EventType::Ok) => self.keys.saw(key, value),
            (CAS, EventType::Ok) => self.keys.saw(key, &value[1]),
            (CAS, EventType::Fail) => {
                if let Some(found) = &completion.found {
                    self.keys.saw(key, found);
                }
            }
            (WRITE | CAS, EventType::Info) => self.keys.lost(key),
            _ => {}
        }
        let is_answered = completion.error.as_deref().is_none_or(|error| error == MISMATCH);
        self.unanswered = if is_answered { 0 } else { self.unanswered + 1 };
        if self.preserves && completion.kind == EventType::Info || self.unanswered == self.last_ns.len().max(3) {
            self.keys.preserve_half();
        }
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        self.keys.read_twice()
    }
}

#[cfg(test)]
mod tests;
