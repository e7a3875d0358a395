//! The judgement of a trial: a pure function from its facts to the decisions that `ending` carries out.

use super::{
    Accepted, Attempt, Observed,
    state::{Gap, Shown, Undecided},
    task::Task,
    triage::{Control, FailedState, late_service, thin_out},
};
use crate::{
    checker::{AvailabilityRule, Checker, Results},
    exit::Exit,
    series::{Outcome, Proposal},
    verdict::{Evidence, GapKind, Topic},
    words::duration_of,
};
use std::{collections::BTreeSet, mem, time::Duration};

pub(super) struct Facts<'a> {
    pub proposal: &'a Proposal,
    pub outcome: &'a Outcome,
    pub evidence: &'a Evidence,
    pub has_crash_states: bool,
    pub accepted: &'a Accepted,
    /// The first symptom of the finding that the trial shrinks or replays.
    pub wanted: Option<&'a Observed>,
    pub stop: Option<Stop>,
}

/// The reason why the search ends before its budget does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    FailFast,
    /// The user has interrupted it, or it cannot run trials.
    Aborted,
}

pub(super) struct Decisions<'a> {
    pub shown: Shown,
    pub judged: Judged,
    /// Whether the trial counts as a test of its variant and its workload.
    pub is_test: bool,
    /// Whether a resumed search repeats the trial. That has to make the same choices, so the sources must not see it now.
    pub is_repeated: bool,
    /// These become findings at once.
    pub violations: Vec<Observed>,
    /// Whether further violations were too many to list.
    pub has_unlisted: bool,
    /// The violations in crash states, which runs have to confirm.
    pub failed_states: Vec<Observed>,
    /// The missed limits, which replays have to confirm.
    pub limits: Vec<Observed>,
    pub outage: Option<Outage>,
    pub gaps: Vec<Gap>,
    pub triage: Option<TriageStep<'a>>,
}

/// The parts of the judgement that sources need.
pub(super) struct Judged {
    pub is_judged: bool,
    pub is_clean: bool,
    pub has_crash: bool,
}

/// The decision on an outage or another missed limit that is not replayed as it was.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outage {
    ExcusedByCrash,
    /// It had this length, under a load that the system need not bear.
    ExcusedByLoad(Duration),
    NeedsLongerLoad,
}

