//! Stores the failed branches until cold replays have decided on them, if need be in a resumed search.

use super::{ColdReplay, HeldBranch};
use crate::{
    checker::Results,
    exit::{Exit, Failure},
    search::{Search, state::Suspect, task::Task, triage::saved},
    series::Proposal,
    simulation::Record,
    store::{RunDir, read_json},
};
use std::{fs, path::Path};

impl Search<'_> {
    /// Keeps the run of a failed branch, and returns its ID.
    pub(super) fn keep_suspect(&mut self, summary: &str, task: &Task, run: &Path) -> Result<u64, Failure> {
        // The seeds of slices differ, so their suspects can be merged.
        let mut id = self.next_seed();
        while self.state.branching.suspects.iter().any(|suspect| suspect.id == id) {
            id = id.wrapping_add(1);
        }
        let suspect = Suspect {
            id,
            summary: summary.to_owned(),
            number: task.number(),
            is_bearable: task.is_bearable(),
            is_replayed: false,
        };
        saved::keep_run(run, &suspect.folder(&self.folder))?;
        self.state.branching.suspects.push(suspect);
        self.save_all()?;
        self.say("a trial with checkpoints has failed, and a cold replay has to confirm that");
        Ok(id)
    }

    pub(super) fn note_replayed(&mut self, id: u64) {
        for suspect in &mut self.state.branching.suspects {
            suspect.is_replayed |= suspect.id == id;
        }
        self.drop_refuted();
    }

    /// Their folders stay until [`Search::delete_dropped`], because a killed search has to find those of its stored suspects.
    pub(super) fn drop_suspects(&mut self, is_dropped: impl Fn(&Suspect) -> bool) {
        let dropped = self.state.branching.suspects.extract_if(.., |suspect| is_dropped(suspect));
        self.branches.dropped.extend(dropped.map(|suspect| suspect.folder(&self.folder)));
    }

    pub(in crate::search) fn delete_dropped(&mut self) -> Result<(), Failure> {
        while let Some(folder) = self.branches.dropped.pop() {
            self.save()?;
            let _absent = fs::remove_dir_all(&folder);
            let _not_empty = folder.parent().map(fs::remove_dir);
        }
        Ok(())
    }

    /// Goes on with the suspects and the difference that an earlier search has left.
    pub(in crate::search) fn resume_branches(&mut self) {
        let waiting = self.state.branching.suspects.iter().filter(|suspect| !suspect.is_replayed);
        self.branches.resumed = waiting.cloned().collect();
        self.discard_doubtful();
    }

    pub(super) fn next_resumed(&mut self) -> Result<Option<ColdReplay>, Failure> {
        let Some(suspect) = self.branches.resumed.pop() else { return Ok(None) };
        let folder = suspect.folder(&self.folder);
        let (test, round) = self.recorded(&folder)?;
        let scheduler = self.checkpoint.schedulers.get_mut(&self.variants.of(&test.variant).id);
        let is_open = suspect.number.zip(scheduler).is_some_and(|(number, scheduler)| scheduler.claim(number));
        let task = match suspect.number {
            Some(number) if is_open => Task::Explore { number, is_bearable: suspect.is_bearable },
            _ => Task::Repeat { is_bearable: suspect.is_bearable, first: None },
        };
        let run = RunDir::new(folder.join(saved::RUN));
        let results: Results = read_json(&run.results()).map_err(Failure::trouble)?;
        let record = Record::read(&run).ok().filter(|it| it.fingerprint.is_some() && !results.obstacles.interrupted);
        let branch = HeldBranch {
            record,
            exit: Exit::of(&results),
            suspect: Some(suspect.id),
            is_sample: false,
            is_counted: false,
        };
        let mut trial = Proposal::new("trial", (test, round.faults));
        self.state.count_start(&trial.test);
        self.prepare(&mut trial);
        Ok(Some(ColdReplay { trial, task, branch }))
    }
}
