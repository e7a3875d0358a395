//! Operations as requests to a client program, and its answers as completions.

use super::message::{ErrorReply, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Reply};
use crate::{
    client::{DataType, data::READ},
    history::Invocation,
    number,
    outcome::{CallError, Completion},
};
use serde_json::{Map, Value, json};

/// The types of the requests for the standard operations, and for the leader.
pub const REQUESTS: [&str; 19] = [
    "read",
    "write",
    "cas",
    "txn",
    "add",
    "add-and-get",
    "enqueue",
    "dequeue",
    "generate",
    "open",
    "transfer",
    "balances",
    "leader",
    "echo",
    "broadcast",
    "send",
    "poll",
    "commit_offsets",
    "list_committed_offsets",
];

/// Those for the functions that are no part of a [`DataType`].
pub(crate) const EXTRA_REQUESTS: [&str; 8] = ["delete", "remove", "watch", "grant", "renew", "submit", "take", "ack"];

/// Returns the types of requests that a program may support.
pub fn all_requests() -> Vec<&'static str> {
    [&REQUESTS[..], &EXTRA_REQUESTS, &["dump"]].concat()
}

/// With this name in `operations`, a program says that its `txn` has the steps `select`, `exists` and `delete`.
pub(crate) const ROWS: &str = "rows";

/// Returns the names that `operations` may have.
pub(crate) fn operation_names() -> Vec<&'static str> {
    [&all_requests()[..], &[ROWS]].concat()
}

/// Returns the type of the request for an operation, or `None` if the protocol has none.
pub fn request_type(data: DataType, function: &str) -> Option<&str> {
    match data {
        DataType::ListAppend | DataType::RwRegister | DataType::RegisterGroup => Some("txn"),
        DataType::Bank(_) => Some(if function == "read" { "balances" } else { function }),
        DataType::Lock | DataType::SessionCounter => None,
        _ => Some(function),
    }
}

/// The kinds of data that a `read` of a key can ask for.
pub(crate) const KINDS: [(DataType, &str); 3] =
    [(DataType::Register, "register"), (DataType::Set, "set"), (DataType::Counter, "counter")];

/// Returns the fields of a request, and for a `read` of a key also its `kind`, which Maelstrom's protocol lacks.
pub(crate) fn fields_with_kind(data: DataType, operation: &Invocation) -> Value {
    let mut fields = fields(data, operation);
    if let Some((_, kind)) = KINDS.iter().find(|(known, _)| *known == data && operation.f == "read") {
        fields["kind"] = json!(kind);
    }
    fields
}

/// Returns the names of the fields of a request, and that of the field with its result, if it has one.
pub(crate) fn field_names(request: &str) -> (&'static [&'static str], Option<&'static str>) {
    match request {
        "read" => (&["key", "kind"], Some("value")),
        "write" | "enqueue" | "submit" | "ack" => (&["key", "value"], None),
        "cas" => (&["key", "from", "to"], None),
        "txn" => (&["txn"], Some("txn")),
        "add" | "remove" => (&["key", "element"], None),
        "add-and-get" => (&["key", "delta"], Some("value")),
        "delete" => (&["key"], None),
        "watch" => (&["after", "wait_ms"], Some("changes")),
        "grant" | "renew" => (&["key", "holder", "ttl_ms"], None),
        "dequeue" | "take" => (&["key"], Some("value")),
        "dump" => (&[], Some("value")),
        "generate" => (&[], Some("id")),
        "open" => (&["account", "balance"], None),
        "transfer" => (&["from", "to", "amount"], None),
        "balances" => (&["accounts"], Some("value")),
        "echo" => (&["echo"], Some("echo")),
        "broadcast" => (&["message"], None),
        "send" => (&["key", "msg"], Some("offset")),
        "poll" => (&["offsets"], Some("msgs")),
        "commit_offsets" => (&["offsets"], None),
        "list_committed_offsets" => (&["keys"], Some("offsets")),
        _ => (&[], None),
    }
}

