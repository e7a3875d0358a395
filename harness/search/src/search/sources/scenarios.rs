//! Trials that repeat one pattern, with the settings that it needs. Clients can see some mistakes of a replicated system only
//! for a few milliseconds, so these trials have many clients, and nearly all operations come in bursts at those moments.

use super::{Ended, Source};
use crate::{
    nemesis::{Event, FaultKind, Purpose},
    search::{
        Settings, Space, State, Trial,
        corpus::Corpus,
        draw::{
            Chance, Draw, SMALL_CLUSTER,
            pattern::{Step, is_possible},
            patterns::{SCENARIOS, Scenario},
        },
    },
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Scenarios {
    turn: usize,
    /// The names of the scenarios, by the numbers of their trials.
    running: BTreeMap<u64, String>,
}

impl Source for Scenarios {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let possible = possible(draw.space, &draw.kinds, draw.state);
        let Some(position) = (self.turn + draw.state.slice_index()).checked_rem(possible.len()) else {
            return Ok(None);
        };
        let scenario = possible[position];
        self.turn += 1;
        self.running.insert(draw.number, scenario.name.to_owned());

        let settings = settings(scenario, draw);
        let mut timeline = draw.quiet_timeline(settings)?;
        let mut now = timeline.time(0.5, 1.0);
        loop {
            // The measured failover is only one sample.
            let unit = timeline.time(0.8, 1.2);
            // A second change of the members would repair what the first one has left.
            let is_last = now + 3 * unit >= draw.last_start() / 2 || changes_members(scenario);
            let length = if is_last && draw.rng.seldom() { timeline.judged_time() } else { 2 * unit };
            now = timeline.episode(scenario.steps, now, unit, length) + unit;
            if is_last {
                return Ok(Some(timeline.finish(now)));
            }
        }
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, _: &mut Corpus) {
        for scenario in possible(ended.space, &ended.space.kinds, state) {
            state.coverage.scenarios.entry(scenario.name.to_owned()).or_default();
        }
        if let Some(name) = ended.own_number().and_then(|number| self.running.remove(&number)) {
            *state.coverage.scenarios.entry(name).or_default() += u64::from(ended.is_checked());
        }
    }

    fn has_untried(&self) -> bool {
        self.turn < SCENARIOS.len()
    }
}

/// Only simulations have scenarios, because real faults do not begin at such exact times.
fn possible(space: &Space, kinds: &[&'static FaultKind], state: &State) -> Vec<&'static Scenario> {
    let is_allowed = space.is_simulated_cluster();
    let can_wait =
        |step: &Step| step.message.is_none_or(|it| state.coverage.moments.0.contains_key(&Event::Message(it)));
    SCENARIOS.iter().filter(|it| is_allowed && is_possible(it.steps, kinds) && it.steps.iter().all(can_wait)).collect()
}

fn changes_members(scenario: &Scenario) -> bool {
    scenario.steps.iter().any(|step| step.purpose == Purpose::Operation)
}

fn settings(scenario: &Scenario, draw: &mut Draw<'_>) -> Settings {
    let space = draw.space;
    let workload = scenario.workloads.iter().find_map(|name| space.workloads.iter().find(|it| it == name));
    let drawn = draw.settings(workload.cloned());
    // A change of the members needs a node more, or the cluster could not do without a second one.
    let nodes = SMALL_CLUSTER + usize::from(changes_members(scenario));
    Settings {
        seed: draw.seed,
        workload: drawn.workload,
        reads: drawn.reads,
        nodes: Some(nodes),
        snapshot_bytes: space.snapshot_bytes(scenario.data),
        ..Settings::default()
    }
}
