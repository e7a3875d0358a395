//! The driver: passes events to the replica, and carries out the effects.

use super::{
    ServeError,
    clock::Clock,
    identity::Identity,
    input::Input,
    peers::Peers,
    replica::{Answer, AppliedBatch, Effect, Replica},
    snapshot::{self, Preamble, Snapshots},
    stable::{Report, Stable},
    status::NodeStatus,
    trace::Tracer,
};
use crate::{
    crash_point::{CrashPoint, reach},
    raft::{Bugs, Configuration, Incarnation, NodeId, ReadMode, Role},
    transport::Introduction,
};
use std::{
    future::Future,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    sync::{mpsc, oneshot},
    task::{JoinSet, spawn_blocking, yield_now},
};

/// The unit of the core's time.
const TICK: Duration = Duration::from_millis(1);
/// The number of inputs that are processed before the resulting effects are carried out.
const BATCH_MAX: usize = 512;
/// The time after which the driver takes no more inputs before it carries out the effects.
const TURN: Duration = Duration::from_micros(500);
/// The maximum time for which a leader that was asked to stop waits until another node leads.
const HANDOVER_MAX: Duration = Duration::from_secs(1);
/// The time between two checks whether another node leads.
const HANDOVER_CHECK: Duration = Duration::from_millis(5);
/// The time for which a former leader redirects its clients before it stops. Otherwise their next requests would meet a
/// closed connection, and their outcome would be unknown.
const REDIRECTION: Duration = Duration::from_millis(100);

/// The channels through which the storage threads report to the driver.
pub struct Reports {
    pub disk: mpsc::UnboundedReceiver<Report>,
    pub snapshots: mpsc::UnboundedReceiver<snapshot::Report>,
}

/// The owner of a node's replica, and of everything that the replica's effects need.
pub struct Driver {
    pub id: NodeId,
    /// The replica, created just before the driver, with the clock's present time.
    pub replica: Replica<oneshot::Sender<Answer>>,
    /// The batch that another thread applies, if there is one.
    pub batch: JoinSet<AppliedBatch>,
    pub tracer: Option<Tracer>,
    pub stable: Stable,
    pub snapshots: Snapshots,
    pub peers: Peers,
    pub identity: Arc<Identity>,
    /// The mode of linearizable reads with which the replica was configured.
    pub reads: ReadMode,
    /// The seeded bugs that are switched on.
    pub bugs: Bugs,
    pub clock: Clock,
}

impl Driver {
    /// Runs until `stop` resolves, or until an error occurs that the node cannot recover from. A leader then hands over
    /// to another node before this returns.
    pub async fn run(
        mut self,
        mut inbox: mpsc::Receiver<Input>,
        mut reports: Reports,
        stop: impl Future<Output = ()>,
    ) -> Result<(), ServeError> {
        self.serve(&mut inbox, &mut reports, stop).await?;
        tracing::info!("stopping");
        if self.replica.raft().role() == Role::Leader {
            self.hand_over(&mut inbox, &mut reports).await?;
        }
        if let Some(tracer) = &mut self.tracer {
            tracer.stop()?;
        }
        Ok(())
    }

    /// Serves clients and peers while another node takes over the leadership, and then redirects clients for a moment.
    /// Gives up if no other voter can be reached, or after [`HANDOVER_MAX`].
    async fn hand_over(&mut self, inbox: &mut mpsc::Receiver<Input>, reports: &mut Reports) -> Result<(), ServeError> {
        let end = Instant::now() + HANDOVER_MAX;
        while Instant::now() < end {
            let leader = self.replica.raft().leader();
            if leader.is_some_and(|leader| leader != self.id) {
                // Clients may wait for the replies to a batch.
                while !self.batch.is_empty() && Instant::now() < end {
                    self.serve(inbox, reports, tokio::time::sleep(HANDOVER_CHECK)).await?;
                }
                return self.serve(inbox, reports, tokio::time::sleep(REDIRECTION)).await;
            }
            let is_reachable = |id| self.peers.is_connected(id);
            if leader.is_some() && !self.replica.hand_over(is_reachable).is_some_and(is_reachable) {
                break;
            }
            self.serve(inbox, reports, tokio::time::sleep(HANDOVER_CHECK)).await?;
        }
        tracing::info!("no other node has taken over the leadership");
        Ok(())
    }

