//! Nodes that stop after an error of their disk, with a damaged file, under a supervisor, or after they have announced it. They
//! may do so at any time, and are started again, as an operator would do it.

use super::{Cluster, POLL, end::NodeEnd, reservation::Reservation};
use crate::{
    disk::{DiskError, Wound},
    future::join_all,
    lock,
    system::StopProcess,
    verdict::{Manner, Rule},
    world::{Ended, ProcessState, UnexpectedExit},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    sync::MutexGuard,
    time::{Duration, Instant},
};
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::Notify,
    time::timeout,
};

/// The longest time between two looks at the processes of a simulation.
const SIMULATED_POLL: Duration = Duration::from_millis(500);
/// How long a node stays down after a stop that it has announced.
const ANNOUNCED_PAUSE: Duration = Duration::from_millis(500);

/// The end of a process that it has announced, or that a fault of its disk or its files may have caused.
#[derive(Clone)]
pub(crate) struct Stop {
    pub exit: UnexpectedExit,
    /// The last error before the end; `None` if the node had a damaged file, which it may notice at any time.
    pub error: Option<DiskError>,
    /// Whether the node or its system file has announced it.
    pub is_announced: bool,
    /// When the node answered again.
    pub back: Option<Instant>,
    is_restarted: bool,
}

#[derive(Default)]
pub(super) struct Ends {
    all: Vec<NodeEnd>,
    /// Those after which the node is started again.
    stops: Vec<Stop>,
    /// The nodes that have exited with 0 as a job does, and stay down.
    completed: BTreeSet<String>,
    /// The nodes that are being removed or added, and those of them that have ended.
    changing: BTreeSet<String>,
    newly_ended: BTreeSet<String>,
    /// The damage that the files of each node have, the oldest first; `None` for damage that is no wound.
    damage: BTreeMap<String, Vec<Option<Wound>>>,
}

impl Ends {
    fn is_damaged(&self, node: &str) -> bool {
        self.damage.get(node).is_some_and(|damage| !damage.is_empty())
    }

    /// Returns the stops after which a node has not answered yet.
    fn open(&mut self, node: &str) -> impl Iterator<Item = &mut Stop> {
        self.stops.iter_mut().filter(move |stop| stop.exit.node == node && stop.back.is_none())
    }
}

impl Cluster {
    /// Returns the ends of processes that no rule excuses, in the order in which they were noticed.
    pub fn unexpected_exits(&self) -> Vec<UnexpectedExit> {
        self.ends().all.iter().filter_map(NodeEnd::crash).collect()
    }

    pub(crate) fn node_ends(&self) -> Vec<NodeEnd> {
        self.ends().all.clone()
    }

    /// Notes the first bad access among the descendants of each process, unless that process has ended because of one.
    pub(crate) fn note_child_crashes(&self) {
        for end in self.world.take_child_ends().into_iter().filter_map(|end| self.examine_child_end(end)) {
            let all = &mut self.ends().all;
            if !all.iter().any(|known| known.has_same_process(&end) && known.facts.manner == Manner::BadAccess) {
                all.push(end);
            }
        }
    }

    pub(crate) fn note_deadlocks(&self) {
        if !self.test.deterministic {
            return;
        }
        for end in self.nodes().iter().filter_map(|node| self.deadlock(node)) {
            let all = &mut lock(&self.ends).all;
            if all.iter().all(|known| !known.has_same_process(&end)) {
                all.push(end);
            }
        }
    }

    /// Notes a crash in a shutdown that began at this time, unless the wait status has shown it.
    pub(crate) fn note_hidden_crash(&self, ended: &Ended, since: Instant) {
        let Some(crash) = self.hidden_crash(ended, since) else { return };
        let mut ends = self.ends();
        let mut end =
            self.examine_end(crash, ends.changing.contains(&ended.node), ends.is_damaged(&ended.node), &ends.all);
        // A parent that outlives the signal may abort its children on purpose.
        if end.facts.manner == Manner::Abort && (ended.is_killed || ended.status.code().is_some()) {
            end.facts.conditions.insert(Rule::ChildCrash);
        }
        let is_shown = |known: &NodeEnd| known.facts.manner == end.facts.manner || known.facts.excuse().is_none();
        if !ends.all.iter().any(|known| known.has_same_process(&end) && is_shown(known)) {
            ends.all.push(end);
        }
    }

    /// Returns whether a node has turned out to be a job. It gets no more faults, and need not be ready.
    pub fn has_completed(&self, node: &str) -> bool {
        let role = self.role_spec(node);
        if !role.lacks_health_check && !role.may_end_unchecked {
            return false;
        }
        self.ends_of(node).completed.contains(node)
    }

