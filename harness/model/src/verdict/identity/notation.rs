//! All words that Whitewater itself puts into identities and signatures. Accept files match them as texts, with wildcards, so
//! this notation is a file format and must not change. It uses no sentence of a violation.

use super::{Identity, needs_place, says};
use crate::{
    checker::objects::WrongAnswer,
    crash,
    mask::{HttpError, masked},
    symptom::RECOVERY,
};
use nix::sys::signal::Signal;
use std::{collections::BTreeSet, fmt};

const DEADLOCK: &str = "deadlock";
const PLACE: &str = " in ";
pub(super) const STATEMENT: &str = "assert ";
pub(super) const SIGNAL: &str = "SIG";
const LINE_BEFORE: &str = "after ";
const ROLES: &str = " [about ";
const DIED: &str = " died of ";
const UNEXPECTED: &str = "an unexpected error: ";
const STATUS: &str = "status ";
const NO_STATUS: &str = "no status";
const CASE: &str = " [case:";
const AND: &str = " +";

/// The facts that tell the failures of one command apart. Each `message` is masked output of that command.
pub enum CommandFailure<'a> {
    Message(String),
    InFunction { message: String, frame: String, statement: Option<&'a str> },
    Signal { message: String, signal: &'a str },
    AfterLine { message: String, line: String },
    Test { name: Option<&'a str>, error: &'a str, statement: Option<&'a str> },
    Deadlock,
    Hang,
}

impl CommandFailure<'_> {
    pub fn identity(self, command: &str) -> Identity {
        let message = match self {
            Self::Message(message) => message,
            Self::InFunction { message, frame, statement } => {
                with_statement(format!("{message}{PLACE}{frame}"), statement)
            }
            Self::Signal { message, signal } => format!("{message} [{signal}]"),
            Self::AfterLine { message, line } => after_line(&message, &line),
            Self::Test { name, error, statement } => {
                let label = name.map_or(UNEXPECTED.to_owned(), |name| format!("{}: ", name.replace('*', "")));
                with_statement(label + &masked(error), statement)
            }
            Self::Deadlock => DEADLOCK.to_owned(),
            Self::Hang => "hang".to_owned(),
        };
        Identity::Command { command: command.to_owned(), message }
    }
}

fn with_statement(message: String, statement: Option<&str>) -> String {
    match statement {
        Some(source) if source.starts_with(STATEMENT) => format!("{message} [{}]", source.replace('*', "")),
        Some(source) => after_line(&message, source),
        None => message,
    }
}

/// Returns a message as `has lost # [about cache, db]`. The message alone covers that form.
pub(super) fn with_roles(message: &str, roles: &BTreeSet<&str>) -> String {
    format!("{message}{ROLES}{}]", Vec::from_iter(roles.iter().copied()).join(", "))
}

/// Returns the message without what [`with_roles`] has added, and the list of these roles.
pub(in crate::verdict) fn split_roles(message: &str) -> (&str, Option<&str>) {
    match message.strip_suffix(']').and_then(|text| text.rsplit_once(ROLES)) {
        Some((message, roles)) => (message, Some(roles)),
        None => (message, None),
    }
}

pub fn deadlock_of_node() -> Identity {
    Identity::Crash { message: DEADLOCK.to_owned(), frames: Vec::new(), status: String::new() }
}

/// Returns the message that a command would have if it had not also printed an expected error.
pub(super) fn without_label(message: &str) -> &str {
    message.strip_prefix(UNEXPECTED).unwrap_or(message)
}

/// Returns a message with the line of output that tells its cause. The message alone covers that form.
pub(crate) fn after_line(message: &str, line: &str) -> String {
    format!("{message} [{LINE_BEFORE}{}]", line.replace('*', ""))
}

/// Returns a property with the answer of HTTP that the system has given, or with the words that it has given none.
pub(crate) fn with_answer(property: &str, answer: Option<&HttpError>) -> String {
    match answer {
        Some(HttpError { status, text }) => after_line(property, format!("{STATUS}{status}: {text}").trim_end()),
        None => after_line(property, NO_STATUS),
    }
}

/// Returns a property as `Twins Agree [case: merge + partitions]`.
pub(super) fn with_constructs(property: &str, constructs: &[String]) -> String {
    format!("{property}{CASE}{}]", Vec::from_iter(constructs.iter().map(|name| format!(" {name}"))).join(AND))
}

/// Returns the two arguments of [`with_constructs`].
pub(super) fn split_case(property: &str) -> Option<(&str, BTreeSet<&str>)> {
    let (property, constructs) = property.strip_suffix(']')?.split_once(CASE)?;
    Some((property, constructs.split_terminator(AND).map(str::trim).collect()))
}

/// Returns a property with only the status of its answer, as stored entries may have it.
pub(super) fn without_text(property: &str) -> Option<String> {
    let (start, line) = split_at_line(property)?;
    let (status, _) = line.split_once(':').filter(|_| line.starts_with(STATUS))?;
    Some(after_line(start, status))
}

/// Returns the words of the system or of a script in a property.
pub(super) fn quoted_in(property: &str) -> Option<&str> {
    let (_, line) = split_at_line(property).filter(|(_, line)| *line != NO_STATUS)?;
    match line.strip_prefix(STATUS) {
        Some(answer) => Some(answer.split_once(':')?.1),
        None => Some(line),
    }
}

/// Returns the two arguments of [`after_line`].
pub(super) fn split_at_line(text: &str) -> Option<(&str, &str)> {
    text.strip_suffix(']')?.split_once(&format!(" [{LINE_BEFORE}"))
}

/// Returns the line that the history has in place of the output of a command whose child has crashed.
pub fn line_of_crashed_child(program: &str, signal: Signal) -> String {
    format!("{program}{DIED}{signal}")
}

/// Returns whether a stored message is this one without its function, without the part in brackets, or with a pointer
/// in place of its error.
pub(super) fn is_short_form(stored: &str, message: &str) -> bool {
    let has_pointer_for_error = match (split_at_line(stored), split_at_line(message)) {
        (Some((start, stored_line)), Some((_, line))) => crash::is_pointer(start) && says(stored_line, line),
        _ => false,
    };
    needs_place(stored) && message.strip_prefix(stored).is_some_and(|rest| rest.starts_with(PLACE))
        || before_brackets(message).is_some_and(|start| says(stored, start))
        || has_pointer_for_error
}

/// Returns whether the message of a command says only how a process has ended: by a signal, or by an error of its runtime
/// in an unknown function.
pub(super) fn lacks_cause(message: &str) -> bool {
    let has_signal = message.contains(&format!(" [{SIGNAL}")) || message.contains(&format!("{DIED}{SIGNAL}"));
    has_signal || (needs_place(message) && !message.contains(PLACE))
}

/// Returns the message without one or more of the lines that [`after_line`] has added.
pub(super) fn without_lines(message: &str) -> impl Iterator<Item = &str> {
    let starts = message.match_indices(" [").map(|(at, _)| message.split_at(at));
    starts.filter(|(_, rest)| rest[2..].starts_with(LINE_BEFORE) && rest.ends_with(']')).map(|(start, _)| start)
}

pub(crate) fn before_brackets(message: &str) -> Option<&str> {
    let message = message.strip_suffix(']')?;
    [STATEMENT, SIGNAL, LINE_BEFORE].iter().find_map(|start| Some(message.split_once(&format!(" [{start}"))?.0))
}

/// Formats it as the `kind` of a signature or of an accepted finding, such as `crash (KeyError: 'term' in apply)`.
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
            Identity::Property { checker, property } if checker == RECOVERY => write!(f, "no recovery ({property})"),
            Identity::Property { checker, property } => write!(f, "violation ({checker}: {property})"),
        }
    }
}
