//! Tests of the transaction checker: a history for each anomaly, and random histories whose verdicts are compared with
//! brute force.

mod anomalies;
mod isolation;
mod long;
mod oracle;
mod orders;
mod random;
mod rows;

use serde_json::Value;
use std::sync::Arc;
use whitewater_checker::{
    Budget, CheckResult, Checker, Record, Transactions,
    history::{Operation, Outcome},
    transactions::{History, Judgement, KeyType, judge, read},
};

/// Returns a transaction with `value` as its micro-operations. `call` and `ret` are the positions of its invocation and
/// its completion in the history.
pub fn txn(process: u64, value: Value, outcome: Outcome, (call, ret): (u64, u64)) -> Operation {
    let is_read = |part: &Value| matches!(part[0].as_str(), Some("r" | "select" | "exists" | "delete"));
    let asked = |part: &Value| if is_read(part) { serde_json::json!([part[0], part[1], null]) } else { part.clone() };
    let input: Arc<Value> = Value::from_iter(value.as_array().expect("a list").iter().map(asked)).into();
    Operation {
        process,
        f: "txn".into(),
        output: if outcome == Outcome::Ok { value.into() } else { input.clone() },
        input,
        outcome,
        error: None,
        found: None,
        node: None,
        call,
        ret: (outcome != Outcome::Info).then_some(ret),
        call_time: call * 1_000_000,
        end_time: Some(ret * 1_000_000),
    }
}

/// Returns transactions that all overlap, each by its own process.
pub fn at_once(values: &[Value]) -> Vec<Operation> {
    let all = (0..).zip(values);
    all.map(|(at, value)| txn(at, value.clone(), Outcome::Ok, (at, 100 + at))).collect()
}

/// Returns transactions that do not overlap, each by its own process.
pub fn in_turn(values: &[Value]) -> Vec<Operation> {
    let all = (0..).zip(values);
    all.map(|(at, value)| txn(at, value.clone(), Outcome::Ok, (2 * at, 2 * at + 1))).collect()
}

pub fn judged(kind: KeyType, operations: &[Operation]) -> Judgement {
    let history: History = read(kind, operations).expect("transactions");
    judge(&history, Budget::default())
}

/// Returns the names of the anomalies that the checker finds.
pub fn found(kind: KeyType, operations: &[Operation]) -> Vec<String> {
    judged(kind, operations).anomalies().into_keys().collect()
}

/// Returns the checker's result, which includes the texts of the violations.
pub fn told(kind: KeyType, operations: Vec<Operation>) -> CheckResult {
    Transactions { kind }.check(&Record { operations, ..Record::default() }, Budget::default())
}
