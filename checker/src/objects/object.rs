//! The trait of a kind of object: it converts recorded operations into those of its model, and describes them.

use super::model::Model;
use crate::history::{Operation, Outcome};
use crate::{keyed::keyed, values::Values};
use serde_json::Value;

/// A [`Model`] with everything that is needed to judge a recorded history.
pub trait Object: Model + Sized {
    const NOUN: Noun;
    /// Whether a history may contain many such objects, each with its own key. The value of an operation is then
    /// `[key, value]`.
    const HAS_KEYS: bool = true;

    /// Creates the object in its initial state.
    ///
    /// # Errors
    /// If `initial` is not a valid state: a sentence that says what it should be.
    fn new(initial: &Value) -> Result<Self, String>;

    /// Converts an operation without its key. Returns `None` if the operation says nothing about the object.
    ///
    /// # Errors
    /// If this is not an operation on such an object: the reason, as the end of a sentence that begins with the
    /// operation.
    fn op(&mut self, call: &Call) -> Result<Option<Self::Op>, String>;

    /// Converts a recorded operation with its key. Returns `None` if the operation says nothing about the object.
    ///
    /// # Errors
    /// If this is not an operation on such an object: a sentence with the reason.
    fn entry(&mut self, operation: &Operation) -> Result<Option<Entry<Self::Op>>, String> {
        let wrong = |what: &str| format!("event {}: `{}` {what}", operation.call, operation.f);
        let is_ok = operation.outcome == Outcome::Ok;
        let (argument, answer) = if Self::HAS_KEYS {
            let (key, argument) = keyed(&operation.input).ok_or_else(|| wrong("does not have a value [key, …]"))?;
            match keyed(&operation.output).filter(|_| is_ok) {
                Some((other, _)) if other != key => {
                    return Err(wrong("asked for one key and was answered for another"));
                }
                answer => (argument, answer.map(|(_, answer)| answer)),
            }
        } else {
            (&*operation.input, Some(&*operation.output))
        };
        let call = Call { f: &operation.f, argument, outcome: operation.outcome, answer, operation };
        let Some(op) = self.op(&call).map_err(|what| wrong(&what))? else { return Ok(None) };
        let required = operation.outcome != Outcome::Info;
        let ret = if required { operation.ret.unwrap_or(NEVER) } else { NEVER };
        Ok(Some(Entry { op, call: operation.call, ret, required }))
    }

    /// If no such object can answer the function `f` with this value: the end of a sentence that begins with "although".
    /// It is asked about the successful operations that [`Object::op`] has refused, after all others were converted.
    fn objection(&self, _f: &str, _answer: &Value) -> Option<&'static str> {
        None
    }

    /// Returns the values that operations write and see. Returns `None` if an answer combines the effects of several
    /// operations, as a sum does.
    fn values(&self) -> Option<&Values> {
        None
    }

    /// Returns the values that were in the object according to `op`.
    fn saw(&self, op: &Self::Op) -> Vec<Item> {
        self.sees(op).into_iter().map(Item::of).collect()
    }

    /// Returns the values that `op` puts into the object.
    fn wrote(&self, op: &Self::Op) -> Vec<Item> {
        self.brings(op).into_iter().map(Item::of).collect()
    }

    fn held_at_first(&self) -> Vec<Item> {
        self.founders().into_iter().flatten().map(Item::of).collect()
    }

    /// Formats a value in the object: `5`, or `x = 5` if the object has parts.
    fn describe_item(&self, item: Item) -> String {
        self.values().map_or_else(String::new, |values| values.text(item.value))
    }

    /// Returns why `op` is impossible in this state. The text follows `process 3's read → 5 cannot come next, because`.
    fn obstacle(&self, state: Self::State, op: &Self::Op) -> String {
        match self.needs(op) {
            Some(needed) => {
                format!("it saw {} and not {}", self.describe_state(needed), self.describe_state(state))
            }
            None => format!("the {} {} {}", Self::NOUN, Self::NOUN.holds, self.describe_state(state)),
        }
    }
}

/// The position of the return of an operation that may take effect at any later time.
pub const NEVER: u64 = u64::MAX;

/// An operation in the form that the search needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry<O> {
    /// The operation with its answer.
    pub op: O,
    /// The position of its invocation in the history.
    pub call: u64,
    /// The position of its return in the history, or [`NEVER`].
    pub ret: u64,
    /// Whether it certainly took effect. Otherwise, an order may omit it.
    pub required: bool,
}

/// An operation on one object, without its key.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// The name of the function, such as `read`.
    pub f: &'a str,
    pub argument: &'a Value,
    pub outcome: Outcome,
    /// The answer, which has a meaning only if the outcome is ok. `None` if the completion has no key although the
    /// object has one.
    pub answer: Option<&'a Value>,
    /// The recorded operation, for its other fields.
    pub operation: &'a Operation,
}

impl Call<'_> {
    /// Returns the answer.
    ///
    /// # Errors
    /// If there is none. An acknowledgement may omit its value, but the answer of a read may not.
    pub fn answered(&self) -> Result<&Value, String> {
        self.answer.ok_or_else(|| "completed without a value [key, …]".to_owned())
    }

    /// Returns whether the operation may have taken effect: it is ok, or its outcome is unknown.
    pub fn may_count(&self) -> bool {
        self.outcome != Outcome::Fail
    }

    pub fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }
}

/// The words for an object, in texts such as `the registers hold x = 5` and `process 3 tried to write x = 5`.
#[derive(Clone, Copy, Debug)]
pub struct Noun {
    /// `register`, or `registers` for an object that consists of several parts.
    pub name: &'static str,
    /// The verb between the name and the state: `holds`, or `hold` after a plural.
    pub holds: &'static str,
    /// The verb for storing a value: `write`.
    pub write: &'static str,
    /// The past tense of that verb: `wrote`.
    pub wrote: &'static str,
}

impl std::fmt::Display for Noun {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// A value in an object. `value` is its number in [`Object::values`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Item {
    /// The part of the object that holds the value; 0 if the object has no parts.
    pub part: usize,
    pub value: u32,
}

impl Item {
    /// Returns a value in an object without parts.
    pub fn of(value: u32) -> Item {
        Item { part: 0, value }
    }
}
