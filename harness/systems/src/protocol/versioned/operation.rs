//! The effect of each operation on the values of its keys.

use super::values::Values;
use crate::client::data::{DataType, HELD, IDS};
use crate::{history::Invocation, outcome::Completion};
use serde_json::{Value, json};

/// Performs an operation on values, and returns its completion. Returns `None` if the values are not of the type that
/// the operation needs, or if there is no such operation.
pub(super) fn apply(data: DataType, operation: &Invocation, values: &mut Values) -> Option<Completion> {
    let (value, f) = (&operation.value, operation.f.as_str());
    let (name, argument) = (&value[0], &value[1]);
    let key = name.as_str().unwrap_or_default();
    let result = match (data, f) {
        (DataType::Register, "read") => json!([name, values.get(key)]),
        (DataType::Register, "write") => {
            values.set(key, argument.clone());
            value.clone()
        }
        (DataType::Register, "cas") => {
            let found = values.get(key);
            if found != argument[0] {
                return Some(Completion::mismatch(value.clone(), found));
            }
            values.set(key, argument[1].clone());
            value.clone()
        }
        (DataType::Counter, "read") => json!([name, values.get_or(key, json!(0))]),
        (DataType::Counter, "add-and-get") => json!([name, [argument, values.add(key, argument.as_i64()?)?]]),
        (DataType::Set, "read") => json!([name, values.get_or(key, json!([]))]),
        (DataType::Set, "add") | (DataType::Queue, "enqueue") => {
            values.push(key, argument)?;
            value.clone()
        }
        (DataType::Queue, "dequeue") => {
            // Only a dequeue reads a queue, so it has to show a value that is none.
            let Some(mut elements) = values.list(key) else {
                return Some(Completion::ok(json!([name, values.get(key)])));
            };
            if elements.is_empty() {
                json!([name, null])
            } else {
                let first = elements.remove(0);
                values.set(key, Value::Array(elements));
                json!([name, first])
            }
        }
        (DataType::UniqueIds, "generate") => json!(values.add(IDS, 1)?),
        (DataType::Lock, _) => return lock(operation, values),
        (DataType::Bank(accounts), _) => bank(accounts, operation, values)?,
        (DataType::ListAppend | DataType::RwRegister, "txn") | (DataType::RegisterGroup, "read" | "write") => {
            let steps = value.as_array()?.iter();
            steps.map(|step| perform_step(data, step, values)).collect::<Option<Value>>()?
        }
        _ => return None,
    };
    Some(Completion::ok(result))
}

/// A lock is a key that its holder sets. Its tokens come from a counter, and what is written under it is a list.
fn lock(operation: &Invocation, values: &mut Values) -> Option<Completion> {
    let value = &operation.value;
    let key = value[0].as_str()?;
    let (tokens, writes) = (format!("{key}:token"), format!("{key}:writes"));
    let result = match operation.f.as_str() {
        f @ ("acquire" | "release") => {
            let found = values.get(key);
            let (expected, new) = if f == "acquire" { (Value::Null, json!(HELD)) } else { (json!(HELD), Value::Null) };
            if found != expected {
                return Some(Completion::mismatch(value.clone(), found));
            }
            values.set(key, new);
            value.clone()
        }
        "draw" => json!([key, values.add(&tokens, 1)?]),
        "append" => {
            values.push(&writes, &value[1])?;
            value.clone()
        }
        "read" => json!([key, values.get_or(&writes, json!([]))]),
        _ => return None,
    };
    Some(Completion::ok(result))
}

fn bank(accounts: &[&str], operation: &Invocation, values: &mut Values) -> Option<Value> {
    let value = &operation.value;
    match operation.f.as_str() {
        "open" => {
            let (account, balance) = value.as_object()?.iter().next()?;
            if values.get(account).is_null() {
                values.set(account, balance.clone());
            }
        }
        "transfer" => {
            let amount = value["amount"].as_i64()?;
            values.add(value["from"].as_str()?, -amount)?;
            values.add(value["to"].as_str()?, amount)?;
        }
        "read" => {
            let balance = |account: &&str| ((*account).to_owned(), values.get_or(account, json!(0)));
            return Some(accounts.iter().map(balance).collect());
        }
        _ => return None,
    }
    Some(value.clone())
}

/// Performs a step of a transaction, `[function, key, value]`, and returns it with its result.
fn perform_step(data: DataType, step: &Value, values: &mut Values) -> Option<Value> {
    let key = step[1].as_str()?;
    match (data, step[0].as_str()?) {
        (DataType::ListAppend, "r") => Some(json!(["r", key, values.get_or(key, json!([]))])),
        (DataType::ListAppend, "append") => values.push(key, &step[2]).map(|()| step.clone()),
        (_, "r") => Some(json!(["r", key, values.get(key)])),
        (_, "w") => {
            values.set(key, step[2].clone());
            Some(step.clone())
        }
        _ => None,
    }
}