    /// Returns whether a node has exited as a job does, but its supervisor is going to start it again.
    pub(super) fn is_between_rounds(&self, node: &str) -> bool {
        let is_waiting = |stop: &mut Stop| stop.exit.status.success() && !stop.is_restarted;
        self.may_be_job(node) && self.ends_of(node).open(node).any(is_waiting)
    }

    pub(crate) fn stops(&self) -> Vec<Stop> {
        self.ends().stops.clone()
    }

    /// Declares whether a node is being removed or added.
    pub(crate) fn set_changing(&self, node: &str, is_changing: bool) {
        let mut ends = self.ends();
        ends.newly_ended.remove(node);
        if is_changing {
            ends.changing.insert(node.to_owned())
        } else {
            ends.changing.remove(node)
        };
    }

    /// Returns whether such a node has ended since the last call, without an error of its disk.
    pub(crate) fn take_excused_end(&self, node: &str) -> bool {
        self.ends().newly_ended.remove(node)
    }

    /// Returns whether a fault has damaged or destroyed files of a node, so that it may rightly refuse to start.
    pub fn has_damaged_data(&self, node: &str) -> bool {
        self.ends().is_damaged(node)
    }

    /// Returns whether a file of a node is damaged, as opposed to gone.
    pub(super) fn has_wound(&self, node: &str) -> bool {
        self.ends().damage.get(node).is_some_and(|damage| damage.iter().any(Option::is_some))
    }

    /// Frees a node from its votes and acknowledgements so far. A system whose files are known promises to notice damage.
    pub(super) fn excuse_promises(&self, node: &str) {
        if let Some(monitor) = self.monitor().filter(|_| self.system.capabilities().data_files.is_none()) {
            monitor.note_data_loss(node);
        }
    }

    pub(super) fn note_damage(&self, node: &str, wound: Option<Wound>) {
        self.excuse_promises(node);
        let mut ends = self.ends();
        // The next start must not take an earlier stop for a reason to heal this wound.
        ends.open(node).for_each(|stop| stop.is_restarted = true);
        ends.damage.entry(node.to_owned()).or_default().push(wound);
    }

    /// Notes that the last damage to the files of a node is undone.
    pub(crate) fn forget_damage(&self, node: &str) {
        // The node goes back to its data from before the damage.
        self.excuse_promises(node);
        self.ends().damage.get_mut(node).and_then(Vec::pop);
    }

    /// Starts nodes again that have stopped because of their disk or their files, for as long as it is polled.
    pub async fn restart_stopped(&self) -> Infallible {
        // Each look at the ends asks the kernel about every process, so the nodes share one.
        let has_looked = Notify::new();
        let look = async {
            // Each call of a simulation takes real time, and its signals are never late.
            let mut ended = self.test.deterministic.then(|| signal(SignalKind::child()).ok()).flatten();
            let mut searched = self.now();
            loop {
                if self.now() - searched >= SIMULATED_POLL {
                    searched = self.now();
                    self.note_deadlocks();
                    self.note_child_crashes();
                }
                self.advance_post_starts();
                let pause = self.pause_between_looks();
                has_looked.notify_waiters();
                match &mut ended {
                    Some(ended) => drop(timeout(pause, ended.recv()).await),
                    None => self.sleep(POLL).await,
                }
            }
        };
        tokio::join!(join_all(self.nodes().iter().map(|node| self.attend(node, &has_looked))), look).1
    }

    /// Examines the new ends, and returns how long a simulation may wait for the next one.
    fn pause_between_looks(&self) -> Duration {
        let mut pause = SIMULATED_POLL;
        let ends = self.ends();
        for node in self.nodes() {
            let open = Vec::from_iter(ends.stops.iter().filter(|stop| stop.exit.node == *node && stop.back.is_none()));
            let Some(last) = open.last() else { continue };
            let due = last.exit.noticed
                + if last.is_announced { self.pause_after(node, open.len() as u32) } else { Duration::ZERO };
            let until_due = due.checked_duration_since(self.now());
            pause = pause.min(until_due.unwrap_or_else(|| self.poll_pause(due.max(self.begun(node)))));
        }
        pause
    }

    async fn attend(&self, node: &str, has_looked: &Notify) {
        loop {
            has_looked.notified().await;
            let stops = lock(&self.ends).open(node).count() as u32;
            let pause = self.pause_after(node, stops);
            let is_new = |stop: &mut Stop| stop.is_announced && stop.exit.noticed + pause > self.now();
            if stops == 0 || lock(&self.ends).open(node).any(is_new) {
                continue;
            }
            if self.is_due(node) {
                // The main process may have outlived the one that has stopped.
                let _dead_already = self.kill(node).await;
            }
            if self.is_due(node) {
                self.await_needed(node, &|| *self.activity.faults.borrow() > 0).await;
            }
            if self.is_due(node)
                && let Err(error) = self.restart(node)
            {
                crate::warnings::warn(&format!("{node} was not started again: {error}"));
            }
            if self.ends().open(node).any(|stop| stop.is_restarted) && self.state(node) == ProcessState::Running {
                let _not_yet = self.wait_answering(node, Duration::ZERO).await;
            }
        }
    }

