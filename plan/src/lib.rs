//! Turns settings, system files and schedules into a validated test, so that later code needs no further checks. It also
//! has the only list of the names of workloads, systems and checkers.
//!
//! Begin with [`plan()`], which turns the [`TestOptions`] of `whitewater test` into a test and its faults. For that test,
//! [`system_file::system`] and [`registry::workload`] return the other arguments of `harness::runner::run`.

#[macro_use(eprintln)]
extern crate whitewater_model;

#[doc(hidden)]
pub mod bugs;
#[doc(hidden)]
pub mod check;
mod commands;
pub mod config;
#[doc(hidden)]
pub mod fault_words;
#[doc(hidden)]
pub mod maelstrom;
mod matrix;
mod moved;
mod options;
mod planner;
mod planning;
#[doc(hidden)]
pub mod promise;
#[doc(hidden)]
pub mod recipe;
#[doc(hidden)]
pub mod recorded;
pub mod registry;
mod reproduce;
pub mod schedule;
#[doc(hidden)]
pub mod search;
#[doc(hidden)]
pub mod system_defaults;
pub mod system_file;
#[doc(hidden)]
pub mod times;
#[doc(hidden)]
pub mod toml_text;

#[doc(hidden)]
pub use matrix::matrix;
pub use options::{Options, TestOptions};
pub use planner::{Planner, plan, test};
#[doc(hidden)]
pub use planning::{CONCURRENCY_MAX, PROGRAM_VERSION, host, program, with_baseline, within};
#[doc(hidden)]
pub use reproduce::{option, reproduce, start_command};
