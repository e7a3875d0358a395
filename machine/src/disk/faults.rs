//! The faults of a disk, and what they have done so far.

use super::{DiskAction, DiskStep, Loss, is_meant, lock};
use nix::errno::Errno;
use std::{
    collections::BTreeMap,
    path::Path,
    sync::{Condvar, Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
};

/// The faults of a disk.
#[derive(Default)]
pub(super) struct Faults {
    state: Mutex<State>,
    power_changed: Condvar,
}

#[derive(Default)]
struct State {
    sync_delay: Duration,
    syncs_to_fail: u64,
    space: Space,
    power: Power,
    /// When the power last failed, or the processes were killed at a step.
    last_failure: Option<Instant>,
    /// The step at which the processes of the node are killed.
    step: Option<DiskStep>,
    syncs_delayed: i64,
    syncs_failed: i64,
    writes_refused: i64,
    times_seen_full: i64,
    /// Whether a sync has failed since the last reset.
    has_failed_sync: bool,
    /// Whether the disk is not used any more. A power failure that has begun is still carried out.
    is_removed: bool,
}

/// The space for new data on a disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Space {
    #[default]
    Free,
    /// There is none for new or longer files.
    NoGrowth,
    /// There is none for any write, as on a file system that copies on write.
    NoWrites,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Power {
    #[default]
    On,
    /// It fails in the sync with this number, counted from now.
    FailsAt(u64, Loss),
    /// It is failing: no sync ends. Without a loss, only the processes end.
    Failing(Option<Loss>),
    /// It has failed: syncs end without an effect, as the processes that wait for them do.
    Off(Option<Loss>),
}

/// How a sync ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyncEnd {
    Stored,
    Failed,
    /// The power has failed in it.
    Cut,
}

impl Faults {
    pub fn delay_syncs(&self, delay: Duration) {
        lock(&self.state).sync_delay = delay;
    }

    pub fn fail_syncs(&self, count: u64) {
        lock(&self.state).syncs_to_fail = count;
    }

    pub fn set_space(&self, space: Space) {
        lock(&self.state).space = space;
    }

    /// Makes the power fail in the sync with this number, counted from 1, or immediately. Does nothing if it is failing
    /// already.
    pub fn fail_power(&self, loss: Loss, at_sync: Option<u64>) {
        let mut state = lock(&self.state);
        if matches!(state.power, Power::On | Power::FailsAt(..)) {
            state.power = at_sync.map_or(Power::Failing(Some(loss)), |sync| Power::FailsAt(sync, loss));
            state.last_failure = at_sync.is_none().then(Instant::now);
            self.power_changed.notify_all();
        }
    }

    pub fn is_power_due(&self) -> bool {
        matches!(lock(&self.state).power, Power::FailsAt(..))
    }

    pub fn has_power(&self) -> bool {
        !matches!(lock(&self.state).power, Power::Failing(Some(_)) | Power::Off(Some(_)))
    }

    pub fn last_failure(&self) -> Option<Instant> {
        lock(&self.state).last_failure
    }

    /// Sets the step at which the processes of the node are killed.
    pub fn kill_at(&self, step: DiskStep) {
        lock(&self.state).step = Some(step);
    }

    /// Revokes [`Faults::kill_at`]. Returns false if the step has been reached.
    pub fn do_not_kill(&self) -> bool {
        lock(&self.state).step.take().is_some()
    }

    /// Returns whether the node is killed at a step of this kind.
    pub fn awaits(&self, action: DiskAction) -> bool {
        lock(&self.state).step.as_ref().is_some_and(|step| step.action == action)
    }

    /// Counts a step. Returns whether it is the one at which the processes are killed, which then begins.
    pub fn reach(&self, action: DiskAction, path: &Path) -> bool {
        let mut state = lock(&self.state);
        let Some(step) = state.step.as_mut().filter(|step| step.action == action && is_meant(&step.file, path)) else {
            return false;
        };
        step.passing = step.passing.saturating_sub(1);
        let is_reached = step.passing == 0 && matches!(state.power, Power::On | Power::FailsAt(..));
        if is_reached {
            (state.step, state.power, state.last_failure) = (None, Power::Failing(None), Some(Instant::now()));
            self.power_changed.notify_all();
        }
        is_reached
    }

    /// Waits until the power has failed, or the processes are killed.
    pub fn await_cut(&self) {
        let is_failing = |state: &mut State| matches!(state.power, Power::Failing(_));
        drop(self.power_changed.wait_while(lock(&self.state), is_failing).unwrap_or_else(PoisonError::into_inner));
    }

