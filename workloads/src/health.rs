//! The workload of a system without a client and without commands. The runner repeats the health checks of the nodes, and
//! judges them itself.

use whitewater_engine::workload::Workload;
use whitewater_model::{
    checker::Checker,
    generator::{Generator, Sequence},
    test::{HEALTH, RunSpec},
};

#[derive(Clone, Copy, Debug)]
pub struct HealthChecks;

impl Workload for HealthChecks {
    fn name(&self) -> &'static str {
        HEALTH
    }

    fn functions(&self) -> &'static [&'static str] {
        &[]
    }

    fn generator(&self, _test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Sequence::default())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}
