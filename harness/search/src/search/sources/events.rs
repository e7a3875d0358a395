//! Trials that repeat a prefix from the corpus up to an event, such as a log line, inject a fault there, and go on with other
//! episodes. In a simulation, the event comes for certain.

use super::{Ended, Source};
use crate::{
    disk::{DiskAction, FileEvent},
    nemesis::{Aim, EPISODE, Event, Need, PlannedFault, Sighting, Target, Wait, Whom, earliest},
    search::{
        State, Trial,
        corpus::{Corpus, Hit},
        draw::{Chance, Draw, Place, Timeline},
        state::Seen,
    },
    seed,
};
use rand::{RngExt, seq::IndexedRandom};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

/// A fault begins to wait for a recorded file operation or message so long before the harness has seen it.
const LEAD: Duration = Duration::from_micros(100);

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Events {
    /// The trials that have begun at each event.
    tries: BTreeMap<Event, usize>,
    /// The event of each trial, and the random number of its fault.
    running: BTreeMap<u64, (Event, u64)>,
}

impl Source for Events {
    fn propose(&mut self, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Result<Option<Trial>, String> {
        let is_allowed = draw.space.allows_episodes() && draw.space.usual.elections_max.is_none();
        Ok(if is_allowed { self.branch(draw, corpus) } else { None })
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, corpus: &mut Corpus) {
        let Trial { test, faults, .. } = ended.trial;
        let moments = &mut state.coverage.moments;
        if let Some((event, random)) = ended.own_number().and_then(|number| self.running.remove(&number)) {
            let fault = ended.fault(random);
            moments
                .count_try(&event, fault.is_some_and(|fault| fault.started.is_some() && ended.checked.includes(fault)));
        }
        if ended.space.is_about_start(test) || ended.trial.pauses_threads() {
            return;
        }
        let recovery = 2 * state.profile.as_ref().map_or(test.fail_over(), |profile| profile.fail_over.0);
        let seen = Seen { plan: faults, faults: ended.faults(), recovery };
        let rng = &mut seed::rng(ended.trial.test.seed, "events");
        for sighting in ended.events.iter().filter(|sighting| ended.is_new(sighting.time)) {
            let is_listed = moments.add_sighting(sighting, &seen, ended.now_s);
            // A branch lacks the end of its trial, and the pauses in which that has saved crash states.
            let comes_again = sighting.time < test.time_limit_ms * 1_000_000 && test.walk.is_none();
            if let Some(trial) = ended.in_corpus.filter(|_| is_listed && comes_again) {
                let situation = Some(seen.situation(sighting));
                let hit = Hit { trial, time_ns: sighting.time, situation, detail: sighting.clone() };
                corpus.events.add(sighting.event.to_string(), hit, rng);
            }
        }
    }
}

impl Events {
    fn branch(&mut self, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Option<Trial> {
        // Rare events are likelier, and so are those with few tries.
        let (moments, has_points) = (&draw.state.coverage.moments.0, draw.space.has_points());
        let weight = |(_, Sighting { event, .. }): &(&String, &Sighting)| {
            let seen = moments.get(event).map_or(0, |row| row.seen());
            let tries = self.tries.get(event).unwrap_or(&0);
            importance(event) / ((1 + tries) as f64 * ((2 + seen) as f64).ln())
        };
        let name = Vec::from_iter(corpus.events.iter()).choose_weighted(&mut draw.rng, weight).ok()?.0.clone();
        let hit = corpus.events.take(&name, |_| true, &mut draw.rng)?;
        let tries = self.tries.entry(hit.detail.event.clone()).or_default();
        // Crash points have the kills and the power failures, with which the turns begin.
        let turn = if has_points { draw.rng.random::<u16>().into() } else { *tries + draw.state.slice_index() };
        *tries += 1;

        let mut timeline = draw.timeline(corpus.prefix(&hit)?);
        timeline.begin_episode();
        // Other faults begin at whole milliseconds.
        let time = Duration::from_millis(hit.time_ns / 1_000_000 + 1);
        let mut now = time + timeline.fail_over;
        if let Some((fault, whom)) = fault_at(&mut timeline, &hit.detail, turn) {
            self.running.insert(draw.number, (hit.detail.event, fault.random));
            now += add_strike(&mut timeline, fault, whom);
        }
        if timeline.rng.half() {
            let length = timeline.brief_time();
            timeline.burst(time, length);
        }
        let end = if timeline.rng.half() { timeline.fill(now, now) } else { timeline.last_faults(now) };
        Some(timeline.finish(end))
    }
}

/// Messages mark the steps of the protocol, and patterns already aim at changes of roles and at starts.
fn importance(event: &Event) -> f64 {
    match event {
        Event::Message(_) => 100.0,
        Event::File(_) | Event::Line(_) | Event::Assertion(_) => 10.0,
        Event::Role(_) | Event::Start => 1.0,
    }
}

/// Returns the fault that has this turn at an event, and its target. If it can, it waits for the event at any node, so that it
/// also hits with other seeds and with fewer faults.
fn fault_at(timeline: &mut Timeline, sighting: &Sighting, turn: usize) -> Option<(PlannedFault, Whom)> {
    let Sighting { time, node, event, .. } = sighting;
    let mut strikes = Vec::new();
    for kind in &timeline.kinds {
        strikes.extend(kind.traits.strikes.iter().map(|(number, whom)| (*number, *kind, *whom)));
    }
    strikes.retain(|(.., whom)| *whom != Whom::Leader || timeline.names_leader);
    strikes.sort_by_key(|(number, ..)| *number);
    // A sync matters most to a power failure.
    let is_sync = matches!(event, Event::File(FileEvent { action: DiskAction::Sync, .. }));
    let first = strikes.iter().position(|(_, kind, _)| is_sync && kind.needs == Need::Power).unwrap_or(0);
    let (_, kind, whom) = strikes[(first + turn).checked_rem(strikes.len())?];

    let waits_from = waits_from(&timeline.trial, sighting);
    let nodes = timeline.trial.test.first_nodes();
    let named = (waits_from.is_none() || !nodes.contains(node)).then(|| node.clone());
    let place = match whom {
        Whom::It => Place::Nodes(vec![named.as_ref().unwrap_or(&nodes[0]).clone()]),
        Whom::Leader => Place::Chosen(kind.aims.leader()),
        Whom::All => Place::Chosen(Aim::Nodes(Target::All)),
    };
    let mut fault = timeline.fault(kind, place)?;
    match named {
        Some(_) => fault.parameters.remove(EPISODE.name),
        None => timeline.follow_event(&mut fault),
    }
    fault.when.push(Wait::Time(waits_from.unwrap_or(Duration::from_nanos(*time))));
    fault.when.extend(waits_from.map(|_| Wait::Event { node: named, event: event.clone(), times: 1 }));
    Some((fault, whom))
}

/// Returns the time from which a fault waits for an event, or `None` if it begins at the recorded time.
fn waits_from(prefix: &Trial, Sighting { time, event, .. }: &Sighting) -> Option<Duration> {
    match event {
        // In a real trial, the event comes at another time after the fault that causes it.
        _ if !prefix.test.is_cued() => {
            Some(Duration::from_nanos(earliest(&prefix.faults).into_iter().max().unwrap_or(0)))
        }
        Event::Line(_) | Event::Assertion(_) => Some(Duration::from_nanos(*time)),
        Event::File(_) | Event::Message(_) => Some(Duration::from_nanos(*time).saturating_sub(LEAD)),
        // These were seen only afterwards.
        Event::Role(_) | Event::Start => None,
    }
}

/// Adds a fault that waits, and returns the time from its start until its nodes are back.
fn add_strike(timeline: &mut Timeline, fault: PlannedFault, whom: Whom) -> Duration {
    let comeback = timeline.comeback(&fault);
    // A node that is back at once is still a part of the step in which it was hit.
    let mut length =
        if !comeback.is_zero() && timeline.rng.half() { timeline.brief_time() } else { timeline.long_time() };
    let number = timeline.add(fault, Duration::ZERO, length);
    if whom == Whom::It && timeline.rng.seldom() {
        length = timeline.remove_leader(number, length).unwrap_or(length);
    }
    length + comeback
}
