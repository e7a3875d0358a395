//! The moments of deterministic trials from which later ones can go on. Such a *branch* repeats the beginning of its origin
//! exactly, so a fault at the moment always hits, and a rare situation need not be reached again by chance.

use super::{
    Moments, Rng, Seen,
    moments::{Row, sort},
};
use crate::{
    nemesis::{Cue, Event, PlannedFault, Sighting},
    series::Proposal,
    shrink::cut::retained,
    test::Test,
};
use rand::seq::IndexedMutRandom;
use std::{collections::BTreeMap, rc::Rc, time::Duration};

/// The greatest number of situations that are kept for an event.
const SITUATIONS_MAX: usize = 50;

/// An earlier trial, and whether the system has to bear its load.
pub(super) type Origin = Rc<(Proposal, bool)>;

#[derive(Clone)]
pub(super) struct Point {
    pub origin: Origin,
    pub sighting: Sighting,
    /// The number of branches that have begun in its situation.
    tried: u64,
    /// The number of branches from this origin at this moment.
    used: u64,
}

/// The points by their variant, their event and the words for their situation.
#[derive(Default)]
pub(super) struct Branches(BTreeMap<Option<String>, BTreeMap<Event, BTreeMap<String, Point>>>);

impl Branches {
    /// Keeps each moment whose situation is new, or comes sooner than before, or was used already.
    pub fn add<'a>(&mut self, origin: &Origin, sightings: impl Iterator<Item = &'a Sighting>, trial: &Seen<'_>) {
        let events = self.0.entry(origin.0.test.variant.clone()).or_default();
        for sighting in sightings {
            let (points, situation) = (events.entry(sighting.event.clone()).or_default(), trial.situation(sighting));
            let new = Point { origin: Rc::clone(origin), sighting: sighting.clone(), tried: 0, used: 0 };
            let point = points.entry(situation).or_insert_with(|| new.clone());
            if point.used > 0 || sighting.time < point.sighting.time {
                *point = Point { tried: point.tried, ..new };
            }
            if points.len() > SITUATIONS_MAX {
                let worst = points.iter().max_by_key(|(_, it)| (it.tried, it.sighting.time)).map(|it| it.0.clone());
                worst.map(|situation| points.remove(&situation));
            }
        }
    }

    /// Chooses a moment. Rare events are likelier, and so are events and situations that were tried seldom, and moments that
    /// take little time to reach, measured by the `length` of a trial.
    pub fn take(&mut self, usual: &Test, moments: &Moments, length: Duration, rng: &mut Rng) -> Option<Point> {
        let mut events = Vec::from_iter(self.0.get_mut(&usual.variant)?);
        let chosen = events.choose_weighted_mut(rng, |(event, points)| {
            let (tried, seen) =
                (points.values().map(|it| it.tried).sum::<u64>(), moments.0.get(event).map_or(0, Row::seen));
            weight(event) / ((1 + tried) as f64 * ((2 + seen) as f64).ln())
        });
        let mut points = Vec::from_iter(chosen.ok()?.1.values_mut());
        let weight = |point: &&mut Point| {
            let cost = 0.25 + Duration::from_nanos(point.sighting.time).div_duration_f64(length);
            1.0 / ((1 + point.tried) as f64 * cost.powi(3))
        };
        let point = points.choose_weighted_mut(rng, weight).ok()?;
        (point.tried, point.used) = (point.tried + 1, point.used + 1);
        Some(point.clone())
    }
}

/// File operations have trials of their own, as crash points, with the faults that concern a disk.
fn weight(event: &Event) -> f64 {
    let factor = if matches!(event, Event::File(_)) { 0.3 } else { 1.0 };
    factor * f64::from(sort(event).pow(2))
}

/// Returns the faults of which the runner knows by this time.
pub(super) fn beginning(faults: &[PlannedFault], time_ns: u64) -> Vec<PlannedFault> {
    let times = Cue::times(faults);
    retained(faults, |position| times[position] <= time_ns)
}
