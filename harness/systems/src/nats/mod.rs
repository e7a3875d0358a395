//! NATS with JetStream. Keys are the subjects of a stream that keeps the last messages of each subject, as in NATS's own
//! key-value buckets. Every server passes messages on to the leader of the stream.

mod client;
mod connection;
mod jobs;
mod operator;
mod status;
mod watch;

use crate::{
    checker::replicas::Dump,
    client::{Client, ClientSpec, ConnectionClient, DataType, Endpoint, OperationKind, resp::RespMapping},
    future::within,
    system::{
        Action, ActionTarget, BoxFuture, Capabilities, Inspector, NodeSpec, NodeStatus, Operator, Profile, Program,
        Startup, System, SystemSpec,
    },
    test::RunSpec,
};
use client::StreamConnection;
use std::{
    io,
    net::SocketAddr,
    process::Command,
    sync::{Arc, LazyLock},
    time::Duration,
};

const SERVER: Program = Program { name: "nats-server", package: "nats-server" };
/// The port at which a server reports its status.
const MONITORING_PORT: u16 = 8222;
/// How long the creation of the stream may take before it is tried again.
const CREATION_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a fail-over may take: a server waits for 4 to 9 s before it calls an election.
const FAIL_OVER: Duration = Duration::from_secs(12);

/// NATS servers with a replicated stream.
#[derive(Clone, Copy, Debug, Default)]
pub struct NatsSystem;

impl System for NatsSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> = LazyLock::new(|| SystemSpec {
            actions: operator::ACTIONS
                .map(|name| Action { name: name.to_owned(), target: ActionTarget::One, role: None })
                .into(),
            takes_long_numbers: true,
            ..SystemSpec::new("nats", "NATS JetStream, from Debian's package nats-server", &[SERVER])
        });
        &SPEC
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        // A message may have 1 MiB.
        Profile { value_bytes_max: Some(1_000_000), ..Profile::sandboxed(test, FAIL_OVER) }
    }

    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
        let mut command = SERVER.command(test);
        command.args(["--name", &node.name, "--addr", &node.client.ip().to_string()]);
        command.args(["--port", &node.client.port().to_string(), "--http_port", &MONITORING_PORT.to_string()]);
        command.arg("--jetstream").arg("--store_dir").arg(&node.data);
        if !node.peers.is_empty() {
            let routes: Vec<String> = node.peers.iter().map(|peer| format!("nats://{}", peer.address)).collect();
            command.args(["--cluster_name", "whitewater", "--cluster", &format!("nats://{}", node.listen)]);
            command.args(["--routes", &routes.join(",")]);
        }
        command
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        let server = (client.ip(), MONITORING_PORT).into();
        Box::pin(within(limit, status::ask(server)))
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(ConnectionClient::<StreamConnection>::new(spec, mapping))
    }

    fn offers(&self, kind: OperationKind, _function: &str) -> bool {
        // A message has one subject, so an operation can only write one key.
        use DataType::{Counter, Lock, Queue, Register, Set, UniqueIds};
        use OperationKind::{Data, Delete, Jobs, Watch};
        matches!(kind, Data(Register | Counter | Set | Queue | UniqueIds | Lock) | Delete | Watch | Jobs)
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities { startup: self, operator: self, inspector: self, ..Capabilities::default() }
    }
}

impl Startup for NatsSystem {
    fn prepare(&self, nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(within(CREATION_TIMEOUT, client::create_first_stream(nodes[0].address, nodes.len())))
    }
}

impl Operator for NatsSystem {
    fn act(&self, action: &str, node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(within(FAIL_OVER, operator::act(action.to_owned(), node.control)))
    }
}

impl Inspector for NatsSystem {
    fn dump(&self, node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        if node.peers.len() >= client::REPLICAS_MAX {
            let reason = "in a cluster of this size, some servers rightly have no copy";
            return Some(Box::pin(std::future::ready(Err(io::Error::new(io::ErrorKind::Unsupported, reason)))));
        }
        Some(Box::pin(status::dump((node.control.ip(), MONITORING_PORT).into())))
    }

    fn time(&self, client: SocketAddr) -> Option<BoxFuture<'static, io::Result<Duration>>> {
        Some(Box::pin(status::time((client.ip(), MONITORING_PORT).into())))
    }
}
