//! Tells violations apart: those of one bug have one identity in all runs, and those of two bugs have two.

mod answer;

use crate::{
    checker::{Violation, assertions, judge::is_gate, objects::WrongAnswer, raft_messages, raft_safety},
    crash::{self, Report},
    mask::{masked, plain},
    pattern::matches,
    shrink::RECOVERY,
    system::described::{MORE_MESSAGES, UNEXPLAINED_INVALID},
    test::Commands,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt};

/// The data that all violations of one bug share. Files store it, so it has no sentence of Whitewater: its texts come from
/// the system, with `#` for what changes from run to run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "symptom", rename_all = "kebab-case")]
#[non_exhaustive]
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
    /// Returns the identity of a violation that the checker with this name has found.
    pub fn of(checker: &str, violation: &Violation) -> Identity {
        // The first line of these explanations is Whitewater's, and the others quote the node.
        let quoted: Vec<String> = violation.explanation.iter().skip(1).map(|line| plain(line)).collect();
        let property = || Identity::Property { checker: checker.to_owned(), property: violation.property.clone() };
        match checker {
            "processes" => Identity::of_end(&violation.summary, &quoted),
            Commands::NAME => {
                let message = match Identity::of_end(&violation.summary, &quoted) {
                    Identity::Crash { message, status, .. } if message.is_empty() => {
                        quoted.last().map_or(status, |it| masked(it))
                    }
                    Identity::Crash { message, .. } => message,
                    _ => String::new(),
                };
                Identity::Command { command: violation.property.trim_start_matches("Success of ").to_owned(), message }
            }
            "logs" if quoted.is_empty() => property(),
            "logs" => Report::at(&quoted, 0)
                .map_or_else(|| Identity::ForbiddenLine { line: masked(&quoted[0]) }, Identity::of_report),
            "own-check" if violation.summary == UNEXPLAINED_INVALID => {
                // The lines before the verdict are its only message.
                let lines: BTreeSet<String> = violation.explanation.iter().map(|line| masked(line)).collect();
                Identity::OwnCheck { message: Vec::from_iter(lines).join("; ") }
            }
            "own-check" if violation.summary.contains(MORE_MESSAGES) => property(),
            "own-check" => Identity::OwnCheck { message: masked(&violation.summary) },
            assertions::NAME | raft_messages::NAME => property(),
            raft_safety::NAME => Identity::BrokenRaft,
            "elections" => Identity::Elections,
            _ if checker == RECOVERY || violation.property == "Availability" => Identity::Outage,
            _ if is_gate(checker) => property(),
            _ => answer::class(checker, violation).map_or_else(property, |class| Identity::WrongAnswer { class }),
        }
    }

    fn of_report(report: Report) -> Identity {
        // C prints the source of an assertion, whose numbers are the same in all runs.
        let is_source = report.message.starts_with("Assertion `");
        let message = if is_source { report.message.replace('*', "") } else { masked(&report.message) };
        Identity::Crash { message, frames: report.frames, status: String::new() }
    }

    fn of_end(summary: &str, output: &[String]) -> Identity {
        let status = crash::status_in(summary);
        if let Some(report) = Report::fatal(output).filter(|report| report.may_end_with(&status)) {
            return Identity::of_report(report);
        }
        let message = crash::last_error(output, &status).map(masked).unwrap_or_default();
        Identity::Crash { message, frames: Vec::new(), status }
    }

    /// Returns whether `other` may come from the same bug as this identity, in whose texts `*` stands for any text. A
    /// crash also covers one with more frames. A lost or a stale answer covers one that may be either.
    pub fn covers(&self, other: &Identity) -> bool {
        use Identity::{Crash, ForbiddenLine, OwnCheck, Property};
        match (self, other) {
            (Crash { message, frames, status }, Crash { message: said, frames: found, status: ended }) => {
                let has_frames =
                    (0..).zip(frames).all(|(at, it)| matches(it, found.get(at).map_or("", String::as_str)));
                matches(message, said) && has_frames && (status.is_empty() || matches(status, ended))
            }
            (ForbiddenLine { line: pattern }, ForbiddenLine { line: text })
            | (OwnCheck { message: pattern }, OwnCheck { message: text }) => matches(pattern, text),
            (Identity::Command { command, message }, Identity::Command { command: failed, message: said }) => {
                matches(command, failed) && matches(message, said)
            }
            (Property { checker, property }, Property { checker: finder, property: violated }) => {
                matches(checker, finder) && matches(property, violated)
            }
            (
                Identity::WrongAnswer { class: WrongAnswer::Lost | WrongAnswer::Stale },
                Identity::WrongAnswer { class: WrongAnswer::Missed },
            ) => true,
            _ => self == other,
        }
    }

    /// Returns whether it only counts the lines or the messages beyond a limit. Any bug may be among them.
    pub fn is_overflow(&self) -> bool {
        matches!(self, Identity::Property { checker, .. } if checker == "logs" || checker == "own-check")
    }

    /// Returns whether the system has named the cause itself, so that the faults before it do not matter.
    pub fn has_message(&self) -> bool {
        match self {
            Identity::Crash { message, .. } | Identity::OwnCheck { message } => !message.is_empty(),
            other => matches!(other, Identity::ForbiddenLine { .. }),
        }
    }
}

/// Formats it for people, as `crash (KeyError: 'term' in apply)` or `wrong answers (stale)`.
impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Identity::Crash { message, frames, status } => match (frames.first(), status.parse::<i32>()) {
                (Some(frame), _) => write!(f, "crash ({message} in {frame})"),
                _ if !message.is_empty() => write!(f, "crash ({message})"),
                (None, Ok(code)) => write!(f, "crash (exit status: {code})"),
                (None, Err(_)) => write!(f, "crash ({status})"),
            },
            Identity::Command { command, message } => write!(f, "failed command ({command}: {message})"),
            Identity::ForbiddenLine { line } => write!(f, "forbidden line ({line})"),
            Identity::OwnCheck { message } if message.is_empty() => f.write_str("failed own check"),
            Identity::OwnCheck { message } => write!(f, "failed own check ({message})"),
            Identity::WrongAnswer { class: WrongAnswer::Missed } => f.write_str("wrong answers (lost or stale)"),
            Identity::WrongAnswer { class } => write!(f, "wrong answers ({})", class.name()),
            Identity::BrokenRaft => f.write_str("broken rules of Raft"),
            Identity::Elections => f.write_str("too many elections"),
            Identity::Outage => f.write_str("outage"),
            Identity::Property { checker, property } => write!(f, "violation ({checker}: {property})"),
        }
    }
}

#[cfg(test)]
mod tests;