/// Returns the fields of a request besides its type.
pub(super) fn fields(data: DataType, operation: &Invocation) -> Value {
    let (key, argument) = (&operation.value[0], &operation.value[1]);
    match request_type(data, &operation.f) {
        Some("balances") if let DataType::Bank(accounts) = data => json!({"accounts": accounts}),
        Some("open") if let Some((account, balance)) = operation.value.as_object().and_then(|it| it.iter().next()) => {
            json!({"account": account, "balance": balance})
        }
        Some("transfer" | "watch") => operation.value.clone(),
        Some("txn") => json!({"txn": operation.value}),
        Some("generate") => json!({}),
        Some("echo") => json!({"echo": operation.value}),
        Some("broadcast") => json!({"message": argument}),
        Some("send") => json!({"key": key, "msg": argument}),
        Some("poll" | "commit_offsets") => json!({"offsets": operation.value}),
        Some("list_committed_offsets") => json!({"keys": operation.value}),
        Some("read") if !data.is_standard() => json!({}),
        Some("add") if data == DataType::GrowingSet => json!({"element": argument}),
        Some("add") if !data.is_standard() => json!({"delta": argument}),
        Some("grant" | "renew") => json!({"key": key, "holder": argument[0], "ttl_ms": argument[1]}),
        Some("ack") if argument.is_array() => json!({"key": key, "value": argument[0], "receipt": argument[1]}),
        Some("read" | "dequeue" | "delete" | "take") => json!({"key": key}),
        Some("cas") => json!({"key": key, "from": argument[0], "to": argument[1]}),
        Some("add" | "remove") => json!({"key": key, "element": argument}),
        Some("add-and-get") => json!({"key": key, "delta": argument}),
        _ => json!({"key": key, "value": argument}),
    }
}

/// Interprets the answer to an operation.
pub(crate) fn completion(data: DataType, operation: &Invocation, reply: Reply) -> Result<Completion, CallError> {
    let value = &operation.value;
    let fields = match (request_type(data, &operation.f), reply) {
        (_, Reply::Done(fields)) => fields,
        // These have no keys. A node may pass on an error of its store.
        (_, Reply::Error(error)) if !data.is_standard() => return Err(error.into()),
        // This is a result. If it counted as a failure, a system that has lost every key would look correct.
        (
            Some("read" | "dequeue" | "take" | "delete" | "remove"),
            Reply::Error(ErrorReply { code: Some(KEY_DOES_NOT_EXIST), .. }),
        ) => Map::from_iter([("value".to_owned(), Value::Null)]),
        (Some("cas"), Reply::Error(ErrorReply { code: Some(KEY_DOES_NOT_EXIST), .. })) if !value[1][0].is_null() => {
            return Ok(Completion::mismatch(value.clone(), Value::Null));
        }
        (Some("cas" | "grant" | "renew"), Reply::Error(ErrorReply { code: Some(PRECONDITION_FAILED), .. }))
        | (Some("renew"), Reply::Error(ErrorReply { code: Some(KEY_DOES_NOT_EXIST), .. })) => {
            return Ok(Completion::unmet(value.clone()));
        }
        (_, Reply::Error(error)) => return Err(error.into()),
    };
    Ok(match result(data, operation, &fields) {
        Some(result) => Completion::ok(result),
        None => Completion::unexpected(value.clone(), &Value::Object(fields).to_string()),
    })
}

