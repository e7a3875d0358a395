//! Reads the reports that runtimes print when a program fails inside: panics, exceptions and failed assertions.

mod defect;
mod frame;
mod last_words;
mod marks;
mod read;

pub(crate) use defect::Defect;
pub use defect::{has_child_with_bad_access, reports_aborted_child, reports_child_with_bad_access};
pub(crate) use last_words::is_of_stack;
pub use last_words::{last_words, more_telling};
pub(crate) use marks::{body, is_log_record};
pub use marks::{mark, mark_of_lines};
pub use read::is_logged;

use crate::mask::masked;
use frame::Owner;
use nix::sys::signal::Signal;
use std::collections::BTreeSet;
use std::{os::unix::process::ExitStatusExt, process::ExitStatus};

/// The number of frames that tell two crashes apart.
const FRAMES_MAX: usize = 3;
/// An exception with more lines than this after it has not ended the process.
const LINES_AFTER_MAX: usize = 15;
/// A script may print an error of its own after that of a program.
const CAUSE_LINES: usize = 2;
/// Parts of the messages of panics that only follow another panic.
const CONSEQUENCES: [&str; 7] = [
    "PoisonError",
    "value: Any { .. }",
    "JoinError::Panic",
    "a scoped thread panicked",
    "panic in a function that cannot unwind",
    "panic in a destructor",
    "fatal runtime error: failed to initiate panic",
];
/// The levels of log lines after which a server ends, and the number of its last lines among which such a line can be.
const FATAL: [&str; 4] = ["fatal", "panic", "crit", "critical"];
const SHUTDOWN_LINES: usize = 10;
/// The labels of lines that give the cause of the error before them.
const DETAILS: [&str; 4] = ["detail:", "caused by", "cause:", "reason:"];
/// The beginnings of words with which a program says why it gives up.
const ERRORS: &str = "fatal panic crit error exception fail cannot could unable corrupt abort invalid mismatch exceeded \
    unexpected inconsistent violat damaged";
/// Words with which a check describes wrong data.
pub(crate) const COMPLAINTS: &str =
    "lost gone missing wrong bad stale twice duplicate duplicates differ differs should expected no not never";
/// Words with which a script goes on after any result.
const FURTHER_STEPS: &str = "cleaning removing deleting finished done took details";
/// The words with which a script announces its cleanup or its end, whatever its result.
const CLOSING_WORDS: &str = "clean cleaned cleaning cleanup up teardown done finished exiting";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Programs often print one and go on.
    Exception,
    /// It ends a thread or the process, with an exit code or an abort.
    Panic,
    /// It may end the process with any signal.
    Native,
}

/// The cause of a crash, as its report gives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub message: String,
    /// The innermost functions outside of the runtime and its standard library.
    pub frames: Vec<String>,
    /// The lines from which the same message and frames can be read again.
    pub lines: BTreeSet<usize>,
    /// The first line after the report.
    pub end: usize,
    kind: Kind,
    /// The line at which the message may go on.
    rest: usize,
    /// The exception that names this one as its cause.
    pub(crate) outer: Option<Message>,
}

/// A message that may have several lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Message {
    pub first_line: String,
    /// The line at which it may go on.
    pub rest: Option<usize>,
}

impl Report {
    /// Reads the report that begins at a line.
    pub fn at(lines: &[String], at: usize) -> Option<Report> {
        let read::Whole { kind, message, head, frames, end, rest, outer } = read::read(lines, at)?;
        // The first frame shows where the stack begins, even if it is the runtime's.
        let mut lines: BTreeSet<usize> =
            head.into_iter().chain(frames.first().into_iter().flat_map(|it| it.1)).collect();
        let (mut names, mut has_own) = (Vec::new(), false);
        for (frame, place) in frames {
            // Frames of packages alone would be the same for all callers.
            let is_wanted = names.len() < FRAMES_MAX || !has_own && frame.owner == Owner::System;
            if is_wanted && frame.owner != Owner::Runtime && !names.contains(&frame.name) {
                has_own |= frame.owner == Owner::System;
                names.push(frame.name);
                lines.extend(place);
            }
        }
        if ["RecursionError", "StackOverflow", "stack overflow", "call stack size"]
            .iter()
            .any(|it| message.contains(it))
        {
            // The stack may run out in any function of the recursion.
            names.sort();
        }
        Some(Report { message, frames: names, lines, end, kind, rest, outer })
    }

