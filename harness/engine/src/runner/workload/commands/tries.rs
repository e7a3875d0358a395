//! Records each start of a driver and each of its tests as a try, for the measure of recovery.

use super::{CommandRunner, ending::Finished, process::Started};
use crate::{
    crash,
    history::Outcome,
    lock,
    runner::{
        Clock,
        recovery::measure::{Answer, Calm, Failure, Series, Try},
    },
    span::Span,
    test::{
        Ability,
        CommandKind::{self, Anytime, Eventually, Finally, Parallel, Serial},
    },
    verdict::{Gap, Manner, Retry, Rule, Topic, Weight},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::atomic::Ordering::Relaxed,
    time::{Duration, Instant},
};

/// The end and the answer of each try, by its beginning and its process.
type Answers = BTreeMap<(Instant, u32), (Instant, Answer)>;

#[derive(Default)]
pub(super) struct Tries {
    all: BTreeMap<Ability, Answers>,
    /// The commands that have not ended in the workload. The rule `endless` judges them.
    pub endless: BTreeSet<String>,
    /// The first error of each command that would be a violation, if the final checks could not have caused it.
    pub unexpected: BTreeMap<Ability, String>,
    /// The expected error with which one of the last checks has just failed.
    pub error_of_check: Option<String>,
    /// The last checks that have had such errors, or have been slow.
    pub unserved_checks: Vec<Retry>,
    /// The last checks that a server has passed.
    pub passed_checks: Vec<Ability>,
    /// Whether the check that runs now will not be started again, so that none of its errors is expected.
    pub is_last_start: bool,
}

impl Tries {
    /// Notes the answer of a command, or of one of its tests. It replaces an earlier one of the same start.
    pub fn note(&mut self, started: &Started<'_>, test: Option<&str>, answer: Answer) {
        if CommandKind::is(&started.name, &[Parallel, Serial, Anytime]) {
            let tries = self.all.entry(started.ability(test)).or_default();
            tries.insert((started.begun, started.pid()), (started.runner.cluster.now(), answer));
        }
    }

    /// The verdict stays open until a control run shows that the checks make these commands fail.
    pub fn gaps(&self) -> Vec<Gap> {
        let gap = |(ability, error): (&Ability, &String)| {
            let detail = format!(": {error}. That is a violation, unless these checks have caused it");
            Gap {
                weight: Weight::Unknown,
                ..Gap::skipped(Topic::FailedAfterChecks { ability: ability.clone() }, &detail)
            }
        };
        self.unexpected.iter().map(gap).collect()
    }

    fn is_open(&self, started: &Started<'_>) -> bool {
        let tries = self.all.get(&started.ability(None));
        tries
            .and_then(|tries| tries.get(&(started.begun, started.pid())))
            .is_some_and(|(_, answer)| *answer == Answer::Open)
    }

    fn forget(&mut self, started: &Started<'_>) {
        if let Some(tries) = self.all.get_mut(&started.ability(None)) {
            tries.remove(&(started.begun, started.pid()));
        }
    }

    pub fn series(&self, clock: Clock, calm: &Calm) -> Vec<Series> {
        let mut all = Vec::new();
        // A test says more than its command, and the verdict names the first.
        for (ability, tries) in self.all.iter().rev() {
            let Ability::Command { name, test, .. } = ability else { continue };
            let mut tries = Vec::from_iter(tries.iter().map(|((begun, _), (ended, answer))| Try {
                begun: clock.time(*begun),
                ended: clock.time(*ended),
                answer: answer.clone(),
            }));
            if test.is_none() {
                mark_delays(&mut tries, calm);
            }
            if !self.endless.contains(name) && !tries.is_empty() {
                // A command may draw its tests at random.
                let series = Series::new(ability.clone(), tries, calm);
                all.push(Series { is_awaited: test.is_none() || series.has_ended_with_failure(), ..series });
            }
        }
        all
    }
}

/// A command may wait for its service instead of failing.
fn mark_delays(tries: &mut [Try], calm: &Calm) {
    let early = tries.iter().filter(|attempt| attempt.ended < calm.first_fault());
    let usual = early.map(|attempt| attempt.ended - attempt.begun).max().unwrap_or_default();
    for attempt in tries.iter_mut().filter(|attempt| attempt.answer == Answer::Success) {
        let waited = attempt.ended.saturating_sub(attempt.begun.max(calm.last_heal()));
        if waited > calm.recovery + 2 * usual {
            let seconds = Span(Duration::from_secs(Duration::from_nanos(waited).as_secs()));
            attempt.answer = Answer::Failure(Failure::Delay, format!("it succeeded only after {seconds}").into());
        }
    }
}

impl Started<'_> {
    pub(super) fn ability(&self, test: Option<&str>) -> Ability {
        let node = self.place.is_on_node.then(|| self.node.to_owned());
        Ability::Command { name: self.name.clone(), test: test.map(str::to_owned), node }
    }

    pub(super) fn note_result(&self, finished: &mut Finished, last_words: &[String]) {
        let (cluster, follows_checks) = (self.runner.cluster, self.runner.follows_checks());
        if follows_checks && finished.completion.outcome == Outcome::Fail {
            finished.excuse(Rule::Retried);
        }
        let is_expected = finished.failure.as_ref().is_some_and(|(_, facts)| facts.is_expected());
        let last_words = if is_expected { &self.up_to_error(last_words) } else { last_words };
        let mut state = lock(&self.runner.state);
        let (status, facts) = match &mut finished.failure {
            Some(failure) if finished.completion.outcome != Outcome::Ok => failure,
            _ if state.tries.is_open(self) => return state.tries.note(self, None, Answer::Success),
            // It has left out tests.
            _ => return,
        };
        let is_resumed = self.runner.is_resumed.load(Relaxed);
        let is_check = CommandKind::is(&self.name, &[Finally, Eventually]);
        facts.is_late = is_expected && !is_resumed && !is_check && !cluster.may_feel_fault(self.begun);
        let has_hung = facts.excuse() == Some(Rule::Endless) || (facts.manner == Manner::Deadlock && follows_checks);
        if has_hung && is_resumed {
            state.tries.note(self, None, Answer::Failure(Failure::Stall, status.as_str().into()));
        } else if has_hung {
            state.tries.endless.insert(self.name.clone());
        } else if facts.excuse().is_some() && (is_expected || follows_checks || state.succeeded.contains(&self.name)) {
            let said = crash::cause_given(last_words, &facts.exit.map(crash::status_name).unwrap_or_default());
            let error = said.lines().next().unwrap_or(status);
            if facts.excuse() == Some(Rule::Retried) && self.runner.has_had_faults() {
                state.tries.unexpected.entry(self.ability(None)).or_insert_with(|| error.to_owned());
            }
            if is_expected && is_check {
                state.tries.error_of_check = Some(error.to_owned());
            }
            state.tries.note(self, None, Answer::Failure(Failure::Forbidden, error.into()));
        } else {
            state.tries.forget(self);
        }
    }
}

impl CommandRunner<'_> {
    /// Returns whether the commands that run now follow checks that may rely on being the last.
    pub(super) fn follows_checks(&self) -> bool {
        self.is_resumed.load(Relaxed) && self.has_last_checks()
    }

    pub(super) fn has_last_checks(&self) -> bool {
        !self.are_checks_postponed.load(Relaxed) && !self.commands.of(&[Finally, Eventually]).is_empty()
    }
}
