//! The share of the time for crash points. Trials differ too much in their cost to be counted.

use super::{Search, Space, trials::Task};
use crate::{exit::Failure, series::Proposal};
use std::time::Duration;

/// Until this time, or this part of the budget, new points come before all other trials.
const HEAD_START: Duration = Duration::from_secs(15);
const HEAD_START_PARTS: u32 = 4;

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
    others: Duration,
}

impl Spent {
    pub fn add(&mut self, task: &Task, time: Duration) {
        match task {
            Task::Walk => self.walks += time,
            Task::AtPoint(..) => self.at_points += time,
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
        let Spent { walks, at_points, others } = self.spent_with_running();
        let is_early = self.start.elapsed() < HEAD_START.min(self.budget / HEAD_START_PARTS);
        progress == Progress::NewPoints && is_early
            || walks + at_points <= (walks + at_points + others).mul_f64(progress.share())
    }

    fn spent_with_running(&self) -> Spent {
        let mut spent = self.spent;
        for trial in self.running.values() {
            spent.add(&trial.task, trial.expected.max(trial.start.elapsed()));
        }
        spent
    }
}
