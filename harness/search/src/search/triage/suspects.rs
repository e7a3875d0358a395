//! Repeats the failed trials that the search of an earlier version has left unconfirmed.

use super::saved;
use crate::{
    checker::Results,
    exit::{Exit, Failure},
    search::{Search, task::Task},
    series::{Outcome, Proposal},
    store::{RunDir, read_json},
};
use std::fs;

impl Search<'_> {
    pub(in crate::search) fn next_suspect(&mut self) -> Result<Option<(Proposal, Task)>, Failure> {
        let Some(suspect) = self.triage.suspects.pop() else { return Ok(None) };
        let (test, round) = self.recorded(&suspect.folder(&self.folder))?;
        let task = Task::Suspect { id: suspect.id, is_bearable: suspect.is_bearable };
        Ok(Some((Proposal::new("trial", (test, round.faults)), task)))
    }

    /// Drops a suspect if its replay has ended in the same way, because the search has then counted its failure.
    pub(in crate::search) fn end_suspect(&mut self, id: u64, outcome: &Outcome) -> Result<(), Failure> {
        let suspects = &mut self.state.branching.suspects;
        let Some(position) = suspects.iter().position(|it| it.id == id).filter(|_| !outcome.is_interrupted()) else {
            return Ok(());
        };
        let folder = suspects[position].folder(&self.folder);
        let stored: Results = read_json(&RunDir::new(folder.join(saved::RUN)).results()).map_err(Failure::trouble)?;
        if Exit::of(&stored) != outcome.exit {
            suspects[position].is_replayed = true;
            return self.save();
        }
        suspects.remove(position);
        self.save()?;
        fs::remove_dir_all(folder).map_err(Failure::trouble)
    }
}
