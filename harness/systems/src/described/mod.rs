//! Systems that their users describe in a file: how a node is started, when it is ready, and how clients reach it.

mod brokers;
mod command;
#[doc(hidden)]
pub mod databases;
mod description;
mod dump;
mod hook;
mod http;
mod image;
mod inherit;
mod layout;
mod lifecycle;
mod log;
mod mistake;
mod mount;
mod no_effect;
mod node;
mod pace;
mod probe;
mod ready;
mod redis;
mod spec;
mod sql;
mod start;
mod template;
mod verdict;

pub use description::Description;
pub use image::{Pinned, Unpinned};
pub use mistake::Mistake;

use crate::{
    assertions::Outlet,
    checker::{CheckResult, replicas::Dump},
    client::{
        Client, ClientSpec, DataType, Endpoint, HostNames, OperationKind,
        resp::{RespMapping, StandardMapping},
    },
    launch::FailedStarts,
    lock,
    protocol::program::{ClientLog, ROWS, request_type},
    span::Span,
    store::RunDir,
    system::{
        Auditor, BoxFuture, Capabilities, Change, Hook, Inspector, Joining, LogRules, Membership, NodeSpec, NodeStatus,
        Operator, Profile, Program, Setup, Startup, StatusPoller, System, SystemSpec, UserPrograms,
    },
    test::{RaftSettings, RunSpec, Test},
    view,
};
use command::CommandLine;
use description::{Access, NodeDescription};
use log::Log;
use node::{LeaderPoller, LeaderSource, Node};
use pace::Pace;
use ready::Ready;
use start::{Start, command_of};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use template::Values;
use whitewater_sql::{Database, Server};

/// How long a change of leader may take if the description does not say it. Most systems need less.
const FAIL_OVER: Duration = Duration::from_secs(10);

/// Only the lengths of faults follow from this time.
const WITHOUT_SERVER: Duration = Duration::from_secs(2);

/// A system with a description.
pub struct DescribedSystem {
    spec: SystemSpec,
    description: Description,
    /// The folder in which all commands run.
    folder: PathBuf,
    nodes: Mutex<Vec<Arc<Node>>>,
    /// Whether the command that sets up the cluster has still to run. Until then, nodes may be unable to name a leader.
    awaits_setup: Arc<AtomicBool>,
    failed_starts: Arc<FailedStarts>,
}

impl DescribedSystem {
    pub fn new(name: impl Into<String>, description: Description, folder: impl Into<PathBuf>) -> DescribedSystem {
        let awaits_setup = Arc::new(description.cluster.setup.is_some().into());
        DescribedSystem {
            spec: spec::of(name.into(), &description),
            description,
            folder: folder.into(),
            nodes: Mutex::default(),
            awaits_setup,
            failed_starts: Arc::default(),
        }
    }

    /// Lets the commands name installed programs, which need not be in the `PATH`, and folders that a test has to name.
    pub(crate) fn with_programs(mut self, programs: &'static [Program], folders: &[&str]) -> DescribedSystem {
        self.spec.programs = programs;
        self.spec.program_names =
            programs.iter().map(|it| it.name).chain(folders.iter().copied()).map(str::to_owned).collect();
        self
    }

    /// Returns the files that replace words of the commands.
    fn binaries(&self, test: &Test) -> BTreeMap<String, PathBuf> {
        let installed = self.spec.programs.iter().filter_map(|it| Some((it.name.to_owned(), it.path(test)?)));
        installed.chain(test.binaries.clone()).collect()
    }

    /// Returns the database of the run in which a node starts, if the client speaks SQL.
    fn database_for(&self, test: &RunSpec, spec: &NodeSpec, patience: Duration) -> Option<Arc<Database>> {
        let run = RunDir::of_node_data(&spec.data);
        let database = match self.node(|known| known.client_log.0 == run.client_log()) {
            Ok(node) => node.database.clone()?,
            Err(_) => {
                Arc::new(Database::new(self.description.sql_settings(test.variant.as_deref())?, test, &run, patience))
            }
        };
        let has_clients =
            test.role_of(&spec.name).is_none_or(|role| role.has_clients) && test.node_names().contains(&spec.name);
        database.note_start(has_clients.then(|| Server { name: spec.name.clone(), host: spec.control.ip() }));
        Some(database)
    }

