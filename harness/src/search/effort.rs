//! Fits the load and the length of deterministic trials to the CPU time that they cost.
//!
//! The load falls first, because a lower one gives more faults for the same time. Shorter trials give no more faults, only
//! more workloads and settings, so the length falls only if the budget is small for the system.

use super::Rng;
use rand::RngExt;
use std::time::Duration;

/// A trial that costs no more than this keeps its whole load, in CPU seconds. Those of a small native program, such as
/// Whitewater's own store, cost less.
const CHEAP_S: f64 = 2.0;
/// Below a quarter of the load, timers and starts of programs make most of the cost.
const LOAD_MIN: f64 = 0.25;
/// The trials that a budget should hold: about ten for the first try of each kind of fault, and three times as many after that.
const TRIALS_MIN: f64 = 40.0;
/// A trial has about three episodes, and needs at least one.
const LENGTH_MIN: f64 = 0.3;
/// The weight of the last trial in the estimate. The costs of two trials differ by a factor of up to ten.
const WEIGHT: f64 = 0.25;

/// A trial is cut short if it costs this many times as much as expected, and this share of the budget. Costs depend on the
/// faults far more than on the load if nodes exchange messages without a pause, which takes almost no virtual time.
const OVERRUN: u32 = 4;
const BUDGET_SHARE_MAX: f64 = 0.1;
/// The words for such trials in the verdict line.
pub(super) const CUT_SHORT: &str = "the simulation took too much CPU time, and was cut short";

/// Returns the CPU time after which a trial is cut short, in a search that has this `budget` of CPU time.
pub(super) fn cpu_limit(expected: Duration, budget: Duration) -> Duration {
    (expected * OVERRUN).max(budget.mul_f64(BUDGET_SHARE_MAX))
}

/// The shares of the usual rate and of the usual length that a trial gets.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Effort {
    pub load: f64,
    pub length: f64,
}

impl Effort {
    pub const FULL: Effort = Effort { load: 1.0, length: 1.0 };

    /// Draws whether a trial may have faults that last until availability is judged. One of those outlasts a short trial.
    pub fn has_long_faults(self, rng: &mut Rng) -> bool {
        self.length == 1.0 || rng.random_bool(self.length)
    }
}

/// The estimated cost of a trial with the full effort, in CPU seconds. It is 0 until a simulation has ended.
#[derive(Default)]
pub(super) struct Price(f64);

impl Price {
    /// Estimates the price from a simulation that measures the system. It has the mean rate of a trial.
    pub fn of_first(cpu_per_second: f64, length: Duration) -> Price {
        Price(cpu_per_second * length.as_secs_f64())
    }

    /// Notes the cost of a drawn trial. A part of it does not fall with the effort; the price then rises, until the trials are
    /// cheap enough or the effort is at its minimum.
    pub fn note(&mut self, effort: Effort, cpu: Duration) {
        let price = cpu.as_secs_f64() / (effort.load * effort.length);
        self.0 += WEIGHT * (price - self.0);
    }

    /// Returns the effort for the next trial of a search that has this CPU time in all.
    pub fn effort(&self, budget: Duration) -> Effort {
        let affordable_s = budget.as_secs_f64() / TRIALS_MIN;
        let load = (CHEAP_S / self.0).clamp(LOAD_MIN, 1.0);
        let length = (affordable_s.max(CHEAP_S) / (self.0 * load)).clamp(LENGTH_MIN, 1.0);
        Effort { load, length }
    }
}
