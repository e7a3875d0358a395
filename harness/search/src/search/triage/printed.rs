//! The reports of crashes that are no violations, such as the uncaught exception of a thread. `test` warns of them, and
//! so does a search.

use crate::{
    exit::Failure,
    search::{State, triage::saved},
    verdict::{Evidence, GapKind, Identity, Topic},
};
use std::path::{Path, PathBuf};
use whitewater_model::{labels::NodeLabels, mask::masked, store::RunDir};

/// The number of different reports that keep a run.
pub const PRINTED_MAX: usize = 10;

/// Returns the folder of the report at this position.
pub fn printed_folder(search: &Path, position: usize) -> PathBuf {
    search.join("warnings").join((position + 1).to_string())
}

impl State {
    pub(in crate::search) fn is_new_report(&self, identity: &Identity) -> bool {
        let is_known = self.printed_identities.iter().flatten().any(|known| known.covers(identity));
        self.printed.len() < PRINTED_MAX && !is_known
    }

    /// Notes the reports of a trial. A server sends that of an internal error to its client.
    pub(in crate::search) fn note_reports(
        &mut self,
        evidence: &Evidence,
        run: &Path,
        search: &Path,
    ) -> Result<(), Failure> {
        for report in &evidence.printed {
            self.note_printed(&report.identity, &report.sentence, run, search)?;
        }
        for gap in evidence.gaps.iter().filter(|gap| gap.kind == GapKind::Skipped { topic: Topic::InternalError }) {
            self.note_printed(&Identity::ForbiddenLine { line: masked(&gap.sentence) }, &gap.sentence, run, search)?;
        }
        Ok(())
    }

    /// Keeps the run of a report if that is new.
    pub(in crate::search) fn note_printed(
        &mut self,
        identity: &Identity,
        sentence: &str,
        run: &Path,
        search: &Path,
    ) -> Result<(), Failure> {
        if self.is_new_report(identity) {
            let sentence = NodeLabels::read(&RunDir::new(run)).apply(sentence);
            saved::keep_run(run, &printed_folder(search, self.printed.len()))?;
            self.printed.push(sentence);
            self.printed_identities.push(Some(identity.clone()));
        }
        Ok(())
    }
}
