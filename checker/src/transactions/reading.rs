//! Converts operations to transactions. The format is that of `history.jsonl` and of Elle's histories: lists of
//! `["append", k, v]`, `["w", k, v]` and `["r", k, seen]`. Lists also have the steps of [`rows`].

mod rows;

use super::history::{History, INITIAL, NEVER, Op};
use super::key_type::KeyType;
use crate::history::{Operation, Outcome};
use crate::{
    Violation,
    access::is_on_rows,
    impossible::impossible_value,
    values::{as_list, value_text},
};
use rows::RowReader;
use serde_json::Value;

/// Converts all operations.
///
/// # Errors
/// Returns a sentence about an operation that does not fit this type of key, or that writes a value that was written
/// before.
pub fn read(kind: KeyType, operations: &[Operation]) -> Result<History, String> {
    let history = read_with_repeats(kind, operations)?;
    repeat(&history, operations).map_or(Ok(history), Err)
}

/// Returns a sentence about the first operation that writes a value that was written before.
pub(super) fn repeat(history: &History, operations: &[Operation]) -> Option<String> {
    let (id, version) = history.repeat()?;
    let Operation { call, f, .. } = &operations[id as usize];
    let (key, value) = (history.key_text(history.version_of(version).key), history.version_text(version));
    Some(format!(
        "event {call}: `{f}` writes {value} to {key}, which was written before; what was read could be either"
    ))
}

/// As [`read`], but a value may be written more than once.
pub(super) fn read_with_repeats(kind: KeyType, operations: &[Operation]) -> Result<History, String> {
    let mut history = History::new(kind);
    let (mut ops, mut rows) = (Vec::new(), RowReader::new(operations));
    for operation in operations {
        let refuse = |reason: String| format!("event {}: `{}` {reason}", operation.call, operation.f);
        let parts = parts(operation).map_err(refuse)?;
        ops.clear();
        rows.steps.clear();
        for part in parts {
            if kind == KeyType::ListAppend && rows.read(&mut history, operation, part, &mut ops).map_err(refuse)? {
                continue;
            }
            ops.extend(micro_operation(&mut history, kind, part, operation.outcome).map_err(refuse)?);
        }
        let places = (operation.call, operation.ret.unwrap_or(NEVER));
        // The history remembers the error, which is a repeated value.
        let _ = history.push(operation.process, operation.outcome, places, &ops);
        history.push_rows(&rows.steps);
    }
    Ok(history)
}

/// Returns a violation for each successful read of a list that returned something else. Returns none if the operations
/// are not those of lists.
pub fn non_lists(operations: &[Operation]) -> Vec<Violation> {
    let mut violations = Vec::new();
    for operation in operations {
        let is_of_lists =
            |parts: &&[Value]| parts.iter().all(|part| is_read(part) || is_on_rows(part) || part[0] == "append");
        let Some(parts) = parts(operation).ok().filter(is_of_lists) else { return Vec::new() };
        for part in parts.iter().filter(|part| operation.outcome == Outcome::Ok && is_read(part)) {
            if as_list(&part[2]).is_none() {
                let key = part[1].as_str().map_or_else(|| value_text(&part[1]), str::to_owned);
                violations.push(impossible_value(operation, (&key, "list", "[]"), &part[2], "that is not a list"));
            }
        }
    }
    violations
}

/// Returns the micro-operations: those of the answer if the transaction succeeded, otherwise those of the invocation.
fn parts(operation: &Operation) -> Result<&[Value], String> {
    let Value::Array(called) = &*operation.input else {
        return Err(format!("does not have a list of micro-operations, but {}", operation.input));
    };
    if operation.outcome != Outcome::Ok {
        return Ok(called);
    }
    let answered = operation.output.as_array().map_or(&[][..], Vec::as_slice);
    let fits = |(called, answered): (&Value, &Value)| {
        let has_answer = is_read(called) || is_on_rows(called);
        called[0] == answered[0] && called[1] == answered[1] && (has_answer || called[2] == answered[2])
    };
    match called.len() == answered.len() && called.iter().zip(answered).all(fits) {
        true => Ok(answered),
        false => Err(format!("is answered with other micro-operations than it began: {}", operation.output)),
    }
}

fn is_read(part: &Value) -> bool {
    matches!(part[0].as_str(), Some("r" | "read"))
}

/// Converts the list that was read of a key, which is given with its number.
fn list(history: &mut History, (key, number): (&Value, u32), value: &Value) -> Result<Op, String> {
    let elements = as_list(value).ok_or_else(|| format!("reads from {key} what is not a list: {value}"))?;
    let versions: Vec<u32> = elements.iter().map(|element| history.version(number, element)).collect();
    Ok(history.list(number, versions))
}

/// Converts a micro-operation. Returns `None` for a read whose answer is unknown.
fn micro_operation(history: &mut History, kind: KeyType, part: &Value, outcome: Outcome) -> Result<Option<Op>, String> {
    let Some([f, key, value]) = part.as_array().map(Vec::as_slice) else {
        return Err(format!("has a micro-operation that is not [f key value], but {part}"));
    };
    let number = history.key(key);
    match (f.as_str().unwrap_or_default(), kind) {
        ("append", KeyType::ListAppend) | ("w" | "write", KeyType::RwRegister) => {
            if value.is_null() {
                return Err(format!("writes nothing to {key}"));
            }
            Ok(Some(Op::Write { key: number, version: history.version(number, value) }))
        }
        ("r" | "read", _) if outcome != Outcome::Ok => Ok(None),
        ("r" | "read", KeyType::RwRegister) => {
            let version = if value.is_null() { INITIAL } else { history.version(number, value) };
            Ok(Some(Op::Value { key: number, version }))
        }
        ("r" | "read", KeyType::ListAppend) => list(history, (key, number), value).map(Some),
        (f, _) => {
            Err(format!("has the micro-operation `{f}`, which is none of {} ({})", kind.name(), kind.functions()))
        }
    }
}
