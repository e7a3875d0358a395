//! The trait with which other projects describe a system.

use super::Profile;
use std::{collections::BTreeSet, io, net::SocketAddr, path::Path, process::Command, sync::Arc, time::Duration};
use whitewater_engine::{
    client::{
        Client, ClientSpec, DataType, Endpoint,
        resp::{OperationClient, RespMapping},
    },
    net::Post,
    system::{
        self as engine, Action, BoxFuture, CommandRules, DataFiles, InnerFaults, LogRules, Membership, NodeSpec,
        NodeStatus, Program,
    },
};
use whitewater_model::{
    checker::CheckResult,
    launch::FailedStarts,
    test::{Maelstrom, NetworkKind, Role, Test},
};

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

    /// Returns the actions that an operator may take at any time.
    fn actions(&self) -> Vec<Action> {
        Vec::new()
    }
    /// Takes one of these actions at a node that runs, and waits for a limited time until the system confirms it.
    fn act(&self, _action: &str, _node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }
    fn command_rules(&self) -> CommandRules {
        CommandRules::default()
    }

    /// Returns all roles on whose nodes the files of [`Test::commands`] run. [`CommandRules::on`] is the first of them.
    fn roles_of_commands(&self) -> Vec<String> {
        self.command_rules().on.into_iter().collect()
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
    fn failed_starts(&self) -> Option<&FailedStarts> {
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

    /// Returns this system as the engine knows it, if it is one of Whitewater's own.
    #[doc(hidden)]
    fn built_in(&self) -> Option<&dyn engine::System> {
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
        let usual =
            || engine::Profile::new(test, self.fail_over(test)).starting_within(self.stated_start_limit()).into();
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

/// Returns the profile that a system states, or else the usual one. Its times are those of an example.
fn stated(system: &(impl System + ?Sized)) -> Profile {
    let test = Test::example();
    system.profile(&test).unwrap_or_else(|| Profile::new(&test, test.fail_over()))
}
