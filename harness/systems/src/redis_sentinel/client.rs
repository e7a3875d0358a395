//! A client that follows Redis's "Sentinel client spec": it asks a Sentinel for the address of the primary, and verifies
//! that this server is one.

use super::{PRIMARY, mapping::RedisMapping, sentinel, status::Role};
use crate::{
    client::{
        Answer, Client, ClientSpec, Command, Connection, ConnectionClient, ReadConsistency, Reply,
        resp::{OperationClient, RespConnection, RespMapping},
    },
    future::BoxFuture,
    history::Invocation,
    outcome::{CallError, Completion},
};
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tokio::time::{Instant, timeout_at};

/// The client of one process.
pub(super) struct RedisClient {
    primary: ConnectionClient<PrimaryConnection>,
    /// Sends reads to the home node, if they may be old.
    home: Option<OperationClient>,
}

impl RedisClient {
    pub fn new(spec: ClientSpec, workload: Arc<dyn RespMapping>) -> RedisClient {
        let mapping: Arc<dyn RespMapping> = Arc::new(RedisMapping { data: spec.data, workload });
        let is_stale = spec.reads == ReadConsistency::Stale;
        let home = is_stale.then(|| OperationClient::new(spec.clone(), Arc::clone(&mapping)));
        RedisClient { primary: ConnectionClient::new(spec, mapping), home }
    }
}

impl Client for RedisClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        match &mut self.home {
            Some(home) if operation.f == "read" => home.call(operation, timeout),
            _ => self.primary.call(operation, timeout),
        }
    }
}

/// A connection to the server that a Sentinel has named as the primary.
struct PrimaryConnection {
    node: usize,
    server: RespConnection,
    /// A Sentinel's messages about new primaries.
    news: Option<RespConnection>,
    mapping: Arc<dyn RespMapping>,
}

impl Connection for PrimaryConnection {
    async fn open(
        spec: &ClientSpec,
        mapping: &Arc<dyn RespMapping>,
        home: usize,
    ) -> Result<PrimaryConnection, CallError> {
        let mut sentinel = connect(sentinel(spec.nodes[home].address)).await?;
        let answer = ask(&mut sentinel, &["SENTINEL", "GET-MASTER-ADDR-BY-NAME", PRIMARY]).await?;
        let node = address(&answer).and_then(|named| spec.nodes.iter().position(|node| node.address == named));
        let node = node.ok_or_else(|| CallError::MovedNowhere(format!("{answer:?}")))?;
        let mut server = connect(spec.nodes[node].address).await?;
        let role = ask(&mut server, &["ROLE"]).await?;
        if !Role::parse(&role).is_some_and(|role| role.is_primary) {
            return Err(CallError::Unavailable(format!("{} is not the primary", spec.nodes[node].name)));
        }
        // Some client libraries subscribe to these messages. The others stay with a primary that has been replaced, for
        // as long as it answers.
        let mut news = None;
        if !spec.process.is_multiple_of(2) {
            ask(&mut sentinel, &["SUBSCRIBE", "+switch-master"]).await?;
            news = Some(sentinel);
        }
        Ok(PrimaryConnection { node, server, news, mapping: Arc::clone(mapping) })
    }

    fn node(&self) -> usize {
        self.node
    }

    fn is_usable(&self) -> bool {
        self.server.is_quiet() && self.news.as_ref().is_none_or(RespConnection::is_quiet)
    }

    async fn perform(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        let command = self.mapping.command(operation);
        let reply = timeout_at(deadline, self.server.exchange(&command)).await.unwrap_or(Err(CallError::Timeout))?;
        match reply {
            Reply::Error(error) => Err(error.of_any_server()),
            reply => Ok(self.mapping.completion(operation, &reply)),
        }
    }
}

async fn connect(address: SocketAddr) -> Result<RespConnection, CallError> {
    RespConnection::open(address, None).await.map_err(CallError::NotConnected)
}

/// Sends a command that changes nothing.
async fn ask(connection: &mut RespConnection, words: &[&str]) -> Result<Reply, CallError> {
    let command = Command::new(words.iter().copied());
    connection.exchange(&command).await.map_err(CallError::before_writing)
}

/// Returns the address in the answer of a Sentinel.
fn address(answer: &Reply) -> Option<SocketAddr> {
    let Reply::Array(parts) = answer else { return None };
    let [Reply::Bulk(ip), Reply::Bulk(port)] = parts.as_slice() else { return None };
    let [ip, port] = [ip, port].map(|part| String::from_utf8_lossy(part));
    Some(SocketAddr::new(ip.parse().ok()?, port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sentinel_names_the_address_of_the_primary() {
        let answer = |parts: &[&str]| Reply::Array(parts.iter().map(|part| Reply::Bulk((*part).into())).collect());
        assert_eq!(address(&answer(&["10.0.0.1", "6379"])), Some(([10, 0, 0, 1], 6379).into()));
        for nonsense in [Reply::Nil, answer(&["10.0.0.1"]), answer(&["x", "7"]), answer(&["10.0.0.1", "x"])] {
            assert_eq!(address(&nonsense), None, "{nonsense:?}");
        }
    }
}
