//! The log in memory. It also tracks which entries were handed to storage, and which are durable.

use super::{
    entries::Entries,
    types::{Entry, EntryId, LogIndex, Payload, Term},
};
use std::ops::Range;

/// The replicated log of a node, from the entry after its base on. The base is the last entry that was removed because
/// a snapshot includes its effect (section 7). Initially it is the imaginary entry 0@0, which every log contains.
///
/// Invariants: positions are contiguous, terms never decrease, `durable < unwritten` and `unwritten ≤ last + 1`.
#[derive(Debug)]
pub struct Log {
    base: EntryId,
    entries: Entries,
    /// The first position that has not been handed to storage.
    unwritten: LogIndex,
    /// The last position that storage has reported durable.
    durable: LogIndex,
    /// The smallest position that was truncated since the last [`Log::take_unwritten`], if storage had an entry there.
    cut: Option<LogIndex>,
}

impl Log {
    /// Creates a log from recovered entries, all of which are durable.
    ///
    /// # Panics
    /// If the entries do not follow `base` without gaps, or their terms decrease.
    pub fn new(base: EntryId, recovered: Vec<Entry>) -> Log {
        let (mut before, mut entries) = (base, Entries::default());
        for entry in recovered {
            assert_eq!(entry.id.index, before.index.next(), "a recovered log has no gaps");
            assert!(entry.id.term >= before.term, "terms never decrease along a log");
            before = entry.id;
            entries.push(entry);
        }
        let durable = before.index;
        Log { base, entries, unwritten: durable.next(), durable, cut: None }
    }

    /// Returns the ID of the entry before the first one. The entry itself is not in memory.
    pub fn base(&self) -> EntryId {
        self.base
    }

    /// Returns the ID of the last entry, or that of the base if there are no entries.
    pub fn last(&self) -> EntryId {
        self.entries.last().map_or(self.base, |entry| entry.id)
    }

    /// Returns the last position that is known to be durable.
    pub fn durable(&self) -> LogIndex {
        self.durable
    }

    /// Returns the term of the entry at `index`, or `None` before the base and beyond the end.
    pub fn term(&self, index: LogIndex) -> Option<Term> {
        if index == self.base.index { Some(self.base.term) } else { self.entry(index).map(|entry| entry.id.term) }
    }

    /// Returns whether the log contains the entry with this ID. By Log Matching (Figure 3), all entries before it then
    /// match as well.
    ///
    /// Always true for positions before the base. Their entries are in a snapshot, and therefore committed, so every
    /// current leader has the same entries there (Leader Completeness).
    pub fn contains(&self, id: EntryId) -> bool {
        id.index < self.base.index || self.term(id.index) == Some(id.term)
    }

    /// Returns the entry at `index`, if it is in memory.
    pub fn entry(&self, index: LogIndex) -> Option<&Entry> {
        let before = usize::try_from(index.0.checked_sub(self.base.index.0 + 1)?).ok()?;
        self.entries.get(before)
    }

    /// Returns the entries from `from` to `through`, up to a total size of `bytes`, but at least one if there is any.
    /// `from` must be after the base. `usize::MAX` means no limit.
    pub fn slice(&self, from: LogIndex, through: LogIndex, bytes: usize) -> impl ExactSizeIterator<Item = &Entry> {
        debug_assert!(from > self.base.index, "what the snapshot holds is not in memory");
        let (start, end) = (self.count_through(from.previous()), self.count_through(through));
        let fits = |last| last == start || self.entries.bytes(start..last + 1) <= bytes;
        (start..partition_point(start..end, fits)).map(|position| &self.entries[position])
    }

    /// Returns the total size of the entries after `after` up to `through`, which must not be less.
    pub fn bytes_between(&self, after: LogIndex, through: LogIndex) -> usize {
        self.entries.bytes(self.count_through(after)..self.count_through(through))
    }

    /// Returns the last entry at or before `index` whose term is at most `term`, or the base if there is none.
    ///
    /// The leader and the follower both use it to skip a whole conflicting term in one round trip (the end of section
    /// 5.3). Since terms never decrease along a log, an entry of a later term than `term` cannot match.
    pub fn last_with_term_at_most(&self, index: LogIndex, term: Term) -> EntryId {
        let count = partition_point(0..self.count_through(index), |position| self.entries[position].id.term <= term);
        count.checked_sub(1).map_or(self.base, |position| self.entries[position].id)
    }

