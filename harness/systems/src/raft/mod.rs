//! The Raft key-value node of this project, as one of the systems under test. The harness uses only its command line
//! and its client protocol.

mod black_box;
mod client;
mod data_files;
mod inner_faults;
mod message;

pub use crate::system::crash_point::CRASH_POINTS;
pub use black_box::{BlackBoxSystem, WireSystem};

use crate::{
    checker::replicas::Dump,
    client::{
        Client, ClientSpec, Command, DataType, OperationKind, Reply,
        resp::{OperationClient, RespConnection, RespMapping, StandardMapping},
    },
    future::within,
    program,
    system::{
        BoxFuture, Capabilities, Change, Inspector, Membership, NodeSpec, NodeStatus, Profile, StatusPoller, System,
        SystemSpec,
    },
    test::{RunSpec, VALUE_BYTES},
};
use client::RaftMapping;
use std::{
    collections::BTreeSet,
    io,
    net::SocketAddr,
    process,
    sync::{Arc, LazyLock},
    time::Duration,
};

/// The name of the program for which a test may name another file.
const PROGRAM: &str = "whitewater";
/// The beginning of the name of a program that is only a node. Its arguments are the same, without the subcommand.
const NODE_PROGRAM: &str = "whitewater-node";

/// Whitewater's own node.
#[derive(Clone, Copy, Debug, Default)]
pub struct RaftSystem;

/// Adds the facts that hold for this server however it is tested.
fn of_server(usual: Profile) -> Profile {
    Profile {
        has_seeded_bugs: true,
        may_assert: false,
        reports_applied: true,
        value_bytes_max: Some(VALUE_BYTES.1),
        takes_tuning: true,
        redirects_clients: true,
        offers_any_reads: true,
        ..usual
    }
}

impl System for RaftSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> = LazyLock::new(|| SystemSpec {
            program_names: BTreeSet::from([PROGRAM.to_owned()]),
            ..SystemSpec::new("raft", "Whitewater's own replicated key-value server", &[])
        });
        &SPEC
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        Profile {
            has_trace: true,
            is_light: true,
            has_fixed_times: true,
            recovers_in_fail_over: true,
            status_time: Duration::ZERO,
            ..of_server(Profile::new(test, test.fail_over()))
        }
    }

    fn command(&self, test: &RunSpec, node: &NodeSpec) -> process::Command {
        let program = test.binaries.get(PROGRAM).unwrap_or(&test.program);
        let mut command = program::command(program);
        if !program.file_name().is_some_and(|name| name.to_string_lossy().starts_with(NODE_PROGRAM)) {
            command.arg("node");
        }
        command.args(["--name", &node.name]);
        command.arg("--data").arg(&node.data);
        command.args(["--listen", &node.listen.to_string(), "--client", &node.client.to_string()]);
        for peer in &node.peers {
            command.args(["--peer", &format!("{}={}/{}", peer.name, peer.address, peer.client)]);
        }
        for spare in &node.spares {
            command.args(["--route", &format!("{}={}/{}", spare.name, spare.address, spare.client)]);
        }
        if node.joins {
            command.arg("--join");
        }
        let timeout = format!("{}ms..{}ms", test.election_timeout_ms_min, test.election_timeout_ms_max);
        command.args(["--election-timeout", &timeout, "--heartbeat", &format!("{}ms", test.heartbeat_ms)]);
        if let Some(bytes) = test.snapshot_bytes {
            command.args(["--snapshot-bytes", &bytes.to_string()]);
        }
        if let Some(reads) = test.reads.as_ref().filter(|_| !test.has_stale_reads() && !test.reads_at_any_node()) {
            command.args(["--reads", reads]);
        }
        command.args(["--seed", &node.seed.to_string()]);
        if let Some(trace) = &node.trace {
            command.arg("--trace").arg(trace);
        }
        if node.allows_faults {
            command.arg("--allow-faults");
        }
        for bug in &test.bugs {
            command.args(["--bug", bug]);
        }
        command
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(async move { Poller { client, connection: None }.poll(limit).await })
    }

    fn client(&self, spec: ClientSpec, workload: Arc<dyn RespMapping>) -> Box<dyn Client> {
        let mapping = RaftMapping { data: spec.data, reads: spec.reads, workload };
        Box::new(OperationClient::new(spec, Arc::new(mapping)))
    }

    fn offers(&self, kind: OperationKind, _function: &str) -> bool {
        StandardMapping::supports(kind) || kind == OperationKind::Data(DataType::SessionCounter)
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities {
            inspector: self,
            membership: Some(self),
            inner_faults: Some(self),
            data_files: Some(self),
            ..Capabilities::default()
        }
    }
}