    /// Waits until the power fails, or the processes are to be killed without a loss. Returns `None` if the disk is not used
    /// any more.
    pub fn await_power_failure(&self) -> Option<Option<Loss>> {
        let lasts = |state: &mut State| !state.is_removed && !matches!(state.power, Power::Failing(_));
        let state = self.power_changed.wait_while(lock(&self.state), lasts).unwrap_or_else(PoisonError::into_inner);
        if let Power::Failing(loss) = state.power { Some(loss) } else { None }
    }

    /// Ends the syncs in which the power fails.
    pub fn cut_power(&self, loss: Option<Loss>) {
        self.set_power(Power::Off(loss));
    }

    pub fn remove(&self) {
        lock(&self.state).is_removed = true;
        self.power_changed.notify_all();
    }

    fn set_power(&self, power: Power) {
        lock(&self.state).power = power;
        self.power_changed.notify_all();
    }

    /// Ends all faults, except for a power failure that has begun, and a step at which the node is killed.
    pub fn mend(&self) {
        let mut state = lock(&self.state);
        (state.sync_delay, state.syncs_to_fail, state.space) = Default::default();
        if let Power::FailsAt(..) = state.power {
            state.power = Power::On;
        }
    }

    /// Ends all faults.
    pub fn reset(&self) {
        self.set_power(Power::On);
        self.mend();
        let mut state = lock(&self.state);
        (state.has_failed_sync, state.step) = (false, None);
    }

    /// Returns whether a sync has failed since the last reset.
    pub fn has_failed_sync(&self) -> bool {
        lock(&self.state).has_failed_sync
    }

    /// Returns how often the faults have had an effect.
    pub fn counts(&self) -> BTreeMap<String, i64> {
        let State { syncs_delayed, syncs_failed, writes_refused, times_seen_full, .. } = *lock(&self.state);
        let counts = [
            ("syncs_delayed", syncs_delayed),
            ("syncs_failed", syncs_failed),
            ("writes_refused", writes_refused),
            ("times_seen_full", times_seen_full),
        ];
        counts.map(|(name, count)| (name.to_owned(), count)).into()
    }

    /// Answers a node that asks whether there is space.
    pub fn report_space(&self) -> bool {
        let mut state = lock(&self.state);
        state.times_seen_full += i64::from(state.space != Space::Free);
        state.space == Space::Free
    }

    /// Refuses a write if there is no space for it.
    pub fn admit_write(&self, is_growth: bool) -> Result<(), Errno> {
        let mut state = lock(&self.state);
        if state.space == Space::NoWrites || is_growth && state.space == Space::NoGrowth {
            state.writes_refused += 1;
            return Err(Errno::ENOSPC);
        }
        Ok(())
    }

    /// Counts a single call that a fault has refused or cut short.
    pub fn note_failure(&self, is_sync: bool) {
        let mut state = lock(&self.state);
        state.syncs_failed += i64::from(is_sync);
        state.has_failed_sync |= is_sync;
        state.writes_refused += i64::from(!is_sync);
    }

    pub fn space(&self) -> Space {
        lock(&self.state).space
    }

    /// Returns whether a sync that begins now takes long.
    pub fn are_syncs_slow(&self) -> bool {
        let state = lock(&self.state);
        !state.sync_delay.is_zero() || state.power != Power::On || state.step.is_some()
    }

    /// Lets a sync that has begun take its time, and returns how it ends.
    pub fn pass_sync(&self) -> SyncEnd {
        let mut state = lock(&self.state);
        match &mut state.power {
            &mut Power::FailsAt(1, loss) => {
                (state.power, state.last_failure) = (Power::Failing(Some(loss)), Some(Instant::now()));
                self.power_changed.notify_all();
            }
            Power::FailsAt(sync, _) => *sync -= 1,
            _ => {}
        }
        if !state.sync_delay.is_zero() {
            let delay = state.sync_delay;
            state.syncs_delayed += 1;
            drop(state);
            thread::sleep(delay);
            state = lock(&self.state);
        }
        let is_failing = |state: &mut State| matches!(state.power, Power::Failing(_));
        let mut state = self.power_changed.wait_while(state, is_failing).unwrap_or_else(PoisonError::into_inner);
        if matches!(state.power, Power::Off(_)) {
            return SyncEnd::Cut;
        }
        if state.syncs_to_fail > 0 {
            state.syncs_to_fail -= 1;
            state.syncs_failed += 1;
            state.has_failed_sync = true;
            return SyncEnd::Failed;
        }
        SyncEnd::Stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;

    #[test]
    fn a_disk_that_is_removed_during_a_power_failure_waits_for_no_further_one() {
        let faults = Faults::default();
        faults.set_power(Power::Failing(Some(Loss::Whole)));
        assert_eq!(faults.await_power_failure(), Some(Some(Loss::Whole)));
        faults.remove();
        faults.cut_power(Some(Loss::Whole));

        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || sender.send(faults.await_power_failure()));
        assert_eq!(receiver.recv_timeout(Duration::from_secs(120)), Ok(None));
    }
}