    fn database(&self) -> Option<Arc<Database>> {
        lock(&self.nodes).last()?.database.clone()
    }

    fn start<'a>(&'a self, test: &'a Test, node: &'a NodeSpec) -> Start<'a> {
        let role = test.role_of(&node.name).map(|role| role.name.as_str());
        let founder = role.and_then(|role| test.nodes_of(role)).unwrap_or_else(|| test.node_names());
        Start {
            description: self.description.of_role(role),
            values: Values::new(node, test, &self.description),
            folder: &self.folder,
            data: &node.data,
            binaries: self.binaries(test),
            is_first: founder.first() == Some(&node.name),
            joins: node.joins,
        }
    }

    fn command_of_workload(&self, program: &str, Start { description, values, folder, .. }: &Start) -> Command {
        let mut command = command_of((program.to_owned(), Vec::new()), description, values, folder);
        command.envs(self.description.commands.environment.iter().map(|(name, text)| (name, text.fill(values))));
        command.env("WHITEWATER_SYSTEM", folder);
        command
    }

    /// Returns a node that was started.
    fn node(&self, is_wanted: impl Fn(&Node) -> bool) -> io::Result<Arc<Node>> {
        lock(&self.nodes).iter().find(|node| is_wanted(node)).cloned().ok_or_else(|| io::ErrorKind::NotConnected.into())
    }

    fn leader_source(&self, node: &Node) -> Option<LeaderSource> {
        let is_asked = node.is_of_first_role && !self.awaits_setup.load(Relaxed);
        match (&self.description.node.leader, &self.description.client.access) {
            _ if !is_asked || !self.description.has_leader_source() => None,
            (Some(command), _) => Some(LeaderSource::Command(command.clone())),
            (None, Access::Program(command)) => Some(LeaderSource::Client(command.clone())),
            (None, Access::Http(api)) => Some(LeaderSource::Http(Arc::clone(api))),
            (None, Access::Brokers(_)) => node.brokers.clone().map(LeaderSource::Brokers),
            (None, Access::Redis(_) | Access::Sql(_) | Access::None) => None,
        }
    }
}

/// Runs a command with the values of a node, and some more.
fn run(
    node: io::Result<Arc<Node>>,
    name: &str,
    command: &CommandLine,
    more: Vec<(&str, String)>,
) -> BoxFuture<'static, io::Result<()>> {
    let errand = node.map(|node| (node.errand(name, command, &node.values.with(more)), node.command_limit));
    Box::pin(async move {
        let (errand, limit) = errand?;
        errand.run(limit).await.map(drop)
    })
}

impl System for DescribedSystem {
    fn spec(&self) -> &SystemSpec {
        &self.spec
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        let node = &self.description.node;
        let usual = if self.description.has_server { FAIL_OVER } else { WITHOUT_SERVER };
        let fail_over = node.fail_over.map_or(usual, |Span(limit)| limit);
        let has_server = self.description.has_server;
        let raft = self.description.raft.as_ref().and_then(RaftSettings::if_on);
        let mut conventions = test.implied_conventions();
        conventions.has_client_programs &= !matches!(self.description.client.access, Access::Http(_));
        let layouts = self.description.layouts(test.commands.is_some(), test.first_nodes().len());
        let has_commands_on_nodes =
            test.commands.is_some() && self.spec.command_rules.on.is_some() || !layouts.command_folders.is_empty();
        // The programs of an image expect `/run` for themselves, as in a container.
        conventions.has_own_locks = has_commands_on_nodes || layouts.roles.values().any(|it| it.root.is_some());
        // Antithesis starts the commands of a template only after that report.
        let has_template = test.commands.as_ref().is_some_and(|it| layouts.template(&it.folder).next().is_some());
        let sandboxed = Profile::sandboxed(test, fail_over);
        let of_images = self.description.health_limit().filter(|Span(limit)| *limit > sandboxed.start_limit);
        conventions.layouts = layouts;
        for (role, described) in self.description.nodes() {
            let nodes = test.nodes_of(role).unwrap_or_else(|| test.node_names());
            conventions.host_names.extend(nodes.into_iter().zip(described.host_names.clone()));
        }
        let profile = Profile {
            conventions,
            has_server,
            has_client: !matches!(self.description.client.access, Access::None),
            has_links: has_server,
            nodes_max: (!has_server).then_some(1),
            value_bytes_max: self.description.cluster.value_bytes_max,
            awaits_setup: self.description.cluster.setup_complete.or(has_template.then_some(true)),
            names_leader: self.description.has_leader_source() || raft.is_some() && test.first_nodes().len() > 1,
            raft: raft.map(|raft| RaftSettings { folder: self.folder.clone(), ..raft }),
            allows_tracing: !node.wall_clock_only,
            has_user_probes: true,
            may_detach: true,
            offers_stale_reads: false,
            states_fail_over: node.fail_over.is_some(),
            short_timeout: fail_over / 5,
            // All nodes use the same ports.
            ..sandboxed.starting_within(node.start_limit.or(of_images).map(|Span(limit)| limit))
        };
        self.with_brokers(self.description.with_sql(profile, test), test)
    }

