//! Nodes as processes of this machine, whatever connects them.
//!
//! Every claim about a process is verified: that it has ended by its wait status, and that it is stopped by `/proc`.
//! Each node has a process group of its own, so that Ctrl-C in a terminal reaches only the harness, which can then heal,
//! judge and stop the nodes. The nodes die with the harness, however it ends (`launcher.rs`).

mod forked;
mod launcher;
mod member;
mod node_process;

use super::{
    ChildEnd, Ended, Life, NodeCommands, NodeSpec, OwnEnd, PeerSpec, ProcessEnd, ProcessState, Site, World, WorldError,
    kernel::{Spawn, kernel, spawn_with_new_id},
};
use crate::{
    clock::NodeClock,
    disk::{NodeDisk, refusal},
    future::BoxFuture,
    history::Link,
    launch::FailedStarts,
    net::Links,
    own_failure::OwnFailure,
    seed,
    threads::{family, kill_together},
    world::LeakScan,
};
use launcher::Launcher;
use member::Member;
use nix::sys::signal::Signal;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    process::{Child, ChildStdin, ChildStdout, Command},
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// How long a node may take to terminate at the end of a test. By then, all that it wrote has been read. An etcd leader,
/// for example, waits several seconds for a successor that has already ended.
const STOP_TIMEOUT: Duration = Duration::from_millis(500);
/// How often to check for a change of which there is no notification.
const POLL: Duration = Duration::from_millis(10);

/// The network between the nodes of a [`ProcessWorld`], and between them and clients.
#[doc(hidden)]
pub trait NodeNetwork: Send + Sync {
    fn links(&self) -> &dyn Links;

    /// Returns the addresses at which a node listens to its peers, and to clients.
    fn addresses(&self, node: &str) -> [SocketAddr; 2];

    /// Returns the addresses at which `from` reaches these two listeners of a peer.
    fn peer_addresses(&self, _from: &str, peer: &str) -> [SocketAddr; 2] {
        self.addresses(peer)
    }

    /// Returns the address at which clients reach a node.
    fn client_address(&self, node: &str) -> SocketAddr {
        self.addresses(node)[1]
    }

    /// See [`World::control_address`].
    fn control_address(&self, node: &str) -> SocketAddr {
        self.addresses(node)[1]
    }

    /// See [`World::leak_scan`]. `pids` returns the processes of a node. Most networks leave the nodes no way past their faults.
    fn leaks(&self, _pids: &dyn Fn(&str) -> Vec<u32>) -> LeakScan {
        Box::new(|| Ok(BTreeSet::new()))
    }

    /// See [`World::checksum_errors`].
    fn checksum_errors(&self, _node: &str) -> Option<u64> {
        None
    }

    /// Returns the IDs of all processes in the node's part of the network, the oldest first. Returns none if the nodes
    /// share one network.
    fn processes(&self, _node: &str) -> Vec<u32> {
        Vec::new()
    }

    /// See [`World::clear_memory`].
    fn clear_memory(&self, _node: &str) {}

    /// Returns the first failure of the parts that [`NodeNetwork::place`] gives to the programs of a node.
    fn own_failure(&self, _node: &str) -> Option<OwnFailure> {
        None
    }

    /// Returns the address of a node if it runs in a container.
    fn container_address(&self, _node: &str) -> Option<Ipv4Addr> {
        None
    }

    /// Makes a command start its process in the node's part of the network.
    fn place(&self, _node: &str, _command: &mut Command) {}

    /// Returns the function that takes the standard input and output of a node's main process, if they are its network.
    fn pipes(&self, _node: &str) -> Option<Connect> {
        None
    }
}

/// A function that gets the ID and the pipes of each new process.
#[doc(hidden)]
pub type Connect = Box<dyn Fn(u32, (ChildStdin, ChildStdout)) + Send + Sync>;

/// The parts of nodes that the harness serves itself, so that faults can be injected into them, by node.
#[derive(Default)]
pub(super) struct Devices {
    pub clocks: BTreeMap<String, Arc<NodeClock>>,
    pub disks: BTreeMap<String, NodeDisk>,
}

/// The nodes of a cluster as processes of this machine.
pub struct ProcessWorld {
    nodes: Vec<String>,
    spares: Vec<String>,
    members: Vec<Member>,
    network: Box<dyn NodeNetwork>,
    devices: Devices,
    failed_starts: Arc<FailedStarts>,
}

