//! The events of a history. Each is one line of `history.jsonl`.

use serde::{Deserialize, Serialize};

/// The position of an event in its history, counted from 0 without gaps.
pub type EventIndex = u64;

/// The number of a client process, which is a logical single-threaded client. A process whose operation ended with an
/// unknown outcome is retired. Its successor gets a new number: the old one plus the concurrency of the test.
pub type ProcessId = u64;

/// An event of a history. The fields have the same names as in Jepsen.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Event {
    /// The position in the history.
    pub index: EventIndex,
    /// The time in ns since the start of the run, on one monotonic clock.
    pub time: u64,
    /// The process to which the event belongs.
    pub process: Process,
    /// Whether the operation began, took effect, did not take effect, or has an unknown outcome.
    #[serde(rename = "type")]
    pub kind: EventType,
    /// The function: `read`, `write`, `cas`, ..., or for the nemesis `start-partition`, `heal-partition`, ...
    pub f: String,
    /// The operation's argument or result. For an operation on a key it is `[key, value]`, and for a compare-and-set
    /// `[old, new]`.
    #[serde(default)]
    pub value: serde_json::Value,
    /// The reason why a completion is `fail` or `info`. It is `"mismatch"` for a compare-and-set whose comparison
    /// failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The current value that a failed compare-and-set found, so that the failure counts as a read. `Some(Null)` means
    /// "no value".
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "some_even_if_null")]
    pub found: Option<serde_json::Value>,
    /// The node that answered, or the last one to which the request was sent. It is used only in explanations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

/// Deserializes `"found": null` as `Some(Null)`. It means that the key had no value, while a missing `found` means that
/// the value is not known.
fn some_even_if_null<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<serde_json::Value>, D::Error> {
    serde_json::Value::deserialize(deserializer).map(Some)
}

/// The process to which an event belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Process {
    /// A client process, serialized as its number.
    Client(ProcessId),
    /// The nemesis, serialized as `"nemesis"`.
    Nemesis,
}

impl Serialize for Process {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Process::Client(id) => serializer.serialize_u64(*id),
            Process::Nemesis => serializer.serialize_str("nemesis"),
        }
    }
}

impl<'de> Deserialize<'de> for Process {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ProcessVisitor)
    }
}

struct ProcessVisitor;

impl serde::de::Visitor<'_> for ProcessVisitor {
    type Value = Process;

    fn expecting(&self, formatter: &mut std::fmt::Formatter) -> std::fmt::Result {
        formatter.write_str("the number of a process, or \"nemesis\"")
    }

    fn visit_u64<E: serde::de::Error>(self, id: u64) -> Result<Process, E> {
        Ok(Process::Client(id))
    }

    fn visit_str<E: serde::de::Error>(self, name: &str) -> Result<Process, E> {
        if name == "nemesis" {
            Ok(Process::Nemesis)
        } else {
            Err(E::invalid_value(serde::de::Unexpected::Str(name), &self))
        }
    }
}

impl std::fmt::Display for Process {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Process::Client(id) => write!(f, "{id}"),
            Process::Nemesis => f.write_str("nemesis"),
        }
    }
}

/// The type of an event, which gives the state or the outcome of its operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EventType {
    Invoke,
    /// The operation took effect.
    Ok,
    /// The operation certainly did not take effect, and never will.
    Fail,
    /// The outcome is unknown: the operation may take effect at any later time, or never. All events of the nemesis
    /// have this type.
    Info,
}
