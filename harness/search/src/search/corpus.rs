//! The corpus: clean trials, and the times at which they reached each event and each crash point. A new trial repeats the
//! *prefix* of one up to such a time, so a rare situation has to arise only once.

use super::{Trial, draw::Rng, sources::Order};
use crate::{
    nemesis::{Cue, Sighting},
    points::{Passing, Sending},
    shrink::cut::retained,
};
use rand::{RngExt, seq::IndexedRandom};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The number of hits that are kept for a target. Later trials replace them, so that other workloads and faults come up.
const HITS_MAX: usize = 6;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Corpus {
    trials: BTreeMap<u64, Trial>,
    pub events: Targets<Sighting>,
    pub points: Targets<Passing>,
    #[serde(default)]
    pub messages: Targets<Sending>,
    /// The targets of `points`. Two sources try them.
    #[serde(default)]
    pub point_order: Order,
}

/// The hits of each target, by its name.
#[derive(Serialize, Deserialize)]
pub(super) struct Targets<T>(BTreeMap<String, Vec<Hit<T>>>);

/// One time at which a trial of the corpus has reached a target.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Hit<T> {
    pub trial: u64,
    pub time_ns: u64,
    /// Of two hits in the same situation, only the earlier one is kept.
    pub situation: Option<String>,
    pub detail: T,
}

impl Corpus {
    /// Adds a trial, and returns the number by which hits name it.
    pub fn add(&mut self, trial: Trial) -> u64 {
        let used = BTreeSet::from_iter(self.events.trials().chain(self.points.trials()).chain(self.messages.trials()));
        self.trials.retain(|number, _| used.contains(number));
        let number = used.last().map_or(0, |last| last + 1);
        self.trials.insert(number, trial);
        number
    }

    pub fn trial(&self, number: u64) -> Option<&Trial> {
        self.trials.get(&number)
    }

    /// Returns the trial of a hit with the faults of which its runner knew by then.
    pub fn prefix<T>(&self, hit: &Hit<T>) -> Option<Trial> {
        let trial = self.trials.get(&hit.trial)?;
        let times = Cue::times(&trial.faults);
        let faults = retained(&trial.faults, |position| times[position] <= hit.time_ns);
        Some(Trial { faults, prefix_ns: Some(hit.time_ns), ..trial.clone() })
    }
}

impl<T> Default for Targets<T> {
    fn default() -> Self {
        Targets(BTreeMap::new())
    }
}

impl<T: Clone> Targets<T> {
    fn trials(&self) -> impl Iterator<Item = u64> {
        self.0.values().flatten().map(|hit| hit.trial)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&String, &T)> {
        self.0.iter().filter_map(|(name, hits)| Some((name, &hits.first()?.detail)))
    }

    pub fn hits(&self, name: &str) -> &[Hit<T>] {
        self.0.get(name).map_or(&[], Vec::as_slice)
    }

    pub fn add(&mut self, name: String, new: Hit<T>, rng: &mut Rng) {
        let hits = self.0.entry(name).or_default();
        if let Some(same) = hits.iter_mut().find(|hit| hit.situation.is_some() && hit.situation == new.situation) {
            if new.time_ns < same.time_ns {
                *same = new;
            }
            return;
        }
        if hits.len() >= HITS_MAX {
            // The earliest one is the cheapest to reach, and stays.
            hits.sort_by_key(|hit| hit.time_ns);
            hits.swap_remove(rng.random_range(1..hits.len()));
        }
        hits.push(new);
    }

    /// Draws a hit, a preferred one if there is any. It leaves the corpus unless it is the last of its target.
    /// Early hits are likelier, because a prefix costs time and shows nothing new.
    pub fn take(&mut self, name: &str, is_preferred: impl Fn(&Hit<T>) -> bool, rng: &mut Rng) -> Option<Hit<T>> {
        let hits = self.0.get_mut(name)?;
        let has_preferred = hits.iter().any(&is_preferred);
        let fitting = Vec::from_iter((0..hits.len()).filter(|at| !has_preferred || is_preferred(&hits[*at])));
        let weight = |at: &usize| (1.0 + Duration::from_nanos(hits[*at].time_ns).as_secs_f64()).powi(-3);
        let position = *fitting.choose_weighted(rng, weight).ok()?;
        Some(if hits.len() > 1 { hits.remove(position) } else { hits[position].clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed;

    #[test]
    fn a_preferred_hit_comes_however_late_it_is_and_the_last_hit_stays() {
        let rng = &mut seed::rng(1, "corpus");
        let mut targets = Targets::default();
        for second in [0, 100] {
            let hit = Hit { trial: 0, time_ns: second * 1_000_000_000, situation: None, detail: second };
            targets.add("write".to_owned(), hit, rng);
        }
        let taken = [(); 3].map(|()| targets.take("write", |hit| hit.detail > 0, rng).map(|hit| hit.detail));
        assert_eq!(taken, [Some(100), Some(0), Some(0)]);
    }
}
