//! An entry that accepts a symptom under some nemeses must not hide a bug that needs none of them. So the trial of such a
//! symptom is replayed once without these nemeses. What this *control* shows counts as in any other trial.

use crate::search::{Observed, Search, State, triage::saved};
use crate::{exit::Failure, series::Proposal, shrink::cut::without};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Control {
    /// The symptom, with the nemeses of its finding.
    observed: Observed,
    without: BTreeSet<String>,
}

impl Control {
    /// Returns whether the system has to bear its load. Only then can the limit that it looks for be a finding.
    pub fn is_bearable(&self) -> bool {
        !self.observed.symptom.is_safety() && !self.observed.symptom.is_of_recovery()
    }

    /// Returns whether it makes the other one needless.
    fn covers(&self, other: &Control) -> bool {
        self.observed.is_like(&other.observed)
            && self.without.is_superset(&other.without)
            && self.observed.signature.nemeses.is_superset(&other.observed.signature.nemeses)
    }
}

impl State {
    /// Returns the controls that accepted findings still lack, each with its finding and the position of its case.
    pub(in crate::search) fn due_controls(&self) -> impl Iterator<Item = (usize, usize, Control)> {
        let accepted = self.findings.iter().enumerate().filter(|(_, finding)| finding.is_accepted);
        let all = accepted.flat_map(|(index, finding)| {
            let cases = finding.cases.iter().enumerate().filter(|(_, case)| !case.accepted_under.is_empty());
            cases.map(move |(position, case)| {
                (index, position, Control { observed: finding.shown(case), without: case.accepted_under.clone() })
            })
        });
        all.filter(|(.., control)| !self.controls.iter().any(|done| done.covers(control)))
    }
}

impl Search<'_> {
    /// Begins the next control that fits into the rest of the budget. Without a finding, the verdict depends on the
    /// controls, so they may exceed their share. It depends on a drawn trial even more, so one comes first.
    pub(in crate::search) fn next_control(&mut self) -> Result<Option<(Proposal, Control)>, Failure> {
        if self.state.has_open_finding() && self.share_left().is_zero()
            || !self.has_drawn && self.state.account.passed == 0
        {
            return Ok(None);
        }
        for (index, position, control) in Vec::from_iter(self.state.due_controls()) {
            if self.triage.tried_controls.iter().any(|tried| tried.covers(&control)) {
                continue;
            }
            // One that does not fit now never will.
            self.triage.tried_controls.push(control.clone());
            let (test, round) = self.recorded(&self.state.findings[index].folder(&self.folder, position))?;
            let mut round = without(&round, &control.without);
            // A trial that measures the system is too short to show much.
            round.length = round.length.max(self.variants.shortest_trial());
            let mut trial = saved::trial(&test, &round, 1);
            // Another accepted violation must not end it early.
            trial.test.fail_fast = false;
            if self.cost(&trial) <= self.budget.left() {
                return Ok(Some((trial, control)));
            }
        }
        Ok(None)
    }
}
