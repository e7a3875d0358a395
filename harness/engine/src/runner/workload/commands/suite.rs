//! Judges the tests that a command reports, and the errors that are expected under faults.

use super::{
    ending::Finished,
    errors,
    junit::{self, Results, TestCase},
    process::Started,
};
use crate::{
    history::Outcome,
    lock,
    outcome::Completion,
    test::{CommandKind, Commands},
    verdict::{EndFacts, FailedTest, Gap, GapKind, Manner, Rule, Topic, Weight},
    words::plural,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    process::ExitStatus,
    time::Duration,
};

/// The number of tests that a remark names, and of lines that are kept of the text of a failure.
const NAMES_MAX: usize = 3;
const LINES_MAX: usize = 40;

/// The exit codes with which test runners report failed tests: most have 1, pytest and PHPUnit also 2, CTest 8, and those of Rust
/// 100 and 101. Mocha has their number.
const RUNNER_CODES: [i32; 5] = [1, 2, 8, 100, 101];

/// The results of all starts of all commands.
#[derive(Default)]
pub(super) struct Suites {
    /// Whether each test has passed at least once.
    tests: BTreeMap<String, bool>,
    /// The same for each command that counts as a success.
    commands: BTreeMap<String, bool>,
    unreadable: BTreeSet<String>,
    /// The commands that were excused, each with the tests that had failed in them.
    excused: BTreeMap<String, BTreeSet<String>>,
    /// The commands that were excused, and have left an unreadable file.
    unfinished: BTreeSet<String>,
}

impl Suites {
    pub fn gaps(&self) -> Vec<Gap> {
        let undecided = || GapKind::Undecided { checker: Commands::NAME.to_owned() };
        let mut gaps = Vec::from_iter(self.unreadable.iter().map(|it| Gap::new(undecided(), Weight::Unknown, it)));
        for (name, tests) in &self.excused {
            let topic = Topic::ExcusedTests { command: name.clone() };
            gaps.push(Gap::skipped(
                topic,
                &format!(": {}", some_of(&Vec::from_iter(tests.iter().map(String::as_str)))),
            ));
        }
        for name in &self.unfinished {
            gaps.push(Gap::skipped(Topic::UnfinishedJunit { command: name.clone() }, ""));
        }
        let is_decisive = !self.commands.iter().any(|(name, has_passed)| *has_passed && runs_under_faults(name));
        for name in never_passed(&self.commands) {
            let sentence = format!("{name} had only expected errors or skipped tests");
            gaps.push(Gap::remark(GapKind::Operations, sentence, is_decisive));
        }
        let tests = never_passed(&self.tests);
        if !tests.is_empty() {
            let all = plural(self.tests.len() as u64, "test", "tests");
            let sentence = format!("{} of {all} never passed: {}", tests.len(), some_of(&tests));
            gaps.push(Gap::remark(GapKind::Operations, sentence, false));
        }
        gaps
    }
}

