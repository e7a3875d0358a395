//! When changes are stored, and what a power failure leaves of the others.
//!
//! ext4 has one journal for all names, lengths and attributes. It stores the whole journal whenever a sync needs a part of it, and after
//! some time. POSIX promises only that a sync stores what is inside of its file or directory.

use super::{Data, ROOT, State, Volume};
use crate::disk::{
    DiskAction, FileSystem, Loss, RecordedCall, Unsynced,
    content::{Content, Journaled, Remainder},
    faults::SyncEnd,
    journal::Selection,
    lock,
    usage::program_of,
};
use nix::errno::Errno;
use std::{
    collections::BTreeMap,
    io, mem,
    ops::Range,
    time::{Duration, Instant},
};

/// The age at which ext4 has stored an entry of its journal: its option `commit`.
const JOURNAL_AGE_MAX: Duration = Duration::from_secs(5);
/// The age at which ext4 has stored a write: `vm.dirty_expire_centisecs`, `vm.dirty_writeback_centisecs`, and `commit`.
const WRITE_AGE_MAX: Duration = Duration::from_secs(30 + 5 + 5);
/// The space that deleted files may take while their deletion is not stored, and the least that each of them counts.
const DELETED_BYTES_MAX: u64 = 256 << 20;
const DELETED_FILE_BYTES_MIN: u64 = 64 << 10;

/// The changes that are not stored, but survive a power failure.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Survivors {
    pub entries: Selection,
    pub files: BTreeMap<u64, Remainder>,
}

/// A sync that has begun.
pub struct Sync {
    /// Its number in the record, if the node has asked for it.
    pub(super) operation: Option<u64>,
    file: u64,
    /// The bytes of the file that it concerns, if not all.
    pub range: Option<Range<u64>>,
    /// The thread that has asked for it, if it concerns one file.
    pub thread: Option<u32>,
    /// The changes of the file's metadata that it stores, counted since the file was made.
    touches: u64,
    /// Files, each with the number of the sync of its content.
    contents: Vec<(u64, u64)>,
    entries: Selection,
}

impl Volume {
    /// Begins a sync of a file or a directory. With `is_data_only`, only of what is needed to read its data.
    pub fn begin_sync(&self, file: u64, is_data_only: bool) -> Sync {
        let state = self.state();
        let inode = state.inodes.get(&file).filter(|_| !is_data_only);
        let is_touched = inode.is_some_and(|inode| inode.touches > inode.stored_touches);
        let touches = inode.map_or(0, |inode| inode.touches);
        let journal = &state.names.journal;
        let entries = match self.file_system {
            FileSystem::Posix => journal.inside(file, is_data_only),
            FileSystem::Ordered => journal.up_to_last_of(file, is_data_only),
            FileSystem::Ext4 => {
                // The sync of a directory, which has no content, always stores the journal.
                let needs_journal = is_touched
                    || state.content(file).map_or(true, |content| lock(&content).has_grown())
                    || !journal.up_to_last_of(file, is_data_only).is_empty();
                if needs_journal { journal.all() } else { Selection::new() }
            }
        };
        let operation = Some(self.recorder().note_sync(RecordedCall::Sync, file));
        let contents = state.begin_sync(file).into_iter().collect();
        Sync { operation, file, range: None, thread: None, touches, contents, entries }
    }

    pub fn begin_sync_of_all(&self) -> Sync {
        let sync = self.state().begin_sync_of_all();
        Sync { operation: Some(self.recorder().note_sync(RecordedCall::SyncAll, ROOT)), ..sync }
    }

    /// Lets a sync of the node take its time, and ends it as the faults of the disk demand.
    pub fn finish_sync(&self, sync: Sync) -> Result<(), Errno> {
        let state = self.state();
        let files = sync.contents.iter().map(|(file, _)| *file);
        let written: Vec<u64> = files.filter(|file| state.dirty_since(*file).is_some()).collect();
        if self.faults.awaits(DiskAction::Sync) {
            let paths = state.names.paths();
            let files = written.iter().filter(|file| **file != sync.file).chain([&sync.file]);
            for path in files.filter_map(|file| paths.get(file)) {
                self.faults.reach(DiskAction::Sync, path);
            }
        }
        drop(state);
        self.usage().has_data |= !written.is_empty();
        match self.faults.pass_sync() {
            SyncEnd::Cut => Err(Errno::EIO),
            end => self.end_sync(sync, end == SyncEnd::Stored),
        }
    }