    /// Reads the report in the last output of a process that may have ended it.
    pub fn fatal(lines: &[String]) -> Option<Report> {
        let (mut last, mut at) = (None::<Report>, 0);
        while at < lines.len() {
            let start = at;
            let report = Report::at(lines, start);
            at = report.as_ref().map_or(at + 1, |report| report.end);
            let Some(report) = report else { continue };
            let is_consequence = last.is_some() && CONSEQUENCES.iter().any(|part| report.message.contains(part));
            let is_last = lines.len() - at <= LINES_AFTER_MAX && (at == lines.len() || !is_logged(lines, start));
            if !is_consequence && (!report.may_be_caught() || is_last) {
                last = Some(report);
            }
        }
        last
    }

    pub(crate) fn whole_message(&self) -> Message {
        Message { first_line: self.message.clone(), rest: (self.kind != Kind::Native).then_some(self.rest) }
    }

    pub fn may_be_caught(&self) -> bool {
        self.kind == Kind::Exception
    }

    /// Returns whether the report can explain an end with a status as [`status_name`] gives it.
    pub fn may_end_with(&self, status: &str) -> bool {
        self.kind == Kind::Native || !is_silent(status)
    }
}

/// Returns whether a process ends with this status without a chance to say why.
pub(crate) fn is_silent(status: &str) -> bool {
    status.starts_with("SIG") && status != "SIGABRT"
}

/// Returns the name of the signal, or else the exit code.
pub fn status_name(status: ExitStatus) -> String {
    signal_or_code(status.signal(), status.code())
}

/// As [`status_name`], from a stored text that has an `ExitStatus` as Rust formats it.
pub fn status_in(text: &str) -> String {
    let number =
        |label: &str| text.split_once(label)?.1.split(|it: char| !it.is_ascii_digit()).next()?.parse::<i32>().ok();
    signal_or_code(number("signal: "), number("exit status: "))
}

fn signal_or_code(signal: Option<i32>, code: Option<i32>) -> String {
    // A shell adds 128 to the signal that has ended its command.
    let signal = signal.or(code.map(|code| code - 128)).and_then(|number| Signal::try_from(number).ok());
    signal.map(|signal| signal.as_str().to_owned()).or(code.map(|code| code.to_string())).unwrap_or_default()
}

/// Returns the lines that are neither empty nor a part of a stack.
pub fn spoken(lines: &[String]) -> impl DoubleEndedIterator<Item = &String> {
    lines.iter().filter(|line| !line.trim().is_empty() && !is_of_stack(line))
}

/// Returns whether a line only says that a script ends, such as `Cleaning up...`.
#[doc(hidden)]
pub fn is_closing(line: &str) -> bool {
    let mut words = line.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).peekable();
    let is_usual = |word: &str| CLOSING_WORDS.split(' ').any(|usual| usual.eq_ignore_ascii_case(word));
    words.peek().is_some() && words.all(is_usual)
}

/// Returns whether a line has a word for a step that follows any result, such as `Removing /tmp/a`.
#[doc(hidden)]
pub fn may_be_closing(line: &str) -> bool {
    has_word(FURTHER_STEPS, line)
}

/// Returns whether a line has a word for an error or for wrong data.
#[doc(hidden)]
pub fn names_failure(line: &str) -> bool {
    !error_words(line).is_empty() || has_word(COMPLAINTS, line)
}

pub(crate) fn has_word(words: &str, line: &str) -> bool {
    line.split(|letter: char| !letter.is_alphabetic())
        .any(|word| words.split(' ').any(|it| it.eq_ignore_ascii_case(word)))
}

