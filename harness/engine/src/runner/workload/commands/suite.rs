//! Judges the tests that a command reports, and the errors that are expected under faults.

use super::{
    State, console,
    ending::Finished,
    errors::{self, Error, Judgement},
    junit::{self, Results, TestCase},
    outcomes::{self, Outcomes},
    process::{CommandOutput, Started},
    script::Endings,
    usual::UsualTests,
};
use crate::{
    history::Outcome,
    lock, mask,
    outcome::Completion,
    runner::recovery::measure::{Answer, Failure},
    test::{CommandKind, Commands},
    verdict::{EndFacts, FailedTest, Gap, GapKind, Manner, Rule, Topic, Weight},
    words::plural,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    process::ExitStatus,
};
use whitewater_protocols::Status;

/// The number of tests that a remark names, and of lines that are kept of the text of a failure.
const NAMES_MAX: usize = 3;
const LINES_MAX: usize = 40;

const NO_SUCCESS: &str = "none of its calls succeeded";

/// The exit codes with which test runners report failed tests: most have 1, pytest and PHPUnit also 2, CTest 8, and those of Rust
/// 100 and 101. Mocha has their number.
const RUNNER_CODES: [i32; 5] = [1, 2, 8, 100, 101];

/// The results of all starts of all commands.
#[derive(Default)]
pub(super) struct Suites {
    /// Whether each test has passed at least once.
    tests: BTreeMap<String, bool>,
    /// The same for each command that has had no unexpected error.
    commands: BTreeMap<String, bool>,
    /// The first reason why the results of each command could not be judged.
    undecided: BTreeMap<String, String>,
    /// The commands that were excused, each with the tests that had failed in them.
    excused: BTreeMap<String, BTreeSet<String>>,
    /// For each command, the errors that only the error of a fault has excused, by their masked lines.
    told: BTreeMap<String, BTreeMap<String, String>>,
    /// The commands that were excused, and have left an unreadable file.
    unfinished: BTreeSet<String>,
    /// By the command, and by its node if it runs on one.
    usual: BTreeMap<(String, Option<String>), UsualTests>,
    pub endings: BTreeMap<String, Endings>,
}

