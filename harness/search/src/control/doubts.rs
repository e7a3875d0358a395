//! The questions that only a run without any fault can answer. One such run answers all of them.

use crate::{
    checker::Results,
    history::Outcome,
    test::{Ability, CommandKind, HEALTH, RunSpec, Test},
    verdict::{
        Accusation, End, Evidence, Gap, GapKind, Identity, Origin, Retry, RetryOutcome, Rule, Shortfall, Topic, Weight,
        has_outcome,
    },
};
use std::collections::BTreeSet;

const LAST_CHECKS: &[CommandKind] = &[CommandKind::Finally, CommandKind::Eventually];

pub(super) struct Doubts {
    /// The commands that hang after the faults, and may be meant to run for ever.
    overdue: BTreeSet<String>,
    /// Whether a node has exited with 0 after the faults, and may be meant to.
    has_clean_exit: bool,
    /// The requests that do worse after the faults, and may do so without them.
    pub suspects: Vec<Ability>,
    /// Whether something has failed so long after the faults that they may not be the cause. It would then be a violation.
    has_late_failure: bool,
    /// The time of the last of these events, in ns since the start of the workload.
    pub time: u64,
}

/// A control run that has come to its end.
pub(super) struct Control {
    pub results: Results,
    pub evidence: Evidence,
}

fn is_last_check(ability: &Ability) -> bool {
    CommandKind::is(&ability.key(), LAST_CHECKS)
}

/// Returns whether scripts check the system before the drivers go on.
fn has_early_checks(test: &RunSpec) -> bool {
    !test.postpones_last_checks && test.commands.as_ref().is_some_and(|commands| !commands.of(LAST_CHECKS).is_empty())
}

/// Returns whether the last checks may have hidden a failure: by their time, by changing data, or as its excuse.
pub(super) fn needs_postponed_checks(test: &RunSpec, evidence: &Evidence) -> bool {
    let may_be_hidden = |retry: &Retry| match retry.outcome {
        RetryOutcome::Unobserved => true,
        // The other trials of a search have load after their faults.
        RetryOutcome::OnlyAfterChecks => !test.confirms_outages,
        RetryOutcome::NotRepeatable if is_last_check(&retry.ability) => false,
        RetryOutcome::NotRepeatable => has_early_checks(test) && matches!(retry.ability, Ability::Command { .. }),
        _ => false,
    };
    let standing = evidence.standing();
    let has_violation = standing.iter().any(|it| !it.is_limit() && !evidence.may_follow_from_checks(it));
    if has_violation || test.postpones_last_checks || !evidence.troubles.is_empty() || evidence.is_interrupted {
        return false;
    }
    let may_hide_violation =
        evidence.ends.iter().any(|end| end.facts.excuse() == Some(Rule::Retried)) || !evidence.after_checks.is_empty();
    may_hide_violation || (standing.is_empty() && evidence.retries.iter().any(may_be_hidden))
}

/// Returns the node of a gap about an exit with 0, and the rule that has excused that exit.
fn clean_exit(gap: &Gap) -> Option<(&str, Rule)> {
    match &gap.kind {
        _ if gap.weight != Weight::ProvesNothing => None,
        GapKind::Skipped { topic: Topic::RestartLoop { node } } => Some((node, Rule::Supervised)),
        GapKind::Skipped { topic: Topic::EndAfterFault { node } } => Some((node, Rule::Completed)),
        _ => None,
    }
}

fn failed_after_checks(gap: &Gap) -> Option<&Ability> {
    match &gap.kind {
        GapKind::Skipped { topic: Topic::FailedAfterChecks { ability } } => Some(ability),
        _ => None,
    }
}

impl Doubts {
    pub fn of(test: &Test, evidence: &Evidence) -> Doubts {
        let has_clean_exit = evidence.gaps.iter().any(|gap| clean_exit(gap).is_some());
        let mut doubts = Doubts {
            overdue: evidence.overdue_commands(),
            has_clean_exit,
            suspects: Vec::new(),
            has_late_failure: false,
            time: 0,
        };
        // After a violation, no verdict can be worse.
        let violations = Vec::from_iter(evidence.standing().into_iter().filter(|accusation| !accusation.is_limit()));
        let can_worsen = violations.iter().all(|violation| evidence.may_follow_from_checks(violation));
        // A search may accept the other violations.
        if violations.iter().any(|violation| evidence.may_follow_from_checks(violation)) {
            let kinds = [CommandKind::Parallel, CommandKind::Serial, CommandKind::Anytime];
            let names = test.commands.iter().flat_map(|commands| commands.of(&kinds));
            doubts.suspects.extend(names.map(|name| Ability::Command {
                name: name.to_owned(),
                test: None,
                node: None,
            }));
            let abilities = evidence.retries.iter().map(|retry| &retry.ability);
            doubts.suspects.extend(abilities.filter(|it| is_last_check(it)).cloned());
        }
        for retry in evidence.retries.iter().filter(|retry| !matches!(retry.ability, Ability::Request { .. })) {
            if retry.outcome == RetryOutcome::Suspect && can_worsen {
                doubts.suspects.push(retry.ability.clone());
            } else if retry.outcome == RetryOutcome::Failed && retry.sample.is_none() {
                doubts.has_late_failure |= can_worsen;
            } else {
                continue;
            }
            doubts.time = doubts.time.max(retry.time.unwrap_or_default());
        }
        if can_worsen {
            doubts.suspects.extend(evidence.gaps.iter().filter_map(failed_after_checks).cloned());
        }
        for end in &evidence.ends {
            let is_late = end.facts.is_late && can_worsen;
            doubts.has_late_failure |= is_late;
            if is_late || (has_clean_exit && end.command.is_none()) {
                doubts.time = doubts.time.max(end.time);
            }
        }
        doubts
    }

