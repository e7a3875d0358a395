//! Passes the operations of a volume to its [`Recorder`].

use super::{State, Volume};
use crate::disk::{
    CallResult, RecordedCall,
    content::ContentChange,
    lock,
    recorder::{Recorder, Trace},
};
use nix::errno::Errno;
use std::{ffi::OsStr, sync::MutexGuard};

/// A directory, and a name in it.
type Name<'a> = (u64, &'a OsStr);

impl State {
    fn last_entry(&self) -> Trace {
        Trace::Entry(self.names.journal.last_number())
    }
}

impl Volume {
    pub fn recorder(&self) -> MutexGuard<'_, Recorder> {
        lock(&self.recorder)
    }

    pub(super) fn record_name(&self, state: &State, call: RecordedCall, file: u64, (directory, name): Name) {
        let mut recorder = self.recorder();
        recorder.name(file, directory, name);
        recorder.note(call, file, state.last_entry());
    }

    pub(super) fn record_rename(&self, state: &State, file: u64, (directory, name): Name, to: Name) {
        let from = self.recorder().path_in(directory, name);
        self.record_name(state, RecordedCall::Rename { from }, file, to);
    }

    /// A file keeps its first name in the record, unless it has had none.
    pub(super) fn record_link(&self, state: &State, file: u64, (directory, name): Name) {
        let mut recorder = self.recorder();
        if state.names.links(file) == 1 {
            recorder.name(file, directory, name);
        }
        recorder.note_name(RecordedCall::Link, file, directory, name, state.last_entry());
    }

    pub(super) fn record_deletion(&self, state: &State, file: u64, (directory, name): Name) {
        let mut recorder = self.recorder();
        recorder.note_name(RecordedCall::Delete, file, directory, name, state.last_entry());
        if state.names.links(file) > 0 {
            for directory in state.inodes.keys() {
                let own = state.names.list(*directory).filter(|(_, other)| *other == file);
                own.for_each(|(name, _)| recorder.name(file, *directory, name));
            }
        }
    }

    pub(super) fn record_attribute(&self, state: &State, file: u64) {
        self.recorder().note(RecordedCall::SetAttribute, file, state.last_entry());
    }

    /// The caller still holds the content, so the record has the changes of a file in their order.
    pub(super) fn record_content(&self, call: RecordedCall, file: u64, change: ContentChange) {
        self.recorder().note(call, file, Trace::Content(change));
    }

    pub(super) fn record_end_of_sync(&self, operation: Option<u64>, result: Result<(), Errno>) {
        if let Some(operation) = operation {
            let result = result.map_or_else(|error| CallResult::Failed(error as i32), |()| CallResult::Done);
            self.recorder().end_sync(operation, result);
        }
    }

    pub(super) fn record_refusal(&self, file: u64, error: Errno) {
        self.record_failure(RecordedCall::Other, file, CallResult::Failed(error as i32));
    }

    pub(super) fn record_short_write(&self, file: u64, offset: u64, length: u64) {
        self.record_failure(RecordedCall::Write { offset, length }, file, CallResult::CutShort);
    }

    /// A mirror records its failures itself, because it knows their calls.
    fn record_failure(&self, call: RecordedCall, file: u64, result: CallResult) {
        if !self.is_mirrored {
            let mut recorder = self.recorder();
            let attempt = recorder.attempt(call, file, None);
            recorder.note_failure(attempt, result);
        }
    }
}
