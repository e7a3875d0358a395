//! Finds the errors of a command or of one of its tests. Each of them has to be expected. The names of tests, stacks and source
//! code are left out, because they mention errors that did not happen. `tests/runners` has real examples of the formats.

mod go;
mod message;
mod python;
mod rust;

use super::junit::{Failure, TestCase};
use crate::{crash, mask::plain, pattern::matches};

/// The messages of failed checks. A later error, as in a clean-up, must not hide one.
const ASSERTIONS: [&str; 7] = [
    "AssertionError*",
    "java.lang.AssertionError*",
    "org.opentest4j.AssertionFailedError*",
    "org.junit.ComparisonFailure*",
    "assertion failed*",
    "assertion `*` failed*",
    "Error: expect(*",
];
/// Messages that quote source code, or name an error that a test has waited for in vain.
const QUOTATIONS: [&str; 5] = [
    "assertion failed: *",
    "Failed: DID NOT RAISE *",
    "AssertionError: * not raised*",
    "AssertionError*: Missing expected *",
    "* to be thrown, but nothing was thrown*",
];
/// The lines with which scripts report a failed check.
const FAILED_CHECKS: [&str; 3] = ["FAIL*", "--- FAIL*", "not ok*"];
/// The start of the message of `pytest.fail`.
const PYTEST_FAILURE: &str = "Failed: ";
/// The types and messages that runners give to any failure, in lower case.
const PLACEHOLDERS: [&str; 6] = ["", "failed", "failure", "testcodefailure", "hookfailed", "test failure*"];

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Error {
    /// The line that a verdict quotes.
    pub summary: String,
    /// The first line of the message, unless patterns must not match it.
    message: Option<String>,
    /// The rest of the message, and the messages of the causes.
    details: Vec<String>,
    is_assertion: bool,
    /// Go prints the lines of `t.Log` and of `t.Error` alike.
    may_be_log: bool,
}

impl Error {
    fn new(message: &str) -> Error {
        let message = message.trim();
        Error {
            summary: message.to_owned(),
            message: (!is_among(&QUOTATIONS, message)).then(|| message.to_owned()),
            details: Vec::new(),
            is_assertion: is_among(&ASSERTIONS, message),
            may_be_log: false,
        }
    }

    /// Returns whether the script itself has judged something to be wrong, and does not only pass an error on.
    pub fn is_failed_check(&self) -> bool {
        self.is_assertion || is_among(&FAILED_CHECKS, &self.summary) || self.summary.starts_with(PYTEST_FAILURE)
    }

    /// Returns the lines of which a pattern has to match one.
    pub fn lines(&self) -> impl Iterator<Item = &String> {
        self.message.iter().chain(&self.details)
    }
}

/// Lines of output that belong together.
struct Entry {
    form: Form,
    errors: Vec<Error>,
    /// The number of its lines, which is at least 1.
    length: usize,
}

#[derive(Clone, Copy, PartialEq)]
enum Form {
    Traceback,
    Panic,
    /// An exception of Java or JavaScript, with its stack.
    Exception,
    Text,
}

/// The judgement of a failed test, with the summary of the error that decides it.
#[derive(Debug, PartialEq)]
pub(super) enum Judgement<'a> {
    Expected,
    /// Besides expected errors, it has a line that may be an error or a log.
    Unclear(String),
    Unexpected(String, &'a Failure),
}

/// Judges a failed test. `all` are the tests of its command.
pub(super) fn judge<'a>(test: &'a TestCase, all: &[TestCase], expects: impl Fn(&Error) -> bool) -> Judgement<'a> {
    let prefix = format!("{}/", test.name);
    let has_failed_subtest = || all.iter().any(|other| other.has_failed() && other.name.starts_with(&prefix));
    let mut judgement = Judgement::Expected;
    for failure in &test.failures {
        // Go fails a test with its subtest. Each message or panic of its own would name a file.
        if is_placeholder(&failure.message) && !failure.text.contains(".go:") && has_failed_subtest() {
            continue;
        }
        let errors = of_failure(failure, &test.standard_error);
        let Some(last) = errors.last() else {
            if has_failed_subtest() {
                continue;
            }
            return Judgement::Unexpected("it failed without a message".to_owned(), failure);
        };
        for error in errors.iter().filter(|error| !expects(error)) {
            let has_other_cause = || error != last || has_failed_subtest();
            if !error.may_be_log || !has_other_cause() {
                return Judgement::Unexpected(error.summary.clone(), failure);
            }
            judgement = Judgement::Unclear(error.summary.clone());
        }
    }
    judgement
}

/// Returns the failed checks and the last error of a command without tests. It may have handled the errors before that.
pub(super) fn in_output(output: &str) -> Vec<Error> {
    let lines = lines_of(output);
    let mut entries = entries(&lines);
    let last = entries.pop().map(|entry| entry.errors).filter(|errors| !errors.is_empty());
    let mut errors = assertions(&entries, &lines);
    errors.extend(lines.iter().filter(|line| is_among(&FAILED_CHECKS, line.trim())).map(|line| Error::new(line)));
    errors.extend(last.unwrap_or_else(|| vec![Error::new("")]));
    errors
}

