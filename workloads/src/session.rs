//! The session workload: clients send a command again until they know its outcome, in a session that must execute it
//! once.
//!
//! The commands are increments of counters, because the reply to an increment shows how many were executed before it.
//! Each command has a number within the session of its client, and only by this number can the system recognize it:
//! - A command with an unknown outcome is sent again, with its number, by the next process in the same slot. For the
//!   system this is the same client. The first attempt may still be in flight.
//! - A command that was answered is sometimes sent again, soon or late, as if the reply had been lost. So the
//!   repetition reaches nodes that have been restarted or have installed the leader's snapshot since.

mod exactly_once;

use exactly_once::ExactlyOnce;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};
use whitewater_engine::{
    client::{DataType, EXPIRED, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::Checker,
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Process, ProcessId},
    seed::rng,
    test::RunSpec,
};

const OPEN: &str = "open";
const INCREMENT: &str = "increment";
const READ: &str = "read";
/// The number of answered commands that a client may send again. It is less than the 16 replies that a session keeps.
const ANSWERED_MAX: usize = 12;

#[derive(Clone, Copy, Debug, Default)]
pub struct Session;

impl Workload for Session {
    fn name(&self) -> &'static str {
        "session"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::SessionCounter)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(SessionGenerator::new(test))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(ExactlyOnce)]
    }
}

/// The generator of the operations of [`Session`].
struct SessionGenerator {
    rng: Xoshiro256PlusPlus,
    keys: u64,
    /// The number of clients. The successive processes of a slot are one client.
    slots: u64,
    clients: BTreeMap<u64, Client>,
}

/// A client, as the system identifies it.
#[derive(Default)]
struct Client {
    session: Option<u64>,
    /// The number of the last command.
    number: u64,
    /// The command whose outcome is unknown.
    open: Option<Invocation>,
    /// Commands that were answered, the latest last.
    answered: VecDeque<Invocation>,
}

impl SessionGenerator {
    fn new(test: &RunSpec) -> SessionGenerator {
        let slots = test.concurrency as u64;
        SessionGenerator { rng: rng(test.seed, "session"), keys: (slots / 3).max(2), slots, clients: BTreeMap::new() }
    }
}

impl Generator for SessionGenerator {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        let SessionGenerator { rng, keys, slots, clients } = self;
        let client = clients.entry(process % *slots).or_default();
        let Some(session) = client.session else { return Next::Invoke(Invocation::new(OPEN, Value::Null)) };
        if let Some(open) = &client.open {
            return Next::Invoke(open.clone());
        }
        let key = format!("c{}", rng.random_range(0..*keys));
        if rng.random_bool(0.2) {
            return Next::Invoke(Invocation::new(READ, json!([key, null])));
        }
        if !client.answered.is_empty() && rng.random_bool(0.3) {
            let again = rng.random_range(0..client.answered.len());
            return Next::Invoke(client.answered[again].clone());
        }
        client.number += 1;
        let increment = Invocation::new(INCREMENT, json!([key, [session, client.number]]));
        client.open = Some(increment.clone());
        Next::Invoke(increment)
    }

    fn complete(&mut self, completion: &Event) {
        let Process::Client(process) = completion.process else { return };
        let client = self.clients.entry(process % self.slots).or_default();
        match (completion.f.as_str(), completion.kind) {
            (OPEN, EventType::Ok) => *client = Client { session: completion.value.as_u64(), ..Client::default() },
            // `open` is `None` if the command had been answered before.
            (INCREMENT, EventType::Ok) => {
                if let Some(answered) = client.open.take() {
                    client.answered.push_back(answered);
                }
                if client.answered.len() > ANSWERED_MAX {
                    client.answered.pop_front();
                }
            }
            // The session has expired, so the outcome of the command stays unknown.
            (INCREMENT, _) if completion.error.as_ref().is_some_and(|error| error.contains(EXPIRED)) => {
                *client = Client::default();
            }
            _ => {}
        }
    }

    /// Reads every counter twice: if the first read is wrong, the second one contradicts it.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        let keys = (0..self.keys).chain(0..self.keys);
        keys.map(|key| Invocation::new(READ, json!([format!("c{key}"), null]))).collect()
    }
}

#[cfg(test)]
mod tests;