    async fn serve(
        &mut self,
        inbox: &mut mpsc::Receiver<Input>,
        reports: &mut Reports,
        stop: impl Future<Output = ()>,
    ) -> Result<(), ServeError> {
        let timer = tokio::time::sleep_until(self.deadline().into());
        tokio::pin!(stop, timer);
        // The first effects contain the configuration in force, which decides which peers are accepted.
        self.carry_out_all()?;
        loop {
            // Setting a timer costs more than processing a message. So if the deadline moves to a later time, as that
            // of an election does with every message, the timer is set again only after it has expired. A difference of
            // less than one tick is ignored.
            let deadline = tokio::time::Instant::from(self.deadline());
            if timer.is_elapsed() || deadline + TICK < timer.deadline() {
                timer.as_mut().reset(deadline);
            }
            tokio::select! {
                biased;
                () = &mut stop => return Ok(()),
                Some(report) = reports.disk.recv() => self.take_report(report)?,
                Some(report) = reports.snapshots.recv() => self.replica.snapshot_reported(report),
                Some(batch) = self.batch.join_next(), if !self.batch.is_empty() => {
                    // If that thread has panicked, the state is lost.
                    self.replica.batch_applied(batch.expect("a batch is applied"));
                }
                () = &mut timer => {}
                () = self.clock.changed() => {}
                Some(input) = inbox.recv() => {
                    self.take(input);
                    if !inbox.is_empty() {
                        self.take_waiting(inbox);
                    }
                }
            }
            while let Ok(report) = reports.disk.try_recv() {
                self.take_report(report)?;
            }
            self.replica.tick(self.clock.now());
            self.replica.enrol(|configuration| self.identity.enrol(configuration));
            self.carry_out_all()?;
            self.peers.tidy();
            if !inbox.is_empty() || !self.batch.is_empty() {
                // The next step may not have to wait, and so not let the connections run.
                yield_now().await;
            }
        }
    }

    fn deadline(&self) -> Instant {
        self.clock.when(self.replica.deadline())
    }

    fn take_waiting(&mut self, inbox: &mut mpsc::Receiver<Input>) {
        let began = Instant::now();
        for _ in (1..BATCH_MAX).take_while(|_| began.elapsed() < TURN) {
            let Ok(input) = inbox.try_recv() else { break };
            self.take(input);
        }
    }

    fn take(&mut self, input: Input) {
        let replica = &mut self.replica;
        // Writes are frequent, and do not depend on the time.
        if !matches!(input, Input::Write(..)) {
            replica.tick(self.clock.now());
        }
        match input {
            Input::Message(message, theirs) => replica.step(message, theirs),
            Input::Introduction(introduction, theirs) => self.answer_founder(&introduction, theirs),
            Input::Greeting(greeting) => self.peers.greeted(&greeting),
            Input::Write(command, client) => replica.write(command, client),
            Input::Read(query, client) => replica.read(query, client),
            Input::ReadHere(query, client) => replica.read_here(query, client),
            Input::StaleRead(query, client) => replica.read_stale(query, client),
            Input::Transfer(target, client) => replica.transfer(target, client),
            Input::Change(wish, client) => replica.change(wish, client),
            Input::Status(client) => {
                let _ = client.send(NodeStatus::of(self.id, replica, &self.peers, self.reads));
            }
        }
    }

    fn take_report(&mut self, report: Report) -> Result<(), ServeError> {
        match report {
            Report::Durable(number) => {
                self.stable.stored(number);
                self.replica.persisted(number);
            }
            Report::BeginsAfter(last) => self.snapshots.remove_older(last),
            Report::Full(error) => self.replica.storage_full(&error),
            Report::Failed(error) => return Err(error.into()),
        }
        Ok(())
    }

