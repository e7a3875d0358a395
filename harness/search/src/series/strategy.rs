//! The choice of the tests in a series.

use super::Outcome;
use crate::{nemesis::PlannedFault, simulation::Variation, test::RunSpec};
use std::time::{Duration, Instant};

pub trait Strategy {
    type Error;

    /// Returns the next test. After `None`, it is asked again when a running test has ended. If none runs, the series ends.
    ///
    /// # Errors
    /// If the series cannot go on.
    fn propose(&mut self) -> Result<Option<Proposal>, Self::Error>;

    /// Receives the outcome of a test as soon as it has ended.
    ///
    /// # Errors
    /// If the series cannot go on.
    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Self::Error>;

    /// Returns whether the tests that still run are of no more use. They are then interrupted, and observed as usual.
    fn is_done(&self) -> bool {
        false
    }

    /// Returns the time at which a test is interrupted. If it does not end then, it is abandoned, and observed without
    /// results.
    fn deadline(&self, _proposal: &Proposal) -> Option<Instant> {
        None
    }

    /// Returns the time after which it is asked for a test again, even if none has ended.
    #[doc(hidden)]
    fn ask_again_after(&self) -> Option<Duration> {
        None
    }

    /// Returns the variation of the test that it has just proposed.
    #[doc(hidden)]
    fn variation(&self) -> Variation {
        Variation::None
    }

    /// Returns the CPU time after which a simulation is interrupted.
    #[doc(hidden)]
    fn cpu_limit(&self, _proposal: &Proposal) -> Option<Duration> {
        None
    }

    /// Receives the CPU time of a simulation, right before its outcome.
    #[doc(hidden)]
    fn observe_cpu(&mut self, _proposal: &Proposal, _cpu: Duration) {}

    /// Returns the number of all tests, if it is known.
    fn planned(&self) -> Option<usize> {
        None
    }
}

/// A test with its faults.
#[derive(Clone, Debug)]
pub struct Proposal {
    /// The words by which the user tells this test from others with the same seed, such as the name of a bug.
    pub label: String,
    /// The nemeses as the user has named them, such as `partition+kill` or `all`.
    pub nemesis: String,
    pub test: RunSpec,
    pub faults: Vec<PlannedFault>,
}

impl Proposal {
    pub fn new(label: impl Into<String>, (test, faults): (RunSpec, Vec<PlannedFault>)) -> Proposal {
        Proposal { label: label.into(), nemesis: test.nemesis.join("+"), test, faults }
    }

    pub(super) fn name(&self) -> String {
        format!("{}, seed {}", self.label, self.test.seed)
    }
}

/// The strategy whose tests are known beforehand.
pub(super) struct List<'a, E> {
    pub proposals: std::vec::IntoIter<Proposal>,
    pub planned: usize,
    pub observe: &'a mut dyn FnMut(&Outcome) -> Result<(), E>,
}

impl<E> Strategy for List<'_, E> {
    type Error = E;

    fn propose(&mut self) -> Result<Option<Proposal>, E> {
        Ok(self.proposals.next())
    }

    fn observe(&mut self, _proposal: &Proposal, outcome: &Outcome) -> Result<(), E> {
        (self.observe)(outcome)
    }

    fn planned(&self) -> Option<usize> {
        Some(self.planned)
    }
}
