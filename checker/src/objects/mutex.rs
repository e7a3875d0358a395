//! A lock with an owner: a process can `acquire` it if it is free, and `release` it if it holds it.
//!
//! A process does nothing more after an operation of unknown outcome. So if such an `acquire` took effect, the lock is
//! never released.

use super::model::{Model, OpKind};
use super::object::{Call, Noun, Object};
use serde_json::Value;

/// An operation on a lock, with the process that performed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MutexOp {
    /// Acquired the lock.
    Acquire(u64),
    /// Released the lock.
    Release(u64),
}

/// The model of a lock that is free at first.
#[derive(Clone, Copy, Debug, Default)]
pub struct Mutex;

impl Object for Mutex {
    const NOUN: Noun = Noun { name: "lock", holds: "is", write: "acquire", wrote: "acquired" };

    fn new(initial: &Value) -> Result<Mutex, String> {
        match initial {
            Value::Null => Ok(Mutex),
            other => Err(format!("a lock is free at first; {other} is no state of it")),
        }
    }

    fn op(&mut self, call: &Call) -> Result<Option<MutexOp>, String> {
        let owner = call.operation.process;
        match call.f {
            "acquire" => Ok(call.may_count().then_some(MutexOp::Acquire(owner))),
            "release" => Ok(call.may_count().then_some(MutexOp::Release(owner))),
            _ => Err("is not an operation of a lock (acquire, release)".into()),
        }
    }

    fn obstacle(&self, state: Option<u64>, op: &MutexOp) -> String {
        match *op {
            MutexOp::Release(owner) => {
                format!("the lock is {}, and not held by process {owner}", self.describe_state(state))
            }
            MutexOp::Acquire(_) => format!("the lock is {}", self.describe_state(state)),
        }
    }
}

impl Model for Mutex {
    /// The process that holds the lock, if it is not free.
    type State = Option<u64>;
    type Op = MutexOp;

    fn initial(&self) -> Option<u64> {
        None
    }

    fn step(&self, state: Option<u64>, op: &MutexOp) -> Option<Option<u64>> {
        (self.needs(op) == Some(state)).then(|| self.makes(op)).flatten()
    }

    fn kind(&self, _op: &MutexOp) -> OpKind {
        OpKind::Conditional
    }

    fn needs(&self, op: &MutexOp) -> Option<Option<u64>> {
        match *op {
            MutexOp::Acquire(_) => Some(None),
            MutexOp::Release(owner) => Some(Some(owner)),
        }
    }

    fn makes(&self, op: &MutexOp) -> Option<Option<u64>> {
        match *op {
            MutexOp::Acquire(owner) => Some(Some(owner)),
            MutexOp::Release(_) => Some(None),
        }
    }

    fn describe_op(&self, op: &MutexOp) -> String {
        match op {
            MutexOp::Acquire(_) => "acquire".into(),
            MutexOp::Release(_) => "release".into(),
        }
    }

    fn describe_state(&self, state: Option<u64>) -> String {
        state.map_or_else(|| "free".into(), |owner| format!("held by process {owner}"))
    }
}