impl ProcessWorld {
    /// Creates the folders of all nodes. No node is started. Only nodes that are observed write traces and accept faults
    /// inside of them.
    pub(super) fn new(
        network: Box<dyn NodeNetwork>,
        devices: Devices,
        are_observed: bool,
        site: &Site,
    ) -> Result<ProcessWorld, WorldError> {
        let lasting = || site.nodes.iter().filter(|node| !node.is_job);
        let names = |is_spare| lasting().filter(move |node| node.is_spare == is_spare).map(|node| node.name.clone());
        let [nodes, spares] = [false, true].map(|is_spare| Vec::from_iter(names(is_spare)));
        let peers = |of: &str, among: &[String]| {
            let others = among.iter().filter(|name| *name != of);
            let peer = |name: &String| {
                let [address, client] = network.peer_addresses(of, name);
                PeerSpec { name: name.clone(), address, client }
            };
            others.map(peer).collect()
        };
        let failed_starts = Arc::default();
        let mut members = Vec::new();
        for node in &site.nodes {
            let name = &node.name;
            let path = node.folder.clone();
            fs::create_dir_all(&path).map_err(|source| WorldError::File { node: name.clone(), path, source })?;
            let [listen, client] = network.addresses(name);
            let spec = NodeSpec {
                name: name.clone(),
                data: node.data.clone(),
                trace: are_observed.then(|| node.trace.clone()),
                listen,
                client,
                control: network.control_address(name),
                peers: peers(name, &nodes),
                joins: node.is_spare,
                spares: peers(name, &spares),
                seed: seed::derive(site.seed, &format!("node/{name}")),
                // Nodes whose speed is measured are configured as in production.
                allows_faults: are_observed,
            };
            let launcher = Launcher::start(devices.disks.get(name).map(NodeDisk::interceptor))?;
            members.push(Member::new(spec, node, site.last_words, launcher, network.pipes(name), &failed_starts));
        }
        Ok(ProcessWorld { nodes, spares, members, network, devices, failed_starts })
    }

    /// Creates a world whose nodes have no served disks or clocks, and write no traces.
    #[doc(hidden)]
    pub fn with_network(network: Box<dyn NodeNetwork>, site: &Site) -> Result<ProcessWorld, WorldError> {
        ProcessWorld::new(network, Devices::default(), false, site)
    }

    fn member(&self, node: &str) -> &Member {
        let member = self.members.iter().find(|member| member.spec.name == node);
        member.unwrap_or_else(|| panic!("the cluster has no node {node}"))
    }

    fn placed(&self, node: &str, mut commands: NodeCommands) -> NodeCommands {
        let others = commands.others.iter_mut().map(|(_, command)| command);
        others.chain([&mut commands.main]).for_each(|command| self.network.place(node, command));
        commands
    }

    /// A container has the same process IDs after each start, so a program may find itself in its old PID file.
    fn spawn_of_main(&self, node: &str, command: &mut Command) -> Result<Spawn, WorldError> {
        let Some(address) = self.network.container_address(node) else { return Ok(spawn_with_new_id()) };
        kernel().repeat_process_ids(command, address, self.member(node).main.last_pid()).map_err(WorldError::Launcher)
    }

    /// Notes a start that has failed for a file of the harness.
    fn note_own(&self, error: &WorldError) {
        if let WorldError::File { node, source, .. } = error {
            self.failed_starts.note_own_error(Some(node), source);
        }
    }

    /// Returns the processes that a node has started by itself, as far as its network shows them.
    fn forked(&self, member: &Member) -> Vec<u32> {
        let (mut pids, known) = (self.network.processes(&member.spec.name), member.pids());
        pids.retain(|pid| !known.contains(pid));
        pids
    }

    async fn signal_forked(&self, member: &Member, signal: Signal) -> Result<(), WorldError> {
        forked::signal_until_done(&member.spec.name, || self.forked(member), signal).await
    }

    /// Returns whether the main process was alive.
    fn ask_to_end(&self, member: &Member, signal: Signal) -> bool {
        let (forked, is_alive) = (self.forked(member), member.main.is_alive());
        member.terminations.fetch_add(1, Relaxed);
        member.processes().for_each(|process| process.ask_to_end(signal));
        [signal, Signal::SIGCONT].into_iter().for_each(|signal| forked::signal(&forked, signal));
        is_alive
    }

    /// Waits until all processes have ended, and kills those that still exist after `limit`.
    async fn await_end(&self, member: &Member, limit: Duration) -> Option<Ended> {
        let start = Instant::now();
        while !self.pids(&member.spec.name).is_empty() && start.elapsed() < limit {
            sleep(POLL).await;
        }
        // A process that survives SIGKILL is reported when the node is started again, for example because a port is in use.
        self.kill_all(member).await.ok()?;
        member.main.asked_end()
    }

    fn signal_kill(&self, member: &Member) -> Vec<u32> {
        member.processes().for_each(|process| process.doom());
        kill_together(|| self.pids(&member.spec.name))
    }

