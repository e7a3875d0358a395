//! Trials that repeat one scenario, with the settings that it needs. They have a low rate and many clients, so that nearly all
//! operations come in its bursts. Only simulations have them: real faults do not begin at such exact times.

use super::{
    Measurements, Rng, Search, Settings, Space,
    effort::Effort,
    load::{MOVING_CLIENTS, QUIET_RATE},
    multiple, saved,
    scenarios::{Data, Length, Place, SCENARIOS, Scenario, Step, Strength},
    space::BEARABLE_VALUE_BYTES,
    timeline::{Hit, Timeline},
    trials::Task,
};
use crate::{
    exit::Failure,
    nemesis::{Aim, Domain, EPISODE, FaultKind, Need, PlannedFault, Purpose, Round, Target, Value},
    seed,
    series::Proposal,
    shrink::cut::beginning_before,
};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// Scenarios get less of the time once each has had so many trials.
const FIRST_TRIALS: usize = 8;
/// The time in which the episodes of a trial begin, in failovers.
const FAIL_OVERS: f64 = 11.0;
const NODES_MIN: usize = 3;
/// The factor for the usual number of clients. A leader that is cut off takes one request from each.
const CLIENTS_FACTOR: usize = 8;
/// The share of the trials whose clients wait until a node that was cut off is back.
const PATIENT: f64 = 0.4;
const LONG_VALUE_BYTES: u64 = 16 << 10;

