//! Generated histories of transactions on lists, which are correct by construction. Each transaction takes effect
//! atomically at one moment between its invocation and its completion. If its outcome is unknown, it may also have no
//! effect.

use crate::{
    history::{Outcome, ProcessId},
    seed,
    transactions::{
        KeyType,
        history::{History, NEVER, Op},
    },
};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::Value;

/// The maximum number of operations in a transaction.
const OPERATIONS_MAX: usize = 4;

/// The parameters of a generated history.
#[derive(Clone, Copy, Debug)]
pub struct TransactionRecipe {
    /// The number of transactions.
    pub transactions: u64,
    /// The number of keys that are in use at a time.
    pub keys: u32,
    /// The number of appends after which a key is replaced by a new one.
    pub appends: usize,
    /// The number of clients that work at a time.
    pub clients: u32,
    /// The share of transactions with an unknown outcome, from 0 to 1.
    pub unknown: f64,
    /// The seed of all random decisions.
    pub seed: u64,
}

/// A transaction while the history is generated.
struct Planned {
    process: ProcessId,
    call: u64,
    ret: u64,
    outcome: Outcome,
    parts: Vec<Part>,
}

#[derive(Clone, Copy)]
enum Part {
    /// Appends an element: the key and the element.
    Append(u32, u32),
    /// Reads a list: the key and the number of elements that are returned.
    Read(u32, u32),
}

/// The state of a client.
#[derive(Clone, Copy)]
enum Stage {
    Idle,
    Called(usize),
    Done(usize),
}

struct Maker {
    recipe: TransactionRecipe,
    random: Xoshiro256PlusPlus,
    history: History,
    /// The elements of each list, in their order.
    lists: Vec<Vec<u32>>,
    /// The keys in use, each with the number of appends that have begun.
    active: Vec<(u32, usize)>,
    planned: Vec<Planned>,
    appended: u64,
    index: u64,
}

/// Generates the history of a recipe, in the form that the checker uses.
///
/// # Panics
/// Does not panic, because every element is appended only once.
pub fn transactions(recipe: TransactionRecipe) -> History {
    let random = seed::rng(recipe.seed, "synthetic transactions");
    let mut maker = Maker {
        random,
        history: History::new(KeyType::ListAppend),
        lists: Vec::new(),
        active: Vec::new(),
        planned: Vec::new(),
        appended: 0,
        index: 0,
        recipe,
    };
    maker.active = (0..recipe.keys).map(|_| (maker.fresh_key(), 0)).collect();
    maker.run();
    let Maker { mut history, lists, planned, .. } = maker;
    for transaction in planned {
        let is_known = transaction.outcome == Outcome::Ok;
        let ops: Vec<Op> = transaction
            .parts
            .into_iter()
            .filter_map(|part| match part {
                Part::Append(key, version) => Some(Op::Write { key, version }),
                Part::Read(key, len) => {
                    is_known.then(|| history.list(key, lists[key as usize][..len as usize].iter().copied()))
                }
            })
            .collect();
        let Planned { process, outcome, call, ret, .. } = transaction;
        history.push(process, outcome, (call, ret), &ops).expect("every element is appended once");
    }
    history
}

impl Maker {
    fn fresh_key(&mut self) -> u32 {
        self.lists.push(Vec::new());
        self.history.key(&Value::from(self.lists.len()))
    }

    fn run(&mut self) {
        let mut clients: Vec<(ProcessId, Stage)> =
            (0..u64::from(self.recipe.clients)).map(|process| (process, Stage::Idle)).collect();
        loop {
            let at = self.random.random_range(0..clients.len());
            let (process, stage) = clients[at];
            clients[at].1 = match stage {
                Stage::Idle if self.planned.len() as u64 == self.recipe.transactions => {
                    if clients.iter().all(|(_, stage)| matches!(stage, Stage::Idle)) {
                        return;
                    }
                    Stage::Idle
                }
                Stage::Idle => Stage::Called(self.begin(process)),
                Stage::Called(id) if self.random.random_bool(self.recipe.unknown) => {
                    if self.random.random_bool(0.5) {
                        self.take_effect(id);
                    }
                    // The transaction may still be running, so the client continues as a new process.
                    clients[at].0 += u64::from(self.recipe.clients);
                    self.index += 1;
                    Stage::Idle
                }
                Stage::Called(id) => {
                    self.take_effect(id);
                    Stage::Done(id)
                }
                Stage::Done(id) => {
                    (self.planned[id].outcome, self.planned[id].ret) = (Outcome::Ok, self.index);
                    self.index += 1;
                    Stage::Idle
                }
            };
        }
    }

    fn begin(&mut self, process: ProcessId) -> usize {
        let count = self.random.random_range(1..=OPERATIONS_MAX);
        let parts = (0..count).map(|_| self.part()).collect();
        self.planned.push(Planned { process, call: self.index, ret: NEVER, outcome: Outcome::Info, parts });
        self.index += 1;
        self.planned.len() - 1
    }

    fn part(&mut self) -> Part {
        let slot = self.random.random_range(0..self.active.len());
        let (key, appends) = self.active[slot];
        if self.random.random_bool(0.5) {
            return Part::Read(key, 0);
        }
        self.appended += 1;
        self.active[slot].1 += 1;
        if appends + 1 == self.recipe.appends {
            self.active[slot] = (self.fresh_key(), 0);
        }
        Part::Append(key, self.history.version(key, &Value::from(self.appended)))
    }

    fn take_effect(&mut self, id: usize) {
        for part in &mut self.planned[id].parts {
            match part {
                Part::Append(key, version) => self.lists[*key as usize].push(*version),
                Part::Read(key, len) => *len = self.lists[*key as usize].len() as u32,
            }
        }
    }
}
