//! The shares of the time for crash points and for scenarios. Trials differ too much in their cost to be counted.

use super::{Search, Space, trials::Task};
use crate::{exit::Failure, series::Proposal};
use std::time::Duration;

/// Until this time, or this part of the budget, new points come before all other trials.
const HEAD_START: Duration = Duration::from_secs(15);
const HEAD_START_PARTS: u32 = 4;
/// Slow trials prolong that time until there were so many, but to no more than this part of the budget.
const HEAD_START_TRIALS: u64 = 6;
const SLOW_HEAD_START_PARTS: u32 = 2;

/// The shares of scenarios in their first trials and later, and the greatest share that they have together with points.
const SCENARIOS_FIRST: f64 = 0.3;
const SCENARIOS_LATER: f64 = 0.1;
const BOTH_MAX: f64 = 0.75;

/// The sort of tries that come next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    NewPoints,
    NewWays,
    Repeating,
}

impl Progress {
    fn share(self) -> f64 {
        match self {
            Progress::NewPoints => 0.75,
            Progress::NewWays => 0.5,
            Progress::Repeating => 0.25,
        }
    }
}

/// The time of the drawn trials.
#[derive(Clone, Copy, Default)]
pub(super) struct Spent {
    walks: Duration,
    at_points: Duration,
    scenarios: Duration,
    others: Duration,
}

impl Spent {
    fn total(self) -> Duration {
        self.walks + self.at_points + self.scenarios + self.others
    }

    pub fn add(&mut self, task: &Task, time: Duration) {
        match task {
            Task::Walk => self.walks += time,
            Task::AtPoint(..) => self.at_points += time,
            Task::Scenario { .. } => self.scenarios += time,
            Task::Race => {}
            _ if task.is_drawn() => self.others += time,
            _ => {}
        }
    }
}

impl Search<'_> {
    /// Draws a walk or a trial at a point, if it is the turn of one. Only one walk runs at a time, and a single job gives
    /// half of its share to them.
    pub(super) fn draw_for_points(&self, space: &Space, seed: u64) -> Result<Option<(Proposal, Task)>, Failure> {
        if let first_start @ Some(_) = self.draw_first_start(space, seed)? {
            return Ok(first_start);
        }
        let (walk, at_point) = (self.draw_walk(space, seed)?, self.draw_at_point(space, seed));
        let Spent { walks, at_points, .. } = self.spent_with_running();
        Ok(if walks <= at_points || self.jobs_max() > 1 { walk.or(at_point) } else { at_point.or(walk) })
    }

    pub(super) fn has_time_for_points(&self, progress: Progress) -> bool {
        let spent = self.spent_with_running();
        let points = spent.walks + spent.at_points;
        progress == Progress::NewPoints && self.is_early()
            || points <= spent.total().mul_f64(progress.share())
                && points + spent.scenarios <= spent.total().mul_f64(BOTH_MAX)
    }

    pub(super) fn has_time_for_scenarios(&self, are_new: bool) -> bool {
        let spent = self.spent_with_running();
        let share = if are_new { SCENARIOS_FIRST } else { SCENARIOS_LATER };
        !self.is_early() && spent.scenarios < spent.total().mul_f64(share)
    }

    pub(super) fn is_early(&self) -> bool {
        let elapsed = self.start.elapsed();
        elapsed < HEAD_START.min(self.budget / HEAD_START_PARTS)
            || self.drawn < HEAD_START_TRIALS && elapsed < self.budget / SLOW_HEAD_START_PARTS
    }

    fn spent_with_running(&self) -> Spent {
        let mut spent = self.spent;
        for trial in self.running.values() {
            spent.add(&trial.task, trial.expected.max(trial.start.elapsed()));
        }
        spent
    }
}
