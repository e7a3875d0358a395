//! One try of each operation that a system offers, with answers that are known beforehand.

use crate::{
    client::{Client, DataType, OperationKind},
    history::{Invocation, MISMATCH, Outcome},
    outcome::UNCONFIRMED_MISMATCH,
    protocol::program::request_type,
};
use serde_json::{Value, json};
use std::time::Duration;

/// Stands for the offset of the last `send`, the delivery of the last `take`, or the position of the last `watch`.
const KEPT: &str = "{kept}";

/// An operation, and the value of its completion.
pub struct Try {
    pub operation: Invocation,
    expected: Expected,
}

enum Expected {
    Value(Value),
    AnyValue,
    Mismatch,
    /// Any offset, which the later tries use.
    Offset,
    /// Any job, which the next try uses.
    Delivery,
    /// Changes among which this key is deleted.
    Deletion(&'static str),
}

/// The name of a kind of data, and its operations in order.
pub type Kind = (&'static str, OperationKind, Vec<Try>);

/// Returns the kinds of data. An operation that reads has its value if all before it took effect.
fn all() -> Vec<Kind> {
    let with = |f, value, expected| Try { operation: Invocation::new(f, value), expected };
    let does = |f, value: Value| with(f, value.clone(), Expected::Value(value));
    let gives = |f, value, result| with(f, value, Expected::Value(result));
    let reads = |f, key, result: Value| gives(f, json!([key, null]), json!([key, result]));
    let txn = |f, key, result: Value| {
        vec![does("txn", json!([[f, key, 1]])), gives("txn", json!([["r", key, null]]), json!([["r", key, result]]))]
    };
    let register = vec![
        reads("read", "r1", Value::Null),
        does("write", json!(["r1", 1])),
        reads("read", "r1", json!(1)),
        with("cas", json!(["r1", [3, 4]]), Expected::Mismatch),
        does("cas", json!(["r1", [1, 2]])),
    ];
    let counter = vec![gives("add-and-get", json!(["c1", 2]), json!(["c1", [2, 2]])), reads("read", "c1", json!(2))];
    let queue =
        vec![does("enqueue", json!(["q1", 1])), reads("dequeue", "q1", json!(1)), reads("dequeue", "q1", Value::Null)];
    let bank = vec![
        does("open", json!({"a0": 10})),
        does("transfer", json!({"from": "a0", "to": "a1", "amount": 3})),
        gives("read", Value::Null, json!({"a0": 7, "a1": 3})),
    ];
    let log = vec![
        with("send", json!(["1", 7]), Expected::Offset),
        with("send", json!(["1", 8]), Expected::Offset),
        gives("poll", json!({"1": KEPT}), json!({"1": [[KEPT, 8]]})),
        does("commit_offsets", json!({"1": KEPT})),
        gives("list_committed_offsets", json!(["1"]), json!({"1": KEPT})),
    ];
    let broadcast = vec![does("broadcast", json!(["b1", 1])), reads("read", "b1", json!([1]))];
    let delete =
        vec![does("write", json!(["d1", 1])), does("delete", json!(["d1", null])), reads("read", "d1", Value::Null)];
    let remove = vec![does("add", json!(["s2", 1])), does("remove", json!(["s2", 1])), reads("read", "s2", json!([]))];
    let watch = vec![
        does("write", json!(["k1", 1])),
        does("delete", json!(["k1", null])),
        with("watch", json!({"after": KEPT, "wait_ms": 250}), Expected::Deletion("k1")),
    ];
    let lease = vec![
        does("grant", json!(["k2", [1, 60_000]])),
        with("grant", json!(["k2", [2, 60_000]]), Expected::Mismatch),
        does("renew", json!(["k2", [1, 60_000]])),
        reads("read", "k2", json!(1)),
    ];
    let jobs = vec![
        does("submit", json!(["j1", 1])),
        with("take", json!(["j1", null]), Expected::Delivery),
        does("ack", json!(["j1", KEPT])),
    ];
    let step = |f, key: Value, result: Value| gives("txn", json!([[f, key, null]]), json!([[f, key, result]]));
    let rows = vec![
        does("txn", json!([["append", "k3", 1], ["append", "k3", 2], ["append", "k4", 3]])),
        step("select", json!({"keys": ["k3", "k4", "k5"], "length": 2}), json!({"k3": [1, 2]})),
        step("exists", json!("k3"), json!(true)),
        step("delete", json!("k3"), json!(true)),
        step("delete", json!("k3"), json!(false)),
        step("exists", json!("k3"), json!(false)),
    ];
    vec![
        ("register", OperationKind::Data(DataType::Register), register),
        (
            "set",
            OperationKind::Data(DataType::Set),
            vec![does("add", json!(["s1", 1])), reads("read", "s1", json!([1]))],
        ),
        ("counter", OperationKind::Data(DataType::Counter), counter),
        ("queue", OperationKind::Data(DataType::Queue), queue),
        (
            "unique-ids",
            OperationKind::Data(DataType::UniqueIds),
            vec![with("generate", Value::Null, Expected::AnyValue)],
        ),
        ("append", OperationKind::Data(DataType::ListAppend), txn("append", "l1", json!([1]))),
        ("rw-register", OperationKind::Data(DataType::RwRegister), txn("w", "t1", json!(1))),
        ("bank", OperationKind::Data(DataType::Bank(&["a0", "a1"])), bank),
        ("echo", OperationKind::Data(DataType::Echo), vec![does("echo", json!("hello"))]),
        ("broadcast", OperationKind::Data(DataType::Broadcast), broadcast),
        ("kafka", OperationKind::Data(DataType::Log), log),
        ("delete", OperationKind::Delete, delete),
        ("remove", OperationKind::Remove, remove),
        ("watch", OperationKind::Watch, watch),
        ("lease", OperationKind::Lease, lease),
        ("jobs", OperationKind::Jobs, jobs),
        ("rows", OperationKind::Rows, rows),
    ]
}

/// Returns the kinds of data that a system offers, and then the parts of others with requests that these do not make. The
/// answers in such a part are not known beforehand.
pub fn offered(offers: impl Fn(OperationKind, &str) -> bool) -> (Vec<Kind>, Vec<Kind>) {
    let is_whole =
        |(_, kind, tries): &Kind| tries.iter().all(|it| it.operation.f == "cas" || offers(*kind, &it.operation.f));
    let (mut whole, mut parts): (Vec<Kind>, Vec<Kind>) = all().into_iter().partition(is_whole);
    for (_, kind, tries) in whole.iter_mut().chain(&mut parts) {
        tries.retain(|it| offers(*kind, &it.operation.f));
    }
    let mut made: Vec<String> = whole.iter().flat_map(requests).collect();
    parts.retain_mut(|kind| {
        let is_new = requests(kind).any(|request| !made.contains(&request));
        made.extend(requests(kind));
        kind.2
            .iter_mut()
            .filter(|it| matches!(it.expected, Expected::Value(_)))
            .for_each(|it| it.expected = Expected::AnyValue);
        is_new
    });
    (whole, parts)
}

fn requests((_, kind, tries): &Kind) -> impl Iterator<Item = String> {
    tries.iter().filter_map(|it| request_type(kind.data(), &it.operation.f).map(str::to_owned))
}

/// Returns an update of the key with this number, which no try uses; `None` if the data has no keys to choose.
pub fn update(data: DataType, number: usize) -> Option<Invocation> {
    let key = |letter: &str| format!("{letter}{}", 100 + number);
    let (f, value) = match data {
        DataType::Register => ("write", json!([key("r"), 1])),
        DataType::Set => ("add", json!([key("s"), 1])),
        DataType::Counter => ("add-and-get", json!([key("c"), 1])),
        DataType::Queue => ("enqueue", json!([key("q"), 1])),
        DataType::ListAppend => ("txn", json!([["append", key("l"), 1]])),
        DataType::RwRegister => ("txn", json!([["w", key("t"), 1]])),
        DataType::Log => ("send", json!([key(""), 1])),
        _ => return None,
    };
    Some(Invocation::new(f, value))
}

fn with_kept(value: &Value, kept: &Value) -> Value {
    match value {
        Value::Array(items) => items.iter().map(|item| with_kept(item, kept)).collect(),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name.clone(), with_kept(field, kept))).collect(),
        _ if value == KEPT => kept.clone(),
        _ => value.clone(),
    }
}

