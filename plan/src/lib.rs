//! Turns settings, system files and schedules into a validated test, so that later code needs no further checks. It also
//! has the only list of the names of workloads, systems and checkers.
//!
//! Begin with [`plan()`], which turns the [`TestOptions`] of `whitewater test` into a test and its faults. For that test,
//! [`system_file::system`] and [`registry::workload`] return the other arguments of `harness::runner::run`.

mod deprecated;
mod planner;
pub mod registry;
pub mod schedule;
pub mod system_file;

#[doc(hidden)]
pub use deprecated::*;
pub use planner::{Planner, plan, test};
pub use whitewater_plan::{TestOptions, config};
