//! The systems under test: how their nodes are started and queried. Each system has its own file.

mod action;
mod command_rules;
pub mod crash_point;
mod data_files;
mod inner_fault;
mod membership;
mod poller;
mod profile;
mod program;

pub use crate::log_rules::{Crashes, LogMatch, LogRules, Pattern};
pub use crate::{
    future::BoxFuture,
    test::{NodeSpec, PeerSpec},
};
pub use action::{Action, ActionTarget};
pub use command_rules::{CommandRules, Endings};
pub use data_files::DataFiles;
pub use inner_fault::{InnerFault, InnerFaults, InnerRequest, Loss, NodePart};
pub use membership::{Change, Joining, Membership};
#[doc(hidden)]
pub use poller::StatusPoller;
pub use profile::Profile;
pub use program::{Program, missing};

use crate::{
    checker::{CheckResult, replicas::Dump},
    client::{
        Client, ClientSpec, DataType, Endpoint,
        resp::{OperationClient, RespMapping},
    },
    net::Post,
    test::{CommandKind, Maelstrom, NetworkKind, Role, Test},
};
use nix::sys::signal::Signal;
use std::{collections::BTreeSet, io, net::SocketAddr, path::Path, process::Command, sync::Arc, time::Duration};

/// Defines a method of [`System`] for each of these fields of its profile.
macro_rules! fields_of_profile {
    ($($name:ident: $type:ty,)*) => {$(
        #[doc = concat!("See [`Profile::", stringify!($name), "`].")]
        fn $name(&self) -> $type {
            stated(self).$name
        }
    )*};
}

