//! The kafka workload: clients send messages to logs, and consume them. A consumer asks for the committed offsets of some
//! logs, polls from there on, and commits after each poll that has returned messages.
//!
//! The keys are numbers in quotes, as in Maelstrom. Some nodes calculate the owner of a log from that number.

use crate::keys::Keys;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Map, Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{Checker, MessageLog},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Process, ProcessId},
    seed::rng,
    test::RunSpec,
};

const SEND: &str = "send";
const POLL: &str = "poll";
const COMMIT: &str = "commit_offsets";
const LIST: &str = "list_committed_offsets";
/// The share of a consumer's turns in which it chooses other logs.
const CHANGES: f64 = 0.25;
/// The greatest number of logs that a client consumes at a time.
const LOGS_MAX: usize = 3;

#[derive(Clone, Copy, Debug)]
pub struct Kafka {
    /// How long the nodes may lag, from the first final poll on.
    pub recovery: Duration,
}

impl Workload for Kafka {
    fn name(&self) -> &'static str {
        "kafka"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Log)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Clients {
            rng: rng(test.seed, "kafka"),
            keys: Keys::shaped(test),
            sent: 0,
            consumers: BTreeMap::new(),
        })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(MessageLog { recovery: self.recovery })]
    }
}

struct Clients {
    rng: Xoshiro256PlusPlus,
    keys: Keys,
    sent: u64,
    consumers: BTreeMap<ProcessId, Consumer>,
}

#[derive(Default)]
pub(crate) struct Consumer {
    /// The offset from which each of its logs is polled next.
    pub positions: Map<String, Value>,
    /// The highest offsets of the last poll, until they are committed.
    pub uncommitted: Map<String, Value>,
}

impl Consumer {
    /// Takes the messages that a poll has returned from a log. Returns the offset of the last one.
    pub fn polled(&mut self, key: &str, messages: &Value) -> Option<i64> {
        let last = messages.as_array()?.last()?[0].as_i64()?;
        self.positions.insert(key.to_owned(), last.saturating_add(1).into());
        self.uncommitted.insert(key.to_owned(), last.into());
        Some(last)
    }
}

fn number(key: &str) -> String {
    key.trim_start_matches('k').to_owned()
}

impl Generator for Clients {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        let (consumer, active) = (self.consumers.entry(process).or_default(), self.keys.active());
        let (f, value) = if !consumer.uncommitted.is_empty() {
            (COMMIT, std::mem::take(&mut consumer.uncommitted).into())
        } else if self.rng.random_bool(0.5) {
            self.sent += 1;
            (SEND, json!([number(&self.keys.take(self.rng.random_range(0..active))), self.sent]))
        } else if consumer.positions.is_empty() || self.rng.random_bool(CHANGES) {
            let keys = (0..LOGS_MAX).map(|_| number(self.keys.name(self.rng.random_range(0..active))));
            (LIST, json!(BTreeSet::from_iter(keys)))
        } else {
            (POLL, consumer.positions.clone().into())
        };
        Next::Invoke(Invocation::new(f, value))
    }

    fn complete(&mut self, Event { process, kind, f, value, .. }: &Event) {
        let Process::Client(process) = process else { return };
        if *kind == EventType::Info {
            self.consumers.remove(process);
        }
        let (Some(consumer), Some(answer), EventType::Ok) = (self.consumers.get_mut(process), value.as_object(), kind)
        else {
            return;
        };
        if f == LIST {
            let start = |(key, offset): (&String, &Value)| (key.clone(), offset.as_u64().unwrap_or(0).into());
            consumer.positions = answer.iter().map(start).collect();
        }
        for (key, messages) in answer.iter().filter(|_| f == POLL) {
            consumer.polled(key, messages);
        }
    }

    /// Polls each log from its start, and asks for its committed offset. The checker asks for the rest.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        let keys: Vec<String> = self.keys.for_final_reads().iter().map(|key| number(key)).collect();
        let polls = keys.iter().map(|key| Invocation::new(POLL, json!({key: 0})));
        polls.chain(keys.chunks(LOGS_MAX).map(|keys| Invocation::new(LIST, json!(keys)))).collect()
    }
}
