//! Violations that nodes show only after the user's last checks. These may have removed data that the drivers need, so the load
//! that Whitewater adds must not accuse the system.

use super::{Accusation, Evidence, Gap, Manner, Topic};
use crate::checker::{Results, Verdict};

impl Evidence {
    /// Returns whether a control run has to decide about this accusation. Nothing excuses a bad access.
    pub fn may_follow_from_checks(&self, accusation: &Accusation) -> bool {
        self.after_checks.contains(&accusation.origin.identity)
            && self.ends.iter().all(|end| end.facts.manner != Manner::BadAccess)
    }

    /// Replaces each such accusation by a note if its checker also fails in a run without faults, and only after the checks.
    /// The messages may depend on chance, so they need not be the same. A run without the checks has to follow.
    pub fn excuse_by_checks(&mut self, control: &Evidence, results: &mut Results) {
        let is_excused = |own: &&Accusation| {
            let is_alike = |other: &Accusation| other.checker == own.checker && control.may_follow_from_checks(other);
            self.may_follow_from_checks(own) && control.accusations.iter().any(is_alike)
        };
        let excused = Vec::from_iter(self.accusations.iter().filter(is_excused).cloned());
        self.accusations.retain(|accusation| !excused.contains(accusation));
        for Accusation { checker, summary, time, .. } in excused {
            self.gaps.push(Gap::skipped(Topic::CausedByChecks, &format!(": {summary}")));
            let Some(result) = results.checkers.get_mut(&checker) else { continue };
            result.violations.retain(|violation| (&violation.summary, violation.time) != (&summary, time));
            (result.verdict, result.summary) = match result.violations.first() {
                Some(first) => (Verdict::Invalid, first.summary.clone()),
                None => (Verdict::Valid, "no violation before the end of the last checks".to_owned()),
            };
        }
    }
}