    fn carry_out_all(&mut self) -> Result<(), ServeError> {
        while let Some(effect) = self.replica.next_effect() {
            self.carry_out(effect)?;
        }
        Ok(())
    }

    fn carry_out(&mut self, effect: Effect<oneshot::Sender<Answer>>) -> Result<(), ServeError> {
        match effect {
            Effect::Trace(events) => {
                if let Some(tracer) = &mut self.tracer {
                    tracer.record(&events)?;
                }
            }
            Effect::TraceApplied(last) => {
                reach(CrashPoint::BeforeApply);
                if let Some(tracer) = &mut self.tracer {
                    tracer.applied(last)?;
                }
                reach(CrashPoint::AfterApply);
            }
            Effect::Follow(configuration) => self.follow(&configuration)?,
            Effect::ForgetOthers => self.identity.forget_others(),
            Effect::Send(messages) => self.peers.send(&messages),
            // A sync of the log may have to wait for the snapshot's data.
            Effect::Store(write) if self.snapshots.is_writing() => self.stable.send(write),
            Effect::Store(write) => {
                let is_leader = self.replica.raft().role() == Role::Leader;
                if let Some(report) = self.stable.store(write, is_leader) {
                    self.take_report(report)?;
                }
            }
            Effect::SendChunk(chunk) => {
                if let Some(peer) = self.peers.sender(chunk.to) {
                    self.snapshots.send(chunk, peer.clone());
                }
            }
            Effect::StoreChunk(chunk) => self.snapshots.receive(chunk),
            Effect::Apply(batch) => drop(self.batch.spawn_blocking(move || batch.apply())),
            Effect::TakeSnapshot { last, configuration, state } => {
                let hash = self.tracer.as_ref().map(|tracer| tracer.hash(last.index)).unwrap_or_default();
                self.snapshots.take(last, Preamble { configuration, hash }, state);
            }
            Effect::Installed { hash } => {
                reach(CrashPoint::BeforeInstall);
                if let Some(tracer) = &mut self.tracer {
                    tracer.installing(hash);
                }
                reach(CrashPoint::AfterInstall);
            }
            Effect::Free(memory) => drop(spawn_blocking(move || drop(memory))),
            // Sending an answer fails only if the client has disconnected.
            Effect::Answer(client, answer) => drop(client.send(answer)),
            Effect::AnswerQueries(queries, state) => {
                spawn_blocking(move || {
                    for (query, client) in queries {
                        let _ = client.send(Answer::Reply(state.query(&query)));
                    }
                });
            }
            Effect::Redirect(client, leader) => {
                let address = leader.and_then(|leader| self.peers.client_address(leader));
                drop(client.send(Answer::NotLeader(address)));
            }
        }
        Ok(())
    }

    /// Adopts a configuration that has come into force.
    ///
    /// # Errors
    /// If it records another data directory for this node.
    fn follow(&mut self, configuration: &Configuration) -> Result<(), ServeError> {
        self.peers.follow(configuration);
        let own_incarnation = self.identity.stamp().get().incarnation;
        let by = "the configuration of its cluster".to_owned();
        let refused = |known| ServeError::Refused { own: self.id, by, known, own_incarnation };
        self.identity.follow(configuration).map_err(refused)
    }

