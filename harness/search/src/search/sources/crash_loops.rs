//! Trials in which dozens of crashes and errors wait for file operations, and each node is back at once. They need no prefix, so
//! a fault costs far less than in a trial of its own, and later faults hit the recovery from earlier ones. [`Sweeps`] aim at the
//! crash points that lack a try. The other trials draw their settings and operations, and also have errors.

use super::{Ended, Source, crash_points::Sweeps};
use crate::{
    disk::{FileCall, FileEvent},
    history::Effect,
    nemesis::{AtCall, AwaitedCall, EPISODE, Event, PlannedFault, Purpose, Wait},
    search::{
        Settings, State, Trial,
        corpus::Corpus,
        draw::{
            Chance, Draw, LONG_VALUE_BYTES, Place, SIMULATED_RATE_MAX, Timeline, kind_for, patterns::BESIDE_CRASHES,
        },
    },
    system::dependencies,
};
use rand::{RngExt, seq::IndexedRandom};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

/// With more, a node would seldom be up for long enough to do its rare work.
const FAULTS_PER_NODE: usize = 8;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct CrashLoops {
    /// For each trial, the events by the random numbers of their faults.
    running: BTreeMap<u64, BTreeMap<u64, Event>>,
    #[serde(default)]
    sweeps: Sweeps,
}

