//! The parts from which sources draw their trials: settings, loads, patterns of faults, and a timeline for them.

mod actions;
mod endings;
mod episode;
mod load;
pub(super) mod pattern;
pub(super) mod patterns;
mod settings;
mod timeline;

pub(super) use load::{LONG_VALUE_BYTES, PLAIN_RATE, QUIET_RATE, SIMULATED_RATE_MAX};
pub(super) use settings::{SMALL_CLUSTER, STATEFUL_WORKLOADS};
pub(super) use timeline::{Place, Timeline};

use super::{
    Measurements, Settings, Space, State, Trial,
    budget::TRIAL_PARTS,
    cause,
    cost::{CHEAP, Costs, Effort},
    space::LENGTH_MIN,
};
use crate::{
    nemesis::{self, AtCall, Family, FaultKind, Need, Purpose},
    seed,
    test::RunSpec,
};
use pattern::Step;
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::IndexedRandom};
use std::time::Duration;

pub(super) type Rng = Xoshiro256PlusPlus;

/// A trial takes at most this part of the rest of the budget, so that a short search has several trials.
pub(super) const PARTS_MIN: u32 = 4;
/// Twice the usual default for the timeouts and the leases of libraries.
const TIMEOUT_MAX: Duration = Duration::from_secs(120);

/// The only probabilities with which a trial gets a feature. No measurement could justify finer ones.
pub(super) trait Chance: RngExt {
    fn seldom(&mut self) -> bool {
        self.random_ratio(1, 4)
    }

    fn half(&mut self) -> bool {
        self.random()
    }

    fn often(&mut self) -> bool {
        !self.seldom()
    }

    /// Draws a number between these two. Each order of magnitude is equally likely.
    fn log_uniform(&mut self, least: f64, most: f64) -> f64 {
        least * (most / least).powf(self.random())
    }
}

impl Chance for Rng {}

/// Draws a time as [`Chance::log_uniform`] does, in whole milliseconds.
pub(super) fn between(rng: &mut Rng, least: Duration, most: Duration) -> Duration {
    Duration::from_millis(((rng.log_uniform(least.as_secs_f64(), most.as_secs_f64()) * 1e3) as u64).max(1))
}

