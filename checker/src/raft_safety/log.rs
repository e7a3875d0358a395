//! Reconstructs the log of a node from its trace.

use crate::history::trace::Hash;

/// An entry of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Item {
    /// The term of the leader that created the entry.
    pub term: u64,
    /// The running hash over the log up to this entry.
    pub hash: Hash,
    /// The line in the node's trace that appended the entry or installed the snapshot that ends with it.
    pub line: u64,
}

/// A log as the lines so far describe it. It begins after the last installed snapshot, because the trace never shows
/// the entries that such a snapshot covers. Snapshots that the node takes itself remove nothing here.
///
/// Truncations, snapshots and appends reach the disk some time after their lines, so a node that is killed may recover
/// an earlier state. Replaced entries are therefore kept until an acknowledgement shows that their replacement is on
/// the disk.
#[derive(Clone, Debug, Default)]
pub struct ShadowLog {
    content: Content,
    /// In the order of replacement.
    replaced: Vec<Replaced>,
}

/// A sequence of entries, which may follow a snapshot.
#[derive(Clone, Debug, Default)]
struct Content {
    /// The index and the entry with which the installed snapshot ends.
    snapshot: Option<(u64, Item)>,
    items: Vec<Item>,
}

/// Replaced entries that may still be on the disk.
#[derive(Clone, Debug)]
enum Replaced {
    /// The entries from this log index on.
    Suffix(u64, Vec<Item>),
    /// The whole log, which was replaced by a snapshot that ends at this log index.
    Log(u64, Content),
}

/// The result of comparing the recovered log with the logs that the disk may have held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recovered {
    /// The log is one of those that the disk may have held.
    Known,
    /// The last entry differs from all that were at its index.
    Differs,
    /// The log is longer than it has ever been.
    Longer,
    /// The log ends before the end of the node's snapshot.
    Shorter,
}

impl Content {
    fn start(&self) -> u64 {
        self.snapshot.map_or(0, |(index, _)| index)
    }

    fn last(&self) -> u64 {
        self.start() + self.items.len() as u64
    }

    fn item(&self, index: u64) -> Option<&Item> {
        match &self.snapshot {
            Some((covered, item)) if index == *covered => Some(item),
            _ => self.items.get(usize::try_from(index.checked_sub(self.start() + 1)?).ok()?),
        }
    }

    fn hash(&self, index: u64) -> Option<Hash> {
        if index == 0 && self.snapshot.is_none() { Some(Hash(0)) } else { self.item(index).map(|item| item.hash) }
    }

    /// Removes and returns the entries from `from` on. Never removes what the snapshot covers.
    fn split_off(&mut self, from: u64) -> Vec<Item> {
        let at = usize::try_from(from.saturating_sub(self.start() + 1)).unwrap_or(usize::MAX);
        self.items.split_off(at.min(self.items.len()))
    }
}

impl ShadowLog {
    /// Returns the last log index, or 0 if the log is empty.
    pub fn last(&self) -> u64 {
        self.content.last()
    }

    /// Returns the last log index that the installed snapshot covers, and the line that installed it. The index is 0 if
    /// there is no such snapshot.
    pub fn snapshot(&self) -> (u64, Option<u64>) {
        self.content.snapshot.map_or((0, None), |(index, item)| (index, Some(item.line)))
    }

    /// Returns the entry at `index`, if it is known. Of the entries that the installed snapshot covers, only the last
    /// one is.
    pub fn item(&self, index: u64) -> Option<&Item> {
        self.content.item(index)
    }

    /// Returns the running hash at `index`, if it is known. The hash of the empty log is 0.
    pub fn hash(&self, index: u64) -> Option<Hash> {
        self.content.hash(index)
    }

    pub fn push(&mut self, item: Item) {
        self.content.items.push(item);
    }

    /// Removes the entries from `from` on.
    pub fn truncate(&mut self, from: u64) {
        let suffix = self.content.split_off(from);
        self.replaced.push(Replaced::Suffix(from, suffix));
    }

    /// Replaces the whole log by a snapshot that ends with `item` at `index`.
    pub fn install(&mut self, index: u64, item: Item) {
        let old = std::mem::replace(&mut self.content, Content { snapshot: Some((index, item)), items: Vec::new() });
        self.replaced.push(Replaced::Log(index, old));
    }

    /// Records that the log up to `index` is on the disk, so that the entries replaced there cannot reappear.
    pub fn settle(&mut self, index: u64) {
        let is_done = |replaced: &Replaced| match replaced {
            Replaced::Suffix(since, _) | Replaced::Log(since, _) => *since <= index,
        };
        // The disk performs changes in order. So if a truncation or a snapshot is complete, all earlier changes are
        // too.
        if let Some(done) = self.replaced.iter().rposition(is_done) {
            self.replaced.drain(..=done);
        }
    }

    /// Updates the log after a restart in which the node recovered a log that ends at `last` with `hash`.
    pub fn recover(&mut self, last: u64, hash: Hash) -> Recovered {
        let (mut longest, mut shortest) = (0, u64::MAX);
        let mut candidate = self.content.clone();
        let mut replaced = std::mem::take(&mut self.replaced);
        // Undoes one change after the other, latest first. That yields every log that the disk may have held.
        loop {
            (longest, shortest) = (longest.max(candidate.last()), shortest.min(candidate.start()));
            if candidate.hash(last) == Some(hash) {
                candidate.split_off(last + 1);
                self.content = candidate;
                return Recovered::Known;
            }
            match replaced.pop() {
                Some(Replaced::Suffix(from, suffix)) => {
                    candidate.split_off(from);
                    candidate.items.extend(suffix);
                }
                Some(Replaced::Log(_, before)) => candidate = before,
                None if last > longest => return Recovered::Longer,
                None if last < shortest => return Recovered::Shorter,
                None => return Recovered::Differs,
            }
        }
    }
}
