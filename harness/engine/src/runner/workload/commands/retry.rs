//! Runs a command again after the faults if its last failure was excused. An excuse ends with the recovery from its fault.

use super::{CommandRunner, ending::Finished, load::Load, process::Started};
use crate::{
    crash,
    future::join_all,
    history::{Outcome, ProcessId},
    lock,
    runner::{Clients, recovery::retry::Tries},
    test::{
        Ability,
        CommandKind::{self, Anytime, Eventually, Finally, Parallel, Serial},
    },
    verdict::{Manner, Retry, RetryOutcome, Rule},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::atomic::Ordering::Relaxed,
    time::Instant,
};

/// The name of a command, and its node if it runs on one.
type Start<'a> = (&'a str, Option<&'a str>);

fn start_of(ability: &Ability) -> Option<Start<'_>> {
    let Ability::Command { name, node, .. } = ability else { return None };
    Some((name, node.as_deref()))
}

/// The commands and the tests that have not worked since their last failure.
#[derive(Default)]
pub(super) struct Failing {
    /// The end and the error of that failure.
    failures: BTreeMap<Ability, (Instant, String)>,
    /// The start of the last success of each command.
    successes: BTreeMap<Ability, Instant>,
    /// The commands that have run, and may run again.
    pub repeatable: BTreeSet<String>,
    /// Those that have failed without an excuse.
    pub accused: BTreeSet<String>,
    /// Those that have not ended. If that was in the workload, the rule `endless` judges them.
    hung: BTreeSet<String>,
}

impl Failing {
    fn can_retry(&self, name: &str) -> bool {
        !self.accused.contains(name) && !self.hung.contains(name)
    }

    /// Notes the result of a command, or of one of its tests.
    pub fn note(&mut self, started: &Started<'_>, test: Option<&str>, error: Option<String>) {
        if !CommandKind::is(&started.name, &[Parallel, Serial, Anytime]) {
            return;
        }
        self.repeatable.insert(started.name.clone());
        let node = started.place.is_on_node.then(|| started.node.to_owned());
        let ability = Ability::Command { name: started.name.clone(), test: test.map(str::to_owned), node };
        if let Some(error) = error {
            self.failures.insert(ability, (started.runner.cluster.now(), error));
            return;
        }
        if self.failures.get(&ability).is_some_and(|(failed, _)| *failed <= started.begun) {
            self.failures.remove(&ability);
        }
        if test.is_none() {
            let last = self.successes.entry(ability).or_insert(started.begun);
            *last = started.begun.max(*last);
        }
    }
}

impl Started<'_> {
    pub(super) fn note_result(&self, finished: &mut Finished, last_words: &[String]) {
        let follows_checks = self.runner.follows_checks();
        if follows_checks && finished.completion.outcome == Outcome::Fail {
            finished.excuse(Rule::Retried);
        }
        let mut state = lock(&self.runner.state);
        let (status, facts) = match &finished.failure {
            Some(failure) if finished.completion.outcome != Outcome::Ok => failure,
            _ => return state.failing.note(self, None, None),
        };
        if facts.excuse().is_none() {
            state.failing.accused.insert(self.name.clone());
        } else if matches!(facts.manner, Manner::Hang | Manner::Deadlock) {
            state.failing.hung.insert(self.name.clone());
            state.failing.note(self, None, Some(status.clone()));
        } else if facts.is_expected() || follows_checks || state.succeeded.contains(&self.name) {
            let said = crash::cause_given(last_words, &facts.exit.map(crash::status_name).unwrap_or_default());
            let error = said.lines().next().unwrap_or(status);
            state.failing.note(self, None, Some(error.to_owned()));
        }
    }
}

