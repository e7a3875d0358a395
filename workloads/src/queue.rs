//! The queue workload: unique elements are enqueued at one end and dequeued at the other.
//!
//! Only dequeues observe a queue. A lost element shows when the one behind it is dequeued, and a duplicate when it is
//! dequeued again. After the cluster has been healed, the elements that are left are dequeued. A dequeue with an
//! unknown outcome may have removed the first element, so it explains the loss of one element that was there at the
//! time.

use crate::keys::Keys;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::json;
use std::collections::BTreeMap;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{Checker, FifoQueue, Linearizability, objects::ObjectKind},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, ProcessId},
    seed::rng,
    test::RunSpec,
};

const ENQUEUE: &str = "enqueue";
const DEQUEUE: &str = "dequeue";
/// The share of enqueues where both operations are possible. It is above one half, so that queues are not empty all the
/// time.
const ENQUEUES: f64 = 0.6;
/// Before the final operations, a queue is only dequeued from if it has at least this many elements, as far as is
/// known. So a queue is seldom found empty before the end. A wrong empty reply that is concurrent with many dequeues of
/// unknown outcome may be too expensive to confirm.
const INSIDE_MIN: usize = 3;

#[derive(Clone, Copy, Debug, Default)]
pub struct Queue;

impl Workload for Queue {
    fn name(&self) -> &'static str {
        "queue"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Queue)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(QueueGenerator::new(test))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Linearizability { kind: ObjectKind::Queue, ..Linearizability::default() }), Box::new(FifoQueue)]
    }
}

/// The generator of the operations of [`Queue`].
struct QueueGenerator {
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    /// The number of enqueues so far.
    enqueued: u64,
    /// The greatest number of elements that each queue may have, without enqueues that are still in flight.
    inside: BTreeMap<String, usize>,
}

impl QueueGenerator {
    fn new(test: &RunSpec) -> QueueGenerator {
        let keys = Keys::new((test.concurrency / 3).max(2));
        QueueGenerator { rng: rng(test.seed, "queue"), keys, enqueued: 0, inside: BTreeMap::new() }
    }
}

impl Generator for QueueGenerator {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        let slot = self.rng.random_range(0..self.keys.active());
        let is_dequeue = !self.rng.random_bool(ENQUEUES);
        let key = self.keys.take(slot);
        if is_dequeue && self.inside.get(&key).is_some_and(|&inside| inside >= INSIDE_MIN) {
            return Next::Invoke(Invocation::new(DEQUEUE, json!([key, null])));
        }
        self.enqueued += 1;
        Next::Invoke(Invocation::new(ENQUEUE, json!([key, self.enqueued])))
    }

    fn complete(&mut self, completion: &Event) {
        let Some(key) = completion.value[0].as_str() else { return };
        if completion.kind == EventType::Info {
            self.keys.lost(key);
        }
        let inside = self.inside.entry(key.to_owned()).or_default();
        match (completion.f.as_str(), completion.kind) {
            (ENQUEUE, EventType::Ok | EventType::Info) => *inside += 1,
            // An element may be dequeued before its enqueue has completed.
            (DEQUEUE, EventType::Ok) if !completion.value[1].is_null() => *inside = inside.saturating_sub(1),
            _ => {}
        }
    }

    /// Empties the queues that were used. Each gets two more dequeues than it can have elements,
    /// so that the last ones find it empty.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        let left = |key: &String| self.inside.get(key).copied().unwrap_or_default();
        let dequeues = |key: String| {
            let count = left(&key) + 2;
            std::iter::repeat_n(Invocation::new(DEQUEUE, json!([key, null])), count)
        };
        self.keys.for_final_reads().into_iter().flat_map(dequeues).collect()
    }
}

#[cfg(test)]
mod tests;
