//! The crash points in the first start of a cluster. One trial without faults records them, and trials at points repeat it.

use super::{Search, Space, trials::Task};
use crate::{
    exit::Failure,
    history,
    points::{Passing, Recording},
    series::{Outcome, Proposal},
    store::{RunDir, read_history},
    system::can_have_faults_at_start,
    test::Test,
};

/// The time of the trial that records them, in fail-overs, besides the time that a node needs to start.
const FAIL_OVERS: u32 = 3;

const NOT_STRUCK: &str = "faults began after the first start of the nodes, whose crash points were not tried";

impl Space {
    fn can_strike_first_start(&self) -> bool {
        self.is_free("faults_at_start") && can_have_faults_at_start(&*self.system, &self.usual)
    }
}

impl Search<'_> {
    /// Returns that trial if it is due: once for each variant, when its other points have had a try, or a part of the budget.
    pub(super) fn draw_first_start(&self, space: &Space, seed: u64) -> Result<Option<(Proposal, Task)>, Failure> {
        let variant = &space.usual.variant;
        let is_possible = space.has_points() && space.can_strike_first_start();
        let is_due = !self.aims.has_untried(variant) || self.left() < self.budget / 2;
        let is_wanted = is_possible && is_due && !self.first_starts.contains(variant);
        let Some(profile) = self.state.profile.as_ref().filter(|_| is_wanted) else { return Ok(None) };
        let start = profile.restart.unwrap_or(profile.overhead).0;
        let mut trial = space.calm_trial(seed, 2 * start + profile.fail_over.0 * FAIL_OVERS)?;
        trial.test.faults_at_start = true;
        Ok(Some((trial, Task::Explore { is_bearable: true })))
    }

    /// Notes a trial of a server whose first start no trial can strike. Without a server, walks cover the creation of a store.
    pub(super) fn note_spared_start(&mut self, test: &Test) {
        let space = self.space_of(&test.variant);
        let is_spared = !test.faults_at_start && !space.can_strike_first_start();
        if is_spared && test.deterministic && space.has_points() && space.profile.has_server {
            *self.state.unchecked.entry(NOT_STRUCK.to_owned()).or_default() += 1;
        }
    }

    /// Returns whether the search, and not its user, has let faults hit the first start in a trial.
    pub(super) fn is_about_start(&self, test: &Test) -> bool {
        test.faults_at_start && !self.space_of(&test.variant).usual.faults_at_start
    }
}

/// Returns the passings of such a trial that other trials do not have.
pub(super) fn passings(task: &Task, outcome: &Outcome, recording: &Recording) -> Vec<Passing> {
    let Some(run) = outcome.folder.as_ref().filter(|_| matches!(task, Task::Explore { .. })) else { return Vec::new() };
    let operations = read_history(&RunDir::new(run).history(), u64::MAX).operations;
    let successes = operations.iter().filter(|operation| operation.outcome == history::Outcome::Ok);
    let up = successes.filter_map(|operation| operation.end_time).min().unwrap_or(u64::MAX);
    let mut passings = Vec::from_iter(recording.passings.iter().filter(|passing| passing.time < up).cloned());
    // A restart may make the same calls, but it finds files.
    passings.iter_mut().for_each(|passing| passing.point.context = !passing.point.context);
    passings
}