    /// Ends a sync, which has stored what it had to store, or has failed.
    pub fn end_sync(&self, sync: Sync, is_stored: bool) -> Result<(), Errno> {
        self.record_end_of_sync(sync.operation, if is_stored { Ok(()) } else { Err(Errno::EIO) });
        let mut state = self.state();
        if is_stored {
            self.store(&mut state, &[], &sync.entries);
        }
        state.stores += 1;
        for (file, number) in sync.contents {
            match (&sync.range, state.content(file)) {
                (Some(range), Ok(content)) => lock(&content).end_sync_of_range(number, range, is_stored),
                _ => state.end_sync((file, number), is_stored),
            }
            if let (Some(thread), Ok(content)) = (sync.thread, state.content(file)) {
                lock(&content).note_caller(|| program_of(thread), is_stored);
            }
        }
        if is_stored {
            if let Ok(inode) = state.inode(sync.file) {
                inode.stored_touches = inode.stored_touches.max(sync.touches);
            }
            return Ok(());
        }
        self.usage().note_error(sync.file);
        Err(Errno::EIO)
    }

    /// Stores everything, whatever faults the disk has.
    pub fn sync_all(&self) {
        self.store_all(&mut self.state());
    }

    pub(super) fn store_all(&self, state: &mut State) {
        let sync = state.begin_sync_of_all();
        self.store(state, &sync.contents, &sync.entries);
    }

    /// ext4 stores a file that replaces another one together with the journal: its option `auto_da_alloc`.
    pub(super) fn note_replacement(&self, state: &mut State, file: u64) {
        let Ok(content) = state.content(file) else { return };
        let mut content = lock(&content);
        if self.file_system == FileSystem::Ext4 && content.has_delayed_blocks() {
            state.names.journal.add(Vec::new(), Some((file, Journaled::Data(content.begin_sync()))));
        }
    }

    /// Notes that a file has lost a name. A file system stores its journal early if it needs the space of deleted files.
    pub(super) fn note_removal(&self, state: &mut State, file: u64) {
        let Some(metadata) = state.metadata(file).ok().filter(|metadata| metadata.links == 0) else { return };
        state.deleted.insert(file, metadata.length.max(DELETED_FILE_BYTES_MIN));
        if state.deleted.values().copied().fold(0, u64::saturating_add) > DELETED_BYTES_MAX {
            let entries = state.names.journal.all();
            self.store(state, &[], &entries);
            state.deleted.clear();
            self.usage().has_stored_early = true;
        }
    }

    /// Notes that a descriptor of a file is closed. A file that was emptied and written again has replaced itself.
    pub fn close(&self, file: u64) {
        // The kill that stands for a power failure closes files, which the failure itself would not.
        if !self.faults.has_power() {
            return;
        }
        let mut state = self.state();
        let has_bytes = state.content(file).is_ok_and(|content| lock(&content).length() > 0);
        if has_bytes && state.inode(file).is_ok_and(|inode| mem::take(&mut inode.was_emptied)) {
            self.note_replacement(&mut state, file);
        }
    }

    /// Stores a file if the kernel would have done so by now. Must precede each change of the file.
    pub(super) fn write_back(&self, state: &mut State, file: u64, now: Instant) {
        if self.file_system == FileSystem::Ext4 && state.dirty_since(file).is_some_and(|it| it + WRITE_AGE_MAX < now) {
            let (content, entries) = (state.begin_sync(file), state.names.journal.all());
            self.store(state, content.as_slice(), &entries);
        }
    }

    /// Stores all that the kernel would have stored by now.
    pub fn age(&self, now: Instant) {
        if self.file_system == FileSystem::Ext4 {
            let mut state = self.state();
            let old = state.names.journal.older_than(JOURNAL_AGE_MAX, now);
            self.store(&mut state, &[], &old);
            state.files().into_iter().for_each(|file| self.write_back(&mut state, file, now));
        }
    }

    /// Changes the file system to what a power failure leaves of it, and returns what was not synced. The kernel must have
    /// forgotten all files.
    pub fn lose_power(&self, loss: Loss) -> io::Result<Unsynced> {
        let survivors = self.state().plan_loss(self.file_system, loss);
        self.keep_only(&survivors)
    }

