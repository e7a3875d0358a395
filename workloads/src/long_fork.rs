//! The long-fork workload: each key is written once, and all keys of a group are read in one operation, at the node
//! that the client is connected to.
//!
//! The reads may be stale. But all nodes go through the same states in the same order, so no two reads may see two
//! writes in opposite orders. If they do, a node has applied another entry than the others.

use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::SliceRandom};
use serde_json::json;
use std::collections::VecDeque;
use whitewater_engine::{
    client::{DataType, OperationKind, ReadConsistency},
    workload::Workload,
};
use whitewater_model::{
    checker::{self, Checker},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, ProcessId},
    seed::rng,
    test::RunSpec,
};

const READ: &str = "read";
const WRITE: &str = "write";
/// The number of keys in a group.
const KEYS: u64 = 3;
/// The number of operations after which a group is retired.
const OPERATIONS_MAX: u32 = 60;
/// The greatest number of groups that are read at the end.
const FINAL_GROUPS_MAX: usize = 200;

#[derive(Clone, Copy, Debug, Default)]
pub struct LongFork;

impl Workload for LongFork {
    fn name(&self) -> &'static str {
        "long-fork"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::RegisterGroup)
    }

    fn reads(&self) -> ReadConsistency {
        ReadConsistency::Stale
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Groups::new(test))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(checker::LongFork)]
    }
}

/// The generator of the operations of [`LongFork`].
struct Groups {
    seed: u64,
    rng: Xoshiro256PlusPlus,
    active: Vec<Group>,
    /// The numbers of the retired groups, oldest first.
    retired: VecDeque<u64>,
    newest: u64,
    /// The number of writes so far. Each writes its number, so that a read of a write that failed shows.
    written: u64,
}

struct Group {
    number: u64,
    operations: u32,
    /// The keys that are still to be written. The last element is written next.
    unwritten: Vec<u64>,
}

fn key(group: u64, key: u64) -> String {
    format!("g{group}:{key}")
}

fn read(group: u64) -> Invocation {
    Invocation::new(READ, (0..KEYS).map(|number| json!(["r", key(group, number), null])).collect())
}

impl Groups {
    fn new(test: &RunSpec) -> Groups {
        let mut rng = rng(test.seed, "long-fork");
        let newest = (test.concurrency as u64 / 3).max(2);
        let active = (1..=newest).map(|number| Group::new(number, &mut rng)).collect();
        Groups { seed: test.seed, rng, active, retired: VecDeque::new(), newest, written: 0 }
    }

    /// Returns whether a process only reads. Such a client is never redirected to the leader, so it stays with the node
    /// that it reads from.
    fn is_reader(&self, process: ProcessId) -> bool {
        rng(self.seed, &format!("long-fork/{process}")).random_bool(0.5)
    }
}

impl Group {
    fn new(number: u64, rng: &mut Xoshiro256PlusPlus) -> Group {
        let mut unwritten: Vec<u64> = (0..KEYS).collect();
        unwritten.shuffle(rng);
        Group { number, operations: 0, unwritten }
    }
}

impl Generator for Groups {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        let is_write = !self.is_reader(process) && self.rng.random_bool(0.2);
        let slot = self.rng.random_range(0..self.active.len());
        let group = &mut self.active[slot];
        group.operations += 1;
        let number = group.number;
        let key_to_write = if is_write { group.unwritten.pop() } else { None };
        if group.operations == OPERATIONS_MAX {
            self.newest += 1;
            self.active[slot] = Group::new(self.newest, &mut self.rng);
            self.retired.push_back(number);
        }
        Next::Invoke(match key_to_write {
            Some(unwritten) => {
                self.written += 1;
                Invocation::new(WRITE, json!([["w", key(number, unwritten), self.written]]))
            }
            None => read(number),
        })
    }

    fn complete(&mut self, completion: &Event) {
        // A write that certainly had no effect may be tried again by any process.
        if completion.f == WRITE
            && completion.kind == EventType::Fail
            && let Some((group, unwritten)) = completion.value[0][1].as_str().and_then(|key| key[1..].split_once(':'))
            && let (Ok(group), Ok(unwritten)) = (group.parse::<u64>(), unwritten.parse())
            && let Some(group) = self.active.iter_mut().find(|active| active.number == group)
        {
            group.unwritten.push(unwritten);
        }
    }

    /// Reads the latest groups twice.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        let used = self.active.iter().filter(|group| group.operations > 0).map(|group| group.number);
        let numbers: Vec<u64> = used.chain(self.retired.iter().rev().copied()).take(FINAL_GROUPS_MAX).collect();
        numbers.iter().chain(&numbers).map(|&number| read(number)).collect()
    }
}

#[cfg(test)]
mod tests;
