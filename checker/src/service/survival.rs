//! Determines whether data that was written before a fault was read after it. If none was, the system may have lost all
//! data, and no checker could have detected it.
//!
//! This works for any workload, based on the form of its operations: `[key value]`, or a transaction of steps
//! `[f key value]`. Any other operation is assumed to act on a single object. An answer is informative if it is not
//! what the client itself supplied. It shows data from before a fault in two cases: the same value was written and
//! acknowledged before the fault, or no client ever wrote the value, as with sums and tokens, and the key existed
//! before the fault.

use crate::Record;
use crate::access::{is_on_rows, selected};
use crate::history::{Effect, Operation, Outcome};
use rustc_hash::FxHashMap;
use serde_json::Value;

/// Returns how many of the faults that took effect were outlived by a value, and how many took effect.
pub fn outlived(record: &Record) -> (usize, usize) {
    let felt = record.faults.iter().filter(|fault| fault.evidence.effect == Effect::Installed);
    // A fault that is never healed counts as over when it has begun: a value that is read after that has outlived it.
    let mut open: Vec<(u64, u64)> =
        felt.filter_map(|fault| fault.started.map(|started| (started, fault.healed.unwrap_or(started)))).collect();
    let all = open.len();
    if all == 0 {
        return (0, 0);
    }
    let (mut keys, mut values) = (FxHashMap::default(), FxHashMap::default());
    for operation in record.operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
        let is_known = operation.outcome == Outcome::Ok;
        let time = operation.end_time.filter(|_| is_known).unwrap_or(u64::MAX);
        each_access(operation, &mut |Access { key, given, told }| {
            if is_known && !(given.is_null() && told.is_null()) {
                earliest(keys.entry(key).or_insert(time), time);
            }
            each_scalar(given, &mut |value| earliest(values.entry((key, value)).or_insert(time), time));
        });
    }
    for operation in record.operations.iter().filter(|operation| operation.outcome == Outcome::Ok) {
        each_access(operation, &mut |Access { key, given, told }| {
            if told == given {
                return;
            }
            each_scalar(told, &mut |value| {
                let since = values.get(&(key, value)).or_else(|| keys.get(key)).copied().unwrap_or(u64::MAX);
                open.retain(|(started, over)| since > *started || operation.call_time < *over);
            });
        });
        if open.is_empty() {
            break;
        }
    }
    (all - open.len(), all)
}

fn earliest(known: &mut u64, time: u64) {
    *known = time.min(*known);
}

/// The part of an operation that concerns one key.
struct Access<'a> {
    key: &'a Value,
    /// The value that the client supplied.
    given: &'a Value,
    /// The value in the answer.
    told: &'a Value,
}

fn each_access<'a>(operation: &'a Operation, see: &mut impl FnMut(Access<'a>)) {
    match (&*operation.input, &*operation.output) {
        (_, Value::Array(changes)) if operation.f == "watch" => {
            changes.iter().for_each(|change| see(Access { key: &change[1], given: &Value::Null, told: &change[2] }));
        }
        (Value::Array(given), Value::Array(told)) if given.first().is_some_and(Value::is_array) => {
            for (given, told) in given.iter().zip(told) {
                if is_on_rows(given) {
                    selected(told).for_each(|row| see(Access { key: row.key, given: &Value::Null, told: row.value }));
                } else {
                    see(Access { key: &given[1], given: &given[2], told: &told[2] });
                }
            }
        }
        (Value::Array(given), told) if given.len() == 2 => {
            see(Access { key: &given[0], given: &given[1], told: &told[1] });
        }
        (given, told) => see(Access { key: &Value::Null, given, told }),
    }
}

