//! Faults never make a verdict kinder, so the failures of a control run count as those of its test.

use super::doubts::Control;
use crate::{
    checker::{CheckResult, Results, Verdict, Violation, Witness},
    shrink::cause::nemeses_before,
    verdict::{Accusation, Evidence, Gap, GapKind, InControlRun, Origin, Weight},
};
use std::path::PathBuf;

/// The part of a test that its control run lacks.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Without {
    Faults,
    EarlyChecks,
}

impl Without {
    /// Returns the folder, within that of the test, for such a run that has failed.
    pub fn folder(self) -> &'static str {
        match self {
            Without::Faults => "without-faults",
            Without::EarlyChecks => "later-checks",
        }
    }

    pub fn words(self) -> &'static str {
        match self {
            Without::Faults => "without faults",
            Without::EarlyChecks => "with later checks",
        }
    }
}

fn place_of(failure: &Accusation, control: &Control, without: Without) -> InControlRun {
    let folder = PathBuf::from(without.folder());
    match &failure.origin.control {
        // A run with later checks has control runs of its own.
        Some(inner) => InControlRun { folder: folder.join(&inner.folder), ..inner.clone() },
        None => InControlRun { folder, time: failure.time, nemeses: nemeses_before(failure, &control.results) },
    }
}

/// Adds the violations and the failed recovery of a control run, and marks those of the test that need no faults. Returns
/// whether the control run has to be kept for that. Other limits are left out, because a busy machine may miss them.
pub(super) fn adopt(control: &Control, without: Without, evidence: &mut Evidence, results: &mut Results) -> bool {
    let folder = without.folder();
    let (place, fact) = match without {
        Without::Faults => ("in a control run without faults", "The test also fails without faults"),
        Without::EarlyChecks => (
            "in a second run with later checks; see the folder `later-checks`",
            "The test fails if its load goes on before the last checks",
        ),
    };
    let mut failures = control.evidence.standing();
    failures.retain(|failure| !failure.is_limit() || failure.symptom().is_of_recovery());
    failures.retain(|failure| !control.evidence.may_follow_from_checks(failure));
    let has_failed = without == Without::Faults && !failures.is_empty();
    if has_failed {
        evidence.control_run = Some(folder.to_owned());
        for own in &mut evidence.accusations {
            let same = failures.iter().find(|failure| own.is_same_bug(failure));
            own.origin.control = same.map(|failure| place_of(failure, control, without));
        }
    }
    failures.retain(|failure| !evidence.standing().iter().any(|own| own.is_same_bug(failure)));
    for failure in &failures {
        let summary = format!("{} ({place})", failure.summary);
        let origin = Origin { control: Some(place_of(failure, control, without)), ..failure.origin.clone() };
        // Its times and its operations are those of another history.
        evidence.accusations.push(Accusation { summary: summary.clone(), time: None, origin, ..(*failure).clone() });
        let Some(own) = control.results.checkers.get(&failure.checker) else { continue };
        let original = own.violations.iter().find(|violation| violation.summary == failure.summary);
        let mut explanation = vec![format!("{fact}. The folder `{folder}` of this run has that run.")];
        explanation.extend(original.into_iter().flat_map(|violation| violation.explanation.clone()));
        let violation =
            Violation { property: failure.property.clone(), summary, explanation, time: None, witness: Witness::None };
        let result: &mut CheckResult = results.checkers.entry(failure.checker.clone()).or_default();
        if result.verdict != Verdict::Invalid {
            result.verdict = Verdict::Invalid;
            result.summary.clone_from(&violation.summary);
        }
        result.violations.push(violation);
    }
    if !failures.is_empty() {
        let sentence = format!(
            "the charts and the history show the first run; for the one {}, give its folder `{folder}` to \
             `whitewater report` or `whitewater explain`",
            without.words()
        );
        evidence.gaps.push(Gap::new(GapKind::Operations, Weight::Warning, sentence));
    }
    has_failed || !failures.is_empty()
}
