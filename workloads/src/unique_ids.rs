//! The unique-ids workload: every client draws ids from the same counter, and no two draws may return the same id.
//!
//! This is weaker than linearizability, but sufficient for many uses of a counter: ids may be skipped, and need not be
//! in order.

use serde_json::Value;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{self, Checker},
    generator::{Generator, Invocation, Next},
    history::ProcessId,
    test::RunSpec,
};

const GENERATE: &str = "generate";
/// The number of ids that are drawn after the cluster has been healed. A system that has lost increments returns some
/// ids again.
const FINAL: usize = 100;

#[derive(Clone, Copy, Debug, Default)]
pub struct UniqueIds;

impl Workload for UniqueIds {
    fn name(&self) -> &'static str {
        "unique-ids"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::UniqueIds)
    }

    fn generator(&self, _test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Ids)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(checker::UniqueIds)]
    }
}

/// The generator of the operations of [`UniqueIds`], which are all the same.
struct Ids;

fn generate() -> Invocation {
    Invocation::new(GENERATE, Value::Null)
}

impl Generator for Ids {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        Next::Invoke(generate())
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        vec![generate(); FINAL]
    }
}

#[cfg(test)]
mod tests;
