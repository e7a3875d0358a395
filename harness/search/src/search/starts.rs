//! Lets trials share the start of their system, and chooses the times of checkpoints.
//!
//! A source draws each trial with settings of its own. While new starts have more than their share of the cost, the trial gets
//! the seed and the settings of a recent start instead, if these meet the needs of its source. It keeps its faults, and its own
//! seed holds from the start of the workload on.
//!
//! [`Starts`] is only a model of the saved checkpoints. It never asks the pool, so that a seed repeats a search.

use super::{Trial, cost::Costs, draw::Draw};
use crate::{
    nemesis::Cue,
    test::{Branching, CommandKind, Equipment, RunSpec, Test},
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// New starts get one of so many parts of the cost, unless no recent one fits a trial.
const START_PARTS: u32 = 10;
/// The number of recent starts, besides those of running trials. Each holds the memory of a whole system.
const RECENT_MAX: usize = 6;
/// The number of later checkpoints that count as saved for a start, and that one trial asks for.
const LATER_MAX: usize = 8;
const LATER_OF_TRIAL: u64 = 3;
/// The CPU time to save a checkpoint of a large system, and to restore it once.
pub(super) const CHECKPOINT_COST: Duration = Duration::from_millis(400);
/// The cold replays that checkpoints add until the first finding: a sample, and the confirmation.
const COLD_REPLAYS: f64 = 2.0;
/// The factor by which similar loads differ at most.
const LOAD_FACTOR: f64 = 2.0;

/// The settings on which the trials of a source depend. Each level includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Needs {
    /// The nodes, the timers and the equipment for which the faults were drawn.
    Cluster,
    Load,
    /// The workload, its reads, and the length of the log.
    Workload,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Starts {
    /// The one that was used last is at the end. No two have the same seed.
    recent: Vec<Start>,
    /// The expected CPU time of the starts so far, and of the whole trials.
    start_cost: Duration,
    total_cost: Duration,
}

#[derive(Serialize, Deserialize)]
struct Start {
    /// Its first trial, without faults.
    trial: Trial,
    later: Vec<Prefix>,
}

/// A trial up to a time.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
struct Prefix {
    time_ns: u64,
    seed: u64,
    /// The random numbers of its faults.
    faults: Vec<u64>,
}

impl Prefix {
    fn of(trial: &Trial, time_ns: u64) -> Prefix {
        let earlier = trial.faults.iter().zip(Cue::times(&trial.faults)).filter(|(_, cue)| *cue < time_ns);
        Prefix { time_ns, seed: trial.seed(), faults: earlier.map(|(fault, _)| fault.random).collect() }
    }
}

impl Starts {
    /// Returns the time of the last checkpoint of a trial up to this one. `None` means that it needs a new start.
    pub fn saved_before(&self, trial: &Trial, time_ns: u64) -> Option<u64> {
        let start = self.recent.iter().find(|start| start.trial.test.seed == trial.test.seed)?;
        let fitting = start.later.iter().filter(|it| it.time_ns <= time_ns && **it == Prefix::of(trial, it.time_ns));
        Some(fitting.map(|prefix| prefix.time_ns).max().unwrap_or(0))
    }

    /// Returns the time of the checkpoint from which a trial should go on.
    pub fn branch_time(&self, trial: &Trial) -> Option<u64> {
        trial.test.branching.as_ref()?;
        self.saved_before(trial, trial.prefix_ns.unwrap_or(0))
    }

    /// Lets a trial use checkpoints if that pays. `busy` has the seeds of the running trials: a start runs one at a time.
    pub fn share(&self, trial: &mut Trial, needs: Needs, draw: &Draw<'_>, busy: &[u64]) {
        trial.test.branching = None;
        if !draw.shares_starts || !can_branch(trial) || !is_worth_replays(trial, draw) {
            return;
        }
        let start_cost = draw.costs.start().cpu;
        let mut save_at_ns = self.later_checkpoints(trial, &draw.costs);
        if start_cost < CHECKPOINT_COST && save_at_ns.is_empty() && self.saved_before(trial, 0).is_none() {
            return;
        }
        if trial.prefix_ns.is_none() {
            let is_affordable = (self.start_cost + start_cost) * START_PARTS <= self.total_cost;
            let mut idle = self.recent.iter().rev().map(|it| &it.trial).filter(|it| !busy.contains(&it.test.seed));
            match idle.find(|start| fits(start, trial, needs, draw)) {
                Some(start) if !is_affordable => adopt(start, trial, needs),
                _ => equip_for_others(&mut trial.test, draw),
            }
        }
        save_at_ns.insert(0, 0);
        trial.test.branching = Some(Branching { save_at_ns });
    }

    /// Returns the times for new checkpoints in the prefix of a trial. They are multiples of a power of two, so that trials
    /// at nearby moments ask for the same ones.
    fn later_checkpoints(&self, trial: &Trial, costs: &Costs) -> Vec<u64> {
        let Some(end) = trial.prefix_ns else { return Vec::new() };
        let saved = self.saved_before(trial, end).unwrap_or(0);
        let worthwhile = costs.length_for_cpu(&trial.test, CHECKPOINT_COST).as_nanos() as u64;
        let step = worthwhile.max((end - saved) / LATER_OF_TRIAL).next_power_of_two();
        (1..=end / step).map(|number| number * step).filter(|time| *time >= saved + worthwhile).collect()
    }

    /// Notes that a trial begins.
    pub fn note(&mut self, trial: &Trial, costs: &Costs, running: usize) {
        let Some(branching) = &trial.test.branching else { return };
        self.total_cost += costs.of(&trial.test, &trial.faults, self.branch_time(trial)).cpu;
        let mut start = match self.recent.iter().position(|start| start.trial.test.seed == trial.test.seed) {
            Some(position) => self.recent.remove(position),
            None => {
                self.start_cost += costs.start().cpu;
                Start { trial: Trial { faults: Vec::new(), ..trial.clone() }, later: Vec::new() }
            }
        };
        start.later.extend(branching.save_at_ns.iter().filter(|time| **time > 0).map(|time| Prefix::of(trial, *time)));
        start.later.drain(..start.later.len().saturating_sub(LATER_MAX));
        self.recent.push(start);
        self.recent.drain(..self.recent.len().saturating_sub(RECENT_MAX + running));
    }
}

/// Trials with crash states or paused threads have starts that no other trial has. Faults at the start leave none to share.
fn can_branch(trial: &Trial) -> bool {
    trial.test.is_cued() && trial.test.walk.is_none() && !trial.test.faults_at_start && !trial.pauses_threads()
}

/// Returns whether all trials so far would have saved the time of the cold replays, if each had skipped as much as this one.
/// The first trials find the most, and a checkpoint would only delay their findings.
fn is_worth_replays(trial: &Trial, draw: &Draw<'_>) -> bool {
    let cpu_s = |from_ns| draw.costs.of(&trial.test, &trial.faults, from_ns).cpu.as_secs_f64();
    let skipped = cpu_s(None) - cpu_s(Some(trial.prefix_ns.unwrap_or(0)));
    skipped * (draw.number + 1) as f64 >= cpu_s(None) * COLD_REPLAYS
}

/// Disks cost time, and a spare node changes the cluster, so only the trials that need those have them.
fn equip_for_others(test: &mut RunSpec, draw: &Draw<'_>) {
    let possible = draw.space.kinds.iter().filter_map(|kind| kind.needs.equipment());
    test.equipment.extend(possible.filter(|it| ![Equipment::Disks, Equipment::SpareNode].contains(it)));
}

fn fits(start: &Trial, trial: &Trial, needs: Needs, draw: &Draw<'_>) -> bool {
    let (offered, drawn) = (&start.test, &trial.test);
    let is_tested = draw.state.coverage.workloads.get(&drawn.workload).is_some_and(|tally| tally.worked > 0);
    let has_workload = offered.workload == drawn.workload;
    let has_settings = match needs {
        Needs::Workload => {
            has_workload
                && (&offered.reads, offered.snapshot_bytes) == (&drawn.reads, drawn.snapshot_bytes)
                && (start.is_bearable || !trial.is_bearable)
        }
        _ => (has_workload || is_tested) && start.is_bearable,
    };
    // A prefix may be that of a trial that measures the system, and lacks some checks.
    start.prefix_ns.is_none()
        && has_settings
        && has_cluster(offered, drawn)
        && has_load(offered, drawn, needs)
        && chosen_commands(offered) == chosen_commands(drawn)
}

fn has_cluster(offered: &RunSpec, drawn: &RunSpec) -> bool {
    let timers = |test: &RunSpec| (test.election_timeout_ms_min, test.election_timeout_ms_max);
    offered.all_node_names() == drawn.all_node_names()
        && offered.nodes == drawn.nodes
        && timers(offered) == timers(drawn)
        && offered.equipment.is_superset(&drawn.equipment)
        && (offered.awaits_files || !drawn.awaits_files)
}

/// A much higher rate never fits, because it could cost more than a new start.
fn has_load(offered: &RunSpec, drawn: &RunSpec, needs: Needs) -> bool {
    let [offered_rate, drawn_rate] = [offered, drawn].map(|test| test.rate.unwrap_or(f64::INFINITY));
    let is_enough = offered_rate * LOAD_FACTOR >= drawn_rate
        && offered.concurrency as f64 * LOAD_FACTOR >= drawn.concurrency as f64
        && (offered.value_bytes.is_some() || drawn.value_bytes.is_none());
    offered_rate <= drawn_rate * LOAD_FACTOR && (is_enough || needs < Needs::Load)
}

/// Returns the commands that the seed of a start chooses for the whole run.
fn chosen_commands(test: &RunSpec) -> Option<[Option<&str>; 2]> {
    let commands = test.commands.as_ref()?;
    let driver = commands.one_of(CommandKind::DRIVERS, test.seed);
    let singleton = driver.filter(|name| CommandKind::is(name, &[CommandKind::Singleton]));
    Some([commands.one_of(&[CommandKind::First], test.seed), singleton])
}

fn adopt(start: &Trial, trial: &mut Trial, needs: Needs) {
    let Test { nemesis, time_limit_ms, seed, .. } = trial.test.base.clone();
    trial.test = start.test.with(|base| Test { nemesis, time_limit_ms, ..base });
    trial.test.branch_seed = Some(seed);
    // Only the settings that are gone have made such a trial unbearable.
    trial.is_bearable |= needs == Needs::Cluster;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::cost::Cost;

    #[test]
    fn a_few_checkpoints_serve_all_moments_of_a_trial_and_none_of_another_one() {
        const SECOND: u64 = 1_000_000_000;
        let base = Trial::new(RunSpec::new(Test { time_limit_ms: 30_000, ..Test::example() }), Vec::new());
        let (mut starts, mut costs) = (Starts::default(), Costs::default());
        costs.note(&base, Cost::of_calls(200_000), 50);
        let mut saved = 0;
        for second in (1..30).rev() {
            let mut trial = Trial { prefix_ns: Some(second * SECOND), ..base.clone() };
            let save_at_ns = starts.later_checkpoints(&trial, &costs);
            saved += save_at_ns.len();
            trial.test.branching = Some(Branching { save_at_ns });
            starts.note(&trial, &costs, 0);
        }
        assert!(saved <= LATER_MAX, "{saved}");
        for time in (1..29).map(|second| second * SECOND) {
            assert!(time - starts.saved_before(&base, time).unwrap() < 9 * SECOND, "{time}");
        }
        let mut other = base;
        other.test.branch_seed = Some(99);
        assert_eq!(starts.saved_before(&other, 20 * SECOND), Some(0));
        other.test.seed += 1;
        assert_eq!(starts.saved_before(&other, 20 * SECOND), None);
    }
}
