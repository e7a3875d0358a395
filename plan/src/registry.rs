//! The names of workloads, systems and other choices. A new workload or system needs a file of its own and an entry
//! here. A new nemesis needs an entry in the harness's table of fault families.

use harness::{
    released::{released_system, released_workload},
    system::System,
    test::Test,
    workload::Workload,
};
use std::sync::Arc;
use whitewater_model::test::RunSpec;
use whitewater_plan::{self as inner, Options, TestOptions};

pub use inner::registry::{
    ALL, CHECKERS, NONE, Names, SWARM, SYSTEMS, WORKLOADS, bugs, checker_of, crash_points, fault_kinds, kinds, models,
    nemeses,
};

pub fn system(name: &str) -> Option<Arc<dyn System>> {
    inner::registry::system(name).map(released_system)
}

/// Returns the workload with this name, with the times of a test.
pub fn workload(name: &str, test: &Test) -> Option<Box<dyn Workload>> {
    inner::registry::workload(name, &RunSpec::new(test.clone())).map(released_workload)
}

/// Returns the options with the system that `--black-box` chooses, if that is given.
pub fn with_black_box(options: &TestOptions, is_given: bool) -> TestOptions {
    inner::registry::with_black_box(&Options::new(options.clone()), is_given).base
}