    /// Tells a waiting founder what this node knows about the founder's data directory.
    fn answer_founder(&mut self, introduction: &Introduction, theirs: Incarnation) {
        let Introduction { from, asks: true, .. } = *introduction else { return };
        let raft = self.replica.raft();
        let committed = raft.configuration_at(raft.status().commit);
        let knows = self.bugs.known(self.identity.knows(from, &committed), theirs);
        self.peers.introduce(from, &Introduction { from: self.id, asks: false, knows }, true);
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::{
        kv::{Change, Command, Condition, EncodedCommand, Query, Reply},
        raft::{Config, Start},
        server::{
            address::Peer,
            identity::ClusterId,
            input::{Handle, INBOX_MAX},
            restore,
            snapshot::Schedule,
        },
        storage::{self, Layout, SimDisk},
        transport::Passport,
    };
    use std::path::Path;

    /// Starts the only voter of a cluster, which becomes the leader after one election timeout. `absent_peer` is a peer
    /// that never answers.
    pub fn start(absent_peer: Option<Peer>) -> Handle {
        start_on(&SimDisk::new(), u64::MAX, absent_peer)
    }

    /// Starts such a node with the data on this disk. It takes a snapshot after `snapshot_bytes` of log.
    fn start_on(sim: &SimDisk, snapshot_bytes: u64, absent_peer: Option<Peer>) -> Handle {
        let id = NodeId(1);
        let config = Config { election_timeout: (1, 2), heartbeat: 1, ..Config::new(id, [id]) };
        let disks = || Box::new(sim.clone());
        let (wal, snapshots, recovered) =
            storage::open(disks(), disks(), Path::new("data"), Layout::default()).unwrap();
        let (report, disk_reports) = mpsc::unbounded_channel();
        let stable = Stable::start(wal, report, Bugs::NONE).unwrap();
        let (report, snapshot_reports) = mpsc::unbounded_channel();
        let begin = restore(Path::new("data"), &snapshots, recovered.snapshot).unwrap();
        let (hard_state, entries) = (recovered.hard_state, recovered.entries);
        let start = Start { hard_state, snapshot: begin.snapshot, entries, ..Start::default() };
        let cluster = Some(ClusterId::of("test", &[id]));
        let identity = Arc::new(Identity::open(disks(), Path::new("data"), id, cluster, false, Bugs::NONE).unwrap());
        let mut peers = Peers::new(id, absent_peer, Passport::any());
        if let Some(Peer { name, .. }) = absent_peer {
            peers.sender(name);
        }
        let clock = Clock::start();
        let schedule = Schedule::new(snapshot_bytes, begin.bytes);
        let driver = Driver {
            id,
            replica: Replica::new(config, start, begin.store, schedule, clock.now()),
            batch: JoinSet::new(),
            tracer: None,
            stable,
            snapshots: Snapshots::start(id, snapshots, report).unwrap(),
            peers,
            identity,
            reads: ReadMode::default(),
            bugs: Bugs::NONE,
            clock,
        };
        let (inputs, inbox) = mpsc::channel(INBOX_MAX);
        let reports = Reports { disk: disk_reports, snapshots: snapshot_reports };
        tokio::spawn(async move { driver.run(inbox, reports, std::future::pending()).await });
        Handle::new(inputs)
    }

    /// Waits until such a node is the leader, has recorded its own incarnation, and has committed its whole log.
    pub async fn settled(handle: &Handle) {
        loop {
            let status = handle.ask(Input::Status).await.await.unwrap().raft;
            let is_recorded = !status.configuration.incarnations.is_empty();
            if status.role == Role::Leader && is_recorded && status.commit == status.last.index {
                return;
            }
            yield_now().await;
        }
    }

    pub fn set(bytes: usize) -> EncodedCommand {
        let value = vec![b'x'; bytes].into();
        (&Command::from(Change::Set { key: "k".into(), value, condition: Condition::Always, get: false })).into()
    }

    /// Returns whether a node would start from a snapshot now.
    fn has_snapshot(disk: &SimDisk) -> bool {
        let found = disk.kill_copy();
        let disks = || Box::new(found.clone());
        storage::open(disks(), disks(), Path::new("data"), Layout::default()).unwrap().2.snapshot.is_some()
    }

    #[tokio::test]
    async fn what_was_answered_is_there_after_a_restart_from_a_snapshot() {
        let disk = SimDisk::new();
        let node = start_on(&disk, 1, None);
        settled(&node).await;
        let written = node.ask(|client| Input::Write(set(3), client)).await.await.unwrap();
        assert_eq!(written, Answer::Reply(Reply::Ok));
        while !has_snapshot(&disk) {
            yield_now().await;
        }
        let node = start_on(&disk.kill(), u64::MAX, None);
        settled(&node).await;
        let read = node.ask(|client| Input::Read(Query::Get { key: "k".into() }, client)).await.await.unwrap();
        assert_eq!(read, Answer::Reply(Reply::Bulk("xxx".into())));
    }
}
