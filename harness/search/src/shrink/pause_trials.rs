//! Runs the replays that reduce pauses.

use super::{
    Scenario,
    pauses::{Replayer, Shown, without_pauses},
    trials::Trials,
};
use crate::{exit::Failure, nemesis::pauses, seed, simulation::Variation, store::read_json};
use serde::{Deserialize, Serialize};
use simulator::Observations;
use std::time::{Duration, Instant};

pub(super) struct PauseTrials<'a> {
    trials: &'a mut Trials,
    begun: Instant,
    budget: Duration,
    /// The duration of the last replay, which the next one will probably have, too.
    last: Duration,
    /// `None` if the caller names no cause.
    pub controls: Option<Controls>,
}

/// The runs without pauses, one for each replay, and each with another seed. A pause also moves the clock and all later random
/// choices, so among many replays some show a rare violation by chance.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Controls {
    pub runs: u64,
    /// Whether the last one had the violation.
    pub has_shown: bool,
}

impl Controls {
    /// The name of the file in the folder of the race.
    pub const FILE: &str = "controls.json";
}

impl PauseTrials<'_> {
    pub fn new(trials: &mut Trials, budget: Duration) -> PauseTrials<'_> {
        PauseTrials { trials, begun: Instant::now(), budget, last: Duration::ZERO, controls: None }
    }

    pub fn spent(&self) -> Duration {
        self.begun.elapsed()
    }

    fn control(&mut self, scenario: &Scenario) -> Result<(), Failure> {
        let Some(controls) = &mut self.controls else { return Ok(()) };
        controls.runs += 1;
        let scenario = without_pauses(scenario);
        let mut proposal = self.trials.proposal(&scenario);
        proposal.test.seed = seed::derive(proposal.test.seed, &format!("control/{}", controls.runs));
        if let Some(replay) = self.trials.replays.run(proposal, &Variation::None) {
            controls.has_shown = !self.trials.judge(&scenario, replay)?.shown.is_empty();
        }
        Ok(())
    }
}

impl Replayer for PauseTrials<'_> {
    type Error = Failure;

    fn replay(&mut self, change: &str, scenario: &Scenario) -> Result<Option<Shown>, Failure> {
        let start = Instant::now();
        self.control(scenario)?;
        let proposal = self.trials.proposal(scenario);
        let Some(replay) = self.trials.replays.run(proposal, &Variation::None) else { return Ok(None) };
        self.last = start.elapsed();
        let trial = self.trials.judge(scenario, replay)?;
        let sign = if trial.shown.is_empty() { '·' } else { '✓' };
        self.trials.replays.series.host.say(&format!("{:>7.1} s  {sign} {change}", self.spent().as_secs_f64()));
        let Some((_, replay)) = self.trials.shown.last().filter(|_| !trial.shown.is_empty()) else { return Ok(None) };
        let results = replay.outcome.judged()?;
        let count = |id| results.faults.iter().find(|fault| fault.id == id).map_or(0, pauses::count);
        let observations: Observations = read_json(&replay.run().observations()).unwrap_or_default();
        Ok(Some(Shown {
            scenario: scenario.clone(),
            counts: scenario.faults.iter().map(|fault| count(fault.id)).collect(),
            places: observations.pauses.into_iter().rev().map(|pause| pause.place).collect(),
            seen_ns: trial.shown.values().flatten().min().copied(),
        }))
    }

    fn has_time(&self) -> bool {
        let is_settled = self.controls.is_some_and(|controls| controls.has_shown);
        !is_settled && self.spent() + self.last < self.budget && !self.trials.replays.series.is_interrupted()
    }
}
