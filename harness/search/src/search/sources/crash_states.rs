//! Crash-state enumeration, on a machine without a server. One trial saves the disk and the notes at each crash point, builds
//! the states that a crash could have left, and runs the checks on each. A state costs only one start of a command.

use super::{Ended, MARGIN, Source};
use crate::{
    nemesis::{AtCall, PlannedFault},
    points::{Passing, Point, TriedState},
    search::{
        Settings, Space, State, Trial,
        checked::{Checked, checks_crash_states},
        corpus::Corpus,
        cost::CHEAP,
        draw::{Chance, Draw, Rng, kind_for},
        state::Gap,
    },
    test::{CommandKind::*, KnownCase, Walk},
};
use rand::{RngExt, seq::IndexedRandom};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

/// The lengths of the workloads of the first trials. Later ones draw theirs from these.
const LENGTHS_S: [u64; 5] = [2, 3, 3, 6, 12];
/// The limits for the number of states in a trial.
const STATES_MIN: usize = 20;
const STATES_MAX: usize = 200;
/// A case needs a state for a kill, and one each for a whole and a partial loss.
const STATES_WANTED: usize = 3;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct CrashStates {
    trials: usize,
    /// Each trial needs the counts of the last one, so only one runs at a time.
    running: Option<u64>,
    /// The cases of the trials without drivers, and of those with them.
    cases: [Cases; 2],
    /// The cost of the last trial for each start of a command.
    start_cost: Option<Duration>,
    /// The calls of the last trial.
    passings: Vec<Passing>,
}

#[derive(Default, Serialize, Deserialize)]
struct Cases {
    by_id: BTreeMap<u32, Case>,
    /// Whether the last trial has left a case with too few states.
    lack_states: bool,
}

#[derive(Default, Serialize, Deserialize)]
struct Case {
    states: usize,
    /// In the last trial that had the case.
    occurrences: u64,
}

fn is_possible(space: &Space, state: &State) -> bool {
    let has_check =
        space.usual.commands.as_ref().is_some_and(|it| !it.of(&[Eventually, Anytime, Serial, Parallel]).is_empty());
    let has_crash = [AtCall::Kill, AtCall::WholeLoss].iter().any(|it| kind_for(&space.kinds, *it).is_some());
    let is_one_machine = !space.profile.has_server && space.usual.nodes == 1;
    // If failed states never fail in a run of their own, the checks need more than the disk and the notes.
    has_check && has_crash && is_one_machine && space.can_branch() && !state.failed_states.is_hopeless()
}

/// Returns whether this source tries the kills and the power failures at all crash points.
pub(super) fn covers_crashes(space: &Space, state: &State) -> bool {
    is_possible(space, state) && checks_crash_states(&space.usual) && state.gaps.trials(&Gap::DataTooLarge) == 0
}

