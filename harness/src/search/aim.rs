//! Chooses the crash point that a trial strikes next, and the earlier trial that it repeats to get there. Each point is tried
//! once before any twice, and in each way before any way twice.

use super::{
    Points, Rng,
    branches::Origin,
    points::{Key, Way},
};
use crate::points::Passing;
use rand::{RngExt, seq::IndexedRandom};
use std::{collections::BTreeMap, time::Duration};

/// The number of passings that are kept for a point. Later trials replace them, so that other workloads and faults come up.
const PASSINGS_MAX: usize = 6;
/// The shares of the trials that strike a point: while one has had no try, while one lacks a way, and afterwards.
const SHARES: [f64; 3] = [0.7, 0.45, 0.2];

/// A fault at a point.
pub(super) struct Aimed {
    pub key: Key,
    pub way: Way,
    /// The number of earlier trials in this way.
    pub turn: u64,
    pub origin: Origin,
    pub passing: Passing,
}

#[derive(Default)]
pub(super) struct Aims(BTreeMap<Key, Target>);

#[derive(Default)]
struct Target {
    passings: Vec<(Origin, Passing)>,
    /// The trials that have begun, by their way.
    begun: BTreeMap<Way, u64>,
}

impl Target {
    fn trials(&self) -> u64 {
        self.begun.values().sum()
    }
}

impl Aims {
    pub fn add(&mut self, key: Key, origin: &Origin, passing: &Passing, rng: &mut Rng) {
        let passings = &mut self.0.entry(key).or_default().passings;
        if passings.len() >= PASSINGS_MAX {
            passings.swap_remove(rng.random_range(0..passings.len()));
        }
        passings.push((Origin::clone(origin), passing.clone()));
    }

    /// Returns a fault in one of these ways, if it is the turn of one. `length` is that of a usual trial.
    pub fn choose(
        &self,
        (variant, table): (&Option<String>, &Points),
        ways: &[Way],
        length: Duration,
        rng: &mut Rng,
    ) -> Option<Aimed> {
        let targets = || self.0.iter().filter(|((own, _), _)| own == variant);
        let mut of_files = BTreeMap::<_, u64>::new();
        for ((_, point), target) in targets() {
            *of_files.entry((point.call, &point.file)).or_default() += target.trials();
        }
        let mut candidates = Vec::new();
        for (key @ (_, point), target) in targets() {
            for (position, way) in Way::in_order(point.call).into_iter().enumerate() {
                let hits = table.row(key).map_or(0, |row| row.tries(way));
                let tries = target.begun.get(&way).map_or(hits, |begun| hits.max(*begun));
                // Of equal points, those come first whose call and file have had the fewest trials.
                let rank = (tries, target.trials(), position, of_files[&(point.call, &point.file)], point.call);
                candidates.extend(ways.contains(&way).then(|| (rank, rng.random::<u32>(), key, way)));
            }
        }
        let ((turn, trials, ..), _, key, way) = candidates.into_iter().min()?;
        if !rng.random_bool(SHARES[usize::from(trials > 0).max(2 * usize::from(turn > 0))]) {
            return None;
        }
        let weight = |(_, passing): &(Origin, Passing)| {
            (0.25 + Duration::from_nanos(passing.time).div_duration_f64(length)).powi(-2)
        };
        let (origin, passing) = self.0[key].passings.choose_weighted(rng, weight).ok()?.clone();
        Some(Aimed { key: key.clone(), way, turn, origin, passing })
    }

    /// Notes that the trial of a fault begins.
    pub fn begin(&mut self, aimed: &Aimed) {
        let Some(target) = self.0.get_mut(&aimed.key) else { return };
        *target.begun.entry(aimed.way).or_default() += 1;
        if target.passings.len() > 1 {
            target.passings.retain(|(_, passing)| *passing != aimed.passing);
            target.passings.extend(target.passings.is_empty().then(|| (aimed.origin.clone(), aimed.passing.clone())));
        }
    }
}
