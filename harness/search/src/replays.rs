//! The driver for runs that vary an earlier one. They begin at checkpoints where they can.
//!
//! A checkpoint may miss some state of the real kernel. So a branch may guide the choice of the next replay, but its caller
//! has to [confirm](Replays::confirm) it before the user hears of its result.

use crate::{
    series::{Keep, Outcome, Proposal, Series, Strategy},
    simulation::{Record, Start, Variation},
    store::RunDir,
    test::Branching,
};
use std::{convert::Infallible, fs, io, path::Path, time::Duration};

pub struct Replays {
    pub series: Series,
}

/// A replay that has ended. Its folder is deleted with it.
pub struct Replay {
    pub proposal: Proposal,
    pub outcome: Outcome,
    /// `None` for a real run, and for one without results.
    pub record: Option<Record>,
    /// Only that of a simulation is measured.
    pub cpu: Duration,
    variation: Variation,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Confirmation {
    /// A cold run has the same fingerprint, or the replay is one itself.
    Exact,
    /// The results of all branches so far are void, and all further replays are cold.
    Differs,
    /// The cold run was interrupted, or there was no time for it.
    Unfinished,
}

/// Lets a replay use checkpoints, if it can share its beginning with others. The faults of a test without cues are a part
/// of its start.
pub fn branching(mut proposal: Proposal, variation: &Variation) -> Proposal {
    let save_at = variation.begins_at_ns().or(proposal.test.is_cued().then_some(0));
    proposal.test.branching = save_at.map(|time| Branching { save_at_ns: vec![time] });
    proposal
}

impl Replays {
    pub fn new(mut series: Series) -> Replays {
        series.keep = Keep::All;
        series.is_verbose = false;
        Replays { series }
    }

    /// Returns the replays in the order of their ends. None begins after an interruption, or after the budget of the series.
    pub fn run_all(&mut self, proposals: Vec<Proposal>, variation: &Variation) -> Vec<Replay> {
        let mut batch = Batch { proposals: proposals.into_iter(), variation, cpu: Duration::ZERO, ended: Vec::new() };
        let Ok(_outcomes) = self.series.run(&mut batch);
        batch.ended
    }

    /// Returns `None` if the replay has not begun, or was interrupted.
    pub fn run(&mut self, proposal: Proposal, variation: &Variation) -> Option<Replay> {
        self.run_all(vec![proposal], variation).pop().filter(|replay| !replay.outcome.is_interrupted())
    }

    /// As [`Replays::run`], for the same inputs without checkpoints.
    pub fn repeat_cold(&mut self, replay: &Replay) -> Option<Replay> {
        let mut proposal = replay.proposal.clone();
        proposal.test.branching = None;
        self.run(proposal, &replay.variation)
    }

    /// Replaces a replay that has used checkpoints with its cold run, and tells the user if the two differ.
    pub fn confirm(&mut self, replay: &mut Replay) -> Confirmation {
        if replay.start() == Start::Cold {
            return Confirmation::Exact;
        }
        let Some(cold) = self.repeat_cold(replay) else { return Confirmation::Unfinished };
        let difference = replay.difference(&cold);
        *replay = cold;
        let Some(difference) = difference else { return Confirmation::Exact };
        let reason = format!("a run with checkpoints was not the same as without them: {difference}");
        self.series.host.say(&format!("warning: {reason}. The replays begin again, without checkpoints"));
        self.series.checkpoints.turn_off(&reason);
        Confirmation::Differs
    }
}

impl Replay {
    /// The folder exists only if the replay has results.
    pub fn run(&self) -> RunDir {
        RunDir::new(self.outcome.folder.clone().unwrap_or_default())
    }

    pub fn start(&self) -> Start {
        self.record.as_ref().map_or(Start::Cold, |record| record.start)
    }

    /// Says where this simulation first differs from another one, if it does.
    pub fn difference(&self, other: &Replay) -> Option<String> {
        let (Some(ours), Some(theirs)) = (&self.record, &other.record) else {
            let failed = if self.record.is_none() { self } else { other };
            return Some(format!("one of them has failed: {}", failed.outcome.reason));
        };
        let exits = [self, other].map(|replay| replay.outcome.exit.code());
        let by_verdict = (exits[0] != exits[1]).then(|| format!("their exit codes are {} and {}", exits[0], exits[1]));
        ours.first_difference(theirs, other.outcome.results.as_ref().map(|results| results.epoch)).or(by_verdict)
    }

    /// Moves the folder to a place where it stays.
    ///
    /// # Errors
    /// If it cannot be renamed.
    pub fn keep_as(mut self, path: &Path) -> io::Result<RunDir> {
        fs::rename(self.run().path(), path)?;
        self.outcome.folder = None;
        Ok(RunDir::new(path))
    }

    /// The replay can still be confirmed afterwards.
    pub fn delete_folder(&mut self) {
        let _removed_with_its_parent = self.outcome.folder.take().map(fs::remove_dir_all);
    }
}

impl Drop for Replay {
    fn drop(&mut self) {
        self.delete_folder();
    }
}

struct Batch<'a> {
    proposals: std::vec::IntoIter<Proposal>,
    variation: &'a Variation,
    /// That of the next outcome.
    cpu: Duration,
    ended: Vec<Replay>,
}

impl Strategy for Batch<'_> {
    type Error = Infallible;

    fn propose(&mut self) -> Result<Option<Proposal>, Infallible> {
        Ok(self.proposals.next())
    }

    fn variation(&self) -> Variation {
        self.variation.clone()
    }

    fn observe_cpu(&mut self, _proposal: &Proposal, cpu: Duration) {
        self.cpu = cpu;
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Infallible> {
        self.ended.push(Replay {
            proposal: proposal.clone(),
            outcome: outcome.clone(),
            record: outcome.folder.as_ref().and_then(|folder| Record::read(&RunDir::new(folder)).ok()),
            cpu: std::mem::take(&mut self.cpu),
            variation: self.variation.clone(),
        });
        Ok(())
    }
}