    fn command(&self, test: &RunSpec, spec: &NodeSpec) -> Command {
        let start = self.start(test, spec);
        let profile = self.profile(test);
        let peers = spec.peers.iter().chain(&spec.spares).map(|peer| (&peer.name, peer.client));
        let all: BTreeSet<_> = peers.chain([(&spec.name, spec.client)]).map(|node| (node.0.len(), node)).collect();
        let client_log = ClientLog(RunDir::of_node_data(&spec.data).client_log());
        // A library may use one system for several runs.
        let former = self.node(|known| known.name == spec.name && known.client_log.0 == client_log.0).ok();
        let node = Node {
            name: spec.name.clone(),
            address: spec.client,
            control: spec.control,
            all: all.into_iter().map(|(_, (name, address))| Endpoint { name: name.clone(), address }).collect(),
            host_names: HostNames::of(test, &profile.conventions),
            description: start.description.clone(),
            is_of_first_role: test.role_of(&spec.name) == test.roles.first(),
            folder: self.folder.clone(),
            values: start.values.clone(),
            assertions: Outlet::of_errands(&RunDir::of_node_data(&spec.data), &spec.name)
                .in_view(view::data(spec.client.ip()).is_some()),
            failed_starts: Arc::clone(&self.failed_starts),
            log: Log::of(&spec.data),
            setup_mark: self.setup_mark(test, spec),
            client_log,
            client_start_limit: Duration::from_millis(test.recovery_ms).max(2 * profile.fail_over),
            command_limit: profile.start_limit,
            questions: former.map(|former| former.questions.after_restart()).unwrap_or_default(),
            pace: start.description.schedule().map(Pace::new),
            database: self.database_for(test, spec, profile.start_limit),
            brokers: self.brokers_for(test, spec, &start, profile.start_limit),
            has_load: test.has_clients(),
        };
        let mut nodes = lock(&self.nodes);
        nodes.retain(|known| known.name != spec.name);
        nodes.push(Arc::new(node));
        start.main()
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        let node = self.node(|node| node.control == client).map(|node| (self.leader_source(&node), node));
        Box::pin(async move {
            let (leader, node) = node?;
            node.status(leader.as_ref(), limit).await
        })
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        let home = self.node(|node| node.name == spec.nodes[spec.home()].name);
        match &self.description.client.access {
            Access::Program(command) => {
                let node = home.expect("clients use nodes that were started");
                Box::new(node.client(command, &node.values, spec).with_reuse(self.description.client.reuse))
            }
            Access::Http(api) => {
                let node = home.expect("clients use nodes that were started");
                Box::new(node.http_client(api, node.values.clone(), &spec))
            }
            Access::None => unreachable!("a system without a client offers no operation"),
            Access::Sql(_) => self.database().expect("clients use nodes that were started").client(spec),
            Access::Brokers(_) => self.brokers().expect("clients use nodes that were started").client(&spec),
            Access::Redis(port) => {
                let others = home.as_ref().map(|node| node.others(&spec)).unwrap_or_default();
                let host_names = home.map(|node| node.host_names.clone()).unwrap_or_default();
                redis::client(*port, spec, &others, host_names, mapping)
            }
        }
    }

