//! Generated histories of one register per key, for comparing checkers. A history is correct by construction, because
//! every operation takes effect at one moment between its invocation and its completion. An operation with an unknown
//! outcome takes effect at any later moment, or never. Optionally, a history contains one provable violation.
//!
//! Histories are generated event by event, so the memory usage depends only on the number of open operations.

mod injection;
mod transactions;

#[doc(hidden)]
pub use crate::deprecated::synthetic::*;
pub use injection::Injection;
#[doc(hidden)]
pub use transactions::transactions_on_rows;
#[doc(hidden)]
pub use transactions::{TransactionRecipe, transactions};

use crate::history::MISMATCH;
use crate::history::{Event, EventIndex, EventType, Process, ProcessId};
use crate::seed;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::VecDeque;

/// The probability, at each step, that an operation whose client has given up takes effect.
const LATE_SHARE: f64 = 0.1;
/// The share of compare-and-sets that expect a random value instead of the current one.
const MISTAKEN_SHARE: f64 = 0.1;

/// The parameters of a generated history.
#[derive(Clone, Debug)]
pub struct Recipe {
    /// The number of operations.
    pub operations: u64,
    /// The number of keys.
    pub keys: u32,
    /// The number of clients that work at a time.
    pub clients: u32,
    /// The share of operations with an unknown outcome, from 0 to 1.
    pub unknown: f64,
    /// The share of reads, from 0 to 1.
    pub reads: f64,
    /// The share of compare-and-sets, from 0 to 1. The remaining operations are writes.
    pub cas: f64,
    /// The number of different values that are written to a key repeatedly; `None` if no value is written twice.
    pub values: Option<u64>,
    /// Whether a failed compare-and-set records the current value that it found.
    pub found: bool,
    /// The violation that is injected once, if there is one.
    pub injection: Option<Injection>,
    /// The seed of all random decisions.
    pub seed: u64,
}

/// The action of an operation. Values are numbers, and 0 is the initial value, "no value".
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Reads this value. In an invocation, the value has no meaning.
    Read(u64),
    /// Writes this value.
    Write(u64),
    /// Writes a new value if the current one is as expected.
    Cas {
        /// The expected value.
        old: u64,
        /// The new value.
        new: u64,
        /// In a failed compare-and-set, the current value, if it is recorded.
        found: Option<u64>,
    },
}

/// An event of a generated history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The position in the history.
    pub index: EventIndex,
    /// The time in ns.
    pub time: u64,
    pub process: ProcessId,
    pub key: u32,
    /// The type of the event. It is `Fail` only for a compare-and-set that found another value.
    pub kind: EventType,
    pub action: Action,
}

impl Step {
    /// Converts the step into an event, as in `history.jsonl`.
    pub fn event(&self) -> Event {
        let failed = self.kind == EventType::Fail;
        let (f, said, found) = match self.action {
            Action::Read(seen) => ("read", if self.kind == EventType::Ok { value(seen) } else { Value::Null }, None),
            Action::Write(new) => ("write", value(new), None),
            Action::Cas { old, new, found } => ("cas", json!([value(old), value(new)]), found.filter(|_| failed)),
        };
        let error = match self.kind {
            EventType::Fail => Some(MISMATCH.to_owned()),
            EventType::Info => Some("timeout".to_owned()),
            EventType::Invoke | EventType::Ok => None,
        };
        Event {
            index: self.index,
            time: self.time,
            process: Process::Client(self.process),
            kind: self.kind,
            f: f.to_owned(),
            value: json!([format!("k{}", self.key), said]),
            error,
            found: found.map(value),
            node: None,
        }
    }
}

fn value(number: u64) -> Value {
    if number == 0 { Value::Null } else { Value::from(number) }
}

/// An operation that a client has begun.
#[derive(Clone, Copy, Debug)]
struct Open {
    key: u32,
    action: Action,
    /// The type of its completion, after it has taken effect.
    end: Option<EventType>,
}

/// A generator that returns a history event by event.
#[derive(Debug)]
pub struct Synthetic {
    recipe: Recipe,
    random: Xoshiro256PlusPlus,
    registers: Vec<u64>,
    /// Each client's process number and its open operation.
    clients: Vec<(ProcessId, Option<Open>)>,
    /// Writes and compare-and-sets whose clients have given up, and that may still take effect.
    adrift: Vec<Open>,
    /// Events that must come next, without random decisions.
    script: VecDeque<(ProcessId, u32, EventType, Action)>,
    /// The number of operations after which the injected violation begins.
    wrong_at: Option<u64>,
    busy: u32,
    begun: u64,
    fresh: u64,
    index: EventIndex,
    time: u64,
}

