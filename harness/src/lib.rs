//! Runs a replicated system on this machine, injects faults, and checks whether the system keeps its guarantees.
//!
//! This crate is the engine of the program `whitewater`. Use it if the program's options and system files cannot
//! describe your test. Begin with [`runner::run`], which runs one test and takes four things:
//!
//! | part | decides | ready-made |
//! | --- | --- | --- |
//! | [`test::Test`] | the number of nodes and clients, the times, the seed | [`test::Test::example`] |
//! | [`system::System`] | how a node starts, and how a client talks to it | the modules of [`system`] |
//! | [`workload::Workload`] | which operations clients perform, and which [`checker`]s judge them | the crate `workloads` |
//! | a list of faults | which faults come when | [`nemesis::plan`] draws them from the seed |
//!
//! # Example
//!
//! This defines a workload in which clients draw ids, and runs it on Whitewater's own store under partitions. The nodes
//! are processes of the program `whitewater`, which must be installed.
//!
//! ```no_run
//! use harness::{
//!     checker::{Checker, UniqueIds},
//!     client::DataType,
//!     generator::{Generator, Invocation, Sequence},
//!     nemesis, runner,
//!     system::raft::RaftSystem,
//!     test::Test,
//!     workload::Workload,
//! };
//! use std::sync::Arc;
//!
//! struct Ids;
//!
//! impl Workload for Ids {
//!     fn name(&self) -> &'static str {
//!         "ids"
//!     }
//!     fn data(&self) -> DataType {
//!         DataType::UniqueIds
//!     }
//!     fn generator(&self, _: &Test) -> Box<dyn Generator> {
//!         Box::new(Sequence::new(vec![Invocation::new("generate", serde_json::Value::Null); 10_000]))
//!     }
//!     fn checkers(&self) -> Vec<Box<dyn Checker>> {
//!         vec![Box::new(UniqueIds)]
//!     }
//! }
//!
//! #[tokio::main]
//! async fn main() -> Result<(), runner::RunError> {
//!     let test = Test { nemesis: vec!["partition".to_owned()], time_limit_ms: 10_000, ..Test::example() };
//!     let faults = nemesis::plan(&test);
//!     // Sending `true` would end the test early.
//!     let (_interrupt, interrupted) = tokio::sync::watch::channel(false);
//!     let (results, _folder) = runner::run(test, Arc::new(RaftSystem), Box::new(Ids), faults, &[], interrupted).await?;
//!     assert_eq!(results.exit_code, 0, "{}", results.reason);
//!     Ok(())
//! }
//! ```
//!
//! A violation is a result, not an error. The run's files are in the folder `runs`, where `whitewater explain` reads them.

mod as_text;
#[doc(hidden)]
pub mod assertions;
mod binaries;
#[doc(hidden)]
pub mod cause;
pub mod client;
#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
pub mod control;
mod crash;
#[doc(hidden)]
pub mod doctor;
pub mod exit;
pub mod generator;
mod mask;
mod monitor;
mod nearest;
pub mod nemesis;
#[doc(hidden)]
pub mod net;
pub mod outcome;
#[doc(hidden)]
pub mod points;
pub mod runner;
#[doc(hidden)]
pub mod search;
#[doc(hidden)]
pub mod series;
#[doc(hidden)]
pub mod shell;
#[doc(hidden)]
pub mod shrink;
#[doc(hidden)]
pub mod simulation;
#[doc(hidden)]
pub mod source_lines;
pub mod span;
#[doc(hidden)]
pub mod statistics;
pub mod store;
mod symptom;
pub mod system;
pub mod test;
#[doc(hidden)]
pub mod timeline;
#[doc(hidden)]
pub mod verdict;
#[doc(hidden)]
pub mod words;
pub mod workload;
#[doc(hidden)]
pub mod world;

#[doc(hidden)]
pub use mask::plain;
#[doc(hidden)]
pub use nearest::{nearest, similar};
pub use whitewater_checker::{self as checker, history, seed, synthetic};
#[doc(hidden)]
pub use whitewater_checker::{memory, number, parallel};
#[doc(hidden)]
pub use whitewater_machine::{clock, disk, future, launch, machine, output_times, own_failure, program};
use whitewater_machine::{copy, lock, mounts, output, pattern, threads, view};

/// Replaces the standard macro, which panics if standard error cannot be written. That must not end a run.
#[doc(hidden)]
#[macro_export]
macro_rules! eprintln {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stderr(), $($text)*);
    }};
}
