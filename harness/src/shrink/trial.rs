//! The interface for running the trials of a search.

use super::{Scenario, Tempo};
use crate::{
    checker::{Results, Verdict, Witness, judge::is_gate},
    exit::Exit,
    statistics::Rate,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, time::Duration};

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

/// Formats the symptom as `raft-safety: Election Safety`.
impl fmt::Display for Symptom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.checker, self.property)
    }
}

impl Symptom {
    /// Returns whether this is a violation of safety, and not a missed limit such as that of the availability.
    pub fn is_safety(&self) -> bool {
        !is_gate(&self.checker) && self.checker != RECOVERY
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

/// The result of a trial.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trial {
    /// The symptoms, each with the time at which it was first seen, in ns since the start of the workload, if that is
    /// known.
    pub shown: BTreeMap<Symptom, Option<u64>>,
}

/// The results of several trials of one scenario that ran at the same time.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    /// The result of each trial. It is empty if the user interrupted the search.
    pub trials: Vec<Trial>,
    /// The time that the whole batch took.
    pub cost: Duration,
}

/// A candidate and the result of its trials.
#[derive(Clone, Debug)]
pub struct Step {
    /// A description of the change: `without 3 of 6 faults`.
    pub change: String,
    pub scenario: Scenario,
    /// How often the candidate showed the symptom.
    pub rate: Rate,
    /// Whether the search continues from this candidate.
    pub is_accepted: bool,
    /// The time that the search has taken so far.
    pub spent: Duration,
}

/// Runs the trials of a search.
pub trait TrialRunner {
    /// The reason why trials cannot be run.
    type Error;
    /// Runs `count` trials of a scenario at the same time, or fewer if the machine does not bear them.
    ///
    /// # Errors
    /// If the trials cannot be run. The search then ends.
    fn try_out(&mut self, scenario: &Scenario, count: usize) -> Result<Batch, Self::Error>;
    /// Returns how fast the system is.
    fn tempo(&self) -> Tempo {
        Tempo::default()
    }
    /// Returns whether any nodes of the system can be left out, and the others renamed.
    fn are_nodes_alike(&self) -> bool {
        true
    }
    /// Receives the result of a candidate, for progress reports.
    fn tell(&mut self, step: &Step) {
        let _ = step;
    }
}