/// Returns the result of an executed operation, or `None` if the answer lacks it. A value of the wrong type is a result:
/// the checkers report it.
fn result(data: DataType, operation: &Invocation, fields: &Map<String, Value>) -> Option<Value> {
    let (key, argument) = (&operation.value[0], &operation.value[1]);
    let value = || fields.get("value");
    Some(match (data, operation.f.as_str()) {
        (DataType::ListAppend | DataType::RwRegister | DataType::RegisterGroup, _) => {
            steps(data, &operation.value, fields.get("txn")?)?
        }
        (DataType::UniqueIds, _) => {
            let id = fields.get("id").filter(|id| !id.is_null())?;
            number::unquoted(id).unwrap_or_else(|| id.clone())
        }
        (DataType::Bank(accounts), "read") => {
            let balances = value()?.as_object()?;
            let balance = |account: &str| balances.get(account).filter(|it| !it.is_null()).map_or(json!(0), element);
            accounts.iter().map(|account| (*account, balance(account))).collect()
        }
        (DataType::Set | DataType::GrowingSet, "read") => json!([key, elements(value()?)]),
        (DataType::Broadcast, "read") => json!([key, elements(fields.get("messages")?)]),
        (DataType::Echo, _) => fields.get("echo")?.clone(),
        (DataType::Log, function) => of_log(function, &operation.value, fields)?,
        (DataType::Counter, "read") if value()?.is_null() => json!([key, 0]),
        (DataType::Counter, "add-and-get") => json!([key, [argument, element(value().filter(|sum| !sum.is_null())?)]]),
        (_, "watch") => elements(fields.get("changes")?).as_array()?.iter().map(change).collect::<Option<_>>()?,
        (_, "take") => json!([key, delivery(element(value()?), fields.get("receipt").unwrap_or(&Value::Null))]),
        (_, "read" | "dequeue") => json!([key, element(value()?)]),
        _ => operation.value.clone(),
    })
}

/// Returns an element of the answer to a watch, or `None` if it is malformed.
fn change(change: &Value) -> Option<Value> {
    let [position, key, value] = change.as_array()?.as_slice() else { return None };
    let position = element(position).as_u64().filter(|position| *position > 0 || key.is_null())?;
    Some(json!([position, key, element(value)]))
}

fn delivery(job: Value, receipt: &Value) -> Value {
    // A list is no job, and must not be taken for one with a receipt.
    if job.is_null() || receipt.is_null() && !job.is_array() { job } else { json!([job, receipt]) }
}

/// Returns the result of an operation on logs. It has each key that was asked for, and no other.
fn of_log(function: &str, asked: &Value, fields: &Map<String, Value>) -> Option<Value> {
    // Go writes an empty map as null, or leaves it out.
    let table = |name: &str| Some(fields.get(name).unwrap_or(&Value::Null)).filter(|it| it.is_object() || it.is_null());
    let offset = |offset: &Value| element(offset).as_i64();
    match function {
        "send" => Some(json!([asked[0], [offset(fields.get("offset")?)?, asked[1]]])),
        "poll" => {
            let pair = |pair: &Value| Some(json!([offset(pair.get(0)?)?, element(pair.get(1)?)]));
            let pairs =
                |key: &String| elements(&table("msgs")?[key]).as_array()?.iter().map(pair).collect::<Option<Value>>();
            asked.as_object()?.keys().map(|key| Some((key.clone(), pairs(key)?))).collect()
        }
        "list_committed_offsets" => {
            let listed = |key: &str| match &table("offsets")?[key] {
                Value::Null => Some(Value::Null),
                listed => offset(listed).map(Value::from),
            };
            asked.as_array()?.iter().map(|key| Some((key.as_str()?, listed(key.as_str()?)?))).collect()
        }
        _ => Some(asked.clone()),
    }
}

/// Returns the steps of a transaction with the values that were read.
fn steps(data: DataType, asked: &Value, answered: &Value) -> Option<Value> {
    let (asked, answered) = (asked.as_array()?, answered.as_array()?);
    let step = |(asked, answered): (&Value, &Value)| {
        let [function, key] = [0, 1].map(|part| &asked[part]);
        if [function, key] != [&answered[0], &answered[1]] {
            return None;
        }
        Some(match data {
            _ if function == "select" => json!([function, key, rows(answered.get(2)?)?]),
            _ if function == "exists" || function == "delete" => json!([function, key, answered[2].as_bool()?]),
            _ if function != READ => asked.clone(),
            DataType::ListAppend => json!([function, key, elements(answered.get(2)?)]),
            _ => json!([function, key, element(answered.get(2)?)]),
        })
    };
    if asked.len() == answered.len() { asked.iter().zip(answered).map(step).collect() } else { None }
}