/// A system that can be tested.
pub trait System: Send + Sync {
    /// Returns the name on the command line.
    fn name(&self) -> &str;
    /// Describes the system in one sentence.
    fn summary(&self) -> &'static str;
    /// States the facts about the system. Callers use [`Profile::of`].
    fn profile(&self, _test: &Test) -> Option<Profile> {
        None
    }
    /// Returns the command that starts a node. The cluster adds the redirections, and ends the process.
    fn command(&self, test: &Test, node: &NodeSpec) -> Command;
    /// Prepares the cluster for clients after all nodes have answered for the first time: for example, creates a
    /// table. It is repeated until it succeeds, or fails with [`io::ErrorKind::InvalidInput`].
    fn prepare(&self, _nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }
    /// Asks a node for its status.
    fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>>;
    /// Returns a poller for the node with this address, if that saves work.
    #[doc(hidden)]
    fn status_poller(&self, _client: SocketAddr) -> Option<Box<dyn StatusPoller>> {
        None
    }
    /// Creates the client of a process. The default client speaks RESP. `mapping` is that of the workload; clients for
    /// other protocols do not need it.
    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(OperationClient::new(spec, mapping))
    }
    /// Returns whether clients can perform the operations with this function on this type of data.
    fn offers(&self, data: DataType, _function: &str) -> bool {
        data.is_standard()
    }
    /// The same for a function that is no part of a [`DataType`], such as `delete`. A system may offer a type of data
    /// without looking at the function, so [`System::offers`] cannot answer this.
    #[doc(hidden)]
    fn offers_extra(&self, _function: &str) -> bool {
        false
    }
    /// Returns whether each simulation may send all values as numbers of ten digits, which `explain` can follow.
    #[doc(hidden)]
    fn takes_long_numbers(&self) -> bool {
        false
    }
    /// Takes the handle with which clients reach nodes on pipes, before the first one starts.
    fn use_pipes(&self, _post: Post) {}
    /// Returns the commands of a node's other processes, if it consists of several, each with a name.
    fn other_commands(&self, _test: &Test, _node: &NodeSpec) -> Vec<(String, Command)> {
        Vec::new()
    }
    /// Returns the names that [`System::other_commands`] gives for the nodes of a role, or of the first one.
    fn process_names(&self, _role: Option<&str>) -> Vec<String> {
        Vec::new()
    }
    /// Returns the roles, for [`Test::roles`].
    fn roles(&self) -> Vec<Role> {
        Vec::new()
    }
    /// Returns whether a role, or the first one, is a program that the system only uses.
    #[doc(hidden)]
    fn is_dependency(&self, _role: Option<&str>) -> bool {
        false
    }

    /// Returns whether any role is a dependency.
    #[doc(hidden)]
    fn is_application(&self) -> bool {
        self.is_dependency(None) || self.roles().iter().any(|role| self.is_dependency(Some(&role.name)))
    }

    /// Returns whether a supervisor starts the nodes of a role again after each exit.
    #[doc(hidden)]
    fn is_supervised(&self, _role: &str) -> bool {
        false
    }

    /// Returns the program of a role if that is a server which is installed on the machine, and no file of the project.
    #[doc(hidden)]
    fn installed_server(&self, _role: &str) -> Option<String> {
        None
    }

    /// Returns the patterns of the errors with which the files of [`Test::commands`] may fail under faults.
    #[doc(hidden)]
    fn expected_errors(&self) -> &[Pattern] {
        &[]
    }

    /// Returns the actions that an operator may take at any time.
    fn actions(&self) -> Vec<Action> {
        Vec::new()
    }
    /// Takes one of these actions at a node that runs, and waits for a limited time until the system confirms it.
    fn act(&self, _action: &str, _node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }
    /// Returns whether an action takes as much work as a whole trial, so that a search cannot repeat it all the time.
    #[doc(hidden)]
    fn is_costly(&self, _action: &str) -> bool {
        false
    }
    /// Returns the signal that asks the nodes of a role, or of the first one, to shut down.
    #[doc(hidden)]
    fn stop_signal(&self, _role: Option<&str>) -> Signal {
        Signal::SIGTERM
    }
    /// Reads a node's own copy of the data, if it has one that can be read. The caller limits the time.
    #[doc(hidden)]
    fn dump(&self, _node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        None
    }
    fn command_rules(&self) -> CommandRules {
        CommandRules::default()
    }

    /// Returns all roles on whose nodes the files of [`Test::commands`] run. [`CommandRules::on`] is the first of them.
    fn roles_of_commands(&self) -> Vec<String> {
        self.command_rules().on.into_iter().collect()
    }

    /// Returns whether the nodes form a cluster without any other step, and have the same command at each start. Only then
    /// can faults hit their first start.
    #[doc(hidden)]
    fn starts_unaided(&self) -> bool {
        false
    }

    /// Returns whether the command `first_` runs under faults.
    #[doc(hidden)]
    fn has_faults_in_first(&self) -> bool {
        false
    }

    /// Returns a program with the environment that the files of [`Test::commands`] get for this node.
    fn test_command(&self, program: &str, _test: &Test, _node: &NodeSpec) -> Command {
        Command::new(program)
    }

    /// Returns the meaning of lines in the output of the nodes.
    fn log_rules(&self) -> LogRules {
        LogRules::default()
    }
    /// Returns whether a node has announced that it stops. `last_output` is that of its process that has ended.
    fn has_announced_stop(&self, _node: &str, last_output: &str) -> bool {
        self.log_rules().announces_stop(last_output)
    }
    /// Returns a check of the running cluster and the history file after the final reads, if the system has one.
    fn own_check(&self, _first: &NodeSpec, _history: &Path) -> Option<BoxFuture<'static, CheckResult>> {
        None
    }
    /// Returns the record of the programs that the system itself could not start, such as clients and actions.
    fn failed_starts(&self) -> Option<&crate::launch::FailedStarts> {
        None
    }
    /// Returns the programs that the nodes run, besides this one.
    fn programs(&self) -> &'static [Program] {
        &[]
    }
    /// Returns the names of the programs for which a test may name other files.
    fn program_names(&self) -> BTreeSet<String> {
        self.programs().iter().map(|program| program.name.to_owned()).collect()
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
    /// Returns a description of a message between nodes, given its first bytes, if its encoding is known.
    fn describe_message(&self, _start: &[u8]) -> Option<String> {
        None
    }
    /// Asks a node for the time that its wall clock shows, counted from the Unix epoch, if the nodes report it.
    fn time(&self, _client: SocketAddr) -> Option<BoxFuture<'static, io::Result<Duration>>> {
        None
    }
    /// Returns a file that appears when the first command of a node has set it up, and goes on to start it. Returns `None`
    /// if the command starts it at once.
    fn setup_mark(&self, _test: &Test, _node: &NodeSpec) -> Option<std::path::PathBuf> {
        None
    }

    // The methods below are older than the profile, and only `Profile::of` calls them. They are the source of the
    // profile of a system that states none. For any other, they return what it states.
    fields_of_profile! {
        has_links: bool,
        names_leader: bool,
        allows_tracing: bool,
        redirects_clients: bool,
        reads_at_every_node: bool,
        states_fail_over: bool,
        stated_start_limit: Option<Duration>,
        first_start_interval: Duration,
    }
    /// See [`Profile::has_trace`]. The default is `true`.
    fn has_trace(&self) -> bool {
        self.profile(&Test::example()).is_none_or(|profile| profile.has_trace)
    }
    /// See [`Profile::network`].
    fn needs_sandbox(&self) -> bool {
        stated(self).network == Some(NetworkKind::Sandbox)
    }
    /// See [`Profile::has_user_probes`].
    fn is_described(&self) -> bool {
        stated(self).has_user_probes
    }
    /// See [`Profile::fail_over`].
    fn fail_over(&self, test: &Test) -> Duration {
        self.profile(test).map_or(test.fail_over(), |profile| profile.fail_over)
    }
    /// See [`Profile::start_limit`].
    fn start_limit(&self, test: &Test) -> Duration {
        let usual = || Profile::new(test, self.fail_over(test)).starting_within(self.stated_start_limit());
        self.profile(test).unwrap_or_else(usual).start_limit
    }
    /// See [`Profile::short_timeout`].
    fn short_timeout(&self, test: &Test) -> Duration {
        self.profile(test).unwrap_or_else(|| Profile::new(test, test.fail_over())).short_timeout
    }
    /// Returns the settings for [`Test::maelstrom`], if the nodes speak Maelstrom's protocol.
    fn maelstrom(&self) -> Option<&Maelstrom> {
        None
    }
    /// Has no effect: clock faults do not depend on how the programs of the nodes wait.
    fn waits_relatively(&self) -> bool {
        false
    }
}

