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

mod deprecated;

#[doc(hidden)]
pub mod assertions {
    pub use whitewater_engine::assertions::*;
}

#[doc(hidden)]
pub mod cause {
    pub use whitewater_explain::cause::*;
}

pub mod client {
    pub use whitewater_engine::client::*;
    pub use whitewater_systems::protocol::*;
}

#[doc(hidden)]
pub mod cluster {
    pub use crate::deprecated::cluster::*;
    pub use whitewater_engine::cluster::*;
}

#[doc(hidden)]
pub mod control {
    pub use whitewater_search::control::*;
}

#[doc(hidden)]
pub mod doctor {
    pub use whitewater_systems::doctor::*;
}

pub mod exit {
    pub use whitewater_model::exit::*;
}

pub mod generator {
    pub use whitewater_model::generator::*;
}

pub mod nemesis {
    #[doc(hidden)]
    pub use crate::deprecated::nemesis::*;
    pub use crate::released::nemesis::{for_schedule, is_suitable, plan_for, refusal, refusal_of_schedule, suitable};
    pub use whitewater_engine::nemesis::*;
}

#[doc(hidden)]
pub mod net {
    pub use crate::deprecated::net::*;
    pub use whitewater_engine::net::*;
}

pub mod outcome {
    #[doc(hidden)]
    pub use crate::deprecated::outcome::*;
    pub use whitewater_model::outcome::*;
}

#[doc(hidden)]
pub mod points {
    pub use whitewater_engine::points::*;
}

pub mod runner {
    pub use crate::released::runner::{Clients, run};
    pub use whitewater_engine::runner::*;
}

#[doc(hidden)]
pub mod search {
    pub use crate::deprecated::search::*;
    pub use whitewater_search::search::*;
}

#[doc(hidden)]
pub mod series {
    pub use whitewater_search::series::*;
}

#[doc(hidden)]
pub mod shell {
    pub use whitewater_model::shell::*;
}

#[doc(hidden)]
pub mod shrink {
    pub use crate::deprecated::shrink::*;
    pub use whitewater_search::shrink::*;
}

#[doc(hidden)]
pub mod simulation {
    pub use whitewater_engine::simulation::*;
}

#[doc(hidden)]
pub mod source_lines {
    pub use whitewater_explain::source_lines::*;
}

pub mod span {
    pub use whitewater_model::span::*;
}

#[doc(hidden)]
pub mod statistics {
    pub use whitewater_model::statistics::*;
}

pub mod store {
    #[doc(hidden)]
    pub use crate::deprecated::store::*;
    pub use whitewater_model::store::*;
}

pub mod system {
    pub use crate::released::{Profile, System};
    pub use whitewater_engine::system::*;
    pub use whitewater_systems::{described, etcd, maelstrom, nats, raft, redis_sentinel, zookeeper};
}

pub mod test {
    pub use whitewater_model::test::*;
}

#[doc(hidden)]
pub mod timeline {
    pub use whitewater_explain::timeline::*;
}

#[doc(hidden)]
pub mod verdict {
    pub use whitewater_model::verdict::*;
}

#[doc(hidden)]
pub mod words {
    pub use whitewater_model::words::*;
}

pub mod workload {
    pub use crate::released::Workload;
}

#[doc(hidden)]
pub mod world {
    pub use whitewater_engine::world::*;
}

pub use whitewater_model::{checker, history, seed, synthetic};
#[doc(hidden)]
pub use whitewater_model::{clock, disk, future, machine, memory, nearest, number, parallel, program};
#[doc(hidden)]
pub mod released;
