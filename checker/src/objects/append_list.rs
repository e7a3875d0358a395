//! A list to which elements are appended, and which is read as a whole.

use super::model::{Model, OpKind};
use super::object::{Call, Noun, Object};
use crate::values::{Values, as_list};
use rustc_hash::FxHashMap;
use serde_json::Value;
use std::cell::RefCell;

/// An operation on a list, with its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListOp {
    /// Appended this element.
    Append(u32),
    /// Returned the list of this state.
    Read(u32),
}

/// The model of a list of any values. A state is a node in the tree of all lists that occur. Each node refers to the
/// list without its last element, and to that element.
#[derive(Clone, Debug, Default)]
pub struct AppendList {
    values: Values,
    tree: RefCell<Tree>,
    initial: u32,
}

#[derive(Clone, Debug, Default)]
struct Tree {
    /// The parent and the last element of each list. Node `n` is at index `n - 1`; node 0 is the empty list.
    nodes: Vec<(u32, u32)>,
    /// Maps a node and an appended element to the resulting node.
    longer: FxHashMap<(u32, u32), u32>,
}

impl AppendList {
    /// Returns the list `state` with `element` appended.
    fn append(&self, state: u32, element: u32) -> u32 {
        let Tree { nodes, longer } = &mut *self.tree.borrow_mut();
        *longer.entry((state, element)).or_insert_with(|| {
            nodes.push((state, element));
            u32::try_from(nodes.len()).unwrap_or(u32::MAX)
        })
    }

    /// Returns the list with these elements. Nil stands for the empty list.
    fn state(&mut self, list: &Value) -> Result<u32, String> {
        let elements = as_list(list).ok_or("does not have a list of elements")?;
        Ok(elements.iter().fold(0, |state, element| {
            let element = self.values.number(element);
            self.append(state, element)
        }))
    }

    /// Returns the list without its last element, and that element. Returns `None` if the list is empty.
    pub fn last(&self, state: u32) -> Option<(u32, u32)> {
        (state > 0).then(|| self.tree.borrow().nodes[state as usize - 1])
    }

    /// Returns the number of elements in a list.
    pub fn len(&self, state: u32) -> usize {
        std::iter::successors(self.last(state), |(rest, _)| self.last(*rest)).count()
    }

    /// Returns the elements of a list, by number.
    pub fn elements(&self, state: u32) -> Vec<u32> {
        let mut elements: Vec<u32> =
            std::iter::successors(self.last(state), |(rest, _)| self.last(*rest)).map(|(_, element)| element).collect();
        elements.reverse();
        elements
    }
}

impl Object for AppendList {
    const NOUN: Noun = Noun { name: "list", holds: "holds", write: "append", wrote: "appended" };

    fn new(initial: &Value) -> Result<AppendList, String> {
        let mut list = AppendList::default();
        list.initial = list.state(initial).map_err(|_| format!("a list is a list at first, and not {initial}"))?;
        Ok(list)
    }

    fn op(&mut self, call: &Call) -> Result<Option<ListOp>, String> {
        match call.f {
            "append" => Ok(call.may_count().then(|| ListOp::Append(self.values.number(call.argument)))),
            "read" if call.is_ok() => self.state(call.answered()?).map(|state| Some(ListOp::Read(state))),
            "read" => Ok(None),
            _ => Err("is not an operation of a list (append, read)".into()),
        }
    }

    fn objection(&self, f: &str, answer: &Value) -> Option<&'static str> {
        (f == "read" && !answer.is_array()).then_some("that is not a list")
    }

    fn values(&self) -> Option<&Values> {
        Some(&self.values)
    }
}

impl Model for AppendList {
    type State = u32;
    type Op = ListOp;

    fn initial(&self) -> u32 {
        self.initial
    }

    fn step(&self, state: u32, op: &ListOp) -> Option<u32> {
        match *op {
            ListOp::Append(element) => Some(self.append(state, element)),
            ListOp::Read(seen) => (seen == state).then_some(state),
        }
    }

    fn kind(&self, op: &ListOp) -> OpKind {
        if matches!(op, ListOp::Read(_)) { OpKind::Pure } else { OpKind::General }
    }

    fn needs(&self, op: &ListOp) -> Option<u32> {
        if let ListOp::Read(seen) = *op { Some(seen) } else { None }
    }

    fn brings(&self, op: &ListOp) -> Option<u32> {
        if let ListOp::Append(element) = *op { Some(element) } else { None }
    }

    fn sees(&self, op: &ListOp) -> Vec<u32> {
        if let ListOp::Read(seen) = *op { self.elements(seen) } else { Vec::new() }
    }

    fn founders(&self) -> Option<Vec<u32>> {
        Some(self.elements(self.initial()))
    }

    fn project(&self, op: &ListOp, elements: &[u32]) -> ListOp {
        let ListOp::Read(seen) = *op else { return *op };
        let part = self.elements(seen).into_iter().filter(|element| elements.contains(element));
        ListOp::Read(part.fold(0, |state, element| self.append(state, element)))
    }

    fn bytes(&self) -> usize {
        // Each node is stored in `nodes`, and again as a key of `longer` with its number.
        self.tree.borrow().nodes.len() * (2 * size_of::<(u32, u32)>() + size_of::<u32>() + 1)
    }

    fn describe_op(&self, op: &ListOp) -> String {
        match *op {
            ListOp::Append(element) => format!("append {}", self.values.text(element)),
            ListOp::Read(seen) => format!("read → {}", self.describe_state(seen)),
        }
    }

    fn describe_part(&self, op: &ListOp, elements: &[u32]) -> String {
        match *op {
            ListOp::Read(seen) => format!("read {}", self.values.presence(&self.elements(seen), elements, " before ")),
            ListOp::Append(_) => self.describe_op(op),
        }
    }

    fn describe_elements(&self, elements: &[u32]) -> String {
        self.values.list(elements)
    }

    fn describe_state(&self, state: u32) -> String {
        format!("[{}]", self.values.list(&self.elements(state)))
    }
}
