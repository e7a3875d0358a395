//! The reports of crashes that are no violations, such as the uncaught exception of a thread. `test` warns of them, and
//! so does a search.

use crate::search::{State, triage::saved};
use crate::{
    checker::Results,
    exit::Failure,
    store::{RunDir, read_json},
    verdict::{Evidence, Printed},
};
use std::path::{Path, PathBuf};

/// The number of different reports that keep a run.
pub const PRINTED_MAX: usize = 10;

/// Returns the folder of the report at this position.
pub fn printed_folder(search: &Path, position: usize) -> PathBuf {
    search.join("warnings").join((position + 1).to_string())
}

impl State {
    /// Returns the report at this position, as its run has it.
    pub(in crate::search) fn printed_at(&self, position: usize, search: &Path) -> Option<Printed> {
        let run = RunDir::new(printed_folder(search, position).join(saved::RUN));
        let evidence = Evidence::read(&run, &read_json::<Results>(&run.results()).ok()?);
        evidence.printed.into_iter().find(|it| it.sentence == self.printed[position])
    }

    /// Keeps the run of a report if that is new.
    pub(in crate::search) fn note_printed(
        &mut self,
        report: &Printed,
        run: &Path,
        search: &Path,
    ) -> Result<(), Failure> {
        let mut known = (0..self.printed.len()).filter_map(|position| self.printed_at(position, search));
        if self.printed.len() < PRINTED_MAX && !known.any(|known| known.identity.covers(&report.identity)) {
            saved::keep_run(run, &printed_folder(search, self.printed.len()))?;
            self.printed.push(report.sentence.clone());
        }
        Ok(())
    }
}
