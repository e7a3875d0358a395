//! The nodes of the test clusters. A node is this test program, started again as a process that reports its role on its
//! client port and constantly sends messages to each of its peers.

use std::{
    io::{self, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    process::Command,
    sync::LazyLock,
    thread,
    time::Duration,
};
use tokio::io::AsyncReadExt;
use whitewater_engine::system::{BoxFuture, Capabilities, NodeSpec, NodeStatus, Profile, Startup, System, SystemSpec};
use whitewater_model::test::{RunSpec, Test};

/// The environment variable that makes this program a node. Its value is the node's name.
const NAME: &str = "WHITEWATER_TEST_NODE";

/// How the nodes deviate from their normal behaviour.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Oddity {
    #[default]
    None,
    /// The nodes write to standard error and exit.
    ExitsAtOnce,
    IgnoresSigterm,
    /// The nodes send nothing to their peers.
    IsSilent,
    /// Each node has a second process.
    HasTwoProcesses,
}

/// A system of test nodes. The node named `leader` reports that it leads.
#[derive(Default)]
pub struct TestSystem {
    pub leader: Option<&'static str>,
    pub oddity: Oddity,
}

impl Startup for TestSystem {
    fn other_commands(&self, _: &RunSpec, _: &NodeSpec) -> Vec<(String, Command)> {
        let mut command = Command::new("sh");
        command.args(["-c", "echo begins; while sleep 1; do :; done"]);
        if self.oddity == Oddity::HasTwoProcesses { vec![("helper".to_owned(), command)] } else { Vec::new() }
    }
}

impl System for TestSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> =
            LazyLock::new(|| SystemSpec::new("test", "nodes that do nothing but send", &[]));
        &SPEC
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities { startup: self, ..Capabilities::default() }
    }

    fn command(&self, _: &RunSpec, node: &NodeSpec) -> Command {
        let program = std::env::current_exe().expect("the name of this program");
        let mut command = if self.oddity == Oddity::IgnoresSigterm {
            // If a shell ignores a signal, the program that replaces the shell ignores it too.
            let mut shell = Command::new("sh");
            shell.args(["-c", "trap '' TERM; exec \"$0\" \"$@\""]).arg(program);
            shell
        } else {
            Command::new(program)
        };
        let peers: Vec<String> = node.peers.iter().map(|peer| peer.address.to_string()).collect();
        let role = if self.leader == Some(node.name.as_str()) { "leader" } else { "follower" };
        command.args(["node::node_process", "--exact", "--nocapture", "--test-threads=1"]);
        command.env(NAME, &node.name).env("NODE_ROLE", role).env("NODE_LISTEN", node.listen.to_string());
        command.env("NODE_CLIENT", node.client.to_string());
        match self.oddity {
            Oddity::ExitsAtOnce => command.env("NODE_EXIT", "3"),
            Oddity::IsSilent => command.env("NODE_PEERS", ""),
            _ => command.env("NODE_PEERS", peers.join(" ")),
        };
        command
    }

    /// On a busy machine, a slow answer must not count as none.
    fn profile(&self, test: &RunSpec) -> Profile {
        let mut profile = Profile::new(test, test.fail_over());
        profile.status_time = Duration::from_secs(30);
        profile.start_limit = Duration::from_secs(60);
        profile
    }

    fn status(&self, client: SocketAddr, _: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(async move {
            let mut role = String::new();
            tokio::net::TcpStream::connect(client).await?.read_to_string(&mut role).await?;
            Ok(NodeStatus { role, term: 1, ..NodeStatus::default() })
        })
    }
}

/// Returns the parameters of a test with such nodes.
pub fn test(nodes: usize, nemesis: &[&str]) -> RunSpec {
    let nemesis = nemesis.iter().map(|name| (*name).to_owned()).collect();
    RunSpec::new(Test { nemesis, nodes, concurrency: 1, rate: None, recovery_ms: 1000, seed: 1, ..Test::example() })
}

/// Not a test, but the code of a node, which runs when this program is started as one.
#[test]
fn node_process() {
    let Ok(name) = std::env::var(NAME) else { return };
    let variable = |name: &str| std::env::var(name).unwrap_or_default();
    eprintln!("{name} begins");
    if !variable("NODE_EXIT").is_empty() {
        eprintln!("{name} has no wish to live");
        std::process::exit(3);
    }
    let peers = TcpListener::bind(variable("NODE_LISTEN")).expect("the port for peers");
    thread::spawn(move || {
        for stream in peers.incoming().flatten() {
            thread::spawn(move || io::copy(&mut { stream }, &mut io::sink()));
        }
    });
    for peer in variable("NODE_PEERS").split_whitespace().map(str::to_owned) {
        thread::spawn(move || send_forever(&peer));
    }
    let clients = TcpListener::bind(variable("NODE_CLIENT")).expect("the port for clients");
    for mut stream in clients.incoming().flatten() {
        // The client may have closed the connection already.
        let _ = stream.write_all(variable("NODE_ROLE").as_bytes());
    }
}

fn send_forever(peer: &str) {
    let mut frame = 4u32.to_le_bytes().to_vec();
    frame.extend(crc32c::crc32c(b"ping").to_le_bytes());
    frame.extend(b"ping");
    loop {
        if let Ok(mut stream) = TcpStream::connect(peer) {
            stream.set_read_timeout(Some(Duration::from_millis(1))).expect("a timeout");
            while stream.write_all(&frame).is_ok() {
                // The read timeout serves as the pause between two messages.
                if let Ok(0) = stream.read(&mut [0]) {
                    break;
                }
            }
        }
        thread::sleep(Duration::from_millis(2));
    }
}
