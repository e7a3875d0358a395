//! Failures that come only after the user's last checks. These may have removed data that the drivers need, so the load
//! that Whitewater adds must not accuse the system.

use super::{Accusation, Evidence, Gap, Manner, Topic, Weight};
use crate::checker::{Results, Verdict};

impl Evidence {
    /// Returns whether a control run has to decide about this accusation. Nothing excuses a bad access.
    pub fn may_follow_from_checks(&self, accusation: &Accusation) -> bool {
        self.after_checks.contains(&accusation.origin.identity)
            && self.ends.iter().all(|end| end.facts.manner != Manner::BadAccess)
    }

    /// Replaces each such accusation by a note if its checker also fails in a run without faults, and only after the checks.
    /// The messages may depend on chance, so they need not be the same. A run that postpones the checks has to follow.
    pub fn excuse_by_checks(&mut self, without_faults: &Evidence, results: &mut Results) {
        let is_excused = |own: &Accusation| {
            let mut alike = without_faults.accusations.iter().filter(|other| other.checker == own.checker);
            alike.any(|other| without_faults.may_follow_from_checks(other))
        };
        self.withdraw(is_excused, Gap::skipped(Topic::CausedByChecks, ""), results);
    }

    /// Leaves each such accusation undecided if a run that postpones the checks lacks it. It may need both them and a fault.
    pub fn doubt_by_checks(&mut self, postponed: &Evidence, results: &mut Results) {
        let is_lacking = |own: &Accusation| !postponed.accusations.iter().any(|other| other.is_same_bug(own));
        let gap = Gap { weight: Weight::Unknown, ..Gap::skipped(Topic::MaybeCausedByChecks, "") };
        self.withdraw(is_lacking, gap, results);
    }

    fn withdraw(&mut self, is_chosen: impl Fn(&Accusation) -> bool, gap: Gap, results: &mut Results) {
        let chosen = self.accusations.iter().filter(|own| self.may_follow_from_checks(own) && is_chosen(own));
        let chosen = Vec::from_iter(chosen.cloned());
        self.accusations.retain(|accusation| !chosen.contains(accusation));
        let verdict = if gap.weight == Weight::Unknown { Verdict::Unknown } else { Verdict::Valid };
        for Accusation { checker, summary, time, .. } in chosen {
            self.gaps.push(Gap { sentence: format!("{}: {summary}", gap.sentence), ..gap.clone() });
            let Some(result) = results.checkers.get_mut(&checker) else { continue };
            result.violations.retain(|violation| (&violation.summary, violation.time) != (&summary, time));
            (result.verdict, result.summary) = match result.violations.first() {
                Some(first) => (Verdict::Invalid, first.summary.clone()),
                None => (verdict, "no violation before the end of the last checks".to_owned()),
            };
        }
    }
}