impl Source for CrashStates {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let Draw { space, state, rng, .. } = draw;
        if !is_possible(space, state) || self.running.is_some() {
            return Ok(None);
        }
        self.running = Some(draw.number);
        let affordable = |cost| (2 * CHEAP).min(draw.left / 2).div_duration_f64(cost) as usize;
        let states_max = self.start_cost.map_or(0, affordable).clamp(STATES_MIN, STATES_MAX);
        let seconds = LENGTHS_S.get(self.trials).or_else(|| LENGTHS_S.choose(rng)).expect("there are lengths");
        let length = Duration::from_secs(*seconds).mul_f64(draw.effort.length.min(1.0));
        // The first trials are the cheapest: no driver runs on their states, and no crash comes before them.
        let is_later = self.trials >= 2;
        let runs_drivers = is_later && !self.trials.is_multiple_of(2);
        let workload = space.workloads.first().cloned();
        let Trial { mut test, .. } =
            space.trial(Settings { seed: draw.seed, workload, time_limit: Some(length), ..Settings::default() })?;
        test.awaits_files = true;
        test.walk = Some(Walk {
            has_kills: kind_for(&space.kinds, AtCall::Kill).is_some(),
            has_whole_losses: kind_for(&space.kinds, AtCall::WholeLoss).is_some(),
            has_partial_losses: kind_for(&space.kinds, AtCall::PartialLoss).is_some(),
            states_max,
            ends_at_failure: !state.has_open_finding(),
            runs_drivers,
            known: self.cases[usize::from(runs_drivers)].orders(states_max, rng),
        });
        // After a crash in its workload, a trial sees the points of a recovery.
        let early = Vec::from_iter(self.passings.iter().filter(|it| u128::from(it.time) < length.as_nanos() / 2));
        let passing = if is_later && rng.half() { early.choose(rng) } else { None };
        let crash = passing.and_then(|passing| {
            let kind = kind_for(&space.kinds, *[AtCall::Kill, AtCall::PartialLoss].choose(rng)?)?;
            let mut fault = PlannedFault::at_once(kind, &passing.node, rng.random(), &test);
            fault.await_call(&passing.counted(), 0);
            Some(PlannedFault { end_ns: (MARGIN / 10).as_nanos() as u64, ..fault })
        });
        Ok(Some(Trial::new(test, Vec::from_iter(crash))))
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, _: &mut Corpus) {
        // Another source has got this number if the trial did not fit into the budget.
        self.running.take_if(|number| ended.number == Some(*number));
        let Ended { is_own: true, recording, trial: Trial { test, .. }, .. } = ended else { return };
        self.trials += 1;
        self.start_cost = Some(ended.cost / ended.outcome.operations.max(1) as u32);
        self.passings.clone_from(&recording.passings);
        let cases = &mut self.cases[usize::from(test.walk.as_ref().is_some_and(|walk| walk.runs_drivers))];
        for (case, seen) in &recording.cases {
            cases.by_id.entry(*case).or_default().occurrences = *seen;
        }
        let coverage = &mut state.coverage;
        let has_check = checks_crash_states(test);
        for (position, TriedState { passing, case, crash, has_hung, .. }) in recording.states.iter().enumerate() {
            cases.by_id.entry(*case).or_default().states += 1;
            let key = coverage.points.add(&test.variant, &Point::File(passing.point.clone()), ended.now_s);
            if !has_check {
                coverage.unchecked.crashes += 1;
                continue;
            }
            let is_cut_short = ended.checked == Checked::CutShort && position + 1 == recording.states.len();
            if *has_hung || is_cut_short {
                continue;
            }
            if let Some(key) = key {
                coverage.points.count(&key, (*crash).into());
            }
            if let Some(kind) = ended.space.kind_for_crash(*crash) {
                coverage.faults.entry(kind.full_name()).or_default().add(true);
            }
        }
        if !has_check && !recording.states.is_empty() {
            state.gaps.add(Gap::UncheckedStates, 1);
        }
        let lacks_states = recording.cases.iter().any(|(case, _)| cases.by_id[case].states < STATES_WANTED);
        cases.lack_states = lacks_states && !recording.states.is_empty();
        if recording.is_too_large {
            state.gaps.add(Gap::DataTooLarge, 1);
        }
    }

    fn has_untried(&self) -> bool {
        let has_other_lengths = self.trials < LENGTHS_S.len() && !self.passings.is_empty();
        self.trials == 0 || has_other_lengths || self.cases.iter().any(|cases| cases.lack_states)
    }
}

impl Cases {
    /// Returns the orders for the known cases. Those with the fewest states are saved, each at a random occurrence.
    fn orders(&self, wanted: usize, rng: &mut Rng) -> BTreeMap<u32, KnownCase> {
        let mut cases = Vec::from_iter(&self.by_id);
        cases.sort_by_cached_key(|(_, case)| (case.states, rng.random::<u32>()));
        let order = |(position, (id, case)): (usize, (&u32, &Case))| {
            let occurrence = match case.states {
                _ if position >= wanted => 0,
                0 => 1,
                _ => rng.random_range(1..=case.occurrences.div_ceil(2).max(1)),
            };
            (*id, KnownCase { states: case.states, occurrence })
        };
        cases.into_iter().enumerate().map(order).collect()
    }
}
