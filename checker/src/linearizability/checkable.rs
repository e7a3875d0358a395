//! Faster checks for single kinds of objects, besides the general search.

use super::{
    explanation::Conflict,
    monitors::{Answer, counter, list, mutex, queue, set, unique_values},
};
use crate::objects::{
    AppendList, CasRegister, Counter, CounterOp, Entry, ListOp, Model, MultiRegister, Mutex, MutexOp, Object, Queue,
    QueueOp, RegisterOp, Set, SetOp, Text, WrongAnswer,
};

/// An object whose histories can be checked.
pub trait Checkable: Object {
    /// Decides without a search whether the entries have an order. Returns `None` if that is not possible. The entries
    /// must be sorted by call.
    fn monitor(&self, _entries: &[Entry<Self::Op>]) -> Option<Answer> {
        None
    }

    /// Describes the violation in one sentence. `accused` is the operation whose answer shows the violation.
    fn accusation(conflict: &Conflict<Self>, accused: usize) -> String {
        conflict.texts.accusation(accused)
    }

    /// Returns a proof that the operations of the core have no order, if there is a shorter one than to try all orders.
    fn proof(_conflict: &Conflict<Self>, _accused: usize) -> Option<Vec<String>> {
        None
    }

    /// Returns the class of the accused answer, if the history shows it.
    fn class(_conflict: &Conflict<Self>, _accused: usize) -> Option<WrongAnswer> {
        None
    }
}

impl Checkable for CasRegister {
    fn class(conflict: &Conflict<CasRegister>, accused: usize) -> Option<WrongAnswer> {
        conflict.register_class(accused)
    }

    fn monitor(&self, entries: &[Entry<RegisterOp>]) -> Option<Answer> {
        unique_values::decide(entries, self.initial())
    }

    fn accusation(conflict: &Conflict<CasRegister>, accused: usize) -> String {
        conflict.register_accusation(accused)
    }
}

impl Checkable for Counter {
    fn class(conflict: &Conflict<Counter>, accused: usize) -> Option<WrongAnswer> {
        conflict.counter_class(accused)
    }

    fn monitor(&self, entries: &[Entry<CounterOp>]) -> Option<Answer> {
        counter::decide(self, entries)
    }

    fn accusation(conflict: &Conflict<Counter>, accused: usize) -> String {
        conflict.counter_accusation(accused)
    }

    fn proof(conflict: &Conflict<Counter>, accused: usize) -> Option<Vec<String>> {
        conflict.counter_proof(accused)
    }
}

impl Checkable for Set {
    fn class(conflict: &Conflict<Set>, accused: usize) -> Option<WrongAnswer> {
        conflict.collection_class(accused)
    }

    fn monitor(&self, entries: &[Entry<SetOp>]) -> Option<Answer> {
        set::decide(self, entries)
    }
}

impl Checkable for Mutex {
    fn monitor(&self, entries: &[Entry<MutexOp>]) -> Option<Answer> {
        mutex::decide(self, entries)
    }
}

impl Checkable for Queue {
    fn class(conflict: &Conflict<Queue>, accused: usize) -> Option<WrongAnswer> {
        Some(conflict.queue_class(accused))
    }

    fn monitor(&self, entries: &[Entry<QueueOp>]) -> Option<Answer> {
        queue::decide(self, entries)
    }
}

impl Checkable for AppendList {
    fn class(conflict: &Conflict<AppendList>, accused: usize) -> Option<WrongAnswer> {
        conflict.collection_class(accused).or(Some(WrongAnswer::Reordered))
    }

    fn monitor(&self, entries: &[Entry<ListOp>]) -> Option<Answer> {
        list::decide(self, entries)
    }
}

impl Checkable for Text {}

impl Checkable for MultiRegister {}
