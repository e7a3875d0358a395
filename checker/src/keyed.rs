//! Reads keys and answers from recorded operations. The value of an operation on one of several objects is
//! `[key, value]`.

use super::values::value_text;
use crate::history::Operation;
use serde_json::Value;
use std::{borrow::Cow, collections::BTreeMap};

/// Returns the two parts of `[a, b]`, or `None` if the value does not have this form.
pub fn keyed(value: &Value) -> Option<(&Value, &Value)> {
    match value.as_array()?.as_slice() {
        [key, value] => Some((key, value)),
        _ => None,
    }
}

/// Returns the key of an operation as text.
///
/// # Errors
/// If the operation has no key: a sentence that names it.
pub fn key_of(operation: &Operation) -> Result<Cow<'_, str>, String> {
    let wrong = || format!("event {}: `{}` does not have a value [key, …]", operation.call, operation.f);
    let (key, _) = keyed(&operation.input).ok_or_else(wrong)?;
    Ok(key.as_str().map_or_else(|| Cow::Owned(value_text(key)), Cow::Borrowed))
}

/// Returns the operations on each object, in their order, by the key as text.
///
/// # Errors
/// If an operation has no key, or its function is not one of `functions`: a sentence that names it. In the second case,
/// `expected` completes the sentence, such as "an add or a read" in "`pop` is not an add or a read".
pub fn by_key<'a>(
    operations: &'a [Operation],
    functions: &[&str],
    expected: &str,
) -> Result<BTreeMap<String, Vec<&'a Operation>>, String> {
    let mut keys: BTreeMap<String, Vec<&Operation>> = BTreeMap::new();
    for operation in operations {
        let Operation { call, f, .. } = operation;
        if !functions.contains(&f.as_str()) {
            return Err(format!("event {call}: `{f}` is not {expected}"));
        }
        keys.entry(key_of(operation)?.into_owned()).or_default().push(operation);
    }
    Ok(keys)
}

/// Returns the answer of a successful operation, without its key.
///
/// # Errors
/// If the answer has no key, or the key of another object: a sentence that names the operation.
pub fn answer(operation: &Operation) -> Result<&Value, String> {
    let Operation { call, f, input, output, .. } = operation;
    match (keyed(input), keyed(output)) {
        (Some((key, _)), Some((answered_key, answer))) if answered_key == key => Ok(answer),
        (_, None) => Err(format!("event {call}: `{f}` completed without a value [key, …]")),
        _ => Err(format!("event {call}: `{f}` asked for one key and was answered for another")),
    }
}
