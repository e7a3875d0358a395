//! Runs a command again after the faults if its last failure was excused. An excuse ends with the recovery from its fault.

use super::{CommandRunner, Place, ending::Finished, process::Started, unless};
use crate::{
    crash,
    history::{Outcome, ProcessId},
    lock,
    runner::{
        Clients,
        recovery::retry::{CONTROL_SUCCESSES, Tries},
    },
    test::{
        Ability,
        CommandKind::{self, Anytime, Parallel, Serial},
    },
    verdict::{Manner, Retry, RetryOutcome},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::atomic::Ordering::Relaxed,
    time::Instant,
};

/// The commands and the tests that have not worked since their last failure.
#[derive(Default)]
pub(super) struct Failing {
    /// The end and the error of that failure.
    failures: BTreeMap<Ability, (Instant, String)>,
    /// The commands that have failed without an excuse, or have not ended. Other rules judge them.
    not_retried: BTreeSet<String>,
}

impl Failing {
    fn is_retried(&self, ability: &Ability) -> bool {
        matches!(ability, Ability::Command { name, .. } if !self.not_retried.contains(name))
    }

    fn due(&self) -> Vec<Ability> {
        self.failures.keys().filter(|ability| self.is_retried(ability)).cloned().collect()
    }

    /// Notes the result of a command, or of one of its tests.
    pub fn note(&mut self, started: &Started<'_>, test: Option<&str>, error: Option<String>) {
        if !CommandKind::is(&started.name, &[Parallel, Serial, Anytime]) {
            return;
        }
        let node = started.place.is_on_node.then(|| started.node.to_owned());
        let ability = Ability::Command { name: started.name.clone(), test: test.map(str::to_owned), node };
        if let Some(error) = error {
            self.failures.insert(ability, (started.runner.cluster.now(), error));
        } else if self.failures.get(&ability).is_some_and(|(failed, _)| *failed <= started.begun) {
            self.failures.remove(&ability);
        }
    }
}

impl Started<'_> {
    pub(super) fn note_result(&self, finished: &Finished, last_words: &[String]) {
        let mut state = lock(&self.runner.state);
        let (status, facts) = match &finished.failure {
            Some(failure) if finished.completion.outcome != Outcome::Ok => failure,
            _ => return state.failing.note(self, None, None),
        };
        if facts.excuse().is_none() || matches!(facts.manner, Manner::Hang | Manner::Deadlock) {
            state.failing.not_retried.insert(self.name.clone());
        } else if facts.is_expected() || state.succeeded.contains(&self.name) {
            let said = crash::cause_given(last_words, &facts.exit.map(crash::status_name).unwrap_or_default());
            let error = said.lines().next().unwrap_or(status);
            state.failing.note(self, None, Some(error.to_owned()));
        }
    }
}

impl CommandRunner<'_> {
    pub(super) async fn retry(
        &self,
        clients: &Clients,
        process: &mut ProcessId,
        is_healed: bool,
    ) -> io::Result<Vec<Retry>> {
        if !self.cluster.test().abilities_to_repeat.is_empty() {
            return self.repeat_for_control(clients, process).await;
        }
        // A fault stops the commands so that the checks see the store as it has left it.
        if self.cluster.activity.are_commands_stopped.load(Relaxed) || !self.has_had_faults() {
            return Ok(Vec::new());
        }
        let due = lock(&self.state).failing.due();
        let last_round = if is_healed { Some(self.run_until_success(clients, process).await?) } else { None };
        let failing = &lock(&self.state).failing;
        let mut retries = Vec::new();
        // A test says more than its command, and the verdict names the first.
        for ability in due.into_iter().rev().filter(|ability| failing.is_retried(ability)) {
            let failure = failing.failures.get(&ability);
            let outcome = match (failure, last_round) {
                (None, _) => RetryOutcome::Worked,
                (_, None) => RetryOutcome::NotHealed,
                (Some((failed, _)), Some(begun)) if *failed < begun => RetryOutcome::NotTried,
                _ => RetryOutcome::Suspect,
            };
            retries.push(Retry {
                ability,
                outcome,
                error: failure.map(|(_, error)| error.clone()).unwrap_or_default(),
            });
        }
        Ok(retries)
    }

    /// Runs the commands about which a control run has to decide.
    async fn repeat_for_control(&self, clients: &Clients, process: &mut ProcessId) -> io::Result<Vec<Retry>> {
        let all = self.cluster.test().abilities_to_repeat.iter().filter(|it| matches!(it, Ability::Command { .. }));
        let mut working = Vec::from_iter(all.clone().cloned());
        for _ in 0..CONTROL_SUCCESSES {
            let failures = working.iter().map(|ability| (ability.clone(), (self.cluster.now(), String::new())));
            lock(&self.state).failing.failures = failures.collect();
            self.run_until_success(clients, process).await?;
            let failing = &lock(&self.state).failing;
            working.retain(|ability| failing.is_retried(ability) && !failing.failures.contains_key(ability));
        }
        let outcome =
            |ability| if working.contains(ability) { RetryOutcome::Worked } else { RetryOutcome::NotRepeatable };
        Ok(all
            .map(|ability| Retry { ability: ability.clone(), outcome: outcome(ability), error: String::new() })
            .collect())
    }

    /// Runs the failing commands in rounds, until each has worked once. Returns when the last round began.
    async fn run_until_success(&self, clients: &Clients, process: &mut ProcessId) -> io::Result<Instant> {
        let mut tries = Tries::new(self.cluster.test());
        let mut last_round = self.cluster.now();
        let mut due = lock(&self.state).failing.due();
        self.is_retrying.store(true, Relaxed);
        while !due.is_empty() && !*self.interrupt.borrow() && tries.next().await {
            last_round = self.cluster.now();
            let starts = BTreeSet::from_iter(due.iter().filter_map(|ability| match ability {
                Ability::Command { name, node, .. } => Some((name, node)),
                _ => None,
            }));
            for (name, node) in starts {
                let Some(Place { nodes, .. }) = self.places.get(name) else { continue };
                let node = node.as_ref().unwrap_or(&nodes[*process as usize % nodes.len()]);
                let Some(started) = self.start(name, node)? else { continue };
                let patience = unless(self.interrupt, self.patience(name, false));
                self.perform(clients, *process, started, Box::pin(patience)).await?;
                *process += 1;
            }
            let failing = &mut lock(&self.state).failing;
            failing.failures.retain(|ability, _| due.contains(ability));
            due = failing.due();
        }
        self.is_retrying.store(false, Relaxed);
        Ok(last_round)
    }
}
