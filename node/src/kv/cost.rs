//! Which queries, commands and replies take long.
//!
//! The thread that serves clients also sends heartbeats, so it must not be busy for more than a few milliseconds. The
//! server leaves longer work to other threads. The unit of work is an element of a list or a set that is read or freed.

use super::{
    command::{Argument, Change, Command, Operation, Transaction, Work},
    query::Query,
    reply::Reply,
    store::Store,
    text::Text,
    value::Value,
};

/// The number of elements that are read or freed in about a millisecond.
const ELEMENTS_MAX: usize = 10_000;
/// The cost of a search for a key in a large store, in elements.
const SEARCH: usize = 16;
/// The cost of a change of a key in a large store, in elements. While a snapshot is written, it copies a chunk of keys.
const CHANGE: usize = 160;
/// The number of keys from which a store counts as large. A smaller one has few chunks to copy.
const LARGE_STORE: usize = 20_000;
/// The number of bytes that cost as much to decode or copy as one element.
const ELEMENT_BYTES: usize = 32;
/// The number of bytes that cost as much to return to the operating system as one element.
const FREED_BYTES: usize = 512;

/// The work that the thread that sends heartbeats may still do at once. Each method subtracts some work, and returns
/// whether the budget was enough for it.
#[derive(Debug)]
pub struct Budget {
    elements: usize,
}

impl Default for Budget {
    fn default() -> Budget {
        Budget { elements: ELEMENTS_MAX }
    }
}

impl Budget {
    pub fn spend_on_bytes(&mut self, bytes: usize) -> bool {
        self.spend(bytes / ELEMENT_BYTES)
    }

    /// `bytes` is the length of the command. The work of freeing memory is not included: see [`Store::frees_much`].
    pub fn spend_on_command(&mut self, command: &Command<impl Argument>, bytes: usize, store: &Store) -> bool {
        if !matches!(command, Command::Work(_)) && store.sessions.has_large_reply() {
            return false;
        }
        let (Command::Work(work) | Command::InSession { work, .. }) = command else { return self.spend(SEARCH) };
        match work {
            Work::Change(change) => self.spend_on_change(change, store),
            Work::Transaction(Transaction { watched, operations }) => {
                // These operations also copy what the transaction itself has added to a value.
                let copies = |operation: &&Operation<_>| match operation {
                    Operation::Change(change) => matches!(change, Change::Append { .. }),
                    Operation::Query(query) => !query.is_short(),
                };
                self.spend(watched.len() * SEARCH)
                    && self.spend_on_bytes(operations.iter().filter(copies).count() * bytes)
                    && operations.iter().all(|operation| match operation {
                        Operation::Change(change) => self.spend_on_change(change, store),
                        Operation::Query(query) => self.spend_on_query(query, store),
                    })
            }
        }
    }

    fn spend_on_change(&mut self, change: &Change<impl Argument>, store: &Store) -> bool {
        let per_key = if store.entries.len() < LARGE_STORE { SEARCH } else { CHANGE };
        self.spend(match change {
            Change::Set { .. } | Change::IncrBy { .. } | Change::Flush => per_key,
            Change::Mset { pairs } => pairs.len() * per_key,
            Change::Del { keys: items }
            | Change::Push { elements: items, .. }
            | Change::Sadd { members: items, .. }
            | Change::Srem { members: items, .. } => items.len() * per_key,
            Change::Pop { key, count, .. } => {
                count.unwrap_or(1).min(store.elements(key) as u64).max(1) as usize * per_key
            }
            // The old value is copied.
            Change::Append { key, .. } => match store.value(key) {
                Some(Value::String(old)) => per_key + old.len() / ELEMENT_BYTES,
                _ => per_key,
            },
        })
    }

    pub fn spend_on_query(&mut self, query: &Query, store: &Store) -> bool {
        self.spend(match query {
            Query::Several(queries) => return queries.iter().all(|query| self.spend_on_query(query, store)),
            Query::Exists { keys } | Query::Mget { keys } | Query::Versions { keys } => keys.len() * SEARCH,
            // The time to match a pattern is at worst the product of its length and that of the key.
            Query::Keys { .. } | Query::Scan(_) => usize::MAX,
            Query::Smembers { key } => store.elements(key).max(SEARCH),
            Query::Lrange { key, start, stop } => match store.value(key) {
                Some(Value::List(list)) => list.range(*start, *stop).take(ELEMENTS_MAX + 1).count().max(SEARCH),
                _ => SEARCH,
            },
            _ => SEARCH,
        })
    }

    fn spend_on_reply(&mut self, reply: &Reply) -> bool {
        match reply {
            Reply::Array(replies) => {
                self.spend(replies.len()) && replies.iter().all(|reply| self.spend_on_reply(reply))
            }
            Reply::Bulk(bytes) => self.spend_on_bytes(bytes.len()),
            _ => true,
        }
    }

    fn spend_on_freeing(&mut self, value: Option<&Value>) -> bool {
        let mut free = |text: &Text| self.spend(1 + text.len() / FREED_BYTES);
        match value {
            None => true,
            Some(Value::String(text)) => free(text),
            Some(Value::List(list)) => list.iter().all(free),
            Some(Value::Set(set)) => set.iter().all(|(member, ())| free(member)),
        }
    }

