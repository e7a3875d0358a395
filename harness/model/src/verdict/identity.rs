//! Tells violations apart: those of one bug have one identity in all runs, and those of two bugs have two.

mod last_line;
pub(super) mod notation;

use super::{INTEGRITY, LOGS, OWN_CHECK, Shortfall, error::error_before_advice};
use crate::{
    checker::{
        Violation, assertions, judge::is_gate, objects::WrongAnswer, property::Property, raft_messages, raft_safety,
    },
    crash::{self, Report},
    mask::{HASH_DIGITS_MIN, HttpError, masked, with_less_detail, without_statuses},
    pattern::matches,
    store::{CASE_EXTENSION, RunDir, read_text},
    symptom::RECOVERY,
    test::HEALTH,
};
pub(super) use last_line::says_less;
use notation::{
    CommandFailure, SIGNAL, STATEMENT, after_line, before_brackets, is_short_form, lacks_cause, quoted_in,
    split_at_line, split_case, split_roles, with_answer, with_constructs, with_roles, without_label, without_lines,
    without_text,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, path::PathBuf};

/// In characters, so that the name fits into the 255 bytes of a file's name.
const CASE_NAME_MAX: usize = 60;
/// Parts of the messages that runtimes make for a mistake in any function.
const OF_RUNTIMES: [&str; 21] = [
    "runtime error",
    "fatal error",
    "nil map",
    "closed channel",
    "interface conversion",
    "`None` value",
    "out of bounds",
    "out of range",
    "attempt to ",
    "assertion `left",
    "unreachable code",
    "explicit panic",
    "Expected values to",
    "falsy value",
    "TypeError",
    "KeyError",
    "NoneType",
    "ZeroDivisionError",
    "NullPointerException",
    "Sanitizer",
    "Segmentation fault",
];
/// The texts that web servers give to any failure with a status.
const OF_WEB_SERVERS: [&str; 5] =
    ["Internal Server Error", "Bad Gateway", "Service Unavailable", "Temporarily Unavailable", "Gateway Time"];
/// Python says this if a child process has failed. That process has given the cause before.
pub(super) const FAILED_CHILD: &str = "returned non-zero exit status";
/// Words with which any failure may be announced.
const USUAL_WORDS: &str = "the a test check command assertion error fail failed failure exit exited with code status";

/// The data that all violations of one bug share. Files store it, so it has no sentence of Whitewater: its texts come from
/// the system, with `#` for what changes from run to run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "symptom", rename_all = "kebab-case")]
pub enum Identity {
    /// A process has ended by itself, or has reported a panic.
    Crash {
        /// The message of the report, or else a last line that may say why the process ended.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        message: String,
        /// The first functions of the system's own code, the innermost first.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        frames: Vec<String>,
        /// The signal or the exit code, such as `SIGSEGV` or `3`, if there is no report.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        status: String,
    },
    ForbiddenLine {
        line: String,
    },
    OwnCheck {
        #[serde(default, skip_serializing_if = "String::is_empty")]
        message: String,
    },
    /// A file of `--commands` has failed.
    Command {
        command: String,
        /// Its report of a crash, or its last line, or its exit code.
        message: String,
    },
    WrongAnswer {
        class: WrongAnswer,
    },
    /// One broken rule of Raft soon breaks the others, so they are one symptom.
    BrokenRaft,
    Elections,
    Outage,
    /// A property whose violations have no class, such as that of a user's checker.
    Property {
        checker: String,
        property: String,
    },
}

impl Identity {
    /// Returns the identity of a violation that quotes no program.
    pub fn of_property(checker: &str, violation: &Violation) -> Identity {
        let property = || Identity::Property { checker: checker.to_owned(), property: violation.property.clone() };
        match checker {
            LOGS | OWN_CHECK | assertions::NAME | raft_messages::NAME => property(),
            raft_safety::NAME => Identity::BrokenRaft,
            "elections" => Identity::Elections,
            _ if checker == RECOVERY || violation.is_of(Property::Availability) => Identity::Outage,
            _ if is_gate(checker) => property(),
            _ => violation.class(checker).map_or_else(property, |class| Identity::WrongAnswer { class }),
        }
    }

    /// Returns the identity of the first of these lines of a log, or of the report that begins there.
    pub fn of_lines(lines: &[String]) -> Identity {
        Report::at(lines, 0).map_or_else(|| Identity::ForbiddenLine { line: masked(&lines[0]) }, Identity::of_report)
    }

