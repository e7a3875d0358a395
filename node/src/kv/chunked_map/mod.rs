//! An ordered map that can be copied at once, whatever its size.
//!
//! The map is a B+ tree, whose nodes the copies of a map share. A node is copied when one of its owners first changes
//! it. So a snapshot of the state costs nothing when it is taken. Afterwards, the first change of each chunk copies that
//! chunk and the branches above it, which takes some microseconds. The cost of all operations grows only with the
//! logarithm of the number of items.

mod iter;
mod node;
mod pairs;
mod prefetch;
#[cfg(test)]
mod tests;

pub use iter::Iter;
pub use pairs::NODE_MAX;
pub use prefetch::PREFETCHED_MAX;

use node::{Inserted, Node};
use pairs::Pairs;
use std::{borrow::Borrow, sync::Arc};

/// An ordered map with some of the methods of a [`std::collections::BTreeMap`]. See the [module](self) for its
/// structure. Two maps are equal if they have equal items, even if their nodes differ.
///
/// `INLINE` is the number of items for which a node has room in its own allocation. With 0, nodes grow with their items,
/// which saves memory in small maps. With [`NODE_MAX`], they never move, which saves cache misses in large maps.
#[derive(Clone, Debug)]
pub struct ChunkedMap<K, V, const INLINE: usize = 0> {
    root: Node<K, V, INLINE>,
    len: usize,
}

impl<K, V, const INLINE: usize> Default for ChunkedMap<K, V, INLINE> {
    fn default() -> Self {
        ChunkedMap { root: Node::Chunk(Arc::default()), len: 0 }
    }
}

impl<K: PartialEq, V: PartialEq, const INLINE: usize> PartialEq for ChunkedMap<K, V, INLINE> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && Iter::new(&self.root).eq(Iter::new(&other.root))
    }
}

impl<K: Eq, V: Eq, const INLINE: usize> Eq for ChunkedMap<K, V, INLINE> {}

impl<K: Ord + Clone, V: Clone, const INLINE: usize> ChunkedMap<K, V, INLINE> {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns all items, ordered by key.
    pub fn iter(&self) -> Iter<'_, K, V, INLINE> {
        Iter::new(&self.root)
    }

    /// Returns the items from `key` on, ordered by key.
    pub fn iter_from(&self, key: &K) -> Iter<'_, K, V, INLINE> {
        Iter::starting_at(&self.root, key)
    }

    pub fn first(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    pub fn last(&self) -> Option<(&K, &V)> {
        let mut node = &self.root;
        loop {
            match node {
                Node::Branch(children) => node = children.values.last()?,
                Node::Chunk(items) => return items.keys.last().zip(items.values.last()),
            }
        }
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let mut node = &self.root;
        loop {
            match node {
                Node::Branch(children) => node = &children.values[children.range_of(key)],
                Node::Chunk(items) => return Some(&items.values[items.search(key).ok()?]),
            }
        }
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let mut node = &mut self.root;
        loop {
            match node {
                Node::Branch(children) => {
                    let child = children.range_of(key);
                    node = &mut Arc::make_mut(children).values[child];
                }
                Node::Chunk(items) => {
                    let item = items.search(key).ok()?;
                    return Some(&mut Arc::make_mut(items).values[item]);
                }
            }
        }
    }

    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.root.insert(key, value) {
            Inserted::Replaced(old) => return Some(old),
            Inserted::New => {}
            Inserted::Split(key, upper) => {
                let mut children = Pairs::default();
                children.insert(0, key.clone(), self.root.clone());
                children.insert(1, key, upper);
                self.root = Node::Branch(Arc::new(children));
            }
        }
        self.len += 1;
        None
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        // Without this search, a missing key would copy shared nodes.
        self.get(key)?;
        let value = self.root.remove(key)?;
        self.len -= 1;
        while let Node::Branch(children) = &self.root
            && let [only] = &children.values[..]
        {
            self.root = only.clone();
        }
        Some(value)
    }

    pub fn pop_first(&mut self) -> Option<(K, V)> {
        let key = self.first()?.0.clone();
        self.remove(&key).map(|value| (key, value))
    }

    pub fn pop_last(&mut self) -> Option<(K, V)> {
        let key = self.last()?.0.clone();
        self.remove(&key).map(|value| (key, value))
    }
}
