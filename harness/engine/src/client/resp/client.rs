//! A client for commands, with one connection to each node.
//!
//! It sends each request at most once. The only exception is a `MOVED` reply, which says that the request was *not*
//! executed: then the request is sent to the node that the reply names. All other errors are returned unchanged, and
//! [`crate::outcome`] interprets them.

use super::{Command, ErrorReply, Reply, RespConnection};
use crate::{
    client::{Endpoint, HostNames, home},
    history::ProcessId,
    outcome::CallError,
};
use std::{
    collections::{BTreeMap, btree_map::Entry},
    sync::Arc,
    time::Duration,
};
use tokio::time::{Instant, timeout_at};

/// The maximum number of `MOVED` replies that one call follows. Up to two are usual while the leader changes; more
/// indicate a cycle.
const HOPS_MAX: u32 = 5;

/// The result of a call.
#[derive(Debug)]
pub struct RespAnswer {
    /// The node that answered, or the last one to which the request was sent.
    pub node: String,
    /// The reply, which is never an error reply, or the reason why there is none.
    pub result: Result<Reply, CallError>,
}

/// The client of one process.
///
/// It starts at its home node and follows `MOVED` replies. Half of the clients then stay with the node that serves
/// them, so they may still talk to an old leader that has been cut off. The other half begin every call at their home
/// node, so they find a new leader as soon as that node knows it. Both kinds are needed to detect that an old leader
/// serves stale data.
pub struct RespClient {
    nodes: Arc<[Endpoint]>,
    host_names: HostNames,
    /// The number of nodes, from the first one, that can be a home.
    homes: usize,
    /// The node to which a request is sent when no leader is known.
    home: usize,
    stays: bool,
    /// The leader that the last `MOVED` reply named.
    leader: Option<usize>,
    /// The open connections, by node.
    connections: BTreeMap<usize, RespConnection>,
    /// The command that is sent first on each connection.
    greeting: Option<Command>,
    /// Interprets error replies.
    meaning: fn(ErrorReply) -> CallError,
}

impl RespClient {
    /// Creates the client of `process`, one of `concurrency` processes that run at a time.
    ///
    /// # Panics
    /// If there are no nodes or no processes.
    pub fn new(nodes: Arc<[Endpoint]>, process: ProcessId, concurrency: u64) -> RespClient {
        let homes = nodes.len();
        RespClient::at_home(nodes, homes, process, concurrency)
    }

    /// As [`RespClient::new`], but only the first `homes` nodes can be a home. The others receive requests only if a
    /// `MOVED` reply names them.
    ///
    /// # Panics
    /// If there are no homes or no processes.
    pub fn at_home(nodes: Arc<[Endpoint]>, homes: usize, process: ProcessId, concurrency: u64) -> RespClient {
        assert!((1..=nodes.len()).contains(&homes), "a client of no nodes");
        let (home, stays) = (home(process, concurrency, homes), process.is_multiple_of(2));
        RespClient {
            nodes,
            host_names: HostNames::default(),
            homes,
            home,
            stays,
            leader: None,
            connections: BTreeMap::new(),
            greeting: None,
            meaning: CallError::from,
        }
    }

    /// Sets the command that is sent first on each connection.
    pub fn with_greeting(self, greeting: Option<Command>) -> RespClient {
        RespClient { greeting, ..self }
    }

    pub(super) fn with_host_names(self, host_names: HostNames) -> RespClient {
        RespClient { host_names, ..self }
    }

    /// Takes only the errors for refusals that every server means so.
    pub(super) fn for_any_server(self) -> RespClient {
        RespClient { meaning: ErrorReply::of_any_server, ..self }
    }

    /// Sends a command, without retries, and waits for the reply until the timeout expires.
    pub async fn call(&mut self, command: &Command, timeout: Duration) -> RespAnswer {
        let deadline = Instant::now() + timeout;
        let mut at = self.leader.filter(|_| self.stays).unwrap_or(self.home);
        let mut hops = 0;
        let result = loop {
            let error = match self.ask(at, command, deadline).await {
                Ok(Reply::Error(error)) => error,
                result => break result,
            };
            let Some(destination) = error.moved_to() else { break Err((self.meaning)(error)) };
            if hops == HOPS_MAX {
                break Err(CallError::MovedOften(hops));
            }
            let Some(node) = self.node_at(destination) else {
                break Err(CallError::MovedNowhere(error.to_string()));
            };
            (at, hops) = (node, hops + 1);
            self.leader = Some(node);
        };
        if let Err(error) = &result {
            self.learn(at, error);
        }
        RespAnswer { node: self.nodes[at].name.clone(), result }
    }

    fn node_at(&self, destination: &str) -> Option<usize> {
        let (host, port) = destination.rsplit_once(':')?;
        let host = host.trim_matches(['[', ']']);
        self.nodes
            .iter()
            .position(|node| port.parse() == Ok(node.address.port()) && self.host_names.is_host_of(node, host))
    }

    /// Prepares the next call after an error: drops an unusable connection, and moves on to another node if this one is
    /// unavailable.
    fn learn(&mut self, node: usize, error: &CallError) {
        if !matches!(error, CallError::Unavailable(_) | CallError::Refused(_) | CallError::Unclear(_)) {
            // A late reply to this request must not be taken for the reply to the next one.
            self.connections.remove(&node);
        }
        if error.is_unavailable() && self.leader.take().is_none() {
            self.home = (self.home + 1) % self.homes;
        }
    }

    async fn ask(&mut self, node: usize, command: &Command, deadline: Instant) -> Result<Reply, CallError> {
        // If the node has closed the connection since the last call, open a new one. Nothing was sent on the old one,
        // so this is not a retry.
        if self.connections.get(&node).is_some_and(|connection| !connection.is_quiet()) {
            self.connections.remove(&node);
        }
        let connection = match self.connections.entry(node) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(place) => {
                let opening =
                    timeout_at(deadline, RespConnection::open(self.nodes[node].address, self.greeting.as_ref())).await;
                place.insert(opening.map_err(|_elapsed| CallError::ConnectTimeout)?.map_err(CallError::NotConnected)?)
            }
        };
        timeout_at(deadline, connection.exchange(command)).await.unwrap_or(Err(CallError::Timeout))
    }
}
