//! Trials of an application in which the nodes of one role go away and come back a few times, always in the same way. No other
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
}

struct Subject<'a> {
    role: &'a str,
    is_dependency: bool,
    kind: &'static FaultKind,
}

impl Source for Outages {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        if !space.is_application() || !space.can_aim_at_roles() {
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
        !self.is_repeating
    }
}

impl Outages {
    fn next<'a>(&mut self, draw: &mut Draw<'a>) -> Option<Subject<'a>> {
        let space = draw.space;
        let roles = BTreeSet::from_iter(space.usual.node_names().iter().map(|node| space.usual.role_name(node)));
        let mut subjects = Vec::new();
        for role in roles.into_iter().filter(|role| space.usual.aims_at(Some(role))) {
            let is_dependency = space.system.is_dependency(Some(role));
            let kinds = draw.kinds.iter().filter(|kind| Purpose::Removal.weight(kind) > 0.0 && !kind.is_invasive());
            subjects.extend(kinds.map(|kind| Subject { role, is_dependency, kind }));
        }
        subjects.shuffle(&mut draw.rng);
        let subject = subjects.into_iter().min_by_key(|it| (self.tries.get(&it.name()).copied(), it.rank()))?;
        let tries = self.tries.entry(subject.name()).or_default();
        self.is_repeating = *tries > 0;
        *tries += 1;
        Some(subject)
    }
}

impl Subject<'_> {
    fn name(&self) -> String {
        format!("{} {}", self.kind.name, self.role)
    }

    /// Subjects come first if no fault at a message does the same to the application: only a shutdown runs its code for that,
    /// only a power failure leaves connections half-open, and only a restart lets a dependency refuse connections.
    fn rank(&self) -> u8 {
        let restarts = self.kind.processes == Processes::Killed;
        let is_orderly = restarts && self.kind.traits.at_call.is_none();
        if self.kind.needs == Need::Power || is_orderly && !self.is_dependency {
            0
        } else if restarts && self.is_dependency {
            1
        } else {
            2
        }
    }
}
