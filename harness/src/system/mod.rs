//! The systems under test: how their nodes are started and queried. Each system has its own file.

mod action;
mod data_files;
pub mod described;
pub mod etcd;
mod inner_fault;
mod log_rules;
pub mod maelstrom;
mod membership;
pub mod nats;
mod program;
pub mod raft;
pub mod redis_sentinel;
pub mod zookeeper;

pub use crate::{
    future::BoxFuture,
    test::{NodeSpec, PeerSpec},
};
pub use action::{Action, ActionTarget};
pub use data_files::DataFiles;
pub use inner_fault::{InnerFault, InnerFaults, InnerRequest, Loss, NodePart};
pub use log_rules::{Crashes, LogMatch, LogRules, Pattern};
pub use membership::{Change, Joining, Membership};
pub use program::{Program, missing};

use crate::{
    checker::CheckResult,
    client::{
        Client, ClientSpec, DataType, Endpoint,
        resp::{OperationClient, RespMapping},
    },
    net::Post,
    test::{Maelstrom, Role, Test},
};
use std::{collections::BTreeSet, io, net::SocketAddr, path::Path, process::Command, sync::Arc, time::Duration};

/// The least time that nodes get for their first start, unless the system states a limit.
const START_LIMIT_MIN: Duration = Duration::from_secs(20);