fn some_of(names: &[&str]) -> String {
    match names.split_at_checked(NAMES_MAX) {
        Some((first, rest @ [_, ..])) => format!("{} and {} more", first.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

fn never_passed(all: &BTreeMap<String, bool>) -> Vec<&str> {
    all.iter().filter(|(_, has_passed)| !**has_passed).map(|(name, _)| name.as_str()).collect()
}

fn runs_under_faults(name: &str) -> bool {
    CommandKind::is(name, CommandKind::DRIVERS) || CommandKind::is(name, &[CommandKind::Anytime])
}

impl TestCase {
    fn has_passed(&self) -> bool {
        self.failures.is_empty() && !self.is_skipped
    }

    fn has_failed(&self) -> bool {
        !self.failures.is_empty() && !self.is_todo
    }
}

impl Started<'_> {
    /// Revises the result of a command by its tests and its errors.
    pub(super) fn judge_tests(&self, finished: &mut Finished, status: ExitStatus, output: &str, last_words: &[String]) {
        let results = junit::read(&self.junit);
        if finished.completion.outcome == Outcome::Info {
            return self.judge_unfinished_tests(finished, &results);
        }
        let Results { tests, error } = results;
        let suites = &mut lock(&self.runner.state).suites;
        if let Some(error) = error {
            suites.unreadable.insert(format!("the JUnit file of {} cannot be read: {error}", self.name));
        } else {
            junit::remove(&self.junit);
        }
        for test in &tests {
            *suites.tests.entry(test.name.clone()).or_default() |= test.has_passed();
        }
        let has_failed = finished.completion.outcome == Outcome::Fail;
        let failed_tests = self.unexpected_failures(&tests);
        if !failed_tests.is_empty() {
            return finished.fail_for(failed_tests);
        }
        if has_failed {
            let failures = tests.iter().filter(|test| test.has_failed()).count();
            let is_of_runner = |code| RUNNER_CODES.contains(&code) || code as usize == failures;
            let errors = match failures > 0 && status.code().is_some_and(is_of_runner) {
                true => errors::beside_tests(output, last_words),
                false => errors::in_output(output, last_words),
            };
            self.judge_errors(finished, errors, last_words);
        }
        if finished.completion.outcome == Outcome::Ok {
            let has_passed = if tests.is_empty() { !has_failed } else { tests.iter().any(TestCase::has_passed) };
            *suites.commands.entry(self.name.clone()).or_default() |= has_passed;
        }
    }

    /// The files stay in the run's folder if they have more than the verdict shows.
    fn judge_unfinished_tests(&self, finished: &mut Finished, results: &Results) {
        let failed = self.unexpected_failures(&results.tests);
        let suites = &mut lock(&self.runner.state).suites;
        if !failed.is_empty() && !finished.was_only_killed() {
            return suites
                .excused
                .entry(self.name.clone())
                .or_default()
                .extend(failed.into_iter().filter_map(|test| test.name));
        }
        finished.fail_for(failed);
        if results.error.is_some() {
            // The command may have ended while it wrote the file, so the verdict stays decided.
            suites.unfinished.insert(self.name.clone());
        } else {
            junit::remove(&self.junit);
        }
    }

    fn judge_errors(&self, finished: &mut Finished, errors: Vec<String>, last_words: &[String]) {
        let Some(error) = errors.into_iter().find(|error| !self.expects(error)) else { return finished.excuse() };
        // The verdict might quote the expected error otherwise.
        let has_exited = finished.failure.as_ref().is_some_and(|(_, facts)| facts.manner == Manner::Exit);
        if has_exited && last_words.iter().any(|line| self.expects(line)) {
            finished.fail_for(vec![FailedTest { name: None, error, lines: last_words.to_vec() }]);
        }
    }

    fn unexpected_failures(&self, tests: &[TestCase]) -> Vec<FailedTest> {
        tests.iter().filter(|test| test.has_failed()).filter_map(|test| self.unexpected_failure(test)).collect()
    }

    fn unexpected_failure(&self, test: &TestCase) -> Option<FailedTest> {
        test.failures.iter().find_map(|failure| {
            let error = errors::of_test(failure).into_iter().find(|error| !self.expects(error))?;
            let lines = failure.text.lines().filter(|line| !line.trim().is_empty()).take(LINES_MAX);
            Some(FailedTest { name: Some(test.name.clone()), error, lines: lines.map(crate::mask::plain).collect() })
        })
    }

    /// An error has no time. So it is expected if its command ran during a fault, or before the system had to recover from one.
    fn expects(&self, error: &str) -> bool {
        let cluster = self.runner.cluster;
        let recovery = Duration::from_millis(cluster.test().recovery_ms);
        runs_under_faults(&self.name)
            && cluster.activity.calm_before(self.begun).is_some_and(|calm| calm <= recovery)
            && cluster.system().spec().expected_errors.iter().any(|pattern| pattern.occurs_in(error))
    }
}

impl Finished {
    /// A kill cannot have caused the failures that a command had reported before. An error of its disk or a stop signal can.
    fn was_only_killed(&self) -> bool {
        let is_kill = |rule: &Rule| matches!(rule, Rule::Killed | Rule::Endless);
        self.failure.as_ref().is_some_and(|(_, facts)| facts.conditions.iter().all(is_kill))
    }

    fn fail_for(&mut self, tests: Vec<FailedTest>) {
        if tests.is_empty() {
            return;
        }
        if self.completion.outcome != Outcome::Fail {
            let words = format!("{} failed", plural(tests.len() as u64, "test", "tests"));
            self.completion.outcome = Outcome::Fail;
            self.completion.error = Some(words.clone());
            self.failure = Some((words, EndFacts::new(Manner::Exit, [])));
        }
        self.completion.value = tests.iter().map(FailedTest::sentence).collect();
        self.failure.iter_mut().for_each(|(_, facts)| facts.failed_tests.clone_from(&tests));
    }

    fn excuse(&mut self) {
        let Some((_, facts)) = &mut self.failure else { return };
        facts.conditions.insert(Rule::Expected);
        if facts.excuse().is_some() {
            self.completion =
                Completion { outcome: Outcome::Ok, value: serde_json::Value::Null, error: None, found: None };
        }
    }
}
