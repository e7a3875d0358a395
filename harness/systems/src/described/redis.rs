//! The client for described systems that speak the Redis protocol.

use crate::client::{
    Client, ClientSpec, DataType, Endpoint, HostNames,
    resp::{OperationClient, RespMapping, ScriptClient},
};
use std::{net::SocketAddr, sync::Arc};

/// The client turns to one of the `others` only if a `MOVED` reply names it.
pub(super) fn client(
    port: u16,
    spec: ClientSpec,
    others: &[Endpoint],
    host_names: HostNames,
    mapping: Arc<dyn RespMapping>,
) -> Box<dyn Client> {
    let at_port =
        |node: &Endpoint| Endpoint { name: node.name.clone(), address: SocketAddr::new(node.address.ip(), port) };
    let nodes = spec.nodes.iter().chain(others).map(at_port).collect();
    let client = OperationClient::new(ClientSpec { nodes, ..spec }, mapping).with_host_names(host_names);
    if spec.data == DataType::Register { Box::new(ScriptClient::new(client)) } else { Box::new(client) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        client::{Command, ReadConsistency, Reply},
        history::Invocation,
        outcome::Completion,
    };
    use std::time::Duration;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };

    struct Ping;

    impl RespMapping for Ping {
        fn greeting(&self) -> Option<Command> {
            None
        }
        fn command(&self, _: &Invocation) -> Command {
            Command::new(["any"])
        }
        fn completion(&self, operation: &Invocation, _: &Reply) -> Completion {
            Completion::ok(operation.value.clone())
        }
    }

    async fn answer(listener: TcpListener, reply: String) {
        let (mut stream, _) = listener.accept().await.expect("a client");
        while stream.read(&mut [0; 256]).await.is_ok_and(|length| length > 0) {
            stream.write_all(reply.as_bytes()).await.expect("a connection");
        }
    }

    #[tokio::test]
    async fn a_client_follows_a_redirection_to_the_host_name_of_a_node_of_another_role() {
        let (primary, replica) = loop {
            let primary = TcpListener::bind("127.0.0.1:0").await.expect("a port");
            let port = primary.local_addr().expect("an address").port();
            if let Ok(replica) = TcpListener::bind(("127.0.0.2", port)).await {
                break (primary, replica);
            }
        };
        let [n1, n2] = [("n1", &primary), ("n2", &replica)]
            .map(|(name, it)| Endpoint { name: name.to_owned(), address: it.local_addr().expect("an address") });
        tokio::spawn(answer(primary, format!("-MOVED 7 replica:{}\r\n", n2.address.port())));
        tokio::spawn(answer(replica, "+PONG\r\n".to_owned()));
        let (port, data, reads) = (n1.address.port(), DataType::Set, ReadConsistency::Leader);
        let spec = ClientSpec { nodes: [n1].into(), homes: 1, process: 0, concurrency: 1, data, reads };
        let read = Invocation::new("read", serde_json::Value::Null);
        let names = HostNames::new([("n2".to_owned(), "replica".to_owned())].into());
        let answer = client(port, spec, &[n2], names, Arc::new(Ping)).call(&read, Duration::from_secs(30)).await;
        assert_eq!((answer.node.as_str(), answer.completion.error), ("n2", None));
    }
}
