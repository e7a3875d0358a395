//! Reads the failed tests from the output of a test runner that has written no JUnit file.

use super::{
    errors::{is_among, lines_of},
    junit::{Failure, TestCase},
};
use std::collections::BTreeMap;

/// A runner that prints a section for each failed test. All texts are patterns for whole lines.
struct Runner {
    summary: &'static str,
    /// Returns the name of the test whose section begins after this line.
    heading: fn(&str) -> Option<&str>,
    ends: &'static [&'static str],
    /// The type that its failures would have in JUnit.
    kind: &'static str,
}

const CARGO: Runner = Runner {
    summary: "test result: FAILED. *",
    heading: |line| line.strip_prefix("---- ")?.strip_suffix(" stdout ----"),
    ends: &["failures:"],
    kind: "test failure",
};
const UNITTEST: Runner = Runner {
    summary: "FAILED (*=*)",
    heading: |line| {
        let is_heading = is_among(&["ERROR: * (*)*", "FAIL: * (*)*", "UNEXPECTED SUCCESS: *"], line);
        let (_, name) = line.split_once(": ")?;
        (is_heading && name.split(' ').nth(1)?.starts_with('(')).then_some(name)
    },
    ends: &["Stdout:", "Stderr:", "Ran * in *s"],
    kind: "",
};
const PYTEST: Runner = Runner {
    summary: "=* short test summary info *=",
    heading: |line| {
        Some(line.strip_prefix('_')?.strip_suffix('_')?.trim_matches(['_', ' '])).filter(|it| !it.is_empty())
    },
    ends: &["--* Captured *--", "==* *=="],
    kind: "",
};
const GO_FAILURES: [&str; 2] = ["--- FAIL: * (*s)", "=== FAIL: * (*s)"];
/// The summaries of nextest, TAP, Node.js, Jest, Vitest, Mocha, JUnit, Maven and Gradle.
const OTHER_SUMMARIES: [&str; 9] = [
    "error: test run failed",
    "TAP version *",
    "ℹ fail *",
    "Test Suites: * failed, *",
    " Test Files * failed*",
    "  * passing (*)",
    "Test run finished after * ms",
    "*Tests run: *, Failures: *",
    "* tests completed, * failed*",
];

/// Returns `None` unless the output is that of a test runner, and no tests if they cannot be read from it.
pub(super) fn failed_tests(output: &str) -> Option<Vec<TestCase>> {
    let lines = lines_of(output);
    let has = |patterns: &[&str]| lines.iter().any(|line| is_among(patterns, line));
    let runners = [CARGO, UNITTEST, PYTEST].into_iter().filter(|runner| has(&[runner.summary]));
    let mut suites = Vec::from_iter(runners.map(|runner| runner.failed_tests(&lines)));
    if has(&GO_FAILURES) || output.contains("\nFAIL\t") {
        suites.push(failed_tests_of_go(&lines));
    }
    if has(&OTHER_SUMMARIES) || suites.iter().any(Vec::is_empty) {
        return Some(Vec::new());
    }
    (!suites.is_empty()).then(|| suites.into_iter().flatten().collect())
}

impl Runner {
    fn failed_tests(&self, lines: &[String]) -> Vec<TestCase> {
        let is_within = |line: &&str| (self.heading)(line).is_none() && !is_among(self.ends, line);
        let mut tests = Vec::new();
        for (at, line) in lines.iter().enumerate() {
            if let Some(name) = (self.heading)(line) {
                let section = Vec::from_iter(lines[at + 1..].iter().map(String::as_str).take_while(is_within));
                tests.push(failed(name, self.kind, &section));
            }
        }
        tests
    }
}

/// With `-v`, Go mixes the lines of all tests, and names the test whenever it changes.
fn failed_tests_of_go(lines: &[String]) -> Vec<TestCase> {
    let mut tests = Vec::new();
    for package in lines.split_inclusive(|line| is_among(&["FAIL *", "ok *"], line)) {
        let mut sections = BTreeMap::<&str, Vec<&str>>::new();
        let mut current = "the package";
        for line in package {
            let words = Vec::from_iter(line.split_whitespace());
            if let ["===", "RUN" | "CONT" | "NAME", name] | ["---" | "===", "FAIL:" | "PASS:" | "SKIP:", .., name, _] =
                words[..]
            {
                current = name;
            }
            sections.entry(current).or_default().push(line);
        }
        let last = sections.get(current).cloned().unwrap_or_default();
        let is_failure = |line: &&str| is_among(&["*--- FAIL: *", "=== FAIL: *", "panic: *", "fatal error: *"], line);
        sections.retain(|_, section| section.iter().any(is_failure));
        // The package was not built, or its process has ended early.
        if sections.is_empty() && last.last().is_some_and(|line| line.starts_with("FAIL ")) {
            sections.insert(current, last);
        }
        tests.extend(sections.iter().map(|(name, section)| failed(name, "", section)));
    }
    tests
}

fn failed(name: &str, kind: &str, lines: &[&str]) -> TestCase {
    let failure = Failure { kind: kind.to_owned(), message: String::new(), text: lines.join("\n") };
    TestCase { name: name.to_owned(), failures: vec![failure], ..TestCase::default() }
}
