//! Checks the trials that have used checkpoints, the *branches*, against cold runs.
//!
//! A checkpoint may miss some state, and so cause or hide a failure. A branch with `news` is therefore held back, and so is a
//! sample of the others. The same trial runs from a cold start, and only that run is judged, counted and kept. So these checks
//! do not change the sequence of trials, unless they show a `difference`. Meanwhile, a failure is stored as one of the
//! `suspects`, so that it outlasts the search.

mod difference;
mod news;
mod suspects;

use super::{
    Search,
    cost::Cost,
    starts::CHECKPOINT_COST,
    state::{End, Suspect, Undecided},
    task::Task,
    worlds::record,
};
use crate::{
    exit::{Exit, Failure},
    history::Effect,
    series::{Outcome, Proposal},
    simulation::{Checkpoints, Record, Start},
    test::{Branching, RunSpec},
};
use news::News;
use std::{collections::VecDeque, fs, path::PathBuf, time::Duration};

/// After the first ones, the samples cost one of so many parts of the CPU time of the branches.
const SAMPLE_PARTS: u32 = 33;
/// Trials stop sharing starts if the refused checkpoints outnumber the branches by so many.
const REFUSALS_MAX: u64 = 3;

#[derive(Default)]
pub(super) struct Branches {
    /// `None` if the user has turned checkpoints off.
    pub pool: Option<Checkpoints>,
    /// Whether the search has chosen simulations only because they can share their starts.
    pub are_needed: bool,
    waiting: VecDeque<ColdReplay>,
    /// The last trial with checkpoints, as long as none was replayed. It is the sample of a search that ends without one.
    unchecked: Option<ColdReplay>,
    /// The suspects that an earlier search has left.
    resumed: Vec<Suspect>,
    /// The folders of the suspects that are decided.
    dropped: Vec<PathBuf>,
    /// The second cold replay after a difference.
    pub second_replay: Option<(Proposal, Task)>,
    /// The folder of the last cold replay that had the fingerprint of its branch.
    pub confirmed_run: Option<PathBuf>,
    /// Whether a branch from the start was replayed, and one from a later checkpoint.
    has_sampled_start: bool,
    has_sampled_later: bool,
    sample_cost: Duration,
    branch_cost: Duration,
    /// The trials that have restored a checkpoint, and those that could not save or restore one.
    restored: u64,
    refused: u64,
    /// Whether a branch counts that was not replayed.
    has_trusted: bool,
}

pub(super) struct ColdReplay {
    pub trial: Proposal,
    pub task: Task,
    pub branch: HeldBranch,
}

/// The facts of a branch with which its cold replay is compared.
pub(super) struct HeldBranch {
    /// `None` if it did not run to its end.
    record: Option<Record>,
    exit: Exit,
    suspect: Option<u64>,
    pub is_sample: bool,
    /// Whether the branch was not held back, so that an equal replay adds nothing.
    pub is_counted: bool,
}

/// Returns the record of a simulation that has run to its end.
fn whole_record(outcome: &Outcome) -> Option<Record> {
    record(outcome).filter(|record| record.fingerprint.is_some() && !outcome.is_interrupted())
}

/// Returns how a trial has begun. One that has left no record may have failed because of a checkpoint.
pub(super) fn start_of(test: &RunSpec, outcome: &Outcome) -> Start {
    if test.branching.is_none() {
        return Start::Cold;
    }
    record(outcome).filter(|record| record.fingerprint.is_some()).map_or(Start::Saving, |record| record.start)
}

