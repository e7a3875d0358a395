//! A state that fails in a walk only raises a suspicion: the walk has restored the disk and the notes, and nothing else. It
//! becomes a finding when a run with a real fault at that point fails, too.

use super::{
    Observed, Search, Space, State,
    point_trials::{AFTERWARDS, MARGIN, kind_for},
    saved,
    trials::Task,
};
use crate::{
    nemesis::{AtCall, FaultKind, PlannedFault, Round},
    points::{Crash, Recording, TriedState},
    series::Proposal,
    test::CommandKind::Eventually,
};
use std::{rc::Rc, time::Duration};

/// After so many suspicions that no run has confirmed, and none that one has, the checks seem to need more than the disk and the
/// notes. Each point then gets runs of its own.
const REFUTED_MAX: u32 = 3;
const UNCONFIRMED: &str = "a crash state failed its check, and there was no time to repeat that crash";

#[derive(Default)]
pub(super) struct Suspicions {
    open: Vec<Suspicion>,
    confirmed: u32,
    refuted: u32,
}

impl Suspicions {
    pub fn are_credible(&self) -> bool {
        self.refuted < REFUTED_MAX || self.confirmed > 0
    }
}

/// A state of a walk that has failed.
pub(super) struct Suspicion {
    walk: Rc<Proposal>,
    state: TriedState,
    /// `None` if a check did not end.
    observed: Option<Observed>,
    /// Whether its run saves the disk as the walk did, so that all threads take the same turns.
    is_exact: bool,
}

impl Search<'_> {
    /// Counts the states of a trial. Its violations in these become suspicions, and leave the list.
    pub(super) fn end_walk(
        &mut self,
        task: &Task,
        proposal: &Proposal,
        recording: &Recording,
        violations: &mut Vec<Observed>,
    ) {
        let state_at =
            |time: Option<u64>| recording.states.iter().rfind(|it| it.checked_at.is_some() && it.checked_at <= time);
        // A walk begins only if the run has no violation.
        let has_walked = !recording.states.is_empty();
        let of_states = if has_walked { std::mem::take(violations) } else { Vec::new() };
        if !matches!(task, Task::Walk) {
            return;
        }
        self.count_states(&proposal.test, recording);
        let last = recording.states.iter().rfind(|state| state.checked_at.is_some());
        let failed = of_states.into_iter().filter_map(|it| Some((state_at(it.time).or(last)?, Some(it))));
        let hung = recording.states.iter().filter(|state| state.has_hung).map(|state| (state, None));
        let walk = Rc::new(proposal.clone());
        for (state, observed) in failed.chain(hung) {
            if !observed.as_ref().is_some_and(|observed| self.has_found(observed, state.crash)) {
                let suspicion = Suspicion { walk: Rc::clone(&walk), state: state.clone(), observed, is_exact: false };
                self.walks.suspicions.open.push(suspicion);
                *self.state.unchecked.entry(UNCONFIRMED.to_owned()).or_default() += 1;
            }
        }
    }

    /// Returns whether a finding has this symptom, and needs no other nemesis than that of the crash.
    fn has_found(&self, observed: &Observed, crash: Crash) -> bool {
        let nemesis = self.space_of(&observed.variant).kind_for_crash(crash).map(|kind| kind.family().name);
        let mut cases = self.state.findings.iter().flat_map(|finding| &finding.cases).map(|case| &case.observed);
        cases.any(|it| it.is_like(observed) && it.signature.nemeses.iter().all(|name| Some(name.as_str()) == nemesis))
    }

    pub(super) fn space_of(&self, variant: &Option<String>) -> &Space {
        self.variants.spaces.iter().find(|space| space.usual.variant == *variant).unwrap_or(self.variants.first())
    }

    /// Returns the run for a suspicion, if there is one.
    pub(super) fn next_suspicion(&mut self) -> Option<(Proposal, Task)> {
        let suspicion = self.walks.suspicions.open.pop()?;
        let (Proposal { test, faults, .. }, TriedState { passing, crash, .. }) = (&*suspicion.walk, &suspicion.state);
        let kind = self.space_of(&test.variant).kind_for_crash(*crash)?;
        let random = if let Crash::PartialLoss(random) = crash { *random } else { 0 };
        let mut fault = PlannedFault::at_once(kind, &passing.node, random, test);
        fault.await_call(&if suspicion.is_exact { passing.exact(Some(&passing.node)) } else { passing.counted() }, 0);
        // The node stays down until the checks, unless a driver has opened the store first in the walk, too.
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
        trial.test.walk = test.walk.clone().filter(|_| suspicion.is_exact);
        Some((trial, Task::Suspicion(Box::new(suspicion))))
    }

    /// Notes whether the run for a suspicion has shown a violation or a missed limit.
    pub(super) fn end_suspicion(&mut self, suspicion: Suspicion, has_failed: bool) {
        if !has_failed && !suspicion.is_exact {
            return self.walks.suspicions.open.push(Suspicion { is_exact: true, ..suspicion });
        }
        let gaps = &mut self.state.unchecked;
        gaps.entry(UNCONFIRMED.to_owned()).and_modify(|trials| *trials -= 1);
        gaps.retain(|_, trials| *trials > 0);
        if has_failed {
            self.walks.suspicions.confirmed += 1;
            return;
        }
        self.walks.suspicions.refuted += 1;
        let failure = suspicion.observed.map_or("a check that did not end".to_owned(), |it| it.signature.kind);
        let gap = format!("a crash state had a failure that a run with the same crash did not have: {failure}");
        *gaps.entry(gap).or_default() += 1;
    }
}

impl Space {
    pub(super) fn kind_for_crash(&self, crash: Crash) -> Option<&'static FaultKind> {
        let purpose = match crash {
            Crash::Kill => AtCall::Kill,
            Crash::WholeLoss => AtCall::WholeLoss,
            Crash::PartialLoss(_) => AtCall::PartialLoss,
        };
        kind_for(&self.kinds, purpose)
    }
}

impl State {
    /// Forgets the failed states of an earlier search. Its walks begin anew, and meet them again.
    pub(super) fn forget_suspicions(&mut self) {
        self.unchecked.remove(UNCONFIRMED);
    }

    /// Returns a sentence if a failed state has had no run of its own.
    pub(super) fn open_suspicion(&self) -> Option<String> {
        self.unchecked
            .contains_key(UNCONFIRMED)
            .then(|| "a crash state may show a bug; give the search more time".to_owned())
    }
}
