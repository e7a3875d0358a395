//! Trials in which faults interrupt the actions of an operator. Each time, the work goes on, the action runs again on what the
//! first run has left, and the node restarts from the result.

use super::{Ended, Source};
use crate::{
    disk::FileCall,
    history::Fault,
    nemesis::{ACTION, AtCall, AwaitedCall, FaultKind, Need, PlannedFault, Purpose, Wait},
    search::{
        Settings, State, Trial,
        corpus::Corpus,
        draw::{Chance, Draw, Place, Timeline, kind_for, pattern::Step},
    },
    system::{Action, ActionTarget},
};
use rand::{RngExt, seq::IndexedRandom};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// A call, and the pattern of its file.
type Call = (FileCall, String);

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Maintenance {
    /// The calls that nodes have made during each action.
    calls: BTreeMap<String, BTreeSet<Call>>,
    /// Those of trials without actions.
    usual: BTreeSet<Call>,
}

impl Source for Maintenance {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let (space, actions) = (draw.space, draw.actions(false));
        if actions.is_empty() || !space.allows_episodes() {
            return Ok(None);
        }
        let Settings { workload, snapshot_bytes, .. } = draw.settings(None);
        let trial = space.trial(Settings { workload, snapshot_bytes, ..space.plain_settings(draw.seed) })?;
        let mut timeline = draw.timeline(trial);
        let mut now = timeline.fail_over;
        loop {
            let action = actions.choose_weighted(&mut draw.rng, |action| 1 + self.own_calls(action).len());
            let Some(end) = action.ok().and_then(|it| self.add_round(&mut timeline, it, now)) else { return Ok(None) };
            now = end;
            if now >= draw.last_start() {
                return Ok(Some(timeline.finish(now)));
            }
        }
    }

    fn observe(&mut self, ended: &Ended<'_>, _: &mut State, _: &mut Corpus) {
        let is_action = |fault: &&Fault| FaultKind::of(fault).is_some_and(|kind| kind.needs == Need::Actions);
        let actions = Vec::from_iter(ended.faults().iter().filter(is_action));
        for passing in &ended.recording.passings {
            let call = || (passing.point.call, passing.point.file.clone());
            self.usual.extend(actions.is_empty().then(call));
            for fault in actions.iter().filter(|fault| fault.nodes.contains(&passing.node)) {
                if let Some(name) = fault.parameters.get(ACTION.name).and_then(|name| name.as_str())
                    && (fault.started..=fault.healed).contains(&Some(passing.time))
                {
                    self.calls.entry(name.to_owned()).or_default().insert(call());
                }
            }
        }
    }
}

impl Maintenance {
    /// Returns the calls that nodes make only in trials with actions.
    fn own_calls(&self, action: &Action) -> Vec<&Call> {
        self.calls.get(&action.name).into_iter().flat_map(|calls| calls.difference(&self.usual)).collect()
    }

    /// Returns the end of the round.
    fn add_round(&self, timeline: &mut Timeline, action: &Action, start: Duration) -> Option<Duration> {
        timeline.begin_episode();
        let test = &timeline.trial.test;
        let nodes = action.role.as_ref().and_then(|role| test.nodes_of(role)).unwrap_or_else(|| test.first_nodes());
        let node = if action.target == ActionTarget::Leader { nodes.first() } else { nodes.choose(&mut timeline.rng) }?;
        let targets = if action.target == ActionTarget::All { nodes.clone() } else { vec![node.clone()] };
        let run = timeline.action(&action.name, Place::Nodes(targets))?;
        let (lead, length) = (timeline.instant(), timeline.time(0.2, 1.0));
        let number = timeline.add(run.clone(), start + lead, length);
        if let Some(fault) = self.fault_at_call(timeline, action, node, start) {
            timeline.add(fault, Duration::ZERO, lead + length);
        } else if let Some(fault) = fault_for(timeline, Purpose::Removal, node) {
            let delay = timeline.time(0.001, 0.1);
            timeline.add(PlannedFault { when: vec![Wait::Begun(number)], ..fault }, delay, length);
        }

        let again = start + lead + length + timeline.start + timeline.time(0.5, 1.5);
        // Another node may lead by now.
        let number = match action.target {
            ActionTarget::Leader => timeline.act(action, again)?,
            ActionTarget::One | ActionTarget::All => timeline.add(run, again, lead),
        };
        if let Some(restart) = fault_for(timeline, Purpose::LastRestart, node) {
            timeline.add(PlannedFault { when: vec![Wait::Healed(number)], ..restart }, length, lead);
        }
        Some(again + length + timeline.start + timeline.fail_over)
    }

    /// Usually draws an error or a crash at one of the action's calls, if any is known.
    fn fault_at_call(
        &self,
        timeline: &mut Timeline,
        action: &Action,
        node: &str,
        from: Duration,
    ) -> Option<PlannedFault> {
        let Timeline { rng, kinds, trial, .. } = timeline;
        let mut calls = self.own_calls(action);
        if !trial.test.awaits_files || calls.is_empty() && rng.half() {
            return None;
        } else if calls.is_empty() || rng.seldom() {
            calls = self.calls.get(&action.name)?.iter().collect();
        }
        let (call, file) = calls.choose(rng)?;
        let crash = *[AtCall::Kill, AtCall::WholeLoss, AtCall::PartialLoss].choose(rng)?;
        let kind = kind_for(kinds, if rng.half() { AtCall::Error } else { crash })?;
        // A file is written and synced several times, but created and renamed once.
        let passing =
            if matches!(call, FileCall::Write | FileCall::Sync) { rng.log_uniform(1.0, 8.0) as u64 } else { 1 };
        let mut fault = timeline.fault(kind, Place::Nodes(vec![node.to_owned()]))?;
        fault.await_call(&AwaitedCall { node: Some(node), call: *call, file, from, passing }, timeline.rng.random());
        Some(fault)
    }
}

fn fault_for(timeline: &mut Timeline, purpose: Purpose, node: &str) -> Option<PlannedFault> {
    let kinds = Step::main(purpose, &[]).kinds(&timeline.kinds);
    let kind = kinds.choose_weighted(&mut timeline.rng, |kind| purpose.weight(kind)).ok()?;
    timeline.fault(kind, Place::Nodes(vec![node.to_owned()]))
}
