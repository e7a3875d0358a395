//! The first trials of a search: each role gets one power failure, kill, stop, pause and partition while clients work. Every
//! system meets these in production, and they need no knowledge of its steps.
//!
//! The start of a system costs more than a fault, so a trial has several. But a restart would repair a node that an earlier
//! fault has left stuck. So the faults that restart nodes have a trial for each role, and the others share one without restarts.

use super::{Ended, Source, Stage};
use crate::{
    history::{Effect, Processes},
    nemesis::{FaultKind, Need, PlannedFault, Purpose, Wait},
    search::{
        Settings, Space, State, Trial,
        corpus::Corpus,
        draw::{Draw, PARTS_MIN, Place, Timeline},
    },
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

/// A fault that has had no effect gets one more trial, with twice as much time.
const TRIES: u32 = 2;
/// The operations that clients should start before each fault.
const OPERATIONS_MIN: f64 = 3.0;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct PlainFaults {
    /// The trials that have ended, by the name of their fault.
    tries: BTreeMap<String, u32>,
    /// The names of the faults of each running trial.
    running: BTreeMap<u64, Vec<String>>,
}

/// One kind of fault for one role.
pub(in crate::search) struct PlainFault<'a> {
    pub role: &'a str,
    pub kind: &'static FaultKind,
    variant_words: String,
}

impl PlainFault<'_> {
    /// Stored searches count by this name.
    pub fn name(&self) -> String {
        format!("{} {}{}", self.kind.family().name, self.role, self.variant_words)
    }

    fn has_worked_in_any_variant(&self, state: &State) -> bool {
        let own = format!("{} {}", self.kind.family().name, self.role);
        let mut tallies = state.coverage.plain_faults.iter();
        tallies.any(|(name, tally)| tally.worked > 0 && name.split(',').next() == Some(&own))
    }

    pub fn restarts(&self) -> bool {
        self.kind.processes == Processes::Killed
    }
}

impl Space {
    /// Returns the plain faults that the options allow, in the order of their trials. Without a server, crash states have them.
    pub(in crate::search) fn plain_faults(&self) -> Vec<PlainFault<'_>> {
        let mut faults = Vec::new();
        if !self.profile.has_server || !self.can_aim_at_roles() {
            return faults;
        }
        let mut roles = Vec::from_iter(self.usual.node_names().iter().map(|node| self.usual.role_name(node)));
        roles.dedup();
        for role in roles.into_iter().filter(|role| self.usual.aims_at(Some(role))) {
            let spec = self.system.spec().role(Some(role));
            let kinds = self.kinds.iter().filter(|kind| Purpose::Removal.weight(kind) > 0.0 && !kind.spares(spec));
            let mut kinds = Vec::from_iter(kinds.copied());
            // A power failure can show the most, so it comes first, while the trial surely has time.
            kinds.sort_by_key(|kind| kind.needs != Need::Power);
            faults.extend(kinds.into_iter().map(|kind| PlainFault { role, kind, variant_words: self.variant_words() }));
        }
        faults.sort_by_key(|fault| (!fault.restarts(), self.system.spec().role(Some(fault.role)).is_dependency));
        faults
    }
}

