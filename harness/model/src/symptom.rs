//! The violated properties of a run, without their details.

use crate::{
    checker::{Results, Verdict, Witness, judge::is_gate},
    exit::Exit,
};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The name that stands for a checker if the healed cluster did not serve again.
pub const RECOVERY: &str = "recovery";

/// The identity of a violation. Two violations are the same if the same checker found them and they break the same
/// property.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Symptom {
    /// The name of the checker.
    pub checker: String,
    /// The name of the property.
    pub property: String,
}

/// Formats the symptom as `raft-safety: Election Safety`. Accept files have this form, so it must not change.
impl fmt::Display for Symptom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.checker, self.property)
    }
}

impl Symptom {
    /// Returns it for a reader. The property of a command is its success, which would read as the opposite.
    #[doc(hidden)]
    pub fn phrase(&self) -> String {
        let command = self.property.strip_prefix(crate::test::Commands::PROPERTY);
        command.map_or_else(|| self.to_string(), |command| format!("{command} failed"))
    }

    /// Returns whether this is a violation of safety, and not a missed limit such as that of the availability.
    pub fn is_safety(&self) -> bool {
        !is_gate(&self.checker) && self.checker != RECOVERY
    }

    /// Returns whether the system has not come back after the faults, which no load explains.
    #[doc(hidden)]
    pub fn is_of_recovery(&self) -> bool {
        self.checker == RECOVERY || self.checker == crate::test::HEALTH
    }

    /// Returns the symptoms in the results of a run, each with the time at which it was first seen, in ns since the
    /// start of the workload, if that is known. Violations that clients saw come before those found in the nodes'
    /// traces, because they are more informative. If a run failed with the exit code for a missed limit but no checker
    /// reports a violation, the cluster did not recover.
    pub fn all(results: &Results) -> Vec<(Symptom, Option<u64>)> {
        let mut all = Vec::<(Symptom, Option<u64>)>::new();
        let invalid = results.checkers.iter().filter(|(_, result)| result.verdict == Verdict::Invalid);
        let mut violations: Vec<_> = invalid
            .flat_map(|(name, result)| result.violations.iter().map(move |violation| (name, violation)))
            .collect();
        violations.sort_by_key(|(_, violation)| matches!(violation.witness, Witness::Nodes { .. }));
        for (checker, violation) in violations {
            let symptom = Symptom { checker: checker.clone(), property: violation.property.clone() };
            match all.iter_mut().find(|(known, _)| *known == symptom) {
                Some((_, first)) => *first = (*first).into_iter().chain(violation.time).min(),
                None => all.push((symptom, violation.time)),
            }
        }
        if all.is_empty() && Exit::of(results) == Exit::Gate {
            all.push((Symptom { checker: RECOVERY.to_owned(), property: "Recovery".to_owned() }, None));
        }
        all
    }
}