    /// Undoes all other changes that are not stored, and returns what was not synced.
    pub(super) fn keep_only(&self, survivors: &Survivors) -> io::Result<Unsynced> {
        let mut state = self.state();
        let unsynced = |(file, path)| {
            let content = state.content(file).ok().and_then(|content| lock(&content).unsynced_bytes());
            Some((path, content.into_iter().chain(state.unsynced_attribute_bytes(file)).reduce(|sum, it| sum + it)?))
        };
        let files = state.names.paths().into_iter().filter_map(unsynced).collect();
        let names = state.names.unsynced();
        self.store(&mut state, &[], &survivors.entries);
        state.undo_attributes();
        state.names.lose_power();
        state.deleted.clear();
        state.stores += 1;
        for (file, inode) in &mut state.inodes {
            inode.references = 0;
            inode.touches += 1;
            inode.stored_touches = inode.touches;
            inode.was_emptied = false;
            if let Data::Bytes(content) = &inode.data {
                lock(content).lose_power(&survivors.files[file])?;
            }
        }
        state.files().into_iter().for_each(|file| self.tidy(&mut state, file));
        Ok(Unsynced { files, names })
    }

    fn store(&self, state: &mut State, contents: &[(u64, u64)], entries: &Selection) {
        let entries = state.names.journal.take(entries);
        state.stores += u64::from(!entries.is_empty() || !contents.is_empty());
        for (file, change) in entries.iter().filter_map(|entry| entry.content.as_ref()) {
            if let Ok(content) = state.content(*file) {
                lock(&content).store(change);
            }
        }
        for content in contents {
            state.end_sync(*content, true);
        }
        for file in entries.into_iter().flat_map(|entry| entry.names).filter_map(|name| name.before) {
            self.tidy(state, file);
        }
    }
}

impl State {
    /// Chooses the changes that a power failure keeps.
    pub(super) fn plan_loss(&self, file_system: FileSystem, loss: Loss) -> Survivors {
        let journal = &self.names.journal;
        let entries = match file_system {
            FileSystem::Posix => {
                let survives = loss.survivors(journal.len(), "names");
                journal.with_causes(|place| survives[place])
            }
            FileSystem::Ext4 if loss.spares("journal") => journal.all(),
            _ => journal.first(loss.first_survivors(journal.len(), "names")),
        };
        let lost_entry = journal.first_beside(&entries);
        let files = self.map_contents(&entries, |file, content| {
            Some(content.plan_loss(file_system, loss, lost_entry, &format!("file/{file}")))
        });
        Survivors { entries, files }
    }

    /// Applies a function to each content as it would be if these entries were stored.
    pub(super) fn map_contents<T>(
        &self,
        entries: &Selection,
        map: impl Fn(u64, &Content) -> Option<T>,
    ) -> BTreeMap<u64, T> {
        let mut changed = BTreeMap::new();
        for (file, change) in self.names.journal.contents(entries) {
            if let Ok(content) = self.content(*file) {
                changed.entry(*file).or_insert_with(|| lock(&content).clone()).store(change);
            }
        }
        let map_file = |file: u64| {
            let present = self.content(file).ok()?;
            Some((file, map(file, changed.get(&file).unwrap_or(&lock(&present)))?))
        };
        self.files().into_iter().filter_map(map_file).collect()
    }

    fn files(&self) -> Vec<u64> {
        self.inodes.keys().copied().collect()
    }

    fn dirty_since(&self, file: u64) -> Option<Instant> {
        lock(&*self.content(file).ok()?).dirty_since()
    }

    fn begin_sync(&self, file: u64) -> Option<(u64, u64)> {
        Some((file, lock(&*self.content(file).ok()?).begin_sync()))
    }

    fn begin_sync_of_all(&self) -> Sync {
        let contents = self.inodes.keys().filter_map(|file| self.begin_sync(*file)).collect();
        Sync {
            operation: None,
            file: ROOT,
            range: None,
            thread: None,
            touches: 0,
            contents,
            entries: self.names.journal.all(),
        }
    }

    fn end_sync(&self, (file, number): (u64, u64), is_stored: bool) {
        if let Ok(content) = self.content(file) {
            lock(&content).end_sync(number, is_stored);
        }
    }
}