    fn spend(&mut self, elements: usize) -> bool {
        let is_enough = elements <= self.elements;
        self.elements = self.elements.saturating_sub(elements);
        is_enough
    }
}

impl Reply {
    /// Returns whether this reply is so large that another thread should encode and free it.
    pub fn is_long(&self) -> bool {
        !Budget::default().spend_on_reply(self)
    }
}

impl Store {
    /// Returns whether a query reads so much that another thread should answer it, from a copy of the store.
    pub fn is_long(&self, query: &Query) -> bool {
        !Budget::default().spend_on_query(query, self)
    }

    /// Returns whether a command removes so much that another thread should free the memory. For this, the
    /// caller keeps a copy of the store from before the command.
    pub fn frees_much<B: Argument>(&self, command: &Command<B>) -> bool {
        let (Command::Work(work) | Command::InSession { work, .. }) = command else { return false };
        let mut budget = Budget::default();
        let mut is_quick = |change: &Change<B>| match change {
            Change::Flush => false,
            Change::Set { key, .. } => budget.spend_on_freeing(self.value(key)),
            Change::Del { keys } => keys.iter().all(|key| budget.spend_on_freeing(self.value(key))),
            Change::Mset { pairs } => pairs.iter().all(|(key, _)| budget.spend_on_freeing(self.value(key))),
            _ => true,
        };
        match work {
            Work::Change(change) => !is_quick(change),
            Work::Transaction(Transaction { operations, .. }) => {
                operations.iter().any(|operation| matches!(operation, Operation::Change(change) if !is_quick(change)))
            }
        }
    }

    /// Returns the number of elements of a list or a set, and 0 for other keys.
    fn elements(&self, key: &impl Argument) -> usize {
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
    fn cost_of_a_command_depends_on_the_values_that_it_meets() {
        let mut store = Store::new();
        let many = || vec![Bytes::from("x"); 2 * ELEMENTS_MAX];
        store.apply(&Change::Push { key: "list".into(), end: End::Left, elements: many() }.into());
        store.apply(&Change::Append { key: "text".into(), value: vec![0; 1 << 20].into() }.into());
        let is_quick = |command: Command| Budget::default().spend_on_command(&command, command.encode().len(), &store);
        let pop = |key: &'static str, count| Change::Pop { key: key.into(), end: End::Left, count }.into();
        assert!(is_quick(pop("list", None)) && is_quick(pop("none", Some(u64::MAX))));
        assert!(!is_quick(pop("list", Some(u64::MAX))));
        let append = |key: &'static str| Change::Append { key: key.into(), value: "x".into() }.into();
        assert!(is_quick(append("none")) && !is_quick(append("text")));
        let read = |stop| {
            let operations = vec![Operation::Query(Query::Lrange { key: "list".into(), start: 0, stop })];
            Transaction { watched: vec![], operations }.into()
        };
        assert!(is_quick(read(9)) && !is_quick(read(-1)));
        assert!(!is_quick(Change::Del { keys: many() }.into()) && store.is_long(&Query::Mget { keys: many() }));
        let replace = |key: &'static str| Command::from(Change::Mset { pairs: vec![(key.into(), "x".into())] });
        assert!(store.frees_much(&replace("list")) && !store.frees_much(&replace("text")));
    }

    #[test]
    fn commands_of_sessions_are_long_while_a_large_reply_is_kept() {
        let (mut store, close) = (Store::new(), Command::<Bytes>::CloseSession { session: 1 });
        let is_quick = |store: &Store| Budget::default().spend_on_command(&close, 0, store);
        store.apply(&Command::<Bytes>::OpenSession);
        store.apply(&Change::Push { key: "k".into(), end: End::Left, elements: vec!["x".into(); 5000] }.into());
        for (sequence, count, expected) in [(1, 10, true), (2, 4000, false)] {
            let work = Work::Change(Change::Pop { key: Bytes::from("k"), end: End::Left, count: Some(count) });
            store.apply(&Command::InSession { session: 1, sequence, work });
            assert_eq!(is_quick(&store), expected);
        }
        store.apply(&close);
        assert!(is_quick(&store));
    }

    #[test]
    fn few_large_elements_take_long_to_free() {
        let (mut store, elements) = (Store::new(), vec![Bytes::from(vec![0; 1 << 20]); 8]);
        store.apply(&Change::Push { key: "k".into(), end: End::Left, elements }.into());
        assert!(store.frees_much(&Change::Del { keys: vec!["k".into()] }.into()));
    }

    #[test]
    fn reply_is_long_if_it_has_many_elements_or_bytes() {
        let array = |reply, count| Reply::Array(vec![reply; count]);
        assert!(!array(Reply::Ok, 4096).is_long() && array(array(Reply::Ok, 4096), 3).is_long());
        assert!(!Reply::Bulk(vec![0; 1000].into()).is_long() && Reply::Bulk(vec![0; 1 << 20].into()).is_long());
    }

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
        assert!(!store.is_long(&range(9)) && store.is_long(&all));
        assert!(store.is_long(&Query::Several(vec![range(9), range(-1)])));
        store.apply(&delete);
        store.apply(&Change::Sadd { key: key(), members: members(ELEMENTS_MAX + 1) }.into());
        assert!(store.is_long(&Query::Smembers { key: key() }) && store.frees_much(&delete));
    }
}
