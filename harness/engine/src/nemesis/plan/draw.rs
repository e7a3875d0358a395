//! Draws the faults of a run before it starts, as a pure function of the test. Each family has its own random
//! generator, so adding a family does not change the faults of the others.

use super::{
    Aim, Family, FaultKind, Need, Parameters, Wait, contract, is_suitable, possible_actions, role,
    swarm::FamilySettings,
};
use crate::{
    history::Link,
    nemesis::are_named,
    seed,
    system::System,
    test::{Pacing, RunSpec, Test},
};
use rand::{RngExt, seq::SliceRandom};

/// The shortest nemesis interval, in ms. With a shorter one, faults would end before nodes notice them.
const INTERVAL_MS_MIN: u64 = 100;

/// How long a fault that is left in place lasts after the last operation can have ended, in ms.
const LEFT_MS: u64 = 500;

/// A fault of a plan.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedFault {
    /// The number within the plan, in order of the start times.
    pub id: u64,
    pub kind: &'static FaultKind,
    pub aim: Aim,
    pub parameters: Parameters,
    /// The conditions that must be met, in this order, before `start_ns` is counted.
    pub when: Vec<Wait>,
    /// When the fault begins, in ns since the start of the run or, if there are conditions, since the last of them was
    /// met.
    pub start_ns: u64,
    /// When the fault ends, measured like `start_ns`.
    pub end_ns: u64,
    /// The random number that determines all random choices of this fault.
    pub random: u64,
    /// The nodes to hit, if they are fixed in advance.
    pub nodes: Vec<String>,
    /// The links to hit, if they are fixed in advance.
    pub links: Vec<Link>,
}

impl PlannedFault {
    /// Returns a fault without times and named targets, whose parameters are drawn from `random`.
    #[doc(hidden)]
    pub fn drawn(kind: &'static FaultKind, aim: Aim, random: u64, test: &Test) -> PlannedFault {
        let parameters = Parameters::draw(kind.parameters, random, test.nemesis_intensity.unwrap_or(1.0));
        PlannedFault {
            id: 0,
            kind,
            aim,
            parameters,
            when: Vec::new(),
            start_ns: 0,
            end_ns: 0,
            random,
            nodes: Vec::new(),
            links: Vec::new(),
        }
    }
}

/// Draws the faults of a test, in order of their start.
///
/// The faults of a family start one nemesis interval apart on average. Each lasts 30 to 70 % of the interval, so they
/// do not overlap. If the test sets `nemesis_duration_ms`, each lasts 60 to 140 % of that instead, and faults may
/// overlap. Faults of different families may always overlap. All faults end before the workload does, and each family
/// has at least one, and that of upgrades only one. With `leave_broken`, the last fault of each other family lasts
/// beyond the end of the workload instead. In a test with [`Pacing`], the times are only the basis for those of the run.
///
/// # Panics
/// Panics if the test names an unknown nemesis. Callers have to check the names before.
pub fn plan(test: &Test) -> Vec<PlannedFault> {
    draw(test, &|_| true)
}

/// Draws the faults of a test as [`plan`] does, but only of kinds that this system can have. A family without such a kind
/// is drawn from all the same, so that it can be refused by name.
///
/// # Panics
/// As for [`plan`].
pub fn plan_for(system: &dyn System, test: &RunSpec) -> Vec<PlannedFault> {
    let mut faults = draw(test, &|kind| is_suitable(kind, system, test));
    // The user has not asked for a nemesis of `all` that the role lacks.
    if test.role.is_some() && !are_named(test, system) {
        faults.retain(|fault| is_suitable(fault.kind, system, test));
        faults = PlannedFault::number(faults);
    }
    role::assign_actions(&mut faults, &possible_actions(system, test), test.seed);
    role::narrow(&mut faults, test);
    faults
}

fn draw(test: &Test, is_possible: &dyn Fn(&FaultKind) -> bool) -> Vec<PlannedFault> {
    if let Some(unknown) = test.nemesis.iter().find(|name| Family::find(name).is_none()) {
        panic!("there is no nemesis {unknown}");
    }
    let is_drawn = |kind: &FaultKind| is_possible(kind) && !test.skips(kind.name);
    let mut faults: Vec<PlannedFault> =
        Family::all_of(test).flat_map(|family| stream(test, family, &is_drawn)).collect();
    // The sort is stable, so faults that start at the same time stay in the order of their families.
    faults.sort_by_key(|fault| fault.start_ns);
    for (id, fault) in faults.iter_mut().enumerate() {
        fault.id = id as u64;
    }
    faults
}

