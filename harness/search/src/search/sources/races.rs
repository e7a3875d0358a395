//! Trials that only pause threads inside of their code. Other faults would take the time in which the threads work. A system
//! gets them after it has shown threads or processes that share memory.

use super::{Ended, Source};
use crate::{
    history::Fault,
    nemesis::{self, Aim, Aims, FaultKind, PlannedFault, Target, Value, pauses},
    search::{
        Settings, Space, State, Trial,
        corpus::Corpus,
        cost::CHEAP,
        draw::{Draw, SIMULATED_RATE_MAX, SMALL_CLUSTER},
        state::Gap,
    },
};
use rand::{
    RngExt,
    seq::{IndexedRandom, SliceRandom},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, time::Duration};

const LENGTH_MIN: Duration = Duration::from_secs(2);
const LENGTH_MAX: Duration = Duration::from_secs(30);

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Races {
    can_race: bool,
    /// Whether a thread has run own code while another one paused, in any trial; `None` until a trial has decided that.
    has_overlap: Option<bool>,
    trials: u64,
    /// The length of the next trial.
    length: Duration,
}

impl Source for Races {
    /// The trial has a fault for each sort of places, one after the other.
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let Draw { space, rng, avoided, .. } = draw;
        let Some(kind) = kind_of(space) else { return Ok(None) };
        if !self.can_race || self.has_overlap == Some(false) || avoided.iter().any(|name| name == kind.name) {
            return Ok(None);
        }
        let Trial { mut test, .. } = space.trial(Settings {
            seed: draw.seed,
            workload: space.workloads.choose(rng).cloned(),
            nodes: Some(SMALL_CLUSTER),
            rate: Some(space.rate_up_to(SIMULATED_RATE_MAX)),
            time_limit: Some(self.length.clamp(LENGTH_MIN, LENGTH_MAX)),
            ..Settings::default()
        })?;
        test.awaits_files = false;

        let mut sorts = pauses::SORTS;
        sorts.shuffle(rng);
        let period_ns = test.time_limit_ms * 1_000_000 / sorts.len() as u64;
        // The first trials decide whether there are more, so they must not miss the node with the threads.
        let targets = match kind.aims {
            Aims::Nodes(targets) if self.has_overlap.is_some() => targets,
            _ => &[Target::All],
        };
        let mut faults = Vec::new();
        for (id, sort) in (0..).zip(sorts) {
            let aim = Aim::Nodes(targets[rng.random_range(0..targets.len())]);
            let mut fault = PlannedFault::drawn(kind, aim, rng.random(), &test);
            fault.parameters.set(pauses::PLACES, Value::Word(sort));
            faults.push(PlannedFault { id, start_ns: id * period_ns, end_ns: (id + 1) * period_ns, ..fault });
        }
        Ok(Some(Trial::new(test, nemesis::for_schedule(&faults, &*space.system))))
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, _: &mut Corpus) {
        let Some(kind) = kind_of(ended.space) else { return };
        self.can_race |= ended.observations.can_race;
        if self.can_race {
            // The verdict names each listed nemesis that was not tested.
            state.coverage.faults.entry(kind.full_name()).or_default();
        } else {
            for name in BTreeSet::from_iter(ended.observations.foreign_programs.iter().filter_map(|it| it.file_name()))
            {
                state.gaps.add(Gap::ForeignProgram { file: name.display().to_string() }, 1);
            }
        }
        if ended.is_own {
            self.observe_own(ended);
        }
    }

    fn has_untried(&self) -> bool {
        self.trials == 0
    }
}

impl Races {
    fn observe_own(&mut self, ended: &Ended<'_>) {
        let factor = CHEAP.div_duration_f64(ended.cost).min(2.0);
        self.length = Duration::from_millis(ended.trial.test.time_limit_ms).mul_f64(factor);
        self.trials += 1;
        if ended.outcome.results.is_none() || ended.outcome.is_interrupted() {
            return;
        }
        let overlaps = |fault: &Fault| fault.evidence.numbers.get(pauses::OVERLAPS).is_some_and(|count| *count > 0);
        let has_overlap = ended.faults().iter().any(overlaps);
        // The threads of a program may work together only now and then.
        let has_second_try = self.trials == 1 && ended.faults().iter().any(|fault| pauses::count(fault) > 0);
        if has_overlap || !has_second_try {
            *self.has_overlap.get_or_insert(false) |= has_overlap;
        }
    }
}

/// Returns the kind of fault for these trials, unless the user has ruled it out.
fn kind_of(space: &Space) -> Option<&'static FaultKind> {
    let usual = &space.usual;
    let is_free = ["nemesis", "role", "process"].iter().all(|setting| space.is_free(setting));
    let is_allowed = usual.deterministic && usual.elections_max.is_none() && is_free;
    Some(pauses::kind())
        .filter(|kind| is_allowed && !usual.skips(kind.name) && nemesis::is_suitable(kind, &*space.system, usual))
}
