//! Operations on a stream that keeps the last messages of each subject. As in NATS's buckets, an empty message deletes a key.

use super::{
    connection::NatsConnection,
    jobs::{self, Queues},
    watch::{self, Watch},
};
use crate::{
    client::{ClientSpec, Connection, DataType, ReadConsistency, resp::RespMapping},
    history::Invocation,
    outcome::{CallError, Completion},
    protocol::versioned::{self, Found, Versioned, VersionedStore, until},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};
use std::{collections::BTreeMap, io, net::SocketAddr, sync::Arc};
use tokio::time::{Instant, timeout_at};

pub(super) const STREAM: &str = "KV";
/// The beginning of the subjects of keys.
pub(super) const KEYS: &str = "kv.";
/// The subject of messages without content. Such a message only makes the leader prove that it has a majority.
const SYNC: &str = "sync";
/// The greatest number of copies of a stream.
pub(super) const REPLICAS_MAX: usize = 5;
/// The number of messages that a key keeps. Watchers need all changes, and their workload makes no more to one key.
const HISTORY: usize = 3;

/// The header with the condition of a message.
const EXPECTED: &str = "Nats-Expected-Last-Subject-Sequence";
/// The first version in which the condition of a message can concern another subject than its own.
const CONFIRMING_VERSION: &[u32] = &[2, 11];

const NO_MESSAGE: u64 = 10037;
const NO_STREAM: u64 = 10059;
/// The leader cannot decide a condition, because it is still writing another message with the same subject.
const STILL_WRITING: u64 = 10164;
/// The errors of a write whose condition does not hold.
const WRONG_LAST_SEQUENCE: [u64; 2] = [10071, STILL_WRITING];

/// A connection to a server that stores keys in the stream.
pub(super) struct StreamConnection {
    connection: NatsConnection,
    node: usize,
    /// The number of servers.
    servers: usize,
    data: DataType,
    /// Whether reads may be old.
    is_stale: bool,
    queues: Queues,
    watch: Option<Watch>,
}

impl Connection for StreamConnection {
    async fn open(spec: &ClientSpec, _: &Arc<dyn RespMapping>, home: usize) -> Result<StreamConnection, CallError> {
        let connection = NatsConnection::open(spec.nodes[home].address).await.map_err(CallError::NotConnected)?;
        let is_stale = spec.reads == ReadConsistency::Stale;
        Ok(StreamConnection {
            connection,
            node: home,
            servers: spec.nodes.len(),
            data: spec.data,
            is_stale,
            queues: Queues::default(),
            watch: None,
        })
    }

    fn node(&self) -> usize {
        self.node
    }

    fn is_usable(&self) -> bool {
        self.connection.is_usable()
    }

    async fn perform(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        let data = self.data;
        let performed = match operation.f.as_str() {
            "watch" => {
                let changes = watch::changes(&mut self.connection, &mut self.watch, &operation.value);
                until(deadline, changes).await.map(Completion::ok).map_err(CallError::before_writing)
            }
            "delete" => until(deadline, self.delete(&operation.value)).await,
            f if jobs::FUNCTIONS.contains(&f) => {
                until(deadline, self.queues.perform(&mut self.connection, operation)).await.map(Completion::ok)
            }
            _ => versioned::perform(self, data, operation, deadline).await,
        };
        if performed.as_ref().is_err_and(CallError::is_unavailable) {
            // The operation has failed, whatever becomes of the stream.
            let _ = timeout_at(deadline, self.create_lost_stream()).await;
        }
        performed
    }
}

impl StreamConnection {
    /// Returns whether a majority confirms each value that was read. A message before the read is weaker: a leader that
    /// was replaced may answer the read sooner than the one that has acknowledged the message.
    fn confirms_reads(&self) -> bool {
        !self.is_stale && self.servers > 1 && self.connection.version.as_slice() >= CONFIRMING_VERSION
    }

    /// Creates the stream again if the servers have lost it, as applications do when they start. Its messages are lost.
    async fn create_lost_stream(&mut self) -> Result<(), CallError> {
        let answer = self.connection.request(&format!("$JS.API.STREAM.INFO.{STREAM}"), "", b"").await?;
        let (answer, _) = parse(&answer)?;
        match answer["error"]["err_code"] == NO_STREAM {
            true => create_stream(&mut self.connection, self.servers).await.map(drop),
            false => Ok(()),
        }
    }

    /// Writes a message. If `last` is given, it must still be the number of the last message with this subject. Returns
    /// whether the message was written.
    async fn publish(&mut self, subject: &str, content: &[u8], last: Option<u64>) -> Result<bool, CallError> {
        let condition = last.map(|last| format!("{EXPECTED}: {last}\r\n"));
        let answer = self.connection.request(subject, &condition.unwrap_or_default(), content).await?;
        is_written(&answer)
    }

    async fn delete(&mut self, value: &Value) -> Result<Completion, CallError> {
        match self.publish(&format!("{KEYS}{}", value[0].as_str().unwrap_or_default()), b"", None).await? {
            true => Ok(Completion::ok(value.clone())),
            false => Err(CallError::Unclear("a message without a condition was refused".to_owned())),
        }
    }

    async fn get(&mut self, key: &str) -> Result<Versioned, CallError> {
        let request = json!({"last_by_subj": format!("{KEYS}{key}")}).to_string();
        let subject = format!("$JS.API.STREAM.MSG.GET.{STREAM}");
        let answer = self.connection.request(&subject, "", request.as_bytes()).await?;
        value(&answer)
    }
}