impl Suites {
    pub fn gaps(&self) -> Vec<Gap> {
        let undecided = || GapKind::Undecided { checker: Commands::NAME.to_owned() };
        let mut gaps = Vec::from_iter(self.undecided.values().map(|it| Gap::new(undecided(), Weight::Unknown, it)));
        for (name, tests) in &self.excused {
            let topic = Topic::ExcusedTests { command: name.clone() };
            gaps.push(Gap::skipped(
                topic,
                &format!(": {}", some_of(&Vec::from_iter(tests.iter().map(String::as_str)))),
            ));
        }
        for (name, errors) in &self.told {
            let quoted = Vec::from_iter(errors.values().map(|error| format!("`{error}`")));
            let examples = some_of(&Vec::from_iter(quoted.iter().map(String::as_str)));
            gaps.push(Gap::skipped(Topic::ToldError { command: name.clone() }, &format!(": {examples}")));
        }
        for name in &self.unfinished {
            gaps.push(Gap::skipped(Topic::UnfinishedJunit { command: name.clone() }, ""));
        }
        let is_decisive = !self.commands.iter().any(|(name, has_passed)| *has_passed && runs_under_faults(name));
        for name in never_passed(&self.commands) {
            let sentence = format!("{name} never passed; an expected error or a skipped test is no success");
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

/// A suite may skip the tests whose server is down, but also a test that it draws at random.
fn answer_of(test: &TestCase, all: &[TestCase]) -> Answer {
    match errors::judge(test, all, |_| false) {
        _ if test.has_passed() => Answer::Success,
        Judgement::Unexpected(error, _) | Judgement::Unclear(error) => {
            Answer::Failure(Failure::Forbidden, error.into())
        }
        Judgement::Expected if test.is_skipped => Answer::Failure(Failure::Error, "it was skipped".into()),
        Judgement::Expected => Answer::Failure(Failure::Forbidden, "one of its subtests failed".into()),
    }
}

fn doubt_about_check(name: &str, check: &str) -> String {
    format!(
        "{name} failed a check that quotes the error of a fault: `{check}`; if that failure is acceptable, add it to \
         `expected`, and otherwise leave the error out of the message"
    )
}

fn runs_under_faults(name: &str) -> bool {
    CommandKind::is(name, CommandKind::DRIVERS) || CommandKind::is(name, &[CommandKind::Anytime])
}

#[derive(Default)]
struct Findings {
    unexpected: Vec<FailedTest>,
    /// The first reason why a failure may be expected or not.
    doubt: Option<String>,
}

impl Started<'_> {
    /// A driver whose calls have all failed is no success, although it has handled their errors.
    pub(super) fn judge_outcomes(&self, finished: &mut Finished, outcomes: &Outcomes, last_words: &mut Vec<String>) {
        let suites = &mut lock(&self.runner.state).suites;
        if let Some(line) = &outcomes.unreadable {
            let sentence = format!(
                "{} wrote `{line}` to ${}; a line there is `success`, `refusal` or `unknown`, and then a name",
                self.name,
                outcomes::VARIABLE
            );
            suites.undecided.entry(self.name.clone()).or_insert(sentence);
        }
        if outcomes.has_lines_of_check {
            let sentence = format!(
                "{} wrote to ${}, which a check can only read; make its calls in a driver",
                self.name,
                outcomes::VARIABLE
            );
            suites.undecided.entry(self.name.clone()).or_insert(sentence);
        }
        if finished.completion.outcome == Outcome::Ok && outcomes.lack_success() && runs_under_faults(&self.name) {
            finished.failure = Some((NO_SUCCESS.to_owned(), EndFacts::new(Manner::Exit, [])));
            finished.excuse(Rule::Expected);
            suites.commands.entry(self.name.clone()).or_default();
            *last_words = vec![NO_SUCCESS.to_owned()];
        }
    }

    /// Revises the result of a command by its tests and its errors.
    pub(super) fn judge_tests(&self, finished: &mut Finished, status: ExitStatus, output: &CommandOutput) {
        let results = junit::read(&self.junit);
        if finished.completion.outcome == Outcome::Info {
            return self.judge_unfinished_tests(finished, &results);
        }
        let has_failed = finished.completion.outcome == Outcome::Fail;
        let mut findings = self.findings(&results.tests);
        if let Some(error) = &results.error {
            findings.doubt = Some(format!("the JUnit file of {} cannot be read: {error}", self.name));
        } else if findings.doubt.is_none() {
            junit::remove(&self.junit);
        }
        if has_failed && findings.unexpected.is_empty() && self.may_have_errors() {
            let errors = self.errors_of_command(status, output, &results, &mut findings);
            if findings.unexpected.is_empty() {
                self.judge_errors(finished, errors, &output.last_words, &mut findings.doubt);
            }
        }
        finished.fail_for(findings.unexpected);
        let tests = results.tests;
        if finished.completion.outcome == Outcome::Ok && tests.iter().any(TestCase::has_failed) {
            // The script has hidden the exit code of its runner.
            finished.failure = Some(("a test failed".to_owned(), EndFacts::new(Manner::Exit, [])));
            finished.excuse(Rule::Expected);
        }
        if finished.completion.outcome == Outcome::Ok {
            findings.doubt = findings.doubt.or(self.note_ending(&output.text));
        }
        let State { suites, tries, .. } = &mut *lock(&self.runner.state);
        if let Some(doubt) = findings.doubt {
            suites.undecided.entry(self.name.clone()).or_insert(doubt);
        }
        for test in &tests {
            let has_ever_passed = suites.tests.entry(test.name.clone()).or_default();
            *has_ever_passed |= test.has_passed();
            if *has_ever_passed && !test.is_todo {
                tries.note(self, Some(&test.name), answer_of(test, &tests));
            }
        }
        if finished.completion.outcome == Outcome::Ok {
            let node = self.place.is_on_node.then(|| self.node.to_owned());
            if let Some(lack) = suites.usual.entry((self.name.clone(), node)).or_default().compare(&tests, &output.text)
            {
                tries.note(self, None, Answer::Failure(Failure::Error, lack.into()));
            }
        }
        if finished.completion.outcome != Outcome::Fail {
            let has_passed = if tests.is_empty() { !has_failed } else { tests.iter().any(TestCase::has_passed) };
            *suites.commands.entry(self.name.clone()).or_default() |= has_passed;
        }
    }

    /// Returns the errors of a failed command that belong to no test. Adds the tests that only its output has to the findings.
    fn errors_of_command(
        &self,
        status: ExitStatus,
        output: &CommandOutput,
        results: &Results,
        findings: &mut Findings,
    ) -> Vec<Error> {
        let failures = results.tests.iter().filter(|test| test.has_failed()).count();
        let is_of_runner = status.code().is_some_and(|code| RUNNER_CODES.contains(&code) || code as usize == failures);
        if results.error.is_some() || failures > 0 && is_of_runner {
            return errors::beside_tests(&output.text);
        }
        let Some(tests) = console::failed_tests(&output.text).filter(|_| failures == 0) else {
            return self.errors_of_script(&output.text, &mut findings.doubt);
        };
        *findings = self.findings(&tests);
        if tests.is_empty() || !output.is_whole {
            if !errors::lines_of(&output.text).iter().any(|line| self.is_listed(line)) {
                return errors::in_output(&output.text);
            }
            findings.doubt = Some(format!(
                "the failed tests of {} cannot be read from its output; let it write them to $WHITEWATER_JUNIT",
                self.name
            ));
        } else if !is_of_runner {
            return errors::in_output(&output.text);
        }
        errors::beside_tests(&output.text)
    }

    /// The files stay in the run's folder if they have more than the verdict shows.
    fn judge_unfinished_tests(&self, finished: &mut Finished, results: &Results) {
        let Findings { unexpected: failed, doubt } = self.findings(&results.tests);
        let suites = &mut lock(&self.runner.state).suites;
        if !failed.is_empty() && !finished.was_only_killed() {
            return suites
                .excused
                .entry(self.name.clone())
                .or_default()
                .extend(failed.into_iter().filter_map(|test| test.name));
        }
        if let Some(doubt) = doubt.filter(|_| finished.was_only_killed()) {
            suites.undecided.entry(self.name.clone()).or_insert(doubt);
        }
        finished.fail_for(failed);
        if results.error.is_some() {
            // The command may have ended while it wrote the file, so the verdict stays decided.
            suites.unfinished.insert(self.name.clone());
        } else {
            junit::remove(&self.junit);
        }
    }

    fn judge_errors(
        &self,
        finished: &mut Finished,
        errors: Vec<Error>,
        last_words: &[String],
        doubt: &mut Option<String>,
    ) {
        let Some(error) = errors.iter().find(|error| !self.expects(error)).cloned() else {
            if let Some(check) = errors.iter().find(|error| self.is_check_with_told_error(error)) {
                doubt.get_or_insert(doubt_about_check(&self.name, &check.summary));
            }
            errors.iter().for_each(|error| self.note_if_told(error));
            return finished.excuse(Rule::Expected);
        };
        // The verdict might quote the expected error otherwise.
        let has_exited = finished.failure.as_ref().is_some_and(|(_, facts)| facts.manner == Manner::Exit);
        if has_exited && last_words.iter().any(|line| self.is_listed(line)) {
            finished.fail_for(vec![FailedTest { name: None, error: error.summary, lines: last_words.to_vec() }]);
        }
    }

    fn findings(&self, tests: &[TestCase]) -> Findings {
        let mut findings = Findings::default();
        for test in tests.iter().filter(|test| test.has_failed()) {
            match errors::judge(test, tests, |error| self.expects(error)) {
                Judgement::Expected => {
                    let strict = errors::judge(test, tests, |error| {
                        self.note_if_told(error);
                        !self.is_check_with_told_error(error)
                    });
                    if let Judgement::Unexpected(check, _) | Judgement::Unclear(check) = strict {
                        findings.doubt.get_or_insert(doubt_about_check(&test.name, &check));
                    }
                }
                Judgement::Unclear(line) => {
                    findings.doubt.get_or_insert(format!(
                        "{} failed, and Go does not say whether `{line}` is an error; if it is a log, add it to `expected`",
                        test.name
                    ));
                }
                Judgement::Unexpected(error, failure) => {
                    let mut lines = errors::lines_of(&failure.text);
                    lines.retain(|line| !line.is_empty());
                    lines.truncate(LINES_MAX);
                    findings.unexpected.push(FailedTest { name: Some(test.name.clone()), error, lines });
                }
            }
        }
        findings.doubt.take_if(|_| !findings.unexpected.is_empty());
        findings
    }

    pub(super) fn expects(&self, error: &Error) -> bool {
        self.may_have_errors() && error.lines().any(|line| self.is_listed(line))
    }

    pub(super) fn is_listed(&self, line: &str) -> bool {
        self.is_listed_by_user(line) || self.told_errors().iter().any(|error| error.is_named_in(line))
    }

    fn is_listed_by_user(&self, line: &str) -> bool {
        self.runner.cluster.system().spec().expected_errors.iter().any(|pattern| pattern.occurs_in(line))
    }

    /// Returns whether an expected error is a failed check that only a fault's error excuses. The check may have demanded
    /// success, or found wrong data after that error.
    fn is_check_with_told_error(&self, expected: &Error) -> bool {
        expected.is_failed_check() && self.is_only_told(expected)
    }

    fn is_only_told(&self, expected: &Error) -> bool {
        !expected.lines().any(|line| self.is_listed_by_user(line))
    }

    /// No rule can tell whether a program's own sentence passes the error on, or reports wrong data. So the user sees it.
    fn note_if_told(&self, expected: &Error) {
        if self.is_only_told(expected) {
            let told = &mut lock(&self.runner.state).suites.told;
            let errors = told.entry(self.name.clone()).or_default();
            errors.entry(mask::masked(&expected.summary)).or_insert_with(|| expected.summary.clone());
        }
    }

    /// Returns the errors that a fault may have told this driver, or the service that it uses.
    fn told_errors(&self) -> Vec<Status> {
        let is_driver = CommandKind::is(&self.name, CommandKind::DRIVERS);
        if is_driver { self.runner.cluster.activity.told_errors.of_driver(self.pid(), self.begun) } else { Vec::new() }
    }

    /// After a fault, an expected error is no sign of wrong data. The measure of recovery judges whether it comes too late.
    fn may_have_errors(&self) -> bool {
        let is_exposed =
            runs_under_faults(&self.name) && (self.runner.has_had_faults() || self.runner.follows_checks());
        (is_exposed || self.runner.may_check_too_early(&self.name))
            && !(self.runner.cluster.system().spec().expected_errors.is_empty() && self.told_errors().is_empty())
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

    pub(super) fn excuse(&mut self, rule: Rule) {
        let Some((status, facts)) = &mut self.failure else { return };
        facts.conditions.insert(rule);
        if facts.excuse().is_some() {
            let error = Some(format!("it ended {} ({status})", rule.condition()));
            self.completion = Completion { outcome: Outcome::Info, value: serde_json::Value::Null, error, found: None };
        }
    }
}