    /// Returns the identity of a health check that keeps failing with this error.
    #[doc(hidden)]
    pub fn of_health(property: &str, error: &str) -> Identity {
        let property = with_answer(property, HttpError::find(error).as_ref());
        Identity::Property { checker: HEALTH.to_owned(), property }
    }

    /// Returns the identity of a reduced case of SQL, which still has these constructs.
    #[doc(hidden)]
    pub fn of_case(property: &str, constructs: &[String]) -> Identity {
        Identity::Property { checker: INTEGRITY.to_owned(), property: with_constructs(property, constructs) }
    }

    /// Returns the property and the constructs of a reduced case.
    #[doc(hidden)]
    pub fn case(&self) -> Option<(&str, BTreeSet<&str>)> {
        match self {
            Identity::Property { checker, property } if checker == INTEGRITY => split_case(property),
            _ => None,
        }
    }

    /// Returns the path of a file of a failed interleaving, or `None` for the identity of any other violation.
    pub fn case_file(&self, run: &RunDir, extension: &str) -> Option<PathBuf> {
        let (property, constructs) = self.case()?;
        let text =
            Vec::from_iter([property].into_iter().chain(constructs)).join(" ").to_ascii_lowercase().replace(".sql", "");
        let words = text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
        let name = String::from_iter(Vec::from_iter(words).join("-").chars().take(CASE_NAME_MAX));
        Some(run.cases().join(format!("{name}.{extension}")))
    }

    /// Returns the text with which a later test can run that interleaving again.
    pub fn stored_case(&self, run: &RunDir) -> Option<String> {
        read_text(&self.case_file(run, CASE_EXTENSION)?).ok()
    }

    pub fn of_own_check(messages: &[String]) -> Identity {
        let messages = BTreeSet::from_iter(messages.iter().map(|line| masked(line)));
        Identity::OwnCheck { message: Vec::from_iter(messages).join("; ") }
    }

    pub fn of_command(name: &str, status: &str, output: &[String]) -> Identity {
        if let Some((error, source)) = crash::ends_with_pointer(output) {
            return CommandFailure::AfterLine { message: masked(error), line: masked(source) }.identity(name);
        }
        let failure = match Identity::of_last_words(status, output, None) {
            Identity::Crash { message, .. } if message.contains(FAILED_CHILD) => {
                CommandFailure::Message(before_report(output).unwrap_or(message))
            }
            Identity::Crash { message, frames, .. } if !frames.is_empty() && needs_place(&message) => {
                let statement = failed_statement(&message, output);
                CommandFailure::InFunction { message, frame: frames[0].clone(), statement }
            }
            Identity::Crash { message, .. } if !message.is_empty() => with_line_before(message, output, status),
            _ => match crash::spoken(output).next_back() {
                // The last line before a signal seldom tells of the failure.
                Some(line) if status.starts_with(SIGNAL) => {
                    CommandFailure::Signal { message: masked(line), signal: status }
                }
                Some(line) => with_line_before(masked(line), output, status),
                None => CommandFailure::Message(status.to_owned()),
            },
        };
        failure.identity(name)
    }

    /// Returns the identity of a failed test of a suite, which has printed these lines.
    #[doc(hidden)]
    pub fn of_test(command: &str, name: Option<&str>, error: &str, lines: &[String]) -> Identity {
        CommandFailure::Test { name, error, statement: failed_statement(&masked(error), lines) }.identity(command)
    }

    /// Adds the roles of the nodes that the error of a command names. Their own names are masked.
    #[doc(hidden)]
    pub fn naming(self, roles: &BTreeSet<&str>) -> Identity {
        match self {
            Identity::Command { command, message } if !roles.is_empty() => {
                Identity::Command { command, message: with_roles(&message, roles) }
            }
            other => other,
        }
    }

    fn of_report(report: Report) -> Identity {
        // C prints the source of an assertion, whose numbers are the same in all runs.
        let is_source = report.message.starts_with("Assertion `");
        let message = if is_source { report.message.replace('*', "") } else { masked(&report.message) };
        Identity::Crash { message, frames: report.frames, status: String::new() }
    }

    /// `status` is the name of the signal, or the exit code.
    pub fn of_end(status: &str, output: &[String]) -> Identity {
        Identity::of_last_words(status, output, crash::fatal_error(output))
    }

