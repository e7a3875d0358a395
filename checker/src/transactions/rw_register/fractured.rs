//! Derives the order of a register's versions from reads of several keys. A transaction that sees one write of another
//! sees all of its writes, or later ones. So if it reads y from a transaction that also wrote x, the x that it reads is
//! not older. This holds from consistent-view on. A cycle that needs such an order is a fractured read (Bailis and
//! others, SIGMOD 2014).

use super::Registers;
use crate::transactions::graph::{Edges, reason};
use crate::transactions::history::INITIAL;

/// A transaction that shows the order of two versions.
#[derive(Clone, Copy, Debug)]
pub struct Sighting {
    pub reader: u32,
    /// The version of another key that it read from the writer of `before`.
    pub seen: u32,
    pub before: u32,
    /// The version that it read instead of `before`.
    pub after: u32,
}

/// A transaction, a key, and the version that it read or wrote.
type Access = (u32, u32, u32);

impl Registers<'_> {
    /// Adds the dependencies that follow from this order. `reads` has the key, the version and the reader of each read.
    pub(super) fn depend_on_whole_transactions(&mut self, reads: &[(u32, u32, u32)], edges: &mut Edges) {
        let reads = reads.iter().filter(|read| read.1 != INITIAL);
        let mut reads: Vec<Access> = reads.map(|&(key, version, reader)| (reader, key, version)).collect();
        let writes = (0..self.before.len() as u32).filter(|&version| self.counts(version));
        let mut writes: Vec<Access> = writes.map(|it| (self.writer(it), self.history.version_of(it).key, it)).collect();
        reads.sort_unstable();
        writes.sort_unstable();
        let find = |all: &[Access], key: u32| all.binary_search_by_key(&key, |it| it.1).ok().map(|at| all[at].2);
        for read in reads.chunk_by(|one, other| one.0 == other.0).filter(|read| read.len() > 1) {
            let mut sources: Vec<Access> = read.iter().map(|it| (self.writer(it.2), it.1, it.2)).collect();
            sources.sort_unstable();
            sources.dedup_by_key(|source| source.0);
            for (source, _, seen) in sources {
                let written = &writes[writes.partition_point(|it| it.0 < source)..];
                let written = &written[..written.partition_point(|it| it.0 == source)];
                for &(_, key, _) in if written.len() < read.len() { written } else { read } {
                    let (Some(before), Some(after)) = (find(written, key), find(read, key)) else { continue };
                    let (pair, sighting) =
                        ((source, self.writer(after)), Sighting { reader: read[0].0, seen, before, after });
                    if before != after && self.before[after as usize] != before && !self.sightings.contains_key(&pair) {
                        self.sightings.insert(pair, sighting);
                        edges.add(pair.0, pair.1, reason::WW | reason::WHOLE);
                    }
                }
            }
        }
    }

    /// Returns the transaction that shows why the first of two writers comes before the second.
    pub fn sighting(&self, writers: (u32, u32)) -> Option<Sighting> {
        self.sightings.get(&writers).copied()
    }
}
