//! The end of a trial: everything that it has shown is counted, and its run is kept or deleted.

use super::{
    Observed, Search,
    calibration::rate_of,
    cost::Cost,
    feedback::{Finished, Judged},
    state::{End, Gap, Shown, Undecided},
    task::Task,
    triage::{late_service, saved},
};
use crate::{
    checker::{AvailabilityRule, Checker, Results, judge},
    exit::{Exit, Failure},
    nemesis::Round,
    points::Recording,
    series::{Outcome, Proposal},
    store::RunDir,
    verdict::{Evidence, GapKind},
    words::duration_of,
};
use std::{collections::BTreeSet, fs, path::Path, time::Duration};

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
        let (is_drawn, out) = (task.is_drawn(), &proposal.test.out);
        let run = saved::run_in(out);
        let folder = run.as_deref().unwrap_or(out);
        let finished = Finished { proposal, outcome, run: folder, recording: Recording::of(folder), cost };
        self.log(&task, &finished)?;
        self.state.finder = Some(self.finder_of(&task, &proposal.test));
        let end = self.judge(task, &finished)?;
        self.state.count(&end, is_drawn);
        if let End::Undecided(kind, reason) = &end {
            self.keep_first(*kind, reason, proposal, run.as_deref())?;
        }
        let _absent = fs::remove_dir_all(out);
        // The table of moments can be large, so clean trials are saved less often.
        if end != End::Clean || self.budget.now_s() - self.state.spent_s >= SAVING.as_secs_f64() {
            self.save()?;
        }
        Ok(end)
    }

    /// Looks at everything that a trial has shown, and returns how it has ended.
    fn judge(&mut self, task: Task, finished: &Finished<'_>) -> Result<End, Failure> {
        let Finished { proposal, outcome, run, .. } = *finished;
        let mut shown = Shown { obstacle: Undecided::of(outcome, !proposal.faults.is_empty()), ..Shown::default() };
        if let Some((Undecided::Interrupted, reason)) = &mut shown.obstacle
            && self.is_ended_by_finding()
        {
            "--fail-fast has ended the search".clone_into(reason);
        }
        let is_cut_short = shown.obstacle.as_ref().is_some_and(|(kind, _)| kind.is_cut_short());
        let evidence = evidence_of(outcome, run);
        let variant = proposal.test.variant.as_deref();
        let all = outcome.results.iter().flat_map(|results| Observed::of(&evidence, results, variant));
        let (mut violations, mut limits): (Vec<_>, Vec<_>) = all.partition(|observed| observed.symptom.is_safety());
        limits.retain(|_| !is_cut_short);
        self.note_failed_states(&task, proposal, &finished.recording, &mut violations);
        let has_crash = violations.iter().any(Observed::is_crash);
        let is_judged = shown.obstacle.is_none() || !violations.is_empty();
        let is_clean = violations.is_empty() && limits.is_empty() && !is_cut_short;
        // A trial that only measures the system tests neither its variant nor its workload.
        let is_test = !matches!(task, Task::Measure { .. }) || !violations.is_empty();
        if is_test && let Some(variant) = &proposal.test.variant {
            self.state.variants.entry(variant.clone()).or_default().add(is_judged);
        }
        // A resumed search repeats the trial, and has to make the same choices after it.
        if !(outcome.is_interrupted() && self.is_ended()) {
            if is_test && outcome.results.is_some() {
                self.state.coverage.workloads.entry(outcome.workload.clone()).or_default().add(is_judged);
            }
            self.count(proposal, outcome);
            self.learn_from(&task, finished, &Judged { is_judged, is_clean, has_crash })?;
        }
        self.count_gaps(&evidence, outcome);
        self.add_findings(&violations, &mut shown);
        let late = late_service(&proposal.test, outcome);
        let crash = violations.iter().filter(|it| it.is_crash()).filter_map(|it| it.time).min().unwrap_or(0);
        let has_missed = late.is_some()
            || evidence.standing().iter().any(|it| it.is_limit())
            || outcome.results.iter().any(|it| has_outage(it, crash, proposal.test.fail_over()));
        // The results do not say whether the crash has caused the outage.
        self.state.account.excused_by_crash += u64::from(has_crash && has_missed && !shown.has_open && !is_cut_short);
        for report in &evidence.printed {
            self.state.note_printed(&report.identity, &report.sentence, run, &self.folder)?;
        }
        self.thin_out(&mut violations);
        let is_bearable = task.is_bearable();
        // The other trials repeat one whose outage or finding is known.
        let is_new = task.is_drawn() || is_bearable && !matches!(task, Task::Longer(_));
        match late.filter(|_| is_new && !has_crash && !shown.has_open && !is_cut_short) {
            Some(_) if is_bearable => self.plan_longer(proposal, outcome),
            Some(outage) => {
                let reason = format!("no operation succeeded for {}, until after the load", duration_of(outage));
                shown.limit = Some((Undecided::Overloaded, reason));
            }
            None => {}
        }
        match task {
            Task::Longer(_) if !is_cut_short => {
                self.end_longer(&proposal.test, outcome);
                self.note(violations, run)?;
            }
            Task::Confirm(state) if !is_cut_short => {
                self.end_confirmation(*state, !violations.is_empty() || !limits.is_empty());
                self.note(violations, run)?;
            }
            Task::Control(control) => {
                self.state.controls.extend(shown.obstacle.is_none().then_some(*control));
                self.note(violations, run)?;
                self.save()?;
            }
            // The share has run out. An interrupted trial neither rules out its faults nor can be repeated exactly.
            Task::Attempt(number, _) if matches!(shown.obstacle, Some((Undecided::Interrupted, _))) => {
                self.triage.shrinking.remove(&number);
                self.note(violations, run)?;
            }
            Task::Attempt(number, attempt) if !self.is_ended() => {
                let first = self.state.findings.iter().find(|it| it.number == number).map(|it| it.first());
                violations.extend(limits.extract_if(.., |limit| first.is_some_and(|first| first.is_like(limit))));
                self.add_findings(&violations, &mut shown);
                self.end_attempt((number, attempt), violations, run)?
            }
            Task::Replay { number, .. } => {
                self.note(violations, run)?;
                limits = self.end_replay(number, limits, run, &mut shown)?;
            }
            _ => self.note(violations, run)?,
        }
        let has_served = outcome.results.as_ref().is_some_and(|results| results.aftermath.is_some());
        self.doubt(limits, (is_bearable, has_served), run, &mut shown)?;
        Ok(shown.end())
    }

    /// Notes that a trial has shown these findings.
    pub(super) fn add_findings(&self, findings: &[Observed], shown: &mut Shown) {
        shown.has_open |= findings.iter().any(|observed| !self.accepted.covers(observed));
        shown.has_accepted |= findings.iter().any(|observed| self.accepted.covers(observed));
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
        let variant = proposal.test.variant.as_ref().map(|name| format!("in the variant {name}: "));
        (group.reason, group.reproduce) = (variant.unwrap_or_default() + reason, Some(String::new()));
        let Proposal { test, faults, .. } = proposal;
        let round = Round { faults: faults.clone(), length: Duration::from_millis(test.time_limit_ms) };
        run.map_or(Ok(()), |run| saved::keep_run(run, &folder))?;
        self.write_test(&folder, reason, test, (&round, 1))
    }

    /// Adds a trial to the statistics.
    fn count(&mut self, proposal: &Proposal, outcome: &Outcome) {
        let (now_s, state) = (self.budget.now_s(), &mut self.state);
        state.workloads_s += outcome.duration as f64 / 1e9;
        let (Some(results), Some(_)) = (&outcome.results, &outcome.folder) else { return };
        if let Some(profile) = state.profile.as_mut().filter(|it| !it.is_simulated && !proposal.test.deterministic) {
            profile.greatest_rate = profile.greatest_rate.max(rate_of(outcome));
        }
        for (name, result) in &results.checkers {
            *state.judged_by.entry(name.clone()).or_default() += u64::from(judge::is_judged(result));
        }
        state.coverage.add(&proposal.faults, results, now_s);
    }

    /// Counts what a trial has skipped or excused.
    fn count_gaps(&mut self, evidence: &Evidence, outcome: &Outcome) {
        let topics = BTreeSet::from_iter(evidence.gaps.iter().filter_map(|gap| match &gap.kind {
            GapKind::Skipped { topic } => Some(topic.as_str()),
            _ => None,
        }));
        if outcome.exit == Exit::Interrupted && outcome.results.is_none() && !self.is_ended() {
            self.state.gaps.add(Gap::KilledSimulation, 1);
        }
        for topic in topics {
            self.state.gaps.add(Gap::Skipped { topic: topic.to_owned() }, 1);
        }
    }
}