/// Returns the answer to a `select`. Null is no answer, because a program that ignores the step would return it.
fn rows(rows: &Value) -> Option<Value> {
    Some(rows.as_object()?.iter().map(|(key, list)| (key.clone(), elements(list))).collect())
}

/// Returns a value that was read. The workloads write only numbers, and some languages read them back as text.
pub(crate) fn element(value: &Value) -> Value {
    value.as_str().map_or_else(|| value.clone(), number::or_text)
}

/// Returns the elements of a list or a set. One that does not exist has none.
fn elements(value: &Value) -> Value {
    match value {
        Value::Null => json!([]),
        Value::Array(items) => items.iter().map(element).collect(),
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Outcome;

    fn done(fields: &Value) -> Reply {
        Reply::Done(fields.as_object().cloned().expect("fields"))
    }

    fn error(code: i64) -> Reply {
        Reply::Error(ErrorReply { code: Some(code), text: "so it is".to_owned(), node: None })
    }

    fn ok(data: DataType, f: &str, value: Value, answer: &Value) -> Value {
        let completion = completion(data, &Invocation::new(f, value), done(answer)).expect("a result");
        assert_eq!(completion.outcome, Outcome::Ok, "{completion:?}");
        completion.value
    }

    #[test]
    fn operations_become_requests() {
        let request = |data, f: &str, value| fields(data, &Invocation::new(f, value));
        assert_eq!(request(DataType::Register, "read", json!(["k", null])), json!({"key": "k"}));
        assert_eq!(request(DataType::Register, "write", json!(["k", 1])), json!({"key": "k", "value": 1}));
        assert_eq!(request(DataType::Register, "cas", json!(["k", [1, 2]])), json!({"key": "k", "from": 1, "to": 2}));
        assert_eq!(request(DataType::Set, "add", json!(["k", 1])), json!({"key": "k", "element": 1}));
        let steps = json!([["append", "k", 1], ["r", "k", null]]);
        assert_eq!(request(DataType::ListAppend, "txn", steps.clone()), json!({"txn": steps}));
        for data in [DataType::Register, DataType::Counter, DataType::Set, DataType::Queue, DataType::UniqueIds] {
            assert!(data.functions().iter().all(|function| REQUESTS.contains(function)), "{data:?}");
        }
    }

    #[test]
    fn answers_become_results() {
        let read = json!(["k", null]);
        assert_eq!(ok(DataType::Register, "read", read.clone(), &json!({"value": 5})), json!(["k", 5]));
        assert_eq!(ok(DataType::Register, "read", read.clone(), &json!({"value": "5"})), json!(["k", 5]));
        assert_eq!(ok(DataType::Register, "write", json!(["k", 1]), &json!({})), json!(["k", 1]));
        assert_eq!(ok(DataType::Set, "read", read.clone(), &json!({"value": ["1", 2]})), json!(["k", [1, 2]]));
        assert_eq!(ok(DataType::Counter, "read", read, &json!({"value": null})), json!(["k", 0]));
        assert_eq!(ok(DataType::Counter, "add-and-get", json!(["k", 1]), &json!({"value": 3})), json!(["k", [1, 3]]));
        let on_rows = |rows, found| json!([["select", {"keys": ["k"], "length": 1}, rows], ["delete", "k", found]]);
        let answer = json!({"txn": on_rows(json!({"k": ["1"]}), json!(true))});
        let result = ok(DataType::ListAppend, "txn", on_rows(Value::Null, Value::Null), &answer);
        assert_eq!(result, on_rows(json!({"k": [1]}), json!(true)));
        let steps = json!([["append", "k", 1], ["r", "k", null], ["r", "l", null]]);
        let answer = json!([["append", "k", 1], ["r", "k", [1]], ["r", "l", null]]);
        let result = json!([["append", "k", 1], ["r", "k", [1]], ["r", "l", []]]);
        assert_eq!(ok(DataType::ListAppend, "txn", steps, &json!({"txn": answer})), result);
    }

    #[test]
    fn a_missing_key_is_a_result_and_a_failed_comparison_is_no_error() {
        let perform = |f: &str, argument, code| {
            completion(DataType::Register, &Invocation::new(f, json!(["k", argument])), error(code))
        };
        assert_eq!(perform("read", Value::Null, 20).ok(), Some(Completion::ok(json!(["k", null]))));
        let failed = |code| perform("cas", json!([1, 2]), code).expect("a completion");
        assert_eq!(failed(20), Completion::mismatch(json!(["k", [1, 2]]), Value::Null));
        assert_eq!((failed(22).error, failed(22).found), (Some("mismatch".to_owned()), None));
        assert!(perform("write", json!(1), 20).is_err_and(|error| error.is_definite()));
        assert!(perform("cas", json!([1, 2]), 13).is_err_and(|error| !error.is_definite()));
    }

    #[test]
    fn an_answer_without_its_result_says_nothing_about_the_outcome() {
        let steps = json!([["w", "k", 1], ["r", "k", null]]);
        let mut cases = vec![
            (DataType::Register, "read", json!(["k", null]), json!({})),
            (DataType::Counter, "add-and-get", json!(["k", 1]), json!({"value": null})),
            (DataType::UniqueIds, "generate", Value::Null, json!({"id": null})),
        ];
        let wrong = json!([null, [], [["w", "k", 1], ["r", "l", 1]], [["w", "k", 1], ["r", "k"]], [7, 7]]);
        let wrong = wrong.as_array().expect("a list").iter();
        cases.extend(wrong.map(|answer| (DataType::RwRegister, "txn", steps.clone(), json!({"txn": answer}))));
        let changes = json!([7, "none", [7], [[1, "k"]], [[0, "k", 1]], [[-1, "k", 1]], [["a", "k", 1]], [{"k": 1}]]);
        let changes = changes.as_array().expect("a list").iter();
        cases.extend(changes.map(|it| (DataType::Register, "watch", json!({"after": 0}), json!({"changes": it}))));
        cases.push((DataType::Queue, "take", json!(["k", null]), json!({"receipt": 1})));
        for (data, f, value, answer) in cases {
            let completion = completion(data, &Invocation::new(f, value), done(&answer)).expect("a completion");
            assert_eq!(completion.outcome, Outcome::Info, "{answer}");
        }
    }

    #[test]
    fn a_value_that_cannot_exist_is_a_result() {
        for value in [json!({"a": 1}), json!(true), json!(1.5), json!("seven"), json!([[1], null])] {
            let answer = json!({"value": value});
            for (data, f) in [
                (DataType::Register, "read"),
                (DataType::Set, "read"),
                (DataType::Counter, "read"),
                (DataType::Queue, "dequeue"),
            ] {
                assert_eq!(ok(data, f, json!(["k", null]), &answer), json!(["k", value]), "{data:?}");
            }
            let steps = json!([["r", "k", value]]);
            assert_eq!(ok(DataType::ListAppend, "txn", json!([["r", "k", null]]), &json!({"txn": steps})), steps);
        }
    }

    #[test]
    fn an_id_is_any_value() {
        for id in [json!("1e3"), json!("007"), json!(["n1", 7]), json!({"n": 7}), json!(false)] {
            assert_eq!(ok(DataType::UniqueIds, "generate", Value::Null, &json!({"id": id})), id);
        }
        assert_eq!(ok(DataType::UniqueIds, "generate", Value::Null, &json!({"id": "7"})), json!(7));
    }
}