    /// Returns why the test has to run again, if it does.
    pub fn reason(&self) -> Option<&'static str> {
        if !self.overdue.is_empty() {
            Some("a command did not end after the faults")
        } else if self.has_clean_exit {
            Some("a node has exited with 0 after a fault")
        } else if !self.suspects.is_empty() || self.has_late_failure {
            Some("something failed after the faults")
        } else {
            None
        }
    }

    /// Without a control run, the doubts stay as gaps.
    pub fn decide(&self, test: &RunSpec, control: Option<&Control>, evidence: &mut Evidence, results: &mut Results) {
        for command in &self.overdue {
            decide_hang(command, control, evidence, results);
        }
        let Some(control) = control else { return };
        evidence.excuse_by_checks(&control.evidence, results);
        // Its nodes may have ended because of its own failure, which counts in any case.
        if control.evidence.accusations.is_empty() {
            decide_clean_exits(test, &control.evidence, evidence);
        }
        // One control run cannot rule out that the checks cause such a failure only now and then, so it can only excuse it.
        let fails_in_control = |ability: &Ability| {
            let is_alike = |end: &End| end.command == Some(ability.key()) && end.facts.excuse() == Some(Rule::Retried);
            control.evidence.ends.iter().any(is_alike)
        };
        evidence.gaps.retain(|gap| !failed_after_checks(gap).is_some_and(fails_in_control));
        let cannot_run_twice = |check: &&Ability| {
            let has_failed = |retry: &Retry| retry.ability == **check && retry.outcome != RetryOutcome::Worked;
            is_last_check(check) && control.evidence.retries.iter().any(has_failed)
        };
        for gap in &mut evidence.gaps {
            if let Some(check) = failed_after_checks(gap).filter(cannot_run_twice) {
                *gap = Gap::skipped(Topic::UnrepeatableCheck { command: check.key() }, "");
            }
        }
        let known = evidence.accusations.len();
        evidence.decide_suspects(&self.suspects, &control.evidence.retries);
        // An outage may need both a fault and the checks.
        if evidence.retries.iter().any(|retry| retry.outcome == RetryOutcome::Failed && retry.follows_checks) {
            let outages = evidence.accusations[known..].iter().map(|outage| outage.origin.identity.clone());
            evidence.after_checks.extend(outages);
        }
    }
}

fn decide_hang(command: &str, control: Option<&Control>, evidence: &mut Evidence, results: &mut Results) {
    match control.map(|control| &control.results).filter(|control| control.stats.operations.contains_key(command)) {
        Some(control) if has_outcome(control, command, Outcome::Info) => {}
        Some(_) => evidence.accuse_of_hang(command, results),
        None => {
            let sentence =
                format!("{command} may hang, and the control run did not show whether it ends without faults");
            evidence.gaps.push(Gap::remark(GapKind::Operations, sentence, true));
        }
    }
}

/// A role is meant to end if one of its nodes does so without faults.
fn decide_clean_exits(test: &Test, control: &Evidence, evidence: &mut Evidence) {
    for gap in std::mem::take(&mut evidence.gaps) {
        let Some((node, rule)) = clean_exit(&gap) else {
            evidence.gaps.push(gap);
            continue;
        };
        let role = test.role_name(node);
        let is_alike = |end: &End| {
            let is_of_role = end.node.as_ref().is_some_and(|other| test.role_name(other) == role);
            // Any service may exit while the cluster starts.
            is_of_role && end.facts.excuse() == Some(Rule::Supervised) && end.time > 0
        };
        if control.ends.iter().any(is_alike) || control.completed_roles.iter().any(|completed| completed == role) {
            continue;
        }
        let summary = format!("{}; in a run without faults, it stays up", gap.sentence);
        let accusation = if rule == Rule::Completed {
            Shortfall::GaveUp
                .failure_of(role, format!("{summary}; if it is a one-off task, set `job = true`"))
                .accusation()
        } else {
            let identity =
                Identity::Property { checker: HEALTH.to_owned(), property: format!("Restart loop of {role}") };
            Accusation { origin: Origin::new(identity, Some(node)), ..Accusation::not_recovered(summary) }
        };
        evidence.accusations.push(accusation);
    }
}
