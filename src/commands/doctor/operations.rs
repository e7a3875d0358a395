//! One try of each operation that a system offers, with answers that are known beforehand.

use harness::{
    client::{Client, DataType},
    history::{Invocation, MISMATCH, Outcome},
};
use serde_json::{Value, json};
use std::time::Duration;

/// An operation, and the value of its completion.
pub struct Try {
    pub operation: Invocation,
    expected: Expected,
}

enum Expected {
    Value(Value),
    AnyValue,
    Mismatch,
}

/// Returns the kinds of data, each with its name and its operations in order. An operation that reads has this value if all
/// before it took effect.
pub fn all() -> Vec<(&'static str, DataType, Vec<Try>)> {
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
    vec![
        ("register", DataType::Register, register),
        ("set", DataType::Set, vec![does("add", json!(["s1", 1])), reads("read", "s1", json!([1]))]),
        ("counter", DataType::Counter, counter),
        ("queue", DataType::Queue, queue),
        ("unique-ids", DataType::UniqueIds, vec![with("generate", Value::Null, Expected::AnyValue)]),
        ("append", DataType::ListAppend, txn("append", "l1", json!([1]))),
        ("rw-register", DataType::RwRegister, txn("w", "t1", json!(1))),
        ("bank", DataType::Bank(&["a0", "a1"]), bank),
    ]
}

/// The reason why a try has failed.
pub struct Miss {
    pub sentence: String,
    /// Whether the operation certainly changed nothing, so that it can be tried again.
    pub is_harmless: bool,
}

impl Try {
    pub async fn with(&self, client: &mut dyn Client, limit: Duration) -> Result<(), Miss> {
        let answer = client.call(&self.operation, limit).await;
        let (completion, Invocation { f, value }) = (answer.completion, &self.operation);
        let error = completion.error.unwrap_or_default();
        let wrong = match (&self.expected, completion.outcome) {
            (Expected::Mismatch, Outcome::Fail) if error == MISMATCH => return Ok(()),
            (Expected::AnyValue, Outcome::Ok) => return Ok(()),
            (Expected::Value(expected), Outcome::Ok) if completion.value == *expected => return Ok(()),
            (Expected::Value(expected), Outcome::Ok) => format!("gave {}, and not {expected}", completion.value),
            (Expected::Mismatch, Outcome::Ok) => "succeeded, although the key has another value".to_owned(),
            (_, Outcome::Fail) => format!("failed: {error}"),
            (_, Outcome::Info) => format!("has an unknown outcome: {error}"),
        };
        let finds_nothing = f == "dequeue" && completion.outcome == Outcome::Ok && completion.value[1].is_null();
        let only_reads = f == "read" || f == "txn" && value[0][0] == "r" || finds_nothing;
        let sentence = format!("`{f}` of {value} at {} {wrong}", answer.node);
        Err(Miss { sentence, is_harmless: only_reads || completion.outcome == Outcome::Fail })
    }
}