/// Returns whether an output has an error with this property, and after it only plain text that names no failure.
pub(super) fn ends_with_text_after(output: &str, holds: impl Fn(&Error) -> bool) -> bool {
    let entries = entries(&lines_of(output));
    let is_failure =
        |entry: &Entry| entry.form != Form::Text || entry.errors.iter().any(|it| crash::names_failure(&it.summary));
    let last = entries.iter().rfind(|entry| is_failure(entry) || entry.errors.iter().all(&holds));
    last.is_some_and(|entry| entry.errors.iter().all(&holds))
}

/// Returns the errors that a command has had besides those of its tests. A test runner ends with a summary, and with no report
/// of an exception.
pub(super) fn beside_tests(output: &str) -> Vec<Error> {
    let lines = lines_of(output);
    let mut entries = entries(&lines);
    let last = entries.pop_if(|entry| entry.form != Form::Text);
    let mut errors = assertions(&entries, &lines);
    errors.extend(last.into_iter().flat_map(|entry| entry.errors));
    errors
}

fn of_failure(failure: &Failure, standard_error: &str) -> Vec<Error> {
    let is_of_rust = failure.kind.starts_with("test failure");
    // nextest copies only the last panic from the output.
    let is_excerpt = is_of_rust && standard_error.contains(failure.text.trim());
    let lines = lines_of(if is_excerpt { standard_error } else { &failure.text });
    let entries = entries(&lines);
    let has = |form| entries.iter().any(|entry| entry.form == form);
    let of_form = |form| entries.iter().filter(move |entry| entry.form == form).flat_map(|entry| entry.errors.clone());
    let marked = python::marked_errors(&lines);
    let mut errors = if !marked.is_empty() {
        marked
    } else if go::is_output_of_test(&lines) {
        go::errors_of_test(&lines)
    } else if has(Form::Traceback) {
        of_form(Form::Traceback).collect()
    } else if has(Form::Panic) || is_of_rust {
        rust::errors_of_test(&entries)
    } else if !is_placeholder(&failure.message) || entries.is_empty() {
        of_attributes(failure, &lines)
    } else if has(Form::Exception) {
        of_form(Form::Exception).collect()
    } else {
        entries.iter().flat_map(|entry| entry.errors.clone()).collect()
    };
    errors.extend(assertions(&entries, &lines));
    if !errors.iter().any(|error| error.is_assertion) {
        errors.extend(of_attributes(failure, &lines).into_iter().filter(|error| error.is_assertion));
    }
    errors
}

/// Returns the error that the type and the message name, with the causes from the text.
fn of_attributes(Failure { kind, message, .. }: &Failure, lines: &[String]) -> Vec<Error> {
    let message = message.trim().lines().next().unwrap_or_default();
    let head = match (is_placeholder(kind) || message.contains(kind.as_str()), is_placeholder(message)) {
        (true, true) => return Vec::new(),
        (true, false) => plain(message),
        (false, true) => plain(kind),
        (false, false) => plain(&format!("{kind}: {message}")),
    };
    message::with_causes(Error::new(&head), lines)
}

fn entries(mut lines: &[String]) -> Vec<Entry> {
    let mut entries = Vec::new();
    while let Some(start) = lines.iter().position(|line| !line.is_empty() && !message::is_addition(line)) {
        lines = &lines[start..];
        let readers = [python::traceback, python::group, rust::panic, go::panic];
        let entry = readers.iter().find_map(|read| read(lines)).unwrap_or_else(|| message::read(lines));
        lines = &lines[entry.length..];
        // A panic that only passes another one on has no error.
        if !entry.errors.is_empty() {
            entries.push(entry);
        }
    }
    entries
}

fn assertions(entries: &[Entry], lines: &[String]) -> Vec<Error> {
    let marked = python::marked_errors(lines);
    entries.iter().flat_map(|entry| &entry.errors).chain(&marked).filter(|error| error.is_assertion).cloned().collect()
}

pub(super) fn lines_of(text: &str) -> Vec<String> {
    text.lines().map(|line| plain(line).trim_end().to_owned()).collect()
}

pub(super) fn is_among(patterns: &[&str], line: &str) -> bool {
    patterns.iter().any(|pattern| matches(pattern, line))
}

fn is_placeholder(attribute: &str) -> bool {
    is_among(&PLACEHOLDERS, &attribute.trim().to_lowercase())
}

fn depth(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Returns the lines at the start for which a condition holds.
fn leading(lines: &[String], holds: impl Fn(&str) -> bool) -> &[String] {
    &lines[..lines.iter().take_while(|line| holds(line)).count()]
}

#[cfg(test)]
mod tests;
