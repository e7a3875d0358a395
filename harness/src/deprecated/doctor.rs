//! The steps of `doctor`, with the released types.

use crate::released::{System, SystemAdapter, Workload, WorkloadAdapter};
use std::{cell::Cell, sync::Arc};
use whitewater_model::{
    store::RunDir,
    test::{RunSpec, Test},
};
use whitewater_systems::doctor;

pub use whitewater_systems::doctor::machine;

pub async fn determinism(test: &Test, run: &RunDir) -> (String, bool) {
    doctor::determinism(&RunSpec::new(test.clone()), run).await
}

pub async fn examine(
    test: &Test,
    system: Arc<dyn System>,
    usual: Option<Box<dyn Workload>>,
    run: &RunDir,
    print: &dyn Fn(&str),
    is_wrong: &Cell<bool>,
) {
    let system = Arc::new(SystemAdapter::new(system));
    let usual = usual.map(|workload| Box::new(WorkloadAdapter(workload)) as _);
    doctor::examine(&RunSpec::new(test.clone()), system, usual, run, print, is_wrong).await;
}
