//! Maintenance as a part of the load. In production, compactions and backups run whatever else happens.

use super::{Chance, Draw, Place, Timeline};
use crate::{
    nemesis::{ACTION, Aim, EPISODE, Need, PlannedFault, possible_actions},
    system::Action,
};
use rand::RngExt;
use std::time::Duration;

/// The greatest number of times that each routine action runs in a trial.
const RUNS_MAX: f64 = 16.0;

impl Draw<'_> {
    /// Returns the actions that the trial can have, either the costly ones or the others.
    pub fn actions(&self, are_costly: bool) -> Vec<Action> {
        if !self.kinds.iter().any(|kind| kind.needs == Need::Actions) {
            return Vec::new();
        }
        let system = self.space.system.spec();
        let is_costly = |action: &Action| system.costly_actions.contains(&action.name.as_str());
        let actions = possible_actions(&*self.space.system, &self.space.usual);
        actions.into_iter().filter(|action| is_costly(action) == are_costly).collect()
    }

    /// Draws the actions that run throughout a trial.
    pub(super) fn routine(&mut self) -> Vec<Action> {
        let mut actions = self.actions(false);
        let has_routine = !actions.is_empty() && self.rng.often();
        actions.retain(|_| has_routine && self.rng.half());
        actions
    }
}

impl Timeline {
    /// Returns the fault that runs an action, without times.
    pub fn action(&mut self, name: &str, place: Place) -> Option<PlannedFault> {
        let kind = self.kinds.iter().find(|kind| kind.needs == Need::Actions)?;
        let mut fault = self.fault(kind, place)?;
        fault.parameters.set_name(ACTION.name, name);
        Some(fault)
    }

    /// Adds an action at its own target, and returns its number.
    pub fn act(&mut self, action: &Action, start: Duration) -> Option<u64> {
        let mut fault = self.action(&action.name, Place::Chosen(Aim::Named))?;
        // It must not fix the roles of a later episode.
        fault.parameters.remove(EPISODE.name);
        let length = self.instant();
        Some(self.add(fault, start, length))
    }

    pub(super) fn add_routine(&mut self, end: Duration) {
        for action in std::mem::take(&mut self.routine) {
            for _ in 0..self.rng.log_uniform(2.0, RUNS_MAX) as u32 {
                let start = end.mul_f64(self.rng.random());
                self.act(&action, start);
            }
        }
    }
}