/// The step with which triage goes on after one of its own trials. The numbers are those of [`Task`].
pub(super) enum TriageStep<'a> {
    EndLonger,
    EndConfirmation { state: &'a FailedState, has_failed: bool },
    EndControl(&'a Control),
    EndAttempt(u32, &'a Attempt),
    EndFeatures(u32),
    EndReplay(u32),
    StopShrinking(u32),
}

pub(super) fn judge<'a>(task: &'a Task, facts: &Facts<'_>) -> Decisions<'a> {
    let mut shown = Shown { obstacle: obstacle(facts), ..Shown::default() };
    let variant = facts.proposal.test.variant.as_deref();
    let features = &facts.proposal.test.features;
    let all = facts.outcome.results.iter().flat_map(|results| Observed::of(facts.evidence, results, variant));
    let (mut violations, mut limits): (Vec<_>, Vec<_>) = all.partition(|observed| observed.symptom.is_safety());
    if shown.is_cut_short() {
        limits.clear();
    }
    // States are built only if the run itself has no violation.
    let failed_states = if facts.has_crash_states { mem::take(&mut violations) } else { Vec::new() };
    let judged = Judged {
        is_judged: shown.obstacle.is_none() || !violations.is_empty(),
        is_clean: violations.is_empty() && limits.is_empty() && !shown.is_cut_short(),
        has_crash: violations.iter().any(Observed::is_crash),
    };
    shown.add_findings(&violations, features, facts.accepted);
    let outage = outage(task, facts, &violations, &shown);
    if let Some(Outage::ExcusedByLoad(length)) = outage {
        let reason = format!("no operation succeeded for {}, until after the load", duration_of(length));
        shown.limit = Some((Undecided::Overloaded, reason));
    }
    let is_test = !matches!(task, Task::Measure { .. }) || !violations.is_empty();
    let has_unlisted = thin_out(&mut violations, features, facts.accepted);
    let triage = triage_step(task, facts, &shown, &judged);
    if let (Some(TriageStep::EndAttempt(..)), Some(wanted)) = (&triage, facts.wanted) {
        // The limit of a finding is confirmed already.
        violations.extend(limits.extract_if(.., |limit| wanted.is_like(limit)));
        shown.add_findings(&violations, features, facts.accepted);
    }
    let is_repeated = facts.outcome.is_interrupted() && facts.stop.is_some();
    Decisions {
        shown,
        judged,
        is_test,
        is_repeated,
        violations,
        has_unlisted,
        failed_states,
        limits,
        outage,
        gaps: gaps(facts),
        triage,
    }
}

fn obstacle(facts: &Facts<'_>) -> Option<(Undecided, String)> {
    match Undecided::of(facts.outcome, !facts.proposal.faults.is_empty()) {
        Some((Undecided::Interrupted, _)) if facts.stop == Some(Stop::FailFast) => {
            Some((Undecided::Interrupted, "--fail-fast has ended the search".to_owned()))
        }
        obstacle => obstacle,
    }
}

fn outage(task: &Task, facts: &Facts<'_>, violations: &[Observed], shown: &Shown) -> Option<Outage> {
    if shown.has_open || shown.is_cut_short() {
        return None;
    }
    let test = &facts.proposal.test;
    let late = late_service(test, facts.outcome);
    if violations.iter().any(Observed::is_crash) {
        let crash = violations.iter().filter(|it| it.is_crash()).filter_map(|it| it.time).min().unwrap_or(0);
        let has_missed = late.is_some()
            || facts.evidence.standing().iter().any(|it| it.is_limit())
            || facts.outcome.results.iter().any(|it| has_outage(it, crash, test.fail_over()));
        // The results do not say whether the crash has caused the outage.
        return has_missed.then_some(Outage::ExcusedByCrash);
    }
    let length = late?;
    match task {
        Task::Longer(_) => None,
        _ if task.is_bearable() => Some(Outage::NeedsLongerLoad),
        Task::Explore { .. } => Some(Outage::ExcusedByLoad(length)),
        // These measure the system, or repeat a trial whose outage or finding is known.
        _ => None,
    }
}

fn triage_step<'a>(task: &'a Task, facts: &Facts<'_>, shown: &Shown, judged: &Judged) -> Option<TriageStep<'a>> {
    match task {
        Task::Longer(_) if !shown.is_cut_short() => Some(TriageStep::EndLonger),
        Task::Confirm(state) if !shown.is_cut_short() => {
            Some(TriageStep::EndConfirmation { state, has_failed: !judged.is_clean })
        }
        Task::Control(control) if shown.obstacle.is_none() => Some(TriageStep::EndControl(control)),
        // The share has run out. An interrupted trial neither rules out its faults nor can be repeated exactly.
        Task::Attempt(number, _) | Task::Features(number)
            if matches!(shown.obstacle, Some((Undecided::Interrupted, _))) =>
        {
            Some(TriageStep::StopShrinking(*number))
        }
        Task::Attempt(number, attempt) if facts.stop.is_none() => Some(TriageStep::EndAttempt(*number, attempt)),
        Task::Features(number) if facts.stop.is_none() => Some(TriageStep::EndFeatures(*number)),
        Task::Replay { number, .. } => Some(TriageStep::EndReplay(*number)),
        _ => None,
    }
}

fn gaps(facts: &Facts<'_>) -> Vec<Gap> {
    let topics = BTreeSet::from_iter(facts.evidence.gaps.iter().filter_map(|gap| match &gap.kind {
        // The coverage lists the features that have worked in no trial.
        GapKind::Skipped { topic: Topic::FailedFeature { .. } } => None,
        GapKind::Skipped { topic } => Some(topic.clone()),
        _ => None,
    }));
    let mut gaps = Vec::from_iter(topics.into_iter().map(|topic| Gap::Skipped { topic }));
    if facts.outcome.exit == Exit::Interrupted && facts.outcome.results.is_none() && facts.stop.is_none() {
        gaps.push(Gap::KilledSimulation);
    }
    gaps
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
