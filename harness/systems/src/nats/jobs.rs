//! Queues of jobs. Each job is a message of the stream with a subject of its own, and each queue is a durable consumer.

use super::{
    client::{KEYS, STREAM, is_written, parse},
    connection::NatsConnection,
};
use crate::{history::Invocation, outcome::CallError, protocol::versioned};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The time after which a job that is not acknowledged is delivered again.
const ACK_WAIT_NS: u64 = 2_000_000_000;
const NO_CONSUMER: u64 = 10014;
/// The statuses of a request for a message if there is none.
pub(super) const NO_MESSAGES: [u16; 2] = [404, 408];

pub(super) const FUNCTIONS: [&str; 3] = ["submit", "take", "ack"];

#[derive(Default)]
pub(super) struct Queues {
    /// Those whose consumers are known to exist.
    known: BTreeSet<String>,
}

impl Queues {
    /// Returns the value of the completion.
    pub async fn perform(
        &mut self,
        connection: &mut NatsConnection,
        Invocation { f, value }: &Invocation,
    ) -> Result<Value, CallError> {
        let (queue, argument) = (value[0].as_str().unwrap_or_default(), &value[1]);
        match f.as_str() {
            "take" => return Ok(json!([queue, self.take(connection, queue).await?])),
            "ack" => {
                // The receipt is the subject for the reply to the delivery.
                connection.request(argument[1].as_str().unwrap_or_default(), "", b"+ACK").await?;
            }
            _ => {
                let job = argument.to_string();
                if !is_written(&connection.request(&(subjects(queue) + &job), "", job.as_bytes()).await?)? {
                    return Err(CallError::Unclear("a message without a condition was refused".to_owned()));
                }
            }
        }
        Ok(value.clone())
    }

    async fn take(&mut self, connection: &mut NatsConnection, queue: &str) -> Result<Value, CallError> {
        if !self.known.contains(queue) {
            ensure_consumer(connection, queue).await.map_err(CallError::before_writing)?;
            self.known.insert(queue.to_owned());
        }
        let subject = format!("$JS.API.CONSUMER.MSG.NEXT.{STREAM}.{queue}");
        let request = br#"{"batch":1,"no_wait":true}"#;
        connection.publish(&subject, "", request).await?;
        let answer = connection.receive(Some(&subjects(queue))).await?;
        match (answer.reply, answer.status) {
            (Some(receipt), _) => Ok(json!([versioned::parse(&answer.content), receipt])),
            (None, Some(status)) if NO_MESSAGES.contains(&status) => Ok(Value::Null),
            (None, Some(status)) => Err(CallError::Unavailable(format!("the consumer answered with status {status}"))),
            (None, None) => Err(CallError::Garbled(String::from_utf8_lossy(&answer.content).into_owned())),
        }
    }
}

/// Returns the beginning of the subjects of a queue's jobs.
fn subjects(queue: &str) -> String {
    format!("{KEYS}{queue}.")
}

/// Creates the consumer if it does not exist, as applications do when they start.
async fn ensure_consumer(connection: &mut NatsConnection, queue: &str) -> Result<(), CallError> {
    let subject = |request: &str| format!("$JS.API.CONSUMER.{request}.{STREAM}.{queue}");
    let (mut answer, mut text) = parse(&connection.request(&subject("INFO"), "", b"").await?)?;
    if answer["error"]["err_code"] == NO_CONSUMER {
        let config = json!({
            "durable_name": queue,
            "filter_subject": subjects(queue) + "*",
            "ack_policy": "explicit",
            "ack_wait": ACK_WAIT_NS,
        });
        let request = json!({"stream_name": STREAM, "config": config}).to_string();
        (answer, text) = parse(&connection.request(&subject("DURABLE.CREATE"), "", request.as_bytes()).await?)?;
    }
    if answer["error"].is_null() { Ok(()) } else { Err(CallError::Unavailable(text)) }
}
