//! The workloads `broadcast` and `g-set`: clients add elements to one set at any node, and read the whole set. Every node
//! has to end with every element. The two differ only in the names of their requests.

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::json;
use std::time::Duration;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{self, Checker},
    generator::{Generator, Invocation, Next},
    history::ProcessId,
    seed::rng,
    test::RunSpec,
};

const KEY: &str = "set";

#[derive(Clone, Copy, Debug)]
pub struct Broadcast {
    /// [`DataType::Broadcast`] or [`DataType::GrowingSet`].
    pub data: DataType,
    /// How long the nodes may differ, from the first final read on.
    pub recovery: Duration,
}

impl Workload for Broadcast {
    fn name(&self) -> &'static str {
        if self.data == DataType::Broadcast { "broadcast" } else { "g-set" }
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(self.data)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        let add = if self.data == DataType::Broadcast { "broadcast" } else { "add" };
        let few = test.conventions().small_set_size.into();
        Box::new(Elements { rng: rng(test.seed, "broadcast"), add, added: 0, few })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(checker::Broadcast { recovery: self.recovery })]
    }
}

struct Elements {
    rng: Xoshiro256PlusPlus,
    /// The function of an addition.
    add: &'static str,
    added: u64,
    few: f64,
}

fn read() -> Invocation {
    Invocation::new("read", json!([KEY, null]))
}

impl Generator for Elements {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        if self.rng.random_bool((self.few / self.few.max(self.added as f64)).powi(2) / 2.0) {
            return Next::Invoke(read());
        }
        self.added += 1;
        Next::Invoke(Invocation::new(self.add, json!([KEY, self.added - 1])))
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        vec![read()]
    }
}
