//! Removes the features of a finding, once its faults are reduced.

use super::{
    findings::{Shrinking, SourcedRun},
    saved::trial,
};
use crate::{
    exit::Failure,
    search::{Finding, Observed, Search, task::Task},
    series::Proposal,
    test::RunSpec,
};

impl Search<'_> {
    /// Returns a trial for the first finding that has one that fits into the rest of the share.
    pub(super) fn next_features(&self) -> Option<(u32, Proposal)> {
        let is_busy = |finding: &Finding| {
            let mut tasks = self.running.values().map(|running| &running.task);
            tasks.any(
                |task| matches!(task, Task::Attempt(number, _) | Task::Features(number) if *number == finding.number),
            )
        };
        let mut open =
            self.state.findings.iter().filter(|it| !it.is_accepted && it.first().symptom.is_safety() && !is_busy(it));
        open.find_map(|finding| {
            let Shrinking { test, reduction, features } = self.triage.shrinking.get(&finding.number)?;
            if reduction.next(false).is_some_and(|attempt| !attempt.is_replay) || features.is_hopeless() {
                return None;
            }
            let mut trial = trial(test, &reduction.best.round, reduction.best.rounds);
            trial.test.features = features.next()?;
            trial.test.seed = self.next_seed();
            (self.cost(&trial) <= self.share_left()).then_some((finding.number, trial))
        })
    }

    /// Counts a drawn trial without faults for each finding that needs none, and has the same load.
    pub(in crate::search) fn observe_features(&mut self, drawn: &RunSpec, violations: &[Observed]) {
        let load = |test: &RunSpec| (test.variant.clone(), test.rate, test.concurrency, test.deterministic);
        for finding in self.state.findings.iter_mut().filter(|finding| finding.features.is_some()) {
            if let Some(Shrinking { test, reduction, features }) = self.triage.shrinking.get_mut(&finding.number)
                && reduction.best.round.faults.is_empty()
                && load(test) == load(drawn)
            {
                features.observe(&drawn.features, violations.iter().any(|it| it.is_like(finding.first())));
                finding.features = Some(features.result());
            }
        }
    }

    /// Notes the violations in such a trial. `judged` is its test, unless it gave no verdict.
    pub(in crate::search) fn end_features(
        &mut self,
        number: u32,
        judged: Option<&RunSpec>,
        mut violations: Vec<Observed>,
        run: SourcedRun<'_>,
    ) -> Result<(), Failure> {
        let Some(test) = judged else { return Ok(()) };
        let Some(mut shrinking) = self.triage.shrinking.remove(&number) else { return self.note(violations, run) };
        let first = self.state.finding(number).first();
        let shown = violations.extract_if(.., |it| it.is_like(first)).next();
        if let (true, Some(shown)) = (shrinking.features.end(&test.features, shown.is_some()), shown) {
            self.replace_first(number, shown, run.folder)?;
            shrinking.test.features.clone_from(&test.features);
            let Shrinking { test, reduction, .. } = &shrinking;
            self.save_test((number, 0), test, (&reduction.best.round, reduction.best.rounds))?;
        }
        self.state.finding(number).features = Some(shrinking.features.result());
        self.triage.shrinking.insert(number, shrinking);
        self.join(number)?;
        self.save()?;
        self.note(violations, run)
    }
}