/// Calls `see` for every scalar in a value, except null.
fn each_scalar<'a>(value: &'a Value, see: &mut impl FnMut(&'a Value)) {
    match value {
        Value::Null => {}
        Value::Array(values) => values.iter().for_each(|value| each_scalar(value, see)),
        Value::Object(values) => values.values().for_each(|value| each_scalar(value, see)),
        scalar => see(scalar),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Evidence, Fault};
    use serde_json::json;

    fn fault(started: u64, healed: u64) -> Fault {
        let evidence = Evidence { effect: Effect::Installed, ..Evidence::default() };
        Fault { started: Some(started), healed: Some(healed), evidence, ..Fault::default() }
    }

    /// Returns how many of two faults, from 10 to 20 and from 50 to 60, are outlived by a value in these operations.
    /// Each operation takes 2.
    fn count(operations: &[(u64, Value, Value)]) -> usize {
        let operation = |(time, input, output): &(u64, Value, Value)| Operation {
            process: 0,
            f: "any".into(),
            input: input.clone().into(),
            outcome: Outcome::Ok,
            output: output.clone().into(),
            error: None,
            found: None,
            node: None,
            call: 0,
            ret: None,
            call_time: *time,
            end_time: Some(time + 2),
        };
        let operations = operations.iter().map(operation).collect();
        let record = Record { operations, faults: vec![fault(10, 20), fault(50, 60)], ..Record::default() };
        outlived(&record).0
    }

    fn write(time: u64, key: &str, value: u64) -> (u64, Value, Value) {
        (time, json!([key, value]), json!([key, value]))
    }

    fn read(time: u64, key: &str, value: impl Into<Value>) -> (u64, Value, Value) {
        (time, json!([key, null]), json!([key, value.into()]))
    }

    #[test]
    fn a_value_outlives_a_fault_if_it_was_acknowledged_before_and_read_after() {
        assert_eq!(count(&[write(1, "x", 7), read(30, "x", 7)]), 1);
        assert_eq!(count(&[write(1, "x", 7), read(70, "x", 7)]), 2);
        assert_eq!(count(&[write(1, "x", 7), read(15, "x", 7)]), 0, "it may be lost when the fault is healed");
        assert_eq!(count(&[write(9, "x", 7), read(30, "x", 7)]), 0, "it was acknowledged during the fault");
        assert_eq!(count(&[write(1, "x", 7), write(30, "x", 8), read(40, "x", 8)]), 0, "what is read is newer");
        assert_eq!(count(&[write(1, "x", 7), read(30, "x", Value::Null)]), 0);
        // The workload uses other keys after each fault.
        assert_eq!(count(&[write(1, "x", 7), read(5, "x", 7), write(30, "y", 8), read(40, "y", 8)]), 0);
    }

    #[test]
    fn operations_of_any_form_tell_it() {
        let add = |time, sum: u64| (time, json!(["c", 1]), json!(["c", [1, sum]]));
        assert_eq!(count(&[add(1, 1), add(30, 2)]), 1);
        let id = |time, id: u64| (time, json!(null), json!(id));
        assert_eq!(count(&[id(1, 1), id(30, 2)]), 1);
        assert_eq!(count(&[id(30, 2), id(40, 3)]), 0);
        let set = |time, elements: &[u64]| read(time, "s", elements);
        assert_eq!(count(&[write(1, "s", 1), write(30, "s", 2), set(40, &[1, 2])]), 1);
        assert_eq!(count(&[write(1, "s", 1), write(30, "s", 2), set(40, &[2])]), 0);
        let append = (1, json!([["append", "x", 1]]), json!([["append", "x", 1]]));
        let txn = |elements| (70, json!([["r", "y", null], ["r", "x", null]]), json!([["r", "y", null], elements]));
        assert_eq!(count(&[append.clone(), txn(json!(["r", "x", [1]]))]), 2);
        assert_eq!(count(&[append, txn(json!(["r", "x", null]))]), 0);
        let bank =
            |time, f: &str| (time, json!(if f == "read" { None } else { Some(json!({"a": 9})) }), json!({"a": 9}));
        assert_eq!(count(&[bank(1, "open"), bank(30, "read")]), 1);
    }
}