impl Source for CrashLoops {
    fn propose(&mut self, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Result<Option<Trial>, String> {
        let Draw { space, state, .. } = *draw;
        let events = Vec::from_iter(state.coverage.moments.0.iter().filter_map(|(event, row)| match event {
            Event::File(event) => Some((event, row)),
            _ => None,
        }));
        let is_allowed = space.profile.has_server && space.allows_episodes() && space.usual.elections_max.is_none();
        if !is_allowed || events.is_empty() || draw.kinds.iter().all(|kind| kind.traits.at_call.is_none()) {
            return Ok(None);
        }
        let is_sweep_due = if self.sweeps.has_untried { draw.rng.often() } else { draw.rng.half() };
        if is_sweep_due && let Some(sweep) = self.sweeps.propose(draw, corpus) {
            return Ok(Some(sweep));
        }
        // Only a high rate brings about compactions and snapshots.
        let rate = Some(space.rate_up_to(SIMULATED_RATE_MAX.min(draw.profile.greatest_rate).ceil().max(1.0)));
        let drawn = draw.settings(None);
        let most = space.value_bytes_max(&drawn).filter(|_| draw.rng.often());
        let value_bytes = most.map(|most| most.min(LONG_VALUE_BYTES >> draw.rng.random_range(0..4)));
        let Settings { workload, reads, snapshot_bytes, .. } = drawn;
        let plain = space.plain_settings(draw.seed);
        let trial = space.trial(Settings { workload, reads, snapshot_bytes, value_bytes, rate, ..plain })?;
        let spared = dependencies(&*space.system, &trial.test);
        let mut nodes = if spared.is_empty() && !trial.test.is_stack() {
            trial.test.first_nodes()
        } else {
            trial.test.node_names()
        };
        nodes.retain(|node| !spared.contains(node));
        let absent = if nodes.len() > 1 && draw.rng.seldom() { nodes.choose(&mut draw.rng) } else { None };
        let mut timeline = draw.timeline(trial);
        let end = draw.last_start();
        let steps = draw.some_of(BESIDE_CRASHES);
        timeline.episode(&steps, Duration::ZERO, timeline.fail_over, end);

        let tried = self.running.entry(draw.number).or_default();
        for node in nodes.iter().filter(|node| absent.is_none_or(|absent| absent == *node)) {
            // A node that has been away gets its faults while it catches up.
            let from = if absent.is_some() { add_absence(&mut timeline, node, end / 2) } else { None };
            let chosen =
                events.sample_weighted(&mut draw.rng, FAULTS_PER_NODE, |(_, row)| 1.0 / (1 + row.tried) as f64);
            for (event, _) in chosen.map_err(|error| error.to_string())? {
                let from =
                    from.unwrap_or(Duration::from_millis(timeline.rng.random_range(0..=end.as_millis() as u64 / 2)));
                let random = add_fault(&mut timeline, node, event, from);
                tried.extend(random.map(|random| (random, Event::File((*event).clone()))));
            }
        }
        let end = timeline.restart_all(end);
        Ok(Some(timeline.finish(end)))
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, _: &mut Corpus) {
        self.sweeps.observe(ended, state);
        for (random, event) in ended.own_number().and_then(|number| self.running.remove(&number)).unwrap_or_default() {
            let has_hit = ended
                .fault(random)
                .is_some_and(|fault| fault.evidence.effect == Effect::Installed && ended.checked.includes(fault));
            state.coverage.moments.count_try(&event, has_hit);
        }
    }

    fn has_untried(&self) -> bool {
        self.sweeps.has_untried
    }
}

/// Lets a node be away until about this time while the others have much to do. Returns when it is back.
fn add_absence(timeline: &mut Timeline, node: &str, end: Duration) -> Option<Duration> {
    let end = Duration::from_millis(end.as_millis() as u64);
    let mut fault = timeline.fault(timeline.best(Purpose::Absence, |_| true)?, Place::Nodes(vec![node.to_owned()]))?;
    fault.parameters.remove(EPISODE.name);
    timeline.add(fault, Duration::ZERO, end);
    timeline.large_burst(Duration::ZERO, end);
    Some(end)
}

/// Adds a crash or an error at the first such event from a time on, and returns its random number.
fn add_fault(timeline: &mut Timeline, node: &str, event: &FileEvent, from: Duration) -> Option<u64> {
    let crashes = [AtCall::Kill, AtCall::WholeLoss, AtCall::PartialLoss];
    let is_error = !event.is_done && timeline.rng.half();
    let error = if is_error { fault_of(timeline, node, &[AtCall::Error]) } else { None };
    let mut fault = error.or_else(|| fault_of(timeline, node, &crashes))?;
    let (random, is_error) = (fault.random, fault.kind.traits.at_call == Some(AtCall::Error));
    let number = if is_error {
        let call = FileCall::ALL.into_iter().find(|call| call.action() == Some(event.action))?;
        // Writes are no events, but a file that is synced has them.
        let call = if call == FileCall::Sync && timeline.rng.half() { FileCall::Write } else { call };
        fault.await_call(&AwaitedCall { node: Some(node), call, file: &event.file, from, passing: 1 }, random);
        let length = timeline.long_time();
        timeline.add(fault, Duration::ZERO, length)
    } else {
        let awaited = Wait::Event { node: Some(node.to_owned()), event: Event::File(event.clone()), times: 1 };
        // A rare operation often begins a series of usual ones.
        let delay = if event.is_done && timeline.rng.half() { timeline.instant() } else { Duration::ZERO };
        let length = timeline.instant();
        timeline.add(PlannedFault { when: vec![Wait::Time(from), awaited], ..fault }, delay, length)
    };
    // The node has to start from the files that an error or a recovery has left, before later work replaces them.
    if (is_error || timeline.rng.seldom())
        && let Some(again) = fault_of(timeline, node, &crashes)
    {
        let (delay, length) = (timeline.brief_time(), timeline.instant());
        let after = if is_error { Wait::Begun(number) } else { Wait::Healed(number) };
        timeline.add(PlannedFault { when: vec![after], ..again }, delay, length);
    }
    Some(random)
}

/// Draws a fault of this very node, whatever its role is.
fn fault_of(timeline: &mut Timeline, node: &str, purposes: &[AtCall]) -> Option<PlannedFault> {
    let kinds = Vec::from_iter(purposes.iter().filter_map(|purpose| kind_for(&timeline.kinds, *purpose)));
    let kind = kinds.choose(&mut timeline.rng)?;
    let mut fault = timeline.fault(kind, Place::Nodes(vec![node.to_owned()]))?;
    fault.parameters.remove(EPISODE.name);
    Some(fault)
}
