//! The walk of a run on one machine: after the usual checks, it puts one crash state after the other on the disk, with the
//! notes of that moment, and runs the checks again. A search repeats each failure in a run of its own, with a real fault.

use super::{CommandRunner, Cut};
use crate::{
    history::{EventType, ProcessId},
    lock,
    points::{Crash, Saved, TriedState, states_in_order},
    runner::{Clients, check::assertions},
    seed,
    test::{CommandKind::*, Walk},
    world::ProcessState,
};
use std::{collections::BTreeSet, io, slice, time::Duration};
use tokio::time::sleep;

/// The time for a driver on one state. A driver may run for ever.
const DRIVER_TIME: Duration = Duration::from_secs(1);

impl<'a> CommandRunner<'a> {
    /// Checks the states of a walk, unless the run has a violation without them.
    pub(super) async fn walk(&self, walk: &Walk, clients: &Clients, process: &mut ProcessId) -> io::Result<()> {
        let cluster = self.cluster;
        let (all, occurrences) = self.points.take_saved();
        if self.has_failed(clients).await {
            return Ok(());
        }
        lock(&self.state).is_walking = true;
        let mut checked = BTreeSet::new();
        let mut stored = BTreeSet::new();
        for (saved, crash) in states_in_order(&all, &occurrences, walk, cluster.test().seed) {
            if checked.len() >= walk.states_max || *self.interrupt.borrow() {
                break;
            }
            // Many points share the state in which all is lost that was not synced, and this shows without building it.
            let is_new = crash != Crash::WholeLoss || stored.insert(saved.hash_with(saved.disk.stores()));
            let is_new = is_new && checked.insert(saved.hash_with(self.load(saved, crash).await?));
            let checked_at = is_new.then(|| clients.clock.now());
            let passing = saved.passing.clone();
            self.points.note_state(TriedState { passing, case: saved.case, crash, checked_at, has_hung: false });
            if is_new && !self.check_state(walk, saved, clients, process).await? {
                self.points.note_hang();
                break;
            }
            if is_new && self.has_failed(clients).await && walk.ends_at_failure {
                break;
            }
        }
        let mut dead = cluster.nodes().iter().filter(|node| cluster.state(node) == ProcessState::Dead);
        dead.try_for_each(|node| cluster.restart(node).map(drop)).map_err(io::Error::other)
    }

    /// Puts a state on the disk of its node, and returns its hash.
    async fn load(&self, saved: &Saved, crash: Crash) -> io::Result<u64> {
        let node = &saved.passing.node;
        if self.cluster.state(node) != ProcessState::Dead {
            self.cluster.kill(node).await.map_err(io::Error::other)?;
        }
        self.cluster.disk(node).expect("it was saved from there").load(&saved.disk, crash.loss())
    }

    /// Starts the node on the state that its disk has, and runs the checks. Returns false if one of them did not end.
    async fn check_state(
        &self,
        walk: &Walk,
        saved: &Saved,
        clients: &Clients,
        process: &mut ProcessId,
    ) -> io::Result<bool> {
        let (cluster, node) = (self.cluster, &saved.passing.node);
        saved.notes.restore(&self.notes)?;
        lock(&self.state).is_creating = saved.is_creating;
        cluster.clear_memory(node);
        cluster.restart(node).map_err(io::Error::other)?;
        cluster.wait_answering(node, cluster.restart_limit()).await.map_err(io::Error::other)?;
        let checks = self.endings(&[Eventually]);
        // A driver may be the first to open the store after a crash, and may check more than the other commands.
        let needs_driver = (walk.runs_drivers || checks.is_empty()) && !saved.is_creating;
        if needs_driver && !self.drive_briefly(node, clients, process).await? {
            return Ok(true);
        }
        self.run_each(&self.with_creation(checks), clients, process, slice::from_ref(node)).await
    }

    /// Runs one command of the workload. Returns whether it has succeeded.
    async fn drive_briefly(&self, node: &str, clients: &Clients, process: &mut ProcessId) -> io::Result<bool> {
        let seed = seed::derive(self.cluster.test().seed, &lock(&self.state).starts.to_string());
        let Some(name) = self.commands.one_of(&[Serial, Parallel, Anytime], seed) else { return Ok(true) };
        let Some(started) = self.start(name, node)? else { return Ok(false) };
        let cut = async {
            sleep(DRIVER_TIME).await;
            Cut::Stopped("the walk went on to its next state")
        };
        let end = self.perform(clients, *process, started, Box::pin(cut)).await?.kind;
        *process += u64::from(end == EventType::Info);
        Ok(end == EventType::Ok)
    }

    async fn has_failed(&self, clients: &Clients) -> bool {
        if let Some(all) = self.cluster.assertions() {
            all.catch_up(false).await;
        }
        lock(&self.state).has_failed || assertions::failure(self.cluster, clients.clock).is_some()
    }
}
