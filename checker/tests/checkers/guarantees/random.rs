//! Random histories of one register. Each read returns nil or any value whose write had begun by then.

use super::operation;
use rand::RngExt;
use serde_json::{Value, json};
use whitewater_checker::{history::Operation, seed::rng};

/// Returns up to eight operations, at most three at a time. Every written value is unique.
pub fn history(seed: u64) -> Vec<Operation> {
    let mut rng = rng(seed, "guarantees");
    let mut operations: Vec<Operation> = Vec::new();
    let (mut open, mut next) = ([None; 3], [0, 1, 2]);
    let mut written = vec![Value::Null];
    for event in 0..16 {
        let slot = rng.random_range(0..3);
        match open[slot].take() {
            None if operations.len() < 8 => {
                let is_write = written.len() < 5 && rng.random_bool(0.4);
                let (f, value) = if is_write { ("write", json!(written.len())) } else { ("read", Value::Null) };
                if is_write {
                    written.push(value.clone());
                }
                open[slot] = Some(operations.len());
                operations.push(operation(next[slot], f, json!(["k", value]), Value::Null, event, None));
            }
            None => {}
            // The outcome stays unknown, and a new process takes the slot.
            Some(_) if rng.random_bool(0.1) => next[slot] += 3,
            Some(at) => {
                let before = &operations[at];
                let is_read = before.f == "read";
                let value =
                    if is_read { written[rng.random_range(0..written.len())].clone() } else { before.input[1].clone() };
                let (process, f, input, call) = (before.process, before.f.clone(), before.input.clone(), before.call);
                operations[at] = operation(process, &f, input, json!(["k", value]), call, Some(event));
            }
        }
    }
    operations
}

/// A written value, and the interval in which its write can have taken effect.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Write {
    pub value: u64,
    pub from: u64,
    pub to: u64,
}

/// Returns the value that an operation of known outcome read or wrote; 0 stands for nil.
pub fn value(operation: &Operation) -> Option<u64> {
    operation.ret.map(|_| operation.output[1].as_u64().unwrap_or_default())
}

pub fn writes(operations: &[Operation]) -> Vec<Write> {
    let write = |write: &Operation| {
        let value = write.input[1].as_u64().expect("a number");
        let tell = operations.iter().filter(|operation| self::value(operation) == Some(value));
        Write { value, from: write.call, to: tell.filter_map(|operation| operation.ret).min().unwrap_or(u64::MAX) }
    };
    operations.iter().filter(|operation| operation.f == "write").map(write).collect()
}

/// Returns every order in which the writes can have taken effect, as lists of values. Each list begins with 0, the
/// initial value.
pub fn orders(writes: &[Write]) -> Vec<Vec<u64>> {
    let mut orders = Vec::new();
    let mut todo = vec![(vec![0], 0)];
    while let Some((order, moment)) = todo.pop() {
        if order.len() == writes.len() + 1 {
            orders.push(order);
            continue;
        }
        for write in writes.iter().filter(|write| !order.contains(&write.value)) {
            // Each write takes effect as early as possible after the previous ones.
            let moment = write.from.max(moment);
            if moment < write.to {
                todo.push(([order.as_slice(), &[write.value]].concat(), moment));
            }
        }
    }
    orders
}
