//! Benchmarks: the throughput and latency of a cluster without faults, the time until a crashed leader is replaced, the
//! time until a crashed node serves again, the cost of new keys in a large store, and the cost of delays between nodes.
//!
//! This crate is internal to Whitewater: use it through `whitewater bench`. To read it, begin with [`experiment`].
//!
//! Two modules serve to measure the checkers, without a cluster: `judging` measures the linearizability checker on
//! generated histories, and `transactions` generates the histories for the checker of transactions.
//!
//! Everything that could distort a measurement of a cluster is left out. There are no traces, and there are proxies
//! between the nodes only where delays are measured. The clients share one thread and only send requests and count. A
//! warm-up that is not counted precedes each measurement. The processor time of the clients is measured too, to show
//! whether they, and not the servers, were the bottleneck.
//!
//! The clients are tasks of a `tokio::task::LocalSet`, so measurements of a cluster must run in one.

#[macro_use(eprintln)]
extern crate whitewater_model;

mod connection;
mod coordination;
mod cpu;
mod delay;
mod election;
pub mod experiment;
mod growth;
mod judging;
mod load;
mod restart;
mod running_cluster;

pub use connection::{Connection, Operation};
pub use cpu::cpu_time;
pub use election::{Electorate, Replacement};
pub use growth::TRANSACTION_KEYS;
pub use judging::{GeneratedHistory, Judged};
pub use load::{Load, Measurement};
pub use restart::Restart;
pub use running_cluster::{ClusterSetup, RunningCluster, Target, Wiring};
#[doc(inline)]
pub use whitewater_model::synthetic::{TransactionRecipe, transactions};

use std::{io, net::SocketAddr, time::Duration};
use whitewater_engine::{client::Garbled, world::WorldError};
use whitewater_systems::protocol::grpc;

/// The reason why a measurement failed.
#[derive(Debug, thiserror::Error)]
pub enum BenchError {
    /// The cluster did not start, or an operation on it failed.
    #[error(transparent)]
    Cluster(#[from] WorldError),
    /// The thread for the proxies could not be started.
    #[error("no thread for the proxies: {0}")]
    Thread(io::Error),
    /// No leader was found within the time limit.
    #[error("{system}: no leader that all nodes agree on within {limit:?}")]
    NoLeader {
        /// The name of the system.
        system: &'static str,
        /// The time limit.
        limit: Duration,
    },
    /// No operation succeeded during the measurement.
    #[error("{system}: not one {operation} succeeded with {connections} connections; the last error: {last}")]
    NotServed {
        /// The name of the system.
        system: &'static str,
        /// The requested operation.
        operation: Operation,
        /// The number of connections.
        connections: usize,
        /// The last error.
        last: String,
    },
    /// The processor time of a process cannot be read.
    #[error("process {pid}: its CPU time cannot be read: {source}")]
    Cpu {
        /// The process's ID.
        pid: u32,
        /// The error of the read.
        source: io::Error,
    },
    /// The memory usage of a process cannot be read.
    #[error("process {pid}: the memory that it holds cannot be read: {source}")]
    Memory {
        /// The process's ID.
        pid: u32,
        /// The error of the read.
        source: io::Error,
    },
}

/// The reason why a single call failed.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The node is not the leader and names the leader's address.
    #[error("the leader is at {0}")]
    Moved(SocketAddr),
    /// The node replied with this error message.
    #[error("{0}")]
    Refused(String),
    /// The connection failed.
    #[error(transparent)]
    Connection(#[from] io::Error),
    /// The reply violates the protocol.
    #[error(transparent)]
    Garbled(#[from] Garbled),
    /// An etcd call failed: either the node refused it or the connection failed.
    #[error(transparent)]
    Etcd(#[from] grpc::CallError),
}

impl From<BenchError> for whitewater_model::exit::Failure {
    fn from(error: BenchError) -> Self {
        Self::trouble(error)
    }
}
