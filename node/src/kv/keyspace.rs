//! The keys of the store with their values.
//!
//! Keys are ordered by hash, and by their bytes if the hashes are equal. A search among a million keys then compares
//! about twenty numbers that are adjacent in memory, and not twenty keys that are spread over it.

use super::{
    chunked_map::{ChunkedMap, NODE_MAX},
    text::Text,
    value::Value,
};

/// The number of keys from which prefetching pays. Fewer keys are in the processor's cache anyway.
const PREFETCH_FROM: usize = 50_000;

/// Returns the hash of a key. Snapshots and the cursors of `SCAN` depend on it, so it is the same in every version.
pub fn hash(key: &[u8]) -> u32 {
    crc32c::crc32c(key)
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub value: Value,
    /// The number of the last command that changed the value.
    pub version: u64,
}

/// A map from keys to entries, which can be copied at once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Keyspace {
    buckets: ChunkedMap<u32, Bucket, NODE_MAX>,
    len: usize,
}

/// The keys with one hash.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Bucket {
    One(Text, Entry),
    /// At least two keys. They are in a tree, because a client can choose any number of keys with equal hashes.
    Several(ChunkedMap<Text, Entry>),
}

impl Keyspace {
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns all keys in order, each with its hash and its entry.
    pub fn iter(&self) -> impl Iterator<Item = (u32, &Text, &Entry)> {
        self.iter_from(0)
    }

    /// Returns the part of [`Keyspace::iter`] from this hash on.
    pub fn iter_from(&self, hash: u32) -> impl Iterator<Item = (u32, &Text, &Entry)> {
        self.buckets.iter_from(&hash).flat_map(|(&hash, bucket)| {
            let (one, mut several) = match bucket {
                Bucket::One(key, entry) => (Some((key, entry)), None),
                Bucket::Several(entries) => (None, Some(Box::new(entries.iter()))),
            };
            let several = std::iter::from_fn(move || several.as_mut()?.next());
            one.into_iter().chain(several).map(move |(key, entry)| (hash, key, entry))
        })
    }

    pub fn get(&self, key: &[u8]) -> Option<&Entry> {
        match self.buckets.get(&hash(key))? {
            Bucket::One(other, entry) => (**other == *key).then_some(entry),
            Bucket::Several(entries) => entries.get(key),
        }
    }

    pub fn get_mut(&mut self, key: &[u8]) -> Option<&mut Entry> {
        match self.buckets.get_mut(&hash(key))? {
            Bucket::One(other, entry) => (**other == *key).then_some(entry),
            Bucket::Several(entries) => entries.get_mut(key),
        }
    }

    /// Adds a key, or replaces its entry.
    pub fn insert(&mut self, key: &[u8], entry: Entry) {
        let hash = hash(key);
        // Equal hashes are rare. So the bucket is replaced in one search, and its other keys are put back afterwards.
        let mut entries = match self.buckets.insert(hash, Bucket::One(key.into(), entry)) {
            None => {
                self.len += 1;
                return;
            }
            Some(Bucket::One(other, _)) if *other == *key => return,
            Some(Bucket::One(other, entry)) => {
                let mut entries = ChunkedMap::default();
                entries.insert(other, entry);
                entries
            }
            Some(Bucket::Several(entries)) => entries,
        };
        let Some(Bucket::One(key, entry)) = self.buckets.get(&hash).cloned() else {
            unreachable!("the key was just inserted")
        };
        self.len += usize::from(entries.insert(key, entry).is_none());
        self.buckets.insert(hash, Bucket::Several(entries));
    }

    /// Removes a key, and returns whether it existed.
    pub fn remove(&mut self, key: &[u8]) -> bool {
        if self.get(key).is_none() {
            return false;
        }
        let hash = hash(key);
        if let Some(Bucket::Several(mut entries)) = self.buckets.remove(&hash) {
            entries.remove(key);
            let rest = match entries.first() {
                Some((key, entry)) if entries.len() == 1 => Bucket::One(key.clone(), entry.clone()),
                _ => Bucket::Several(entries),
            };
            self.buckets.insert(hash, rest);
        }
        self.len -= 1;
        true
    }

    /// Makes the next accesses to these keys faster. See [`ChunkedMap::prefetch`].
    pub fn prefetch(&self, keys: impl Iterator<Item = impl AsRef<[u8]>>) {
        if self.len >= PREFETCH_FROM {
            self.buckets.prefetch(keys.map(|key| hash(key.as_ref())));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    /// Returns a key whose hash depends only on `group`: all bytes that are followed by their own CRC have the same CRC.
    fn colliding_key(group: u8, member: u8) -> Vec<u8> {
        [&[member][..], &hash(&[member]).to_le_bytes(), &[group]].concat()
    }

    #[test]
    fn keys_of_a_group_collide() {
        assert_eq!(hash(&colliding_key(1, 2)), hash(&colliding_key(1, 3)));
        assert_ne!(hash(&colliding_key(1, 2)), hash(&colliding_key(2, 2)));
    }

    #[test]
    fn bucket_is_no_larger_than_its_key_and_entry() {
        assert_eq!(size_of::<Bucket>(), size_of::<(Text, Entry)>());
    }

    proptest! {
        #[test]
        fn keys_with_equal_hashes_are_kept_apart(steps in prop::collection::vec((0..3u8, 0..4u8, any::<bool>()), 0..60)) {
            let (mut keyspace, mut model) = (Keyspace::default(), BTreeMap::new());
            for (version, (group, member, is_inserted)) in (0..).zip(steps) {
                let key = colliding_key(group, member);
                let place = (hash(&key), Text::from(&key));
                prop_assert_eq!(keyspace.get(&key), model.get(&place));
                prop_assert_eq!(keyspace.get_mut(&key), model.get_mut(&place));
                if is_inserted {
                    let entry = Entry { value: Value::String("value".into()), version };
                    keyspace.insert(&key, entry.clone());
                    model.insert(place, entry);
                } else {
                    prop_assert_eq!(keyspace.remove(&key), model.remove(&place).is_some());
                }
                prop_assert_eq!(keyspace.len(), model.len());
                prop_assert!(keyspace.iter().eq(model.iter().map(|((hash, key), entry)| (*hash, key, entry))));
            }
            let mut rebuilt = Keyspace::default();
            model.into_iter().for_each(|((_, key), entry)| rebuilt.insert(&key, entry));
            prop_assert_eq!(keyspace, rebuilt, "equality does not depend on earlier keys");
        }
    }
}