pub(super) fn evidence_of(outcome: &Outcome, run: &Path) -> Evidence {
    outcome.results.as_ref().map(|results| Evidence::read(&RunDir::new(run), results)).unwrap_or_default()
}

/// Returns whether a trial has a long gap in its service after a crash at this time. The rule of availability demands
/// nothing of a crashed node, so it does not report that.
fn has_outage(results: &Results, crash: u64, fail_over: Duration) -> bool {
    let mut gaps = results.availability.gaps.iter().map(|gap| gap.end.saturating_sub(gap.start.max(crash)));
    results.checkers.contains_key(AvailabilityRule.name()) && gaps.any(|ns| Duration::from_nanos(ns) > fail_over)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::Gap;

    #[test]
    fn only_the_part_of_a_gap_after_a_crash_is_put_down_to_it() {
        let mut results = Results::default();
        results.availability.gaps.push(Gap { start: 10, end: 50, majority: 0 });
        let has_missed = |results: &Results, crash| has_outage(results, crash, Duration::from_nanos(20));
        assert!(!has_missed(&results, 5), "no service is demanded");
        results.checkers.insert(AvailabilityRule.name().to_owned(), Default::default());
        assert_eq!([5, 25, 35, 60].map(|crash| has_missed(&results, crash)), [true, true, false, false]);
    }
}
