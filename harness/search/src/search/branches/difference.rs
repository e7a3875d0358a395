//! The consequences of a branch whose cold replay has another fingerprint. All further trials start cold. A second cold replay
//! shows whether the system repeats at all. Unless that one differs too, the branches so far do not count as tested.

use super::whole_record;
use crate::{
    exit::Failure,
    search::{
        Search,
        scheduler::Scheduler,
        state::{Cause, Difference},
        task::Task,
    },
    series::{Outcome, Proposal},
    simulation::Record,
};
use std::mem;

impl Search<'_> {
    fn cause(&self) -> Option<Cause> {
        self.state.branching.difference.as_ref().map(|difference| difference.cause)
    }

    pub(super) fn note_difference(&mut self, sentence: String, trial: &Proposal, cold: Record) -> Result<(), Failure> {
        if self.cause().is_some() {
            return Ok(());
        }
        self.say("a branch differs from its cold replay, so all further trials start cold");
        if let Some(pool) = &self.branches.pool {
            pool.turn_off("a branch had differed from its cold replay");
        }
        self.state.branching.difference = Some(Difference { sentence, cause: Cause::Unknown });
        let task = Task::Repeat { is_bearable: false, first: Some(Box::new(cold)) };
        self.branches.second_replay = Some((trial.clone(), task));
        self.save()
    }

    pub(in crate::search) fn end_second_replay(&mut self, first: &Record, outcome: &Outcome) -> Result<(), Failure> {
        if let Some((difference, second)) = self.state.branching.difference.as_mut().zip(whole_record(outcome)) {
            difference.cause = if second.repeats(first, None).is_ok() { Cause::Checkpoint } else { Cause::System };
        }
        self.drop_refuted();
        self.discard_doubtful();
        if let Some(remark) = self.state.branching.difference_remark() {
            self.say(&remark);
        }
        self.save_all()
    }

    /// A cold replay refutes a failure only if the system repeats.
    pub(super) fn drop_refuted(&mut self) {
        if self.cause() == Some(Cause::Checkpoint) {
            self.drop_suspects(|suspect| suspect.is_replayed);
        }
    }

    pub(super) fn discard_doubtful(&mut self) {
        if self.cause().is_none_or(|cause| cause == Cause::System) {
            return;
        }
        if mem::take(&mut self.branches.has_trusted) || self.state.branching.has_doubtful_branches() {
            self.state.discard_branches();
            self.list_choices();
            self.forget_functions();
            self.checkpoint.schedulers.values_mut().for_each(Scheduler::reset);
            self.calibration.is_first_trial_due = true;
        }
    }
}