    /// Appends entries.
    ///
    /// # Panics
    /// If the entries do not continue the log.
    pub fn append(&mut self, entries: &[Entry]) {
        for entry in entries {
            let last = self.last();
            assert_eq!(entry.id.index, last.index.next(), "an append continues the log");
            assert!(entry.id.term >= last.term, "terms never decrease along a log");
            self.entries.push(entry.clone());
        }
    }

    /// Removes all entries from `from` on.
    ///
    /// Writes in progress may still report the removed positions as durable. [`Log::persisted`] must not apply such a
    /// report to new entries at the same positions, so the caller must also limit the range of the writes in progress.
    pub fn truncate(&mut self, from: LogIndex) {
        debug_assert!(from > self.base.index, "what the snapshot holds is committed");
        self.entries.truncate(self.count_through(from.previous()));
        self.durable = self.durable.min(from.previous());
        if from < self.unwritten {
            self.unwritten = from;
            self.cut = Some(self.cut.map_or(from, |cut| cut.min(from)));
        }
    }

    /// Removes and returns the entries up to `last`, whose effect is in a snapshot. Keeps the latest of them, up to
    /// `bytes_kept` bytes: a follower that is slightly behind can receive these, and needs no snapshot.
    pub fn compact(&mut self, last: LogIndex, bytes_kept: usize) -> Entries {
        let end = self.count_through(last);
        let count = partition_point(0..end, |first| self.entries.bytes(first..end) > bytes_kept);
        let removed = self.entries.take_first(count);
        self.base = removed.last().map_or(self.base, |entry| entry.id);
        removed
    }

    /// Replaces the whole log by a snapshot that ends with `base`. Only entries up to `committed` count as durable,
    /// because a crash restores the old log until storage has carried out the replacement. Returns the old entries.
    pub fn replace(&mut self, base: EntryId, committed: LogIndex) -> Entries {
        // Entries that were not handed to storage will never be. But storage must still carry out a pending truncation.
        // It may have the snapshot's last entry, although this log had removed it, and would then keep the entries
        // after it.
        self.durable = self.durable.min(committed);
        self.base = base;
        self.unwritten = base.index.next();
        std::mem::take(&mut self.entries)
    }

    /// Returns the changes for storage: the position from which to truncate the log, and the entries to append
    /// afterwards. All entries then count as handed to storage.
    pub fn take_unwritten(&mut self) -> (Option<LogIndex>, Vec<Entry>) {
        let entries = self.slice(self.unwritten, self.last().index, usize::MAX).cloned().collect();
        self.unwritten = self.last().index.next();
        (self.cut.take(), entries)
    }

    /// Returns whether there are changes that storage does not have yet.
    pub fn has_unwritten(&self) -> bool {
        self.cut.is_some() || self.unwritten <= self.last().index
    }

    /// Records that everything up to `through` is durable.
    pub fn persisted(&mut self, through: LogIndex) {
        assert!(through < self.unwritten, "nothing is durable that was not handed to storage");
        self.durable = self.durable.max(through);
    }

    /// Returns the number of entries in memory at or before `index`.
    fn count_through(&self, index: LogIndex) -> usize {
        let count = index.0.saturating_sub(self.base.index.0);
        usize::try_from(count).unwrap_or(usize::MAX).min(self.entries.len())
    }
}

/// Returns the first of the positions for which `is_before` is false, or their end. It must be false for all later ones.
fn partition_point(mut positions: Range<usize>, is_before: impl Fn(usize) -> bool) -> usize {
    while !positions.is_empty() {
        let middle = positions.start.midpoint(positions.end);
        positions = if is_before(middle) { middle + 1..positions.end } else { positions.start..middle };
    }
    positions.start
}

