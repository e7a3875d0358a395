//! A register with read, write and compare-and-set, and the conversion of recorded operations.
//!
//! The value of an operation is `[key, value]`. The conversion depends on the outcome:
//! - A `read` that completed saw its value. Any other `read` says nothing and is omitted.
//! - A `delete` is a `write` of nil.
//! - A `write` or `cas` of unknown outcome may take effect at any later time, or never.
//! - A failed `cas` that reports the current value in `found` is a read of that value.
//! - A failed `cas` with the error `mismatch`, but without `found`, saw some other value than it expected.
//! - Any other failed operation did not take effect, and is omitted.

use super::model::{Model, OpKind};
use super::object::{Call, Item, Noun, Object};
use crate::history::{MISMATCH, Outcome};
use crate::{keyed::keyed, values::Values};
use serde_json::Value;

/// A value of the register, as its number in the table of the [`CasRegister`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ValueId(u32);

impl ValueId {
    /// Stands for the value that a failed compare-and-set met, if the client did not report it. No register holds it.
    pub const OTHER: ValueId = ValueId(u32::MAX);

    /// Returns the number. Values are numbered from 0 without gaps.
    pub fn number(self) -> u32 {
        self.0
    }
}

/// An operation on a register, with its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterOp {
    Read(ValueId),
    Write(ValueId),
    /// Found `old`, as expected, and stored `new`.
    Cas {
        old: ValueId,
        new: ValueId,
    },
    /// Expected `old`, but found `found` and did not change it. If `old` and `found` are equal, no correct register
    /// answers like this. `found` may be [`ValueId::OTHER`].
    Met {
        old: ValueId,
        /// The value that would have been stored.
        new: ValueId,
        found: ValueId,
    },
}

/// A register with an initial value. Values are arbitrary JSON, and equal if they are written alike. They are numbered
/// in order of appearance, so that the search compares integers.
#[derive(Clone, Debug)]
pub struct CasRegister {
    values: Values,
}

impl CasRegister {
    /// For callers that do not import [`Object`].
    #[doc(hidden)]
    pub fn entry(&mut self, operation: &crate::history::Operation) -> Result<Option<super::Entry<RegisterOp>>, String> {
        Object::entry(self, operation)
    }

    /// Creates a register that holds `initial`; `Null` means no value.
    pub fn new(initial: &Value) -> CasRegister {
        let mut register = CasRegister { values: Values::default() };
        register.intern(initial);
        register
    }

    /// Returns the number of a value. A value that has not been seen before gets the next number.
    pub fn intern(&mut self, value: &Value) -> ValueId {
        ValueId(self.values.number(value))
    }

    fn text(&self, id: ValueId) -> String {
        if id == ValueId::OTHER { "another value".to_owned() } else { self.values.text(id.0) }
    }
}

impl Object for CasRegister {
    const NOUN: Noun = Noun { name: "register", holds: "holds", write: "write", wrote: "wrote" };

    fn new(initial: &Value) -> Result<CasRegister, String> {
        Ok(CasRegister::new(initial))
    }

    fn op(&mut self, call: &Call) -> Result<Option<RegisterOp>, String> {
        match call.f {
            "read" if call.is_ok() => Ok(Some(RegisterOp::Read(self.intern(call.answered()?)))),
            "read" => Ok(None),
            "write" => Ok(call.may_count().then(|| RegisterOp::Write(self.intern(call.argument)))),
            "delete" => Ok(call.may_count().then(|| RegisterOp::Write(self.intern(&Value::Null)))),
            "cas" => {
                let (old, new) = keyed(call.argument).ok_or("does not have a value [key, [old, new]]")?;
                let (old, new) = (self.intern(old), self.intern(new));
                Ok(match (call.outcome, &call.operation.found) {
                    // If the outcome is unknown and the value would not change, the operation says nothing.
                    (Outcome::Info, _) if old == new => None,
                    (Outcome::Ok | Outcome::Info, _) => Some(RegisterOp::Cas { old, new }),
                    (Outcome::Fail, Some(found)) => Some(RegisterOp::Met { old, new, found: self.intern(found) }),
                    (Outcome::Fail, None) => {
                        let is_compared = call.operation.error.as_deref() == Some(MISMATCH);
                        is_compared.then_some(RegisterOp::Met { old, new, found: ValueId::OTHER })
                    }
                })
            }
            _ => Err("is not an operation of a register (read, write, cas)".into()),
        }
    }

