//! The walk of a run on one machine: after the usual checks, it puts one crash state after the other on the disk, with the
//! notes of that moment, and runs the checks again. A search repeats each failure in a run of its own, with a real fault.

use super::CommandRunner;
use crate::{
    history::ProcessId,
    lock,
    points::{Crash, Saved, TriedState, states_in_order},
    runner::{Clients, assertions},
    test::{CommandKind::*, Walk},
    world::ProcessState,
};
use std::{collections::BTreeSet, io, slice};

impl<'a> CommandRunner<'a> {
    /// Checks the states of a walk, unless the run has a violation without them.
    pub(super) async fn walk(&self, walk: &Walk, clients: &Clients, process: &mut ProcessId) -> io::Result<()> {
        let cluster = self.cluster;
        let (all, occurrences) = self.points.take_saved();
        if self.has_failed(clients).await {
            return Ok(());
        }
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
            if is_new && !self.check_state(saved, clients, process).await? {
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
    async fn check_state(&self, saved: &Saved, clients: &Clients, process: &mut ProcessId) -> io::Result<bool> {
        let (cluster, node) = (self.cluster, &saved.passing.node);
        saved.notes.restore(&self.notes)?;
        lock(&self.state).is_creating = saved.is_creating;
        cluster.clear_memory(node);
        cluster.restart(node).map_err(io::Error::other)?;
        cluster.wait_answering(node, cluster.restart_limit()).await.map_err(io::Error::other)?;
        let names = Vec::from_iter(self.checks(saved.is_creating).into_iter().chain(self.unfinished_first()));
        Ok(self.run_each(&names, clients, process, slice::from_ref(node)).await?.is_none())
    }

    /// Returns the commands that open the store after a crash. Without a command `eventually_`, one of the workload has to.
    fn checks(&self, is_creating: bool) -> Vec<&'a str> {
        let checks = self.endings(&[Eventually]);
        if !checks.is_empty() || is_creating {
            return checks;
        }
        let seed = self.cluster.test().seed;
        Vec::from_iter(self.commands.one_of(&[Anytime], seed).or(self.commands.one_of(&[Serial, Parallel], seed)))
    }

    async fn has_failed(&self, clients: &Clients) -> bool {
        if let Some(all) = self.cluster.assertions() {
            all.catch_up(false).await;
        }
        !lock(&self.state).failed.is_empty() || assertions::failure(self.cluster, clients.clock).is_some()
    }
}
