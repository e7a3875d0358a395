//! A crash state that fails its check is no finding yet: its trial has restored the disk and the notes, and nothing else. It
//! becomes one when a run with a real fault at that point fails, too.

use super::{Observed, saved};
use crate::{
    nemesis::{PlannedFault, Round},
    points::{Crash, Recording, TriedState},
    search::{
        Search, Trial,
        sources::{AFTERWARDS, MARGIN},
        state::Gap,
        task::Task,
    },
    series::Proposal,
    test::{CommandKind::Eventually, RunSpec},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, time::Duration};

#[derive(Clone, Serialize, Deserialize)]
pub(in crate::search) struct FailedState {
    /// Tells it from the other open ones.
    number: u64,
    pub source: String,
    /// The trial that has built the state.
    walk: Trial,
    state: TriedState,
    /// `None` if a check did not end.
    observed: Option<Observed>,
    /// Whether its run saves the disk as that trial did, so that all threads take the same turns.
    is_exact: bool,
}

impl Search<'_> {
    /// Lets the crash states with these violations, and those whose check has hung, wait for a run.
    pub(in crate::search) fn note_failed_states(
        &mut self,
        proposal: &Proposal,
        recording: &Recording,
        violations: Vec<Observed>,
        source: &str,
    ) {
        let state_at =
            |time: Option<u64>| recording.states.iter().rfind(|it| it.checked_at.is_some() && it.checked_at <= time);
        let last = recording.states.iter().rfind(|state| state.checked_at.is_some());
        let failed = violations.into_iter().filter_map(|it| Some((state_at(it.time).or(last)?, Some(it))));
        let hung = recording.states.iter().filter(|state| state.has_hung).map(|state| (state, None));
        let walk = Trial::new(proposal.test.clone(), proposal.faults.clone());
        for (state, observed) in failed.chain(hung) {
            if !observed.as_ref().is_some_and(|observed| self.has_found(observed, state, &proposal.test)) {
                let failed = FailedState {
                    number: self.checkpoint.failed_states.last().map_or(0, |last| last.number + 1),
                    source: source.to_owned(),
                    walk: walk.clone(),
                    state: state.clone(),
                    observed,
                    is_exact: false,
                };
                self.checkpoint.failed_states.push(failed.clone());
                self.triage.failed_states.push(failed);
                self.state.gaps.add(Gap::UnconfirmedState, 1);
            }
        }
    }

    /// Lets the states wait again that an earlier search has left open. The gap of one that the checkpoint lacks stays.
    pub(in crate::search) fn resume_failed_states(&mut self) {
        let open = &mut self.checkpoint.failed_states;
        open.retain(|it| self.variants.spaces.iter().any(|space| space.usual.variant == it.walk.test.variant));
        self.triage.failed_states.clone_from(open);
        let unconfirmed = self.state.gaps.trials(&Gap::UnconfirmedState).max(open.len() as u64);
        self.state.gaps.set(Gap::UnconfirmedState, unconfirmed);
    }

    /// Returns whether a finding has this symptom, and needs no other nemesis than that of the crash, at no other step.
    fn has_found(&self, observed: &Observed, state: &TriedState, test: &RunSpec) -> bool {
        let kind = self.variants.of(&observed.variant).kind_for_crash(state.crash);
        let steps = BTreeSet::from_iter(kind.and_then(|kind| {
            let mut fault = PlannedFault::at_once(kind, &state.passing.node, 0, test);
            fault.await_call(&state.passing.counted(), 0);
            fault.struck_step()
        }));
        let nemesis = kind.map(|kind| kind.family().name);
        let findings = self.state.findings.iter().filter(|finding| !self.state.is_elsewhere(finding, observed, &steps));
        let mut cases = findings.flat_map(|finding| &finding.cases).map(|case| &case.observed);
        cases.any(|it| it.is_like(observed) && it.signature.nemeses.iter().all(|name| Some(name.as_str()) == nemesis))
    }

    /// Returns the run for a failed state, if there is one.
    pub(in crate::search) fn next_confirmation(&mut self) -> Option<(Proposal, Task)> {
        let failed = self.triage.failed_states.pop()?;
        let (Trial { test, faults, .. }, TriedState { passing, crash, .. }) = (&failed.walk, &failed.state);
        let kind = self.variants.of(&test.variant).kind_for_crash(*crash)?;
        let random = if let Crash::PartialLoss(random) = crash { *random } else { 0 };
        let mut fault = PlannedFault::at_once(kind, &passing.node, random, test);
        fault.await_call(&if failed.is_exact { passing.exact(Some(&passing.node)) } else { passing.counted() }, 0);
        // The node stays down until the checks, unless a driver has opened the store first in that state, too.
        let mut length = Duration::from_millis(passing.time / 1_000_000) + MARGIN;
        let mut duration = length;
        let has_checks = test.commands.iter().any(|commands| !commands.of(&[Eventually]).is_empty());
        if !has_checks || test.walk.as_ref().is_some_and(|walk| walk.runs_drivers) {
            length += 2 * AFTERWARDS;
            duration = MARGIN / 10;
        }
        fault.end_ns = duration.as_nanos() as u64;
        fault.id = faults.len() as u64;
        let mut trial =
            saved::trial(test, &Round { faults: faults.iter().cloned().chain([fault]).collect(), length }, 1);
        trial.test.walk = test.walk.clone().filter(|_| failed.is_exact);
        Some((trial, Task::Confirm(Box::new(failed))))
    }

    /// Notes whether the run for a failed state has shown a violation or a missed limit.
    pub(in crate::search) fn end_confirmation(&mut self, failed: FailedState, has_failed: bool) {
        if !has_failed && !failed.is_exact {
            return self.triage.failed_states.push(FailedState { is_exact: true, ..failed });
        }
        self.checkpoint.failed_states.retain(|open| open.number != failed.number);
        self.state.gaps.close(Gap::UnconfirmedState);
        self.state.failed_states.add(has_failed);
        if !has_failed {
            self.state.gaps.add(Gap::RefutedState { identity: failed.observed.map(|it| it.identity) }, 1);
        }
    }
}