    /// Returns how long a node stays down that has stopped so often in a row. A supervisor waits longer each time.
    fn pause_after(&self, node: &str, stops: u32) -> Duration {
        let backs_off = stops > 1 && self.role_spec(node).is_supervised();
        let longest = (Duration::from_millis(self.test.recovery_ms) / 8).max(ANNOUNCED_PAUSE);
        if backs_off { longest.min(ANNOUNCED_PAUSE * stops) } else { ANNOUNCED_PAUSE }
    }

    /// Returns whether a node has stopped and is about to be started again.
    pub(crate) fn is_due(&self, node: &str) -> bool {
        let mut ends = self.ends();
        let refuses = ends.is_damaged(node) && ends.open(node).any(|stop| stop.is_restarted);
        ends.open(node).any(|stop| !stop.is_restarted)
            && !refuses
            && !self.reservations.is_held(node, Reservation::Killed)
    }

    /// Notes that a node is being started. Returns whether it had stopped with a damaged file.
    pub(super) fn note_start(&self, node: &str) -> bool {
        let mut has_noticed = false;
        for stop in self.ends().open(node).filter(|stop| !stop.is_restarted) {
            stop.is_restarted = true;
            has_noticed |= stop.error.is_none() && !stop.is_announced;
        }
        let now = self.now();
        lock(&self.activity.starts).insert(node.to_owned(), now);
        lock(&self.activity.first_starts).entry(node.to_owned()).or_insert(now);
        has_noticed
    }

    pub(super) fn note_answer(&self, node: &str) {
        self.ends().open(node).filter(|stop| stop.is_restarted).for_each(|stop| stop.back = Some(self.now()));
        self.disk(node).inspect(|disk| disk.note_ready());
        self.note_ready(node);
    }

    /// Undoes the damage over which a node has written nothing.
    pub(crate) fn heal_wounds(&self, node: &str) {
        if let Some(damage) = self.ends().damage.get_mut(node) {
            damage.retain(|wound| !wound.as_ref().is_some_and(|wound| wound.heal().unwrap_or_default()));
        }
        self.disk(node).inspect(|disk| disk.sync_all());
    }

    /// As [`Cluster::ends`], but asks the kernel about the other processes only if this node is down.
    fn ends_of(&self, node: &str) -> MutexGuard<'_, Ends> {
        if self.pid(node).is_some() { lock(&self.ends) } else { self.ends() }
    }

    /// Returns the ends so far. It examines the new ones, so it has to run before an error or damage is forgotten.
    fn ends(&self) -> MutexGuard<'_, Ends> {
        let mut ends = lock(&self.ends);
        for ended in self.world.process_ends() {
            if ends.all.iter().any(|known| known.pid == ended.pid && known.noticed == ended.exit.noticed) {
                continue;
            }
            if ends.completed.contains(&ended.exit.node) || self.is_job(&ended.exit.node) {
                continue;
            }
            let exit = ended.exit.clone();
            let is_changing = ends.changing.contains(&exit.node);
            let end = self.examine_end(ended, is_changing, ends.is_damaged(&exit.node), &ends.all);
            let error = self.disk(&exit.node).and_then(|disk| disk.last_error());
            if self.role_spec(&exit.node).stop_process == StopProcess::Main {
                self.end_remains(&exit.node);
            }
            match end.facts.excuse() {
                Some(Rule::Completed) => {
                    ends.completed.insert(exit.node);
                    // Before the first fault, the exit needs no excuse.
                    if self.activity.calm_before(exit.noticed).is_none() {
                        continue;
                    }
                }
                Some(Rule::Membership | Rule::Announced | Rule::Supervised) if is_changing => {
                    ends.newly_ended.extend(error.is_none().then_some(exit.node));
                }
                Some(rule @ (Rule::DamagedFile | Rule::Announced | Rule::DiskError | Rule::Supervised)) => {
                    let error = if rule == Rule::DamagedFile { None } else { error };
                    let is_announced = matches!(rule, Rule::Announced | Rule::Supervised);
                    ends.stops.push(Stop { exit, error, is_announced, back: None, is_restarted: false });
                }
                _ => {}
            }
            // A script passes the crash of its child on, and both are one failure.
            let is_cause = |known: &&mut NodeEnd| known.child.is_some() && known.has_same_process(&end);
            match ends.all.iter_mut().find(is_cause) {
                Some(cause) if end.facts.manner == Manner::BadAccess => *cause = end,
                _ => ends.all.push(end),
            }
        }
        ends
    }
}