    /// A script has no `fatal` line, because it may only have printed one of a server.
    fn of_last_words(status: &str, output: &[String], fatal: Option<&str>) -> Identity {
        if let Some(report) = Report::fatal(output).filter(|report| report.may_end_with(status)) {
            return Identity::of_report(report);
        }
        let mut message = String::new();
        if let Some(last) = crash::last_error(output, status) {
            let cause = fatal.filter(|_| !crash::is_fatal(last));
            let detail = fatal.and_then(|fatal| crash::detail(output, fatal)).filter(|detail| *detail != last);
            message = cause.into_iter().chain(detail).fold(masked(last), |it, line| after_line(&it, &masked(line)));
        }
        Identity::Crash { message, frames: Vec::new(), status: status.to_owned() }
    }

    /// Returns whether `other` may come from the same bug as this identity, in whose texts `*` stands for any text. A
    /// crash also covers one with more frames. A lost or a stale answer covers one that may be either. Two commands
    /// with the same telling message have met the same bug. A case covers one with further constructs.
    pub fn covers(&self, other: &Identity) -> bool {
        use Identity::{Crash, ForbiddenLine, OwnCheck, Property};
        if let (Some((property, needed)), Some((violated, constructs))) = (self.case(), other.case())
            && property == violated
            && needed.is_subset(&constructs)
        {
            return true;
        }
        match (self, other) {
            (Crash { message, frames, status }, Crash { message: said, frames: found, status: ended }) => {
                let has_frames =
                    (0..).zip(frames).all(|(at, it)| matches(it, found.get(at).map_or("", String::as_str)));
                let has_message = says(message, said) || without_lines(said).any(|start| says(message, start));
                has_message && has_frames && (status.is_empty() || matches(status, ended))
            }
            (ForbiddenLine { line: pattern }, ForbiddenLine { line: text })
            | (OwnCheck { message: pattern }, OwnCheck { message: text }) => says(pattern, text),
            (Identity::Command { command, message }, Identity::Command { command: failed, message: said }) => {
                let (message, roles) = split_roles(without_label(message));
                let (said, named) = split_roles(without_label(said));
                if roles.is_some_and(|roles| !matches(roles, named.unwrap_or_default())) {
                    false
                } else if matches(command, failed) {
                    says(message, said) || is_short_form(message, said)
                } else {
                    says(message, said) && is_telling(message)
                }
            }
            (Property { checker, property }, Property { checker: finder, property: violated }) => {
                // Stored entries name a request or a health check without its error.
                let may_lack_error = finder == HEALTH || (finder == RECOVERY && !other.was_outage());
                let subject = before_brackets(violated).filter(|_| may_lack_error);
                let without_text = without_text(violated);
                let mut forms = [Some(violated.as_str()), subject, without_text.as_deref()].into_iter().flatten();
                matches(checker, finder) && forms.any(|form| matches(property, form))
            }
            (
                Identity::WrongAnswer { class: WrongAnswer::Lost | WrongAnswer::Stale },
                Identity::WrongAnswer { class: WrongAnswer::Missed },
            ) => true,
            (Identity::Outage, Property { .. }) => other.was_outage(),
            // A system that does not come back is also unavailable.
            (Property { .. }, Identity::Outage) => self.is_among(&[Shortfall::NotServing, Shortfall::NotBack]),
            _ => self == other,
        }
    }

    /// Returns the identity that stored accept files have for a command that fails with expected errors for too long.
    #[doc(hidden)]
    pub fn as_failed_command(&self) -> Option<Identity> {
        let Identity::Property { checker, property } = self else { return None };
        let (command, message) = split_at_line(property).filter(|_| checker == RECOVERY)?;
        Some(CommandFailure::Message(message.to_owned()).identity(command))
    }

    /// Returns whether `other` is this bug, and says no less about it.
    pub fn is_shown_by(&self, other: &Identity) -> bool {
        self.covers(other) && other.covers(self)
    }

    /// Returns whether both are crashes with one message. The callers of the failing function may differ.
    #[doc(hidden)]
    pub fn has_same_message(&self, other: &Identity) -> bool {
        let (Identity::Crash { message, frames, .. }, Identity::Crash { message: said, frames: found, .. }) =
            (self, other)
        else {
            return false;
        };
        !message.is_empty() && message == said && (!needs_place(message) || frames.first() == found.first())
    }

    /// Returns whether it only counts the lines or the messages beyond a limit. Any bug may be among them.
    pub fn is_overflow(&self) -> bool {
        matches!(self, Identity::Property { checker, .. } if checker == LOGS || checker == OWN_CHECK)
    }