fn stream(test: &Test, family: &'static Family, is_possible: &dyn Fn(&FaultKind) -> bool) -> Vec<PlannedFault> {
    let mut rng = seed::rng(test.seed, &format!("nemesis/{}", family.name));
    let intensity = test.nemesis_intensity.unwrap_or(1.0);
    let habit = test.swarm.then(|| FamilySettings::new(test.seed, family, intensity));
    let mut limit = test.time_limit_ms.max(1) * 1_000_000;
    let mut interval = test.nemesis_interval_ms.max(INTERVAL_MS_MIN) * 1_000_000;
    if let Some(habit) = &habit {
        interval = (interval as f64 * habit.pace) as u64;
    }
    if test.pacing == Some(Pacing::Open) {
        // The run may go on until it has had a fault for each node, and a few more.
        limit = limit.max((test.nodes as u64 + 4) * interval * 3 / 2);
    }
    let duration = test.nemesis_duration_ms.map_or(interval / 2, |duration| duration * 1_000_000);
    let shortest = duration * 3 / 5;
    // The last 5 % of the time show whether the cluster recovers while clients still work.
    let end_max = limit - limit / 20;
    // The first fault comes early, but after a few operations on a healthy cluster.
    let first_max = (limit / 3).min(interval / 2);
    let mut start = rng.random_range(first_max / 3..=first_max);
    let mut deck = Vec::new();
    let mut faults = Vec::new();
    loop {
        let length = rng.random_range(shortest..=duration * 7 / 5);
        if deck.is_empty() {
            deck = habit.as_ref().map_or_else(|| family.deck(), |habit| habit.deck.clone());
            if test.beyond_contract {
                deck.extend(contract::beyond(family));
            }
            if family.kinds.iter().any(|kind| is_possible(kind)) {
                deck.retain(|(kind, _)| is_possible(kind));
                if deck.is_empty() {
                    deck = family.deck().into_iter().filter(|(kind, _)| is_possible(kind)).collect();
                }
            }
            deck.shuffle(&mut rng);
        }
        let (kind, aim) = deck.pop().expect("a deck has cards");
        let mut fault = PlannedFault::drawn(kind, aim, rng.random(), test);
        match &habit {
            Some(habit) if !test.beyond_contract => fault.parameters = habit.parameters(kind),
            _ => contract::hide_damage(&mut fault),
        }
        faults.push(PlannedFault { start_ns: start, end_ns: (start + length).min(end_max), ..fault });
        if kind.needs == Need::NewProgram {
            // Every node has the new program then.
            return faults;
        }
        // One interval on average, and at least as long as the longest fault, unless `nemesis_duration_ms` is set.
        start += rng.random_range(interval * 3 / 4..=interval * 5 / 4);
        if start + shortest.min(interval * 3 / 10) > end_max {
            if test.leave_broken
                && test.pacing.is_none()
                && let Some(last) = faults.last_mut()
            {
                // Clients may wait this long for their last answers.
                last.end_ns = limit + (test.operation_timeout_ms + LEFT_MS) * 1_000_000;
            }
            return faults;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nemesis::{FAMILIES, Schedule, Targets};
    use std::collections::{BTreeMap, BTreeSet};

    fn test(nemesis: &[&str], seed: u64, time_limit_ms: u64, nemesis_interval_ms: u64) -> Test {
        let nemesis = nemesis.iter().map(|name| (*name).to_owned()).collect();
        Test { nemesis, seed, time_limit_ms, nemesis_interval_ms, ..Test::example() }
    }

    #[test]
    fn faults_last_as_long_as_they_are_told_to_and_may_overlap_then() {
        let test = Test { nemesis_duration_ms: Some(8000), ..test(&["kill"], 1, 60_000, 5000) };
        let plan = plan(&test);
        let lengths: Vec<u64> = plan.iter().map(|fault| (fault.end_ns - fault.start_ns) / 1_000_000).collect();
        assert!(lengths.iter().all(|length| *length <= 11_200), "{lengths:?}");
        assert!(lengths[..lengths.len() - 3].iter().all(|length| *length >= 4_800), "{lengths:?}");
        assert!(plan.windows(2).any(|pair| pair[0].end_ns > pair[1].start_ns));
    }

    #[test]
    fn the_last_fault_of_each_family_is_left_behind_if_so_asked() {
        let test = test(&["partition", "kill"], 1, 20_000, 5000);
        let left = plan(&Test { leave_broken: true, ..test.clone() });
        for family in ["partition", "kill"] {
            let of = |plan: &[PlannedFault]| -> Vec<PlannedFault> {
                plan.iter().filter(|fault| fault.kind.family().name == family).cloned().collect()
            };
            let (left, healed) = (of(&left), of(&plan(&test)));
            let (last, before) = left.split_last().expect("there are some");
            assert_eq!(before, &healed[..before.len()]);
            assert!(last.end_ns >= 21_000 * 1_000_000, "nobody works any more when it ends");
        }
    }

    #[test]
    fn a_plan_and_its_schedule_are_functions_of_the_test() {
        let written = |plan: &[PlannedFault]| {
            serde_json::to_value(Schedule::of(0, plan, &BTreeMap::new())).expect("a schedule is JSON")
        };
        for family in FAMILIES {
            for swarm in [false, true] {
                let test = |seed| Test { swarm, ..test(&[family.name], seed, 60_000, 5000) };
                let (first, again, other) = (plan(&test(1)), plan(&test(1)), plan(&test(2)));
                assert_eq!(first, again, "{}", family.name);
                assert_eq!(written(&first), written(&again), "{}", family.name);
                assert_ne!(written(&first), written(&other), "{}", family.name);
                let read: Schedule = serde_json::from_value(written(&first)).expect("what is written is read");
                assert_eq!(read.plan(&test(1), Targets::Written), Ok(first), "{}", family.name);
            }
        }
        assert_eq!(plan(&test(&[], 1, 60_000, 5000)), []);
    }

    #[test]
    fn skipped_kinds_are_never_drawn() {
        let kinds = |skipped: &[&str], swarm| -> BTreeSet<&str> {
            let skip_faults: Vec<String> = skipped.iter().map(ToString::to_string).collect();
            let test = |seed| Test { skip_faults: skip_faults.clone(), swarm, ..test(&["clock"], seed, 60_000, 5000) };
            (0..50).flat_map(|seed| plan(&test(seed))).map(|fault| fault.kind.name).collect()
        };
        for swarm in [false, true] {
            assert_eq!(kinds(&[], swarm), ["drift", "freeze", "jump", "strobe"].into());
            assert_eq!(kinds(&["freeze", "jump"], swarm), ["drift", "strobe"].into());
        }
    }

    #[test]
    fn a_family_does_not_move_the_faults_of_another() {
        let faults = |nemesis: &[&str]| {
            let kills = plan(&test(nemesis, 7, 60_000, 5000)).into_iter();
            kills.filter(|fault| fault.kind.family().name == "kill").map(|fault| PlannedFault { id: 0, ..fault })
        };
        assert!(faults(&["kill"]).eq(faults(&["pause", "kill", "partition"])));
    }

    #[test]
    fn every_fault_fits_into_the_workload_and_each_family_has_one_soon() {
        let all = ["partition", "kill", "pause"];
        for (limit_ms, interval_ms) in [(5000, 5000), (1000, 5000), (20_000, 5000), (60_000, 1000), (5000, 60_000)] {
            for seed in 0..100 {
                let plan = plan(&test(&all, seed, limit_ms, interval_ms));
                assert!(plan.iter().enumerate().all(|(id, fault)| fault.id == id as u64));
                assert!(plan.is_sorted_by_key(|fault| fault.start_ns));
                for family in all {
                    let faults: Vec<&PlannedFault> =
                        plan.iter().filter(|fault| fault.kind.family().name == family).collect();
                    let first = faults.first().expect("at least one").start_ns;
                    assert!(
                        first <= (limit_ms / 3 * 1_000_000 + 1_000_000).min(interval_ms * 500_000),
                        "{first} is late"
                    );
                    assert!(faults.windows(2).all(|pair| pair[0].end_ns < pair[1].start_ns), "one after the other");
                }
                for fault in &plan {
                    assert!(fault.start_ns < fault.end_ns && fault.end_ns < limit_ms * 1_000_000);
                    assert!(fault.end_ns - fault.start_ns <= interval_ms * 700_000);
                }
            }
        }
    }

    #[test]
    fn faults_follow_at_the_interval_and_every_aim_comes_up() {
        let plan = plan(&test(&["partition", "kill", "pause"], 3, 1_000_000, 5000));
        for (family, aims) in [("partition", 6), ("kill", 5), ("pause", 4)] {
            let faults: Vec<&PlannedFault> = plan.iter().filter(|fault| fault.kind.family().name == family).collect();
            assert!((180..=220).contains(&faults.len()), "{} faults in 200 intervals", faults.len());
            let different: BTreeSet<Aim> = faults.iter().take(7).map(|fault| fault.aim).collect();
            assert!(different.len() >= aims, "seven draws show every aim: {different:?}");
        }
    }
}
