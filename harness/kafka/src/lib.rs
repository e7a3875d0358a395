//! Tests a server of Kafka's protocol, and the client libraries that use it.
//!
//! | module | job |
//! | --- | --- |
//! | `brokers` | the state that all parts of a run share, and its interface to the runner |
//! | `admin` | speaks the protocol without a library. The load, the audits and the actions use it |
//! | `load` | performs the workload `kafka` |
//! | `operator`, `replicas` | name the leader, move partitions, and compare their copies |
//! | `adapter` | a process that calls a client library |
//! | `cases` | small scenarios for such a library, each with at most one fault |
//!
//! This crate may change with every version. Other projects use the crate `harness`.

mod adapter;
mod admin;
mod brokers;
mod cases;
mod load;
mod operator;
mod replicas;
mod servers;

pub use adapter::AdapterCommand;
pub use brokers::{Brokers, Settings};
pub use operator::ACTIONS;
pub use servers::Server;
