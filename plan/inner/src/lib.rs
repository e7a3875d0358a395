//! Turns settings, system files and schedules into a validated test, so that later code needs no further checks. It also
//! has the only list of the names of workloads, systems and checkers.
//!
//! This crate may change with every version. Other projects use the crate `plan`.

#[macro_use(eprintln)]
extern crate whitewater_model;

pub mod bugs;
pub mod check;
mod commands;
pub mod conclusions;
pub mod config;
mod consistency;
mod deprecated;
pub mod fault_words;
mod images;
pub mod maelstrom;
mod matrix;
mod moved;
pub mod no_effect;
mod options;
mod planner;
mod planning;
pub mod promise;
pub mod recipe;
pub mod recorded;
pub mod registry;
mod reproduce;
pub mod schedule;
pub mod search;
pub mod system_defaults;
pub mod system_file;
pub mod system_source;
pub mod times;
pub mod toml_text;
pub mod transactions;

pub use matrix::{matrix, workloads_of};
pub use options::{Options, TestOptions};
pub use planner::{Planner, plan, test};
pub use planning::{CONCURRENCY_MAX, PROGRAM_VERSION, binaries, host, program, with_baseline, within};
pub use reproduce::{option, reproduce, start_command};
