//! The variants of a system in a search. Each has its own settings, workloads and faults.

use super::{Space, State};
use crate::{exit::Failure, span::Span, test::RunSpec};
use std::time::Duration;

const BUDGET_MIN: Duration = Duration::from_secs(5);
const BUDGET_MAX: Duration = Duration::from_secs(7 * 24 * 3600);

pub struct Variants {
    /// At least one. A system without variants has exactly one.
    pub spaces: Vec<Space>,
    /// The variants that the options do not fit, each with the reason.
    pub left_out: Vec<(String, String)>,
}

impl Variants {
    /// Returns the time for which a trial may go on after its load.
    pub(super) fn time_after_load(&self, test: &RunSpec) -> Duration {
        let features = self.spaces.iter().flat_map(|space| space.features_of(test));
        features.filter_map(|feature| feature.time_after_load).max().unwrap_or_default()
    }

    /// Returns whether a trial runs small cases, which keep all CPUs busy, and then need them idle.
    pub(super) fn needs_machine(&self, test: &RunSpec) -> bool {
        let mut features = self.spaces.iter().flat_map(|space| space.features_of(test));
        features.any(|feature| feature.is_alone() && feature.time_after_load.is_some())
    }

    /// Returns the variant whose fail-over is measured.
    pub fn first(&self) -> &Space {
        self.spaces.iter().find(|space| space.measures_fail_over()).unwrap_or(&self.spaces[0])
    }

    pub(super) fn of(&self, variant: &Option<String>) -> &Space {
        self.spaces.iter().find(|space| space.usual.variant == *variant).unwrap_or(self.first())
    }

    /// Returns the variants in the order in which they are due: the least tried one first. Among equals, the slices of
    /// a search begin as far apart as they can.
    pub fn due(&self, state: &State) -> Vec<&Space> {
        let count = self.spaces.len();
        let ahead = state.slice.map_or(0, |slice| (slice.number - 1).saturating_mul(count) / slice.of.min(count));
        let mut due = Vec::from_iter(&self.spaces);
        due.rotate_left((state.seed.wrapping_add(ahead as u64) % count as u64) as usize);
        due.sort_by_key(|space| space.usual.variant.as_ref().and_then(|name| state.turns.get(name)).unwrap_or(&0));
        due
    }

    /// Returns the time for which clients work in the shortest trial that can be drawn.
    pub(super) fn shortest_trial(&self) -> Duration {
        self.spaces.iter().map(Space::shortest_trial).min().unwrap_or_default()
    }

    /// Checks the budget that this option gives. A search that `has_learned` need not measure the system again.
    ///
    /// # Errors
    /// If not even the clients' time of the first drawn trial fits, or if an option does not fit the first trials.
    pub fn check_budget(&self, option: &str, budget: Span, has_learned: bool) -> Result<(), Failure> {
        let refuse = |why: String| Err(Failure::bad_input(format!("--{option} {budget} {why}")));
        if !(BUDGET_MIN..=BUDGET_MAX).contains(&budget.0) {
            return refuse("is not between 5s and 7days".to_owned());
        }
        let mut needed = self.shortest_trial();
        if !has_learned {
            let trials = [self.first().fail_over_trial(0)?, self.first().rate_trial(0)?];
            needed += trials.iter().map(|trial| Duration::from_millis(trial.test.time_limit_ms)).sum();
        }
        if budget.0 >= needed {
            return Ok(());
        }
        let first = if has_learned { "one trial" } else { "two trials that measure it and one that searches" };
        refuse(format!("is too short for this system: it needs more than {} for {first}", whole_seconds(needed)))
    }
}

pub fn whole_seconds(time: Duration) -> Span {
    Span(Duration::from_secs(time.as_secs_f64().ceil() as u64))
}