impl VersionedStore for StreamConnection {
    async fn read(&mut self, keys: Vec<String>) -> Result<Found, CallError> {
        // A leader answers reads without asking the others, even if they have replaced it.
        if !self.is_stale && !self.confirms_reads() {
            self.publish(SYNC, b"", None).await?;
        }
        let mut found = Found::new();
        for key in keys {
            let value = self.get(&key).await?;
            found.insert(key, value);
        }
        Ok(found)
    }

    async fn confirm(&mut self, found: &Found) -> Result<bool, CallError> {
        // No operation reads more than one key.
        let Some((key, Versioned { version, .. })) = found.iter().next().filter(|_| self.confirms_reads()) else {
            return Ok(true);
        };
        let condition = format!("{EXPECTED}: {version}\r\n{EXPECTED}-Subject: {KEYS}{key}\r\n");
        // The leader refuses the message while it writes another one with the same subject, or the same condition.
        loop {
            let answer = self.connection.request(&format!("{SYNC}.{key}"), &condition, b"").await?;
            if parse(&answer)?.0["error"]["err_code"] != STILL_WRITING {
                return is_written(&answer);
            }
        }
    }

    async fn write(&mut self, found: &Found, values: &BTreeMap<String, Vec<u8>>) -> Result<bool, CallError> {
        // No operation writes more than one key.
        let Some((key, value)) = values.first_key_value() else { return Ok(true) };
        self.publish(&format!("{KEYS}{key}"), value, found.get(key).map(|found| found.version)).await
    }
}

/// Creates the stream with a copy on each of the servers, up to the maximum. If it exists, nothing changes.
pub(super) async fn create_first_stream(server: SocketAddr, servers: usize) -> io::Result<()> {
    let mut connection = NatsConnection::open(server).await?;
    let answer = create_stream(&mut connection, servers).await.map_err(io::Error::other)?;
    match answer["error"].is_null() {
        true => Ok(()),
        false => Err(io::Error::other(answer["error"].to_string())),
    }
}

/// Creates the stream, and returns the answer.
async fn create_stream(connection: &mut NatsConnection, servers: usize) -> Result<Value, CallError> {
    let stream = json!({
        "name": STREAM,
        "subjects": [format!("{KEYS}>"), SYNC, format!("{SYNC}.>")],
        "num_replicas": servers.min(REPLICAS_MAX),
        "storage": "file",
        "retention": "limits",
        "max_msgs_per_subject": HISTORY,
    });
    let subject = format!("$JS.API.STREAM.CREATE.{STREAM}");
    let answer = connection.request(&subject, "", stream.to_string().as_bytes()).await?;
    parse(&answer).map(|(answer, _)| answer)
}

/// Returns the value in the answer to a read.
fn value(answer: &[u8]) -> Result<Versioned, CallError> {
    let (answer, text) = parse(answer)?;
    if answer["error"]["err_code"] == NO_MESSAGE {
        return Ok(Versioned::default());
    }
    let message = &answer["message"];
    let content = BASE64_STANDARD.decode(message["data"].as_str().unwrap_or_default()).ok();
    match (message["seq"].as_u64(), content) {
        (Some(version), Some(value)) => Ok(Versioned { version, value }),
        _ => Err(CallError::Unclear(text)),
    }
}

/// Returns whether a message was written, according to the answer of the leader.
pub(super) fn is_written(answer: &[u8]) -> Result<bool, CallError> {
    let (answer, text) = parse(answer)?;
    match (answer["error"]["err_code"].as_u64(), answer["seq"].as_u64()) {
        (Some(code), _) if WRONG_LAST_SEQUENCE.contains(&code) => Ok(false),
        (None, Some(1..)) if answer["error"].is_null() => Ok(true),
        _ => Err(CallError::Unclear(text)),
    }
}

/// Parses an answer, and returns it also as text.
pub(super) fn parse(answer: &[u8]) -> Result<(Value, String), CallError> {
    let text = String::from_utf8_lossy(answer).into_owned();
    match serde_json::from_slice(answer) {
        Ok(answer) => Ok((answer, text)),
        Err(_) => Err(CallError::Garbled(text)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_has_the_number_of_its_message() {
        let found = value(br#"{"message":{"subject":"kv.k","seq":5,"data":"Nw=="}}"#).expect("a value");
        assert_eq!(found, Versioned { version: 5, value: b"7".to_vec() });
        let missing = br#"{"error":{"code":404,"err_code":10037,"description":"no message found"}}"#;
        assert_eq!(value(missing).expect("no value"), Versioned::default());
        for nonsense in [&br#"{"message":{"seq":5,"data":"?"}}"#[..], br#"{"error":{"err_code":10008}}"#, b"[]", b""] {
            assert!(value(nonsense).is_err(), "{nonsense:?}");
        }
    }

    #[test]
    fn only_a_numbered_message_is_written() {
        assert!(is_written(br#"{"stream":"KV","seq":12}"#).expect("an answer"));
        let refused =
            br#"{"error":{"code":400,"err_code":10071,"description":"wrong last sequence: 9"},"stream":"KV","seq":0}"#;
        assert!(!is_written(refused).expect("an answer"));
        let unavailable =
            br#"{"error":{"code":503,"err_code":10008,"description":"JetStream system temporarily unavailable"}}"#;
        for unknown in [&unavailable[..], b"{}", b"", b"nonsense", b"[1]"] {
            assert!(is_written(unknown).is_err_and(|error| !error.is_definite()), "{unknown:?}");
        }
    }
}
