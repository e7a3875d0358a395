//! A counter: numbers are added, and the sum is read.

use super::model::{Model, OpKind};
use super::object::{Call, Noun, Object};
use crate::{keyed::keyed, number};
use serde_json::Value;

/// An operation on a counter, with its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CounterOp {
    /// Added this number.
    Add(i64),
    /// Added a number and returned the new sum.
    AddAndGet {
        /// The number that was added.
        delta: i64,
        /// The sum after the addition.
        sum: i64,
    },
    /// Returned this sum.
    Read(i64),
}

impl CounterOp {
    /// Returns the number that the operation adds, which is 0 for a read.
    pub(crate) fn delta(self) -> i64 {
        match self {
            CounterOp::Add(delta) | CounterOp::AddAndGet { delta, .. } => delta,
            CounterOp::Read(_) => 0,
        }
    }

    /// Returns the sum that the operation returned.
    pub(crate) fn sum(self) -> Option<i128> {
        match self {
            CounterOp::Read(sum) | CounterOp::AddAndGet { sum, .. } => Some(sum.into()),
            CounterOp::Add(_) => None,
        }
    }
}

/// The model of a counter. The sum is an `i128`, so adding 64-bit numbers does not overflow it.
#[derive(Clone, Debug)]
pub struct Counter {
    /// The initial value. `None` if the counter is absent until the first addition; then it is 0, and a read may return
    /// nil.
    initial: Option<i64>,
    /// The sum of the sizes of all changes. The counter never gets further from its initial value.
    reach: u128,
}

impl Object for Counter {
    const NOUN: Noun = Noun { name: "counter", holds: "holds", write: "add", wrote: "added" };

    fn new(initial: &Value) -> Result<Counter, String> {
        match initial {
            Value::Null => Ok(Counter { initial: None, reach: 0 }),
            other => match other.as_i64() {
                Some(initial) => Ok(Counter { initial: Some(initial), reach: 0 }),
                None => Err(format!("a counter holds a whole number at first, and not {other}")),
            },
        }
    }

    fn op(&mut self, call: &Call) -> Result<Option<CounterOp>, String> {
        // An operation without a number adds (or subtracts) 1.
        let amount = || match call.argument {
            Value::Null => Ok(1),
            other => other.as_i64().ok_or_else(|| "does not have a whole number of 64 bits".to_owned()),
        };
        self.reach += u128::from(amount().map_or(0, i64::unsigned_abs));
        let negative = || amount()?.checked_neg().ok_or_else(|| "has a number that is too large".to_owned());
        match call.f {
            "read" if !call.is_ok() => Ok(None),
            "read" => match (call.answered()?, self.initial) {
                (Value::Null, None) => Ok(Some(CounterOp::Read(0))),
                (sum, _) => match sum.as_i64() {
                    Some(sum) => Ok(Some(CounterOp::Read(sum))),
                    None => Err("completed without a whole number".into()),
                },
            },
            "add" | "increment" => Ok(call.may_count().then_some(CounterOp::Add(amount()?))),
            "decrement" => Ok(call.may_count().then_some(CounterOp::Add(negative()?))),
            "add-and-get" => {
                let delta = amount()?;
                if !call.is_ok() {
                    return Ok(call.may_count().then_some(CounterOp::Add(delta)));
                }
                let sum = match call.answered()?.as_array().map(Vec::as_slice) {
                    Some([added, sum]) if added.as_i64() == Some(delta) => sum.as_i64(),
                    _ => None,
                };
                sum.map(|sum| Some(CounterOp::AddAndGet { delta, sum }))
                    .ok_or_else(|| format!("completed without [{delta} sum]"))
            }
            _ => Err("is not an operation of a counter (add, increment, decrement, add-and-get, read)".into()),
        }
    }

    fn objection(&self, f: &str, answer: &Value) -> Option<&'static str> {
        let sum = match f {
            "read" => answer,
            "add-and-get" => keyed(answer)?.1,
            _ => return None,
        };
        if !number::is_whole(sum) {
            return Some("a counter holds a whole number");
        }
        let stays_small = i64::try_from(self.reach + self.initial().unsigned_abs()).is_ok();
        (stays_small && !sum.is_i64()).then_some("all changes together cannot lead to that")
    }
}

impl Model for Counter {
    type State = i128;
    type Op = CounterOp;

    fn initial(&self) -> i128 {
        self.initial.unwrap_or(0).into()
    }

    fn step(&self, state: i128, op: &CounterOp) -> Option<i128> {
        match *op {
            CounterOp::Read(sum) => (state == sum.into()).then_some(state),
            CounterOp::Add(delta) => Some(state + i128::from(delta)),
            CounterOp::AddAndGet { delta, sum } => Some(state + i128::from(delta)).filter(|after| *after == sum.into()),
        }
    }

    fn kind(&self, op: &CounterOp) -> OpKind {
        if op.delta() == 0 { OpKind::Pure } else { OpKind::General }
    }

    fn needs(&self, op: &CounterOp) -> Option<i128> {
        Some(op.sum()? - i128::from(op.delta()))
    }

    fn needs_all_changes(&self) -> bool {
        true
    }

    fn describe_op(&self, op: &CounterOp) -> String {
        match *op {
            CounterOp::Read(sum) => format!("read → {sum}"),
            CounterOp::Add(delta) => format!("add {delta}"),
            CounterOp::AddAndGet { delta, sum } => format!("add {delta} → {sum}"),
        }
    }

    fn describe_state(&self, state: i128) -> String {
        state.to_string()
    }
}
