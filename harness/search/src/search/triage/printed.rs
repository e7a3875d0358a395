//! The reports of crashes that are no violations, such as the uncaught exception of a thread. `test` warns of them, and
//! so does a search.

use crate::{
    exit::Failure,
    search::{State, triage::saved},
    verdict::{Evidence, GapKind, Identity, Topic},
};
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};
use whitewater_model::{labels::NodeLabels, mask::masked, store::RunDir};

/// The number of different reports that keep a run.
pub const PRINTED_MAX: usize = 10;
/// The parts of a message such as `panic: cannot save the term: disk full` that tell its crash from others.
const CLAUSES_COMPARED: usize = 2;

/// Returns the folder of the report at this position.
pub fn printed_folder(search: &Path, position: usize) -> PathBuf {
    search.join("warnings").join((position + 1).to_string())
}

/// Returns whether two reports are one crash. One function may be called from many, and may add any error to its message.
fn is_same_report(known: &Identity, other: &Identity) -> bool {
    let has_same_start = match (known, other) {
        (Identity::Crash { message, frames, .. }, Identity::Crash { message: said, frames: found, .. }) => {
            let start = |message: &str| Vec::from_iter(message.split(": ").take(CLAUSES_COMPARED).map(str::to_owned));
            !frames.is_empty() && frames.first() == found.first() && start(message) == start(said)
        }
        _ => false,
    };
    has_same_start || known.covers(other) || known.has_same_message(other)
}

impl State {
    fn position_of_report(&self, identity: &Identity) -> Option<usize> {
        self.printed_identities.iter().position(|known| known.as_ref().is_some_and(|it| is_same_report(it, identity)))
    }

    /// Returns whether the report at this position is that of a finding's crash.
    #[doc(hidden)]
    pub fn is_report_of_finding(&self, position: usize) -> bool {
        let Some(Some(report)) = self.printed_identities.get(position) else { return false };
        let mut cases = self.findings.iter().flat_map(|finding| &finding.cases);
        cases.any(|case| case.observed.identity.has_same_message(report))
    }

    /// Notes the reports of a trial. A server sends that of an internal error to its client.
    pub(in crate::search) fn note_reports(
        &mut self,
        evidence: &Evidence,
        run: &Path,
        search: &Path,
    ) -> Result<(), Failure> {
        let mut reports = Vec::from_iter(evidence.printed.iter().map(|it| (it.identity.clone(), &it.sentence)));
        for gap in evidence.gaps.iter().filter(|gap| gap.kind == GapKind::Skipped { topic: Topic::InternalError }) {
            reports.push((Identity::ForbiddenLine { line: masked(&gap.sentence) }, &gap.sentence));
        }
        let mut counted = BTreeSet::new();
        for (identity, sentence) in &reports {
            if counted.insert(self.position_of_report(identity).unwrap_or(self.printed.len())) {
                self.note_printed((identity, sentence), 1, run, search)?;
            }
        }
        Ok(())
    }

    /// Counts the trials of a report, and keeps its run if it is new.
    pub(in crate::search) fn note_printed(
        &mut self,
        (identity, sentence): (&Identity, &str),
        trials: u64,
        run: &Path,
        search: &Path,
    ) -> Result<(), Failure> {
        if let Some(position) = self.position_of_report(identity) {
            self.printed_counts.set(position, self.printed_counts.of(position) + trials);
        } else if self.printed.len() < PRINTED_MAX {
            let sentence = NodeLabels::read(&RunDir::new(run)).apply(sentence);
            saved::keep_run(run, &printed_folder(search, self.printed.len()))?;
            self.printed_counts.set(self.printed.len(), trials);
            self.printed.push(sentence);
            self.printed_identities.push(Some(identity.clone()));
        }
        Ok(())
    }
}
