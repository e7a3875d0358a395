//! Generated histories of transactions on lists, which are correct by construction. Each transaction takes effect
//! atomically at one moment between its invocation and its completion. If its outcome is unknown, it may also have no
//! effect.

use crate::{
    history::{Outcome, ProcessId},
    seed,
    transactions::{
        KeyType,
        history::{
            History, NEVER, Op,
            rows::{Answer, Function, RowStep},
        },
    },
};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::Value;

/// The maximum number of operations in a transaction.
const OPERATIONS_MAX: usize = 4;

/// In a history with rows, the share of the reads that are a `select`, and the number of its keys.
const SELECTS: f64 = 0.3;
const SELECTED_KEYS: usize = 3;
/// The share of its steps that are an `exists` or a `delete` of a full row.
const ON_FULL_ROW: f64 = 0.05;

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
    /// A step on a row, with the number of elements that the row has.
    Row(RowStep, u32),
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
    has_rows: bool,
    /// For each key, the number of acknowledged appends.
    acknowledged: Vec<usize>,
    is_deleted: Vec<bool>,
    /// The latest key all of whose appends are acknowledged.
    full: Option<u32>,
    planned: Vec<Planned>,
    appended: u64,
    index: u64,
}

/// Generates the history of a recipe, in the form that the checker uses.
///
/// # Panics
/// Does not panic, because every element is appended only once.
pub fn transactions(recipe: TransactionRecipe) -> History {
    generate(recipe, false)
}

/// The same, with predicate reads and deletions.
pub fn transactions_on_rows(recipe: TransactionRecipe) -> History {
    generate(recipe, true)
}

fn generate(recipe: TransactionRecipe, has_rows: bool) -> History {
    let random = seed::rng(recipe.seed, "synthetic transactions");
    let mut maker = Maker {
        random,
        history: History::new(KeyType::ListAppend),
        lists: Vec::new(),
        active: Vec::new(),
        has_rows,
        acknowledged: Vec::new(),
        is_deleted: Vec::new(),
        full: None,
        planned: Vec::new(),
        appended: 0,
        index: 0,
        recipe,
    };
    maker.active = (0..recipe.keys).map(|_| (maker.fresh_key(), 0)).collect();
    maker.run();
    let Maker { mut history, lists, planned, .. } = maker;
    for transaction in planned {
        transaction.add_to(&mut history, &lists);
    }
    history
}

impl Planned {
    fn add_to(self, history: &mut History, lists: &[Vec<u32>]) {
        let (mut ops, mut rows) = (Vec::new(), Vec::new());
        let mut list = |key: u32, len: u32| history.list(key, lists[key as usize][..len as usize].iter().copied());
        for part in self.parts {
            let at = ops.len() as u32;
            match (part, self.outcome) {
                (Part::Append(key, version), _) => ops.push(Op::Write { key, version }),
                (Part::Read(key, len), Outcome::Ok) => ops.push(list(key, len)),
                (Part::Row(step, len), Outcome::Ok) => {
                    let answer = if len < step.length { Answer::Absent } else { Answer::Present };
                    let step = RowStep { answer, at, ..step };
                    rows.push(step);
                    ops.extend(step.has_list().then(|| list(step.key, len)));
                }
                (Part::Row(step, _), _) if step.function == Function::Delete => rows.push(RowStep { at, ..step }),
                _ => {}
            }
        }
        history.push(self.process, self.outcome, (self.call, self.ret), &ops).expect("every element is appended once");
        history.push_rows(&rows);
    }
}

impl Maker {
    fn fresh_key(&mut self) -> u32 {
        self.lists.push(Vec::new());
        self.acknowledged.push(0);
        self.is_deleted.push(false);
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
                    self.acknowledge(id);
                    self.index += 1;
                    Stage::Idle
                }
            };
        }
    }

    fn begin(&mut self, process: ProcessId) -> usize {
        let count = self.random.random_range(1..=OPERATIONS_MAX);
        let mut parts = Vec::with_capacity(count);
        for _ in 0..count {
            self.add_step(&mut parts);
        }
        self.planned.push(Planned { process, call: self.index, ret: NEVER, outcome: Outcome::Info, parts });
        self.index += 1;
        self.planned.len() - 1
    }

    fn add_step(&mut self, parts: &mut Vec<Part>) {
        let step = |function, key| RowStep::new(function, key, Answer::Unknown, 0);
        if let Some(key) = self.full.filter(|_| self.has_rows && self.random.random_bool(ON_FULL_ROW)) {
            let function = if self.random.random() { Function::Exists } else { Function::Delete };
            return parts.push(Part::Row(step(function, key), 0));
        }
        match self.part() {
            Part::Read(first, _) if self.has_rows && self.random.random_bool(SELECTS) => {
                let length = self.lists[first as usize].len() as u32 + 1;
                let keys = self.active.iter().map(|&(key, _)| key).skip_while(|&key| key != first);
                for key in keys.take(SELECTED_KEYS) {
                    parts
                        .push(Part::Row(RowStep { length, continues: key != first, ..step(Function::Select, key) }, 0));
                }
            }
            part => parts.push(part),
        }
    }

    fn acknowledge(&mut self, id: usize) {
        for part in &self.planned[id].parts {
            let Part::Append(key, _) = *part else { continue };
            self.acknowledged[key as usize] += 1;
            if self.acknowledged[key as usize] == self.recipe.appends {
                self.full = Some(key);
            }
        }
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
                Part::Row(step, len) => {
                    let key = step.key as usize;
                    *len = if self.is_deleted[key] { 0 } else { self.lists[key].len() as u32 };
                    self.is_deleted[key] |= step.function == Function::Delete;
                }
                Part::Read(key, _) if self.is_deleted[*key as usize] => {
                    *part = Part::Row(RowStep::new(Function::Read, *key, Answer::Unknown, 0), 0);
                }
                Part::Read(key, len) => *len = self.lists[*key as usize].len() as u32,
            }
        }
    }
}
