//! The iteration over the keys: `KEYS` and `SCAN`.
//!
//! Keys are ordered by their hash (`keyspace.rs`). The cursor of `SCAN` is the hash of the next key, so the server keeps no
//! state for it, and another node or a restarted one can continue the iteration. A key that exists during the whole
//! iteration is returned once.

use super::{glob, keyspace::Entry, reply::Reply, store::Store, text::Text};
use bytes::Bytes;

/// The maximum number of keys that one `SCAN` looks at, whatever the client asks for.
const SCANNED_MAX: u64 = 4096;

/// A step of an iteration over the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scan {
    /// The cursor that the previous step returned, or 0 to begin.
    pub cursor: u64,
    /// The number of keys to look at. The reply contains those of them that match.
    pub count: u64,
    /// The pattern that the keys must match.
    pub pattern: Option<Bytes>,
    /// The name of the type that the values must have, as `TYPE` returns it.
    pub type_name: Option<Bytes>,
}

impl Store {
    /// Returns all keys that match a pattern.
    pub(super) fn keys(&self, pattern: &[u8]) -> Reply {
        let keys = self.entries.iter().map(|(_, key, _)| key);
        Reply::Array(keys.filter(|key| glob::matches(pattern, key.as_ref())).map(bulk).collect())
    }

    /// Returns the next cursor, which is 0 at the end, and the keys that were found.
    pub(super) fn scan(&self, scan: &Scan) -> Reply {
        let (mut looked_at, mut last, mut next, mut found) = (0, None, 0, Vec::new());
        if let Ok(cursor) = u32::try_from(scan.cursor) {
            for (hash, key, entry) in self.entries.iter_from(cursor) {
                // The cursor cannot point between keys with the same hash, so they are returned together.
                if looked_at >= scan.count.min(SCANNED_MAX) && last != Some(hash) {
                    next = hash;
                    break;
                }
                (looked_at, last) = (looked_at + 1, Some(hash));
                if scan.wants(key, entry) {
                    found.push(bulk(key));
                }
            }
        }
        Reply::Array(vec![Reply::Bulk(next.to_string().into()), Reply::Array(found)])
    }
}

impl Scan {
    fn wants(&self, key: &Text, entry: &Entry) -> bool {
        let is_type = |name: &Bytes| name.eq_ignore_ascii_case(entry.value.type_name().as_bytes());
        self.pattern.as_ref().is_none_or(|pattern| glob::matches(pattern, key.as_ref()))
            && self.type_name.as_ref().is_none_or(is_type)
    }
}

fn bulk(key: &Text) -> Reply {
    Reply::Bulk(Bytes::copy_from_slice(key.as_ref()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{Change, Query};
    use std::collections::BTreeSet;

    fn set(store: &mut Store, key: &str) {
        store.apply(&Change::IncrBy { key: key.to_owned().into(), by: 1 }.into());
    }

    /// Returns the next cursor and the keys of one step.
    fn step(store: &Store, scan: Scan) -> (u64, Vec<Reply>) {
        let Reply::Array(mut reply) = store.query(&Query::Scan(scan)) else { panic!("not an array") };
        match (reply.pop(), reply.pop()) {
            (Some(Reply::Array(keys)), Some(Reply::Bulk(cursor))) => {
                (std::str::from_utf8(&cursor).unwrap().parse().unwrap(), keys)
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn keys_that_stay_are_found_once_while_others_come_and_go() {
        let mut store = Store::new();
        (0..1000).for_each(|number| set(&mut store, &format!("stays-{number}")));
        let (mut cursor, mut found, mut steps) = (0, Vec::new(), 0);
        loop {
            let scan = Scan { cursor, count: 10, pattern: Some("stays-*".into()), type_name: None };
            let (next, keys) = step(&store, scan);
            found.extend(keys.into_iter().map(|key| format!("{key:?}")));
            set(&mut store, &format!("comes-{steps}"));
            store.apply(&Change::Del { keys: vec![format!("comes-{}", steps / 2).into()] }.into());
            (cursor, steps) = (next, steps + 1);
            if cursor == 0 {
                break;
            }
        }
        assert_eq!((found.len(), found.iter().collect::<BTreeSet<_>>().len()), (1000, 1000));
        assert!(steps >= 100, "{steps}");
    }

    #[test]
    fn one_step_is_limited() {
        let mut store = Store::new();
        (0..SCANNED_MAX + 1000).for_each(|number| set(&mut store, &number.to_string()));
        let all = |cursor| Scan { cursor, count: u64::MAX, pattern: None, type_name: Some("STRING".into()) };
        let (next, keys) = step(&store, all(0));
        assert!(next > 0 && keys.len() < SCANNED_MAX as usize + 100, "{}", keys.len());
        assert_eq!(step(&store, all(u64::MAX)), (0, vec![]));
        let none = Scan { type_name: Some("list".into()), ..all(next) };
        assert_eq!(step(&store, none), (0, vec![]));
    }
}
