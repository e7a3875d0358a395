//! The lock workload: a process acquires a lock, draws a fencing token, writes under it a few times, and releases the
//! lock.
//!
//! The holder of a lock draws its token from a counter while it holds the lock, so that later holders have greater tokens
//! (Kleppmann, "How to do distributed locking", 2016). Each write appends an element with the token to a list, so that
//! the list shows the order in which writes took effect. The system does not compare tokens; the checker does.
//!
//! If the outcome of a holder's last operation is unknown, the lock may stay held for ever, because replicated state
//! has no time-to-live. Such a lock is retired. No other process releases it, so a release that is executed late never
//! frees the lock of another holder.
//!
//! The system does not know who holds a lock. So clients test a refusal by releasing a lock that they never acquire.

mod fencing;

use crate::{keys::Keys, part::Part};
use fencing::Fencing;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{Checker, objects::ObjectKind},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Process, ProcessId},
    seed::rng,
    test::RunSpec,
};

const ACQUIRE: &str = "acquire";
const DRAW: &str = "draw";
const APPEND: &str = "append";
const READ: &str = "read";
const RELEASE: &str = "release";
/// The greatest number of writes under one token.
const WRITES_MAX: u32 = 3;
/// The share of releases among the operations of a process without a lock.
const WRONG_RELEASES: f64 = 0.02;

const MUTUAL_EXCLUSION: Part =
    Part { name: "mutual-exclusion", functions: &[ACQUIRE, RELEASE], kind: ObjectKind::Mutex };
const WRITES: Part = Part { name: "linearizability", functions: &[APPEND, READ], kind: ObjectKind::AppendList };

#[derive(Clone, Copy, Debug, Default)]
pub struct Lock;

impl Workload for Lock {
    fn name(&self) -> &'static str {
        "lock"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Lock)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(LockGenerator::new(test))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(MUTUAL_EXCLUSION), Box::new(Fencing), Box::new(WRITES)]
    }
}

/// The generator of the operations of [`Lock`].
struct LockGenerator {
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    /// The lock that each process holds.
    held: BTreeMap<ProcessId, Held>,
    /// The lock that clients release but never acquire. Its first release sets this field.
    unused: Option<String>,
    /// Even a short run needs an attempt to acquire a lock that is held.
    has_contended: bool,
}

struct Held {
    key: String,
    token: Option<i64>,
    /// The number of writes so far, and the number after which the process releases the lock.
    written: u32,
    wanted: u32,
}

impl LockGenerator {
    fn new(test: &RunSpec) -> LockGenerator {
        let keys = Keys::new((test.concurrency / 2).max(2));
        LockGenerator { rng: rng(test.seed, "lock"), keys, held: BTreeMap::new(), unused: None, has_contended: false }
    }

    fn next_without_lock(&mut self) -> Invocation {
        if self.unused.is_none() || self.rng.random_bool(WRONG_RELEASES) {
            let key = self.unused.get_or_insert_with(|| self.keys.spare());
            return Invocation::new(RELEASE, json!([key, null]));
        }
        if !self.has_contended
            && let Some(held) = self.held.values().next()
        {
            return Invocation::new(ACQUIRE, json!([held.key, null]));
        }
        let slot = self.rng.random_range(0..self.keys.active());
        let f = if self.rng.random_bool(0.1) { READ } else { ACQUIRE };
        Invocation::new(f, json!([self.keys.take(slot), null]))
    }
}

impl Generator for LockGenerator {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        let Some(Held { key, token, written, wanted }) = self.held.get(&process) else {
            return Next::Invoke(self.next_without_lock());
        };
        Next::Invoke(match token {
            None => Invocation::new(DRAW, json!([key, null])),
            // Each element is unique, so that a list identifies the writes.
            Some(token) if written < wanted => Invocation::new(APPEND, json!([key, format!("{token}/{written}")])),
            Some(_) => Invocation::new(RELEASE, json!([key, null])),
        })
    }

    fn complete(&mut self, completion: &Event) {
        let (Process::Client(process), Some(key)) = (completion.process, completion.value[0].as_str()) else { return };
        self.has_contended |= completion.f == ACQUIRE && completion.kind != EventType::Ok;
        let is_read = completion.f == READ;
        if completion.kind == EventType::Info && !is_read {
            self.held.remove(&process);
            self.keys.give_up(key);
            return;
        }
        let is_done = completion.kind == EventType::Ok;
        match (completion.f.as_str(), self.held.get_mut(&process)) {
            (ACQUIRE, _) if is_done => {
                let wanted = self.rng.random_range(0..=WRITES_MAX);
                self.held.insert(process, Held { key: key.to_owned(), token: None, written: 0, wanted });
            }
            (DRAW, Some(held)) if is_done => held.token = completion.value[1].as_i64(),
            (APPEND, Some(held)) if is_done => held.written += 1,
            (RELEASE, _) if is_done || completion.found.is_some() => {
                self.held.remove(&process);
            }
            // The operation had no effect, so the process tries again.
            _ => {}
        }
    }

    /// Reads twice what was written under the locks that were used.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        self.keys.read_twice()
    }
}

/// Returns the token under which an element was written.
fn token(element: &Value) -> Option<i64> {
    element.as_str()?.split('/').next()?.parse().ok()
}

#[cfg(test)]
mod tests;
