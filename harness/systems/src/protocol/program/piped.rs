//! The client of a node that reads requests from its own standard input. Its requests are those of a client program, but
//! keys are numbers, as in Maelstrom.

use super::{
    message::Reply,
    operation::{completion, fields, request_type},
};
use crate::{
    client::{Answer, Client, ClientSpec, DataType},
    future::BoxFuture,
    history::Invocation,
    net::Post,
    outcome::{CallError, Completion, UNEXPECTED},
};
use serde_json::Value;
use std::time::Duration;
use tokio::time::timeout;

const CHANGED_STEPS: &str = "whose writes differ from those of the request";

/// The client of one process. It sends all requests to its home.
pub struct PipedClient {
    pub post: Post,
    pub spec: ClientSpec,
}

/// Returns the keys in the value of an operation that Maelstrom writes as numbers.
fn keys(data: DataType, value: &mut Value) -> Vec<&mut Value> {
    let parts = value.as_array_mut().into_iter().flatten();
    match data {
        DataType::Register => parts.take(1).collect(),
        DataType::ListAppend | DataType::RwRegister => parts.filter_map(|step| step.get_mut(1)).collect(),
        _ => Vec::new(),
    }
}

/// Returns the number in a key such as `7` or `k7`. In a run with probes, the workloads begin at 1, and the probes use 0.
fn number(key: &Value) -> Value {
    key.as_str().and_then(|key| key.trim_start_matches('k').parse::<u64>().ok()).unwrap_or(0).into()
}

/// Replaces each `"5"` and `5.0` in a value by a text that no client has written. In Maelstrom, they differ from 5.
fn keep_apart(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(keep_apart),
        Value::Object(members) => members.values_mut().for_each(keep_apart),
        Value::String(text) if text.parse::<f64>().is_ok() => *value = format!("{text} as a text").into(),
        Value::Number(number) if number.is_f64() => *value = format!("{number}, which is no integer").into(),
        _ => {}
    }
}

impl PipedClient {
    /// Returns the number in the name of this client. In some workloads, a client of Maelstrom keeps its name and the count
    /// of its requests after an unknown outcome. Final reads need further names, so `txn-rw-register` is left out.
    fn name(&self) -> u64 {
        let ClientSpec { process, concurrency, data, .. } = self.spec;
        let is_reused = matches!(data, DataType::UniqueIds | DataType::Register | DataType::ListAppend);
        if is_reused && self.post.settings().as_maelstrom { process % concurrency } else { process }
    }

    /// Reads an answer, in a run as Maelstrom with the demands of its clients.
    fn reply(&self, line: &[u8], request: &str, msg_id: u64, asked: &Value) -> Result<Reply, String> {
        let mut reply = Reply::parse(line, request, msg_id)?;
        if let Reply::Done(fields) = &mut reply
            && self.post.settings().as_maelstrom
        {
            let mut body = serde_json::from_slice::<Value>(line).map_err(|error| error.to_string())?["body"].take();
            self.post.settings().objection(&body).map_or(Ok(()), Err)?;
            for name in ["value", "messages", "msgs", "txn"] {
                let Some(field) = fields.get_mut(name) else { continue };
                *field = body[name].take();
                keep_apart(field);
            }
            if let Some(id) = fields.get_mut("id") {
                // Maelstrom takes null for an id. A number beyond 64 bits is exact only in the fields.
                match body["id"].take() {
                    Value::Null => *id = "null, the value".into(),
                    raw if raw.as_f64().is_some_and(|number| number.abs() < 1e15) || raw.is_string() => {
                        *id = raw;
                        keep_apart(id);
                    }
                    _ => {}
                }
            }
            // Maelstrom judges the writes as they come back. Other ones than those that were asked for are no result.
            let mut steps = asked.as_array().into_iter().flatten().enumerate();
            if fields.get("txn").is_some_and(|txn| steps.any(|(at, step)| step[0] != "r" && txn[at] != *step)) {
                return Err(format!("{UNEXPECTED}, {CHANGED_STEPS}: {}", fields["txn"]));
            }
        }
        Ok(reply)
    }

    async fn perform(&self, node: &str, operation: &Invocation, limit: Duration) -> Result<Completion, CallError> {
        let (data, mut numbered) = (self.spec.data, operation.clone());
        let replace = |key: &mut Value| std::mem::replace(key, number(key));
        let names: Vec<Value> = keys(data, &mut numbered.value).into_iter().map(replace).collect();
        let (kind, mut body) = (request_type(data, &operation.f).unwrap_or(&operation.f), fields(data, &numbered));
        body["type"] = kind.into();
        let asked = self.post.request(self.name(), self.post.position(node).unwrap_or_default(), body);
        let answer = timeout(limit, asked).await.map_err(|_| CallError::Timeout)?;
        let (msg_id, line) =
            answer.ok_or_else(|| CallError::Unavailable("the node is down, or still starts".to_owned()))?;
        let mut done =
            completion(data, &numbered, self.reply(&line, kind, msg_id, &numbered.value).map_err(CallError::Garbled)?)?;
        keys(data, &mut done.value).into_iter().zip(names).for_each(|(key, name)| *key = name);
        Ok(done)
    }
}

impl Client for PipedClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let node = self.spec.nodes[self.spec.home()].name.clone();
            Answer::of(self.perform(&node, operation, timeout).await, operation, node)
        })
    }

    fn moves_on(&self) -> bool {
        false
    }

    fn keeps_home(&self) -> bool {
        self.post.settings().as_maelstrom
    }
}