impl Inspector for RaftSystem {
    fn status_poller(&self, client: SocketAddr) -> Option<Box<dyn StatusPoller>> {
        Some(Box::new(Poller { client, connection: None }))
    }

    fn dump(&self, node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        Some(Box::pin(dump(node.control)))
    }

    fn describe_message(&self, start: &[u8]) -> Option<String> {
        message::describe(start)
    }
}

impl Membership for RaftSystem {
    fn change(&self, leader: SocketAddr, change: &Change<'_>, limit: Duration) -> BoxFuture<'static, io::Result<()>> {
        let command = match *change {
            Change::Add(node, peer, client) => {
                Command::new(["RAFT", "ADD", node, &peer.to_string(), &client.to_string()])
            }
            Change::Promote(node) => Command::new(["RAFT", "PROMOTE", node]),
            Change::Remove(node) => Command::new(["RAFT", "REMOVE", node]),
            Change::Transfer(node) => Command::new(["RAFT", "TRANSFER", node]),
        };
        Box::pin(async move { ask(leader, command, limit).await.map(drop) })
    }
}

/// Asks a node for its status over one connection.
struct Poller {
    client: SocketAddr,
    connection: Option<RespConnection>,
}

impl StatusPoller for Poller {
    fn poll(&mut self, limit: Duration) -> BoxFuture<'_, io::Result<NodeStatus>> {
        Box::pin(within(limit, async {
            let mut connection = match self.connection.take().filter(RespConnection::is_quiet) {
                Some(connection) => connection,
                None => RespConnection::open(self.client, None).await?,
            };
            let reply = connection.ask(&Command::new(["RAFT", "STATUS"])).await?;
            self.connection = Some(connection);
            status(&fields(reply)?)
        }))
    }
}

async fn dump(client: SocketAddr) -> io::Result<Dump> {
    let mut connection = RespConnection::open(client, Some(&Command::new(["READONLY"]))).await?;
    let applied = status(&fields(connection.ask(&Command::new(["RAFT", "STATUS"])).await?)?)?.applied;
    Ok(Dump { revision: Some(applied.to_string()), content: connection.dump().await? })
}

/// Sends a command to a node, and returns the [`fields`] of its answer.
async fn ask(client: SocketAddr, command: Command, limit: Duration) -> io::Result<Vec<String>> {
    let exchange = async { RespConnection::open(client, None).await?.ask(&command).await };
    fields(within(limit, exchange).await?)
}

