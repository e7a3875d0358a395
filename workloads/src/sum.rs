//! The workloads `g-counter` and `pn-counter`: clients add small numbers to one counter at any node, and read it. Every
//! node has to end with the same sum.

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::json;
use std::{ops::Range, time::Duration};
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{Checker, objects::ObjectKind, promise::Eventual},
    generator::{Generator, Invocation, Next},
    history::ProcessId,
    seed::rng,
    test::RunSpec,
};

const KEY: &str = "counter";

#[derive(Clone, Copy, Debug)]
pub struct Sum {
    /// Whether clients also add negative numbers.
    pub may_fall: bool,
    /// How long the nodes may differ, from the first final read on.
    pub recovery: Duration,
}

impl Workload for Sum {
    fn name(&self) -> &'static str {
        if self.may_fall { "pn-counter" } else { "g-counter" }
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Sum { may_fall: self.may_fall })
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Deltas { rng: rng(test.seed, "sum"), range: if self.may_fall { -5..5 } else { 0..5 } })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Eventual { kind: ObjectKind::Counter, recovery: self.recovery, ..Eventual::default() })]
    }
}

struct Deltas {
    rng: Xoshiro256PlusPlus,
    range: Range<i64>,
}

fn read() -> Invocation {
    Invocation::new("read", json!([KEY, null]))
}

impl Generator for Deltas {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        // Maelstrom's `g-counter` is its `pn-counter` without the negative half of the additions.
        let additions = if self.range.start < 0 { 0.5 } else { 1.0 / 3.0 };
        Next::Invoke(match self.rng.random_bool(additions) {
            true => Invocation::new("add", json!([KEY, self.rng.random_range(self.range.clone())])),
            false => read(),
        })
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        vec![read()]
    }
}
