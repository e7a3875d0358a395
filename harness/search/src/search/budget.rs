//! The budget of a search, and its only clock.
//!
//! With a number of trials, no choice depends on the wall clock or on that number: the search acts as if the same time were
//! always left, and takes the cost of a simulation from its system calls. So a seed fixes the sequence of trials.

use std::time::{Duration, Instant};

/// The share of the time for triage. One finding needs 10 to 30 trials to be shrunk, and this share has that many from a
/// budget of a few minutes on.
pub(super) const TRIAGE_SHARE: f64 = 0.35;
/// The same while faults or crash points have had no try. Another bug is then worth more than a smaller finding.
pub(super) const EARLY_TRIAGE_SHARE: f64 = 0.25;
/// Triage may use its share of the first of so many parts of the budget at once.
const ADVANCE_PARTS: u32 = 4;
/// One trial should take at most one of so many parts of the budget.
pub(super) const TRIAL_PARTS: u32 = 8;
/// The runs of the saved tests get one of so many parts of the budget. If more is left, they may take this time in any case.
const SAVED_TESTS_PARTS: u32 = 8;
const SAVED_TESTS_TIME: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// With `trials`, the time for which trials are sized.
    pub time: Duration,
    pub trials: Option<u64>,
    /// The number of trials at a time, if the user has chosen it.
    pub jobs: Option<usize>,
}

pub(super) struct Budget {
    pub start: Instant,
    time: Duration,
    /// The time for real trials, which the budget lacks while the trials are deterministic.
    pub reserved: Duration,
    /// The time that the trials leave for the runs of the saved tests.
    for_saved_tests: Duration,
    /// The number of all trials after which no source gets another one.
    pub last_trial: Option<u64>,
    /// The time of the searches that this one continues, in seconds.
    earlier_s: f64,
    /// The time that triage has taken of the whole machine.
    pub triage: Duration,
}

impl Budget {
    pub fn new(limits: Limits, earlier_trials: u64, earlier_s: f64) -> Budget {
        Budget {
            start: Instant::now(),
            time: limits.time,
            reserved: Duration::ZERO,
            for_saved_tests: Duration::ZERO,
            last_trial: limits.trials.map(|trials| earlier_trials.saturating_add(trials)),
            earlier_s,
            triage: Duration::ZERO,
        }
    }

    pub fn counts_trials(&self) -> bool {
        self.last_trial.is_some()
    }

    pub fn total(&self) -> Duration {
        self.time - self.reserved
    }

    pub fn left(&self) -> Duration {
        if self.counts_trials() {
            self.time
        } else {
            self.total().saturating_sub(self.start.elapsed() + self.for_saved_tests)
        }
    }

    pub fn reserve_for_saved_tests(&mut self, expected: Duration) {
        self.for_saved_tests = expected.min(self.time / SAVED_TESTS_PARTS);
    }

    /// Returns the time by which the runs of the saved tests have to end, if they begin now.
    pub fn end_of_saved_tests(&self) -> Option<Instant> {
        // The last trials may have outlasted the budget.
        let left = self.time.saturating_sub(self.start.elapsed()).max(self.for_saved_tests);
        self.deadline(left.min(SAVED_TESTS_TIME.max(self.time / SAVED_TESTS_PARTS)))
    }

    pub fn left_for_triage(&self, share: f64) -> Duration {
        if self.counts_trials() { self.time } else { self.total().mul_f64(share).saturating_sub(self.triage) }
    }

    /// Returns whether triage has had more than this share of the time so far. The user may end a search at any time.
    pub fn is_triage_ahead(&self, share: f64) -> bool {
        !self.counts_trials() && self.triage > self.start.elapsed().max(self.total() / ADVANCE_PARTS).mul_f64(share)
    }

    /// Returns the time at which a trial that may take so long is interrupted.
    pub fn deadline(&self, allowed: Duration) -> Option<Instant> {
        (!self.counts_trials()).then(|| Instant::now() + allowed)
    }

    pub fn now_s(&self) -> f64 {
        self.earlier_s + self.start.elapsed().as_secs_f64()
    }
}