impl CommandRunner<'_> {
    pub(super) async fn retry_commands(
        &self,
        clients: &Clients,
        process: &mut ProcessId,
        is_healed: bool,
    ) -> io::Result<Vec<Retry>> {
        let to_repeat = &self.cluster.test().abilities_to_repeat;
        if self.cluster.activity.are_commands_stopped.load(Relaxed) && to_repeat.is_empty() {
            return Ok(self.withheld_retries());
        }
        if is_healed {
            self.doubt_early_successes();
        }
        let mut retries = if to_repeat.is_empty() {
            self.due()
        } else {
            to_repeat.iter().cloned().map(|it| untried(it, "")).collect()
        };
        retries.retain(|retry| start_of(&retry.ability).is_some());
        if !is_healed {
            return Ok(retries.into_iter().map(|retry| Retry { outcome: RetryOutcome::NotHealed, ..retry }).collect());
        }
        let load = &Load::new(self, clients, *process);
        let starts = BTreeSet::from_iter(retries.iter().filter_map(|retry| start_of(&retry.ability)));
        let all = join_all(starts.into_iter().map(|start| {
            let mut own = retries.clone();
            own.retain(|retry| start_of(&retry.ability) == Some(start));
            async move {
                match to_repeat.is_empty() {
                    true => self.run_until_success(load, start, &mut own).await?,
                    false => self.repeat_for_control(load, start, &mut own).await?,
                }
                Ok(own)
            }
        }));
        let retried = load.beside(all, process).await?;
        Ok(retried.into_iter().collect::<io::Result<Vec<_>>>()?.concat())
    }

    /// Returns whether the commands that run now follow checks that may rely on being the last.
    pub(super) fn follows_checks(&self) -> bool {
        self.is_retrying.load(Relaxed) && !self.commands.of(&[Finally, Eventually]).is_empty()
    }

    pub(super) fn withheld_retries(&self) -> Vec<Retry> {
        self.due().into_iter().map(|retry| Retry { outcome: RetryOutcome::Withheld, ..retry }).collect()
    }

    /// A command that began before the last fault may have done all its work before it.
    fn doubt_early_successes(&self) {
        let Failing { successes, failures, .. } = &mut lock(&self.state).failing;
        for (ability, begun) in successes.iter().filter(|(_, begun)| self.cluster.activity.has_fault_after(**begun)) {
            failures.entry(ability.clone()).or_insert((*begun, "it has not run since the last fault".to_owned()));
        }
    }

    fn due(&self) -> Vec<Retry> {
        if !self.has_had_faults() {
            return Vec::new();
        }
        let failing = &lock(&self.state).failing;
        let due =
            failing.failures.iter().filter(|(it, _)| start_of(it).is_some_and(|(name, _)| failing.can_retry(name)));
        // A test says more than its command, and the verdict names the first.
        due.rev().map(|(ability, (_, error))| untried(ability.clone(), error)).collect()
    }

    async fn repeat_for_control(&self, load: &Load<'_>, start: Start<'_>, retries: &mut Vec<Retry>) -> io::Result<()> {
        let mut working = std::mem::take(retries);
        let mut tries = Tries::new(self.cluster.test());
        while !working.is_empty() && tries.next().await {
            for retry in &mut working {
                retry.outcome = RetryOutcome::NotTried;
                lock(&self.state).failing.failures.insert(retry.ability.clone(), (self.cluster.now(), String::new()));
            }
            self.run_until_success(load, start, &mut working).await?;
            retries.extend(working.extract_if(.., |retry| retry.outcome != RetryOutcome::Worked));
        }
        retries.extend(working);
        Ok(())
    }

    /// Runs a command until it and each of these tests have worked once.
    async fn run_until_success(
        &self,
        load: &Load<'_>,
        (name, node): Start<'_>,
        retries: &mut [Retry],
    ) -> io::Result<()> {
        let is_open = |retry: &Retry| retry.outcome != RetryOutcome::Worked;
        let can_run = || lock(&self.state).failing.can_retry(name) && !*self.interrupt.borrow();
        let mut tries = Tries::new(self.cluster.test());
        let begun = self.cluster.now();
        while retries.iter().any(is_open) && can_run() && tries.next().await {
            load.run(name, node, Box::pin(self.timeout())).await?;
            let failing = &lock(&self.state).failing;
            for retry in retries.iter_mut().filter(|retry| is_open(retry)) {
                match failing.failures.get(&retry.ability) {
                    None => retry.outcome = RetryOutcome::Worked,
                    Some((failed, error)) if *failed > begun => {
                        retry.outcome = RetryOutcome::Suspect;
                        retry.error.clone_from(error);
                    }
                    Some(_) => {}
                }
            }
        }
        Ok(())
    }
}

fn untried(ability: Ability, error: &str) -> Retry {
    Retry { ability, outcome: RetryOutcome::NotTried, error: error.to_owned() }
}
