//! Trials that repeat a prefix from the corpus up to a crash point, and inject a kill, a power failure or an error there. A crash
//! point is a system call that changes a disk, with its file and its stack, or else one of the `messages`.

mod faults;
mod first_start;
mod messages;
mod order;
mod sequel;
mod sweep;

pub(in crate::search) use faults::{AFTERWARDS, MARGIN};
pub(super) use messages::Messages;

use super::{Ended, Source, crash_states};
use crate::{
    history::Effect,
    nemesis::{Exemptions, is_turn_of_short_write},
    points::{Passing, Point},
    search::{
        Space, State, Trial,
        corpus::{Corpus, Hit},
        draw::{Chance, Draw},
        state::{Gap, Way},
    },
    seed,
};
use faults::{Aimed, kind_of};
use order::Next;
pub(in crate::search) use order::Order;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
pub(super) use sweep::Sweeps;

/// Where a server can have no sweeps, these trials get about the share of the time that sweeps have.
const WITHOUT_SWEEPS_FACTOR: u32 = 6;
/// The situation of a hit before the first success of its trial.
const BEFORE_SUCCESS: &str = "before a success";

#[derive(Default, Serialize, Deserialize)]
pub(super) struct CrashPoints {
    running: BTreeMap<u64, Try>,
    has_first_start: bool,
    /// Whether each point has had a try in each way.
    is_repeating: bool,
}

#[derive(Serialize, Deserialize)]
struct Try {
    point: Point,
    way: Way,
    /// The random number of the fault.
    random: u64,
    /// See [`Aimed::excludes_repair`].
    is_repair_excluded: bool,
}

impl Source for CrashPoints {
    fn propose(&mut self, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        if !space.can_branch() {
            return Ok(None);
        }
        let mut ways = Vec::from([Way::Kill, Way::Power, Way::Error]);
        ways.retain(|way| kind_of(&draw.kinds, *way, 0).is_some());
        // Crash states and sweeps have cheaper crashes, but no errors. Only a run of its own shows what a driver does long after
        // a crash, or hits a point that sweeps miss.
        let has_cheaper_crashes = match crash_states::covers_crashes(space, draw.state) {
            true => !self.is_repeating || draw.rng.often(),
            false => corpus.point_order.has_sweeps() && draw.rng.often(),
        };
        if has_cheaper_crashes && ways.contains(&Way::Error) {
            ways = vec![Way::Error];
        }
        let next = corpus.point_order.next(
            &space.usual.variant,
            &draw.state.coverage.points,
            &ways,
            |_, _| true,
            &mut draw.rng,
        );
        if !self.has_first_start && first_start::is_possible(space) && next.as_ref().is_none_or(|it| !it.is_new_call) {
            self.has_first_start = true;
            return first_start::trial(draw).map(Some);
        }
        Ok(next.and_then(|next| self.strike(next, draw, corpus)))
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, corpus: &mut Corpus) {
        let Ended { space, recording, trial: Trial { test, .. }, .. } = ended;
        if ended.number.is_some() && test.deterministic && !space.can_branch() {
            state.gaps.add(Gap::PointsRuledOut, 1);
        }
        first_start::note_spared(ended, state);
        let table = &mut state.coverage.points;
        if let Some(tried) = ended.own_number().and_then(|number| self.running.remove(&number))
            && let Some(fault) = ended.fault(tried.random)
            && fault.evidence.effect == Effect::Installed
            && tried.is_repair_excluded
        {
            if tried.way == Way::Error {
                // The loss shows only after the crash that follows the error.
                if ended.is_checked() {
                    table.count(&(test.variant.clone(), tried.point), tried.way);
                }
            } else if ended.checked.includes(fault) {
                table.count(&(test.variant.clone(), tried.point), tried.way);
            } else if ended.checked.misses(fault) {
                state.coverage.unchecked.crashes += 1;
            }
        }
        let passings =
            if space.is_about_start(test) { first_start::passings(ended) } else { recording.passings.clone() };
        let rng = &mut seed::rng(ended.trial.test.seed, "points");
        let mut is_complete = !recording.lacks_passings;
        let exemptions = Exemptions::of(&*space.system, test);
        let at_calls = || space.kinds.iter().filter(|kind| kind.traits.at_call.is_some());
        for passing in passings.into_iter().filter(|passing| ended.is_new(passing.time)) {
            if at_calls().count() > 0 && at_calls().all(|kind| exemptions.covers(&passing.node, kind)) {
                continue;
            }
            let key = table.add(&test.variant, &Point::File(passing.point.clone()), ended.now_s);
            is_complete &= key.is_some();
            if let Some(((_, point), trial)) = key.zip(ended.in_corpus) {
                let name = corpus.point_order.add(point, passing.number, ended.ack_distance(passing.time));
                let is_early =
                    space.has_late_checks() && ended.successes.first().is_none_or(|first| passing.time < *first);
                let situation = is_early.then(|| BEFORE_SUCCESS.to_owned());
                corpus.points.add(name, Hit { trial, time_ns: passing.time, situation, detail: passing }, rng);
            }
        }
        if !is_complete {
            state.gaps.add(Gap::TooManyPoints, 1);
        }
    }

    fn has_untried(&self) -> bool {
        !self.is_repeating
    }

    fn weight_factor(&self, space: &Space) -> u32 {
        if space.has_late_checks() && !self.is_repeating { WITHOUT_SWEEPS_FACTOR } else { 1 }
    }
}

impl CrashPoints {
    fn strike(&mut self, next: Next, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Option<Trial> {
        corpus.point_order.begin(&next);
        let Next { name, point, way, turn, .. } = next;
        self.is_repeating = turn > 0;
        let must_be_short = way == Way::Error && is_turn_of_short_write(point.file()?.call, turn);
        let is_preferred = |hit: &Hit<Passing>| {
            // If the drivers stop before one has succeeded, the checks have nothing to miss.
            let is_too_early = hit.situation.as_deref() == Some(BEFORE_SUCCESS);
            !is_too_early && (hit.detail.can_be_short || !must_be_short)
        };
        let hit = corpus.points.take(&name, is_preferred, &mut draw.rng)?;
        let prefix = corpus.prefix(&hit)?;
        let aimed = Aimed {
            kind: kind_of(&draw.kinds, way, turn)?,
            way,
            turn,
            prefix,
            passing: hit.detail,
            has_late_checks: draw.space.has_late_checks(),
        };
        let is_repair_excluded = aimed.excludes_repair(&draw.kinds);
        let (trial, random) = aimed.trial(draw)?;
        self.running.insert(draw.number, Try { point, way, random, is_repair_excluded });
        Some(trial)
    }
}
