//! Exports histories as EDN, in the form that Jepsen writes, so that Knossos and Elle can check them.

use super::{HistoryError, Written, is_transaction, read_written};
use crate::access::key_text;
use crate::history::{EventType, Process};
use serde_json::Value;
use std::{fmt::Write as _, path::Path};

/// Passes each event of a history to `take`, as a line of EDN. If a key is given, only the operations on that key are
/// passed, and their values do not contain the key. The file can have any supported form. Reading ends when this
/// process uses more than `most` bytes of memory.
///
/// # Errors
/// If the history cannot be read to its end. All events before the error have been passed to `take`.
pub fn export(path: &Path, key: Option<&str>, most: u64, mut take: impl FnMut(&str)) -> Result<(), HistoryError> {
    let reading = read_written(path, most);
    // An object to which `add` is applied is a set or a counter.
    let has_sets = reading.events.iter().any(|event| event.f == "add");
    for (position, event) in (0..).zip(reading.events) {
        if let Some(line) = line(position, &event, key, has_sets) {
            take(&line);
        }
    }
    reading.error.map_or(Ok(()), Err)
}

/// Returns the event as Jepsen writes it; `None` if it is an operation on another key.
pub fn line(position: u64, event: &Written, key: Option<&str>, has_sets: bool) -> Option<String> {
    let value = match (key, event.process) {
        (None, _) | (_, Some(Process::Nemesis)) => &*event.value,
        (Some(key), _) => match event.value.as_array().map(Vec::as_slice) {
            Some([of, value]) if key_text(of) == key => value,
            _ => return None,
        },
    };
    let kind = match event.kind {
        EventType::Invoke => "invoke",
        EventType::Ok => "ok",
        EventType::Fail => "fail",
        EventType::Info => "info",
    };
    let value = match value {
        transaction if is_transaction(transaction) => operations(transaction),
        shown if has_sets && event.f == "read" => set(shown),
        other => edn(other),
    };
    let mut line = format!("{{:index {}", event.index.number().unwrap_or(position));
    let text = |text: &arcstr::ArcStr| Value::from(text.as_str()).to_string();
    let members = [
        ("time", event.time.number().map(|time| time.to_string())),
        (
            "process",
            event.process.map(|process| match process {
                Process::Client(number) => number.to_string(),
                Process::Nemesis => ":nemesis".to_owned(),
            }),
        ),
        ("type", Some(format!(":{kind}"))),
        ("f", Some(word(&event.f)).filter(|f| f != "\"\"")),
        ("value", Some(value)),
        ("error", event.error.as_ref().map(text)),
        ("found", event.found.as_deref().map(edn)),
        ("node", event.node.as_ref().map(text)),
    ];
    for (name, member) in members.into_iter().filter_map(|(name, member)| Some((name, member?))) {
        let _ = write!(line, ", :{name} {member}");
    }
    Some(line + "}")
}

/// Formats a word as a keyword, or as a string if it cannot be a keyword.
fn word(text: &str) -> String {
    let is_keyword = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_+*?!<>=.".contains(c));
    if is_keyword { format!(":{text}") } else { Value::from(text).to_string() }
}

/// Formats a value. JSON strings are also valid EDN strings.
fn edn(value: &Value) -> String {
    match value {
        Value::Null => "nil".to_owned(),
        Value::Array(parts) => format!("[{}]", joined(parts)),
        Value::Object(parts) => {
            let parts: Vec<_> =
                parts.iter().map(|(key, value)| format!("{} {}", Value::from(key.as_str()), edn(value))).collect();
            format!("{{{}}}", parts.join(", "))
        }
        other => other.to_string(),
    }
}

fn joined(parts: &[Value]) -> String {
    parts.iter().map(edn).collect::<Vec<_>>().join(" ")
}

/// Formats the result of a read as a set, with the key before it if there is one.
fn set(value: &Value) -> String {
    match value.as_array().map(Vec::as_slice) {
        Some([key, Value::Array(elements)]) => format!("[{} #{{{}}}]", edn(key), joined(elements)),
        Some([_, Value::Null]) | None => edn(value),
        Some(elements) => format!("#{{{}}}", joined(elements)),
    }
}

/// Formats the micro-operations of a transaction. Their functions must be keywords, because Elle compares them with
/// keywords.
fn operations(transaction: &Value) -> String {
    let operation = |operation: &Value| match operation.as_array().map(Vec::as_slice) {
        Some([Value::String(f), rest @ ..]) => format!("[{} {}]", word(f), joined(rest)),
        _ => edn(operation),
    };
    let operations: Vec<_> = transaction.as_array().into_iter().flatten().map(operation).collect();
    format!("[{}]", operations.join(" "))
}
