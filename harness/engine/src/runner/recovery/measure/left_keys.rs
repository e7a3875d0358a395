//! Sends the changes after the final reads to keys whose last change has failed. A fault may have left them locked, and the
//! workload has moved on to new keys.

use crate::{
    checker::is_served,
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Operation, ProcessId},
    lock,
};
use serde_json::{Value, json};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex},
};

/// The functions, and the steps of transactions, that a key has to accept whatever its value is.
const UNCONDITIONAL: [&str; 6] = ["write", "add", "add-and-get", "enqueue", "append", "w"];
const TRANSACTION: &str = "txn";
/// Each key costs an operation at the test's rate. Those with the most failures in a row are chosen.
const KEYS_MAX: usize = 10;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Target {
    /// The function of the operation.
    function: String,
    /// The same, or the name of a step.
    change: String,
    key: String,
}

/// The keys whose last change has failed.
#[derive(Clone)]
pub(crate) struct LeftKeys(Arc<Mutex<VecDeque<Target>>>);

/// Returns the unconditional changes of an operation, each with its argument.
fn changes<'a>(function: &str, value: &'a Value) -> Vec<(Target, &'a Value)> {
    let change = |change: &str, key: &Value, argument: &'a Value| {
        let (function, key) = (function.to_owned(), key.as_str()?.to_owned());
        if UNCONDITIONAL.contains(&change) {
            Some((Target { function, change: change.to_owned(), key }, argument))
        } else {
            None
        }
    };
    if function != TRANSACTION {
        return Vec::from_iter(change(function, &value[0], &value[1]));
    }
    let steps = value.as_array().into_iter().flatten();
    steps.filter_map(|step| change(step[0].as_str()?, &step[1], &step[2])).collect()
}

impl LeftKeys {
    pub fn of(workload: &[Operation]) -> LeftKeys {
        let mut failures = BTreeMap::new();
        for operation in workload {
            for (target, _) in changes(&operation.f, &operation.input) {
                let count = failures.entry(target).or_insert(0_usize);
                *count = if is_served(operation) { 0 } else { *count + 1 };
            }
            // A deleted row may be gone for good.
            for step in operation.input.as_array().into_iter().flatten().filter(|step| step[0] == "delete") {
                failures.retain(|target, _| step[1] != target.key);
            }
        }
        let mut left = Vec::from_iter(failures.into_iter().filter(|(_, count)| *count > 0));
        left.sort_by_key(|(_, count)| Reverse(*count));
        LeftKeys(Arc::new(Mutex::new(left.into_iter().take(KEYS_MAX).map(|(target, _)| target).collect())))
    }

    /// Returns a key that this function has not changed again.
    pub fn of_function(&self, function: &str) -> Option<String> {
        lock(&self.0).iter().find(|target| target.function == function).map(|target| target.key.clone())
    }

    /// Returns the first change of an operation for the next key of its kind, if there is one.
    fn redirect(&self, invocation: &Invocation) -> Option<Invocation> {
        let (own, argument) = changes(&invocation.f, &invocation.value).into_iter().next()?;
        let mut left = lock(&self.0);
        let position = left.iter().position(|target| target.function == own.function && target.change == own.change)?;
        let target = left.remove(position)?;
        let value = match target.function.as_str() {
            TRANSACTION => json!([[target.change, target.key, argument]]),
            _ => json!([target.key, argument]),
        };
        left.push_back(target);
        Some(Invocation::new(&invocation.f, value))
    }
}

/// A generator whose changes go to the left keys, until each has accepted one.
pub(crate) struct ToLeftKeys {
    pub inner: Box<dyn Generator>,
    pub keys: LeftKeys,
}

impl Generator for ToLeftKeys {
    fn next(&mut self, now_ns: u64, process: ProcessId) -> Next {
        match self.inner.next(now_ns, process) {
            Next::Invoke(invocation) => Next::Invoke(self.keys.redirect(&invocation).unwrap_or(invocation)),
            other => other,
        }
    }

    fn complete(&mut self, completion: &Event) {
        if completion.kind == EventType::Ok {
            for (changed, _) in changes(&completion.f, &completion.value) {
                lock(&self.keys.0).retain(|target| *target != changed);
            }
        }
        self.inner.complete(completion);
    }
}
