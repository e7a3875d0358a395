//! A first-in, first-out queue: `enqueue` adds an element, and `dequeue` returns the oldest one, or nil if the queue is
//! empty.

use super::interner::Interner;
use super::model::{Model, OpKind};
use super::object::{Call, Noun, Object};
use crate::history::Outcome;
use crate::values::{Values, as_list};
use serde_json::Value;
use std::collections::VecDeque;
use std::rc::Rc;

/// An operation on a queue, with its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueueOp {
    /// Added this element at the end.
    Enqueue(u32),
    /// Removed this element from the front.
    Dequeue(u32),
    /// A dequeue that found the queue empty.
    Empty,
    /// A dequeue of unknown outcome. If it took effect, it removed the element at the front.
    TakeAny,
}

/// The model of a queue of any values. A state is the interned list of the elements' numbers, the oldest element first.
#[derive(Debug)]
pub struct Queue {
    values: Values,
    states: Interner<[u32]>,
    empty: u32,
}

impl Queue {
    /// Returns the elements of a state, by number.
    pub fn elements(&self, state: u32) -> Rc<[u32]> {
        self.states.get(state)
    }
}

impl Object for Queue {
    const NOUN: Noun = Noun { name: "queue", holds: "holds", write: "enqueue", wrote: "enqueued" };

    fn new(initial: &Value) -> Result<Queue, String> {
        let mut values = Values::default();
        let list =
            as_list(initial).ok_or_else(|| format!("a queue holds a list of elements at first, and not {initial}"))?;
        let elements: Vec<u32> = list.iter().map(|element| values.number(element)).collect();
        let states: Interner<[u32]> = Interner::default();
        states.number(&elements);
        let empty = states.number(&[]);
        Ok(Queue { values, states, empty })
    }

    fn op(&mut self, call: &Call) -> Result<Option<QueueOp>, String> {
        match (call.f, call.outcome) {
            ("enqueue" | "dequeue", Outcome::Fail) => Ok(None),
            ("enqueue", _) if call.argument.is_null() => Err("does not have an element".into()),
            ("enqueue", _) => Ok(Some(QueueOp::Enqueue(self.values.number(call.argument)))),
            ("dequeue", Outcome::Info) => Ok(Some(QueueOp::TakeAny)),
            ("dequeue", Outcome::Ok) => Ok(Some(match call.answered()? {
                Value::Null => QueueOp::Empty,
                element => QueueOp::Dequeue(self.values.number(element)),
            })),
            _ => Err("is not an operation of a queue (enqueue, dequeue)".into()),
        }
    }

    fn values(&self) -> Option<&Values> {
        Some(&self.values)
    }
}

impl Model for Queue {
    type State = u32;
    type Op = QueueOp;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, state: u32, op: &QueueOp) -> Option<u32> {
        let elements = self.elements(state);
        match *op {
            QueueOp::Empty => elements.is_empty().then_some(state),
            QueueOp::Enqueue(element) => {
                let mut after = elements.to_vec();
                after.push(element);
                Some(self.states.number(&after))
            }
            QueueOp::Dequeue(element) => {
                (elements.first() == Some(&element)).then(|| self.states.number(&elements[1..]))
            }
            QueueOp::TakeAny => (!elements.is_empty()).then(|| self.states.number(&elements[1..])),
        }
    }

    fn replays(&self, mut ops: impl Iterator<Item = QueueOp>) -> bool {
        let mut elements: VecDeque<u32> = self.elements(self.initial()).iter().copied().collect();
        ops.all(|op| match op {
            QueueOp::Enqueue(element) => {
                elements.push_back(element);
                true
            }
            QueueOp::Dequeue(element) => elements.pop_front() == Some(element),
            QueueOp::Empty => elements.is_empty(),
            QueueOp::TakeAny => elements.pop_front().is_some(),
        })
    }

    fn kind(&self, op: &QueueOp) -> OpKind {
        if matches!(op, QueueOp::Empty) { OpKind::Pure } else { OpKind::General }
    }

    fn needs(&self, op: &QueueOp) -> Option<u32> {
        if matches!(op, QueueOp::Empty) { Some(self.empty) } else { None }
    }

    fn brings(&self, op: &QueueOp) -> Option<u32> {
        if let QueueOp::Enqueue(element) = *op { Some(element) } else { None }
    }

    fn sees(&self, op: &QueueOp) -> Vec<u32> {
        if let QueueOp::Dequeue(element) = *op { vec![element] } else { Vec::new() }
    }

    fn founders(&self) -> Option<Vec<u32>> {
        Some(self.elements(self.initial()).to_vec())
    }

    fn bytes(&self) -> usize {
        self.states.bytes()
    }

    fn describe_op(&self, op: &QueueOp) -> String {
        match *op {
            QueueOp::Enqueue(element) => format!("enqueue {}", self.values.text(element)),
            QueueOp::Dequeue(element) => format!("dequeue → {}", self.values.text(element)),
            QueueOp::Empty => "dequeue → nil".into(),
            QueueOp::TakeAny => "dequeue".into(),
        }
    }

    fn describe_state(&self, state: u32) -> String {
        format!("[{}]", self.values.list(&self.elements(state)))
    }
}
