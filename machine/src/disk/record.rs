//! The file operations of a node around its restarts and the errors of its disk, as the folder of a run has them.

use super::Unsynced;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// All times are in ns of the machine's monotonic clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileRecord {
    /// In their order. A gap in their numbers stands for operations that were not saved.
    pub operations: Vec<FileOperation>,
    pub losses: Vec<DataLoss>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileOperation {
    /// Counts all operations on this disk.
    pub number: u64,
    pub time: u64,
    #[serde(flatten)]
    pub call: RecordedCall,
    /// The number of the file, which stays the same under all its names.
    pub file: u64,
    /// The path from the data directory; after a rename, the new one.
    pub path: String,
    pub result: CallResult,
    /// The number of the stack of the call, or 0 if it is not known.
    pub stack: u64,
}

/// Offsets and lengths are in bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "call", rename_all = "kebab-case")]
pub enum RecordedCall {
    Write {
        offset: u64,
        length: u64,
    },
    Truncate {
        length: u64,
    },
    Allocate {
        offset: u64,
        length: u64,
    },
    Sync,
    SyncAll,
    Create,
    Link,
    Rename {
        from: String,
    },
    Delete,
    SetAttribute,
    /// A call that has failed, and of which only the file or the directory is known.
    Other,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CallResult {
    Done,
    /// The call has returned this `errno`.
    Failed(i32),
    /// A write has taken only a part of its bytes. That part follows as an operation of its own.
    CutShort,
    /// A sync has begun, but its node went down before its end.
    Unfinished,
}

/// A power failure, or a start after a failed sync.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataLoss {
    pub time: u64,
    pub unsynced: Unsynced,
    /// The oldest first.
    pub changes: Vec<LostChange>,
    /// The lost operations by their numbers. A write that a later one has overwritten is here, but is no change of its own.
    pub operations: BTreeMap<u64, Extent>,
}

/// The smallest unit that a replay can keep or lose: a change of a name or an attribute, or the bytes and the length
/// that an operation was the last one to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ChangeId {
    /// `None` stands for all operations on the file that are too old for the record.
    pub operation: Option<u64>,
    pub file: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostChange {
    #[serde(flatten)]
    pub id: ChangeId,
    /// The last path of the file.
    pub path: String,
    /// Whether it is an append that was cut off, and that a replay does not keep without the earlier ones.
    pub is_ordered_append: bool,
}

/// The share of an operation that was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Extent {
    Whole,
    Part,
}

impl FileOperation {
    fn overwrites(&self, earlier: &FileOperation) -> bool {
        let bytes = |operation: &FileOperation| match operation.call {
            RecordedCall::Write { offset, length } => offset..offset.saturating_add(length),
            _ => 0..0,
        };
        let (own, other) = (bytes(self), bytes(earlier));
        self.file == earlier.file && earlier.number < self.number && own.start.max(other.start) < own.end.min(other.end)
    }
}

impl DataLoss {
    /// Adds the appends that cannot survive without these changes. A hole in a log would hide the records after it, and the
    /// append before the hole would get the blame for them.
    pub fn with_later_appends(&self, mut lost: BTreeSet<ChangeId>) -> BTreeSet<ChangeId> {
        let mut cut_files = BTreeSet::new();
        for LostChange { id, .. } in self.changes.iter().filter(|change| change.is_ordered_append) {
            if lost.contains(id) || cut_files.contains(&id.file) {
                cut_files.insert(id.file);
                lost.insert(*id);
            }
        }
        lost
    }
}

impl FileRecord {
    /// Returns the numbers of these lost changes, and of the earlier lost writes to the same bytes. A replay cannot keep a
    /// write that was overwritten, so each of them may be the one that matters.
    pub fn with_overwritten(&self, loss: &DataLoss, changes: &BTreeSet<ChangeId>) -> BTreeSet<u64> {
        let mut numbers = BTreeSet::from_iter(changes.iter().filter_map(|change| change.operation));
        let later = Vec::from_iter(numbers.iter().filter_map(|number| self.operation(*number)));
        let lost = loss.operations.keys().filter_map(|number| self.operation(*number));
        let overwritten = lost.filter(|earlier| later.iter().any(|later| later.overwrites(earlier)));
        numbers.extend(overwritten.map(|operation| operation.number));
        numbers
    }

    pub fn operation(&self, number: u64) -> Option<&FileOperation> {
        let position = self.operations.binary_search_by_key(&number, |operation| operation.number).ok()?;
        Some(&self.operations[position])
    }
}
