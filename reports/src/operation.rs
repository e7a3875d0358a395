//! The properties of operations that reports show: whether the client was served, the latency, and a text.

use crate::{axis, text};
use serde_json::Value;
use std::{collections::BTreeMap, fmt};
use whitewater_model::{
    history::{Operation, Outcome},
    store::is_transaction,
};

/// Returns the outcome as reports show it. A compare-and-set that found another value counts as served, because the client
/// got an answer. The availability in the results counts it in the same way.
pub fn fate(operation: &Operation) -> Outcome {
    if is_mismatch(operation) { Outcome::Ok } else { operation.outcome }
}

/// Returns whether the operation is a compare-and-set that found another value.
pub fn is_mismatch(operation: &Operation) -> bool {
    operation.outcome == Outcome::Fail && (operation.found.is_some() || operation.error.as_deref() == Some("mismatch"))
}

/// Returns the latency in ms. If the operation never completed, the client waited until the end of the run.
pub fn latency_ms(operation: &Operation, run_end: u64) -> f64 {
    operation.end_time.unwrap_or(run_end).saturating_sub(operation.call_time) as f64 / 1e6
}

/// The names of the functions in a history, the most frequent first.
#[derive(Debug)]
pub struct Functions<'a>(Vec<&'a str>);

impl<'a> Functions<'a> {
    /// Collects the functions of these operations.
    pub fn of(operations: &'a [Operation]) -> Functions<'a> {
        let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
        for operation in operations {
            *counts.entry(&operation.f).or_default() += 1;
        }
        let mut names: Vec<_> = counts.into_iter().collect();
        names.sort_by_key(|&(name, count)| (std::cmp::Reverse(count), name));
        Functions(names.into_iter().map(|(name, _)| name).collect())
    }

    pub fn names(&self) -> impl Iterator<Item = &'a str> {
        self.0.iter().copied()
    }

    /// Returns the position of a function, or 0 if it is unknown.
    pub fn position(&self, f: &str) -> usize {
        self.0.iter().position(|name| *name == f).unwrap_or(0)
    }
}

/// The numbers of operations that completed in a period, by the position of their [`fate`] among the outcomes.
pub type Bucket = [u64; 3];

/// The completions during the whole run, in periods of equal length.
#[derive(Debug)]
pub struct Buckets {
    /// The length of a period in ns, a round number.
    pub width: u64,
    /// The periods in order, beginning at 0.
    pub buckets: Vec<Bucket>,
}

impl Buckets {
    /// Counts the completions in about 150 periods.
    pub fn of(operations: &[Operation], end: u64) -> Buckets {
        let width = axis::step(end, 150).max(1_000_000);
        let mut buckets = vec![Bucket::default(); end.div_ceil(width).max(1) as usize];
        let last = buckets.len() - 1;
        for operation in operations {
            let Some(time) = operation.end_time else { continue };
            buckets[last.min((time / width) as usize)][fate(operation) as usize] += 1;
        }
        Buckets { width, buckets }
    }

    /// Converts the number of completions in one period to a rate per second.
    pub fn rate(&self, completions: u64) -> f64 {
        completions as f64 * 1e9 / self.width as f64
    }
}

/// An operation in words: the function, the keys, and the argument with the result, such as `read`, `k7` and `→ 3`.
#[derive(Debug, PartialEq, Eq)]
pub struct Sentence<'a> {
    pub f: &'a str,
    pub is_transaction: bool,
    /// The key, or the keys of a transaction.
    pub keys: Vec<String>,
    /// The argument and the result. Those of a transaction contain its keys.
    pub value: String,
}

impl<'a> Sentence<'a> {
    pub fn new(operation: &'a Operation) -> Sentence<'a> {
        let input = &*operation.input;
        let output = (operation.outcome == Outcome::Ok).then_some(&*operation.output);
        let f = operation.f.as_str();
        if is_transaction(input) {
            let done = output.filter(|output| is_transaction(output));
            let steps: Vec<&[Value]> = steps(done.unwrap_or(input)).collect();
            let keys = steps.iter().filter_map(|step| step.get(1)).flat_map(keys_of).map(plain).collect();
            let value = steps.iter().map(|step| step_text(step, done.is_some())).collect::<Vec<_>>().join(", ");
            return Sentence { f, is_transaction: true, keys, value };
        }
        let is_cas = f == "cas";
        let split = |value: &'a Value| match value.as_array().map(Vec::as_slice) {
            // The argument of a compare-and-set without a key has the same form: `[old, new]`.
            Some([key, value]) if !is_cas || value.is_array() => (Some(key), value),
            _ => (None, value),
        };
        let (key, argument) = split(input);
        // A watch has no key, and may return two changes.
        let result = output.map(|output| if f == "watch" { output } else { split(output).1 });
        let result = result.filter(|result| *result != argument || f == "read");
        let argument = match argument.as_array().map(Vec::as_slice) {
            Some([old, new]) if is_cas => Some(format!("{} → {}", plain(old), plain(new))),
            _ => (!argument.is_null()).then_some(plain(argument)),
        };
        let result = result.map(|result| format!("→ {}", plain(result)));
        let found = operation.found.as_ref().map(|found| format!("met {}", plain(found)));
        let value = [argument, result, found].into_iter().flatten().collect::<Vec<_>>().join(" ");
        Sentence { f, is_transaction: false, keys: key.into_iter().map(plain).collect(), value }
    }
}

