//! Transactions of reads and writes. Each step is `[function, key, value]`.

use super::value::{element, elements, is_ok, word};
use crate::{
    client::{Command, DataType, Reply, data::READ},
    history::Invocation,
    outcome::Completion,
};
use serde_json::{Value, json};

pub(super) fn command(data: DataType, operation: &Invocation) -> Option<Command> {
    let step = |step: &Value| {
        let (key, value) = (word(&step[1]), word(&step[2]));
        match (data, step[0] == READ) {
            (DataType::ListAppend, true) => Command::new(["LRANGE", &key, "0", "-1"]),
            (DataType::ListAppend, false) => Command::new(["RPUSH", &key, &value]),
            (_, true) => Command::new(["GET", &key]),
            (_, false) => Command::new(["SET", &key, &value]),
        }
    };
    Some(match operation.value.as_array()?.as_slice() {
        // The system handles a plain command differently: a read of its own needs no log entry.
        [alone] => step(alone),
        steps if data == DataType::RegisterGroup => {
            Command::new(["MGET".to_owned()].into_iter().chain(steps.iter().map(|step| word(&step[1]))))
        }
        steps => Command::transaction(steps.iter().map(step)),
    })
}

/// Returns `None` if the reply does not fit the operation.
pub(super) fn completion(data: DataType, operation: &Invocation, reply: &Reply) -> Option<Completion> {
    let steps = operation.value.as_array()?.as_slice();
    let replies = match (steps, reply) {
        ([_], reply) => std::slice::from_ref(reply),
        (_, Reply::Array(replies)) if replies.len() == steps.len() => replies,
        _ => return None,
    };
    let result = |(step, reply): (&Value, &Reply)| match (data, step[0] == READ) {
        (DataType::ListAppend, true) => Some(json!([READ, step[1], elements(reply)?])),
        // The reply to `RPUSH` is the new length of the list.
        (DataType::ListAppend, false) => matches!(reply, Reply::Integer(1..)).then(|| step.clone()),
        (_, true) => Some(json!([READ, step[1], element(reply)?])),
        (_, false) => is_ok(reply).then(|| step.clone()),
    };
    steps.iter().zip(replies).map(result).collect::<Option<Value>>().map(Completion::ok)
}
