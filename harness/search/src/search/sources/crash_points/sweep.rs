//! Sweeps: trials of a server with crashes at dozens of points that have had none. A sweep has the settings and the faults of an
//! earlier trial, so most points of that trial come again. A crash then costs one restart, and not a whole run.

use super::{Try, faults::kind_of, order::Next};
use crate::{
    history::Effect,
    nemesis::{EPISODE, Wait, has_hit_point},
    points::Passing,
    search::{
        State, Trial,
        corpus::{Corpus, Hit},
        draw::{Draw, Place, Timeline},
        sources::Ended,
        state::Way,
    },
    shrink::cut::{beginning_before, retained},
};
use rand::RngExt;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, mem, time::Duration};

/// With more, a finding would take too many trials to shrink.
const CRASHES_MAX: usize = 32;
/// The limit for the further points that the earlier trial did not have. Few of them come, and the others cost nothing.
const UNLIKELY_MAX: usize = 96;
/// The factor by which a sweep may be longer than a usual trial, to get to a late point.
const LENGTH_FACTOR: u32 = 3;
/// No crash comes in the first of so many parts of a failover. The crashes at the points of an election can keep a cluster from
/// serving for the whole trial, which has no verdict unless clients have succeeded before.
const CALM_PARTS: u32 = 4;

#[derive(Default, Serialize, Deserialize)]
pub(in crate::search) struct Sweeps {
    running: BTreeMap<u64, Vec<Try>>,
    /// The number of the points that were known after the last trial.
    points: usize,
    /// Whether a point without any crash is waiting.
    pub has_untried: bool,
}

impl Sweeps {
    pub fn propose(&mut self, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Option<Trial> {
        let mut due = self.due(draw, corpus);
        self.has_untried = due.first().is_some_and(|next| next.turn == 0);
        let hit = corpus.points.take(&due.first()?.name, |_| true, &mut draw.rng)?;
        let reached = Duration::from_millis(hit.time_ns / 1_000_000) + 2 * draw.profile.fail_over.0;
        let end = reached.clamp(draw.last_start(), draw.last_start() * LENGTH_FACTOR);
        let earlier = corpus.trial(hit.trial)?.clone();
        let faults = retained(&earlier.faults, |position| !earlier.faults[position].awaits_point());
        let mut timeline =
            draw.timeline(Trial { faults: beginning_before(&faults, end), prefix_ns: Some(0), ..earlier });

        let is_of_trial = |it: &&Hit<Passing>| it.trial == hit.trial && u128::from(it.time_ns) < end.as_nanos();
        let last_hit =
            |next: &Next| corpus.points.hits(&next.name).iter().filter(is_of_trial).map(|it| it.time_ns).max();
        let (likely, unlikely): (Vec<Next>, Vec<Next>) = due.drain(1..).partition(|next| last_hit(next).is_some());
        due.extend(likely.into_iter().take(CRASHES_MAX - 1));
        due.extend(unlikely.into_iter().filter(|next| next.turn == 0).take(UNLIKELY_MAX));
        let times = Vec::from_iter(due.iter().map(last_hit));
        let mut tries = Vec::new();
        for (position, (next, time_ns)) in due.into_iter().zip(times).enumerate() {
            if position == 0 || time_ns.is_some() {
                corpus.point_order.begin_sweep(&next);
            }
            let node = corpus.points.hits(&next.name).first().map(|hit| hit.detail.node.as_str());
            if let Some(random) = node.and_then(|node| timeline.crash_at(&next, node, time_ns.unwrap_or(0))) {
                tries.push(Try { point: next.point, way: next.way, random, is_repair_excluded: true });
            }
        }
        if tries.is_empty() {
            return None;
        }
        self.running.insert(draw.number, tries);
        let end = timeline.restart_all(end);
        Some(timeline.finish(end))
    }

    /// Returns the crashes that no running sweep has. The points of a first start come only in trials of their own.
    fn due(&mut self, draw: &Draw<'_>, corpus: &Corpus) -> Vec<Next> {
        let Draw { space, state, .. } = *draw;
        // The last trial with this number has not fitted into the budget.
        self.running.remove(&draw.number);
        let mut ways = vec![Way::Kill, Way::Power];
        ways.retain(|way| space.can_branch() && !space.has_late_checks() && kind_of(&draw.kinds, *way, 0).is_some());
        let is_of_start = |hit: &Hit<Passing>| corpus.trial(hit.trial).is_none_or(|it| space.is_about_start(&it.test));
        let mut due = corpus.point_order.for_sweep(&space.usual.variant, &state.coverage.points, &ways);
        due.retain(|next| {
            let is_running = self.running.values().flatten().any(|tried| tried.point == next.point);
            !is_running && !corpus.points.hits(&next.name).iter().all(is_of_start)
        });
        due
    }

    pub fn observe(&mut self, ended: &Ended<'_>, state: &mut State) {
        let points = state.coverage.points.rows().len();
        self.has_untried |= points > mem::replace(&mut self.points, points) && !ended.space.has_late_checks();
        let tries = ended.number.and_then(|number| self.running.remove(&number));
        for tried in tries.filter(|_| ended.is_own).unwrap_or_default() {
            let fault = ended.fault(tried.random);
            let Some(fault) = fault.filter(|it| it.evidence.effect == Effect::Installed && has_hit_point(it)) else {
                continue;
            };
            if ended.checked.includes(fault) {
                state.coverage.points.count(&(ended.trial.test.variant.clone(), tried.point), tried.way);
            } else if ended.checked.misses(fault) {
                state.coverage.unchecked.crashes += 1;
            }
        }
    }
}

impl Timeline {
    /// Adds a crash of the first node of this node's role that comes to the point, and returns its random number. `time_ns` is
    /// the last time at which the point is known to come.
    fn crash_at(&mut self, next: &Next, node: &str, time_ns: u64) -> Option<u64> {
        let test = &self.trial.test;
        let mut nodes = test.node_names();
        nodes.retain(|other| test.role_name(other) == test.role_name(node));
        // Half of the power failures keep a part of what was not synced.
        let kind = kind_of(&self.kinds, next.way, self.rng.random_range(0..2))?;
        let mut fault = self.fault(kind, Place::Nodes(nodes))?;
        fault.parameters.remove(EPISODE.name);
        // The first occurrence of a point often prepares what the later ones use.
        fault.await_point(next.point.file()?, 1 + next.turn);
        // The crashes at frequent points are spread out, so that the nodes have data to lose.
        let from_ms = self.rng.random_range(0..=time_ns / 2_000_000);
        let first_ms = (self.fail_over / CALM_PARTS).as_millis() as u64;
        fault.when = vec![Wait::Time(Duration::from_millis(from_ms.max(first_ms)))];
        let (random, length) = (fault.random, self.instant());
        self.add(fault, Duration::ZERO, length);
        Some(random)
    }
}
