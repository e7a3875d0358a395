//! Runs one test: starts a cluster, lets clients work under faults, and has the record judged.
//!
//! This crate may change with every version. Other projects use the crate `harness`.

pub mod assertions;
pub mod binaries;
pub mod client;
pub mod cluster;
pub mod marks;
mod monitor;
pub mod nemesis;
pub mod net;
pub mod points;
pub mod runner;
pub mod simulation;
pub mod system;
pub mod workload;
pub mod world;

use whitewater_model::{
    as_text, checker, clock, copy, crash, disk, exit, future, generator, history, launch, lock, log_rules, machine,
    mask, mounts, nearest, number, outcome, output, output_times, own_failure, pattern, program, seed, span,
    statistics, store, test, threads, verdict, view, warnings, words,
};
