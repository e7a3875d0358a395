//! Trials that pause threads inside of their code. A system gets them only after it has shown threads or processes that share
//! memory, and they have a share of the time of their own.

use super::{Search, Settings, Space, space::SIMULATED_RATE_MAX, trials::Task};
use crate::{
    exit::Failure,
    history::Fault,
    nemesis::{Aim, Aims, FaultKind, PlannedFault, Target, Value, pauses},
    seed,
    series::{Outcome, Proposal},
    store::{RunDir, read_json},
    test::Test,
};
use rand::{
    RngExt,
    seq::{IndexedRandom, SliceRandom},
};
use simulator::Observations;
use std::{collections::BTreeSet, path::Path, time::Duration};

/// These trials get a small share during the head start of the crash points. A verdict needs a try of most nemeses, so untried
/// ones prolong that up to this time.
const HEAD_START_OF_UNTRIED: Duration = Duration::from_secs(60);
const EARLY_SHARE: f64 = 0.1;
/// The later share. A cluster has more kinds of other trials.
const SHARE: f64 = 0.3;
const SHARE_IN_CLUSTER: f64 = 0.15;
/// The real time at which the length of a trial aims, and the limits of that length.
const COST: Duration = Duration::from_secs(2);
const LENGTH_MIN: Duration = Duration::from_secs(2);
const LENGTH_MAX: Duration = Duration::from_secs(30);
const NODES: usize = 3;

#[derive(Default)]
pub(super) struct Races {
    can_race: bool,
    /// Whether a thread has run own code while another one paused, in any trial; `None` until a trial has decided that.
    has_overlap: Option<bool>,
    trials: u64,
    /// The real time of these trials, and of all.
    spent: Duration,
    spent_in_all: Duration,
    /// The length of the next trial.
    length: Duration,
}

impl Races {
    pub fn note(&mut self, task: &Task, proposal: &Proposal, outcome: &Outcome, took: Duration) {
        self.spent_in_all += took;
        if !matches!(task, Task::Race) {
            return;
        }
        self.spent += took;
        let factor = COST.div_duration_f64(took).min(2.0);
        self.length = Duration::from_millis(proposal.test.time_limit_ms).mul_f64(factor);
        if let Some(results) = outcome.results.as_ref().filter(|_| !outcome.is_interrupted()) {
            let overlaps = |fault: &Fault| fault.evidence.numbers.get(pauses::OVERLAPS).is_some_and(|count| *count > 0);
            let has_overlap = results.faults.iter().any(overlaps);
            // The threads of a program may work together only now and then.
            let has_second_try = self.trials == 0 && results.faults.iter().any(|fault| pauses::count(fault) > 0);
            self.trials += 1;
            if has_overlap || !has_second_try {
                *self.has_overlap.get_or_insert(false) |= has_overlap;
            }
        }
    }
}

impl Space {
    /// Returns the kind of fault for these trials, unless the user has ruled it out.
    fn kind_for_races(&self) -> Option<&'static FaultKind> {
        let usual = &self.usual;
        let is_free = ["nemesis", "role", "process"].iter().all(|setting| self.is_free(setting));
        let is_allowed = usual.deterministic && usual.elections_max.is_none() && is_free;
        Some(pauses::kind()).filter(|kind| is_allowed && !usual.skips(kind.name))
    }
}

impl Search<'_> {
    /// Draws such a trial if it is the turn of one. It has a fault for each sort of places, one after the other.
    pub(super) fn draw_race(&self, space: &Space, seed: u64) -> Result<Option<(Proposal, Task)>, Failure> {
        let is_wanted = |kind: &&FaultKind| !self.avoided(seed).iter().any(|name| name == kind.name);
        let Some(kind) = space.kind_for_races().filter(|_| self.is_race_due(space)).filter(is_wanted) else {
            return Ok(None);
        };
        let rng = &mut seed::rng(seed, "race");
        let least = LENGTH_MIN.max(Duration::from_millis(space.usual.election_timeout_ms_min + 1));
        let settings = Settings {
            seed,
            workload: space.workloads.choose(rng).cloned(),
            nodes: Some(NODES),
            rate: Some(space.usual.rate.unwrap_or(f64::MAX).min(SIMULATED_RATE_MAX)),
            time_limit: Some(self.races.length.min(LENGTH_MAX).max(least)),
            ..Settings::default()
        };
        let (test, _) = space.planner.plan(settings).map_err(Failure::bad_input)?;

        let mut sorts = pauses::SORTS;
        sorts.shuffle(rng);
        let period_ns = test.time_limit_ms * 1_000_000 / sorts.len() as u64;
        // The first trials decide whether there are more, so they must not miss the node with the threads.
        let targets = match kind.aims {
            Aims::Nodes(targets) if self.races.has_overlap.is_some() => targets,
            _ => &[Target::All],
        };
        let mut faults = Vec::new();
        for (id, sort) in (0..).zip(sorts) {
            let aim = Aim::Nodes(targets[rng.random_range(0..targets.len())]);
            let mut fault = PlannedFault::drawn(kind, aim, rng.random(), &test);
            fault.parameters.set(pauses::PLACES, Value::Word(sort));
            faults.push(PlannedFault { id, start_ns: id * period_ns, end_ns: (id + 1) * period_ns, ..fault });
        }
        let faults = crate::nemesis::for_schedule(&faults, &*space.system);
        let nemesis = PlannedFault::families(&faults);
        let test = Test { nemesis, pacing: None, fail_fast: false, keep_data: space.keep_data(&test), ..test };
        Ok(Some((Proposal::new("trial", (test, faults)), Task::Race)))
    }

    /// Reads what the simulator has seen of the code in a trial.
    pub(super) fn note_code(&mut self, run: Option<&Path>) -> Result<(), Failure> {
        let Some(run) = run.map(RunDir::new) else { return Ok(()) };
        let observations: Observations = read_json(&run.observations()).unwrap_or_default();
        self.races.can_race |= observations.can_race;
        match self.variants.spaces.iter().find_map(Space::kind_for_races) {
            // The verdict names each listed nemesis that was not tested.
            Some(kind) if self.races.can_race => _ = self.state.coverage.faults.entry(kind.full_name()).or_default(),
            Some(_) => {
                for name in BTreeSet::from_iter(observations.foreign_programs.iter().filter_map(|it| it.file_name())) {
                    let gap = format!("{} was not searched for races: {}", name.display(), Observations::FOREIGN);
                    *self.state.unchecked.entry(gap).or_default() += 1;
                }
            }
            None => {}
        }
        for (path, reason) in &observations.unreadable {
            let name = path.file_name().unwrap_or_default().display();
            *self.state.unchecked.entry(format!("{name} got no breakpoints: {reason}")).or_default() += 1;
        }
        self.note_functions(&run, &observations).map_err(Failure::trouble)
    }

    fn is_race_due(&self, space: &Space) -> bool {
        let Races { can_race, has_overlap, spent, spent_in_all, .. } = self.races;
        let has_untried = !self.untried.is_empty() && self.now_s() < HEAD_START_OF_UNTRIED.as_secs_f64();
        let later_share = if space.usual.nodes > 1 { SHARE_IN_CLUSTER } else { SHARE };
        let share = if self.is_early() || has_untried { EARLY_SHARE } else { later_share };
        let running = self.running.values().filter(|trial| matches!(trial.task, Task::Race)).count() as u32;
        // Half of the next trial counts, so that the share is right on average.
        can_race && has_overlap != Some(false) && spent + COST * running + COST / 2 <= spent_in_all.mul_f64(share)
    }
}
