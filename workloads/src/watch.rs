//! The watch workload: clients write and delete keys, and watchers follow the changes.
//!
//! The first clients, one at each node, only watch. They have no write that could time out, so they stay connected through
//! faults. One more watcher lags: it pauses, and then resumes with the connection of any other client.

use crate::updates::{Items, Updates};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::json;
use whitewater_engine::{client::OperationKind, workload::Workload};
use whitewater_model::{
    checker::{ChangeStream, Checker, Patience},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Process, ProcessId},
    seed::rng,
    test::RunSpec,
};

/// A watch is short, so that even an impatient client keeps its connection.
const WAIT_MS: u64 = 20;
/// The lagging watcher gives its client back after so many answers without a change.
const TURNS_MAX: u32 = 10;
/// It then pauses for 2ⁿ ms, with an exponent up to this one.
const PAUSE_EXPONENT_MAX: u32 = 12;

#[derive(Clone, Copy, Debug)]
pub struct Watch(pub Patience);

impl Workload for Watch {
    fn name(&self) -> &'static str {
        "watch"
    }

    fn functions(&self) -> &'static [&'static str] {
        &["write", "delete", "watch"]
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Watch
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Clients {
            rng: rng(test.seed, "watch"),
            updates: Updates::new(Items::Keys, test),
            count: test.concurrency.max(1),
            wait_ms: WAIT_MS.min(test.operation_timeout_ms.div_ceil(4)),
            positions: vec![0; test.nodes.min(test.concurrency / 2)],
            laggard: Laggard::default(),
        })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(ChangeStream { patience: self.0, may_repeat: false })]
    }
}

/// A process and its successors are one client.
struct Clients {
    rng: Xoshiro256PlusPlus,
    updates: Updates,
    count: usize,
    wait_ms: u64,
    /// The last position of each client that only watches.
    positions: Vec<u64>,
    laggard: Laggard,
}

#[derive(Default)]
struct Laggard {
    position: u64,
    resumes_ns: u64,
    client: Option<usize>,
    turns: u32,
}

impl Generator for Clients {
    fn next(&mut self, now_ns: u64, process: ProcessId) -> Next {
        let client = process as usize % self.count;
        if let Some(position) = self.positions.get(client) {
            return Next::Invoke(ChangeStream::watch(*position, self.wait_ms));
        }
        // At a low rate, the laggard is always due, and must not keep the only writer from writing.
        if now_ns >= self.laggard.resumes_ns && self.rng.random_ratio(1, TURNS_MAX) {
            self.laggard.client.get_or_insert(client);
        }
        Next::Invoke(match self.laggard.client == Some(client) {
            true => ChangeStream::watch(self.laggard.position, self.wait_ms),
            false => self.updates.next(&mut self.rng),
        })
    }

    fn complete(&mut self, completion: &Event) {
        let (Process::Client(process), "watch") = (completion.process, completion.f.as_str()) else {
            return self.updates.complete(completion);
        };
        let items = || completion.value.as_array().into_iter().flatten();
        let advanced = |position: u64| items().filter_map(|item| item[0].as_u64()).fold(position, u64::max);
        if let Some(position) = self.positions.get_mut(process as usize % self.count) {
            *position = advanced(*position);
            return;
        }
        self.laggard.position = advanced(self.laggard.position);
        self.laggard.turns += 1;
        let has_changes = items().any(|item| !item[1].is_null());
        if has_changes || completion.kind != EventType::Ok || self.laggard.turns == TURNS_MAX {
            let resumes_ns = completion.time + (1_000_000 << self.rng.random_range(0..=PAUSE_EXPONENT_MAX));
            self.laggard = Laggard { position: self.laggard.position, resumes_ns, ..Laggard::default() };
        }
    }

    /// All acknowledged changes have to come before that of the last write, so their loss shows without a timeout.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        vec![Invocation::new("write", json!([self.updates.keys.spare(), 0])), ChangeStream::final_watch(0)]
    }
}
