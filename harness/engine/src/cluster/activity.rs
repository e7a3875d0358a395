//! The workload and the faults share this state. Commands pause the faults, and faults wait for a command or raise the load.

use super::{Cluster, restarts::Restarts, told_errors::ToldErrors};
use crate::{client::Client, history::ProcessId};
use std::{
    collections::BTreeMap,
    io,
    process::{Child, Command},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};
use tokio::{
    sync::{Mutex, Notify, watch},
    time::timeout,
};

/// How long a fault waits for a command that it can hit.
const WORK_WAIT: Duration = Duration::from_secs(1);
/// How long a process may need to end after an error, and Whitewater to notice that.
const EXIT_WAIT: Duration = Duration::from_secs(1);

/// Clients with their processes, by their slots.
pub(crate) type Kept = BTreeMap<u64, (ProcessId, Box<dyn Client>)>;

#[derive(Default)]
pub(crate) struct Activity {
    /// Whether a command has asked for a time without faults.
    pub is_quiet: watch::Sender<bool>,
    /// The number of faults that have begun, and are not undone yet.
    pub faults: watch::Sender<usize>,
    last_fault: watch::Sender<Option<Instant>>,
    last_heal: watch::Sender<Option<Instant>>,
    /// Whether a fault is over, but could not be undone or was left in place.
    has_lasting_fault: AtomicBool,
    /// When all nodes were ready, and the store was created.
    pub end_of_setup: OnceLock<Instant>,
    /// Whether a fault has asked that no command start until the final checks.
    pub are_commands_stopped: AtomicBool,
    /// The number of drivers that run, and the time that the last one has needed.
    pub drivers: watch::Sender<(usize, Duration)>,
    /// The seed of [`Test::later_seed`](crate::test::Test::later_seed), once its time has come.
    pub later_seed: OnceLock<u64>,
    /// The same for [`RunSpec::branch_seed`](crate::test::RunSpec::branch_seed).
    pub branch_seed: OnceLock<u64>,
    pub extra_operations: Arc<ExtraOperations>,
    pub restarts: Arc<Restarts>,
    pub told_errors: ToldErrors,
    /// The clients that go on after the final reads.
    pub kept_clients: std::sync::Mutex<Kept>,
    /// The time of the last start of each node.
    pub(super) starts: std::sync::Mutex<BTreeMap<String, Instant>>,
    /// When the restart of another node has last waited for each node.
    pub(super) last_awaited: std::sync::Mutex<BTreeMap<String, Instant>>,
    pub first_starts: std::sync::Mutex<BTreeMap<String, Instant>>,
}

/// Passes operations beyond the rate to clients that wait for their turn.
#[derive(Default)]
pub(crate) struct ExtraOperations {
    turn: Mutex<()>,
    offered: Notify,
    taken: Notify,
}

impl ExtraOperations {
    /// Waits until a client has taken one.
    pub async fn offer(&self) {
        let _turn = self.turn.lock().await;
        let taken = self.taken.notified();
        self.offered.notify_one();
        taken.await;
    }

    pub async fn take(&self) {
        self.offered.notified().await;
        self.taken.notify_waiters();
    }
}

impl Activity {
    pub fn begin_fault(&self, now: Instant) {
        self.last_fault.send_replace(Some(now));
        self.faults.send_modify(|faults| *faults += 1);
    }

    pub fn has_fault_after(&self, time: Instant) -> bool {
        *self.last_fault.borrow() > Some(time)
    }

    pub(crate) fn last_heal(&self) -> Option<Instant> {
        *self.last_heal.borrow()
    }

    pub async fn await_heal(&self) {
        let _never_closed = self.last_heal.subscribe().changed().await;
    }

    pub fn end_fault(&self, now: Instant, is_undone: bool) {
        self.has_lasting_fault.fetch_or(!is_undone, Relaxed);
        self.last_heal.send_replace(Some(now));
        self.faults.send_modify(|faults| *faults -= 1);
    }

    /// Returns for how long no fault had been in force at a time. That is zero if there was one since, and `None` if there was
    /// none at all.
    pub fn calm_before(&self, time: Instant) -> Option<Duration> {
        let is_in_force = *self.faults.borrow() > 0 || self.has_lasting_fault.load(Relaxed);
        let last = if is_in_force { time } else { (*self.last_heal.borrow())? };
        Some(time.saturating_duration_since(last))
    }

    pub async fn await_quiet(&self, is_wanted: bool) {
        drop(self.is_quiet.subscribe().wait_for(|is_quiet| *is_quiet == is_wanted).await);
    }

    /// Waits until some moment in the life of a driver. A machine without a server is idle at all other times.
    pub async fn await_driver(&self, random: u64) {
        let mut drivers = self.drivers.subscribe();
        let moment = async {
            // The first steps of a program only load it.
            let mut share = 0.5 + (random % 500) as f64 / 1000.0;
            while drivers.borrow().0 == 0 && !self.are_commands_stopped.load(Relaxed) {
                let length = drivers.wait_for(|(running, _)| *running > 0).await.map(|it| it.1).unwrap_or_default();
                tokio::time::sleep(length.mul_f64(share)).await;
                share *= 0.7;
            }
        };
        let _stays_idle = timeout(WORK_WAIT, moment).await;
    }
}

impl Cluster {
    /// Returns whether a fault may explain the failure of a process that began at this time: it has lived during a fault, or
    /// began before the system had to recover from one. It may notice a broken connection at any later time.
    pub(crate) fn may_feel_fault(&self, begun: Instant) -> bool {
        let recovery = Duration::from_millis(self.test.recovery_ms);
        self.activity.calm_before(begun).is_some_and(|calm| calm <= recovery)
    }

    /// Returns whether a process may have failed because something that it needs had not started yet.
    pub(super) fn may_be_early(&self, begun: Instant, ended: Instant) -> bool {
        let Some(end) = self.activity.end_of_setup.get().copied() else { return true };
        if self.test.faults_at_start {
            return begun < end + self.start_limit();
        }
        begun < end && ended < end + self.start_time() + EXIT_WAIT
    }

    /// Starts a program that shares the network, the disk, the clock and the faults of a node.
    pub(crate) fn spawn_on(&self, node: &str, mut command: Command) -> io::Result<Child> {
        self.clock(node).filter(|_| self.profile.allows_tracing).inspect(|clock| clock.follow(&mut command));
        self.world.spawn_guest(node, command)
    }
}