/// Formats the sentence, such as `read k7 → 3`.
impl fmt::Display for Sentence<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.keys.first().filter(|_| !self.is_transaction).map(String::as_str);
        let parts = [Some(self.f), key, Some(self.value.as_str())].into_iter().flatten();
        f.write_str(&parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" "))
    }
}

/// Returns the steps of a transaction, such as `["append", "k1", 5]`.
fn steps(transaction: &Value) -> impl Iterator<Item = &[Value]> {
    transaction.as_array().into_iter().flatten().filter_map(|step| step.as_array().map(Vec::as_slice))
}

/// Returns the key of a step, or the keys of its predicate.
fn keys_of(subject: &Value) -> &[Value] {
    subject["keys"].as_array().map_or(std::slice::from_ref(subject), Vec::as_slice)
}

fn step_text(step: &[Value], is_done: bool) -> String {
    let mut words = step.iter().take(2).flat_map(keys_of).map(plain).collect::<Vec<_>>().join(" ");
    if let Some(length) = step.get(1).and_then(|predicate| predicate.get("length")) {
        words += &format!(" with length ≥ {length}");
    }
    let has_answer =
        |function: &Value| matches!(function.as_str(), Some("r" | "read" | "select" | "exists" | "delete"));
    match step.get(2) {
        Some(value) if !has_answer(&step[0]) => format!("{words} {}", plain(value)),
        Some(value) if is_done => format!("{words} → {}", plain(value)),
        _ => words,
    }
}

fn plain(value: &Value) -> String {
    if value.is_null() { "nil".to_owned() } else { text::plain(value) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn operations_are_told_with_their_keys() {
        let told = |f: &str, input: Value, output: Value, outcome| {
            let operation = Operation {
                process: 1,
                f: f.into(),
                input: input.into(),
                outcome,
                output: output.into(),
                error: None,
                found: None,
                node: None,
                call: 0,
                ret: None,
                call_time: 0,
                end_time: None,
            };
            let sentence = Sentence::new(&operation);
            (sentence.keys.join(" "), sentence.to_string())
        };
        let transaction = json!([["append", "k1", 5], ["r", "k2", null]]);
        let rows = json!([["select", {"keys": ["k1", "k2"], "length": 2}, null], ["delete", "k3", null]]);
        let done = json!([["append", "k1", 5], ["r", "k2", [1, 2]]]);
        let cases = [
            (told("read", json!(["k7", null]), json!(["k7", 3]), Outcome::Ok), "k7", "read k7 → 3"),
            (told("read", json!(["k7", null]), json!(["k7", null]), Outcome::Ok), "k7", "read k7 → nil"),
            (told("write", json!([7, 3]), json!([7, 3]), Outcome::Ok), "7", "write 7 3"),
            (told("cas", json!(["k7", [3, 4]]), Value::Null, Outcome::Info), "k7", "cas k7 3 → 4"),
            (told("cas", json!([3, 4]), json!([3, 4]), Outcome::Ok), "", "cas 3 → 4"),
            (told("generate", Value::Null, json!(9), Outcome::Ok), "", "generate → 9"),
            (told("txn", transaction.clone(), Value::Null, Outcome::Info), "k1 k2", "txn append k1 5, r k2"),
            (told("txn", rows, Value::Null, Outcome::Info), "k1 k2 k3", "txn select k1 k2 with length ≥ 2, delete k3"),
            (told("txn", transaction, done, Outcome::Ok), "k1 k2", "txn append k1 5, r k2 → [1,2]"),
        ];
        for ((keys, text), expected_keys, expected) in cases {
            assert_eq!((keys.as_str(), text.as_str()), (expected_keys, expected));
        }
    }
}
