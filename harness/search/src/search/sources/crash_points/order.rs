//! Chooses the next crash point. Each point is tried once before any twice, and in each way before any way twice.

use crate::{
    disk::FileCall,
    points::Point,
    search::{Points, draw::Rng, state::Way},
};
use rand::RngExt;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The number of sweeps that may miss a point.
const MISSES_MAX: u64 = 2;

/// The points by their names in the corpus.
#[derive(Default, Serialize, Deserialize)]
pub(in crate::search) struct Order(BTreeMap<String, Target>);

#[derive(Serialize, Deserialize)]
struct Target {
    point: Point,
    /// The trials that have begun, by their way.
    begun: BTreeMap<Way, u64>,
    /// The most calls of this sort on such files in a trial.
    calls: u64,
    #[serde(default)]
    is_preferred: bool,
    /// The least time between the point and an acknowledgement to a client, in ns.
    #[serde(default)]
    ack_distance_ns: Option<u64>,
    /// The number of sweeps in which it should have come.
    #[serde(default)]
    sweeps: u64,
}

impl Target {
    /// A step just before or after an acknowledgement decides whether the system keeps it. Only the order of magnitude counts.
    fn distance(&self) -> u32 {
        self.ack_distance_ns.unwrap_or(u64::MAX).max(1).ilog10()
    }
}

pub(in crate::search) struct Next {
    pub name: String,
    pub point: Point,
    pub way: Way,
    /// The number of earlier trials in this way. For a sweep, the number of the ways that have had one.
    pub turn: u64,
    /// Whether no point with this call and this file has had a trial.
    pub is_new_call: bool,
}

/// The least rank goes next.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    tries_in_way: u64,
    /// A point that is not preferred counts as having had one more.
    trials: u64,
    /// At a tie, a point without a try goes first.
    is_preferred: bool,
    /// A program often handles all errors of one system call alike, so each call has one before any has two.
    is_known_error: bool,
    /// The trials of all points with this call and this file, less the head start of the point.
    trials_of_call: i64,
    distance: u32,
    way_position: usize,
    random: u32,
}

impl Order {
    /// Adds a point, and returns its name. A point of a resumed search keeps its stored name.
    pub fn add(&mut self, point: Point, calls: u64, ack_distance_ns: Option<u64>) -> String {
        let mut name = format!("{point} {}", point.context());
        if !self.0.contains_key(&name)
            && let Some((stored, _)) = self.0.iter().find(|(_, it)| it.point == point)
        {
            name.clone_from(stored);
        }
        let new = Target { point, begun: BTreeMap::new(), calls, is_preferred: false, ack_distance_ns, sweeps: 0 };
        let target = self.0.entry(name.clone()).or_insert(new);
        target.ack_distance_ns = target.ack_distance_ns.into_iter().chain(ack_distance_ns).min();
        target.calls = calls.max(target.calls);
        name
    }

    /// Lets a point be one try ahead of the others.
    pub fn prefer(&mut self, name: &str) {
        self.0.entry(name.to_owned()).and_modify(|target| target.is_preferred = true);
    }

    /// Returns the next fault in one of these ways, at a point that fits.
    pub fn next(
        &self,
        variant: &Option<String>,
        table: &Points,
        ways: &[Way],
        fits: impl Fn(&str, &Point) -> bool,
        rng: &mut Rng,
    ) -> Option<Next> {
        let mut of_calls = BTreeMap::<_, u64>::new();
        let mut calls_with_error = BTreeSet::new();
        let mut commits = BTreeMap::<_, u64>::new();
        for Target { point, begun, calls, .. } in self.0.values() {
            *of_calls.entry(point.to_string()).or_default() += begun.values().sum::<u64>();
            let Some(point) = point.file() else { continue };
            calls_with_error.extend(begun.contains_key(&Way::Error).then_some(point.call));
            let most = commits.entry(&point.file).or_insert(1);
            if [FileCall::Sync, FileCall::Rename].contains(&point.call) {
                *most = *calls.max(most);
            }
        }
        let has_only_errors = ways == [Way::Error];
        let mut candidates = Vec::new();
        for (name, target) in self.0.iter().filter(|(name, target)| fits(name, &target.point)) {
            let Target { point, begun, calls, is_preferred, .. } = target;
            // A program that goes on after an error usually does so in its most frequent calls, and the file with the most
            // syncs or replacements has its commits. A crash at a write is much like one at the sync after it.
            let head_start = point.file().map_or(0, |point| match point.call {
                _ if has_only_errors => i64::from((calls.max(&1) * commits[&point.file]).isqrt().ilog2()),
                FileCall::Rename => 1,
                FileCall::Write => -1,
                _ => 0,
            });
            let row = table.row(&(variant.clone(), point.clone()));
            let hits = row.map_or(0, |row| ways.iter().map(|way| row.tries(*way)).sum());
            let of_call = of_calls[&point.to_string()];
            // The points of one call begin with different ways, because a search may not get to a second round.
            let mut in_order = Way::in_order(point).to_vec();
            in_order.rotate_left(of_call as usize % Way::in_order(point).len());
            for (way_position, way) in in_order.into_iter().enumerate().filter(|(_, way)| ways.contains(way)) {
                let rank = Rank {
                    tries_in_way: row.map(|row| row.tries(way)).max(begun.get(&way).copied()).unwrap_or(0),
                    is_preferred: *is_preferred,
                    trials: hits.max(begun.values().sum()) + u64::from(!is_preferred),
                    distance: target.distance(),
                    is_known_error: has_only_errors
                        && point.file().is_some_and(|it| calls_with_error.contains(&it.call)),
                    trials_of_call: of_call as i64 - head_start,
                    way_position,
                    random: rng.random(),
                };
                candidates.push((rank, name, point, way));
            }
        }
        let (rank, name, point, way) = candidates.into_iter().min()?;
        let is_new_call = of_calls[&point.to_string()] == 0;
        Some(Next { name: name.clone(), point: point.clone(), way, turn: rank.tries_in_way, is_new_call })
    }

