//! Chooses the crash point that a trial strikes next, and the earlier trial that it repeats to get there. Each point is tried
//! once before any twice, and in each way before any way twice.

use super::{
    Points, Rng,
    branches::Origin,
    points::{Key, Way},
};
use crate::{disk::FileCall, nemesis::is_turn_of_short_write, points::Passing};
use rand::{RngExt, seq::IndexedRandom};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The number of passings that are kept for a point. Later trials replace them, so that other workloads and faults come up.
const PASSINGS_MAX: usize = 6;
/// Points of equal tries take turns by their call and file. A rename has three turns before other calls, and a write after them.
const RENAME_HEAD_START: i64 = 6;
/// A counter shows each update that a recovery loses or applies twice. A register overwrites both, and a set hides the second.
pub(super) const TELLING_WORKLOAD: &str = "counter";
const TELLING_WEIGHT: f64 = 4.0;
/// The time for which a trial goes on after its point, about.
const TAIL_S: f64 = 1.0;

/// A fault at a point.
pub(super) struct Aimed {
    pub key: Key,
    pub way: Way,
    /// The number of earlier trials in this way.
    pub turn: u64,
    /// Whether it is the first trial at this point.
    pub is_first: bool,
    /// Whether the trial of an error has the crash of its sequel. The nemeses of the search may allow none.
    pub is_repair_excluded: bool,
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
    /// The most calls of this sort on such files before a passing.
    calls: u64,
}

impl Target {
    fn trials(&self) -> u64 {
        self.begun.values().sum()
    }
}

impl Aims {
    pub fn add(&mut self, key: Key, origin: &Origin, passing: &Passing, rng: &mut Rng) {
        let Target { passings, calls, .. } = self.0.entry(key).or_default();
        *calls = passing.number.max(*calls);
        if passings.len() >= PASSINGS_MAX {
            // The earliest one is the cheapest to reach.
            passings.sort_by_key(|(_, passing)| passing.time);
            passings.swap_remove(rng.random_range(1..passings.len()));
        }
        passings.push((Origin::clone(origin), passing.clone()));
    }

    /// Returns whether a point of this variant has had no trial.
    pub fn has_untried(&self, variant: &Option<String>) -> bool {
        self.0.iter().any(|((own, _), target)| own == variant && target.trials() == 0)
    }

