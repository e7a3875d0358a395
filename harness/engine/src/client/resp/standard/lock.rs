//! A lock is a key that its holder sets if it does not exist, and deletes afterwards. Its tokens come from a counter.
//! The holder appends its writes to a list.

use super::value::{elements, is_ok, word};
use crate::{
    client::{Command, Reply, data::HELD},
    history::Invocation,
    outcome::Completion,
};
use serde_json::{Value, json};

pub(super) fn command(operation: &Invocation) -> Option<Command> {
    let key = word(&operation.value[0]);
    let (tokens, writes) = (format!("{key}:token"), format!("{key}:writes"));
    Some(match operation.f.as_str() {
        "acquire" => Command::new(["SET", &key, HELD, "NX"]),
        "release" => Command::new(["DEL", &key]),
        "draw" => Command::new(["INCR", &tokens]),
        "append" => Command::new(["RPUSH", &writes, &word(&operation.value[1])]),
        "read" => Command::new(["LRANGE", &writes, "0", "-1"]),
        _ => return None,
    })
}

/// Returns `None` if the reply does not fit the operation.
pub(super) fn completion(operation: &Invocation, reply: &Reply) -> Option<Completion> {
    let value = &operation.value;
    let result = match (operation.f.as_str(), reply) {
        ("acquire", Reply::Nil) => return Some(Completion::mismatch(value.clone(), json!(HELD))),
        ("acquire", _) if is_ok(reply) => value.clone(),
        // The key did not exist.
        ("release", Reply::Integer(0)) => return Some(Completion::mismatch(value.clone(), Value::Null)),
        ("release", Reply::Integer(1)) => value.clone(),
        ("draw", Reply::Integer(token)) => json!([value[0], token]),
        // The reply to `RPUSH` is the new length of the list.
        ("append", Reply::Integer(1..)) => value.clone(),
        ("read", _) => json!([value[0], elements(reply)?]),
        _ => return None,
    };
    Some(Completion::ok(result))
}
