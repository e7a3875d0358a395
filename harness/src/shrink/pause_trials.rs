//! Runs the replays that reduce pauses.

use super::{
    Scenario, TrialRunner,
    pauses::{Replayer, Shown},
    trials::Trials,
};
use crate::{
    checker::Results,
    exit::Failure,
    nemesis::pauses,
    store::{RunDir, read_json},
};
use simulator::Observations;
use std::time::{Duration, Instant};

pub(super) struct PauseTrials<'a> {
    trials: &'a mut Trials,
    begun: Instant,
    budget: Duration,
    /// The duration of the last replay, which the next one will probably have, too.
    last: Duration,
}

impl PauseTrials<'_> {
    pub fn new(trials: &mut Trials, budget: Duration) -> PauseTrials<'_> {
        PauseTrials { trials, begun: Instant::now(), budget, last: Duration::ZERO }
    }

    pub fn spent(&self) -> Duration {
        self.begun.elapsed()
    }
}

impl Replayer for PauseTrials<'_> {
    type Error = Failure;

    fn replay(&mut self, change: &str, scenario: &Scenario) -> Result<Option<Shown>, Failure> {
        let mut batch = self.trials.try_out(scenario, 1)?;
        self.last = batch.cost;
        let trial = batch.trials.pop().unwrap_or_default();
        // Each replay, and the first trial after them, needs the seed of the recorded run.
        self.trials.tried.clear();
        let sign = if trial.shown.is_empty() { '·' } else { '✓' };
        self.trials.series.host.say(&format!("{:>7.1} s  {sign} {change}", self.spent().as_secs_f64()));
        let Some((_, run)) = self.trials.shown.last().filter(|_| !trial.shown.is_empty()) else { return Ok(None) };
        let run = RunDir::new(run);
        let results: Results = read_json(&run.results()).map_err(Failure::trouble)?;
        let count = |id| results.faults.iter().find(|fault| fault.id == id).map_or(0, pauses::count);
        let observations: Observations = read_json(&run.observations()).unwrap_or_default();
        Ok(Some(Shown {
            scenario: scenario.clone(),
            counts: scenario.faults.iter().map(|fault| count(fault.id)).collect(),
            places: observations.pauses.into_iter().rev().map(|pause| pause.place).collect(),
            seen_ns: trial.shown.values().flatten().min().copied(),
        }))
    }

    fn has_time(&self) -> bool {
        self.spent() + self.last < self.budget && !self.trials.series.is_interrupted()
    }
}
