//! Compare-and-set as a script, for servers whose `SET` cannot compare. That of Redis can since version 8.4.

use super::{Command, OperationClient, standard::word};
use crate::{
    client::{Answer, Client},
    future::BoxFuture,
    history::Invocation,
    outcome::{CallError, Completion},
};
use serde_json::json;
use std::time::Duration;
use tokio::time::Instant;

/// Like `SET` with `IFEQ` and `GET`, this script returns the old value in any case.
const COMPARE_AND_SET: &str =
    "local old = redis.call('GET', KEYS[1]) if old == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end return old";

/// Returns the script for a `cas` of a register.
pub fn compare_and_set(operation: &Invocation) -> Command {
    let (key, values) = (&operation.value[0], &operation.value[1]);
    Command::new(["EVAL", COMPARE_AND_SET, "1", &word(key), &word(&values[0]), &word(&values[1])])
}

/// A client of registers that compares with the script if the server runs it, and as its mapping says otherwise.
pub struct ScriptClient {
    client: OperationClient,
    /// Whether the server runs the script, if that is known.
    has_scripts: Option<bool>,
}

impl ScriptClient {
    pub fn new(client: OperationClient) -> ScriptClient {
        ScriptClient { client, has_scripts: None }
    }

    async fn compare_and_set(&mut self, operation: &Invocation, timeout: Duration) -> Answer {
        let deadline = Instant::now() + timeout;
        if self.has_scripts.is_none() {
            // Servers have many ways to refuse a command. After a trial that changes nothing, none must be understood.
            let trial = Invocation::new("cas", json!([operation.value[0], ["trial", "trial"]]));
            let answer = self.client.ask(&compare_and_set(&trial), timeout).await;
            self.has_scripts = match answer.result {
                Ok(_) => Some(true),
                Err(error) if error.is_unavailable() || matches!(error, CallError::Timeout) => {
                    let completion = Completion::error(operation.value.clone(), &error.before_writing());
                    return Answer { node: answer.node, completion, is_unavailable: true };
                }
                Err(_) => Some(false),
            };
        }
        let timeout = deadline.saturating_duration_since(Instant::now());
        let answer = match self.has_scripts {
            Some(true) => self.client.perform(&compare_and_set(operation), operation, timeout).await,
            _ => self.client.call(operation, timeout).await,
        };
        // The trial may have failed for another reason, or at another node.
        if answer.completion.error.is_some() && answer.completion.found.is_none() {
            self.has_scripts = None;
        }
        answer
    }
}

impl Client for ScriptClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        match operation.f.as_str() {
            "cas" => Box::pin(self.compare_and_set(operation, timeout)),
            _ => self.client.call(operation, timeout),
        }
    }
}
