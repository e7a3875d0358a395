//! Converts `["select", {"keys": […], "length": c}, rows]`, `["exists", k, found]` and `["delete", k, found]`.

use super::list;
use crate::access::{deletions, key_text};
use crate::history::{EventIndex, Operation, Outcome};
use crate::transactions::history::rows::{Answer, Function, RowStep};
use crate::transactions::history::{History, NEVER, Op};
use crate::values::as_list;
use rustc_hash::FxHashMap;
use serde_json::Value;

/// Converts the steps on rows of one history.
pub struct RowReader<'a> {
    /// For each key, the invocation of the first transaction that may have deleted it.
    first_deletions: FxHashMap<&'a Value, EventIndex>,
    /// The steps of the current transaction.
    pub steps: Vec<RowStep>,
}

impl<'a> RowReader<'a> {
    pub fn new(operations: &'a [Operation]) -> RowReader<'a> {
        let mut first_deletions = FxHashMap::default();
        for operation in operations {
            for key in deletions(operation) {
                first_deletions.entry(key).or_insert(operation.call);
            }
        }
        RowReader { first_deletions, steps: Vec::new() }
    }

    /// Converts a micro-operation if it is a step on rows, and returns whether it is one. `ops` has the other
    /// micro-operations of the transaction so far.
    pub fn read(
        &mut self,
        history: &mut History,
        operation: &Operation,
        part: &Value,
        ops: &mut Vec<Op>,
    ) -> Result<bool, String> {
        let Some([Value::String(f), key, value]) = part.as_array().map(Vec::as_slice) else { return Ok(false) };
        let deletion = || self.first_deletions.get(key).filter(|&&call| call < operation.ret.unwrap_or(NEVER));
        let found = || match value {
            Value::Bool(true) => Ok(Answer::Present),
            Value::Bool(false) => Ok(Answer::Absent),
            _ => Err(format!("has the answer {value} to `{f}` of {key}, and not true or false")),
        };
        let (function, answer) = match (f.as_str(), operation.outcome) {
            ("append", Outcome::Ok | Outcome::Info) if let Some(call) = deletion() => {
                return Err(format!(
                    "appends to {key}, and was not acknowledged before the deletion of event {call} began; \
                     a row that may be created again cannot be judged"
                ));
            }
            ("r" | "read", Outcome::Ok) if matches!(as_list(value), Some([])) && deletion().is_some() => {
                (Function::Read, Answer::Absent)
            }
            ("select", Outcome::Ok) => return self.select(history, key, value, ops).map(|()| true),
            ("exists", Outcome::Ok) => (Function::Exists, found()?),
            ("delete", Outcome::Ok) => (Function::Delete, found()?),
            ("delete", Outcome::Info) => (Function::Delete, Answer::Unknown),
            ("select" | "exists" | "delete", _) => return Ok(true),
            _ => return Ok(false),
        };
        self.steps.push(RowStep::new(function, history.key(key), answer, ops.len()));
        Ok(true)
    }

    fn select(
        &mut self,
        history: &mut History,
        predicate: &Value,
        rows: &Value,
        ops: &mut Vec<Op>,
    ) -> Result<(), String> {
        let length = predicate["length"].as_u64().and_then(|length| u32::try_from(length).ok());
        let (Some(keys), Some(length @ 1..)) = (predicate["keys"].as_array(), length) else {
            return Err(format!("selects by {predicate}, which needs a list `keys` and a `length` of at least 1"));
        };
        let rows = rows.as_object().ok_or_else(|| format!("selects what is not a map from keys to lists: {rows}"))?;
        let names: Vec<String> = keys.iter().map(key_text).collect();
        let mut all = Vec::from_iter(keys.iter().zip(&names).map(|(key, name)| (key, rows.get(name))));
        let unasked = rows.iter().filter(|(name, _)| !names.contains(name));
        let unasked = Vec::from_iter(unasked.map(|(name, row)| (Value::from(name.as_str()), row)));
        all.extend(unasked.iter().map(|(key, row)| (key, Some(*row))));
        for (index, (key, row)) in all.into_iter().enumerate() {
            let number = history.key(key);
            let op = row.map(|row| list(history, (key, number), row)).transpose()?;
            let answer = match op {
                None => Answer::Absent,
                Some(_) if index >= keys.len() => Answer::Unasked,
                Some(Op::List { len, .. }) if len >= length => Answer::Present,
                Some(_) => Answer::TooShort,
            };
            let step = RowStep::new(Function::Select, number, answer, ops.len());
            self.steps.push(RowStep { length, continues: index > 0, ..step });
            ops.extend(op);
        }
        Ok(())
    }
}
