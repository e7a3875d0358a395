//! The verdict and the exit code of a run. The first of these that applies decides:
//!
//! | the evidence has | exit code |
//! | --- | --- |
//! | a violation that no trouble may have caused | 1 |
//! | an interruption | 130 |
//! | a mistake in the set-up, or another trouble | 254, 255 |
//! | a checker that could not decide | 2 |
//! | a missed limit | 3 |
//! | a gap because of which the run proves nothing | 4 |
//! | none of these | 0 |
//!
//! Each gap, trouble and excused accusation is in the reason, or else among the warnings.

use super::{Accusation, Evidence, Gap, GapKind, Trouble, TroubleKind, Weight};
use crate::{
    checker::{Obstacles, Results, Verdict, judge::is_gate},
    exit::Exit,
    symptom::RECOVERY,
};
use std::cmp::Reverse;

const BEYOND: &str = "beyond the contract: losses are expected";

#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Judgement {
    /// Whether the system was safe. Limits do not count here.
    pub verdict: Verdict,
    pub exit: Exit,
    pub reason: String,
    pub warnings: Vec<String>,
}

pub fn judge(evidence: &Evidence) -> Judgement {
    let (exit, reason) = decide(evidence);
    let reason = with_assumptions(evidence, exit, reason);
    let gaps = evidence.gaps.iter().map(|gap| gap.sentence.clone());
    let troubles = evidence.troubles.iter().map(|trouble| trouble.sentence.clone());
    let excused = evidence.accusations.iter().filter(|it| evidence.excuse(it).is_some()).map(not_counted);
    let beyond = evidence
        .is_beyond_contract
        .then(|| format!("{BEYOND}; faults may have left no good copy of what was committed"));
    let warnings = gaps.chain(troubles).chain(excused).chain(beyond).filter(|it| !reason.contains(it)).collect();
    Judgement { verdict: safety(evidence, exit), exit, reason, warnings }
}

fn decide(evidence: &Evidence) -> (Exit, String) {
    let standing = evidence.standing();
    if let Some(violation) = standing.iter().find(|it| !it.is_limit()) {
        return (Exit::Violation, violation.sentence());
    }
    let trouble = worst_trouble(evidence);
    if evidence.is_interrupted {
        let also = trouble.map(|it| format!("; {}", it.sentence)).unwrap_or_default();
        return (Exit::Interrupted, format!("interrupted{also}{}", until_then(evidence)));
    }
    if let Some(Trouble { kind, sentence, .. }) = trouble {
        return match kind {
            TroubleKind::SetUp => (Exit::BadInput, sentence.clone()),
            TroubleKind::Checker => (Exit::Trouble, sentence.clone()),
            _ => (Exit::Trouble, format!("{sentence}{}", until_then(evidence))),
        };
    }
    if let Some(gap) = gaps(evidence, Weight::Unknown).next() {
        return (Exit::Unknown, gap.sentence.clone());
    }
    // A cluster that did not recover explains the other missed limits.
    if let Some(limit) = standing.iter().min_by_key(|it| it.checker != RECOVERY) {
        return (Exit::Gate, limit.sentence());
    }
    let named = gaps(evidence, Weight::ProvesNothing).chain(gaps(evidence, Weight::Remark));
    let named = Vec::from_iter(named.map(|gap| gap.sentence.as_str())).join("; ");
    if gaps(evidence, Weight::ProvesNothing).next().is_some() {
        return (Exit::Nothing, named);
    }
    let approval = match evidence.idle_checkers.as_slice() {
        [] => Exit::Valid.meaning().to_owned(),
        idle => format!("no checker found a violation; not judged: {}", idle.join(", ")),
    };
    (Exit::Valid, if named.is_empty() { approval } else { format!("{approval}; but {named}") })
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

fn not_counted(accusation: &Accusation) -> String {
    format!("this may follow from a failure that is not the system's, and does not count: {}", accusation.sentence())
}

/// Returns the end of the reason of a run that has no violation, and did not end as planned.
fn until_then(evidence: &Evidence) -> String {
    let excused = evidence.accusations.iter().find(|it| !it.is_limit());
    match (excused, evidence.standing().into_iter().find(|it| it.checker != RECOVERY)) {
        (Some(excused), _) => format!("; {}", not_counted(excused)),
        (None, Some(limit)) => format!("; until then, a limit was missed: {}", limit.sentence()),
        (None, None) => "; nothing was violated until then".to_owned(),
    }
}

fn with_assumptions(evidence: &Evidence, exit: Exit, mut reason: String) -> String {
    let is_broken = exit == Exit::Violation || evidence.standing().iter().any(|it| it.checker == RECOVERY);
    if evidence.is_beyond_contract && is_broken {
        reason = format!("{BEYOND}. {reason}");
    }
    if let Some(promise) = &evidence.promise {
        reason = format!("as {promise}: {reason}");
    }
    if let Some(name) = evidence.file_system.as_ref().filter(|_| [Exit::Violation, Exit::Gate].contains(&exit)) {
        reason += &format!(" (file system: {name})");
    }
    reason
}

impl Evidence {
    /// Writes the judgement into the results of the run, and takes excused violations from their checkers. It may be called
    /// again after troubles were added.
    pub(crate) fn conclude(&self, results: &mut Results) {
        let Judgement { verdict, exit, reason, warnings } = judge(self);
        results.verdict = verdict;
        results.exit_code = exit.into();
        results.reason = reason;
        results.obstacles = self.obstacles();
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
        let not_judged = gaps(self, Weight::ProvesNothing).find(|gap| gap.kind != GapKind::Faults);
        Obstacles {
            interrupted: self.is_interrupted,
            trouble: worst_trouble(self).map(|trouble| trouble.sentence.clone()),
            unknown: gaps(self, Weight::Unknown).next().map(|gap| gap.sentence.clone()),
            not_recovered: not_recovered.map(Accusation::sentence),
            not_judged: not_judged.map(|gap| gap.sentence.clone()),
        }
    }
}
