//! Triage: the way from a failed trial to a finding. Within its share of the time, it comes before the sources.
//!
//! 1. A proved violation is saved at once. A missed limit may be chance, so it has to come back in replays, unless the
//!    trial had a load that the system need not bear; such a trial is undecided.
//! 2. Subsets of the faults are tried, within a share of the budget. The nemeses that remain are part of the finding's
//!    [`Signature`]. Consequences are no findings: wrong answers after a broken rule in a trace, or an outage after a crash.
//! 3. The saved test is a short run, which is repeated the more often the rarer the finding is. `rehearsal` measures that.
//! 4. If the trial had features, those that the finding does not need are removed.
//! 5. Later trials leave out the nemeses of known findings more and more often, so that these hide no others.
//! 6. At the end, the findings of one bug become one. `state::bugs` has the rules.

mod accepted;
mod controls;
mod draft;
mod failed_states;
mod features;
mod findings;
mod limits;
mod longer;
mod observed;
#[allow(clippy::disallowed_methods)]
pub(super) mod parts;
mod printed;
#[allow(clippy::disallowed_methods)]
pub(super) mod rehearsal;
#[allow(clippy::disallowed_methods)]
pub(super) mod saved;
mod signature;
mod suspects;

pub use accepted::Accepted;
pub(super) use accepted::UnusedEntry;
pub(super) use controls::Control;
pub(super) use failed_states::FailedState;
#[cfg(test)]
pub(super) use findings::ACCEPTED_MAX;
pub use findings::MESSAGES_MAX;
pub(super) use findings::{SourcedRun, thin_out};
pub(super) use longer::late_service;
pub use observed::Observed;
pub use printed::{PRINTED_MAX, printed_folder};
pub use signature::{Signature, cause};

use super::{
    Search,
    budget::{EARLY_TRIAGE_SHARE, TRIAGE_SHARE},
    strategy::Running,
    task::Task,
};
use crate::{exit::Failure, series::Proposal};
use findings::Shrinking;
use limits::{Replay, Replays};
use std::{collections::BTreeMap, time::Duration};

/// The work that triage has begun.
#[derive(Default)]
pub(super) struct Triage {
    /// Those that still need their replay.
    pub suspects: Vec<super::state::Suspect>,
    /// The findings by their numbers.
    pub shrinking: BTreeMap<u32, Shrinking>,
    pub drafts: draft::Drafts,
    /// The unconfirmed limits by their numbers.
    replays: BTreeMap<u32, Replays>,
    failed_states: Vec<FailedState>,
    /// The trials that ended during an outage, each with a longer load and with its source.
    longer: Vec<(Proposal, String)>,
    /// The controls that have begun, or did not fit into the budget.
    tried_controls: Vec<Control>,
}

impl Search<'_> {
    /// Returns the next trial that shrinks, confirms or controls. These get half of the jobs.
    pub(super) fn next_refinement(&mut self) -> Result<Option<(Proposal, Task)>, Failure> {
        let refining = self.running.values().filter(|trial| trial.task.is_refining()).count();
        if refining > 0 && 2.0 * refining as f64 >= self.used_jobs() || self.awaits_simulations() {
            return Ok(None);
        }
        let replay = self.next_replay();
        if replay.as_ref().is_none_or(|replay| !replay.is_alone) {
            if let Some((mut trial, control)) = self.next_control()? {
                trial.test.seed = self.next_seed();
                return Ok(Some((trial, Task::Control(Box::new(control)))));
            }
            if let Some((number, trial)) = self.next_features() {
                return Ok(Some((trial, Task::Features(number))));
            }
            if let Some((number, attempt, trial)) = self.next_attempt() {
                return Ok(Some((trial, Task::Attempt(number, attempt))));
            }
        }
        Ok(replay.map(|Replay { number, trial, is_alone }| {
            self.begin_replay(number);
            (trial, Task::Replay { number, is_alone })
        }))
    }

    /// Returns whether a trial needs the machine for itself, so that no other one may begin now.
    pub(super) fn awaits_quiet(&self) -> bool {
        self.running
            .values()
            .any(|trial| trial.needs_machine || matches!(trial.task, Task::Replay { is_alone: true, .. }))
            || !self.running.is_empty() && self.next_replay().is_some_and(|replay| replay.is_alone)
    }

    fn triage_share(&self) -> f64 {
        if self.state.has_untried() { EARLY_TRIAGE_SHARE } else { TRIAGE_SHARE }
    }

    /// Returns whether the sources come first. Without a finding, the verdict depends on triage.
    pub(super) fn must_triage_wait(&self) -> bool {
        self.state.has_open_finding() && self.state.has_untried() && self.budget.is_triage_ahead(EARLY_TRIAGE_SHARE)
    }

    /// Returns the longest time that a further trial for a finding may take.
    pub(super) fn share_left(&self) -> Duration {
        let of_all_jobs = self.budget.left_for_triage(self.triage_share()).mul_f64(self.used_jobs());
        let running = self.running.values().filter(|trial| trial.task.is_refining());
        let reserved = running.map(|trial| trial.expected.max(trial.start.elapsed())).sum();
        of_all_jobs.saturating_sub(reserved).min(self.budget.left())
    }

    /// Counts the time of a trial against the share. Before the first finding, replays decide the verdict, and are free.
    pub(super) fn spend_share(&mut self, trial: &Running, took: Duration) {
        self.budget.triage += match trial.task {
            _ if !trial.task.is_refining() || !self.state.has_open_finding() => Duration::ZERO,
            Task::Replay { is_alone: true, .. } => took,
            _ => took.div_f64(self.used_jobs()),
        };
    }
}