    /// Returns the next fault in one of these ways.
    pub fn choose(&self, variant: &Option<String>, table: &Points, ways: &[Way], rng: &mut Rng) -> Option<Aimed> {
        let targets = || self.0.iter().filter(|((own, _), _)| own == variant);
        let mut of_files = BTreeMap::<_, u64>::new();
        let mut calls_with_error = BTreeSet::new();
        let mut commits = BTreeMap::<_, u64>::new();
        for ((_, point), target) in targets() {
            *of_files.entry((point.call, &point.file)).or_default() += target.trials();
            calls_with_error.extend(target.begun.contains_key(&Way::Error).then_some(point.call));
            let most = commits.entry(&point.file).or_insert(1);
            if [FileCall::Sync, FileCall::Rename].contains(&point.call) {
                *most = target.calls.max(*most);
            }
        }
        let mut candidates = Vec::new();
        for (key @ (_, point), target) in targets() {
            for (position, way) in Way::in_order(point.call).into_iter().enumerate() {
                let hits = table.row(key).map_or(0, |row| row.tries(way));
                let tries = target.begun.get(&way).map_or(hits, |begun| hits.max(*begun));
                // A program that goes on after an error usually does so in its most frequent calls, and the file with the most
                // syncs or replacements has its commits. A crash at a write is much like one at the sync after it.
                let head_start = match point.call {
                    _ if ways == [Way::Error] => i64::from(target.calls.max(1).ilog2() + commits[&point.file].ilog2()),
                    FileCall::Rename => RENAME_HEAD_START,
                    FileCall::Write => -RENAME_HEAD_START,
                    _ => 0,
                };
                let alike = of_files[&(point.call, &point.file)] as i64;
                // A program often handles all errors of one system call alike, so each call has one before any has two.
                let is_known_call = ways == [Way::Error] && calls_with_error.contains(&point.call);
                let rank =
                    (tries, target.trials(), is_known_call, 2 * alike + 3 * position as i64 - head_start, point.call);
                candidates.extend(ways.contains(&way).then(|| (rank, rng.random::<u32>(), key, way)));
            }
        }
        let ((turn, trials, ..), _, key, way) = candidates.into_iter().min()?;
        let weight = |(origin, passing): &(Origin, Passing)| {
            let factor = if origin.0.test.workload == TELLING_WORKLOAD { TELLING_WEIGHT } else { 1.0 };
            factor * (Duration::from_nanos(passing.time).as_secs_f64() + TAIL_S).powi(-3)
        };
        let all = &self.0[key].passings;
        let must_be_short = way == Way::Error
            && is_turn_of_short_write(key.1.call, turn)
            && all.iter().any(|(_, passing)| passing.can_be_short);
        let fitting = Vec::from_iter(all.iter().filter(|(_, passing)| passing.can_be_short || !must_be_short));
        let (origin, passing) = (*fitting.choose_weighted(rng, |it| weight(it)).ok()?).clone();
        Some(Aimed { key: key.clone(), way, turn, is_first: trials == 0, is_repair_excluded: false, origin, passing })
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{points::Point, seed, series::Proposal, test::Test};
    use std::rc::Rc;

    fn passing(point: Point, number: u64) -> Passing {
        Passing { point, node: "n1".to_owned(), time: 0, number, since: 0, number_since: 1, can_be_short: false }
    }

    #[test]
    fn a_short_write_is_aimed_at_a_write_that_can_be_short_however_late_it_is() {
        let (mut aims, mut table) = (Aims::default(), Points::default());
        let rng = &mut seed::rng(1, "aims");
        let origin = Rc::new((Proposal::new("", (Test::example(), Vec::new())), true));
        let point = Point { call: FileCall::Write, file: "log".to_owned(), context: 0 };
        let key = table.add(&None, &point, 0.0).expect("there is room");
        let late = Passing { time: 100_000_000_000, can_be_short: true, ..passing(point.clone(), 41) };
        for passing in [passing(point.clone(), 1), passing(point.clone(), 4), passing(point, 16), late] {
            aims.add(key.clone(), &origin, &passing, rng);
        }
        let are_short = [(); 3].map(|()| {
            let aimed = aims.choose(&None, &table, &[Way::Error], rng).expect("a fault");
            aims.begin(&aimed);
            aimed.passing.can_be_short
        });
        assert_eq!(are_short, [false, true, false]);
    }

    #[test]
    fn each_point_has_a_try_before_any_has_two_and_then_each_way() {
        let (mut aims, mut table) = (Aims::default(), Points::default());
        let rng = &mut seed::rng(1, "aims");
        let origin = Rc::new((Proposal::new("", (Test::example(), Vec::new())), true));
        for (context, call) in (0..12).zip(FileCall::ALL.into_iter().cycle()) {
            let point = Point { call, file: "log".to_owned(), context };
            let key = table.add(&None, &point, 0.0).expect("there is room");
            let number = 1 << context;
            aims.add(key, &origin, &passing(point, number), rng);
        }
        let tries = Vec::from_iter((0..36).map(|_| {
            let aimed = aims.choose(&None, &table, &[Way::Kill, Way::Power, Way::Error], rng).expect("a fault");
            aims.begin(&aimed);
            (aimed.key.1.context, aimed.way)
        }));
        assert_eq!(BTreeSet::from_iter(tries[..12].iter().map(|(context, _)| context)).len(), 12);
        assert_eq!(BTreeSet::from_iter(&tries).len(), 36);
        assert!(aims.choose(&Some("other".to_owned()), &table, &[Way::Kill], rng).is_none());
    }
}