impl Source for PlainFaults {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        // The last trial with this number has not fitted into the budget.
        self.running.remove(&draw.number);
        let due = self.next_group(draw);
        let Some(first) = due.first() else { return Ok(None) };
        let factor = 1 + self.tries.get(&first.name()).copied().unwrap_or(0);
        let Settings { workload, .. } = draw.settings(None);
        let trial = space.trial(Settings { workload, ..space.plain_settings(draw.seed) })?;
        let for_operations = Duration::from_secs_f64(OPERATIONS_MIN / trial.test.rate.unwrap_or(f64::MAX).max(1.0));
        let affordable = draw.costs.length_for(&trial.test, draw.left / PARTS_MIN);
        let mut timeline = draw.timeline(trial);
        timeline.routine.clear();
        let work = for_operations.max(timeline.fail_over / 2) * factor;
        let (mut last, mut end, mut names) = (None, work, Vec::new());
        for plain in &due {
            let Some(fault) = timeline.plain_fault(plain) else {
                self.tries.insert(plain.name(), TRIES);
                continue;
            };
            // A restart has its effect at once, while silence has to outlast a timeout.
            let length = if plain.restarts() { timeline.brief_time() } else { timeline.long_time() };
            let mut added = length + timeline.comeback(&fault) + work;
            if last.is_some() && plain.restarts() && draw.profile.restart.is_none() {
                // The restart before this fault takes an unknown time.
                added += work;
            }
            if last.is_some() && end + added > affordable {
                break;
            }
            end += added;
            let when = Vec::from_iter(last.map(Wait::Healed));
            last = Some(timeline.add(PlannedFault { when, ..fault }, work, length));
            names.push(plain.name());
        }
        self.running.insert(draw.number, names);
        Ok(last.map(|_| timeline.finish(end)))
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, _: &mut Corpus) {
        let names = ended.number.and_then(|number| self.running.remove(&number));
        for name in names.filter(|_| ended.is_own).unwrap_or_default() {
            *self.tries.entry(name).or_default() += 1;
        }
        for plain in ended.space.plain_faults() {
            let of_kind = ended.trial.faults.iter().filter(|planned| planned.kind == plain.kind);
            for fault in of_kind.filter_map(|planned| ended.fault(planned.random)) {
                let has_worked = fault.evidence.effect == Effect::Installed && ended.checked.includes(fault);
                if fault.nodes.iter().any(|node| ended.trial.test.role_name(node) == plain.role) {
                    state.coverage.plain_faults.entry(plain.name()).or_default().add(has_worked);
                }
            }
        }
    }

    /// It has no other trials.
    fn has_untried(&self) -> bool {
        true
    }

    fn stage(&self, draw: &Draw<'_>) -> Stage {
        match self.next_group(draw).first() {
            // A system may have dozens of variants, whose plain faults would take all of the budget.
            Some(first) if first.has_worked_in_any_variant(draw.state) => Stage::Shared,
            Some(first) if self.tries.contains_key(&first.name()) => Stage::PlainFaultsAgain,
            Some(first) if draw.space.system.spec().role(Some(first.role)).is_dependency => {
                Stage::PlainFaultsOfDependency
            }
            _ => Stage::PlainFaults,
        }
    }
}

impl PlainFaults {
    /// Returns the faults of the next trial.
    fn next_group<'a>(&self, draw: &Draw<'a>) -> Vec<PlainFault<'a>> {
        let mut due = draw.space.plain_faults();
        due.retain(|plain| {
            let name = plain.name();
            let has_worked = draw.state.coverage.plain_faults.get(&name).is_some_and(|tally| tally.worked > 0);
            let is_running = self.running.values().any(|names| names.contains(&name));
            !has_worked && !is_running && self.tries.get(&name).is_none_or(|tries| *tries < TRIES)
        });
        due.sort_by_key(|plain| self.tries.get(&plain.name()));
        if let Some((role, restarts)) = due.first().map(|first| (first.role, first.restarts())) {
            due.retain(|plain| plain.restarts() == restarts && (!restarts || plain.role == role));
        }
        due
    }
}

impl Timeline {
    /// A power failure or a stop hits all nodes of the role, so that none can repair another. The other faults hit the leader,
    /// or any node if there is none.
    fn plain_fault(&mut self, PlainFault { role, kind, .. }: &PlainFault<'_>) -> Option<PlannedFault> {
        self.begin_episode();
        let nodes = self.trial.test.nodes_of(role).unwrap_or_else(|| self.trial.test.node_names());
        let one = Place::Nodes(vec![nodes.first()?.clone()]);
        let is_for_all = kind.processes == Processes::Killed && !kind.traits.fails_over || kind.needs == Need::Power;
        let of_all = if is_for_all { self.fault(kind, Place::Nodes(nodes)) } else { None };
        of_all.or_else(|| self.fault(kind, one))
    }
}
