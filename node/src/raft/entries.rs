//! The entries of a log in memory.
//!
//! A log may have millions of entries. A single vector would copy them all when it grows, and heartbeats would wait for
//! that. So they are kept in chunks.

use super::types::Entry;
use std::ops::{Index, Range};

/// The number of entries in a chunk. The first and the last chunk may have fewer. Unit tests use many small chunks.
const CHUNK: usize = if cfg!(test) { 3 } else { 1024 };

/// A sequence of entries. Positions count from 0.
#[derive(Debug, Default)]
pub struct Entries {
    /// Each entry, with the value that `bytes` had before it was added. No chunk is empty.
    chunks: Vec<Vec<(Entry, usize)>>,
    len: usize,
    /// A running total of the sizes of entries. Only differences have a meaning, so it may wrap.
    bytes: usize,
}

impl Entries {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, position: usize) -> Option<&Entry> {
        (position < self.len).then(|| &self[position])
    }

    pub(super) fn last(&self) -> Option<&Entry> {
        Some(&self.chunks.last()?.last()?.0)
    }

    /// Returns the total size of the entries at these positions, in constant time.
    pub(super) fn bytes(&self, positions: Range<usize>) -> usize {
        self.bytes_before(positions.end).wrapping_sub(self.bytes_before(positions.start))
    }

    pub(super) fn push(&mut self, entry: Entry) {
        let before = self.bytes;
        self.bytes = before.wrapping_add(entry.bytes());
        self.len += 1;
        match self.chunks.last_mut() {
            Some(chunk) if chunk.len() < CHUNK => chunk.push((entry, before)),
            _ => self.chunks.push(vec![(entry, before)]),
        }
    }

    /// Keeps the first `count` entries.
    pub(super) fn truncate(&mut self, count: usize) {
        self.split_off(count);
    }

    /// Removes the first `count` entries, and returns them.
    pub(super) fn take_first(&mut self, count: usize) -> Entries {
        let rest = self.split_off(count);
        std::mem::replace(self, rest)
    }

    fn split_off(&mut self, position: usize) -> Entries {
        if position >= self.len {
            return Entries::default();
        }
        let ((chunk, offset), bytes) = (self.locate(position), self.bytes_before(position));
        let mut rest = Entries { chunks: self.chunks.split_off(chunk), len: self.len - position, bytes: self.bytes };
        if offset > 0 {
            self.chunks.push(rest.chunks[0].drain(..offset).collect());
        }
        (self.len, self.bytes) = (position, bytes);
        rest
    }

    fn bytes_before(&self, position: usize) -> usize {
        if position == self.len {
            return self.bytes;
        }
        let (chunk, offset) = self.locate(position);
        self.chunks[chunk][offset].1
    }

    /// Returns the chunk of an entry, and its position in the chunk.
    fn locate(&self, position: usize) -> (usize, usize) {
        position.checked_sub(self.chunks[0].len()).map_or((0, position), |rest| (1 + rest / CHUNK, rest % CHUNK))
    }
}

impl Index<usize> for Entries {
    type Output = Entry;

    fn index(&self, position: usize) -> &Entry {
        let (chunk, offset) = self.locate(position);
        &self.chunks[chunk][offset].0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::{EntryId, LogIndex, Payload, Term};
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

    fn assert_same(entries: &Entries, model: &[Entry]) {
        assert_eq!((entries.len(), entries.last()), (model.len(), model.last()));
        for position in 0..=model.len() {
            assert_eq!(entries.get(position), model.get(position));
            assert_eq!(entries.bytes(0..position), model[..position].iter().map(Entry::bytes).sum::<usize>());
        }
    }

    #[test]
    fn entries_behave_like_a_vector() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let (mut entries, mut model) = (Entries { bytes: usize::MAX, ..Entries::default() }, Vec::new());
        for index in 0..20_000 {
            let count = rng.random_range(0..=model.len());
            match rng.random_range(0..12) {
                0 => assert_same(&entries.take_first(count), model.drain(..count).as_slice()),
                1 => {
                    entries.truncate(count);
                    model.truncate(count);
                }
                _ => {
                    let id = EntryId { term: Term(1), index: LogIndex(index) };
                    let entry = Entry { id, payload: Payload::Command(vec![0; count].into()) };
                    entries.push(entry.clone());
                    model.push(entry);
                }
            }
            assert_same(&entries, &model);
        }
    }
}