impl Search<'_> {
    pub(super) fn may_branch(&self) -> bool {
        self.branches.pool.is_some() && self.state.branching.difference.is_none()
    }

    /// With a number of trials, the sequence must not depend on whether checkpoints work.
    pub(super) fn shares_starts(&self) -> bool {
        let Branches { restored, refused, .. } = self.branches;
        self.budget.counts_trials() || self.may_branch() && refused < restored + REFUSALS_MAX
    }

    /// Lets a trial of triage go on from the start of the trial that it repeats, if that saves more CPU time than `risk`.
    pub(super) fn reuse_start(&self, test: &mut RunSpec, risk: Duration) {
        let pays = self.checkpoint.costs.start().cpu >= CHECKPOINT_COST.max(risk) && !test.faults_at_start;
        let is_possible = test.is_cued() && self.may_branch() && self.shares_starts();
        test.branching = (pays && is_possible).then(|| Branching { save_at_ns: vec![0] });
    }

    /// Counts the way in which a simulation has begun.
    pub(super) fn count_branching(&mut self, task: &Task, test: &RunSpec, outcome: &Outcome) {
        if !test.deterministic {
            return;
        }
        let refusal = record(outcome).and_then(|record| record.no_checkpoint);
        let reason = match (start_of(test, outcome), &refusal) {
            (Start::Branch { from_ns, .. }, _) => {
                self.branches.restored += 1;
                self.state.branching.branched += 1;
                self.state.branching.branched_later += u64::from(from_ns > 0);
                return;
            }
            (_, Some(refusal)) => {
                self.branches.refused += 1;
                self.state.branching.refusal.get_or_insert_with(|| refusal.clone());
                if self.branches.are_needed && !self.shares_starts() {
                    self.state
                        .real_because
                        .get_or_insert(format!("simulations start too slowly without checkpoints, and {refusal}"));
                }
                refusal.as_str()
            }
            _ if test.branching.is_some() => "no checkpoint of the start was available",
            _ if self.branches.pool.is_none() => "checkpoints were turned off",
            _ if !self.may_branch() => "a branch had differed from its cold replay",
            _ if !self.shares_starts() => "earlier checkpoints had failed",
            _ if !task.may_branch() => "measurements and confirmations start cold",
            _ => "a checkpoint would have saved little time",
        };
        self.state.branching.add_cold(reason, 1);
    }

    /// Holds a branch back if it needs a cold replay. Otherwise, it returns the task, and the trial ends as usual.
    pub(super) fn hold_back(
        &mut self,
        task: Task,
        proposal: &Proposal,
        outcome: &Outcome,
        cost: Cost,
    ) -> Result<Option<Task>, Failure> {
        let start = start_of(&proposal.test, outcome);
        if start == Start::Cold {
            return Ok(Some(task));
        }
        self.branches.branch_cost += cost.cpu;
        let news = self.news(&task, proposal, outcome);
        let branch = HeldBranch {
            record: whole_record(outcome),
            exit: outcome.exit,
            suspect: None,
            is_sample: news.is_none(),
            is_counted: false,
        };
        let mut trial = proposal.clone();
        trial.test.branching = None;
        // After a difference, the branches that were still running do not count either.
        if news.is_none() && self.may_branch() && (outcome.is_interrupted() || !self.takes_sample(start, cost)) {
            if self.state.branching.confirmed == 0 && branch.record.is_some() {
                let task = Task::Repeat { is_bearable: task.is_bearable(), first: None };
                self.branches.unchecked =
                    Some(ColdReplay { trial, task, branch: HeldBranch { is_counted: true, ..branch } });
            }
            return Ok(Some(task));
        }
        if let Start::Branch { from_ns, .. } = start {
            self.branches.has_sampled_start = true;
            self.branches.has_sampled_later |= from_ns > 0;
        }
        self.state.branching.replaced_cpu_s += cost.cpu.as_secs_f64();
        let suspect = match (&news, &outcome.folder) {
            (Some(News::Failure(summary)), Some(run)) => Some(self.keep_suspect(summary, &task, run)?),
            _ => None,
        };
        let _absent = fs::remove_dir_all(&proposal.test.out);
        self.branches.waiting.push_back(ColdReplay { trial, task, branch: HeldBranch { suspect, ..branch } });
        Ok(None)
    }

    /// Returns whether a branch with this cost is a sample, and counts it if so.
    fn takes_sample(&mut self, start: Start, cost: Cost) -> bool {
        let Start::Branch { from_ns, .. } = start else { return false };
        let cold = cost.plus(self.checkpoint.costs.start());
        let has_time = !self.is_ended() && cold.wall <= self.budget.left();
        let branches = &mut self.branches;
        let is_first = !branches.has_sampled_start || from_ns > 0 && !branches.has_sampled_later;
        let is_due = has_time && (is_first || (branches.sample_cost + cold.cpu) * SAMPLE_PARTS <= branches.branch_cost);
        if is_due {
            branches.sample_cost += cold.cpu;
        }
        is_due
    }

    /// Counts a trial that was not held back.
    pub(super) fn count_trusted(&mut self, start: Start, outcome: &Outcome, end: &End) {
        if start != Start::Cold {
            self.branches.has_trusted = true;
            self.state.branching.trusted += u64::from(*end == End::Clean);
        }
        if let Start::Branch { from_ns, .. } = start {
            let faults = outcome.results.iter().flat_map(|results| &results.faults);
            let starts = faults.filter(|fault| fault.evidence.effect == Effect::Installed).filter_map(|it| it.started);
            self.state.branching.inherited_faults += starts.filter(|time| *time < from_ns).count() as u64;
        }
    }

    /// The verdict needs these runs, so they come first, and may outlast the budget.
    pub(super) fn next_cold_replay(&mut self) -> Result<Option<ColdReplay>, Failure> {
        if self.is_ended() {
            return Ok(None);
        }
        match self.branches.waiting.pop_front() {
            None if self.state.profile.is_some() => self.next_resumed(),
            held => Ok(held),
        }
    }

    /// Returns a sample if the search has no more trials, and has compared no branch yet.
    pub(super) fn last_sample(&mut self) -> Option<ColdReplay> {
        let is_due = self.running.is_empty() && !self.is_ended() && self.state.branching.is_unchecked();
        self.branches.unchecked.take_if(|_| is_due)
    }

    /// Compares a cold replay with its branch.
    pub(super) fn end_cold_replay(
        &mut self,
        branch: HeldBranch,
        trial: &Proposal,
        outcome: &Outcome,
    ) -> Result<(), Failure> {
        let cold = whole_record(outcome);
        let mut is_settled = outcome.exit == branch.exit && (cold.is_some() || outcome.exit != Exit::Interrupted);
        let has_ended = cold.is_some();
        if let Some((branched, cold)) = branch.record.zip(cold) {
            if let Some(sentence) = branched.first_difference(&cold, None) {
                self.note_difference(sentence, trial, cold)?;
            } else {
                self.state.branching.confirmed += 1;
                self.branches.confirmed_run.clone_from(&outcome.folder);
                is_settled = true;
            }
        }
        // A failure of Whitewater that needs a checkpoint says nothing on the system.
        is_settled |= has_ended && branch.exit == Exit::Trouble;
        match branch.suspect {
            Some(id) if is_settled => self.drop_suspects(|suspect| suspect.id == id),
            Some(id) if has_ended => self.note_replayed(id),
            _ => {}
        }
        Ok(())
    }

    /// Counts the branches whose cold replays the end of the search has prevented.
    pub(super) fn end_branches(&mut self) {
        for _ in self.branches.waiting.drain(..) {
            self.state.account.add(Undecided::Interrupted, 1, "the search ended before the cold replay of a branch");
        }
        self.discard_doubtful();
    }
}