    fn values(&self) -> Option<&Values> {
        Some(&self.values)
    }

    fn saw(&self, op: &RegisterOp) -> Vec<Item> {
        self.needs(op).map(|value| Item::of(value.0)).into_iter().collect()
    }

    fn wrote(&self, op: &RegisterOp) -> Vec<Item> {
        self.makes(op).map(|value| Item::of(value.0)).into_iter().collect()
    }

    fn held_at_first(&self) -> Vec<Item> {
        vec![Item::of(self.initial().0)]
    }

    fn obstacle(&self, state: ValueId, op: &RegisterOp) -> String {
        match *op {
            RegisterOp::Met { old, found, .. } if old == found || found == ValueId::OTHER => {
                "meeting the value it expects, it succeeds".into()
            }
            _ => match self.needs(op) {
                Some(needed) => format!("it saw {} and not {}", self.text(needed), self.text(state)),
                None => "it comes to nothing".into(),
            },
        }
    }
}

impl Model for CasRegister {
    type State = ValueId;
    type Op = RegisterOp;

    fn initial(&self) -> ValueId {
        ValueId(0)
    }

    fn step(&self, state: ValueId, op: &RegisterOp) -> Option<ValueId> {
        match *op {
            RegisterOp::Read(value) => (state == value).then_some(state),
            RegisterOp::Write(value) => Some(value),
            RegisterOp::Cas { old, new } => (state == old).then_some(new),
            RegisterOp::Met { old, found: ValueId::OTHER, .. } => (state != old).then_some(state),
            RegisterOp::Met { old, found, .. } => (state == found && found != old).then_some(state),
        }
    }

    fn kind(&self, op: &RegisterOp) -> OpKind {
        match *op {
            RegisterOp::Write(_) => OpKind::Overwrite,
            // A compare-and-set from a value to itself is possible in one state and does not change it, so it is pure.
            RegisterOp::Cas { old, new } if old != new => OpKind::Conditional,
            _ => OpKind::Pure,
        }
    }

    fn needs(&self, op: &RegisterOp) -> Option<ValueId> {
        match *op {
            RegisterOp::Read(value) | RegisterOp::Cas { old: value, .. } => Some(value),
            RegisterOp::Write(_) | RegisterOp::Met { found: ValueId::OTHER, .. } => None,
            // If the operation failed although it found the expected value, it is possible in no state.
            RegisterOp::Met { old, found, .. } => (found != old).then_some(found),
        }
    }

    fn avoids(&self, op: &RegisterOp) -> Option<ValueId> {
        if let RegisterOp::Met { old, found: ValueId::OTHER, .. } = *op { Some(old) } else { None }
    }

    fn makes(&self, op: &RegisterOp) -> Option<ValueId> {
        match *op {
            RegisterOp::Write(value) => Some(value),
            RegisterOp::Cas { old, new } if old != new => Some(new),
            _ => None,
        }
    }

    fn describe_op(&self, op: &RegisterOp) -> String {
        match *op {
            RegisterOp::Read(value) => format!("read → {}", self.text(value)),
            RegisterOp::Write(value) => format!("write {}", self.text(value)),
            RegisterOp::Cas { old, new } => format!("cas {} → {}", self.text(old), self.text(new)),
            RegisterOp::Met { old, new, found } => {
                format!("cas {} → {} met {}", self.text(old), self.text(new), self.text(found))
            }
        }
    }

    fn describe_state(&self, state: ValueId) -> String {
        self.text(state)
    }
}
