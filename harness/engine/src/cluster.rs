//! A system under test in a [`World`].

pub(crate) mod activity;
mod clock;
mod disk;
pub(crate) mod end;
mod failures;
mod first_start;
pub(crate) mod health;
mod hooks;
mod kept_setups;
mod leaders;
mod members;
mod pipes;
mod polling;
mod ports;
pub(crate) mod reservation;
mod restart_order;
pub(crate) mod restarts;
pub(crate) mod stop;
mod tail;
mod told_errors;

pub(crate) use tail::Tail;

use crate::{
    assertions::{Collector, Followed, Source},
    client::Endpoint,
    disk::{NodeDisk, Wound},
    lock,
    monitor::Monitor,
    net::{Pipes, Post, ProxyThread},
    points::Hosts,
    store::RunDir,
    system::{InnerRequest, Joining, NodeStatus, Profile, RoleSpec, System},
    test::{NetworkKind, NodeSpec, Role, RunSpec, Test},
    view,
    world::{
        NodeCommands, OwnEnd, ProcessState, ProcessWorld, World, WorldError,
        local::{self, Wiring},
        piped,
        sandbox::{self, Served},
    },
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    ops::Deref,
    process::Command,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

/// The least time that a node gets for a restart, however quick its system is.
const RESTART_LIMIT_MIN: Duration = Duration::from_secs(15);
/// The least time that a node gets to report its status.
const STATUS_TIMEOUT_MIN: Duration = Duration::from_millis(300);
/// How long after its start a command may end because its program goes on in the background.
const DETACHING: Duration = Duration::from_secs(2);
const DETACHING_POLL: Duration = Duration::from_millis(100);
/// How long a node may take to end a fault inside of it, or to report on it. The fault itself may delay the answer.
const INNER_FAULT_TIMEOUT: Duration = Duration::from_secs(1);
/// A node that is held or paused obeys late. The request that ends a fault must not overtake the one that injects it.
const INJECTION_TIMEOUT: Duration = Duration::from_secs(15);
/// How often to check whether a node answers.
const POLL: Duration = Duration::from_millis(10);

/// The nodes of a run. It offers all that its world offers, and besides that what needs the system's help. Dropping it
/// kills all nodes.
pub struct Cluster {
    world: Box<dyn World>,
    /// It is dropped after the world, whose processes use its files.
    assertions: Option<Collector>,
    /// The files for the assertions of each node since its last start.
    outlets: Mutex<BTreeMap<String, Vec<Arc<Followed>>>>,
    monitor: Option<Monitor>,
    pub(crate) activity: activity::Activity,
    system: Arc<dyn System>,
    profile: Profile,
    test: RunSpec,
    /// By node. To look them up in the test costs too much for each poll.
    roles: BTreeMap<String, Role>,
    /// The nodes that run the programs of [`Test::upgrade_to`].
    upgraded: Mutex<BTreeSet<String>>,
    ends: Mutex<stop::Ends>,
    health: Mutex<BTreeMap<String, health::Health>>,
    hooks: hooks::Hooks,
    leaders: Mutex<leaders::Leaders>,
    pollers: Mutex<polling::Pollers>,
    joiners: Mutex<members::Joiners>,
    /// The ports of each node without a health check at the end of the first start.
    first_ports: Mutex<BTreeMap<String, BTreeSet<u16>>>,
    start_time: Duration,
    pub(crate) nodes_with_kept_setup: Vec<String>,
    post: Option<Post>,
    pub(crate) reservations: reservation::Reservations,
}

impl Deref for Cluster {
    type Target = dyn World;

    fn deref(&self) -> &(dyn World + 'static) {
        &*self.world
    }
}

impl Cluster {
    /// Starts every node in the network that the test names, and waits until each of them answers.
    ///
    /// # Errors
    /// Returns an error if a node does not start or does not answer.
    pub async fn start(system: Arc<dyn System>, test: &RunSpec, run: &RunDir) -> Result<Cluster, WorldError> {
        Cluster::start_telling(system, &test.with(|base| Test { faults_at_start: false, ..base }), run, &|_| ()).await
    }

    /// As [`Cluster::start`], and passes the name of each node to a function as soon as the node has answered. With
    /// [`Test::faults_at_start`], the caller has to [launch](Cluster::launch) the nodes.
    pub(crate) async fn start_telling(
        system: Arc<dyn System>,
        test: &RunSpec,
        run: &RunDir,
        tell: &(dyn Fn(&str) + Sync),
    ) -> Result<Cluster, WorldError> {
        let world = match test.network {
            NetworkKind::Proxies => local::open(Wiring::Proxies, test, run).await?,
            NetworkKind::Sandbox => {
                let served =
                    Served { disks: disk::is_needed(&*system, test), clocks: clock::is_needed(&*system, test) };
                sandbox::open(false, served, test, run)?
            }
            NetworkKind::Pipes => {
                let pipes = Pipes::of(test).map_err(WorldError::Pipes)?;
                let post = pipes.post().clone();
                system.capabilities().startup.use_pipes(post.clone());
                return Cluster::start_in(piped::open(pipes, test, run)?, Some(post), system, test, run, tell).await;
            }
        };
        Cluster::start_in(world, None, system, test, run, tell).await
    }

    /// Starts a cluster behind proxies that run on a separate thread. The nodes write no traces.
    ///
    /// # Errors
    /// As for [`Cluster::start`].
    pub async fn start_untraced(
        proxies: &ProxyThread,
        system: Arc<dyn System>,
        test: &RunSpec,
        run: &RunDir,
    ) -> Result<Cluster, WorldError> {
        let world = local::open(Wiring::UntracedProxies(proxies), test, run).await?;
        Cluster::start_in(world, None, system, test, run, &|_| ()).await
    }

    /// Starts a cluster whose nodes connect to each other directly, and write no traces.
    ///
    /// # Errors
    /// As for [`Cluster::start`].
    pub async fn start_direct(system: Arc<dyn System>, test: &RunSpec, run: &RunDir) -> Result<Cluster, WorldError> {
        Cluster::start_in(local::open(Wiring::Direct, test, run).await?, None, system, test, run, &|_| ()).await
    }

    /// Starts a cluster in a sandbox, whatever network and faults the test names. If `has_bridge`, a kernel bridge replaces
    /// the switch.
    ///
    /// # Errors
    /// As for [`Cluster::start`].
    pub async fn start_in_sandbox(
        has_bridge: bool,
        served: Served,
        system: Arc<dyn System>,
        test: &RunSpec,
        run: &RunDir,
    ) -> Result<Cluster, WorldError> {
        Cluster::start_in(sandbox::open(has_bridge, served, test, run)?, None, system, test, run, &|_| ()).await
    }

    async fn start_in(
        world: ProcessWorld,
        post: Option<Post>,
        system: Arc<dyn System>,
        test: &RunSpec,
        run: &RunDir,
        tell: &(dyn Fn(&str) + Sync),
    ) -> Result<Cluster, WorldError> {
        let (profile, nodes) = (system.profile(test), test.all_node_names());
        let open = || match test.deterministic {
            true => Collector::simulated(run, &nodes),
            false => Collector::open(run, &nodes, test.network == NetworkKind::Sandbox),
        };
        let has_views = view::data(world.client_address(&nodes[0]).ip()).is_some();
        let assertions = (profile.may_assert || test.commands.is_some())
            .then(|| open().map(|collector| collector.in_views(has_views)));
        if assertions.is_none() {
            let _only_views_have_it = fs::remove_dir(run.assertions());
        }
        let unwritten = |source| WorldError::File { node: nodes[0].clone(), path: run.assertions(), source };
        let mut cluster = Cluster {
            world: Box::new(world),
            assertions: assertions.transpose().map_err(unwritten)?,
            outlets: Mutex::default(),
            monitor: None,
            activity: activity::Activity::default(),
            profile,
            system,
            test: test.clone(),
            roles: nodes.iter().filter_map(|node| Some((node.clone(), test.role_of(node)?.clone()))).collect(),
            upgraded: Mutex::default(),
            ends: Mutex::default(),
            health: Mutex::default(),
            hooks: hooks::Hooks::default(),
            leaders: Mutex::default(),
            pollers: Mutex::default(),
            joiners: Mutex::default(),
            first_ports: Mutex::default(),
            start_time: Duration::ZERO,
            nodes_with_kept_setup: Vec::new(),
            post,
            reservations: Default::default(),
        };
        // The monitor knows nodes by their positions in the network, which has the jobs, too.
        let endpoint = |name: &String| Endpoint { name: name.clone(), address: cluster.client_address(name) };
        let monitor = cluster
            .profile
            .raft
            .as_ref()
            .map(|raft| Monitor::start(raft, nodes.iter().map(endpoint).collect(), cluster.links(), test, run));
        cluster.monitor = monitor.transpose().map_err(WorldError::Unprepared)?;
        if test.faults_at_start {
            return Ok(cluster);
        }
        cluster.place_kept_setups().map_err(WorldError::Unprepared)?;
        let started = tokio::select! {
            started = cluster.start_nodes(tell) => started,
            mistake = cluster.await_cannot_start() => Err(WorldError::Unprepared(io::Error::other(mistake))),
        };
        match (started, cluster.cannot_start()) {
            (_, Some(mistake)) => Err(WorldError::Unprepared(io::Error::other(mistake))),
            (Err(error), None) => Err(error),
            (Ok(start_time), None) => Ok(Cluster { start_time, ..cluster }),
        }
    }

    /// Nodes are set up long before their power fails.
    pub(crate) fn settle_disks(&self) {
        self.nodes().iter().filter_map(|node| self.disk(node)).for_each(NodeDisk::settle);
    }

    pub(crate) fn monitor(&self) -> Option<&Monitor> {
        self.monitor.as_ref()
    }

    pub(crate) fn assertions(&self) -> Option<&Collector> {
        self.assertions.as_ref()
    }

    /// Returns how long the nodes may take to answer for the first time, and then to elect a leader.
    pub fn start_limit(&self) -> Duration {
        self.profile.start_limit
    }

    /// Returns how long the nodes took to answer for the first time.
    pub fn start_time(&self) -> Duration {
        self.start_time
    }

    /// Returns how long a node may take to answer after a restart. It has to read its data first.
    pub fn restart_limit(&self) -> Duration {
        let usual = RESTART_LIMIT_MIN.max(3 * self.start_time).max(Duration::from_millis(self.test.recovery_ms));
        // A node that a fault has hit in its first start has all of that still to do.
        let first = self.test.faults_at_start.then(|| self.start_limit());
        usual.max(first.or(self.profile.stated_start_limit).unwrap_or_default())
    }

    /// Returns how long a node may take to report its status.
    pub fn status_timeout(&self) -> Duration {
        self.profile.status_time.max(STATUS_TIMEOUT_MIN)
    }

    /// Waits until the command of a node has ended just after the start, while the node still answers. Its program has gone
    /// into the background then, where its end would not be noticed. Waits forever if none does.
    pub(crate) async fn detached(&self) -> WorldError {
        let start = self.now();
        while self.now() - start < DETACHING {
            for exit in self.unexpected_exits().iter().filter(|exit| exit.status.success()) {
                let node = &exit.node;
                let is_left = self.state(node) == ProcessState::Dead && !self.pids(node).is_empty();
                if is_left && self.status(self.control_address(node)).await.is_ok() {
                    return self.ended(node);
                }
            }
            self.sleep(DETACHING_POLL).await;
        }
        std::future::pending().await
    }

    pub fn is_dependency(&self, node: &str) -> bool {
        self.role_spec(node).is_dependency
    }

    pub fn role_spec(&self, node: &str) -> &RoleSpec {
        self.system.spec().role(self.roles.get(node).map(|role| role.name.as_str()))
    }

    fn is_job(&self, node: &str) -> bool {
        self.roles.get(node).is_some_and(Role::is_job)
    }

    /// Only in a sandbox do the nodes have addresses of their own.
    pub(crate) fn hosts(&self) -> Hosts {
        Hosts::new(self.endpoints().into_iter().map(|node| (node.name, node.address.ip())), &self.test)
    }

    pub fn test(&self) -> &RunSpec {
        &self.test
    }

    pub fn profile(&self) -> &Profile {
        &self.profile
    }

    pub fn system(&self) -> &dyn System {
        &*self.system
    }

    /// Returns all nodes with their client addresses. Those that exist from the beginning come first.
    pub fn endpoints(&self) -> Vec<Endpoint> {
        let names = self.nodes().iter().chain(self.spares());
        names.map(|name| Endpoint { name: name.clone(), address: self.client_address(name) }).collect()
    }

    /// Returns the nodes that clients use. A spare node is among them only if it can run before it is a member.
    pub fn client_endpoints(&self) -> Vec<Endpoint> {
        let has_spares =
            self.system.capabilities().membership.is_none_or(|members| members.joining() == Joining::WithData);
        let is_used = |Endpoint { name, .. }: &Endpoint| {
            self.test.role_of(name).is_none_or(|role| role.has_clients) && (has_spares || self.nodes().contains(name))
        };
        self.endpoints().into_iter().filter(is_used).collect()
    }

    /// Starts a node that is not running, with the same data and the same addresses. Returns its process ID, without
    /// waiting until the node answers.
    ///
    /// # Errors
    /// Returns an error if the node is running, or cannot be started.
    pub fn restart(&self, node: &str) -> Result<u32, WorldError> {
        // Beyond the contract, damage stays, so the node may refuse its data at any later start.
        let may_refuse =
            self.test.beyond_contract && self.system.capabilities().data_files.is_some() && self.has_damaged_data(node);
        self.start_as(&self.current_spec(node), may_refuse.then_some(OwnEnd::Failed))
    }

    /// Starts a node as [`Cluster::restart`] does, but with damaged data, so it may fail. `has_trace` must be false for
    /// a node that has lost all its data and will get it back later. Until then it is a different node, whose events do
    /// not belong in the trace.
    ///
    /// # Errors
    /// As for [`Cluster::restart`].
    pub fn restart_damaged(&self, node: &str, has_trace: bool) -> Result<u32, WorldError> {
        self.restart_wounded(node, has_trace, None)
    }

    /// Starts a node as [`Cluster::restart_damaged`] does. The wound is healed if the node stops later.
    pub(crate) fn restart_wounded(&self, node: &str, has_trace: bool, wound: Option<Wound>) -> Result<u32, WorldError> {
        let mut spec = self.current_spec(node);
        spec.trace = spec.trace.filter(|_| has_trace);
        self.note_damage(node, wound);
        self.start_as(&spec, self.system.capabilities().data_files.map(|_| OwnEnd::Failed))
    }

    /// Makes a node run the programs of [`Test::upgrade_to`] from its next start on.
    pub fn upgrade(&self, node: &str) {
        lock(&self.upgraded).insert(node.to_owned());
    }

    pub fn is_upgraded(&self, node: &str) -> bool {
        lock(&self.upgraded).contains(node)
    }

    fn start_as(&self, spec: &NodeSpec, may_end: Option<OwnEnd>) -> Result<u32, WorldError> {
        self.prepare_data(spec)?;
        self.forget_poller(&spec.name);
        lock(&self.outlets).remove(&spec.name).iter().flatten().for_each(|file| file.retire());
        let commands = self.commands(spec, true);
        if let Some(monitor) = &self.monitor {
            monitor.checker().note_start(monitor.position(&spec.name), false);
            if self.is_erased(&spec.name) {
                monitor.note_data_loss(&spec.name);
            } else if self.has_wound(&spec.name) {
                // The node may notice it at any start, and drop all that follows it in the file.
                self.excuse_promises(&spec.name);
            }
        }
        self.begin_setup(spec);
        if self.state(&spec.name) != ProcessState::NotStarted {
            self.activity.restarts.begin(&spec.name);
        }
        let pid = self.world.start(&spec.name, commands, may_end)?;
        self.adopt_clock(&spec.name);
        self.begin_post_start(&spec.name);
        Ok(pid)
    }

    /// Starts the processes of a node that a fault has killed while its other processes lived on.
    pub(crate) fn restart_processes(&self, node: &str) -> Result<(), WorldError> {
        let (is_started, main) = (std::cell::Cell::new(false), self.pid(node));
        self.world.start_killed(node, &|has_main| {
            is_started.set(true);
            self.commands(&self.current_spec(node), has_main)
        })?;
        if is_started.get() {
            self.activity.restarts.begin(node);
            self.forget_poller(node);
            self.adopt_clock(node);
        }
        if main.is_none() && self.pid(node).is_some() {
            self.begin_post_start(node);
        }
        Ok(())
    }

    /// A system takes the request for the main command for a start of the node. Without `has_main`, it is not asked.
    fn commands(&self, spec: &NodeSpec, has_main: bool) -> NodeCommands {
        let test =
            if self.is_upgraded(&spec.name) { self.test.with(|base| base.upgraded()) } else { self.test.clone() };
        let main = if has_main { self.system.command(&test, spec) } else { Command::new("") };
        let mut commands =
            NodeCommands { main, others: self.system.capabilities().startup.other_commands(&test, spec) };
        self.follow_clock(&spec.name, &mut commands);
        for command in commands.others.iter_mut().map(|(_, command)| command).chain([&mut commands.main]) {
            self.monitor.iter().for_each(|monitor| monitor.direct(command));
        }
        for command in commands.others.iter_mut().map(|(_, command)| command).chain([&mut commands.main]) {
            self.follow_assertions(&spec.name, command);
        }
        commands
    }

    /// Lets a program of a node report assertions until the next start of that node.
    fn follow_assertions(&self, node: &str, command: &mut Command) {
        if let Some(assertions) = &self.assertions {
            let file = assertions.direct(command, Source { node: Some(node.to_owned()), name: node.to_owned() });
            lock(&self.outlets).entry(node.to_owned()).or_default().push(file);
        }
    }

    fn adopt_clock(&self, node: &str) {
        self.clock(node).inspect(|clock| clock.adopt(&self.pids(node)));
    }

    /// Waits until a node answers at its client address. Returns an error as soon as its process has ended, unless
    /// it has completed its work.
    ///
    /// # Errors
    /// Returns an error if the node has ended, or does not answer within `limit`.
    pub async fn wait_answering(&self, node: &str, limit: Duration) -> Result<NodeStatus, WorldError> {
        self.wait_answering_since(node, self.now(), limit).await
    }

    /// Waits as [`Cluster::wait_answering`] does, with a limit that counts from `start`.
    async fn wait_answering_since(
        &self,
        node: &str,
        start: Instant,
        limit: Duration,
    ) -> Result<NodeStatus, WorldError> {
        let (address, limit) = (self.control_address(node), self.time_to_notice(node, limit));
        loop {
            if matches!(self.state(node), ProcessState::Dead | ProcessState::NotStarted) {
                if self.has_completed(node) || self.is_between_rounds(node) {
                    return Ok(NodeStatus::default());
                }
                if !self.is_due(node) {
                    return Err(self.ended(node));
                }
            }
            let answer = match self.check_post_start(node) {
                Ok(()) => self.status(address).await,
                Err(error) => Err(error),
            };
            let error = match self.check_ports(node).and(answer) {
                Ok(_) if self.is_due(node) => io::Error::other("it has stopped"),
                Ok(status) => {
                    self.note_answer(node);
                    self.activity.restarts.advance(node, restarts::Stage::Ready);
                    return Ok(status);
                }
                Err(error) => error,
            };
            if self.role_spec(node).lacks_health_check {
                self.sleep(ports::SAMPLE_INTERVAL).await;
            }
            if self.now() - start >= limit {
                let (node, stderr) = (node.to_owned(), self.last_output(node));
                return Err(match self.profile.has_user_probes {
                    true => WorldError::NotReady { node, limit, error, stderr },
                    false => WorldError::NotAnswering { node, address, limit, error, stderr },
                });
            }
            self.sleep(self.poll_pause(start.min(self.begun(node)))).await;
        }
    }

    /// Asks all nodes for their status at the same time. Nodes that are not running are not asked: they are returned
    /// with an error, or left out if they are spare nodes.
    pub async fn statuses(&self) -> Vec<(String, io::Result<NodeStatus>)> {
        let spares = self.spares().iter().filter(|node| self.state(node) == ProcessState::Running);
        let asked: Vec<_> = (self.nodes().iter().chain(spares))
            .map(|node| match self.state(node) {
                ProcessState::Running => (node, Ok(tokio::spawn(self.poll_status(node)))),
                state => (node, Err(io::Error::new(io::ErrorKind::NotConnected, format!("{node} is {state}")))),
            })
            .collect();
        let mut statuses = Vec::new();
        for (node, asked) in asked {
            let status = match asked {
                Ok(task) => task.await.unwrap_or_else(|error| Err(io::Error::other(error))),
                Err(error) => Err(error),
            };
            statuses.push((node.clone(), status.map(|status| self.with_messages(node, status))));
        }
        lock(&self.leaders).note(self.now(), &statuses);
        statuses
    }

    /// Returns the role that a node reports, if it runs and answers.
    pub(crate) async fn role(&self, node: &str) -> Option<String> {
        let status = (self.state(node) == ProcessState::Running).then(|| self.poll_status(node))?;
        Some(self.with_messages(node, status.await.ok()?).role)
    }

    /// Adds the role and the term that the messages of a node show, if it does not report them.
    fn with_messages(&self, node: &str, mut status: NodeStatus) -> NodeStatus {
        let shown = self.monitor.as_ref().and_then(|monitor| monitor.checker().role(monitor.position(node)));
        if let Some((role, term)) = shown.filter(|_| status.term == 0) {
            status.term = term.max(0).unsigned_abs();
            if status.role.is_empty() {
                status.role = serde_json::json!(role).as_str().unwrap_or_default().to_owned();
            }
        }
        status
    }

    /// Returns each leader that the statuses have shown, with the time at which it was first seen.
    pub(crate) fn leaders(&self) -> Vec<(Instant, String)> {
        lock(&self.leaders).seen.clone()
    }

    /// Returns the node that reports that it leads, and its status. If there are several, this is the one with the
    /// highest term or the newest claim, which the others do not know of yet.
    pub async fn leader_status(&self) -> Option<(String, NodeStatus)> {
        let answers = self.statuses().await.into_iter().filter_map(|(node, status)| Some((node, status.ok()?)));
        let claims = answers.filter(|(_, status)| status.role == "leader");
        claims.max_by_key(|(node, status)| (status.term, lock(&self.leaders).recency(node)))
    }

    /// Returns the leader, as [`Cluster::leader_status`] does, and its term.
    pub async fn leader(&self) -> Option<(String, u64)> {
        self.leader_status().await.map(|(node, status)| (node, status.term))
    }

    /// Sends a request about faults inside of a node to that node, or to its clock or disk if the harness serves it.
    /// Returns the numbers in the answer.
    ///
    /// # Errors
    /// Returns an error if the node is not running, or does not accept the request.
    pub async fn inner_fault(&self, node: &str, request: &InnerRequest) -> io::Result<BTreeMap<String, i64>> {
        if let Some(clock) = self.clock(node)
            && request.concerns_clock()
        {
            return self.request_to_clock(node, clock, request).await;
        }
        if let Some(disk) = self.disk(node) {
            return match self.state(node) {
                ProcessState::Running | ProcessState::Stopped => disk::request(disk, request),
                state => Err(io::Error::new(io::ErrorKind::NotConnected, format!("{node} is {state}"))),
            };
        }
        let faults = self.system.capabilities().inner_faults.ok_or(io::ErrorKind::Unsupported)?;
        let limit = if matches!(request, InnerRequest::Inject(_)) { INJECTION_TIMEOUT } else { INNER_FAULT_TIMEOUT };
        match self.state(node) {
            ProcessState::Running => faults.request(self.control_address(node), request, limit).await,
            state => Err(io::Error::new(io::ErrorKind::NotConnected, format!("{node} is {state}"))),
        }
    }
}
