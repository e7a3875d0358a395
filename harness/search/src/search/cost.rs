//! Estimates the cost of simulations, and fits their load and their length to it.
//!
//! The load falls first, because a lower one gives more faults for the same time. Shorter trials give no more faults, only
//! more workloads and settings, so the length falls only if the budget is small for the system. If the start of the
//! cluster costs much, as with a long `setup`, the length grows, so that many faults share one start.

use super::{
    Trial,
    draw::{PLAIN_RATE, QUIET_RATE, SIMULATED_RATE_MAX},
};
use crate::{
    nemesis::{Need, PlannedFault},
    test::RunSpec,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A trial with no more CPU time than this keeps its whole load. Those of a small native program cost less.
pub(super) const CHEAP: Duration = Duration::from_secs(2);
/// With less of the load, timers and starts make most of the cost. With less of the length, no episode fits.
const EFFORT_MIN: f64 = 0.25;
/// The trials that a budget should hold: about ten for the first tries, and three times as many after that.
const TRIALS_MIN: u32 = 40;
/// The faults of a trial should cost so many times as much as its start.
const STARTS: u32 = 3;
/// The usual CPU time for one system call of a simulation.
const CALL: Duration = Duration::from_micros(30);

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Cost {
    pub wall: Duration,
    pub cpu: Duration,
}

impl Cost {
    /// Returns a cost that no load of the machine changes.
    pub fn of_calls(calls: u64) -> Cost {
        let time = CALL.mul_f64(calls as f64);
        Cost { wall: time, cpu: time }
    }

    fn times(self, factor: f64) -> Cost {
        Cost { wall: self.wall.mul_f64(factor), cpu: self.cpu.mul_f64(factor) }
    }

    pub fn plus(self, other: Cost) -> Cost {
        Cost { wall: self.wall + other.wall, cpu: self.cpu + other.cpu }
    }
}

/// The shares of the usual rate and of the usual length that a trial gets.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Effort {
    pub load: f64,
    pub length: f64,
}

impl Effort {
    pub const FULL: Effort = Effort { load: 1.0, length: 1.0 };
}

/// The cost of the last simulations and their [work](work_per_second). Older trials count less and less.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Costs {
    /// Without their starts.
    spent: Cost,
    work: u64,
    start: Cost,
}

/// Returns the operations of a second. The timers of an idle system count as a few of them.
fn work_per_second(rate: Option<f64>) -> f64 {
    rate.unwrap_or(SIMULATED_RATE_MAX) + 2.0 * QUIET_RATE
}

fn work(test: &RunSpec, faults: &[PlannedFault]) -> f64 {
    let bursts = faults.iter().filter(|fault| fault.kind.needs == Need::Rate);
    let in_bursts: u64 =
        bursts.flat_map(|it| it.kind.parameters.iter().map(|count| it.parameters.count(count.name))).sum();
    work_per_second(test.rate) * Duration::from_millis(test.time_limit_ms).as_secs_f64() + in_bursts as f64
}

impl Costs {
    pub fn note(&mut self, Trial { test, faults, .. }: &Trial, cost: Cost, start_percent: u32) {
        let start_share = f64::from(start_percent.min(100)) / 100.0;
        self.start = cost.times(start_share);
        self.spent = self.spent.times(0.75).plus(cost.times(1.0 - start_share));
        self.work = self.work * 3 / 4 + work(test, faults).ceil() as u64;
    }

    fn of_work(&self, work: f64) -> Cost {
        self.spent.times(work / self.work.max(1) as f64)
    }

    pub fn of(&self, test: &RunSpec, faults: &[PlannedFault]) -> Cost {
        self.start.plus(self.of_work(work(test, faults)))
    }

    /// Returns the length with which a test takes this wall time.
    pub fn length_for(&self, test: &RunSpec, wall: Duration) -> Duration {
        wall.div_f64(self.of_work(work_per_second(test.rate)).wall.max(CALL).as_secs_f64())
    }

    /// Returns the effort for the trials of a variant with this usual rate and length, in a search with this CPU time.
    pub fn effort(&self, rate: Option<f64>, length: Duration, budget: Duration) -> Effort {
        let cpu = |load: f64| {
            let rate = rate.unwrap_or(f64::MAX).min(PLAIN_RATE * load);
            self.of_work(work_per_second(Some(rate)) * length.as_secs_f64()).cpu
        };
        let load = CHEAP.div_duration_f64(cpu(1.0)).clamp(EFFORT_MIN, 1.0);
        let length = (budget / TRIALS_MIN).max(CHEAP).div_duration_f64(cpu(load)).clamp(EFFORT_MIN, 1.0);
        let for_start = (self.start.cpu * STARTS).div_duration_f64(cpu(load).max(CALL));
        Effort { load, length: length.max(for_start.min(1.0 / EFFORT_MIN)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::Test;

    #[test]
    fn costly_faults_shorten_a_trial_and_a_costly_start_lengthens_it() {
        let trial = Trial::new(
            RunSpec::new(Test { rate: Some(QUIET_RATE), time_limit_ms: 10_000, ..Test::example() }),
            Vec::new(),
        );
        let [of_faults, of_start] = [0, 80].map(|start_percent| {
            let mut costs = Costs::default();
            costs.note(&trial, Cost::of_calls(200_000), start_percent);
            costs.effort(trial.test.rate, Duration::from_secs(10), Duration::from_secs(120)).length
        });
        assert_eq!((of_faults, of_start), (0.5, 4.0));
    }
}
