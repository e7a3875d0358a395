//! The number of trials that run at a time.

use super::Search;
use crate::{
    parallel::threads,
    series::{Headroom, Outcome},
};
use std::time::Duration;

/// The factor by which other trials may prolong the start and the end of one.
pub(super) const SLOWER_MAX: u32 = 2;
/// The least share of the jobs that run real trials.
const SHARE_MIN: f64 = 0.2;
/// The time in which the trials that begin together should have started. It is half of the least default `start_limit`.
const STARTS_TIME: Duration = Duration::from_secs(10);
/// At least one of about so many running trials has faults.
const JOBS_PER_FAULTY: usize = 4;

pub(super) struct Jobs {
    /// The number that the user has chosen.
    pub chosen: Option<usize>,
    /// The share of the jobs that run trials at present. It falls while the machine is too busy.
    pub share: f64,
    /// The most trials that have run at a time.
    pub peak: usize,
    /// Whether the next trial has waited for the starts of others, and no trial has ended since.
    pub is_held_back: bool,
    pub headroom: Headroom,
}

impl Search<'_> {
    /// Returns the number of trials that the user or the machine allows at a time.
    pub(super) fn jobs_max(&self) -> usize {
        self.jobs.chosen.or(self.state.profile.as_ref().map(|profile| profile.jobs)).unwrap_or(1)
    }

    pub(super) fn jobs(&self) -> f64 {
        self.jobs_max() as f64 * self.jobs.share
    }

    /// Returns the jobs of which triage gets its share. Slow starts can keep most jobs unused.
    pub(super) fn used_jobs(&self) -> f64 {
        let used = if self.has_fixed_jobs() { self.jobs() } else { self.jobs().min(self.jobs.peak as f64) };
        used.max(1.0)
    }

    fn has_fixed_jobs(&self) -> bool {
        self.jobs.chosen.is_some() || self.is_simulating()
    }

    /// Returns whether too few of the running trials explore faults. Such trials mostly wait, so they take little from
    /// those at full speed. By the weights alone, each variant would begin with many trials without faults.
    pub(super) fn are_faults_due(&self) -> bool {
        let with_faults = self.running.values().filter(|trial| trial.task.is_drawn() && trial.has_faults).count();
        with_faults < (self.running.len() + JOBS_PER_FAULTY / 2) / JOBS_PER_FAULTY
    }

    /// Returns whether the next trial has to wait for the starts of others. After these, it waits for an idle CPU or for the
    /// end of a trial, because starts on a busy machine take longer than measured.
    pub(super) fn awaits_starts(&mut self) -> bool {
        self.jobs.is_held_back = self.has_most_starts() || self.jobs.is_held_back && !self.jobs.headroom.has_room();
        self.jobs.is_held_back
    }

    /// Returns whether a further real trial would slow the starts of others too much. The number of jobs follows from the
    /// average load of a trial, but a start may need a whole CPU.
    fn has_most_starts(&self) -> bool {
        let Some(profile) = self.state.profile.as_ref().filter(|_| self.jobs.chosen.is_none()) else { return false };
        let starting = self.running.values().filter(|it| !it.is_simulated && it.start.elapsed() < profile.overhead.0);
        starting.count() >= starts_max(profile.overhead.0, threads())
    }

    /// Returns whether each CPU has a simulation. Triage runs them also while the search has the jobs for real trials.
    pub(super) fn awaits_simulations(&self) -> bool {
        self.running.values().filter(|trial| trial.is_simulated).count() >= self.jobs.chosen.unwrap_or_else(threads)
    }

    /// Runs fewer trials at a time while their starts and ends take much longer than alone. Faults come late then, too.
    /// On an idle machine, the cause is a slow recovery.
    pub(super) fn adapt_jobs(&mut self, outcome: &Outcome, took: Duration) {
        self.jobs.is_held_back = false;
        let Some(profile) = self.state.profile.as_ref().filter(|_| !self.has_fixed_jobs()) else { return };
        let is_slow = took.saturating_sub(Duration::from_nanos(outcome.duration)) > profile.overhead.0 * SLOWER_MAX;
        let more_jobs = match (self.jobs.headroom.has_room(), is_slow) {
            (true, _) => 0.4,
            (false, false) => 0.1,
            (false, true) => -0.4,
        };
        self.jobs.share = (self.jobs.share + more_jobs / profile.jobs as f64).clamp(SHARE_MIN, 1.0);
    }
}

fn starts_max(start: Duration, cpus: usize) -> usize {
    cpus.max((STARTS_TIME.div_duration_f64(start) * cpus as f64) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_starts_share_a_cpu_with_few_others() {
        assert_eq!([0, 500, 4000, 60_000].map(|ms| starts_max(Duration::from_millis(ms), 2)), [usize::MAX, 40, 5, 2]);
    }
}
