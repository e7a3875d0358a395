//! Suggests a model for the operations of a history, if the user chose none or a wrong one.

use std::collections::BTreeSet;
use whitewater_model::{history::Operation, store::is_transaction};

/// Returns the name of the model that fits the operations, judging by their function names.
pub fn fitting(operations: &[Operation]) -> Option<&'static str> {
    let functions: BTreeSet<&str> = operations.iter().map(|operation| &*operation.f).collect();
    let transactions = || operations.iter().map(|operation| &*operation.input).filter(|value| is_transaction(value));
    if transactions().next().is_some() {
        let appends = transactions().flat_map(|value| value.as_array()).flatten().any(|part| part[0] == "append");
        return Some(if appends { "list-append" } else { "rw-register" });
    }
    let has_records = |operation: &Operation| operation.input[0][0] == "send" || operation.input[0][0] == "poll";
    if operations.iter().any(has_records) {
        return Some("kafka");
    }
    // The output of a read is its key, followed by the value.
    let is_list = |operation: &Operation| operation.output.get(1).is_some_and(|value| value.is_array());
    let shows_lists = operations.iter().any(|operation| &*operation.f == "read" && is_list(operation));
    let by_function = [
        ("watch", "watch"),
        ("grant", "lease"),
        ("submit", "jobs"),
        ("transfer", "bank"),
        ("generate", "unique-ids"),
        ("acquire", "mutex"),
        ("drain", "total-queue"),
        ("enqueue", "queue"),
        ("dequeue", "queue"),
        ("put", "kv"),
        ("get", "kv"),
        ("append", "append-list"),
        ("increment", "counter"),
        ("decrement", "counter"),
        ("add-and-get", "counter"),
        ("add", if shows_lists { "set" } else { "counter" }),
        ("cas", "cas-register"),
        ("write", "cas-register"),
    ];
    by_function.into_iter().find(|(function, _)| functions.contains(function)).map(|(_, model)| model)
}