/// Returns whether a line only points to a place in the one before it.
pub(crate) fn is_pointer(line: &str) -> bool {
    line.trim_start().starts_with('^')
}

/// Returns the error and the quoted source line, if the output ends with these and a pointer, as that of `psql` may.
pub(crate) fn ends_with_pointer(lines: &[String]) -> Option<(&str, &str)> {
    let mut backwards = spoken(lines).rev();
    let (pointer, source, error) = (backwards.next()?, backwards.next()?, backwards.next()?);
    is_pointer(pointer).then_some((error, source))
}

/// Returns the words with which a process has given the cause of its end: the message of its report, and its last lines.
pub fn cause_given(lines: &[String], status: &str) -> String {
    if let Some((error, source)) = ends_with_pointer(lines) {
        return format!("{error}\n{source}");
    }
    let report = Report::fatal(lines).filter(|report| report.may_end_with(status));
    let last = spoken(lines).rev().take(if is_silent(status) { 0 } else { CAUSE_LINES }).cloned();
    Vec::from_iter(report.map(|report| report.message).into_iter().chain(last)).join("\n")
}

/// Returns the last line of a process without a report, if it names an error with which the process can have ended.
/// Go's `log.Fatal` and similar calls print any words and end with 1. Such a line counts unless a like one came before.
pub(crate) fn last_error<'a>(lines: &'a [String], status: &str) -> Option<&'a str> {
    let names_error = |line: &&String| !error_words(line).is_empty();
    let backwards = || spoken(lines).rev();
    let is_new = |last: &&String| status == "1" && backwards().skip(1).all(|line| masked(line) != masked(last));
    let (last, named) = (backwards().next(), backwards().take(2).find(names_error));
    named.or(last.filter(is_new)).map(String::as_str).filter(|_| !is_silent(status))
}

/// Returns the line that a server has marked as fatal, before the few with which it ends after any such error. A server may also
/// mark each refused client, so a line that says more about an error is preferred. A server without such a mark may end with a bare
/// `Aborting`, and its first error before that is then the cause of the others.
pub(crate) fn fatal_error(lines: &[String]) -> Option<&str> {
    let fatal = Vec::from_iter(spoken(lines).rev().take(SHUTDOWN_LINES).filter(|line| is_fatal(line)));
    let explained = fatal.iter().find(|line| error_words(line).len() > 1);
    let errors = Vec::from_iter(spoken(lines).rev().take(SHUTDOWN_LINES).filter(|line| has_error_level(line)));
    let first_error = errors.last().filter(|_| errors.len() > 1 && is_bare(errors[0]));
    explained.or(fatal.last()).or(first_error).map(|line| line.as_str())
}

fn has_error_level(line: &str) -> bool {
    line.contains("ERROR") || line.contains("[error]")
}

/// Returns whether a line says only that something has failed, after its time and its tags in brackets.
fn is_bare(line: &str) -> bool {
    let message = line.rsplit_once(']').map_or(line, |(_, message)| message);
    let words = message.split(|letter: char| !letter.is_alphabetic()).filter(|word| word.len() > 1);
    words.count() <= error_words(message).len()
}

/// Returns the line after a fatal one, if it continues that message.
pub(crate) fn detail<'a>(lines: &'a [String], fatal: &str) -> Option<&'a str> {
    let next = lines.get(lines.iter().rposition(|line| line == fatal)? + 1)?;
    DETAILS.iter().any(|label| next.to_lowercase().contains(label)).then_some(next)
}

pub(crate) fn is_fatal(line: &str) -> bool {
    error_words(line).iter().any(|word| FATAL.contains(&word.as_str()))
}

fn error_words(line: &str) -> Vec<String> {
    let is_error = |word: &&str| ERRORS.split(' ').any(|start| word.starts_with(start)) || word.ends_with("error");
    line.to_lowercase().split(|letter: char| !letter.is_alphabetic()).filter(is_error).map(str::to_owned).collect()
}

#[cfg(test)]
pub mod tests;
