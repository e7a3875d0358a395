//! A set: `add` and `remove` change one element, and `read` returns all elements.

use super::interner::Interner;
use super::model::{Model, OpKind};
use super::object::{Call, Noun, Object};
use crate::values::{Values, as_list};
use serde_json::Value;
use std::collections::BTreeSet;
use std::rc::Rc;

/// An operation on a set, with its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetOp {
    /// Added this element if it was absent.
    Add(u32),
    /// Removed this element if it was present.
    Remove(u32),
    /// Returned the elements of this state.
    Read(u32),
}

/// The model of a set of any values. A state is the interned list of the elements' numbers, in ascending order.
#[derive(Debug, Default)]
pub struct Set {
    values: Values,
    states: Interner<[u32]>,
}

impl Set {
    /// Returns the elements of a state, by number, in ascending order.
    pub fn elements(&self, state: u32) -> Rc<[u32]> {
        self.states.get(state)
    }

    /// Returns the state with these elements. Duplicates are kept, so that a read that returned an element twice
    /// matches no state that a correct set can have.
    fn state(&mut self, elements: &Value) -> Result<u32, String> {
        let elements = as_list(elements).ok_or("does not have a set of elements")?;
        let mut numbers: Vec<u32> = elements.iter().map(|element| self.values.number(element)).collect();
        numbers.sort_unstable();
        Ok(self.states.number(&numbers))
    }
}

impl Object for Set {
    const NOUN: Noun = Noun { name: "set", holds: "holds", write: "add", wrote: "added" };

    fn new(initial: &Value) -> Result<Set, String> {
        let mut set = Set::default();
        set.state(initial).map_err(|_| "a set holds a list of elements at first, or null".to_owned())?;
        Ok(set)
    }

    fn op(&mut self, call: &Call) -> Result<Option<SetOp>, String> {
        match call.f {
            "add" => Ok(call.may_count().then(|| SetOp::Add(self.values.number(call.argument)))),
            "remove" => Ok(call.may_count().then(|| SetOp::Remove(self.values.number(call.argument)))),
            "read" if call.is_ok() => self.state(call.answered()?).map(|state| Some(SetOp::Read(state))),
            "read" => Ok(None),
            _ => Err("is not an operation of a set (add, remove, read)".into()),
        }
    }

    fn objection(&self, f: &str, answer: &Value) -> Option<&'static str> {
        (f == "read" && !answer.is_array()).then_some("a set is read as a list of elements")
    }

    fn values(&self) -> Option<&Values> {
        Some(&self.values)
    }
}

impl Model for Set {
    type State = u32;
    type Op = SetOp;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, state: u32, op: &SetOp) -> Option<u32> {
        let elements = || self.states.get(state);
        match *op {
            SetOp::Read(seen) => (seen == state).then_some(state),
            SetOp::Add(element) => Some(match elements().binary_search(&element) {
                Ok(_) => state,
                Err(at) => {
                    let mut after = elements().to_vec();
                    after.insert(at, element);
                    self.states.number(&after)
                }
            }),
            SetOp::Remove(element) => Some(match elements().binary_search(&element) {
                Err(_) => state,
                Ok(at) => {
                    let mut after = elements().to_vec();
                    after.remove(at);
                    self.states.number(&after)
                }
            }),
        }
    }

    fn replays(&self, mut ops: impl Iterator<Item = SetOp>) -> bool {
        let mut elements: BTreeSet<u32> = self.elements(self.initial()).iter().copied().collect();
        ops.all(|op| match op {
            SetOp::Add(element) => {
                elements.insert(element);
                true
            }
            SetOp::Remove(element) => {
                elements.remove(&element);
                true
            }
            SetOp::Read(seen) => self.elements(seen).iter().eq(&elements),
        })
    }

    fn kind(&self, op: &SetOp) -> OpKind {
        if matches!(op, SetOp::Read(_)) { OpKind::Pure } else { OpKind::General }
    }

    fn needs(&self, op: &SetOp) -> Option<u32> {
        if let SetOp::Read(seen) = *op { Some(seen) } else { None }
    }

    fn brings(&self, op: &SetOp) -> Option<u32> {
        if let SetOp::Add(element) = *op { Some(element) } else { None }
    }

    fn sees(&self, op: &SetOp) -> Vec<u32> {
        if let SetOp::Read(seen) = *op { self.elements(seen).to_vec() } else { Vec::new() }
    }

    fn founders(&self) -> Option<Vec<u32>> {
        Some(self.elements(self.initial()).to_vec())
    }

    fn project(&self, op: &SetOp, elements: &[u32]) -> SetOp {
        let SetOp::Read(seen) = *op else { return *op };
        let part: Vec<u32> = self.elements(seen).iter().copied().filter(|element| elements.contains(element)).collect();
        SetOp::Read(self.states.number(&part))
    }

    fn bytes(&self) -> usize {
        self.states.bytes()
    }

    fn describe_op(&self, op: &SetOp) -> String {
        match *op {
            SetOp::Add(element) => format!("add {}", self.values.text(element)),
            SetOp::Remove(element) => format!("remove {}", self.values.text(element)),
            SetOp::Read(seen) => format!("read → {}", self.describe_state(seen)),
        }
    }

    fn describe_part(&self, op: &SetOp, elements: &[u32]) -> String {
        match *op {
            SetOp::Read(seen) => format!("read {}", self.values.presence(&self.elements(seen), elements, " and ")),
            _ => self.describe_op(op),
        }
    }

    fn describe_elements(&self, elements: &[u32]) -> String {
        self.values.list(elements)
    }

    fn describe_state(&self, state: u32) -> String {
        format!("{{{}}}", self.values.list(&self.elements(state)))
    }
}
