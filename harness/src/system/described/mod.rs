//! Systems that their users describe in a file: how a node is started, when it is ready, and how clients reach it.

mod description;
mod log;
mod ready;
mod redis;
mod start;
mod template;

pub use description::Description;

use super::{BoxFuture, NodeSpec, NodeStatus, System};
use crate::{
    client::{
        Client, ClientSpec, DataType,
        program::{ProgramClient, ProgramCommand, request_type},
        resp::RespMapping,
    },
    span::Span,
    test::Test,
    view,
};
use description::{Access, CommandLine, NodeDescription, Protocol};
use log::Log;
use start::Start;
use std::{
    collections::BTreeSet,
    io,
    net::SocketAddr,
    path::PathBuf,
    process::{Command, Stdio},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use template::Values;
use tokio::time::{Instant, timeout_at};

/// How long a change of leader may take if the description does not say it. Most systems need less.
const FAIL_OVER: Duration = Duration::from_secs(10);

/// A system with a description.
pub struct DescribedSystem {
    name: String,
    description: Description,
    /// The folder in which all commands run.
    folder: PathBuf,
    nodes: Mutex<Vec<Node>>,
}

/// A node since its last start.
#[derive(Clone)]
struct Node {
    name: String,
    control: SocketAddr,
    values: Values,
    log: Log,
    /// How long a client of the node may take to start.
    client_start_limit: Duration,
}

impl DescribedSystem {
    pub fn new(name: impl Into<String>, description: Description, folder: impl Into<PathBuf>) -> DescribedSystem {
        DescribedSystem { name: name.into(), description, folder: folder.into(), nodes: Mutex::default() }
    }

    fn start<'a>(&'a self, test: &'a Test, node: &'a NodeSpec) -> Start<'a> {
        Start {
            description: &self.description.node,
            values: Values::new(node, &self.description.node.peers),
            folder: &self.folder,
            data: &node.data,
            binaries: &test.binaries,
            is_first: test.node_names().first() == Some(&node.name),
        }
    }

    /// Returns a node that was started.
    fn node(&self, is_wanted: impl Fn(&Node) -> bool) -> Option<Node> {
        self.nodes().iter().find(|node| is_wanted(node)).cloned()
    }

    fn nodes(&self) -> MutexGuard<'_, Vec<Node>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl System for DescribedSystem {
    fn name(&self) -> &str {
        &self.name
    }

    fn summary(&self) -> &'static str {
        "a system that its user has described"
    }

    fn needs_sandbox(&self) -> bool {
        // All nodes use the same ports.
        true
    }

    fn command(&self, test: &Test, node: &NodeSpec) -> Command {
        let start = self.start(test, node);
        let (name, values, log) = (node.name.clone(), start.values.clone(), Log::of(&node.data));
        let client_start_limit = Duration::from_millis(test.recovery_ms).max(2 * self.fail_over(test));
        let mut nodes = self.nodes();
        nodes.retain(|known| known.name != name);
        nodes.push(Node { name, control: node.control, values, log, client_start_limit });
        start.main()
    }

    fn other_commands(&self, test: &Test, node: &NodeSpec) -> Vec<(String, Command)> {
        let (start, processes) = (self.start(test, node), &self.description.node.processes);
        processes.iter().map(|(name, command)| (name.clone(), start.other(command))).collect()
    }

    fn setup_mark(&self, test: &Test, node: &NodeSpec) -> Option<PathBuf> {
        let start = self.start(test, node);
        start.has_preparation().then(|| start.prepared())
    }

    fn program_names(&self) -> BTreeSet<String> {
        let NodeDescription { command, first_command, setup, processes, .. } = &self.description.node;
        let commands = [command].into_iter().chain(first_command).chain(setup).chain(processes.values());
        commands.flat_map(CommandLine::files).map(str::to_owned).collect()
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        let node = self.node(|node| node.control == client);
        let (ready, leader) = (self.description.node.ready.clone(), self.description.node.leader.clone());
        let folder = self.folder.clone();
        Box::pin(async move {
            let node = node.ok_or(io::ErrorKind::NotConnected)?;
            let deadline = Instant::now() + limit;
            let checked = timeout_at(deadline, ready.check(client.ip(), &node.log)).await;
            let checked = checked.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
            checked.map_err(|error| io::Error::new(error.kind(), format!("`ready` is {ready}: {error}")))?;
            let Some(command) = leader else { return Ok(NodeStatus::default()) };
            let late = |_| format!("the command `leader` took over {}, a fifth of `fail_over`", Span(limit));
            timeout_at(deadline, status(&command, &node, folder)).await.map_err(late).map_err(io::Error::other)?
        })
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        match &self.description.client.access {
            Access::Program(command) => {
                let home = &spec.nodes[spec.home()].name;
                let node = self.node(|node| node.name == *home).expect("clients use nodes that were started");
                let (program, arguments) = command.words(&node.values, &self.folder);
                let command = ProgramCommand { program, arguments, folder: self.folder.clone() };
                Box::new(ProgramClient::new(command, spec).with_start_limit(node.client_start_limit))
            }
            Access::Protocol(Protocol::Redis, port) => redis::client(*port, spec, mapping),
        }
    }

    fn offers(&self, data: DataType, function: &str) -> bool {
        match &self.description.client.operations {
            Some(operations) => {
                request_type(data, function).is_some_and(|request| operations.iter().any(|name| name.0 == request))
            }
            // RESP has no sessions.
            None => data != DataType::SessionCounter,
        }
    }

    fn fail_over(&self, _: &Test) -> Duration {
        self.description.node.fail_over.map_or(FAIL_OVER, |Span(limit)| limit)
    }

    fn states_fail_over(&self) -> bool {
        self.description.node.fail_over.is_some()
    }

    fn is_described(&self) -> bool {
        true
    }

    fn short_timeout(&self, test: &Test) -> Duration {
        self.fail_over(test) / 5
    }

    fn names_leader(&self) -> bool {
        self.description.node.leader.is_some()
    }

    fn allows_tracing(&self) -> bool {
        !self.description.node.wall_clock_only
    }

    fn has_trace(&self) -> bool {
        false
    }
}

/// Returns the status of a node according to the command that prints the name of the leader.
async fn status(leader: &CommandLine, node: &Node, folder: PathBuf) -> io::Result<NodeStatus> {
    // The command runs where the clients run, whose connections may be cut.
    let values = node.values.clone().at(node.control.ip());
    let (program, arguments) = leader.words(&values, &folder);
    let mut command = tokio::process::Command::new(&program);
    command.args(arguments).current_dir(folder).stdin(Stdio::null()).kill_on_drop(true);
    view::enter(node.control.ip(), command.as_std_mut());
    let not_started = |error| io::Error::other(format!("the command `leader` cannot run {program}: {error}"));
    let output = command.output().await.map_err(not_started)?;
    let leader = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("the command `leader` has failed ({}): {}", output.status, said.trim())));
    }
    let role = if leader == node.name { "leader" } else { "follower" }.to_owned();
    Ok(NodeStatus { role, leader: (!leader.is_empty()).then_some(leader), ..NodeStatus::default() })
}
