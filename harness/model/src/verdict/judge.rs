//! The verdict and the exit code of a run. The first of these that applies decides:
//!
//! | the evidence has | exit code |
//! | --- | --- |
//! | a violation that no trouble may have caused | 1 |
//! | an interruption | 130 |
//! | a mistake in the set-up, or another trouble | 254, 255 |
//! | a failed recovery | 3 |
//! | a checker that could not decide | 2 |
//! | another missed limit | 3 |
//! | a gap because of which the run proves nothing | 4 |
//! | none of these | 0 |
//!
//! Each gap, trouble and excused accusation is in the reason, or else among the warnings.

use super::{Accusation, Evidence, Gap, GapKind, Reason, Trouble, TroubleKind, Weight};
use crate::{
    checker::{Obstacles, Results, Verdict, judge::is_gate},
    exit::Exit,
    symptom::RECOVERY,
};
use std::{cmp::Reverse, mem};

const BEYOND: &str = "beyond the contract: losses are expected";

#[derive(Clone, Debug)]
pub struct Judgement {
    /// Whether the system was safe. Limits do not count here.
    pub verdict: Verdict,
    pub exit: Exit,
    /// The reason in one sentence, as the results store it.
    pub reason: String,
    /// The same facts as a line and its remarks.
    pub parts: Reason,
    pub warnings: Vec<String>,
}

pub fn judge(evidence: &Evidence) -> Judgement {
    judge_for(evidence, None)
}

/// As [`judge`], with the reason that a reader looks for in a run that was kept for this accusation.
pub(super) fn judge_for(evidence: &Evidence, subject: Option<&Accusation>) -> Judgement {
    let (exit, mut decided) = decide(evidence);
    let mut leading = first_violation(evidence);
    if let Some(subject) = subject.filter(|subject| evidence.excuse(subject).is_none()) {
        let sentence = subject.sentence();
        decided.remarks.retain(|remark| *remark != sentence);
        let usual = mem::replace(&mut decided.line, sentence);
        let explains_exit = exit == if subject.is_limit() { Exit::Gate } else { Exit::Violation };
        if !explains_exit {
            decided.remarks.insert(0, usual);
        }
        leading = Some(subject);
    }
    let reason = sentence(evidence, exit, &decided);
    let parts = parts(evidence, exit, decided, leading);
    let gaps = evidence.gaps.iter().map(|gap| gap.sentence.clone());
    let troubles = evidence.troubles.iter().map(|trouble| trouble.sentence.clone());
    let excused = evidence.accusations.iter().filter_map(|it| not_counted(it, evidence));
    let beyond = evidence
        .is_beyond_contract
        .then(|| format!("{BEYOND}; faults may have left no good copy of what was committed"));
    let warnings = gaps.chain(troubles).chain(excused).chain(beyond).filter(|it| !reason.contains(it)).collect();
    Judgement { verdict: safety(evidence, exit), exit, reason, parts, warnings }
}

fn decide(evidence: &Evidence) -> (Exit, Reason) {
    let standing = evidence.standing();
    if let Some(violation) = first_violation(evidence) {
        let control = evidence
            .control_run
            .iter()
            .map(|folder| format!("the test also fails without faults; see `{folder}` in its folder"));
        return (Exit::Violation, Reason::new(violation.sentence()).with(control));
    }
    let trouble = worst_trouble(evidence);
    if evidence.is_interrupted {
        let reason = Reason::new("interrupted").with(trouble.map(|it| it.sentence.clone()));
        return (Exit::Interrupted, reason.with([until_then(evidence)]));
    }
    if let Some(Trouble { kind, sentence, .. }) = trouble {
        return match kind {
            TroubleKind::SetUp => (Exit::BadInput, Reason::new(sentence)),
            TroubleKind::Checker => (Exit::Trouble, Reason::new(sentence)),
            _ => (Exit::Trouble, Reason::new(sentence).with([until_then(evidence)])),
        };
    }
    // A system that did not recover explains the other missed limits, and the checks that lack their final reads.
    let mut recoveries = standing.iter().filter(|it| it.checker == RECOVERY).map(|it| it.sentence());
    if let Some(first) = recoveries.next() {
        return (Exit::Gate, Reason::new(first).with(recoveries));
    }
    if let Some(gap) = gaps(evidence, Weight::Unknown).next() {
        let missed = standing.first().map(|limit| format!("a limit was missed, too: {}", limit.sentence()));
        return (Exit::Unknown, Reason::new(&gap.sentence).with(missed));
    }
    if let Some(limit) = standing.first() {
        return (Exit::Gate, Reason::new(limit.sentence()));
    }
    let mut decisive = sentences(evidence, Weight::ProvesNothing);
    let remarks = sentences(evidence, Weight::Remark);
    match decisive.next() {
        Some(first) => (Exit::Nothing, Reason::new(first).with(decisive).with(remarks)),
        None => (Exit::Valid, approval(evidence).with(remarks)),
    }
}

fn first_violation(evidence: &Evidence) -> Option<&Accusation> {
    evidence.standing().into_iter().find(|it| !it.is_limit())
}

fn approval(evidence: &Evidence) -> Reason {
    match evidence.idle_checkers.as_slice() {
        [] => Reason::new(Exit::Valid.meaning()),
        idle => Reason::new("no checker found a violation").with([format!("not judged: {}", idle.join(", "))]),
    }
}

