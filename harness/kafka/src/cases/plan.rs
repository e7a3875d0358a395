//! The order of the cases.
//!
//! The *rank* of a case counts the ways in which it is more than a plain scenario with a plain fault at a first request. The
//! cases up to rank 1 come first. Later, the scenarios share the places for running cases, so that a slow one keeps no quick
//! one waiting. The seed orders the cases of one rank.

use super::{
    case::{Case, Habit, Scenario},
    fault::{Fault, Harm, Place, Role},
};
use crate::adapter::Ability;
use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::seed;
use whitewater_protocols::{Answer, Code};

/// The number of logs that the scenario `read` has.
const LOGS: u8 = 8;
/// A later request of a phase is a repetition.
const NUMBER_MAX: u32 = 3;
pub const FIRST_RANK: u32 = 1;
/// A search of an hour does not get further.
const RANK_MAX: u32 = 4;

pub struct Plan {
    seed: u64,
    /// The cases that wait, each with its rank and a random number.
    waiting: BTreeMap<Scenario, BTreeSet<(u32, u64, Case)>>,
    begun: BTreeSet<Case>,
}

/// Returns the cases without a fault: each scenario with up to two habits.
pub fn controls(abilities: &BTreeSet<Ability>) -> Vec<Case> {
    let mut controls = Vec::new();
    for scenario in Scenario::ALL {
        let habits = scenario.habits();
        controls.push(Case::control(scenario, &[]));
        for (position, habit) in habits.iter().enumerate() {
            controls.push(Case::control(scenario, &[*habit]));
            let others = habits[..position].iter().filter(|other| !habit.excludes(**other));
            controls.extend(others.map(|other| Case::control(scenario, &[*habit, *other])));
        }
    }
    for habits in [&[][..], &[Habit::SmallFetches]] {
        controls.extend((1..LOGS).map(|log| Case { log, ..Case::control(Scenario::Read, habits) }));
    }
    controls.retain(|case| case.needs().all(|ability| abilities.contains(&ability)));
    controls
}

/// Returns the rank of the first faults at a request of a control.
fn rank(control: &Case, place: &Place) -> u32 {
    let kind = place.kind().expect("the proxy has named it");
    let can_get_code = Code::BEFORE.iter().filter_map(|name| Code::named(name)).any(|it| Answer::Code(it).fits(&kind));
    let is_main = match control.scenario {
        Scenario::Read => place.api() == "Fetch",
        // The scenario `consume` has the same joins, and the first member sends the same requests.
        Scenario::Copy => can_get_code && place.role == Role::First && !place.api().ends_with("Group"),
        _ => can_get_code,
    };
    let of_habits = match control.habits.iter().any(|habit| habit.changes().contains(&place.api())) {
        true => control.habits.len() as u32,
        false => 2 * control.habits.len() as u32,
    };
    place.number + u32::from(!is_main) + of_habits
}

impl Plan {
    pub fn new(abilities: &BTreeSet<Ability>, seed: u64) -> Plan {
        let mut plan = Plan { seed, waiting: BTreeMap::new(), begun: BTreeSet::new() };
        for control in controls(abilities) {
            plan.add(if control.habits.is_empty() { 0 } else { FIRST_RANK }, control);
        }
        plan
    }

    fn add(&mut self, rank: u32, case: Case) {
        if rank <= RANK_MAX {
            let chance = if case.fault.is_some() { seed::derive(self.seed, &format!("{case:?}")) } else { 0 };
            self.waiting.entry(case.scenario).or_default().insert((rank, chance, case));
        }
    }

    /// Adds the faults at the requests of a control that has reached its end. `last` has the last request of each name and phase.
    pub fn extend(&mut self, control: &Case, last: &[Place]) {
        assert!(control.fault.is_none());
        for last in last.iter().filter(|_| control.log == 0) {
            let harms = Harm::all_for(&last.kind().expect("the proxy has named it"));
            for number in 1..=last.number.min(NUMBER_MAX) {
                let place = Place { number, ..last.clone() };
                let rank = rank(control, &place);
                for (is_first, harm) in harms.iter().filter(|_| rank <= RANK_MAX) {
                    let fault = Some(Fault { harm: harm.clone(), place: place.clone() });
                    self.add(rank + u32::from(!is_first), Case { fault, ..control.clone() });
                }
            }
        }
    }

    /// Lets a case come next, unless it has begun.
    pub fn hasten(&mut self, case: Case) {
        self.add(0, case);
    }

    /// Lets a case come next, although it has begun.
    pub fn repeat(&mut self, case: Case) {
        self.begun.remove(&case);
        self.hasten(case);
    }

    /// `running` gives the number of the running cases of a scenario.
    pub fn next(&mut self, running: impl Fn(Scenario) -> usize) -> Option<Case> {
        loop {
            let heads = self.waiting.iter().filter_map(|(scenario, cases)| Some((cases.first()?.0, *scenario)));
            let (_, scenario) = heads.min_by_key(|(rank, it)| ((*rank).min(FIRST_RANK + 1), running(*it), *it))?;
            let (.., case) = self.waiting.get_mut(&scenario)?.pop_first()?;
            if self.begun.insert(case.clone()) {
                return Some(case);
            }
        }
    }

    /// Returns the numbers of the cases that have not begun: those up to the first rank, and all.
    pub fn left(&self) -> [u64; 2] {
        let left = || self.waiting.values().flatten().filter(|(.., case)| !self.begun.contains(case));
        [left().filter(|(rank, ..)| *rank <= FIRST_RANK).count() as u64, left().count() as u64]
    }
}

#[cfg(test)]
mod tests {
    use super::{super::fault::Phase, *};
    use std::iter;

    fn cases(seed: u64) -> Vec<Case> {
        let mut plan = Plan::new(&[Ability::Lz4].into(), seed);
        let last = Place { number: 9, role: Role::Producer, phase: Phase::Start, request: "Produce".to_owned() };
        let next = || {
            let case = plan.next(|_| 0)?;
            if case.fault.is_none() {
                plan.extend(&case, std::slice::from_ref(&last));
            }
            Some(case)
        };
        iter::from_fn(next).collect()
    }

    #[test]
    fn controls_come_first_and_then_plain_faults_at_first_requests() {
        let cases = cases(1);
        assert!(cases.iter().all(|case| case.scenario == Scenario::Produce && !case.has(Habit::Gzip)));
        assert!(cases[..4].iter().all(|case| case.fault.is_none()));
        let is_plain = |case: &Case| case.habits.is_empty() && case.fault.as_ref().unwrap().place.number == 1;
        assert!(cases[4..10].iter().all(is_plain));
        assert_eq!(BTreeSet::from_iter(&cases).len(), cases.len());
    }

    #[test]
    fn the_seed_changes_only_the_order() {
        assert_ne!(cases(1), cases(2));
        assert_eq!(BTreeSet::from_iter(cases(1)), BTreeSet::from_iter(cases(2)));
    }

    #[test]
    fn a_stored_case_is_read_as_it_was_written() {
        for case in cases(1) {
            assert_eq!(Case::parse(&case.text()).as_ref(), Ok(&case));
            let wrong = Case::parse(&case.text().replace("\"Produce\"", "\"Prodce\""));
            assert_eq!(wrong.is_err(), case.fault.is_some());
        }
    }
}
