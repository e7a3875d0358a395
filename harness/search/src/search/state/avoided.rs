//! The nemeses that a trial leaves out.

use super::{State, Tally};
use crate::{
    nemesis::{Family, Need},
    search::{Space, cause, draw::Chance},
    seed,
};
use rand::{RngExt, seq::IteratorRandom};

/// However often a finding was seen, one of so many trials may have its nemeses.
const KEPT_ONE_OF: u64 = 8;

impl State {
    /// Returns nemeses to leave out, so that known findings do not hide others. The more often a finding was seen, the
    /// more trials lack one of its nemeses. Nemeses that have nothing to act on give most of their time to the others, too.
    pub(in crate::search) fn avoided(&self, space: &Space, seed: u64) -> Vec<String> {
        let rng = &mut seed::rng(seed, "avoided");
        let mut avoided = Vec::new();
        for finding in &self.findings {
            if rng.random_range(0..(finding.trials + 1).min(KEPT_ONE_OF)) > 0 {
                avoided.extend(finding.first().signature.nemeses.iter().choose(rng).cloned());
            }
        }
        let has_no_files = space.has_points() && self.coverage.points.rows().len() == 0;
        // The failures of one action say nothing about the others.
        let has_open_action = self.coverage.actions.values().any(|tally| !tally.is_hopeless());
        let is_idle = |name: &str, tally: Tally| {
            let needs = |need| Family::find(name).is_some_and(|family| family.needs(need));
            if needs(Need::Actions) && has_open_action {
                return false;
            }
            tally.is_hopeless() || has_no_files && needs(Need::Disk)
        };
        for (name, tally) in self.coverage.nemeses() {
            // Leaving out a nemesis also leaves out those that it stands for.
            if cause(name) == name && is_idle(name, tally) && rng.often() {
                avoided.push(name.to_owned());
            }
        }
        avoided
    }
}
