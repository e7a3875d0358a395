//! Trials that repeat one pattern, with the settings that it needs. Clients can see some mistakes of a replicated system only
//! for a few milliseconds, so these trials have many clients, and nearly all operations come in bursts at those moments.

use super::{Ended, Source};
use crate::{
    nemesis::{Event, FaultKind, Purpose},
    search::{
        Settings, Space, State, Trial,
        corpus::Corpus,
        draw::{
            CLIENTS_FACTOR_MAX, Chance, Draw, QUIET_RATE, SMALL_CLUSTER,
            pattern::{Step, is_possible},
            patterns::{Data, SCENARIOS, Scenario},
        },
    },
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A scenario counts as untried until it has had so many trials, because each draws other times.
const FIRST_TRIALS: usize = 8;
/// Four pages of a disk.
const LONG_VALUE_BYTES: u64 = 16 << 10;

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

        let mut trial = draw.space.trial(settings(scenario, draw))?;
        if draw.space.is_free("operation_timeout") && draw.rng.half() {
            // These clients wait until a node that was cut off is back.
            trial.test.operation_timeout_ms += trial.test.fail_over().as_millis() as u64;
        }
        let mut timeline = draw.timeline(trial);
        timeline.load = 1.0;
        let mut now = timeline.time(0.5, 1.0);
        loop {
            // The measured failover is only one sample.
            let unit = timeline.time(0.8, 1.2);
            now = timeline.episode(scenario.steps, now, unit, 2 * unit) + unit;
            // A second change of the members would repair what the first one has left.
            if now >= draw.last_start() / 2 || changes_members(scenario) {
                return Ok(Some(timeline.finish(now)));
            }
        }
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, _: &mut Corpus) {
        for scenario in possible(ended.space, &ended.space.kinds, state) {
            state.coverage.scenarios.entry(scenario.name.to_owned()).or_default();
        }
        if let Some(name) = ended.own_number().and_then(|number| self.running.remove(&number)) {
            *state.coverage.scenarios.entry(name).or_default() += u64::from(ended.is_judged);
        }
    }

    fn has_untried(&self) -> bool {
        self.turn < FIRST_TRIALS * SCENARIOS.len()
    }
}

/// Only simulations have scenarios, because real faults do not begin at such exact times.
fn possible(space: &Space, kinds: &[&'static FaultKind], state: &State) -> Vec<&'static Scenario> {
    let is_allowed = space.profile.has_server && space.usual.first_nodes().len() >= SMALL_CLUSTER && space.can_branch();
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
    let has_long_values = scenario.data == Data::LongValues && space.value_bytes_max(&drawn) >= Some(LONG_VALUE_BYTES);
    Settings {
        seed: draw.seed,
        workload: drawn.workload,
        reads: drawn.reads,
        nodes: Some(nodes),
        clients: Some(space.clients(nodes, CLIENTS_FACTOR_MAX)),
        rate: Some(space.rate_up_to(QUIET_RATE)),
        snapshot_bytes: space.snapshot_bytes(scenario.data),
        value_bytes: has_long_values.then_some(LONG_VALUE_BYTES),
        ..Settings::default()
    }
}
