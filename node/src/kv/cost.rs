//! Which queries and commands would take long in a large state.
//!
//! The thread that executes commands also sends heartbeats, so it must not be busy for more than a few milliseconds. The
//! server lets other threads do the long part of the work, on a copy of the store. Such a copy costs nothing.

use super::{
    command::{Argument, Change, Command, Operation, Transaction, Work},
    query::Query,
    store::Store,
    value::Value,
};

/// The number of elements that are read or freed in about a millisecond.
const ELEMENTS_MAX: usize = 10_000;

impl Store {
    /// Returns whether a query reads so many elements that another thread should answer it.
    pub fn is_long(&self, query: &Query) -> bool {
        self.elements(query) > ELEMENTS_MAX
    }

    fn elements(&self, query: &Query) -> usize {
        match query {
            Query::Keys { .. } => self.entries.len(),
            Query::Smembers { key } => self.size(key),
            Query::Lrange { key, start, stop } => match self.value(key) {
                Some(Value::List(list)) => list.range(*start, *stop).take(ELEMENTS_MAX + 1).count(),
                _ => 0,
            },
            Query::Several(queries) => queries.iter().map(|query| self.elements(query)).sum(),
            _ => 0,
        }
    }

    /// Returns whether a command removes so many elements that another thread should free their memory. For this, the
    /// caller keeps a copy of the store from before the command.
    pub fn frees_much(&self, command: &Command<impl Argument>) -> bool {
        let (Command::Work(work) | Command::InSession { work, .. }) = command else { return false };
        match work {
            Work::Change(change) => self.removes_much(change),
            Work::Transaction(Transaction { operations, .. }) => operations
                .iter()
                .any(|operation| matches!(operation, Operation::Change(change) if self.removes_much(change))),
        }
    }

    fn removes_much(&self, change: &Change<impl Argument>) -> bool {
        match change {
            Change::Flush => true,
            Change::Del { keys } => keys.iter().any(|key| self.size(key) > ELEMENTS_MAX),
            _ => false,
        }
    }

    /// Returns the number of elements of a list or a set, and 0 for other keys.
    fn size(&self, key: &[u8]) -> usize {
        match self.value(key) {
            Some(Value::List(list)) => list.len(),
            Some(Value::Set(set)) => set.len(),
            _ => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::End;
    use bytes::Bytes;

    #[test]
    fn work_is_long_if_it_has_many_elements() {
        let mut store = Store::new();
        let (key, members) = (|| Bytes::from("k"), |count: usize| (0..count).map(|n| n.to_string().into()).collect());
        let (range, all) = (|stop| Query::Lrange { key: key(), start: 0, stop }, Query::Keys { pattern: "*".into() });
        let delete = Command::from(Change::Del { keys: vec![key()] });
        store.apply(&Change::Push { key: key(), end: End::Left, elements: members(ELEMENTS_MAX) }.into());
        assert!(!store.is_long(&range(-1)) && !store.frees_much(&delete));
        store.apply(&Change::Push { key: key(), end: End::Left, elements: members(1) }.into());
        assert!(store.is_long(&range(-1)) && store.frees_much(&delete));
        assert!(!store.is_long(&range(9)) && !store.is_long(&all));
        assert!(store.is_long(&Query::Several(vec![range(9), range(-1)])));
        store.apply(&delete);
        store.apply(&Change::Sadd { key: key(), members: members(ELEMENTS_MAX + 1) }.into());
        assert!(store.is_long(&Query::Smembers { key: key() }) && store.frees_much(&delete));
    }
}
