//! Deterministic runs of a released test.

use super::wraps;
use std::sync::Arc;
use tokio::sync::watch;
use whitewater_engine::{nemesis::PlannedFault, runner::Observer, simulation};
use whitewater_model::{
    checker::Results,
    exit::{Exit, Failure},
    store::RunDir,
    test::{RunSpec, Test},
};

pub use whitewater_engine::simulation::{COMMAND, Record, START_NS, StoppedNode, supervise};

pub async fn run(
    test: Test,
    faults: &[PlannedFault],
    observers: &[Arc<dyn Observer>],
    interrupt: watch::Receiver<bool>,
) -> Result<(Results, RunDir), Failure> {
    simulation::run(RunSpec::new(test), faults, observers, interrupt).await
}

pub fn inside(
    run: impl FnOnce(Test, Vec<PlannedFault>, Arc<dyn Observer>) -> Result<(), Failure>,
) -> Result<Exit, Failure> {
    simulation::inside(|test, faults, observer| run(test.base, faults, observer))
}

pub struct Simulated(simulation::Simulated);
wraps!(Simulated, simulation::Simulated);

impl Simulated {
    pub fn start(test: Test, faults: &[PlannedFault], stop_at_ns: Option<u64>) -> Result<Simulated, Failure> {
        simulation::Simulated::start(RunSpec::new(test), faults, stop_at_ns).map(Simulated)
    }
}
