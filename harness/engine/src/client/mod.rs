//! Clients: how an operation reaches the system under test. Each protocol has its own folder.
//!
//! A client of a test must not hide errors. It performs each operation at most once and never retries.

mod connection;
pub mod data;
mod host_names;
mod kind;
pub mod resp;

pub use connection::{Connection, ConnectionClient};
pub use connection::{connect, is_quiet, send};
pub use data::{DataType, EXPIRED, ReadConsistency};
pub use host_names::HostNames;
pub use kind::OperationKind;
pub use resp::{Command, Garbled, Reply, ReplyReader, RespClient};

use crate::{
    future::BoxFuture,
    history::{Invocation, ProcessId},
    outcome::{CallError, Completion},
};
use std::{net::SocketAddr, sync::Arc, time::Duration};

/// Performs the operations of one process on the system under test.
pub trait Client: Send {
    /// Performs an operation at most once. If the timeout expires after the request was sent, the outcome is unknown.
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer>;
    /// Does what has to precede the next operation without being a part of it, such as the start of a program. Returns
    /// whether that has succeeded. If not, the operation reports why.
    fn prepare(&mut self) -> BoxFuture<'_, bool> {
        Box::pin(async { true })
    }
    /// Returns whether the client turns to another node by itself when its node is unavailable.
    fn moves_on(&self) -> bool {
        true
    }
    /// Returns whether the client that replaces this one after an unknown outcome has to use the same node.
    fn keeps_home(&self) -> bool {
        false
    }
    /// Lets the client act for the successor of its process, which has the same home. Returns false if it has to be replaced.
    #[doc(hidden)]
    fn continue_as(&mut self, _process: ProcessId) -> bool {
        false
    }

    /// Returns whether the node in the last [`Answer`] is known to have answered. If not, it is the client's home.
    fn knows_node(&self) -> bool {
        true
    }
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    /// The node that answered, or the last one to which the request was sent.
    pub node: String,
    pub completion: Completion,
    /// Whether the node currently cannot serve, so that the process should pause before its next operation.
    pub is_unavailable: bool,
}

impl Answer {
    /// Creates the answer of a node to an operation whose call has had this result.
    #[doc(hidden)]
    pub fn of(result: Result<Completion, CallError>, operation: &Invocation, node: String) -> Answer {
        let is_unavailable = result.as_ref().is_err_and(CallError::is_unavailable);
        let completion = result.unwrap_or_else(|error| Completion::error(operation.value.clone(), &error));
        Answer { node, completion, is_unavailable }
    }
}

/// The process that a client acts for, the nodes that it may use, and what its operations mean.
#[derive(Clone, Debug)]
pub struct ClientSpec {
    pub nodes: Arc<[Endpoint]>,
    /// The number of nodes, from the first one, that can be the client's home: the node to which it sends requests when
    /// no leader is known.
    pub homes: usize,
    pub process: ProcessId,
    /// The number of processes that run at a time.
    pub concurrency: u64,
    pub data: DataType,
    pub reads: ReadConsistency,
}

impl ClientSpec {
    /// Returns the position of the client's home.
    pub fn home(&self) -> usize {
        home(self.process, self.concurrency, self.homes)
    }
}

/// Returns the position of a process's home among the first `homes` nodes. The successor of a process has the next node
/// as its home, so that new clients regularly connect to a node that is cut off.
pub(crate) fn home(process: ProcessId, concurrency: u64, homes: usize) -> usize {
    ((process % concurrency + process / concurrency) % homes as u64) as usize
}

/// The name and the client address of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The node's name: `n1`, ...
    pub name: String,
    /// The address on which the node accepts clients.
    pub address: SocketAddr,
}
