//! A text that is put, appended to and read as a whole: one key of a small key-value store.
//!
//! If a text is not a prefix of any text that a read returned, no read can return it or what it grows into, until the
//! next put. So all such texts share one state, `UNSEEN`. That way, few of the many orders of concurrent appends have
//! to be distinguished.

use super::interner::Interner;
use super::model::{Model, OpKind};
use super::object::{Call, Noun, Object};
use rustc_hash::FxHashMap;
use serde_json::Value;
use std::{cell::RefCell, collections::BTreeSet, ops::Bound, rc::Rc};

/// The state of every text that an append has produced and that is not a prefix of any text that a read returned.
const UNSEEN: u32 = u32::MAX;

/// An operation on a text, with its answer. Texts are represented by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextOp {
    /// Replaced the text with this one.
    Put(u32),
    /// Appended this text.
    Append(u32),
    /// Returned this text.
    Get(u32),
}

/// The model of a text. Nil stands for the empty text.
#[derive(Debug, Default)]
pub struct Text {
    texts: Interner<str>,
    /// The texts that reads returned.
    seen: BTreeSet<Rc<str>>,
    /// The results of appends: the state that follows from a state and an appended text.
    appended: RefCell<FxHashMap<(u32, u32), u32>>,
}

impl Text {
    fn append(&self, state: u32, text: u32) -> u32 {
        if state == UNSEEN {
            return UNSEEN;
        }
        *self.appended.borrow_mut().entry((state, text)).or_insert_with(|| {
            let whole = [&*self.texts.get(state), &*self.texts.get(text)].concat();
            // The texts are sorted, so if `whole` is a prefix of any of them, it is a prefix of the first one that is
            // not less.
            let next = self.seen.range::<str, _>((Bound::Included(whole.as_str()), Bound::Unbounded)).next();
            if next.is_some_and(|next| next.starts_with(&whole)) { self.texts.number(&whole) } else { UNSEEN }
        })
    }
}

fn text(value: &Value) -> Result<&str, String> {
    match value {
        Value::Null => Ok(""),
        Value::String(text) => Ok(text),
        _ => Err("does not have a text".into()),
    }
}

impl Object for Text {
    const NOUN: Noun = Noun { name: "text", holds: "is", write: "put", wrote: "put" };

    fn new(initial: &Value) -> Result<Text, String> {
        let object = Text::default();
        object.texts.number(text(initial).map_err(|_| format!("a text is a string at first, and not {initial}"))?);
        Ok(object)
    }

    fn op(&mut self, call: &Call) -> Result<Option<TextOp>, String> {
        let number = |value| text(value).map(|text| self.texts.number(text));
        match call.f {
            "put" => Ok(call.may_count().then_some(TextOp::Put(number(call.argument)?))),
            "append" => Ok(call.may_count().then_some(TextOp::Append(number(call.argument)?))),
            "get" if call.is_ok() => {
                let seen = number(call.answered()?)?;
                self.seen.insert(self.texts.get(seen));
                Ok(Some(TextOp::Get(seen)))
            }
            "get" => Ok(None),
            _ => Err("is not an operation on a text (put, append, get)".into()),
        }
    }

    fn objection(&self, f: &str, answer: &Value) -> Option<&'static str> {
        (f == "get" && !answer.is_string()).then_some("that is not a text")
    }

    fn obstacle(&self, state: u32, op: &TextOp) -> String {
        let TextOp::Get(seen) = *op else { return "it comes to nothing".into() };
        let seen = self.describe_state(seen);
        match state {
            UNSEEN => format!("it saw {seen}, and this text was never seen"),
            _ => format!("it saw {seen} and not {}", self.describe_state(state)),
        }
    }
}

impl Model for Text {
    type State = u32;
    type Op = TextOp;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, state: u32, op: &TextOp) -> Option<u32> {
        match *op {
            TextOp::Put(text) => Some(text),
            TextOp::Append(text) => Some(self.append(state, text)),
            TextOp::Get(seen) => (seen == state).then_some(state),
        }
    }

    fn kind(&self, op: &TextOp) -> OpKind {
        // A put alone would be an overwrite, but `OpKind::Overwrite` is not allowed beside general operations such as
        // appends.
        if matches!(op, TextOp::Get(_)) { OpKind::Pure } else { OpKind::General }
    }

    fn needs(&self, op: &TextOp) -> Option<u32> {
        if let TextOp::Get(seen) = *op { Some(seen) } else { None }
    }

    fn needs_all_changes(&self) -> bool {
        true
    }

    fn bytes(&self) -> usize {
        self.texts.bytes() + self.appended.borrow().capacity() * size_of::<((u32, u32), u32)>()
    }

    fn describe_op(&self, op: &TextOp) -> String {
        match *op {
            TextOp::Put(text) => format!("put {}", self.describe_state(text)),
            TextOp::Append(text) => format!("append {}", self.describe_state(text)),
            TextOp::Get(seen) => format!("get → {}", self.describe_state(seen)),
        }
    }

    fn describe_state(&self, state: u32) -> String {
        const SHOWN: usize = 80;
        if state == UNSEEN {
            return "a text that was never seen".into();
        }
        let text = self.texts.get(state);
        match text.char_indices().rev().nth(SHOWN) {
            Some((cut, _)) => format!("{:?} after {cut} bytes more", &text[cut..]),
            None => format!("{text:?}"),
        }
    }
}