/// Returns the elements of an answer as text. There are none if the answer is `OK`.
fn fields(reply: Reply) -> io::Result<Vec<String>> {
    let text = |field| match field {
        Reply::Bulk(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        Reply::Simple(text) => Ok(text),
        Reply::Integer(number) => Ok(number.to_string()),
        Reply::Nil => Ok(String::new()),
        other => Err(invalid(format!("a field is {other:?}"))),
    };
    match reply {
        Reply::Array(fields) => fields.into_iter().map(text).collect(),
        Reply::Simple(word) if word == "OK" => Ok(Vec::new()),
        other => Err(invalid(format!("it is {other:?}"))),
    }
}

/// Parses alternating names and values. Unknown names are ignored.
fn status(fields: &[String]) -> io::Result<NodeStatus> {
    let field = |name: &str| {
        let pair = fields.as_chunks::<2>().0.iter().find(|pair| pair[0] == name);
        pair.map(|pair| pair[1].as_str()).ok_or_else(|| invalid(format!("it has no field {name}")))
    };
    let number = |name: &str| {
        let value = field(name)?;
        value.parse::<u64>().map_err(|_| invalid(format!("{name} is {value}")))
    };
    let names = |name: &str| -> Vec<String> {
        field(name)
            .into_iter()
            .flat_map(|names| names.split(','))
            .filter(|name| !name.is_empty())
            .map(str::to_owned)
            .collect()
    };
    let (voters, outgoing) = (names("voters"), names("outgoing"));
    Ok(NodeStatus {
        is_joint: !outgoing.is_empty(),
        voters: voters.iter().cloned().chain(outgoing.into_iter().filter(|name| !voters.contains(name))).collect(),
        learners: names("learners"),
        role: field("role")?.to_owned(),
        term: number("term")?,
        leader: Some(field("leader")?).filter(|leader| !leader.is_empty()).map(str::to_owned),
        commit: number("commit")?,
        applied: number("applied")?,
        frames_rejected: number("frames_rejected").ok(),
    })
}

fn invalid(what: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("the answer of a node cannot be understood: {what}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::Test;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };

    const ANSWER: &str = "*16\r\n$2\r\nid\r\n:2\r\n$4\r\nrole\r\n$8\r\nfollower\r\n$4\r\nterm\r\n:7\r\n$6\r\nleader\r\n$2\r\nn1\r\n\
                          $6\r\ncommit\r\n$2\r\n41\r\n$7\r\napplied\r\n:40\r\n$4\r\nlast\r\n:42\r\n$6\r\nvoters\r\n$5\r\nn1,n2\r\n";

    #[test]
    fn a_program_that_is_only_a_node_gets_no_subcommand() {
        let address = SocketAddr::from(([127, 0, 0, 1], 7000));
        let node = NodeSpec {
            name: "n1".to_owned(),
            data: "data".into(),
            trace: None,
            listen: address,
            client: address,
            control: address,
            peers: vec![],
            joins: false,
            spares: vec![],
            seed: 1,
            allows_faults: false,
        };
        let first = |program: &str| {
            let binaries = [(PROGRAM.to_owned(), program.into())].into();
            let command = RaftSystem.command(&RunSpec::new(Test { binaries, ..Test::example() }), &node);
            command.get_args().next().map(|word| word.to_string_lossy().into_owned())
        };
        assert_eq!(first("old/whitewater").as_deref(), Some("node"));
        assert_eq!(first("old/whitewater-node-0.1").as_deref(), Some("--name"));
    }

    async fn status_from(answer: &str) -> io::Result<NodeStatus> {
        const REQUEST: &[u8] = b"*2\r\n$4\r\nRAFT\r\n$6\r\nSTATUS\r\n";
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a listener");
        let node = async {
            let (mut stream, _) = listener.accept().await.expect("a client");
            let mut request = vec![0; REQUEST.len()];
            stream.read_exact(&mut request).await.expect("a request");
            assert_eq!(request, REQUEST);
            stream.write_all(answer.as_bytes()).await.expect("answered");
        };
        tokio::join!(RaftSystem.status(listener.local_addr().expect("an address"), Duration::from_secs(30)), node).0
    }

    #[tokio::test]
    async fn a_status_is_understood() {
        let leader = Some("n1".to_owned());
        let (role, voters) = ("follower".to_owned(), vec!["n1".to_owned(), "n2".to_owned()]);
        let expected = NodeStatus { role, term: 7, leader, commit: 41, applied: 40, voters, ..NodeStatus::default() };
        assert_eq!(status_from(ANSWER).await.expect("a status"), expected);
        assert_eq!(status_from(&ANSWER.replace("$2\r\nn1", "$0\r\n")).await.expect("a status").leader, None);
    }

    #[tokio::test]
    async fn a_missing_field_or_an_error_is_named() {
        let error = status_from(&ANSWER.replace("leader", "reader")).await.expect_err("incomplete");
        assert!(error.to_string().ends_with("it has no field leader"), "{error}");
        let error = status_from("-ERR unknown command\r\n").await.expect_err("an error");
        assert!(error.to_string().contains("ERR unknown command"), "{error}");
        assert!(status_from("é\r\n").await.is_err() && status_from(&ANSWER[..30]).await.is_err());
    }
}
