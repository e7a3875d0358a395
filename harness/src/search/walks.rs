//! Walks: on one machine, one trial records the workload, and checks many crash states for the price of one start each.

use super::{
    Rng, Search, Space,
    point_trials::{MARGIN, kind_for},
    suspicions::Suspicions,
    time_shares::Progress,
    trials::Task,
};
use crate::{
    exit::Failure,
    nemesis::{AtCall, PlannedFault},
    points::{Passing, Recording, TriedState},
    seed,
    series::Proposal,
    test::{CommandKind::*, KnownCase, Test, Walk},
};
use rand::{RngExt, seq::IndexedRandom};
use std::{collections::BTreeMap, time::Duration};

/// The lengths of the workloads of the first walks. Later ones draw theirs from these.
const LENGTHS_S: [u64; 5] = [2, 3, 3, 6, 12];
/// The number of states in the first walk, and the range for later ones, whose checks should take this CPU time.
const STATES_FIRST: usize = 24;
const STATES_MIN: usize = 8;
const STATES_MAX: usize = 200;
const CHECKS_CPU: Duration = Duration::from_secs(4);
/// After so many walks, every second one runs a driver on each state, which costs more than a check.
const QUICK_WALKS: usize = 3;
/// Walks have the share of new points until each case has had so many states.
const STATES_WANTED: usize = 3;
/// The share of the later walks with a crash in their workload, after which they see the points of a recovery.
const RECOVERING: f64 = 0.5;

const TOO_LARGE: &str = "the data was too large to be saved at each crash point";

#[derive(Default)]
pub(super) struct Walks {
    variants: BTreeMap<Option<String>, Known>,
    pub suspicions: Suspicions,
    /// The CPU time of the last walk, and the same for each start of a command.
    pub cpu: Duration,
    start_cpu: Option<Duration>,
}

/// The results of the walks of one variant.
#[derive(Default)]
struct Known {
    walks: usize,
    /// The cases of the walks without drivers, and of those with them.
    cases: [Cases; 2],
    /// Whether the last walk had too much data.
    is_too_large: bool,
    passings: Vec<Passing>,
}

#[derive(Default)]
struct Cases {
    /// For each case, the number of its states so far, and of its occurrences in the last walk that had it.
    counts: BTreeMap<u32, (usize, u64)>,
    /// Whether the last walk has left a case with too few states.
    lack_states: bool,
}

impl Space {
    fn can_walk(&self) -> bool {
        let has_check =
            self.usual.commands.as_ref().is_some_and(|it| !it.of(&[Eventually, Anytime, Serial, Parallel]).is_empty());
        let has_crash = [AtCall::Kill, AtCall::WholeLoss].iter().any(|it| kind_for(&self.kinds, *it).is_some());
        has_check && has_crash && self.can_branch() && !self.profile.has_server && self.usual.nodes == 1
    }
}

impl Walks {
    fn work_for(&self, space: &Space) -> bool {
        space.can_walk() && self.suspicions.are_credible()
    }

    /// Returns whether the kills and the power failures at points are left to walks.
    pub fn cover_crashes(&self, space: &Space) -> bool {
        let known = self.variants.get(&space.usual.variant);
        self.work_for(space) && known.is_none_or(|it| !it.is_too_large && it.has_more())
    }

    /// Returns the expected CPU time of the checks of a walk.
    pub fn time_of_checks(&self, walk: &Walk) -> Duration {
        self.start_cpu.map_or(CHECKS_CPU, |cpu| cpu * walk.states_max as u32)
    }

    /// Notes how many commands the last walk has started.
    pub fn note_starts(&mut self, starts: u64) {
        self.start_cpu = Some(self.cpu / starts.max(1) as u32);
    }
}

impl Known {
    fn has_more(&self) -> bool {
        self.cases.iter().any(|cases| cases.lack_states) || self.walks < LENGTHS_S.len()
    }

    /// Returns the orders for the known cases. Those with the fewest states are saved, each at a random occurrence.
    fn orders(&self, runs_drivers: bool, wanted: usize, rng: &mut Rng) -> BTreeMap<u32, KnownCase> {
        let counts = &self.cases[usize::from(runs_drivers)].counts;
        let mut cases =
            Vec::from_iter(counts.iter().map(|(id, (states, seen))| (*states, rng.random::<u32>(), *id, *seen)));
        cases.sort_unstable();
        let order = |(position, (states, _, id, seen)): (usize, (usize, u32, u32, u64))| {
            let occurrence = match states {
                _ if position >= wanted => 0,
                0 => 1,
                _ => rng.random_range(1..=seen.div_ceil(2).max(1)),
            };
            (id, KnownCase { states, occurrence })
        };
        cases.into_iter().enumerate().map(order).collect()
    }
}

