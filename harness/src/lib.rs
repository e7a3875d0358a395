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
pub mod released;

pub use whitewater_model::{checker, history, seed, synthetic};
#[doc(hidden)]
pub use whitewater_model::{clock, disk, future, machine, memory, nearest, number, parallel, program};

/// Clients: how an operation reaches the system under test.
pub mod client {
    pub use whitewater_engine::client::{
        Answer, Client, ClientSpec, Command, Connection, ConnectionClient, DataType, EXPIRED, Endpoint, Garbled,
        ReadConsistency, Reply, ReplyReader, RespClient,
    };
    #[doc(hidden)]
    pub use whitewater_systems::protocol::grpc;
    pub use whitewater_systems::protocol::versioned;

    /// RESP, the protocol of Redis.
    pub mod resp {
        pub use whitewater_engine::client::resp::{
            Command, ErrorReply, Garbled, OperationClient, Reply, ReplyReader, RespAnswer, RespClient, RespMapping,
            StandardMapping,
        };
    }

    /// Client programs, in any language.
    pub mod program {
        pub use whitewater_systems::protocol::program::{
            ClientLog, PipedClient, ProgramClient, ProgramCommand, REQUESTS, request_type,
        };
    }
}

/// The exit codes.
pub mod exit {
    pub use whitewater_model::exit::{Exit, Failure};
}

/// Generators, which decide what clients do next.
pub mod generator {
    pub use whitewater_model::generator::{Generator, Idle, Invocation, Next, Sequence, Stagger, TimeLimit};
}

/// Faults: how they are planned, injected, undone and judged.
pub mod nemesis {
    #[doc(hidden)]
    pub use crate::deprecated::nemesis::*;
    pub use crate::released::nemesis::{
        for_schedule, is_suitable, plan_for, refusal, refusal_of_schedule, run, run_requested, suitable,
    };
    pub use whitewater_engine::nemesis::{
        ANSWERING_AFTER, Aim, Aims, Domain, Event, FAMILIES, Family, FaultKind, Need, Number, Parameter, Parameters,
        PlannedFault, Purpose, Round, Schedule, ScheduledFault, Sighting, Sink, Target, Targets, Traits, UPGRADE,
        Value, Wait, Words, aiming_at_processes, are_all, equipment, nodes_of_role, plan, swarm, usual_families,
    };
}

/// Errors and their interpretation.
pub mod outcome {
    #[doc(hidden)]
    pub use crate::deprecated::outcome::*;
    pub use whitewater_model::outcome::{CallError, Completion, MISMATCH, UNEXPECTED};
}

/// Runs one test, from the start of its nodes to its verdict.
pub mod runner {
    #[doc(hidden)]
    pub use crate::deprecated::runner::*;
    pub use crate::released::runner::{Clients, run};
    #[doc(hidden)]
    pub use whitewater_engine::runner::{
        Clock, MessageLine, NOTHING_TO_JUDGE, NotUp, OR_MORE, PROCESS_LIVENESS, never_succeeded, record_of, summary,
        untested_operations,
    };
    pub use whitewater_engine::runner::{
        Counts, Findings, Observer, Phase, Progress, RunError, RunEvent, SetupProgress, exit_code,
    };
}

/// Durations in human-readable form.
pub mod span {
    pub use whitewater_model::span::{Span, TIME_LIMIT_MAX};
}

/// The files of a run.
pub mod store {
    #[doc(hidden)]
    pub use crate::deprecated::store::*;
    pub use whitewater_model::store::{
        Certainty, HistoryError, HistoryWriter, KnownHistory, LineReader, Notation, Recorded, RunDir, StateChange,
        Subject, export, folder_of, is_transaction, known_histories, missing, new_folder, read_any_history,
        read_events, read_history, read_json, read_text, replace_json, reserve, save_json,
    };
}

/// The systems under test: how their nodes are started and queried.
pub mod system {
    pub use crate::released::{Profile, System};
    pub use whitewater_engine::system::{
        Action, ActionTarget, BoxFuture, Change, CommandRules, Crashes, DataFiles, Endings, InnerFault, InnerFaults,
        InnerRequest, Joining, LogMatch, LogRules, Loss, Membership, NodePart, NodeSpec, NodeStatus, Pattern, PeerSpec,
        Program, missing,
    };
    pub use whitewater_systems::{described, etcd, maelstrom, nats, raft, redis_sentinel, zookeeper};
}

/// The plan of a run, and of each node in it.
pub mod test {
    pub use whitewater_model::test::{
        ANY_READS, CommandKind, Commands, Conventions, Equipment, KeepData, Limits, MAIN_PROCESS, Maelstrom,
        MessageSource, Needs, NetworkKind, NodeSpec, ObservedClients, PEER_PORT, Pacing, Packing, PeerSpec, Printed,
        RaftSettings, Role, SERVICES, STALE_READS, Spread, StartTime, SystemFile, Test, Topology, User, VALUE_BYTES,
        client_number,
    };
}

/// Workloads: the operations that clients perform, and the guarantees that are checked.
pub mod workload {
    pub use crate::released::Workload;
}

// Only earlier releases documented these.
#[doc(hidden)]
pub use deprecated::{cluster, doctor, net, search, series, shrink, simulation};
#[doc(hidden)]
pub use whitewater_engine::{assertions, world};
#[doc(hidden)]
pub use whitewater_model::{shell, statistics, words};
