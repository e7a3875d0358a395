//! Loads the nodes of several keys into the processor's cache at once.
//!
//! A search in a large map waits for memory at each of the lower levels, because only a node tells where its child is.
//! The searches for different keys are independent, though. If they descend together, their waits overlap.

use super::{ChunkedMap, NODE_MAX, node::Node, pairs::Pairs};
use smallvec::SmallVec;
use std::{ptr, sync::Arc};

/// The number of keys to prefetch at once. Their nodes have to stay in the cache until they are used.
pub const PREFETCHED_MAX: usize = 32;
const CACHE_LINE_BYTES: usize = 64;

impl<K: Ord, V> ChunkedMap<K, V, NODE_MAX> {
    /// Makes the next reads, insertions and removals of these keys faster. It has no other effect.
    pub fn prefetch(&self, keys: impl Iterator<Item = K>) {
        let mut searches: SmallVec<[_; PREFETCHED_MAX]> = keys.map(|key| (key, &self.root)).collect();
        let mut is_at_chunks = searches.is_empty();
        while !is_at_chunks {
            for (_, node) in &searches {
                match node {
                    Node::Branch(children) => load_keys(children),
                    Node::Chunk(items) => load_keys(items),
                }
            }
            for (key, node) in &mut searches {
                match node {
                    Node::Branch(children) => {
                        *node = &children.values[children.range_of(key)];
                        load(*node, size_of_val(*node));
                    }
                    Node::Chunk(items) => {
                        // An insertion moves all values behind it by one place.
                        let moved = &items.values[items.search(key).unwrap_or_else(|item| item)..];
                        load(moved.as_ptr(), size_of_val(moved) + size_of::<V>());
                        is_at_chunks = true;
                    }
                }
            }
        }
    }
}

/// Loads the keys of a node and the words that each access reads: its reference counts, which `Arc` keeps in front of it,
/// and the number of its values, which is at one of their ends.
fn load_keys<K, T>(pairs: &Arc<Pairs<K, T, NODE_MAX>>) {
    const WORDS: usize = 2 * size_of::<usize>();
    load(Arc::as_ptr(pairs).wrapping_byte_sub(WORDS), WORDS + size_of_val(&pairs.keys) + WORDS);
    load(ptr::from_ref(&pairs.values).wrapping_add(1).wrapping_byte_sub(1), 1);
}

/// Starts to load these bytes into the cache, and does not wait for them.
fn load<T>(start: *const T, bytes: usize) {
    let first_line = start.addr() - start.addr() % CACHE_LINE_BYTES;
    for line in (first_line..start.addr() + bytes).step_by(CACHE_LINE_BYTES) {
        load_line(start.with_addr(line).cast());
    }
}

#[cfg(target_arch = "x86_64")]
#[allow(unsafe_code)]
fn load_line(address: *const i8) {
    use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
    // SAFETY: all x86-64 processors have this instruction. It is only a hint, and accepts any address.
    unsafe { _mm_prefetch::<_MM_HINT_T0>(address) }
}

/// Stable Rust has no such hint for other processors. The searches themselves still overlap in part.
#[cfg(not(target_arch = "x86_64"))]
fn load_line(address: *const i8) {
    std::hint::black_box(address);
}