    /// Returns the next crash of each point that lacks one in one of these ways, the most urgent one first. A point that has
    /// not come in several sweeps is left to the trials that repeat a prefix exactly.
    pub fn for_sweep(&self, variant: &Option<String>, table: &Points, ways: &[Way]) -> Vec<Next> {
        let mut ranked = Vec::new();
        for (name, target) in &self.0 {
            let row = table.row(&(variant.clone(), target.point.clone()));
            let possible = Way::in_order(&target.point).iter().copied().filter(|way| ways.contains(way));
            let (tried, untried): (Vec<Way>, Vec<Way>) =
                possible.partition(|way| row.is_some_and(|row| row.tries(*way) > 0));
            let turn = tried.len() as u64;
            if let Some(way) = untried.first().filter(|_| target.sweeps < turn + MISSES_MAX) {
                let next =
                    Next { name: name.clone(), point: target.point.clone(), way: *way, turn, is_new_call: false };
                ranked.push(((turn, target.sweeps, target.distance()), next));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, next)| next).collect()
    }

    pub fn has_begun(&self) -> bool {
        self.0.values().any(|target| !target.begun.is_empty())
    }

    pub fn has_sweeps(&self) -> bool {
        self.0.values().any(|target| target.sweeps > 0)
    }

    pub fn begin_sweep(&mut self, next: &Next) {
        self.0.entry(next.name.clone()).and_modify(|target| target.sweeps += 1);
    }

    pub fn begin(&mut self, next: &Next) {
        if let Some(target) = self.0.get_mut(&next.name) {
            *target.begun.entry(next.way).or_default() += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{points::FilePoint, seed};

    #[test]
    fn sweeps_begin_near_an_acknowledgement_and_give_up_a_point_that_does_not_come() {
        let (mut order, mut table) = (Order::default(), Points::default());
        let point = |context| Point::File(FilePoint { call: FileCall::Sync, file: "log".to_owned(), context });
        for (context, distance) in [(1, None), (2, Some(5_000_000)), (3, Some(900))] {
            order.add(point(context), 1, distance);
        }
        let next = |order: &Order, table: &Points| order.for_sweep(&None, table, &[Way::Kill, Way::Power]);
        let listed = |all: Vec<Next>| Vec::from_iter(all.iter().map(|it| (it.point.context(), it.way)));
        assert_eq!(listed(next(&order, &table)), [(3, Way::Power), (2, Way::Power), (1, Way::Power)]);
        let key = table.add(&None, &point(3), 0.0).expect("there is room");
        table.count(&key, Way::Power);
        let missed = next(&order, &table).remove(0);
        (0..MISSES_MAX).for_each(|_| order.begin_sweep(&missed));
        assert_eq!(listed(next(&order, &table)), [(1, Way::Power), (3, Way::Kill)]);
    }

    #[test]
    fn each_point_has_a_try_before_any_has_two_and_then_each_way() {
        let mut order = Order::default();
        let rng = &mut seed::rng(1, "order");
        for (context, call) in (0..12).zip(FileCall::ALL.into_iter().cycle()) {
            order.add(Point::File(FilePoint { call, file: "log".to_owned(), context }), 1 << context, None);
        }
        let tries = Vec::from_iter((0..36).map(|_| {
            let next = order
                .next(&None, &Points::default(), &[Way::Kill, Way::Power, Way::Error], |_, _| true, rng)
                .expect("a fault");
            order.begin(&next);
            (next.point.context(), next.way)
        }));
        assert_eq!(BTreeSet::from_iter(tries[..12].iter().map(|(context, _)| context)).len(), 12);
        assert_eq!(BTreeSet::from_iter(&tries).len(), 36);
    }
}