impl Entry {
    /// Returns the approximate size of the entry in a message, in bytes.
    pub fn bytes(&self) -> usize {
        const OVERHEAD: usize = 24;
        const MEMBER: usize = 48;
        OVERHEAD
            + match &self.payload {
                Payload::Noop => 0,
                Payload::Command(command) => command.len(),
                Payload::Configuration(configuration) => configuration.members().len() * MEMBER,
            }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::Payload;

    fn log(terms: &[u64]) -> Log {
        Log::new(EntryId::default(), (1..).zip(terms).map(|(index, &term)| entry(index, term)).collect())
    }

    fn entry(index: u64, term: u64) -> Entry {
        Entry { id: EntryId { term: Term(term), index: LogIndex(index) }, payload: Payload::Noop }
    }

    #[test]
    fn an_empty_log_contains_the_imaginary_entry_only() {
        let log = log(&[]);
        assert!(log.contains(EntryId::default()));
        assert!(!log.contains(entry(1, 0).id));
        assert_eq!(log.last(), EntryId::default());
    }

    #[test]
    fn skipping_a_term_finds_its_predecessor() {
        let log = log(&[1, 1, 4, 4, 6]);
        let at_most = |index, term| log.last_with_term_at_most(LogIndex(index), Term(term)).to_string();
        assert_eq!(at_most(5, 6), "5@6");
        assert_eq!(at_most(5, 5), "4@4");
        assert_eq!(at_most(4, 3), "2@1");
        assert_eq!(at_most(9, 9), "5@6");
        assert_eq!(at_most(5, 0), "0@0");
        assert_eq!(at_most(0, 9), "0@0");
    }

    #[test]
    fn storage_is_told_of_the_smallest_cut_and_of_the_entries_that_remain() {
        let mut log = log(&[1, 1, 1]);
        log.append(&[entry(4, 2), entry(5, 2)]);
        log.truncate(LogIndex(5)); // storage never had it
        log.truncate(LogIndex(3)); // storage has 3
        log.append(&[entry(3, 3)]);
        let (cut, entries) = log.take_unwritten();
        assert_eq!(cut, Some(LogIndex(3)));
        assert_eq!(entries, [entry(3, 3)]);
        assert!(!log.has_unwritten());
        assert_eq!(log.durable(), LogIndex(2));
    }

    #[test]
    fn a_slice_holds_at_least_one_entry_and_no_more_than_fit() {
        let log = log(&[1, 1, 1, 1]);
        let weight = entry(1, 1).bytes();
        assert_eq!(log.slice(LogIndex(2), LogIndex(4), 1).len(), 1);
        assert_eq!(log.slice(LogIndex(2), LogIndex(4), 2 * weight).len(), 2);
        assert_eq!(log.slice(LogIndex(2), LogIndex(3), usize::MAX).len(), 2);
        assert_eq!(log.slice(LogIndex(5), LogIndex(9), usize::MAX).len(), 0);
    }

    #[test]
    fn a_compacted_log_knows_its_base_and_what_is_behind_it() {
        let mut log = log(&[1, 1, 2, 2, 3]);
        log.compact(LogIndex(3), 0);
        assert_eq!(log.base().to_string(), "3@2");
        assert_eq!((log.term(LogIndex(2)), log.term(LogIndex(3))), (None, Some(Term(2))));
        assert!(log.contains(entry(2, 9).id), "what the snapshot holds is committed");
        assert!(!log.contains(entry(3, 1).id));
        assert_eq!(log.slice(LogIndex(4), LogIndex(9), usize::MAX).len(), 2);
        assert_eq!(log.last_with_term_at_most(LogIndex(5), Term(1)).to_string(), "3@2");
        log.truncate(LogIndex(4));
        assert_eq!(log.last().to_string(), "3@2");
        log.append(&[entry(4, 4)]);
        assert_eq!(log.take_unwritten(), (Some(LogIndex(4)), vec![entry(4, 4)]));
    }

    #[test]
    fn compaction_keeps_as_much_as_it_is_told() {
        let mut log = log(&[1, 1, 1, 1, 1]);
        let weight = entry(1, 1).bytes();
        log.compact(LogIndex(4), 2 * weight + 1);
        assert_eq!(log.base().index, LogIndex(2));
        log.compact(LogIndex(4), usize::MAX);
        assert_eq!(log.base().index, LogIndex(2));
        log.compact(LogIndex(5), 0);
        assert_eq!(log.last(), entry(5, 1).id);
    }

    #[test]
    fn a_replaced_log_is_durable_only_as_far_as_it_was_committed() {
        let mut log = log(&[1, 1, 1, 1]);
        log.append(&[entry(5, 2)]);
        log.replace(entry(9, 3).id, LogIndex(2));
        assert_eq!((log.base(), log.last(), log.durable()), (entry(9, 3).id, entry(9, 3).id, LogIndex(2)));
        log.append(&[entry(10, 3)]);
        let (cut, entries) = log.take_unwritten();
        assert_eq!((cut, entries), (None, vec![entry(10, 3)]));
        log.persisted(LogIndex(10));
        assert_eq!(log.durable(), LogIndex(10));
    }
}