/// A system that can be tested.
pub trait System: Send + Sync {
    /// Returns the name on the command line.
    fn name(&self) -> &str;
    /// Describes the system in one sentence.
    fn summary(&self) -> &'static str;
    /// Returns the command that starts a node. The cluster adds the redirections, and ends the process.
    fn command(&self, test: &Test, node: &NodeSpec) -> Command;
    /// Prepares the cluster for clients after all nodes have answered for the first time: for example, creates a
    /// table. It is repeated until it succeeds, or fails with [`io::ErrorKind::InvalidInput`].
    fn prepare(&self, nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        let _ = nodes;
        Box::pin(async { Ok(()) })
    }
    /// Asks a node for its status.
    fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>>;
    /// Creates the client of a process. The default client speaks RESP. `mapping` is that of the workload; clients for
    /// other protocols do not need it.
    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(OperationClient::new(spec, mapping))
    }
    /// Returns whether clients can perform the operations with this function on this type of data.
    fn offers(&self, data: DataType, function: &str) -> bool {
        let _ = function;
        data.is_standard()
    }
    /// Returns the settings for [`Test::maelstrom`], if the nodes speak Maelstrom's protocol.
    fn maelstrom(&self) -> Option<&Maelstrom> {
        None
    }
    /// Takes the handle with which clients reach such nodes, before the first one starts.
    fn use_pipes(&self, _post: Post) {}
    /// Returns the commands of a node's other processes, if it consists of several, each with a name.
    fn other_commands(&self, test: &Test, node: &NodeSpec) -> Vec<(String, Command)> {
        let _ = (test, node);
        Vec::new()
    }
    /// Returns the names that [`System::other_commands`] gives for the nodes of a role, or of the first one.
    fn process_names(&self, role: Option<&str>) -> Vec<String> {
        let _ = role;
        Vec::new()
    }
    /// Returns the roles, for [`Test::roles`].
    fn roles(&self) -> Vec<Role> {
        Vec::new()
    }
    /// Returns the actions that an operator may take at any time.
    fn actions(&self) -> Vec<Action> {
        Vec::new()
    }
    /// Takes one of these actions at a node that runs, and waits for a limited time until the system confirms it.
    fn act(&self, action: &str, node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        let _ = (action, node);
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }
    /// Returns the meaning of lines in the output of the nodes.
    fn log_rules(&self) -> LogRules {
        LogRules::default()
    }
    /// Returns whether a node has announced that it stops. `last_output` is that of its process that has ended.
    fn has_announced_stop(&self, node: &str, last_output: &str) -> bool {
        let _ = node;
        self.log_rules().announces_stop(last_output)
    }
    /// Returns a check of the running cluster and the history file after the final reads, if the system has one.
    fn own_check(&self, first: &NodeSpec, history: &Path) -> Option<BoxFuture<'static, CheckResult>> {
        let _ = (first, history);
        None
    }
    /// Returns how long the nodes may take for a start, if the system states it.
    fn stated_start_limit(&self) -> Option<Duration> {
        None
    }
    /// Returns how long the nodes may take to answer for the first time, and then to elect a leader.
    fn start_limit(&self, test: &Test) -> Duration {
        let usual = START_LIMIT_MIN.max(3 * self.fail_over(test)).max(Duration::from_millis(test.recovery_ms));
        self.stated_start_limit().unwrap_or(usual)
    }
    /// Returns the programs that the nodes run, besides this one.
    fn programs(&self) -> &'static [Program] {
        &[]
    }
    /// Returns the names of the programs for which a test may name other files.
    fn program_names(&self) -> BTreeSet<String> {
        self.programs().iter().map(|program| program.name.to_owned()).collect()
    }
    /// Returns how long a fail-over may take: the time from the loss of a leader until a connected majority serves
    /// again. Availability is judged by it.
    fn fail_over(&self, test: &Test) -> Duration {
        test.fail_over()
    }
    /// Returns whether [`System::fail_over`] is known of this system, and not assumed.
    fn states_fail_over(&self) -> bool {
        true
    }
    /// Returns whether the user has said how to see that a node is ready, and which node leads. Errors then name these
    /// settings.
    fn is_described(&self) -> bool {
        false
    }
    /// Returns how long to wait between the first starts of two nodes.
    fn first_start_interval(&self) -> Duration {
        Duration::ZERO
    }
    /// Returns how long half of the clients wait for a reply at most. Another leader may serve by then, while the old one
    /// may still consider itself the leader.
    fn short_timeout(&self, test: &Test) -> Duration {
        Duration::from_millis(test.election_timeout_ms_max) * 2 / 3
    }
    /// Returns whether the nodes connect to each other at the addresses that they are given. If not, faults of the links
    /// between them have no effect.
    fn has_links(&self) -> bool {
        true
    }
    /// Returns whether the nodes need an IP address of their own, because they use fixed ports or tell each other their
    /// addresses. They then run only in a [sandbox](crate::world::sandbox), where they may listen on any port of
    /// `node.client.ip()`.
    fn needs_sandbox(&self) -> bool {
        false
    }
    /// Returns whether a node's status says whether it leads. If not, faults cannot be aimed at the leader.
    fn names_leader(&self) -> bool {
        true
    }
    /// Returns whether every node has to answer the final reads. If not, a node may refuse them, as a follower.
    fn reads_at_every_node(&self) -> bool {
        false
    }
    /// Returns whether every node sends clients on to the leader, unless their reads allow any node. It then does not
    /// matter at which node they begin.
    fn redirects_clients(&self) -> bool {
        false
    }
    /// Returns the interface for changes of the members and the leader, if the system allows them.
    fn membership(&self) -> Option<&dyn Membership> {
        None
    }
    /// Returns the interface for faults inside of nodes, if they can inject them.
    fn inner_faults(&self) -> Option<&dyn InnerFaults> {
        None
    }
    /// Returns what is known of the files of a node, if they can be damaged.
    fn data_files(&self) -> Option<&dyn DataFiles> {
        None
    }
    /// Returns whether the harness may trace the nodes in a test with clock faults. If not, their monotonic clock stays
    /// right, and their waits keep the true time (see [`crate::clock`]).
    fn allows_tracing(&self) -> bool {
        true
    }
    /// Has no effect: clock faults do not depend on how the programs of the nodes wait.
    fn waits_relatively(&self) -> bool {
        false
    }
    /// Returns a description of a message between nodes, given its first bytes, if its encoding is known.
    fn describe_message(&self, start: &[u8]) -> Option<String> {
        let _ = start;
        None
    }
    /// Asks a node for the time that its wall clock shows, counted from the Unix epoch, if the nodes report it.
    fn time(&self, client: SocketAddr) -> Option<BoxFuture<'static, io::Result<Duration>>> {
        let _ = client;
        None
    }
    /// Returns a file that appears when the first command of a node has set it up, and goes on to start it. Returns `None`
    /// if the command starts it at once.
    fn setup_mark(&self, _test: &Test, _node: &NodeSpec) -> Option<std::path::PathBuf> {
        None
    }

    /// Returns whether the nodes write a trace of their protocol (see [`crate::history::trace`]), which is then checked
    /// as well.
    fn has_trace(&self) -> bool {
        true
    }
}

/// The status of a node, as it reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeStatus {
    /// `follower`, `pre-candidate`, `candidate` or `leader`.
    pub role: String,
    pub term: u64,
    /// The leader that the node knows of.
    pub leader: Option<String>,
    /// The index of the last committed entry that the node knows of.
    pub commit: u64,
    /// The index of the last entry that the node has applied.
    pub applied: u64,
    /// The members that vote in the configuration in force. During a change, this includes members that will not vote
    /// after it.
    pub voters: Vec<String>,
    /// Members that do not vote.
    pub learners: Vec<String>,
    /// Whether a change of the members is in progress.
    pub is_joint: bool,
    /// How many messages of other nodes the process has rejected since its start because of a wrong checksum. `None` if
    /// the node does not report this.
    pub frames_rejected: Option<u64>,
}
