//! Operations on one register, counter, set or queue.

use super::value::{element, elements, is_ok, number, word};
use crate::{
    client::{Command, DataType, Reply, data::IDS},
    history::Invocation,
    number::unquoted,
    outcome::Completion,
};
use serde_json::json;

pub(super) fn command(data: DataType, operation: &Invocation) -> Option<Command> {
    let (key, argument) = (word(&operation.value[0]), &operation.value[1]);
    Some(match (data, operation.f.as_str()) {
        (DataType::Register | DataType::Counter, "read") => Command::new(["GET", &key]),
        (DataType::Register, "write") => Command::new(["SET", &key, &word(argument)]),
        // `GET` returns the old value whether it matched or not, so a failed comparison serves as a read.
        (DataType::Register, "cas") => {
            Command::new(["SET", &key, &word(&argument[1]), "IFEQ", &word(&argument[0]), "GET"])
        }
        (DataType::Register, "delete") => Command::new(["DEL", &key]),
        (DataType::Counter, "add-and-get") => Command::new(["INCRBY", &key, &word(argument)]),
        (DataType::Set, "add") => Command::new(["SADD", &key, &word(argument)]),
        (DataType::Set, "remove") => Command::new(["SREM", &key, &word(argument)]),
        (DataType::Set, "read") => Command::new(["SMEMBERS", &key]),
        (DataType::Queue, "enqueue") => Command::new(["RPUSH", &key, &word(argument)]),
        (DataType::Queue, "dequeue") => Command::new(["LPOP", &key]),
        (DataType::UniqueIds, "generate") => Command::new(["INCR", IDS]),
        _ => return None,
    })
}

/// Returns `None` if the reply does not fit the operation.
pub(super) fn completion(data: DataType, operation: &Invocation, reply: &Reply) -> Option<Completion> {
    let value = &operation.value;
    let (key, argument) = (&value[0], &value[1]);
    let result = match (data, operation.f.as_str(), reply) {
        (DataType::Register, "read", _) | (DataType::Queue, "dequeue", _) => json!([key, element(reply)?]),
        (DataType::Register, "write", _) if is_ok(reply) => value.clone(),
        // A server that answers `OK` has not said what it found.
        (DataType::Register, "cas", _) if !is_ok(reply) => {
            let found = element(reply)?;
            if found != argument[0] {
                return Some(Completion::mismatch(value.clone(), found));
            }
            // Servers compare bytes, so it is open what one does that has found `5.0` in place of `5`.
            if matches!(reply, Reply::Bulk(bytes) if *bytes != word(&found).as_bytes()) {
                return None;
            }
            value.clone()
        }
        (DataType::Counter, "add-and-get", Reply::Integer(_) | Reply::Bulk(_)) => {
            json!([key, [argument, element(reply)?]])
        }
        (DataType::Counter, "read", _) => json!([key, number(reply)?]),
        // Every element is added once, so the reply 0 ("already present") is unexpected.
        (DataType::Set, "add", Reply::Integer(1)) => value.clone(),
        (DataType::Register, "delete", Reply::Integer(0 | 1)) | (DataType::Set, "remove", Reply::Integer(0 | 1)) => {
            value.clone()
        }
        (DataType::Set, "read", _) => json!([key, elements(reply)?]),
        // The reply to `RPUSH` is the new length of the queue.
        (DataType::Queue, "enqueue", Reply::Integer(1..)) => value.clone(),
        (DataType::UniqueIds, "generate", Reply::Integer(id)) => json!(id),
        (DataType::UniqueIds, "generate", Reply::Bulk(id)) => {
            let id = json!(id.escape_ascii().to_string());
            unquoted(&id).unwrap_or(id)
        }
        _ => return None,
    };
    Some(Completion::ok(result))
}
