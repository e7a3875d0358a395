//! The workloads `delete` and `remove`: clients store keys or the elements of sets, delete some, and read them for the rest of
//! the run. So data that comes back, for example from an old snapshot, violates linearizability.
//!
//! They are apart from `register` and `set`, whose histories can be checked without a search.

use crate::updates::{Items, Updates};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use whitewater_engine::{client::OperationKind, workload::Workload};
use whitewater_model::{
    checker::{Checker, Linearizability, objects::ObjectKind},
    generator::{Generator, Invocation, Next},
    history::{Event, ProcessId},
    seed::rng,
    test::RunSpec,
};

#[derive(Clone, Copy, Debug)]
pub struct Deletions(pub Items);

impl Workload for Deletions {
    fn name(&self) -> &'static str {
        self.kind().own_functions()[0]
    }

    fn kind(&self) -> OperationKind {
        if self.0 == Items::Keys { OperationKind::Delete } else { OperationKind::Remove }
    }

    fn functions(&self) -> &'static [&'static str] {
        self.0.functions()
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Clients { rng: rng(test.seed, "deletions"), updates: Updates::new(self.0, test), updated: Vec::new() })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let kind = if self.0 == Items::Keys { ObjectKind::CasRegister } else { ObjectKind::Set };
        vec![Box::new(Linearizability { kind, ..Linearizability::default() })]
    }
}

struct Clients {
    rng: Xoshiro256PlusPlus,
    updates: Updates,
    /// The key of each update so far.
    updated: Vec<Value>,
}

impl Generator for Clients {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        if self.updated.is_empty() || self.rng.random() {
            let update = self.updates.next(&mut self.rng);
            self.updated.push(update.value[0].clone());
            return Next::Invoke(update);
        }
        // Each order of magnitude of the age is equally likely.
        let age = (self.updated.len() as f64).powf(self.rng.random()) as usize;
        Next::Invoke(Invocation::new("read", json!([self.updated[self.updated.len() - age], null])))
    }

    fn complete(&mut self, completion: &Event) {
        self.updates.complete(completion);
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        self.updates.keys.for_final_reads().iter().map(|key| Invocation::new("read", json!([key, null]))).collect()
    }
}