impl Search<'_> {
    /// Draws a walk, if it is the turn of one.
    pub(super) fn draw_walk(&self, space: &Space, seed: u64) -> Result<Option<(Proposal, Task)>, Failure> {
        let (rng, unknown) = (&mut seed::rng(seed, "walk"), Known::default());
        let known = self.walks.variants.get(&space.usual.variant).unwrap_or(&unknown);
        let is_running = self.running.values().any(|trial| matches!(trial.task, Task::Walk));
        let is_due = self.has_time_for_points(if known.has_more() { Progress::NewPoints } else { Progress::Repeating });
        if !self.walks.work_for(space) || is_running || !is_due {
            return Ok(None);
        }
        let start_cpu = self.walks.start_cpu;
        let affordable = |cpu: Duration| CHECKS_CPU.min(self.left() / 2).div_duration_f64(cpu) as usize;
        let states_max = start_cpu.map_or(STATES_FIRST, affordable).clamp(STATES_MIN, STATES_MAX);
        let seconds = LENGTHS_S.get(known.walks).or_else(|| LENGTHS_S.choose(rng)).expect("there are lengths");
        let length = Duration::from_secs(*seconds).mul_f64(self.effort().length);
        let runs_drivers = known.walks >= QUICK_WALKS && !known.walks.is_multiple_of(2);
        let mut test = space.without_faults(seed, length)?;
        test.walk = Some(Walk {
            has_kills: kind_for(&space.kinds, AtCall::Kill).is_some(),
            has_whole_losses: kind_for(&space.kinds, AtCall::WholeLoss).is_some(),
            has_partial_losses: kind_for(&space.kinds, AtCall::PartialLoss).is_some(),
            states_max,
            ends_at_failure: !self.has_finding(),
            runs_drivers,
            known: known.orders(runs_drivers, states_max, rng),
        });
        let is_recovering = known.walks >= 2 && rng.random_bool(RECOVERING);
        let passings = Vec::from_iter(known.passings.iter().filter(|it| u128::from(it.time) < length.as_nanos() / 2));
        let crash = passings.choose(rng).filter(|_| is_recovering).and_then(|passing| {
            let kind = kind_for(&space.kinds, *[AtCall::Kill, AtCall::PartialLoss].choose(rng)?)?;
            let mut fault = PlannedFault::at_once(kind, &passing.node, rng.random(), &test);
            fault.await_call(&passing.counted(), 0);
            Some(PlannedFault { end_ns: (MARGIN / 10).as_nanos() as u64, ..fault })
        });
        let faults = Vec::from_iter(crash);
        test.nemesis = PlannedFault::families(&faults);
        Ok(Some((Proposal::new("trial", (test, faults)), Task::Walk)))
    }

    pub(super) fn count_states(&mut self, test: &Test, recording: &Recording) {
        for state in recording.states.iter().filter(|state| state.checked_at.is_some()) {
            let Some(kind) = self.space_of(&test.variant).kind_for_crash(state.crash) else { continue };
            let tally = self.state.coverage.faults.entry(kind.full_name()).or_default();
            tally.tried += 1;
            tally.worked += 1;
        }
        let (now_s, table) = (self.now_s(), &mut self.state.coverage.points);
        let known = self.walks.variants.entry(test.variant.clone()).or_default();
        known.walks += 1;
        let cases = &mut known.cases[usize::from(test.walk.as_ref().is_some_and(|walk| walk.runs_drivers))];
        for (case, seen) in &recording.cases {
            cases.counts.entry(*case).or_default().1 = *seen;
        }
        for TriedState { passing, case, crash, .. } in &recording.states {
            cases.counts.entry(*case).or_default().0 += 1;
            if let Some(key) = table.add(&test.variant, &passing.point, now_s) {
                table.count(&key, (*crash).into());
            }
        }
        let lacks_states = recording.cases.iter().any(|(case, _)| cases.counts[case].0 < STATES_WANTED);
        cases.lack_states = lacks_states && !recording.states.is_empty();
        known.is_too_large = recording.is_too_large;
        known.passings.clone_from(&recording.passings);
        if recording.is_too_large {
            *self.state.unchecked.entry(TOO_LARGE.to_owned()).or_default() += 1;
        }
    }
}
