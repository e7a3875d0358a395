//! Removes the features of a finding, after its faults and its replays.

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
    /// Returns a trial for the finding that has had the fewest, if one fits into the rest of the share.
    pub(super) fn next_features(&self) -> Option<(u32, Proposal)> {
        let is_busy = |finding: &Finding| {
            let mut tasks = self.running.values().map(|running| &running.task);
            tasks.any(
                |task| matches!(task, Task::Attempt(number, _) | Task::Features(number) if *number == finding.number),
            )
        };
        let open =
            self.state.findings.iter().filter(|it| !it.is_accepted && it.first().symptom.is_safety() && !is_busy(it));
        let trials = open.filter_map(|finding| {
            let Shrinking { test, reduction, features } = self.triage.shrinking.get(&finding.number)?;
            // Without a success in the replays, no trial is likely to tell anything.
            if reduction.next(false).is_some() || reduction.replays.shown == 0 {
                return None;
            }
            let mut trial = trial(test, &reduction.best.round, reduction.best.rounds);
            trial.test.features = features.next()?;
            trial.test.seed = self.next_seed();
            (self.cost(&trial) <= self.share_left()).then_some((features.trials(), finding.number, trial))
        });
        trials.min_by_key(|(count, ..)| *count).map(|(_, number, trial)| (number, trial))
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
            self.save_test((number, 0), test, (&reduction.best.round, reduction.rounds_to_save()))?;
        }
        self.state.finding(number).features = Some(shrinking.features.result());
        self.triage.shrinking.insert(number, shrinking);
        self.save()?;
        self.note(violations, run)
    }
}
