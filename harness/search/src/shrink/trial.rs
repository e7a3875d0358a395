//! The interface for running the trials of a search.

use super::{Scenario, Symptom, Tempo};
use crate::statistics::Rate;
use std::{collections::BTreeMap, time::Duration};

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
    /// Returns whether a trial can be repeated exactly. One that shows the symptom is then enough.
    fn is_exact(&self) -> bool {
        false
    }
    /// Receives the result of a candidate, for progress reports.
    fn tell(&mut self, step: &Step) {
        let _ = step;
    }
}