impl Step {
    fn kinds(&self, all: &[&'static FaultKind]) -> Vec<&'static FaultKind> {
        all.iter().copied().filter(|kind| self.purpose.weight(kind) > 0.0 && (self.fits)(kind)).collect()
    }
}

impl Scenario {
    fn is_possible(&self, kinds: &[&'static FaultKind]) -> bool {
        self.steps.iter().all(|step| step.share < 1.0 || !step.kinds(kinds).is_empty())
    }

    fn changes_members(&self) -> bool {
        self.steps.iter().any(|step| step.purpose == Purpose::Operation)
    }
}

impl Search<'_> {
    /// Draws a trial of the next scenario, if it is the turn of one.
    pub(super) fn draw_scenario(&self, space: &Space, seed: u64) -> Result<Option<(Proposal, Task)>, Failure> {
        let Some(profile) = &self.state.profile else { return Ok(None) };
        let kinds = space.kinds_without(&self.avoided(seed));
        let possible = space.scenarios(&kinds);
        let turn = self.scenario_turns.get(&space.usual.variant).copied().unwrap_or(0);
        if possible.is_empty() || !self.has_time_for_scenarios(turn < FIRST_TRIALS * possible.len()) {
            return Ok(None);
        }
        let slice = self.state.slice.map_or(0, |slice| slice.number - 1);
        let scenario = possible[(turn + slice) % possible.len()];
        space.scenario_trial(scenario, seed, &kinds, profile, self.effort()).map(Some).map_err(Failure::bad_input)
    }
}

impl Space {
    /// Returns the scenarios that trials can have with these kinds of faults.
    pub(super) fn scenarios(&self, kinds: &[&'static FaultKind]) -> Vec<&'static Scenario> {
        let is_cluster = self.profile.has_server && self.usual.first_nodes().len() >= NODES_MIN;
        let is_allowed = is_cluster && self.can_branch();
        SCENARIOS.iter().filter(|scenario| is_allowed && scenario.is_possible(kinds)).collect()
    }

    fn scenario_trial(
        &self,
        scenario: &Scenario,
        seed: u64,
        kinds: &[&'static FaultKind],
        profile: &Measurements,
        effort: Effort,
    ) -> Result<(Proposal, Task), String> {
        let rng = &mut seed::rng(seed, "scenario");
        let settings = self.scenario_settings(scenario, seed, rng);
        let is_bearable = settings.value_bytes.is_none_or(|bytes| bytes <= BEARABLE_VALUE_BYTES);
        let (mut test, _) = self.planner.plan(settings)?;
        if self.is_free("operation_timeout") && rng.random_bool(PATIENT) {
            let patience = multiple(rng, profile.fail_over.0, 5.0, 10.0);
            test.operation_timeout_ms = test.operation_timeout_ms.max(patience.as_millis() as u64);
        }
        test.awaits_files = self.has_points();
        test.keep_data = self.keep_data(&test);
        test.fail_fast = false;
        test.pacing = None;

        let episodes = self.episodes(&test, kinds, profile, is_bearable);
        let mut timeline = Timeline::new(&episodes, rng);
        let last_start = episodes.fail_over.mul_f64(FAIL_OVERS * effort.length);
        let mut now = timeline.time(0.5, 1.0);
        loop {
            now = timeline.scenario(scenario, now) + timeline.time(0.7, 1.3);
            // A second change of the members would repair what the first one has left.
            if now >= last_start || scenario.changes_members() {
                break;
            }
        }
        let round = Round { faults: beginning_before(&PlannedFault::sorted(timeline.faults), now), length: now };
        Ok((saved::trial(&test, &round, 1), Task::Scenario { name: scenario.name, is_bearable }))
    }

    fn scenario_settings(&self, scenario: &Scenario, seed: u64, rng: &mut Rng) -> Settings {
        let mut offered = scenario.workloads.to_vec();
        offered.retain(|name| self.workloads.iter().any(|other| other == name));
        let drawn = self.draw_settings(rng, seed);
        let workload = offered.choose(rng).map(|name| (*name).to_owned()).or(drawn.workload);
        // A change of the members needs a node more, or the cluster could not do without a second one.
        let nodes =
            if self.is_free("nodes") { NODES_MIN + usize::from(scenario.changes_members()) } else { self.usual.nodes };
        let clients = match self.profile.conventions.has_client_programs {
            true => self.usual.concurrency.min(nodes + MOVING_CLIENTS),
            false => self.usual.concurrency * CLIENTS_FACTOR,
        };
        let usual_bytes = self.usual.snapshot_bytes.filter(|_| self.profile.takes_tuning);
        let snapshot_bytes = usual_bytes.map(|bytes| match scenario.data {
            Data::Usual => bytes,
            Data::ShortLog => bytes / 16,
            Data::LongValues => bytes.saturating_mul(128),
        });
        let has_long_values = scenario.data == Data::LongValues
            && self.is_free("value_bytes")
            && self.varies_rate()
            && !offered.is_empty();
        let value_bytes = self.profile.value_bytes_max.filter(|_| has_long_values);
        Settings {
            seed,
            workload,
            nodes: Some(nodes),
            clients: Some(clients),
            rate: Some(QUIET_RATE),
            reads: drawn.reads,
            snapshot_bytes,
            value_bytes: value_bytes.filter(|most| *most >= LONG_VALUE_BYTES).map(|_| LONG_VALUE_BYTES),
            ..Settings::default()
        }
    }
}

impl Timeline<'_> {
    /// Adds an episode with the steps of a scenario, and returns its end.
    fn scenario(&mut self, scenario: &Scenario, begin: Duration) -> Duration {
        self.begin_episode();
        // The measured failover is only one sample.
        let unit = self.time(0.8, 1.1);
        let mut end = begin;
        for step in scenario.steps {
            let Some(fault) = self.rng.random_bool(step.share).then(|| self.step(step)).flatten() else { continue };
            let start = begin + unit.mul_f64(step.start);
            let length = match step.length {
                Length::FailOvers(times) => unit.mul_f64(times),
                Length::UntilJudged => self.inputs.test.fail_over().mul_f64(1.3),
            };
            end = end.max(start + length + self.comeback(&fault));
            self.add(fault, start, length);
        }
        end
    }

    fn step(&mut self, step: &Step) -> Option<PlannedFault> {
        let kinds = step.kinds(self.inputs.kinds);
        let kind = *kinds.choose_weighted(self.rng, |kind| step.purpose.weight(kind)).ok()?;
        let hit = match step.place {
            Place::Nodes(_) if kind.needs == Need::Rate => Hit::Chosen(Aim::Nodes(Target::All)),
            Place::Nodes(group) => Hit::Nodes(self.nodes_of(group)),
            Place::LinksTo(group) => {
                let nodes = self.nodes_of(group);
                Hit::Links(self.links_to(&nodes))
            }
            Place::LinksBetween(one, other) => {
                let nodes = [self.nodes_of(one), self.nodes_of(other)].concat();
                let mut links = Vec::from_iter(nodes.chunks(1).flat_map(|node| self.links_to(node)));
                links.retain(|link| nodes.contains(&link.from));
                Hit::Links(links)
            }
        };
        let value = match &step.strength {
            Strength::Delay(times) => Some(Value::Time(self.time(*times.start(), *times.end()))),
            Strength::Share(shares) => {
                Some(Value::Number((self.rng.random_range(shares.clone()) * 100.0).round() / 100.0))
            }
            Strength::Drawn | Strength::Count(_) => None,
        };
        let mut fault = if value.is_some() { self.fault_with(kind, hit, value)? } else { self.fault(kind, hit)? };
        if let Strength::Count(counts) = &step.strength {
            let parameter = kind.parameters.iter().find(|it| matches!(it.allowed, Domain::Count(..)))?;
            fault.parameters.set(parameter.name, Value::Count(self.rng.random_range(counts.clone())));
        }
        if kind.needs == Need::Rate {
            // Asking for the leader would take time.
            fault.parameters.remove(EPISODE.name);
        }
        Some(fault)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{FAMILIES, Schedule, Targets},
        search::Episodes,
        test::Test,
    };
    use std::collections::BTreeMap;

    #[test]
    fn each_scenario_gives_a_valid_schedule_with_all_the_steps_that_it_needs() {
        let kinds = Vec::from_iter(FAMILIES.iter().flat_map(|family| family.kinds).copied());
        let test = Test { nodes: 4, time_limit_ms: 60_000, deterministic: true, ..Test::example() };
        let episodes = Episodes {
            test: &test,
            kinds: &kinds,
            fail_over: Duration::from_millis(300),
            start: Duration::from_millis(20),
            tests_availability: true,
            slice: 0,
            age: Duration::ZERO,
            names_leader: true,
            has_trace: false,
        };
        for (number, scenario) in SCENARIOS.iter().enumerate() {
            assert!(scenario.is_possible(&kinds) && !scenario.is_possible(&[]), "{number}");
            let needed = scenario.steps.iter().filter(|step| step.share == 1.0).count();
            let mut most = 0;
            for seed in 0..50 {
                let rng = &mut seed::rng(seed, "scenario");
                let mut timeline = Timeline::new(&episodes, rng);
                let end = timeline.scenario(scenario, Duration::from_secs(1));
                let faults = PlannedFault::sorted(timeline.faults);
                assert!(faults.len() >= needed, "{number}: {faults:?}");
                assert!(faults.iter().all(|fault| u128::from(fault.end_ns) <= end.as_nanos()), "{number}");
                let schedule = Schedule::of(0, &faults, &BTreeMap::new());
                assert_eq!(schedule.plan(&test, Targets::Written), Ok(faults.clone()), "{number}");
                most = most.max(faults.len());
            }
            assert_eq!(most, scenario.steps.len(), "{number}");
        }
    }
}