/// The reason why a try has failed.
pub struct Miss {
    pub sentence: String,
    /// Whether the operation certainly changed nothing, so that it can be tried again.
    pub is_harmless: bool,
}

impl Try {
    /// Returns whether the operation waits for a change.
    pub fn waits(&self) -> bool {
        self.operation.value["wait_ms"].is_u64()
    }

    /// `kept` is the value of [`KEPT`]. An operation that waits does so for at least `least_wait`.
    pub async fn with(
        &self,
        client: &mut dyn Client,
        limit: Duration,
        least_wait: Duration,
        kept: &mut Value,
    ) -> Result<(), Miss> {
        let mut operation = Invocation { value: with_kept(&self.operation.value, kept), ..self.operation.clone() };
        let mut wait = Duration::ZERO;
        if let Some(own_ms) = operation.value["wait_ms"].as_u64() {
            wait = Duration::from_millis(own_ms).max(least_wait);
            operation.value["wait_ms"] = json!(wait.as_millis() as u64);
        }
        let answer = client.call(&operation, limit + wait).await;
        let (completion, Invocation { f, value }) = (answer.completion, &operation);
        let error = completion.error.unwrap_or_default();
        let has_differed = [MISMATCH, UNCONFIRMED_MISMATCH].contains(&error.as_str());
        let wrong = match (&self.expected, completion.outcome) {
            (Expected::Mismatch, Outcome::Fail) if has_differed => return Ok(()),
            (Expected::AnyValue, Outcome::Fail) if f == "cas" && has_differed => return Ok(()),
            (Expected::AnyValue, Outcome::Ok) => return Ok(()),
            (Expected::Offset, Outcome::Ok) => {
                *kept = completion.value[1][0].clone();
                return Ok(());
            }
            (Expected::Delivery, Outcome::Ok) if completion.value[1].is_null() => "gave no job".to_owned(),
            (Expected::Delivery, Outcome::Ok) => {
                *kept = completion.value[1].clone();
                return Ok(());
            }
            (Expected::Deletion(key), Outcome::Ok) => {
                let changes = completion.value.as_array().map_or(&[][..], Vec::as_slice);
                if changes.iter().any(|it| it[1] == *key && it[2].is_null()) {
                    return Ok(());
                }
                if let Some(last) = changes.last() {
                    *kept = last[0].clone();
                }
                format!("gave {}, without the deletion of {key}", completion.value)
            }
            (Expected::Value(expected), Outcome::Ok) => match with_kept(expected, kept) {
                expected if completion.value == expected => return Ok(()),
                expected => format!("gave {}, and not {expected}", completion.value),
            },
            (Expected::Mismatch, Outcome::Ok) => "succeeded, although the key has another value".to_owned(),
            (_, Outcome::Fail) => format!("failed: {error}"),
            (_, Outcome::Info) => format!("has an unknown outcome: {error}"),
        };
        let finds_nothing =
            (f == "dequeue" || f == "take") && completion.outcome == Outcome::Ok && completion.value[1].is_null();
        let only_reads = ["read", "watch", "poll", "list_committed_offsets"].contains(&f.as_str())
            || f == "txn" && matches!(value[0][0].as_str(), Some("r" | "select" | "exists"))
            || finds_nothing;
        let sentence = format!("`{f}` of {value} at {} {wrong}", answer.node);
        Err(Miss { sentence, is_harmless: only_reads || completion.outcome == Outcome::Fail })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::program::all_requests;

    /// Returns the requests that are tried if a system's file lists these.
    fn tried(listed: &[&str]) -> Vec<String> {
        let (whole, parts) =
            offered(|kind, f| request_type(kind.data(), f).is_some_and(|request| listed.contains(&request)));
        whole.iter().chain(&parts).flat_map(requests).collect()
    }

    #[test]
    fn each_request_of_the_protocol_is_tried_with_all_others_and_alone() {
        // These two are steps of their own.
        for request in all_requests().into_iter().filter(|request| !["leader", "dump"].contains(request)) {
            assert!(tried(&all_requests()).iter().any(|it| it == request), "{request}");
            assert!(tried(&[request]).iter().any(|it| it == request), "{request} alone");
        }
        assert_eq!(tried(&["add", "read"]), ["add", "read"]);
    }
}