fn sentences(evidence: &Evidence, weight: Weight) -> impl Iterator<Item = String> {
    gaps(evidence, weight).map(|gap| gap.sentence.clone())
}

fn safety(evidence: &Evidence, exit: Exit) -> Verdict {
    let is_open = |gap: &Gap| matches!(&gap.kind, GapKind::Undecided { checker } if !is_gate(checker));
    match exit {
        Exit::Violation => Verdict::Invalid,
        _ if !evidence.troubles.is_empty() || evidence.gaps.iter().any(is_open) => Verdict::Unknown,
        _ => Verdict::Valid,
    }
}

fn gaps(evidence: &Evidence, weight: Weight) -> impl Iterator<Item = &Gap> {
    evidence.gaps.iter().filter(move |gap| gap.weight == weight)
}

fn worst_trouble(evidence: &Evidence) -> Option<&Trouble> {
    evidence.troubles.iter().min_by_key(|trouble| Reverse(trouble.kind))
}

fn not_counted(accusation: &Accusation, evidence: &Evidence) -> Option<String> {
    let (rule, sentence) = (evidence.excuse(accusation)?.rule(), accusation.sentence());
    Some(format!(
        "this may follow from a failure that is not the system's, so by the rule `{rule}` it does not count: {sentence}"
    ))
}

/// Returns the last remark on a run that has no violation, and did not end as planned.
fn until_then(evidence: &Evidence) -> String {
    let excused = evidence.accusations.iter().filter(|it| !it.is_limit()).find_map(|it| not_counted(it, evidence));
    match (excused, evidence.standing().into_iter().find(|it| it.checker != RECOVERY)) {
        (Some(excused), _) => excused,
        (None, Some(limit)) => format!("until then, a limit was missed: {}", limit.sentence()),
        (None, None) => "nothing was violated until then".to_owned(),
    }
}

/// Returns the decided reason with the assumptions of the run, in one sentence.
fn sentence(evidence: &Evidence, exit: Exit, decided: &Reason) -> String {
    let remarks = Vec::from_iter(sentences(evidence, Weight::Remark));
    let mut sentence = match exit == Exit::Valid && !remarks.is_empty() {
        true => format!("{}; but {}", approval(evidence), remarks.join("; ")),
        false => decided.to_string(),
    };
    if is_loss_expected(evidence, exit) {
        sentence = format!("{BEYOND}. {sentence}");
    }
    sentence.extend(file_system(evidence, exit).map(|remark| format!(" ({remark})")));
    as_promised(evidence, sentence)
}

/// As [`sentence`], in parts. The error of a failed program says more than its exit status, and replaces it.
fn parts(evidence: &Evidence, exit: Exit, decided: Reason, leading: Option<&Accusation>) -> Reason {
    let line = leading.and_then(Accusation::in_own_words).unwrap_or(decided.line);
    Reason::new(as_promised(evidence, line))
        .with(decided.remarks)
        .with(is_loss_expected(evidence, exit).then(|| BEYOND.to_owned()))
        .with(file_system(evidence, exit))
}

fn is_loss_expected(evidence: &Evidence, exit: Exit) -> bool {
    let is_broken = exit == Exit::Violation || evidence.standing().iter().any(|it| it.checker == RECOVERY);
    evidence.is_beyond_contract && is_broken
}

fn file_system(evidence: &Evidence, exit: Exit) -> Option<String> {
    let name = evidence.file_system.as_ref().filter(|_| [Exit::Violation, Exit::Gate].contains(&exit))?;
    Some(format!("file system: {name}"))
}

fn as_promised(evidence: &Evidence, text: String) -> String {
    match &evidence.promise {
        Some(promise) => format!("as {promise}: {text}"),
        None => text,
    }
}

impl Evidence {
    /// Writes the judgement into the results of the run, and takes excused violations from their checkers. It may be called
    /// again after troubles were added.
    pub fn conclude(&self, results: &mut Results) {
        let Judgement { verdict, exit, reason, warnings, .. } = judge(self);
        results.verdict = verdict;
        results.exit_code = exit.into();
        results.reason = reason;
        results.obstacles = self.obstacles();
        self.count_excuses(results);
        for warning in warnings {
            if !results.warnings.contains(&warning) {
                results.warnings.push(warning);
            }
        }
        for excused in self.accusations.iter().filter(|it| self.excuse(it).is_some()) {
            let Some(result) = results.checkers.get_mut(&excused.checker) else { continue };
            result.violations.retain(|it| (&it.summary, it.time) != (&excused.summary, excused.time));
            (result.verdict, result.summary) = match result.violations.first() {
                Some(first) => (Verdict::Invalid, first.summary.clone()),
                None => (Verdict::Unknown, format!("{}, which may not be the system's doing", excused.summary)),
            };
        }
    }

    fn obstacles(&self) -> Obstacles {
        let not_recovered = self.standing().into_iter().find(|it| it.checker == RECOVERY && !self.is_interrupted);
        let not_judged = gaps(self, Weight::ProvesNothing).find(|gap| !gap.is_closed_by_other_trials());
        Obstacles {
            interrupted: self.is_interrupted,
            trouble: worst_trouble(self).map(|trouble| trouble.sentence.clone()),
            unknown: gaps(self, Weight::Unknown).next().map(|gap| gap.sentence.clone()),
            not_recovered: not_recovered.map(Accusation::sentence),
            not_judged: not_judged.map(|gap| gap.sentence.clone()),
        }
    }
}