    async fn kill_all(&self, member: &Member) -> Result<(), WorldError> {
        let own = member.pids();
        let mut forked = self.signal_kill(member);
        forked.retain(|pid| !own.contains(pid));
        for process in member.processes() {
            process.await_killed().await?;
        }
        forked::signal_until_done(&member.spec.name, || [&forked[..], &self.forked(member)].concat(), Signal::SIGKILL)
            .await
    }
}

impl World for ProcessWorld {
    fn nodes(&self) -> &[String] {
        &self.nodes
    }

    fn spares(&self) -> &[String] {
        &self.spares
    }

    fn spec(&self, node: &str) -> &NodeSpec {
        &self.member(node).spec
    }

    fn client_address(&self, node: &str) -> SocketAddr {
        self.network.client_address(node)
    }

    fn control_address(&self, node: &str) -> SocketAddr {
        self.network.control_address(node)
    }

    fn links(&self) -> &dyn Links {
        self.network.links()
    }

    fn leaks(&self) -> io::Result<BTreeSet<Link>> {
        self.leak_scan()()
    }

    fn leak_scan(&self) -> LeakScan {
        self.network.leaks(&|node| self.pids(node))
    }

    fn checksum_errors(&self, node: &str) -> Option<u64> {
        self.network.checksum_errors(node)
    }

    fn clear_memory(&self, node: &str) {
        self.network.clear_memory(node);
    }

    fn clock(&self, node: &str) -> Option<&Arc<NodeClock>> {
        self.devices.clocks.get(node)
    }

    fn disk(&self, node: &str) -> Option<&NodeDisk> {
        self.devices.disks.get(node)
    }

    fn start(&self, node: &str, mut commands: NodeCommands, may_end: Option<OwnEnd>) -> Result<u32, WorldError> {
        self.end_remains(node);
        let spawn = self.spawn_of_main(node, &mut commands.main)?;
        self.member(node).start(self.placed(node, commands), spawn, may_end).inspect_err(|error| self.note_own(error))
    }

    fn spawn_guest(&self, node: &str, mut command: Command) -> io::Result<Child> {
        self.network.place(node, &mut command);
        self.member(node).launcher.spawn(command, Command::spawn)
    }

    fn terminations(&self, node: &str) -> u64 {
        self.member(node).terminations.load(Relaxed)
    }

    fn end_remains(&self, node: &str) {
        let member = self.member(node);
        if member.main.state() == ProcessState::Dead {
            forked::await_killed(&self.signal_kill(member));
            member.processes().for_each(|process| process.reap_killed());
        }
    }

    fn state(&self, node: &str) -> ProcessState {
        self.member(node).main.state()
    }

    fn pid(&self, node: &str) -> Option<u32> {
        self.member(node).main.pid()
    }

    fn life(&self, node: &str) -> Option<Life> {
        self.member(node).main.life()
    }

    fn pids(&self, node: &str) -> Vec<u32> {
        let member = self.member(node);
        [member.pids(), self.forked(member)].concat()
    }

    fn kill<'a>(&'a self, node: &'a str) -> BoxFuture<'a, Result<Ended, WorldError>> {
        Box::pin(async {
            let member = self.member(node);
            let is_alive = member.main.is_alive();
            self.kill_all(member).await?;
            member.main.asked_end().filter(|_| is_alive).ok_or_else(|| member.main.wrong_state("kill"))
        })
    }

    fn pause<'a>(&'a self, node: &'a str) -> BoxFuture<'a, Result<u32, WorldError>> {
        Box::pin(async {
            let member = self.member(node);
            let pid = member.pause().await?;
            self.signal_forked(member, Signal::SIGSTOP).await?;
            Ok(pid)
        })
    }

