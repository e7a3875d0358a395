//! Brings the values of operations into one form: `[key, value]` for an operation on one object, whether or not the
//! file contains keys.

use super::written::is_transaction;
use crate::history::{ONLY_KEY, Operation, Outcome, Recent};
use crate::keyed::keyed;
use arcstr::ArcStr;
use serde_json::{Value, json};
use std::sync::Arc;

/// The meaning of a function's argument, which determines how keys are recognized.
#[derive(Clone, Copy, PartialEq)]
enum Role {
    /// The function takes no argument besides the key. So a pair consists of a key and a null value.
    Asks,
    /// The function takes an argument, which may itself be a pair.
    Says,
    /// The function does not act on a single object.
    Other,
}

const ASKING: [&str; 7] = ["read", "get", "delete", "dequeue", "drain", "acquire", "release"];
const SAYING: [&str; 10] =
    ["write", "cas", "add", "remove", "increment", "decrement", "add-and-get", "enqueue", "append", "put"];

fn role(f: &str) -> Role {
    match f {
        f if ASKING.contains(&f) => Role::Asks,
        f if SAYING.contains(&f) => Role::Says,
        _ => Role::Other,
    }
}

/// The roles of the functions seen so far. There are few of them, and equal names share one allocation, so comparing
/// pointers is enough.
#[derive(Default)]
struct Roles(Vec<(ArcStr, Role)>);

impl Roles {
    fn of(&mut self, f: &ArcStr) -> Role {
        let known = self.0.iter().find(|(known, _)| ArcStr::ptr_eq(known, f));
        known.map(|(_, role)| *role).unwrap_or_else(|| {
            let role = role(f);
            self.0.push((f.clone(), role));
            role
        })
    }
}

/// Adds a key to each operation on an object, if the file has no keys, and corrects arguments and outcomes that the
/// file records in another way. `is_keyed` says that at least one value is explicitly marked as a key with a value.
///
/// # Errors
/// If only some operations have a key, or if an operation may have written a value that is not known.
pub fn settle(operations: &mut [Operation], is_keyed: bool, initial: &Value) -> Result<(), String> {
    let mut roles = Roles::default();
    let are_asked_of_keys = has_keys(operations, &mut roles);
    let is_keyed = is_keyed || (are_asked_of_keys && !answers_lack_keys(operations, &mut roles));
    let mut values: Recent<Arc<Value>> = Recent::default();
    // Whether the argument of some operation is recorded only in its completion, and an operation that may have taken
    // effect without such a record.
    let (mut are_told_late, mut untold) = (false, None);
    for operation in operations {
        let role = roles.of(&operation.f);
        if role == Role::Other || (!is_keyed && is_transaction(&operation.input)) {
            continue;
        }
        if !is_keyed {
            if !are_asked_of_keys && role == Role::Asks && is_pair(&operation.input) && operation.input[1].is_null() {
                return Err(format!(
                    "event {}: `{}` has a key, and others here have none",
                    operation.call, operation.f
                ));
            }
            operation.input = values.share(json!([ONLY_KEY, *operation.input]));
            operation.output = values.share(json!([ONLY_KEY, *operation.output]));
        }
        let is_ok = operation.outcome == Outcome::Ok;
        let (Some((_, argument)), answer) = (keyed(&operation.input), keyed(&operation.output)) else {
            return Err(format!("event {}: `{}` has no key, as others here have", operation.call, operation.f));
        };
        if is_ok && answer.is_none() && !operation.output.is_null() {
            let (call, f) = (operation.call, &operation.f);
            return Err(format!("event {call}: `{f}` was asked of a key, and answered without one"));
        }
        match (role, answer) {
            // The written value may be recorded only in the completion.
            (Role::Says, Some((_, answer))) if is_ok && argument.is_null() && !answer.is_null() => {
                operation.input = Arc::clone(&operation.output);
                are_told_late = true;
            }
            (Role::Says, _) if operation.outcome == Outcome::Info && argument.is_null() => {
                untold.get_or_insert((operation.call, operation.f.clone()));
            }
            (Role::Asks, Some((_, Value::Null))) if is_ok && !initial.is_null() && &*operation.f == "read" => {
                (operation.outcome, operation.ret) = (Outcome::Info, None);
            }
            _ => {}
        }
    }
    match untold.filter(|_| are_told_late) {
        Some((call, f)) => Err(format!("event {call}: this `{f}` may have happened, but its value is not recorded")),
        None => Ok(()),
    }
}

/// Returns whether the values contain keys. Functions without an argument decide: if their value is a pair, it contains
/// a key. If there are none, all arguments must be pairs. The argument of a compare-and-set, which is always a pair,
/// must then be a pair of a key and a pair.
fn has_keys(operations: &[Operation], roles: &mut Roles) -> bool {
    let mut asking = operations.iter().filter(|operation| roles.of(&operation.f) == Role::Asks).peekable();
    if let Some(&first) = asking.peek() {
        // If only the completion is recorded, the result is used in place of the argument.
        let invoked = asking.find(|operation| !Arc::ptr_eq(&operation.input, &operation.output));
        return is_pair(&invoked.unwrap_or(first).input);
    }
    let mut saying = operations.iter().filter(|operation| roles.of(&operation.f) == Role::Says).peekable();
    let is_keyed = |operation: &Operation| match &*operation.f {
        "cas" => keyed(&operation.input).is_some_and(|(_, argument)| is_pair(argument)),
        _ => is_pair(&operation.input),
    };
    saying.peek().is_some() && saying.all(is_keyed)
}

/// Returns whether there are results and none of them repeats the key of its operation. Some clients write `[0 nil]`
/// for "no value".
fn answers_lack_keys(operations: &[Operation], roles: &mut Roles) -> bool {
    let mut answered = operations
        .iter()
        .filter(|operation| roles.of(&operation.f) == Role::Asks)
        .filter(|operation| operation.outcome == Outcome::Ok && !operation.output.is_null())
        .peekable();
    answered.peek().is_some()
        && answered.all(|operation| !is_pair(&operation.output) || operation.output[0] != operation.input[0])
}

fn is_pair(value: &Value) -> bool {
    keyed(value).is_some() && !is_transaction(value)
}