    fn offers(&self, kind: OperationKind, function: &str) -> bool {
        let client = &self.description.client;
        if matches!(client.access, Access::Sql(_)) {
            return kind.data() == DataType::ListAppend;
        }
        if matches!(client.access, Access::Brokers(_)) {
            return kind == OperationKind::Data(DataType::Log);
        }
        if kind == OperationKind::Rows {
            return matches!(client.access, Access::Program(_)) && client.offers(function) && client.offers(ROWS);
        }
        let OperationKind::Data(data) = kind else {
            let is_known = !matches!(client.access, Access::Redis(_)) || StandardMapping::supports(kind);
            return is_known && client.offers(function);
        };
        match &client.operations {
            None => data.is_standard() && !matches!(client.access, Access::None),
            // Their requests have the names of those of sets, with other fields.
            Some(_) if matches!(data, DataType::GrowingSet | DataType::Sum { .. }) => false,
            Some(_) if let Access::Http(api) = &client.access => api.request(data, function).is_some(),
            Some(_) if !data.is_standard() && !matches!(client.access, Access::Program(_)) => false,
            Some(_) => request_type(data, function).is_some_and(|request| client.offers(request)),
        }
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities {
            startup: self,
            operator: self,
            inspector: self,
            user_programs: self,
            membership: self.description.members.is_some().then_some(self),
            ..Capabilities::default()
        }
    }
}

impl Startup for DescribedSystem {
    fn other_commands(&self, test: &RunSpec, node: &NodeSpec) -> Vec<(String, Command)> {
        let start = self.start(test, node);
        start.description.processes.iter().map(|(name, command)| (name.clone(), start.other(command))).collect()
    }

    fn setup_mark(&self, test: &RunSpec, node: &NodeSpec) -> Option<PathBuf> {
        let start = self.start(test, node);
        start.has_preparation().then(|| start.prepared())
    }

    fn setup(&self, test: &RunSpec, node: &NodeSpec) -> Option<Setup> {
        self.start(test, node).setup()
    }

    fn hook_command(&self, hook: Hook, position: usize, test: &RunSpec, node: &NodeSpec) -> Option<Command> {
        let role = test.role_name(&node.name);
        let command = self.description.of_role(Some(role)).hook(hook).get(position)?;
        Some(command.on(&self.start(test, node), self.description.pinned.get(role)))
    }

    fn prepare(&self, nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        let (database, brokers) = (self.database(), self.brokers());
        // These may need several attempts, and the command must not run again then.
        let is_due = database.is_none() && brokers.is_none() || self.awaits_setup.load(Relaxed);
        let command = self.description.cluster.setup.as_ref().filter(|_| is_due);
        let done =
            command.map(|command| run(self.node(|node| node.name == nodes[0].name), "setup", command, Vec::new()));
        let awaits_setup = Arc::clone(&self.awaits_setup);
        Box::pin(async move {
            if let Some(done) = done {
                done.await.map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
                awaits_setup.store(false, Relaxed);
            }
            match (database, brokers) {
                (Some(database), _) => database.prepare().await,
                (None, Some(brokers)) => brokers.prepare().await,
                (None, None) => Ok(()),
            }
        })
    }

    fn obstacle(&self, test: &Test) -> Option<String> {
        let command = self.description.cluster.requires.as_ref()?.with(&self.binaries(test));
        let values = Values::of_variant(&self.description, test.variant.as_deref());
        let (program, arguments) = command.words(&values, &self.folder);
        match Command::new(&program).args(arguments).current_dir(&self.folder).output() {
            Ok(output) if output.status.success() => None,
            Ok(output) => {
                let said = command::last_lines(&[output.stderr, output.stdout].concat()).pop();
                Some(said.unwrap_or_else(|| format!("the command `requires` has failed ({})", output.status)))
            }
            Err(error) => Some(format!("the command `requires` cannot run {program}: {error}")),
        }
    }
}

impl Operator for DescribedSystem {
    fn act(&self, action: &str, spec: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        let (name, host) = (action.to_owned(), spec.control.ip());
        match (self.description.actions.get(action), self.brokers()) {
            (Some(found), _) => run(self.node(|node| node.name == spec.name), action, &found.command, Vec::new()),
            (None, Some(brokers)) => Box::pin(async move { brokers.act(&name, host).await }),
            (None, None) => Box::pin(async { Err(io::ErrorKind::Unsupported.into()) }),
        }
    }
}

