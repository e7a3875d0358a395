//! The content of one node of the tree: keys in order, each with a value.

use smallvec::SmallVec;
use std::borrow::Borrow;

/// The maximum number of items in a chunk, and of children in a branch. It is small enough to move and copy a node
/// quickly, and large enough to keep the number of nodes low.
pub const NODE_MAX: usize = 32;
/// The number of pairs that stay in a node if keys arrive in ascending order, as those of a snapshot do. If these nodes
/// were full, each of the next new keys would split one.
pub(super) const NODE_FILLED: usize = 28;
/// The number of pairs by which the capacity of a node grows. A large map has many nodes, so their unused capacity adds
/// up.
const NODE_STEP: usize = 4;

/// At most [`NODE_MAX`] keys and as many values. The keys are stored apart from the values, so that a search reads few
/// cache lines. For `INLINE`, see [`ChunkedMap`](super::ChunkedMap).
#[derive(Clone, Debug)]
// The keys come first, beside the reference counts of the node, which each change reads.
#[repr(C)]
pub(super) struct Pairs<K, T, const INLINE: usize> {
    pub keys: SmallVec<[K; INLINE]>,
    pub values: SmallVec<[T; INLINE]>,
}

impl<K, T, const INLINE: usize> Default for Pairs<K, T, INLINE> {
    fn default() -> Self {
        Pairs { keys: SmallVec::new(), values: SmallVec::new() }
    }
}

impl<K, T, const INLINE: usize> Pairs<K, T, INLINE> {
    pub fn len(&self) -> usize {
        self.keys.len()
    }

    /// Returns the position of a key, or the position at which it would be inserted.
    pub fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        self.keys.binary_search_by(|other| other.borrow().cmp(key))
    }

    /// Takes each key but the first as the start of a range, and returns the position of the range that contains `key`.
    pub fn range_of<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        self.keys[1..].partition_point(|start| start.borrow() <= key)
    }

    /// Inserts a pair into a node that is not full.
    pub fn insert(&mut self, position: usize, key: K, value: T) {
        if self.len() == self.keys.capacity() {
            self.reserve(NODE_STEP.min(NODE_MAX - self.len()));
        }
        self.keys.insert(position, key);
        self.values.insert(position, value);
    }

    /// Inserts a pair into a full node, and returns the upper part of its pairs.
    pub fn split_and_insert(&mut self, position: usize, key: K, value: T) -> Self {
        // If all splits were in the middle, keys that arrive in order would leave half-full nodes behind.
        let middle = match position {
            0 => 0,
            NODE_MAX => NODE_FILLED,
            _ => NODE_MAX / 2,
        };
        let mut upper =
            Pairs { keys: self.keys.drain(middle..).collect(), values: self.values.drain(middle..).collect() };
        self.keys.shrink_to_fit();
        self.values.shrink_to_fit();
        match position.checked_sub(middle) {
            Some(position) if middle > 0 => upper.insert(position, key, value),
            _ => self.insert(position, key, value),
        }
        upper
    }

    pub fn remove(&mut self, position: usize) -> (K, T) {
        (self.keys.remove(position), self.values.remove(position))
    }

    pub fn append(&mut self, next: &Self)
    where
        K: Clone,
        T: Clone,
    {
        self.reserve(next.len());
        self.keys.extend(next.keys.iter().cloned());
        self.values.extend(next.values.iter().cloned());
    }

    fn reserve(&mut self, more: usize) {
        self.keys.reserve_exact(more);
        self.values.reserve_exact(more);
    }
}