pub(super) fn kind_for(kinds: &[&'static FaultKind], purpose: AtCall) -> Option<&'static FaultKind> {
    kinds.iter().copied().find(|kind| kind.traits.at_call == Some(purpose))
}

pub(super) fn has_bursts(kinds: &[&FaultKind]) -> bool {
    kinds.iter().any(|kind| kind.needs == Need::Rate)
}

/// The inputs from which a source draws a trial.
pub(super) struct Draw<'a> {
    pub space: &'a Space,
    pub state: &'a State,
    pub profile: &'a Measurements,
    /// The number of trials that the sources have had before.
    pub number: u64,
    pub seed: u64,
    pub rng: Rng,
    /// The nemeses that the trial should leave out, and the kinds of the others.
    pub avoided: Vec<String>,
    pub kinds: Vec<&'static FaultKind>,
    pub costs: Costs,
    pub effort: Effort,
    /// Whether the sources with faults go first, whatever their debts are.
    pub are_faults_due: bool,
    /// The rest of the budget.
    pub left: Duration,
}

impl<'a> Draw<'a> {
    /// Returns the inputs for a search without a budget.
    pub fn new(space: &'a Space, state: &'a State, profile: &'a Measurements, seed: u64, avoided: Vec<String>) -> Self {
        let mut kinds = space.kinds.clone();
        kinds.retain(|kind| !avoided.iter().any(|name| name == cause(kind.family().name)));
        Draw {
            space,
            state,
            profile,
            number: state.drawn,
            seed,
            rng: seed::rng(seed, "search"),
            avoided,
            kinds: if kinds.is_empty() { space.kinds.clone() } else { kinds },
            costs: Costs::default(),
            effort: Effort::FULL,
            are_faults_due: false,
            left: Duration::from_secs(u32::MAX.into()),
        }
    }

    /// Returns the time after which no episode of a usual trial begins.
    pub fn last_start(&self) -> Duration {
        if let Some(chosen) = self.space.chosen_length() {
            // The rest is for the last faults.
            return chosen * 3 / 4;
        }
        let length = self.space.length(self.profile);
        match self.space.usual.deterministic {
            true => length.mul_f64(self.effort.length),
            false => length.min(self.left / PARTS_MIN).max(LENGTH_MIN),
        }
    }

    /// Returns the time that a trial with long faults may take. It grows with the search, so that cheap trials come first.
    pub fn time_for_long_trial(&self) -> Duration {
        (self.left / TRIAL_PARTS / 2).min(CHEAP * (1 + self.number as u32 / 8))
    }

    /// Returns the length of the longest fault that the budget allows.
    pub fn longest_fault(&self, test: &RunSpec) -> Duration {
        let affordable = self.costs.length_for(test, self.time_for_long_trial());
        if test.deterministic { affordable.min(TIMEOUT_MAX).max(test.fail_over()) } else { test.fail_over() }
    }

    /// Returns whether a cluster can have this pattern at exact times, which only a simulation keeps.
    pub fn allows(&self, steps: &[Step]) -> bool {
        self.space.is_simulated_cluster() && pattern::is_possible(steps, &self.kinds)
    }

    /// Leaves out some of the optional steps for a whole trial, as in swarm testing.
    pub fn some_of(&mut self, steps: &[Step]) -> Vec<Step> {
        steps.iter().copied().filter(|step| !step.is_optional || self.rng.often()).collect()
    }

    /// Draws episodes if the options allow them, and otherwise independent faults.
    pub fn any(&mut self) -> Result<Trial, String> {
        if self.space.allows_episodes() {
            return self.episodes(None);
        }
        let settings = self.settings(None);
        self.independent(settings)
    }

    /// Draws a trial with episodes of random patterns.
    pub fn episodes(&mut self, workload: Option<String>) -> Result<Trial, String> {
        let settings = self.settings(workload);
        let trial = self.under_load(settings)?;
        let mut timeline = self.timeline(trial);
        let mut begin = timeline.time(0.5, 1.0);
        if self.rng.seldom() {
            // The nodes then have data, and do their regular work.
            begin += self.last_start() / 4;
        }
        let end = timeline.fill(begin, self.last_start());
        Ok(timeline.finish(end))
    }

    /// Draws a trial in which the nemeses of the settings and a few others inject their faults independently.
    pub fn independent(&mut self, mut settings: Settings) -> Result<Trial, String> {
        for _ in 0..self.rng.random_range(1..=3) {
            let kind = self.kinds.choose_weighted(&mut self.rng, |kind| Purpose::Any.weight(kind));
            settings.nemeses.extend(kind.map(|kind| kind.family().name.to_owned()));
        }
        if self.space.usual.process.is_some() && !self.kinds.is_empty() {
            let is_possible = |family: &&Family| self.space.kinds.iter().any(|kind| family.kinds.contains(kind));
            let family = nemesis::aiming_at_processes().find(is_possible).or(nemesis::aiming_at_processes().next());
            settings.nemeses.extend(family.map(|family| family.name.to_owned()));
        }
        let interval = between(&mut self.rng, self.profile.fail_over.0, 8 * self.profile.fail_over.0);
        settings.nemesis_interval = Some(interval);
        settings.time_limit = self.space.is_free("time_limit").then(|| self.last_start().max(3 * interval));
        self.under_load(settings)
    }
}

impl Space {
    /// Draws a trial as a search does that has learned nothing yet, without the nemeses in `avoided`.
    ///
    /// # Errors
    /// If the options do not fit the drawn settings.
    pub fn draw_trial(&self, seed: u64, profile: &Measurements, avoided: &[String]) -> Result<Trial, String> {
        let state = State::default();
        Draw::new(self, &state, profile, seed, avoided.to_vec()).any()
    }
}
