//! The end of a trial: everything that it has shown is counted, and its run is kept or deleted.

use super::{
    Finding, Observed, Search, TestRules,
    calibration::rate_of,
    checked::Checked,
    cost::Cost,
    feedback::Finished,
    judge::{Decisions, Facts, Outage, TriageStep, judge},
    state::{End, Gap, Group, NO_START_FOLDER, Undecided},
    task::Task,
    triage::{SourcedRun, saved},
};
use crate::{
    checker::judge::is_judged,
    exit::Failure,
    nemesis::Round,
    points::Recording,
    series::{Outcome, Proposal},
    store::{RunDir, read_json},
    verdict::{Evidence, NoStart},
};
use std::{fs, path::Path, time::Duration};
use whitewater_model::labels::NodeLabels;

/// The time after which the statistics are saved again.
const SAVING: Duration = Duration::from_secs(2);

impl Search<'_> {
    /// Counts a trial, keeps its run where that is needed, and deletes the rest.
    pub(super) fn end_trial(
        &mut self,
        task: Task,
        proposal: &Proposal,
        outcome: &Outcome,
        cost: Cost,
    ) -> Result<End, Failure> {
        let out = &proposal.test.out;
        let run = saved::run_in(out);
        let folder = run.as_deref().unwrap_or(out);
        let finished = Finished { proposal, outcome, run: folder, recording: Recording::of(folder), cost };
        self.log(&task, &finished)?;
        let evidence = evidence_of(outcome, folder);
        let facts = Facts {
            proposal,
            outcome,
            evidence: &evidence,
            has_crash_states: !finished.recording.states.is_empty(),
            accepted: &self.accepted,
            wanted: self.wanted_by(&task),
            stop: self.stop(),
        };
        let decisions = judge(&task, &facts);
        // The scheduler forgets the source of a trial when it learns from it.
        let source = self.finder_of(&task, &proposal.test);
        self.state.gaps.note_reasons(&evidence);
        self.count_decisions(&task, &finished, &decisions)?;
        self.state.trial_warnings.add(&evidence.warnings);
        self.state.note_reports(&evidence, folder, &self.folder)?;
        let violations = decisions.violations.clone();
        let end = self.pass_to_triage(&task, &finished, decisions, &source)?;
        self.state.note_company(&violations);
        match (&end, read_json::<NoStart>(&RunDir::new(folder).no_start())) {
            (End::Undecided(Undecided::Failure, reason), Ok(NoStart { error })) => {
                let error = error.map(|error| NodeLabels::of(&proposal.test).apply(&error));
                self.count_no_start(error.as_ref().unwrap_or(reason), proposal, folder)?;
            }
            (End::Undecided(kind, reason), _) => {
                self.state.count(&end, task.is_drawn());
                self.keep_first(*kind, reason, proposal, run.as_deref())?;
            }
            _ => self.state.count(&end, task.is_drawn()),
        }
        let _absent = fs::remove_dir_all(out);
        // The table of moments can be large, so clean trials are saved less often.
        if end != End::Clean || self.budget.now_s() - self.state.spent_s >= SAVING.as_secs_f64() {
            self.save()?;
        }
        Ok(end)
    }

    /// Returns the first symptom of the finding that a trial shrinks or replays.
    pub(super) fn wanted_by(&self, task: &Task) -> Option<&Observed> {
        let Task::Attempt(number, _) = task else { return None };
        self.state.findings.iter().find(|it| it.number == *number).map(Finding::first)
    }

    /// Adds a judged trial to the statistics, and shows it to the sources.
    fn count_decisions(
        &mut self,
        task: &Task,
        finished: &Finished<'_>,
        decisions: &Decisions<'_>,
    ) -> Result<(), Failure> {
        let Finished { proposal, outcome, .. } = *finished;
        let is_judged = decisions.judged.is_judged;
        if decisions.is_test
            && let Some(variant) = &proposal.test.variant
        {
            self.state.variants.entry(variant.clone()).or_default().add(is_judged);
        }
        if !decisions.is_repeated {
            if decisions.is_test && outcome.results.is_some() {
                self.state.coverage.workloads.entry(outcome.workload.clone()).or_default().add(is_judged);
            }
            let checked = Checked::of(&proposal.test, outcome, decisions);
            self.count_results(proposal, outcome, checked);
            self.learn_from(task, finished, &decisions.judged, checked)?;
        }
        for gap in &decisions.gaps {
            self.state.gaps.add(gap.clone(), 1);
        }
        self.state.account.excused_by_crash += u64::from(decisions.outage == Some(Outage::ExcusedByCrash));
        self.state.account.with_unlisted += u64::from(decisions.has_unlisted);
        Ok(())
    }

    /// Gives triage the failures of a trial, which count for this source. Returns how the trial has ended.
    fn pass_to_triage(
        &mut self,
        task: &Task,
        finished: &Finished<'_>,
        decisions: Decisions<'_>,
        source: &str,
    ) -> Result<End, Failure> {
        let Finished { proposal, outcome, .. } = *finished;
        let Decisions { mut shown, violations, failed_states, mut limits, outage, triage, judged, .. } = decisions;
        let run = SourcedRun { folder: finished.run, source: Some(source) };
        if task.is_drawn() {
            self.note_failed_states(proposal, &finished.recording, failed_states, source);
        }
        if task.is_drawn() && judged.is_judged && proposal.faults.is_empty() {
            self.observe_features(&proposal.test, &violations);
        }
        if outage == Some(Outage::NeedsLongerLoad) {
            self.plan_longer(proposal, outcome, source);
        }
        match triage {
            Some(TriageStep::EndLonger) => {
                self.end_longer(&proposal.test, outcome);
                self.note(violations, run)?;
            }
            Some(TriageStep::EndConfirmation { state, has_failed }) => {
                self.end_confirmation(state.clone(), has_failed);
                self.note(violations, run)?;
            }
            Some(TriageStep::EndControl(control)) => {
                self.state.controls.push(control.clone());
                self.note(violations, run)?;
                self.save()?;
            }
            Some(TriageStep::StopShrinking(number)) => {
                self.triage.shrinking.remove(&number);
                self.note(violations, run)?;
            }
            Some(TriageStep::EndAttempt(number, attempt)) => {
                self.end_attempt((number, attempt.clone()), judged.is_judged, violations, run)?
            }
            Some(TriageStep::EndFeatures(number)) => {
                self.end_features(number, judged.is_judged.then_some(&proposal.test), violations, run)?;
            }
            Some(TriageStep::EndReplay(number)) => {
                self.note(violations, run)?;
                limits = self.end_replay(number, limits, run, &mut shown)?;
            }
            None => self.note(violations, run)?,
        }
        let has_served = outcome.results.as_ref().is_some_and(|results| results.aftermath.is_some());
        self.doubt(limits, (task.is_bearable(), has_served), run, &mut shown)?;
        Ok(shown.end())
    }

    /// Keeps an undecided trial if it is the first of its kind. `run` is `None` if it has left no folder.
    fn keep_first(
        &mut self,
        kind: Undecided,
        reason: &str,
        proposal: &Proposal,
        run: Option<&Path>,
    ) -> Result<(), Failure> {
        let folder = kind.folder(&self.folder);
        let group = self.state.account.add(kind, 0, reason);
        if group.reproduce.is_some() || kind == Undecided::Interrupted {
            return Ok(());
        }
        (group.reason, group.reproduce) = (with_variant(proposal, reason), Some(String::new()));
        self.keep_undecided(&folder, reason, proposal, run)
    }

    fn count_no_start(&mut self, reason: &str, proposal: &Proposal, run: &Path) -> Result<(), Failure> {
        if let Some(group) = &mut self.state.no_start {
            group.trials += 1;
            return Ok(());
        }
        let reproduce = Some(String::new());
        self.state.no_start = Some(Group { trials: 1, reason: with_variant(proposal, reason), reproduce });
        self.keep_undecided(&self.folder.join(NO_START_FOLDER), reason, proposal, Some(run))
    }

    fn keep_undecided(
        &self,
        folder: &Path,
        reason: &str,
        proposal: &Proposal,
        run: Option<&Path>,
    ) -> Result<(), Failure> {
        let Proposal { test, faults, .. } = proposal;
        let round = Round { faults: faults.clone(), length: Duration::from_millis(test.time_limit_ms) };
        run.map_or(Ok(()), |run| saved::keep_run(run, folder))?;
        saved::write_test(self.variants.first(), folder, reason, test, (&round, 1), &TestRules::ONE_RUN)
    }

    fn count_results(&mut self, proposal: &Proposal, outcome: &Outcome, checked: Checked) {
        let (now_s, state) = (self.budget.now_s(), &mut self.state);
        state.workloads_s += outcome.duration as f64 / 1e9;
        let (Some(results), Some(_)) = (&outcome.results, &outcome.folder) else { return };
        if let Some(profile) = state.profile.as_mut().filter(|it| !it.is_simulated && !proposal.test.deterministic) {
            profile.greatest_rate = profile.greatest_rate.max(rate_of(outcome));
        }
        for (name, result) in &results.checkers {
            *state.judged_by.entry(name.clone()).or_default() += u64::from(is_judged(result));
        }
        if proposal.test.commands.is_some() {
            state.started_commands.extend(results.stats.operations.keys().cloned());
        }
        if state.coverage.add_checked(&proposal.faults, results, checked, now_s) {
            state.gaps.add(Gap::UncheckedFault, 1);
        }
        if checked == Checked::Wholly {
            state.coverage.features.add_trial(proposal.test.variant.as_deref(), results);
        }
    }
}

fn with_variant(proposal: &Proposal, reason: &str) -> String {
    let variant = proposal.test.variant.as_ref().map(|name| format!("in the variant {name}: "));
    variant.unwrap_or_default() + reason
}

pub(super) fn evidence_of(outcome: &Outcome, run: &Path) -> Evidence {
    outcome.results.as_ref().map(|results| Evidence::read(&RunDir::new(run), results)).unwrap_or_default()
}
