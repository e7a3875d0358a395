//! Rounds: the same faults again and again, for a violation that they show only sometimes.

use super::{EPISODE, PlannedFault, Wait};
use std::{collections::BTreeSet, time::Duration};

/// The faults of a plan, numbered in their order, with the time that they and the recovery from them take.
#[derive(Clone, Debug, PartialEq)]
pub struct Round {
    pub faults: Vec<PlannedFault>,
    pub length: Duration,
}

impl Round {
    /// Returns the plan for so many rounds. The episodes of each have their own leader.
    pub fn repeated(&self, rounds: u32) -> Vec<PlannedFault> {
        self.followed_by((1..rounds).map(|_| self.faults.clone()))
    }

    /// Returns the plan for this round and later ones, which have the same faults with other random choices.
    #[doc(hidden)]
    pub fn followed_by(&self, later: impl IntoIterator<Item = Vec<PlannedFault>>) -> Vec<PlannedFault> {
        let mut plan = self.faults.clone();
        for (round, faults) in (1..).zip(later) {
            plan.extend(faults.into_iter().map(|fault| self.in_round(round, fault)));
        }
        PlannedFault::sorted(plan)
    }

    /// Moves a fault from the first round to the one with this number, counted from 0.
    fn in_round(&self, round: u32, mut fault: PlannedFault) -> PlannedFault {
        let before = u64::from(round) * self.faults.len() as u64;
        fault.id += before;
        for wait in &mut fault.when {
            *wait = wait.about(wait.fault().unwrap_or_default() + before);
        }
        if let Some(episode) = fault.parameters.name(EPISODE.name).map(|name| format!("{name} in round {}", round + 1))
        {
            fault.parameters.set_name(EPISODE.name, &episode);
        }
        fault.moved(|time| time + self.length * round)
    }
}

impl PlannedFault {
    /// Returns the families of these faults, which a test with these faults lists as its nemeses. If no fault of a family
    /// takes effect, the results of the test say so.
    pub fn families(faults: &[PlannedFault]) -> Vec<String> {
        let names: BTreeSet<&str> = faults.iter().map(|fault| fault.kind.family().name).collect();
        names.into_iter().map(str::to_owned).collect()
    }

    /// Changes the time from which the fault counts. One that waits for another fault first moves with that one.
    #[doc(hidden)]
    pub fn moved(mut self, to: impl Fn(Duration) -> Duration) -> PlannedFault {
        match self.when.first_mut() {
            None => {
                let start_ns = to(Duration::from_nanos(self.start_ns)).as_nanos() as u64;
                (self.start_ns, self.end_ns) = (start_ns, start_ns + self.end_ns - self.start_ns);
            }
            Some(Wait::Time(time)) => *time = to(*time),
            Some(Wait::Begun(_) | Wait::Healed(_)) => {}
            Some(_) if to(Duration::ZERO).is_zero() => {}
            Some(_) => self.when.insert(0, Wait::Time(to(Duration::ZERO))),
        }
        self
    }
}
