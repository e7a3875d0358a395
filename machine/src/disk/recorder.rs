//! Notes each file operation in memory, and saves those around restarts, errors and losses for the [`FileRecord`].

use super::{CallResult, DataLoss, FileOperation, FileRecord, RecordedCall, content::ContentChange, names::ROOT};
use crate::machine::monotonic_ns;
use std::{
    collections::{BTreeMap, VecDeque},
    ffi::OsStr,
};

/// The number of the latest operations that are in memory in any case.
const RECENT_MAX: usize = 16_384;
/// The number of older ones that are saved. Beyond it, the oldest ones are dropped, with their losses.
const SAVED_MAX: usize = 100_000;
/// The number of operations that are saved before an event, and after it.
const BEFORE: u64 = 40;
const AFTER: u64 = 10;
/// A power failure that undoes only some renames can leave a directory inside of itself.
const DEPTH_MAX: usize = 64;

#[derive(Default)]
pub(super) struct Recorder {
    /// The stack of the call that the disk of a simulation serves now.
    pub stack: u64,
    recent: VecDeque<Noted>,
    next: u64,
    /// New operations are saved while their number is below this one.
    saves_until: u64,
    saved: VecDeque<FileOperation>,
    losses: VecDeque<DataLoss>,
    /// The name that each file got last.
    names: BTreeMap<u64, LastName>,
}

struct LastName {
    directory: u64,
    name: String,
}

pub(super) struct Attempt {
    call: RecordedCall,
    file: u64,
    path: String,
    stack: u64,
}

pub(super) struct Noted {
    pub operation: FileOperation,
    pub trace: Trace,
    is_saved: bool,
}

/// The place at which an operation waits to be stored.
pub(super) enum Trace {
    None,
    /// The entry of the journal with this number.
    Entry(u64),
    Content(ContentChange),
}

impl Recorder {
    pub fn name(&mut self, file: u64, directory: u64, name: &OsStr) {
        self.names.insert(file, LastName { directory, name: name.to_string_lossy().into_owned() });
    }

    pub fn forget(&mut self, file: u64) {
        self.names.remove(&file);
    }

    /// Returns the last path of a file, also if it was deleted.
    pub fn path(&self, file: u64) -> String {
        let upwards = std::iter::successors(self.names.get(&file), |last| self.names.get(&last.directory));
        let mut parts = Vec::from_iter(upwards.take(DEPTH_MAX).map(|last| last.name.as_str()));
        parts.reverse();
        match parts.is_empty() {
            true if file == ROOT => ".".to_owned(),
            true => format!("#{file}"),
            false => parts.join("/"),
        }
    }

    pub fn path_in(&self, directory: u64, name: &OsStr) -> String {
        let name = name.to_string_lossy();
        if directory == ROOT { name.into_owned() } else { format!("{}/{name}", self.path(directory)) }
    }

    /// Notes an operation that has taken effect.
    pub fn note(&mut self, call: RecordedCall, file: u64, trace: Trace) {
        self.push(call, file, self.path(file), trace);
    }

    /// Notes an operation on one of the names of a file.
    pub fn note_name(&mut self, call: RecordedCall, file: u64, directory: u64, name: &OsStr, trace: Trace) {
        self.push(call, file, self.path_in(directory, name), trace);
    }

    /// Describes a call that a fault may refuse. With a name, `file` is its directory.
    pub fn attempt(&self, call: RecordedCall, file: u64, name: Option<&OsStr>) -> Attempt {
        let path = name.map_or_else(|| self.path(file), |name| self.path_in(file, name));
        Attempt { call, file, path, stack: self.stack }
    }

    pub fn note_failure(&mut self, Attempt { call, file, path, stack }: Attempt, result: CallResult) {
        let operation = self.push(call, file, path, Trace::None);
        operation.result = result;
        operation.stack = stack;
        self.save_around_now();
    }

    /// Notes a sync that begins. Returns its number.
    pub fn note_sync(&mut self, call: RecordedCall, file: u64) -> u64 {
        let operation = self.push(call, file, self.path(file), Trace::None);
        operation.result = CallResult::Unfinished;
        operation.number
    }

    pub fn end_sync(&mut self, number: u64, result: CallResult) {
        if let Some(noted) = self.recent.iter_mut().rfind(|noted| noted.operation.number == number) {
            noted.operation.result = result;
        }
        if result != CallResult::Done {
            self.save_from(number);
        }
    }

    pub fn note_loss(&mut self, loss: DataLoss) {
        self.save_from(loss.operations.keys().next().copied().unwrap_or(self.next));
        self.losses.push_back(loss);
        // The disk has stored or lost all of them now.
        self.recent.iter_mut().for_each(|noted| noted.trace = Trace::None);
    }

    pub fn save_around_now(&mut self) {
        self.save_from(self.next);
    }

    /// Returns the latest operations, the oldest first.
    pub fn recent(&self) -> impl DoubleEndedIterator<Item = &Noted> {
        self.recent.iter()
    }

    pub fn record(&self) -> FileRecord {
        let recent = self.recent.iter().filter(|noted| noted.is_saved).map(|noted| &noted.operation);
        FileRecord {
            operations: self.saved.iter().chain(recent).cloned().collect(),
            losses: self.losses.iter().cloned().collect(),
        }
    }

    fn save_from(&mut self, number: u64) {
        let wanted = self.recent.iter_mut().rev().take_while(|noted| noted.operation.number + BEFORE >= number);
        wanted.for_each(|noted| noted.is_saved = true);
        self.saves_until = self.next + AFTER;
    }

    fn push(&mut self, call: RecordedCall, file: u64, path: String, trace: Trace) -> &mut FileOperation {
        if self.recent.len() == RECENT_MAX {
            self.saved.extend(self.recent.pop_front().filter(|noted| noted.is_saved).map(|noted| noted.operation));
        }
        if self.saved.len() > SAVED_MAX
            && let Some(dropped) = self.saved.pop_front()
        {
            self.losses.drain(..self.losses.partition_point(|loss| loss.time < dropped.time));
        }
        let Recorder { next: number, stack, .. } = *self;
        let operation =
            FileOperation { number, time: monotonic_ns(), call, file, path, result: CallResult::Done, stack };
        self.recent.push_back(Noted { operation, trace, is_saved: number < self.saves_until });
        self.next += 1;
        &mut self.recent.back_mut().expect("it was just added").operation
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_operations_around_an_event_are_saved() {
        let mut recorder = Recorder::default();
        let delete = |recorder: &mut Recorder, count| {
            (0..count).for_each(|_| recorder.note(RecordedCall::Delete, ROOT, Trace::None));
        };
        delete(&mut recorder, 100);
        recorder.save_around_now();
        delete(&mut recorder, 2 * RECENT_MAX);
        let numbers = Vec::from_iter(recorder.record().operations.iter().map(|operation| operation.number));
        assert_eq!(numbers, Vec::from_iter(100 - BEFORE..100 + AFTER));
        assert_eq!(recorder.recent.len(), RECENT_MAX);
    }

    #[test]
    fn a_path_follows_the_rename_of_its_directory() {
        let mut recorder = Recorder::default();
        recorder.name(2, ROOT, "old".as_ref());
        recorder.name(3, 2, "wal".as_ref());
        recorder.name(2, ROOT, "new".as_ref());
        assert_eq!([ROOT, 3, 4].map(|file| recorder.path(file)), [".", "new/wal", "#4"]);
    }
}