impl Inspector for DescribedSystem {
    fn status_poller(&self, client: SocketAddr) -> Option<Box<dyn StatusPoller>> {
        let node = self.node(|node| node.control == client).ok()?;
        Some(Box::new(LeaderPoller { source: self.leader_source(&node)?, node, has_named_leader: false }))
    }

    fn health_check(&self, spec: &NodeSpec) -> Option<BoxFuture<'static, io::Result<()>>> {
        let node = self.node(|node| node.name == spec.name).ok()?;
        Some(Box::pin(async move { node.check_health().await }))
    }

    fn time_to_next_check(&self, spec: &NodeSpec) -> Duration {
        let Ok(node) = self.node(|node| node.name == spec.name) else { return Duration::ZERO };
        match &node.pace {
            Some(pace) if !pace.has_ended() => pace.time_to_next_check(),
            _ => Duration::ZERO,
        }
    }

    fn dump(&self, spec: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        self.node(|node| node.name == spec.name).ok()?.dump(&self.description.client)
    }

    fn auditor(&self) -> Option<Arc<dyn Auditor>> {
        match self.brokers() {
            Some(brokers) => Some(brokers),
            None => Some(self.database()?),
        }
    }

    fn has_announced_stop(&self, rules: &LogRules, name: &str, last_output: &str) -> bool {
        let node = self.node(|node| node.name == name);
        rules.announces_stop(last_output) || node.is_ok_and(|node| rules.announces_stop(&node.log.last_lines()))
    }

    fn own_check(&self, first: &NodeSpec, history: &Path) -> Option<BoxFuture<'static, CheckResult>> {
        let (command, node) = (self.description.cluster.check.as_ref()?, self.node(|it| it.name == first.name).ok()?);
        let errand = node.errand("check", command, &node.values.with([("history", history.display().to_string())]));
        Some(Box::pin(async move { verdict::of(errand.output(node.command_limit).await) }))
    }
}

impl UserPrograms for DescribedSystem {
    fn test_command(&self, program: &str, test: &RunSpec, node: &NodeSpec) -> Command {
        self.command_of_workload(program, &self.start(test, node))
    }

    fn test_command_beside(&self, program: &str, test: &RunSpec, node: &NodeSpec) -> Command {
        let start = self.start(test, node);
        // Variables such as `PATH` would name folders of the image.
        let description =
            if start.description.image.is_some() { &NodeDescription::default() } else { start.description };
        self.command_of_workload(program, &Start { description, ..start })
    }

    fn failed_starts(&self) -> Option<&FailedStarts> {
        Some(&self.failed_starts)
    }

    fn installed_server(&self, role: &str) -> Option<String> {
        let NodeDescription { command, ready, .. } = self.description.of_role(Some(role));
        let is_own = |word: &str| Path::new(word).is_relative() && self.folder.join(word).exists();
        let has_data = command.templates().iter().any(|word| word.text().contains("{data}"));
        let is_server = has_data || matches!(ready, Ready::Tcp(_) | Ready::Command(_));
        command.files().next().filter(|_| is_server && !command.files().any(is_own)).map(str::to_owned)
    }
}

impl Membership for DescribedSystem {
    fn change(&self, leader: SocketAddr, change: &Change<'_>, _: Duration) -> BoxFuture<'static, io::Result<()>> {
        let asked = self.node(|node| node.control == leader);
        let (name, command, member) = match (change, &self.description.members) {
            (Change::Add(member, ..), Some(members)) => ("add", &members.add, *member),
            (Change::Remove(member), Some(members)) => ("remove", &members.remove, *member),
            (Change::Promote(_), _) => return Box::pin(async { Ok(()) }),
            _ => return Box::pin(async { Err(io::ErrorKind::Unsupported.into()) }),
        };
        let values =
            asked.as_ref().ok().and_then(|node| node.host_names.find(&node.all, member)).map(Values::of_member);
        run(asked, name, command, values.unwrap_or_default())
    }

    fn joining(&self) -> Joining {
        Joining::EmptyBeforeRequest
    }

    fn can_transfer(&self) -> bool {
        false
    }
}
