//! A watch, as NATS's own clients make it: an *ordered consumer* has one copy and no acknowledgements, and numbers its
//! deliveries. If one is missing, the client replaces the consumer.

use super::{
    client::{KEYS, STREAM, parse},
    connection::{Answer, NatsConnection},
    jobs::NO_MESSAGES,
};
use crate::{outcome::CallError, protocol::versioned};
use serde_json::{Value, json};

/// The beginning of the names of the consumers.
pub(super) const PREFIX: &str = "watch-";
const BATCH: usize = 1000;

pub(super) struct Watch {
    consumer: String,
    /// The greatest sequence number in the stream that the watch has passed.
    position: u64,
    deliveries: u64,
}

/// Performs the operation `watch`, and returns its changes. An open watch is kept if it is at the position of the request.
pub(super) async fn changes(
    connection: &mut NatsConnection,
    open: &mut Option<Watch>,
    request: &Value,
) -> Result<Value, CallError> {
    let [after, wait_ms] = ["after", "wait_ms"].map(|name| request[name].as_u64().unwrap_or_default());
    let mut watch = match open.take().filter(|watch| watch.position == after) {
        Some(watch) => watch,
        None => Watch::open(connection, after).await?,
    };
    let subject = format!("$JS.API.CONSUMER.MSG.NEXT.{STREAM}.{}", watch.consumer);
    let pull = json!({"batch": BATCH, "expires": wait_ms.max(1) * 1_000_000}).to_string();
    connection.publish(&subject, "", pull.as_bytes()).await?;
    let mut changes = Vec::new();
    while changes.len() < BATCH {
        let answer = connection.receive(Some(KEYS)).await?;
        match answer.status {
            None => changes.push(watch.change(&answer)?),
            Some(status) if NO_MESSAGES.contains(&status) => break,
            Some(status) => return Err(CallError::Unavailable(format!("the consumer answered with status {status}"))),
        }
    }
    *open = Some(watch);
    Ok(changes.into())
}

impl Watch {
    async fn open(connection: &mut NatsConnection, after: u64) -> Result<Watch, CallError> {
        let consumer = format!("{PREFIX}{}", connection.unique_name());
        let config = json!({
            "name": consumer,
            "filter_subject": format!("{KEYS}*"),
            "deliver_policy": "by_start_sequence",
            "opt_start_seq": after + 1,
            "ack_policy": "none",
            "num_replicas": 1,
            "mem_storage": true,
        });
        let request = json!({"stream_name": STREAM, "config": config}).to_string();
        let subject = format!("$JS.API.CONSUMER.CREATE.{STREAM}.{consumer}");
        let (answer, text) = parse(&connection.request(&subject, "", request.as_bytes()).await?)?;
        match answer["error"].is_null() {
            true => Ok(Watch { consumer, position: after, deliveries: 0 }),
            false => Err(CallError::Unavailable(text)),
        }
    }

    fn change(&mut self, Answer { subject, reply, content, .. }: &Answer) -> Result<Value, CallError> {
        let reply = reply.as_deref().unwrap_or_default();
        let [position, delivery] =
            sequences(reply, &self.consumer).ok_or_else(|| CallError::Garbled(reply.to_owned()))?;
        self.deliveries += 1;
        if delivery != self.deliveries {
            return Err(CallError::Unavailable(format!("delivery {delivery} came in place of {}", self.deliveries)));
        }
        self.position = self.position.max(position);
        Ok(json!([position, subject.trim_start_matches(KEYS), versioned::parse(content)]))
    }
}

/// Returns the numbers of a message in the stream and among the deliveries. In the subject for the reply, they follow the
/// consumer and the number of attempts.
fn sequences(reply: &str, consumer: &str) -> Option<[u64; 2]> {
    let mut numbers = reply.split('.').skip_while(|word| *word != consumer).skip(2).map(|word| word.parse().ok());
    Some([numbers.next()??, numbers.next()??])
}
