//! The generator tracks the state of each row here, and chooses the next row to delete.
//!
//! An append to a deleted row would create it again. So a row is deleted only when its key is retired, and each append to
//! it has succeeded or failed. A read must also have shown all of its elements, or the deletion would hide a lost one.

use std::collections::{BTreeMap, VecDeque};

/// One of so many rows is deleted. The others show at the end whether a later fault has lost them.
const DELETION_STRIDE: u64 = 2;
/// Further rows are kept while so many wait for their deletion.
const TARGETS_MAX: usize = 4;
/// A row is kept if so many reads lack some of its elements.
const SHORT_READS_MAX: u32 = 32;
/// The number of transactions that still touch a row after its deletion was acknowledged.
const TOUCHES_AFTER: u32 = 4;

#[derive(Default)]
pub(super) struct Table {
    /// The rows that may still get an element.
    growing: BTreeMap<String, Row>,
    /// The number of rows that have got their last element.
    complete: u64,
    /// The rows to delete. The clients work on the first one.
    targets: VecDeque<Target>,
    deleted: Vec<String>,
}

#[derive(Default)]
struct Row {
    /// The number of acknowledged appends.
    length: u32,
    /// The number of appends that are in flight, or whose outcome is unknown.
    unsettled: u32,
    is_retired: bool,
}

pub(super) struct Target {
    key: String,
    length: u32,
    short_reads: u32,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Unread,
    Deletable,
    Deleted { touches_left: u32 },
}

impl Table {
    /// Returns the number of acknowledged appends to a key in use.
    pub(super) fn length(&self, key: &str) -> u32 {
        self.growing.get(key).map_or(0, |row| row.length)
    }

    pub(super) fn deleted(&self) -> &[String] {
        &self.deleted
    }

    pub(super) fn begin_append(&mut self, key: &str) {
        self.growing.entry(key.to_owned()).or_default().unsettled += 1;
    }

    pub(super) fn end_append(&mut self, key: &str, has_succeeded: bool) {
        self.change(key, |row| {
            row.unsettled = row.unsettled.saturating_sub(1);
            row.length += u32::from(has_succeeded);
        });
    }

    pub(super) fn retire(&mut self, key: &str) {
        self.change(key, |row| row.is_retired = true);
    }

    /// Changes a row, and decides whether to delete it if it can get no further element.
    fn change(&mut self, key: &str, change: impl FnOnce(&mut Row)) {
        let Some(row) = self.growing.get_mut(key) else { return };
        change(row);
        let Row { length, unsettled: 0, is_retired: true } = *row else { return };
        self.growing.remove(key);
        if length > 0 && self.complete.is_multiple_of(DELETION_STRIDE) && self.targets.len() < TARGETS_MAX {
            self.targets.push_back(Target { key: key.to_owned(), length, short_reads: 0, stage: Stage::Unread });
        }
        self.complete += 1;
    }

    /// Returns the row that is being deleted, for one more transaction.
    pub(super) fn touch_target(&mut self) -> Option<(String, Stage)> {
        let target = self.targets.front_mut()?;
        let touched = (target.key.clone(), target.stage);
        match &mut target.stage {
            Stage::Deleted { touches_left: 1 } => self.deleted.extend(self.targets.pop_front().map(|it| it.key)),
            Stage::Deleted { touches_left } => *touches_left -= 1,
            Stage::Unread | Stage::Deletable => {}
        }
        Some(touched)
    }

    pub(super) fn was_read(&mut self, key: &str, length: usize) {
        let Some(target) = self.target(key, Stage::Unread) else { return };
        if length == target.length as usize {
            target.stage = Stage::Deletable;
            return;
        }
        target.short_reads += 1;
        if target.short_reads == SHORT_READS_MAX {
            self.targets.pop_front();
        }
    }

    pub(super) fn was_deleted(&mut self, key: &str) {
        if let Some(target) = self.target(key, Stage::Deletable) {
            target.stage = Stage::Deleted { touches_left: TOUCHES_AFTER };
        }
    }

    pub(super) fn target(&mut self, key: &str, stage: Stage) -> Option<&mut Target> {
        self.targets.front_mut().filter(|target| target.stage == stage && target.key == key)
    }
}
