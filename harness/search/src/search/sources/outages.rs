//! Trials of several services in which the nodes of one role go away and come back a few times, always in the same way. No other
//! fault follows, because a restart would repair a worker that is stuck.

use super::Source;
use crate::{
    history::Processes,
    nemesis::{EPISODE, FaultKind, Need, Purpose},
    search::{
        Settings, Trial,
        corpus::Corpus,
        draw::{Chance, Draw, Place, between},
    },
};
use rand::seq::{IndexedRandom, SliceRandom};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const FAULTS_MAX: usize = 4;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Outages {
    /// The trials that have begun, by the name of their subject.
    tries: BTreeMap<String, u64>,
    is_repeating: bool,
    are_unique_ones_tried: bool,
}

struct Subject<'a> {
    role: &'a str,
    is_dependency: bool,
    kind: &'static FaultKind,
}

/// The search first tries the outages that differ most from the faults at messages.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Novelty {
    /// The application runs its code for a shutdown, or is left with half-open connections.
    Great,
    /// A dependency refuses connections, or is left with half-open ones.
    Some,
    Little,
}

impl Source for Outages {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        let has_services =
            space.system.spec().is_application() || space.usual.is_stack() || space.usual.checks_only_health();
        if !has_services || !space.can_aim_at_roles() {
            return Ok(None);
        }
        let Some(subject) = self.next(draw) else { return Ok(None) };
        let trial =
            space.trial(Settings { workload: draw.settings(None).workload, ..space.plain_settings(draw.seed) })?;
        let nodes = trial.test.nodes_of(subject.role).unwrap_or_else(|| trial.test.node_names());
        let longest = draw.longest_fault(&trial.test);
        let mut timeline = draw.timeline(trial);
        let mut now = timeline.time(0.2, 0.5);
        for _ in 0..FAULTS_MAX {
            let hit = nodes.sample(&mut draw.rng, if timeline.rng.often() { 1 } else { nodes.len() });
            let Some(mut fault) = timeline.fault(subject.kind, Place::Nodes(hit.cloned().collect())) else { break };
            fault.parameters.remove(EPISODE.name);
            // A restart has its effect at once, while silence has to outlast a timeout.
            let length = match subject.kind.processes == Processes::Killed && (!self.is_repeating || draw.rng.half()) {
                true => timeline.brief_time(),
                false => between(&mut draw.rng, timeline.fail_over, longest.max(timeline.fail_over)),
            };
            timeline.add(fault, now, length);
            now += length + timeline.start + timeline.time(0.5, 1.5);
            if now >= draw.last_start() {
                break;
            }
        }
        Ok(Some(timeline.finish(now)))
    }

    fn has_untried(&self) -> bool {
        !self.are_unique_ones_tried
    }
}

impl Outages {
    fn next<'a>(&mut self, draw: &mut Draw<'a>) -> Option<Subject<'a>> {
        let space = draw.space;
        let roles = BTreeSet::from_iter(space.usual.node_names().iter().map(|node| space.usual.role_name(node)));
        let mut subjects = Vec::new();
        for role in roles.into_iter().filter(|role| space.usual.aims_at(Some(role))) {
            let spec = space.system.spec().role(Some(role));
            let is_dependency = spec.is_dependency;
            // A finding under a fault of one role says nothing about that fault of another one.
            let kinds = if self.is_repeating { &draw.kinds } else { &space.kinds }
                .iter()
                .filter(|kind| Purpose::Removal.weight(kind) > 0.0 && !kind.is_invasive() && !kind.spares(spec));
            subjects.extend(kinds.map(|kind| Subject { role, is_dependency, kind }));
        }
        subjects.shuffle(&mut draw.rng);
        let subject = subjects.into_iter().min_by_key(|it| (self.tries.get(&it.name()).copied(), it.novelty()))?;
        let tries = self.tries.entry(subject.name()).or_default();
        self.is_repeating = *tries > 0;
        self.are_unique_ones_tried |= self.is_repeating || subject.novelty() == Novelty::Little;
        *tries += 1;
        Some(subject)
    }
}

impl Subject<'_> {
    fn name(&self) -> String {
        format!("{} {}", self.kind.name, self.role)
    }

    fn novelty(&self) -> Novelty {
        let is_power = self.kind.needs == Need::Power;
        let is_orderly = self.kind.traits.at_call.is_none();
        match (self.kind.processes, self.is_dependency) {
            (Processes::Killed, true) if is_power => Novelty::Great,
            (Processes::Killed, false) if is_orderly => Novelty::Great,
            (Processes::Killed, _) if is_power || self.is_dependency => Novelty::Some,
            _ => Novelty::Little,
        }
    }
}