impl Synthetic {
    /// Creates the generator for a recipe.
    pub fn new(recipe: Recipe) -> Synthetic {
        let mut random = seed::rng(recipe.seed, "synthetic history");
        let script = recipe.injection.map_or(0, Injection::operations);
        let wrong_at = recipe.injection.map(|_| random.random_range(0..=recipe.operations.saturating_sub(script)));
        Synthetic {
            random,
            registers: vec![0; recipe.keys as usize],
            clients: (0..u64::from(recipe.clients)).map(|process| (process, None)).collect(),
            adrift: Vec::new(),
            script: VecDeque::new(),
            wrong_at,
            busy: 0,
            begun: 0,
            // Injected values must differ from those that are written repeatedly.
            fresh: recipe.values.unwrap_or(0),
            index: 0,
            time: 0,
            recipe,
        }
    }

    fn next_value(&mut self) -> u64 {
        match self.recipe.values {
            Some(values) => self.random.random_range(1..=values),
            None => self.fresh_value(),
        }
    }

    fn fresh_value(&mut self) -> u64 {
        self.fresh += 1;
        self.fresh
    }

    fn action(&mut self, key: u32) -> Action {
        let kind = self.random.random::<f64>();
        if kind < self.recipe.reads {
            return Action::Read(0);
        }
        if kind >= self.recipe.reads + self.recipe.cas {
            return Action::Write(self.next_value());
        }
        // A wrong expectation is like that of a client that read the value long ago, or another key.
        let is_mistaken = self.random.random_bool(MISTAKEN_SHARE);
        let current = self.registers[key as usize];
        let old = if is_mistaken { self.random.random_range(0..=self.fresh.max(1)) } else { current };
        let new = self.next_value();
        Action::Cas { old, new, found: None }
    }

    /// Lets an operation take effect on the register, and records its result.
    fn take_effect(&mut self, open: &mut Open) {
        let register = &mut self.registers[open.key as usize];
        let mut end = EventType::Ok;
        match &mut open.action {
            Action::Read(seen) => *seen = *register,
            Action::Write(new) => *register = *new,
            Action::Cas { old, new, .. } if *old == *register => *register = *new,
            Action::Cas { found, .. } => {
                *found = self.recipe.found.then_some(*register);
                end = EventType::Fail;
            }
        }
        open.end = Some(end);
    }

    /// Performs the next step of a client. Returns the event, if the step has one.
    fn act(&mut self, client: usize) -> Option<(ProcessId, u32, EventType, Action)> {
        let (process, doing) = self.clients[client];
        let Some(mut open) = doing else { return self.begin(client) };
        let step = |kind: EventType, action: Action| Some((process, open.key, kind, action));
        match open.end {
            Some(end) => {
                self.free(client, process);
                step(end, open.action)
            }
            None if self.random.random_bool(self.recipe.unknown) => {
                // The operation may still be running, so the client continues as a new process.
                self.free(client, process + u64::from(self.recipe.clients));
                self.adrift.extend(Some(open).filter(|open| !matches!(open.action, Action::Read(_))));
                step(EventType::Info, open.action)
            }
            None => {
                self.take_effect(&mut open);
                self.clients[client].1 = Some(open);
                None
            }
        }
    }

    fn begin(&mut self, client: usize) -> Option<(ProcessId, u32, EventType, Action)> {
        let process = self.clients[client].0;
        let key = self.random.random_range(0..self.recipe.keys);
        if let (Some(injection), true) = (self.recipe.injection, self.wrong_at == Some(self.begun)) {
            self.wrong_at = None;
            self.begun += injection.operations();
            self.inject(injection, process, key);
            return None;
        }
        if self.begun >= self.recipe.operations {
            return None;
        }
        let action = self.action(key);
        self.begun += 1;
        self.busy += 1;
        self.clients[client].1 = Some(Open { key, action, end: None });
        Some((process, key, EventType::Invoke, action))
    }

    fn free(&mut self, client: usize, process: ProcessId) {
        self.clients[client] = (process, None);
        self.busy -= 1;
    }

    fn is_over(&self) -> bool {
        self.busy == 0 && self.wrong_at.is_none() && self.begun >= self.recipe.operations
    }
}

impl Iterator for Synthetic {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        let (process, key, kind, action) = loop {
            if let Some(step) = self.script.pop_front() {
                break step;
            }
            if self.is_over() {
                return None;
            }
            if !self.adrift.is_empty() && self.random.random_bool(LATE_SHARE) {
                let late = self.random.random_range(0..self.adrift.len());
                let mut late = self.adrift.swap_remove(late);
                self.take_effect(&mut late);
            }
            let client = self.random.random_range(0..self.clients.len());
            if let Some(step) = self.act(client) {
                break step;
            }
        };
        self.time += self.random.random_range(1..2_000);
        self.index += 1;
        Some(Step { index: self.index - 1, time: self.time, process, key, kind, action })
    }
}