/// Returns the nodes of the roles that are dependencies.
pub fn dependencies(system: &dyn System, test: &Test) -> Vec<String> {
    test.node_names().into_iter().filter(|node| system.is_dependency(Some(test.role_name(node)))).collect()
}

/// Returns whether the programs beside the nodes are under test themselves.
pub fn tests_clients(system: &dyn System, test: &Test) -> bool {
    match test.commands {
        Some(_) => system.roles_of_commands().is_empty(),
        None => system.is_application(),
    }
}

/// Returns whether no step of a test has to come between the first start of the nodes and the workload.
pub fn can_have_faults_at_start(system: &dyn System, test: &Test) -> bool {
    let has_first = test.commands.as_ref().is_some_and(|commands| !commands.of(&[CommandKind::First]).is_empty());
    system.starts_unaided() && !has_first
}

/// Returns the profile that a system states, or else the usual one. Its times are those of an example.
fn stated(system: &(impl System + ?Sized)) -> Profile {
    let test = Test::example();
    system.profile(&test).unwrap_or_else(|| Profile::new(&test, test.fail_over()))
}

impl Profile {
    /// Returns the profile of a system in a test.
    pub fn of(system: &dyn System, test: &Test) -> Profile {
        system.profile(test).unwrap_or_else(|| {
            let usual = Profile::new(test, system.fail_over(test));
            let pipes = system.maelstrom().map(|_| NetworkKind::Pipes);
            Profile {
                network: pipes.or(system.needs_sandbox().then_some(NetworkKind::Sandbox)),
                has_links: system.has_links(),
                names_leader: system.names_leader(),
                has_trace: system.has_trace(),
                allows_tracing: system.allows_tracing(),
                has_user_probes: system.is_described(),
                may_detach: system.is_described(),
                redirects_clients: system.redirects_clients(),
                reads_at_every_node: system.reads_at_every_node(),
                states_fail_over: system.states_fail_over(),
                start_limit: system.start_limit(test),
                stated_start_limit: system.stated_start_limit(),
                first_start_interval: system.first_start_interval(),
                status_time: if system.has_trace() { Duration::ZERO } else { usual.status_time },
                short_timeout: system.short_timeout(test),
                ..usual
            }
        })
    }

    /// The same for a caller that has no test. Only the flags are right, since times and conventions depend on the test.
    #[doc(hidden)]
    pub fn flags_of(system: &dyn System) -> Profile {
        Profile::of(system, &Test::example())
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
