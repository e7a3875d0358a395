//! The share of the budget for findings: to shrink and replay them, and to measure from when they were certain. The rest of
//! the budget always goes to new trials.

use super::{Search, trials::Task};
use std::time::Duration;

/// One finding needs 10 to 30 trials to be shrunk, and this share has that many from a budget of a few minutes on.
pub(super) const SHARE: f64 = 0.35;

impl Search<'_> {
    /// Returns the longest time that a further trial for a finding may take.
    pub(super) fn share_left(&self) -> Duration {
        let of_all_jobs = self.budget.mul_f64(SHARE).saturating_sub(self.refining).mul_f64(self.jobs().max(1.0));
        let running = self.running.values().filter(|trial| trial.task.is_refining());
        let reserved = running.map(|trial| trial.expected.max(trial.start.elapsed())).sum();
        of_all_jobs.saturating_sub(reserved).min(self.left())
    }

    /// Counts the time of a trial against the share. Before the first finding, replays decide the verdict, and are free.
    pub(super) fn spend_share(&mut self, task: &Task, took: Duration) {
        self.refining += match task {
            _ if !task.is_refining() || !self.has_finding() => Duration::ZERO,
            Task::Replay { is_alone: true, .. } => took,
            _ => took.div_f64(self.jobs().max(1.0)),
        };
    }
}
