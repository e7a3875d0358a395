//! The driver for runs that vary an earlier one.

use crate::{
    series::{Keep, Outcome, Proposal, Series, Strategy},
    simulation::Variation,
    store::RunDir,
};
use std::{fs, io, path::Path};

pub struct Replays {
    pub series: Series,
}

/// A replay that has ended. Its folder is deleted with it.
pub struct Replay {
    pub proposal: Proposal,
    pub outcome: Outcome,
}

impl Replays {
    pub fn new(mut series: Series) -> Replays {
        series.keep = Keep::All;
        series.is_verbose = false;
        Replays { series }
    }

    /// Returns the replays in the order of their ends. None begins after an interruption, or after the budget of the series.
    pub fn run_all(&mut self, proposals: Vec<Proposal>, variation: &Variation) -> Vec<Replay> {
        let mut batch = Batch { proposals: proposals.into_iter(), variation, ended: Vec::new() };
        let Ok(_outcomes) = self.series.run(&mut batch);
        batch.ended
    }

    /// Returns `None` if the replay has not begun, or was interrupted.
    pub fn run(&mut self, proposal: Proposal, variation: &Variation) -> Option<Replay> {
        self.run_all(vec![proposal], variation).pop().filter(|replay| !replay.outcome.is_interrupted())
    }
}

impl Replay {
    /// The folder exists only if the replay has results.
    pub fn run(&self) -> RunDir {
        RunDir::new(self.outcome.folder.clone().unwrap_or_default())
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
}

impl Drop for Replay {
    fn drop(&mut self) {
        let _removed_with_its_parent = self.outcome.folder.take().map(fs::remove_dir_all);
    }
}

struct Batch<'a> {
    proposals: std::vec::IntoIter<Proposal>,
    variation: &'a Variation,
    ended: Vec<Replay>,
}

impl Strategy for Batch<'_> {
    type Error = !;

    fn propose(&mut self) -> Result<Option<Proposal>, !> {
        Ok(self.proposals.next())
    }

    fn variation(&self) -> Variation {
        self.variation.clone()
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), !> {
        self.ended.push(Replay { proposal: proposal.clone(), outcome: outcome.clone() });
        Ok(())
    }
}