    fn kill_process<'a>(&'a self, node: &'a str, name: &'a str) -> BoxFuture<'a, Result<Ended, WorldError>> {
        Box::pin(async {
            let member = self.member(node);
            let process = member.process(name)?;
            let pid = process.pid().ok_or_else(|| process.wrong_state("kill"))?;
            process.doom();
            member.note_killed(name);
            let killed = kill_together(|| family(pid, self.pids(node)));
            process.await_killed().await?;
            forked::signal_until_done(
                node,
                || killed.iter().copied().filter(|it| *it != pid).collect(),
                Signal::SIGKILL,
            )
            .await?;
            process.asked_end().ok_or_else(|| process.wrong_state("kill"))
        })
    }

    fn pause_process<'a>(&'a self, node: &'a str, name: &'a str) -> BoxFuture<'a, Result<u32, WorldError>> {
        Box::pin(async {
            let pid = self.member(node).process(name)?.pause().await?;
            forked::signal_until_done(node, || family(pid, self.pids(node)), Signal::SIGSTOP).await?;
            Ok(pid)
        })
    }

    fn start_killed(&self, node: &str, commands: &dyn Fn(bool) -> NodeCommands) -> Result<(), WorldError> {
        self.member(node)
            .start_killed(|has_main| self.placed(node, commands(has_main)))
            .inspect_err(|error| self.note_own(error))
    }

    fn resume<'a>(&'a self, node: &'a str) -> BoxFuture<'a, Result<u32, WorldError>> {
        Box::pin(async {
            let member = self.member(node);
            self.signal_forked(member, Signal::SIGCONT).await?;
            member.resume().await
        })
    }

    fn end<'a>(&'a self, node: &'a str, limit: Duration) -> BoxFuture<'a, Option<Ended>> {
        self.end_by(node, Signal::SIGTERM, limit)
    }

    fn end_by<'a>(&'a self, node: &'a str, signal: Signal, limit: Duration) -> BoxFuture<'a, Option<Ended>> {
        Box::pin(async move {
            let member = self.member(node);
            let is_alive = self.ask_to_end(member, signal);
            self.await_end(member, limit).await.filter(|_| is_alive)
        })
    }

    fn end_main_by<'a>(&'a self, node: &'a str, signal: Signal, limit: Duration) -> BoxFuture<'a, Option<Ended>> {
        Box::pin(async move {
            let member = self.member(node);
            let pid = member.main.pid();
            member.terminations.fetch_add(1, Relaxed);
            member.main.ask_to_end(signal);
            // The main process may wait for others that are paused.
            forked::signal(&self.pids(node), Signal::SIGCONT);
            if let Some(pid) = pid {
                member.main.await_own_end(pid, limit).await;
            }
            self.await_end(member, Duration::ZERO).await.filter(|_| pid.is_some())
        })
    }

    fn stop(&self) -> BoxFuture<'_, Vec<Ended>> {
        Box::pin(async {
            let alive: Vec<bool> = self.members.iter().map(|member| self.ask_to_end(member, Signal::SIGTERM)).collect();
            let start = Instant::now();
            let mut ended = Vec::new();
            for (member, is_alive) in self.members.iter().zip(alive) {
                let limit = STOP_TIMEOUT.saturating_sub(start.elapsed());
                ended.extend(self.await_end(member, limit).await.filter(|_| is_alive));
            }
            ended
        })
    }

    fn expect(&self, node: &str, end: OwnEnd) {
        self.member(node).expect(end);
    }

    fn no_longer_expect(&self, node: &str, end: OwnEnd) {
        self.member(node).no_longer_expect(end);
    }

    fn await_own_end<'a>(&'a self, node: &'a str, pid: u32, limit: Duration) -> BoxFuture<'a, Option<Ended>> {
        Box::pin(self.member(node).main.await_own_end(pid, limit))
    }

    fn await_end_of<'a>(&'a self, node: &'a str, life: Life, limit: Duration) -> BoxFuture<'a, Option<Ended>> {
        Box::pin(self.member(node).main.await_end_of(life, limit))
    }

    fn process_ends(&self) -> Vec<ProcessEnd> {
        self.members.iter().flat_map(Member::ends).collect()
    }

    fn take_child_ends(&self) -> Vec<ChildEnd> {
        self.members.iter().flat_map(Member::processes).flat_map(|process| process.take_child_ends()).collect()
    }

    fn ended(&self, node: &str) -> WorldError {
        WorldError::Ended {
            node: node.to_owned(),
            status: self.member(node).main.last_status(),
            stderr: self.last_output(node),
        }
    }

    fn outputs(&self, node: &str) -> Vec<PathBuf> {
        self.member(node).outputs()
    }

    fn failed_starts(&self) -> Option<&FailedStarts> {
        Some(&self.failed_starts)
    }

    fn own_failures(&self) -> Vec<OwnFailure> {
        let of_disks = self.devices.disks.iter().filter_map(|(node, disk)| disk.own_failure(node));
        let processes = self.members.iter().flat_map(Member::processes);
        let of_network = self.members.iter().filter_map(|member| self.network.own_failure(&member.spec.name));
        of_disks.chain(of_network).chain(processes.filter_map(|process| process.own_failure())).collect()
    }

    fn last_output(&self, node: &str) -> String {
        // A node that does not start may have needed one of these calls.
        let refused = self.disk(node).into_iter().flat_map(NodeDisk::refusals).map(|refusal| refusal.call);
        let refused = BTreeSet::from_iter(refused).into_iter();
        refused.fold(self.member(node).main.last_output(), |output, call| format!("{output}\n({})", refusal(call)))
    }
}

impl Drop for ProcessWorld {
    fn drop(&mut self) {
        // All are signalled before the first is waited for, so that they die at the same time.
        let killed: Vec<u32> = self.members.iter().flat_map(|member| self.signal_kill(member)).collect();
        self.members.iter().flat_map(Member::processes).for_each(|process| process.reap_killed());
        forked::await_killed(&killed);
    }
}
