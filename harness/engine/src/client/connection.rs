//! A client with one connection, for systems in which each node serves clients or names the one that does.

use super::{Answer, Client, ClientSpec, resp::RespMapping};
use crate::{
    future::BoxFuture,
    history::Invocation,
    machine,
    outcome::{CallError, Completion},
};
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::AsyncWriteExt,
    net::TcpStream,
    time::{Instant, timeout_at},
};

/// A connection to a node, in the protocol of one system.
pub trait Connection: Send + Sized {
    /// Connects to the node at this position. `mapping` is that of the workload, for protocols that need it.
    fn open(
        spec: &ClientSpec,
        mapping: &Arc<dyn RespMapping>,
        home: usize,
    ) -> impl Future<Output = Result<Self, CallError>> + Send;

    /// Returns the position of the node that received the last request, or will receive the first one.
    fn node(&self) -> usize;

    /// Returns whether the connection can be used for another operation, as far as is known without sending anything.
    fn is_usable(&self) -> bool;

    /// Performs an operation at most once. After the deadline, it returns an error.
    fn perform(
        &mut self,
        operation: &Invocation,
        deadline: Instant,
    ) -> impl Future<Output = Result<Completion, CallError>> + Send;
}

/// The client of one process. It keeps its connection until an error occurs, so it may stay with a leader that has been
/// cut off. Its successor has another home.
pub struct ConnectionClient<C> {
    spec: ClientSpec,
    mapping: Arc<dyn RespMapping>,
    home: usize,
    connection: Option<C>,
}

impl<C: Connection> ConnectionClient<C> {
    pub fn new(spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> ConnectionClient<C> {
        let home = spec.home();
        ConnectionClient { spec, mapping, home, connection: None }
    }

    async fn attempt(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        let connection = match self.connection.take().filter(C::is_usable) {
            Some(connection) => connection,
            None => {
                let opening = timeout_at(deadline, C::open(&self.spec, &self.mapping, self.home)).await;
                opening.map_err(|_elapsed| CallError::ConnectTimeout)??
            }
        };
        self.connection.insert(connection).perform(operation, deadline).await
    }
}

impl<C: Connection> Client for ConnectionClient<C> {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let result = self.attempt(operation, Instant::now() + timeout).await;
            let node = self.connection.as_ref().map_or(self.home, C::node);
            if result.as_ref().is_err_and(CallError::is_unavailable) {
                self.home = (self.home + 1) % self.spec.homes;
            }
            if !matches!(result, Ok(_) | Err(CallError::Refused(_))) {
                // A late reply to this request must not be taken for the reply to the next one.
                self.connection = None;
            }
            Answer::of(result, operation, self.spec.nodes[node].name.clone())
        })
    }
}

/// Opens a TCP connection for small requests.
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await.inspect_err(machine::note)?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Returns whether a connection is open and has no unexpected data. Checking this before sending turns an indefinite error
/// into a definite one.
pub fn is_quiet(stream: &TcpStream) -> bool {
    stream.try_read(&mut [0]).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}

/// Sends a request. The error says whether a part of it was written.
pub async fn send(stream: &mut TcpStream, request: &[u8]) -> Result<(), CallError> {
    let mut written = 0;
    while written < request.len() {
        match stream.write(&request[written..]).await {
            Ok(0) => return Err(CallError::Lost(io::ErrorKind::WriteZero.into())),
            Ok(count) => written += count,
            Err(error) if written == 0 => return Err(CallError::NotSent(error)),
            Err(error) => return Err(CallError::Lost(error)),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        client::{DataType, Endpoint, ReadConsistency, resp::StandardMapping},
        history::Outcome,
    };
    use serde_json::{Value, json};

    /// A connection to any node but the first one. It counts its operations.
    struct Counting {
        node: usize,
        operations: u64,
    }

    impl Connection for Counting {
        async fn open(_: &ClientSpec, _: &Arc<dyn RespMapping>, home: usize) -> Result<Counting, CallError> {
            match home {
                0 => Err(CallError::NotConnected(io::ErrorKind::ConnectionRefused.into())),
                node => Ok(Counting { node, operations: 0 }),
            }
        }

        fn node(&self) -> usize {
            self.node
        }

        fn is_usable(&self) -> bool {
            true
        }

        async fn perform(&mut self, operation: &Invocation, _: Instant) -> Result<Completion, CallError> {
            self.operations += 1;
            match operation.f.as_str() {
                "refuse" => Err(CallError::Refused("no".to_owned())),
                "lose" => Err(CallError::Timeout),
                _ => Ok(Completion::ok(json!(self.operations))),
            }
        }
    }

    #[tokio::test]
    async fn a_client_keeps_its_connection_until_an_outcome_is_unknown() {
        let address = SocketAddr::from(([127, 0, 0, 1], 1));
        let nodes: Arc<[_]> = ["n1", "n2"].map(|name| Endpoint { name: name.to_owned(), address }).into();
        let (data, reads) = (DataType::Register, ReadConsistency::Leader);
        let spec = ClientSpec { nodes, homes: 2, process: 0, concurrency: 4, data, reads };
        let mut client = ConnectionClient::<Counting>::new(spec, Arc::new(StandardMapping { data, reads }));
        for (f, node, outcome, value) in [
            ("count", "n1", Outcome::Fail, Value::Null),
            ("count", "n2", Outcome::Ok, json!(1)),
            ("refuse", "n2", Outcome::Fail, Value::Null),
            ("count", "n2", Outcome::Ok, json!(3)),
            ("lose", "n2", Outcome::Info, Value::Null),
            ("count", "n2", Outcome::Ok, json!(1)),
        ] {
            let operation = Invocation::new(f, Value::Null);
            let answer = client.call(&operation, Duration::from_secs(1)).await;
            assert_eq!((answer.node.as_str(), answer.completion.outcome), (node, outcome), "{f}");
            assert_eq!(answer.completion.value, value, "{f}");
            assert_eq!(answer.is_unavailable, node == "n1", "{f}");
        }
    }
}
