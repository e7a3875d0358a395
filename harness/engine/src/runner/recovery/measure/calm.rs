//! The times of a run at which no fault was in force, and how long the system has then had to recover.

use crate::{history::Fault, test::Test};
use std::{collections::BTreeMap, ops::Range};

/// All times are in ns since the start of the workload.
#[derive(Clone, Debug)]
pub(crate) struct Calm {
    /// A fault that was not healed ends at `u64::MAX`.
    faults: Vec<Range<u64>>,
    /// The time from which on each nemesis has ended one fault at each role that it has hit.
    pub last_new_heal: u64,
    /// The time of the final checks. It does not count, because many programs notice a broken connection only when they use it.
    pub pause: Range<u64>,
    /// The part of that pause which a run without the user's checks would not have.
    pub checks: u64,
    pub recovery: u64,
}

impl Calm {
    /// In a run without faults, the tries from `middle` on are compared with the earlier ones.
    pub fn new(test: &Test, faults: &[Fault], middle: u64, pause: Range<u64>, recovery: u64) -> Calm {
        let last_new_heal = last_new_heal(test, faults);
        let periods = faults.iter().filter_map(|fault| Some(fault.started?..fault.healed.unwrap_or(u64::MAX)));
        let mut faults = Vec::from_iter(periods);
        if faults.is_empty() {
            faults.push(middle..middle);
        }
        Calm { last_new_heal, ..Calm::of_periods(faults, pause, recovery) }
    }

    pub(super) fn of_periods(faults: Vec<Range<u64>>, pause: Range<u64>, recovery: u64) -> Calm {
        assert!(!faults.is_empty(), "something has to divide the earlier tries from the later ones");
        Calm { faults, last_new_heal: 0, pause, checks: 0, recovery }
    }

    pub fn first_fault(&self) -> u64 {
        self.faults.iter().map(|fault| fault.start).min().unwrap_or_default()
    }

    pub fn last_heal(&self) -> u64 {
        self.faults.iter().map(|fault| fault.end).max().unwrap_or_default()
    }

    /// Returns the end of the last fault before a try. Returns `None` if there was none, or if one was in force during the try.
    pub fn heal_before(&self, begun: u64, ended: u64) -> Option<u64> {
        let earlier = self.faults.iter().filter(|fault| fault.start <= ended);
        let heal = earlier.map(|fault| fault.end).max()?;
        if heal <= begun { Some(heal) } else { None }
    }

    /// Returns the time under load between two moments.
    pub fn load_between(&self, from: u64, to: u64) -> u64 {
        let paused = to.min(self.pause.end).saturating_sub(from.max(self.pause.start));
        to.saturating_sub(from) - paused
    }
}

fn last_new_heal(test: &Test, faults: &[Fault]) -> u64 {
    let mut first_heals = BTreeMap::new();
    for fault in faults.iter().filter(|fault| fault.started.is_some()) {
        let Some(healed) = fault.healed else { continue };
        // A fault that names no node still counts for its nemesis.
        for role in fault.nodes.iter().map(|node| Some(test.role_name(node))).chain([None]) {
            let first = first_heals.entry((&fault.nemesis, role)).or_insert(healed);
            *first = healed.min(*first);
        }
    }
    first_heals.into_values().max().unwrap_or_default()
}