    /// Returns whether it tells one bug from all others, under any faults: it has a message or a place of the system's own.
    /// Many bugs end in the same outage, wrong answer, hang or bare signal, and only their faults tell those apart.
    #[doc(hidden)]
    pub fn names_its_bug(&self) -> bool {
        // An entry of an accept file may have only a wildcard here.
        let has_name = |text: &String| text.contains(char::is_alphabetic);
        match self {
            Identity::Crash { frames, .. } => self.has_message() || frames.iter().any(has_name),
            Identity::Command { message, .. } => {
                let (message, _) = split_roles(message);
                is_telling(message) && !lacks_cause(message)
            }
            Identity::Property { checker, property } if checker == RECOVERY || checker == HEALTH => quoted_in(property)
                .is_some_and(|text| is_telling(text) && !OF_WEB_SERVERS.iter().any(|usual| text.contains(usual))),
            Identity::Property { checker, property } => checker == assertions::NAME && has_name(property),
            _ => self.has_message(),
        }
    }

    /// Returns whether the system has named the cause itself, so that the faults before it do not matter.
    pub fn has_message(&self) -> bool {
        match self {
            Identity::Crash { message, .. } | Identity::OwnCheck { message } => !message.is_empty(),
            other => matches!(other, Identity::ForbiddenLine { .. }),
        }
    }
}

/// Returns whether a message says more than `failed` or an exit code does.
fn is_telling(message: &str) -> bool {
    own_words(message) > 1
}

/// Returns the number of words that are not usual for any failure.
pub(super) fn own_words(message: &str) -> usize {
    let words = message.split(' ').filter(|word| word.contains(char::is_alphabetic));
    let is_usual = |word: &str| {
        let word = word.trim_matches(|letter: char| !letter.is_alphabetic());
        USUAL_WORDS.split(' ').any(|usual| usual.eq_ignore_ascii_case(word))
    };
    words.filter(|word| !is_usual(word)).count()
}

/// Returns whether a message is the same for many bugs, as a bare `AssertionError` is.
fn needs_place(message: &str) -> bool {
    !is_telling(message) || OF_RUNTIMES.iter().any(|part| message.contains(part))
}

/// A script may end all its failures with one line, such as `check FAILED`, and a tool with the same advice. The error before
/// that then tells them apart.
fn with_line_before(message: String, output: &[String], status: &str) -> CommandFailure<'static> {
    let mut lines = crash::spoken(output).rev();
    let error = match (lines.next(), lines.next()) {
        (Some(last), Some(before)) if masked(last) == message && says_less(last, before) => Some(before.as_str()),
        _ => error_before_advice(output, status).map(|(error, _)| error),
    };
    match error.map(masked) {
        Some(line) if line != message => CommandFailure::AfterLine { message, line },
        _ => CommandFailure::Message(message),
    }
}

/// Returns the source of the statement with which Python has failed, if its masked message has no words, as `# != #`.
fn failed_statement<'a>(message: &str, output: &'a [String]) -> Option<&'a str> {
    if message == "AssertionError" {
        return output.iter().map(|line| line.trim()).rfind(|line| line.starts_with(STATEMENT));
    }
    let comparison = message.strip_prefix("AssertionError: ").or(message.strip_prefix(STATEMENT))?;
    if comparison.replace(STATEMENT, "").contains(char::is_alphabetic) {
        return None;
    }
    // pytest marks the statement, and a traceback has it below its last frame.
    let marked = output.iter().rev().find_map(|line| line.strip_prefix("> "));
    let below_frame = || output.windows(2).rfind(|pair| pair[0].trim_start().starts_with("File \""));
    marked.or_else(|| below_frame().and_then(|pair| pair[1].strip_prefix("    "))).map(str::trim)
}

/// Returns the last line before the first report of a crash.
fn before_report(output: &[String]) -> Option<String> {
    let report = (0..output.len()).find(|at| Report::at(output, *at).is_some())?;
    crash::spoken(&output[..report]).next_back().map(|line| masked(line))
}

/// Returns whether a stored text stands for this one. An earlier version may have masked other words.
fn says(stored: &str, text: &str) -> bool {
    matches(stored, text)
        || matches(stored, &without_statuses(text))
        || matches(stored, &with_less_detail(text))
        || !stored.contains('*')
            && [1, HASH_DIGITS_MIN].iter().any(|digits| masked(&stored.replace('#', &"0".repeat(*digits))) == text)
}

#[cfg(test)]
mod tests;
