//! Converts values to the words of a command, and replies to values.

use crate::{client::Reply, number};
use serde_json::{Value, json};

/// Returns a value as a word of a command: text as it is, anything else as JSON.
pub fn word(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the value in the reply to a read, or `None` if it contains an error. The workloads write only numbers, so
/// anything else is kept as it is for the checker.
pub(super) fn element(reply: &Reply) -> Option<Value> {
    Some(match reply {
        Reply::Nil => Value::Null,
        Reply::Integer(number) => json!(number),
        Reply::Simple(text) => number::or_text(text),
        Reply::Bulk(bytes) => number::or_text(&String::from_utf8_lossy(bytes)),
        Reply::Array(items) => items.iter().map(element).collect::<Option<Value>>()?,
        Reply::Error(_) => return None,
    })
}

/// As [`element`], for a list or a set. One that does not exist has no elements.
pub(super) fn elements(reply: &Reply) -> Option<Value> {
    if *reply == Reply::Nil { Some(json!([])) } else { element(reply) }
}

/// As [`element`], for a number. One that does not exist is 0.
pub fn number(reply: &Reply) -> Option<Value> {
    if *reply == Reply::Nil { Some(json!(0)) } else { element(reply) }
}

pub(super) fn is_ok(reply: &Reply) -> bool {
    matches!(reply, Reply::Simple(text) if text == "OK")
}
