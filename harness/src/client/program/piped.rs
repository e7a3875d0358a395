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
    outcome::{CallError, Completion},
};
use serde_json::Value;
use std::time::Duration;
use tokio::time::timeout;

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

/// Returns the number in a key such as `k7`. The workloads begin at 1, so the key of the harness's own probes can be 0.
fn number(key: &Value) -> Value {
    key.as_str().and_then(|key| key.get(1..)?.parse::<u64>().ok()).unwrap_or(0).into()
}

impl PipedClient {
    async fn perform(&self, node: &str, operation: &Invocation, limit: Duration) -> Result<Completion, CallError> {
        let (data, mut numbered) = (self.spec.data, operation.clone());
        let replace = |key: &mut Value| std::mem::replace(key, number(key));
        let names: Vec<Value> = keys(data, &mut numbered.value).into_iter().map(replace).collect();
        let (kind, mut body) = (request_type(data, &operation.f).unwrap_or(&operation.f), fields(data, &numbered));
        body["type"] = kind.into();
        let asked = self.post.request(self.spec.process, self.post.position(node).unwrap_or_default(), body);
        let answer = timeout(limit, asked).await.map_err(|_| CallError::Timeout)?;
        let (msg_id, line) =
            answer.ok_or_else(|| CallError::Unavailable("the node is down, or still starts".to_owned()))?;
        let mut done = completion(data, &numbered, Reply::parse(&line, kind, msg_id).map_err(CallError::Garbled)?)?;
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
}
