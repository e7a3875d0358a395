//! Trials of several services in which the nodes of one role go away and come back a few times, always in the same way. No other
//! fault follows, because a restart would repair a worker that is stuck.

use super::{Source, plain_faults::PlainFault};
use crate::{
    nemesis::EPISODE,
    search::{
        Settings, Trial,
        corpus::Corpus,
        draw::{Chance, Draw, Place, between},
    },
};
use rand::seq::{IndexedRandom, SliceRandom};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const FAULTS_MAX: usize = 4;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Outages {
    /// The trials that have begun, by the name of their fault.
    tries: BTreeMap<String, u64>,
}

impl Source for Outages {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        let has_services =
            space.system.spec().is_application() || space.usual.is_stack() || space.usual.checks_only_health();
        if !has_services {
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
            let length = match subject.restarts() && draw.rng.often() {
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
}

impl Outages {
    /// Returns the fault with the fewest trials. Restarts come first, because faults at messages have none.
    fn next<'a>(&mut self, draw: &mut Draw<'a>) -> Option<PlainFault<'a>> {
        let mut faults = draw.space.plain_faults();
        // A finding under a fault of one role says nothing about that fault of another one.
        faults.retain(|it| draw.kinds.contains(&it.kind) || !self.tries.contains_key(&it.name()));
        faults.shuffle(&mut draw.rng);
        let fault = faults.into_iter().min_by_key(|it| (self.tries.get(&it.name()).copied(), !it.restarts()))?;
        *self.tries.entry(fault.name()).or_default() += 1;
        Some(fault)
    }
}
