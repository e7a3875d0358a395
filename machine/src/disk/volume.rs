//! The operations of a file system whose bytes are on the disk below, and whose names are in memory.

mod attribute;
pub(super) mod durability;
#[cfg(test)]
mod ext4_tests;
pub(super) mod held;
mod lost;
#[cfg(test)]
mod random_tests;
mod recording;
pub(super) mod saved;
#[cfg(test)]
mod tests;

use super::{
    DiskAction, FileSystem, RecordedCall, Space,
    backing::Backing,
    content::{Content, Layout},
    faults::Faults,
    follow::Follower,
    lock,
    names::{Names, ROOT},
    recorder::Recorder,
    usage::Usage,
    watch::Watch,
};
use crate::{own_failure::FirstError, power::Boots};
use nix::{errno::Errno, libc, unistd::Whence};
use simulator::guest::FileNumbers;
use std::{
    collections::BTreeMap,
    ffi::{OsStr, OsString},
    fs, io,
    ops::Range,
    os::unix::{ffi::OsStrExt, fs::PermissionsExt},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard, OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
    time::{Instant, SystemTime},
};

/// A file system. Files and directories have numbers, which are never used again.
pub(super) struct Volume {
    pub backing: Arc<Backing>,
    /// An error that no fault and no request of the node is to blame for.
    pub error: FirstError,
    pub file_system: FileSystem,
    /// Whether the node uses another file system, whose changes are repeated here.
    pub is_mirrored: bool,
    /// Whether the present request is known to belong to the setup, so that its steps need not look for the mark.
    pub is_serving_setup: AtomicBool,
    pub faults: Faults,
    // Locked before the state.
    pub watch: Watch,
    pub follower: OnceLock<Follower>,
    // These four are locked last.
    pub boots: Mutex<Boots>,
    last_copy: Mutex<saved::LastCopy>,
    usage: Mutex<Usage>,
    recorder: Mutex<Recorder>,
    // Locked before the content of a file, never after it.
    state: Mutex<State>,
}

#[derive(Clone)]
struct State {
    names: Names,
    inodes: BTreeMap<u64, Inode>,
    next: u64,
    /// While the node is being set up, the file that appears when that is done.
    setup_mark: Option<PathBuf>,
    /// The deleted files that a power failure could bring back, each with the bytes that it takes.
    deleted: BTreeMap<u64, u64>,
    /// Counts the times at which the stored data may have changed.
    stores: u64,
}

#[derive(Clone)]
struct Inode {
    metadata: Metadata,
    data: Data,
    /// How often the kernel has been told of the file, and has not forgotten it.
    references: u64,
    attributes: BTreeMap<OsString, Vec<u8>>,
    /// The changes of the metadata, of which each write is one, and how many of them a sync has stored.
    touches: u64,
    stored_touches: u64,
    /// Whether the file was cut to nothing since it was last closed.
    was_emptied: bool,
}

impl Inode {
    fn new(metadata: Metadata, data: Data) -> Inode {
        Inode {
            metadata,
            data,
            references: 0,
            attributes: BTreeMap::new(),
            touches: 0,
            stored_touches: 0,
            was_emptied: false,
        }
    }
}

/// The data of a file besides its metadata.
#[derive(Clone)]
enum Data {
    None,
    Bytes(Arc<Mutex<Content>>),
    /// The target of a symbolic link.
    Target(PathBuf),
}

/// The metadata of a file. It survives power failures.
#[derive(Clone, Debug)]
pub(super) struct Metadata {
    pub number: u64,
    /// The type and the permissions, as in `st_mode`.
    pub mode: u32,
    pub user: u32,
    pub group: u32,
    pub device: u32,
    pub length: u64,
    pub sectors: u64,
    pub links: u32,
    pub accessed: SystemTime,
    pub modified: SystemTime,
    pub changed: SystemTime,
    /// The numbers that the programs of a simulation have seen.
    pub shown: Option<FileNumbers>,
}

impl Metadata {
    /// Returns the metadata of a new file. The volume adds the number.
    pub fn new(mode: u32, user: u32, group: u32) -> Metadata {
        let now = SystemTime::now();
        Metadata {
            number: 0,
            mode,
            user,
            group,
            device: 0,
            length: 0,
            sectors: 0,
            links: 0,
            accessed: now,
            modified: now,
            changed: now,
            shown: None,
        }
    }

    pub fn file_type(&self) -> u32 {
        self.mode & libc::S_IFMT
    }
}

impl Volume {
    /// Creates an empty file system. The metadata is that of its uppermost directory.
    pub fn create(folder: PathBuf, root: Metadata, file_system: FileSystem) -> io::Result<Volume> {
        let backing = Arc::new(Backing::create(folder)?);
        let root = Inode::new(Metadata { number: ROOT, ..root }, Data::None);
        let state = State {
            names: Names::default(),
            inodes: BTreeMap::from([(ROOT, root)]),
            next: ROOT + 1,
            setup_mark: None,
            deleted: BTreeMap::new(),
            stores: 0,
        };
        let (faults, watch, usage) = Default::default();
        Ok(Volume {
            backing,
            error: FirstError::default(),
            file_system,
            is_mirrored: false,
            is_serving_setup: AtomicBool::new(false),
            faults,
            watch,
            follower: OnceLock::new(),
            boots: Mutex::default(),
            last_copy: Mutex::default(),
            usage,
            recorder: Mutex::default(),
            state: Mutex::new(state),
        })
    }

    /// Stores all that is written before this file exists, and does not count it as the node's own work.
    pub fn set_up_until(&self, mark: PathBuf) {
        self.state().setup_mark = Some(mark);
    }

    /// Looks for the mark, and returns whether it is still missing.
    pub fn is_in_setup(&self) -> bool {
        self.state().setup_mark.is_some()
    }

    pub fn usage(&self) -> MutexGuard<'_, Usage> {
        lock(&self.usage)
    }

    /// Answers a node that asks whether there is space. A no is an error like that of a write.
    pub fn report_space(&self) -> bool {
        let has_space = self.faults.report_space();
        if !has_space {
            self.usage().note_error(ROOT);
        }
        has_space
    }

    pub fn metadata(&self, file: u64) -> Result<Metadata, Errno> {
        self.state().metadata(file)
    }

    /// Finds the file with this name. The caller has to forget it, as after each function that creates a name.
    pub fn look_up(&self, directory: u64, name: &OsStr) -> Result<Metadata, Errno> {
        let mut state = self.state();
        let file = state.names.find(directory, name).ok_or(Errno::ENOENT)?;
        state.refer(file)
    }

    /// Ends references to a file. Without a reference and a name, its data is deleted.
    pub fn forget(&self, file: u64, references: u64) {
        let mut state = self.state();
        if let Some(inode) = state.inodes.get_mut(&file) {
            inode.references = inode.references.saturating_sub(references);
        }
        self.tidy(&mut state, file);
    }

    /// Creates a file of any type but a symbolic link.
    pub fn make(&self, directory: u64, name: &OsStr, metadata: Metadata) -> Result<Metadata, Errno> {
        let is_regular = metadata.file_type() == libc::S_IFREG;
        self.add(directory, Some(name), metadata, |file| if is_regular { self.no_bytes(file) } else { Ok(Data::None) })
    }

    /// Creates a regular file without a name.
    pub fn make_unnamed(&self, directory: u64, metadata: Metadata) -> Result<Metadata, Errno> {
        self.add(directory, None, metadata, |file| self.no_bytes(file))
    }

    fn no_bytes(&self, file: u64) -> io::Result<Data> {
        Ok(Data::Bytes(Arc::new(Mutex::new(Content::create(&self.backing, file)?))))
    }

    pub fn make_link(
        &self,
        directory: u64,
        name: &OsStr,
        metadata: Metadata,
        target: &Path,
    ) -> Result<Metadata, Errno> {
        self.add(directory, Some(name), metadata, |_| Ok(Data::Target(target.to_owned())))
    }

    fn add(
        &self,
        directory: u64,
        name: Option<&OsStr>,
        metadata: Metadata,
        data: impl FnOnce(u64) -> io::Result<Data>,
    ) -> Result<Metadata, Errno> {
        let mut state = self.state();
        self.admit_write(directory, true)?;
        if name.is_some_and(|name| state.names.find(directory, name).is_some()) {
            return Err(Errno::EEXIST);
        }
        let file = state.next;
        let inode = Inode::new(Metadata { number: file, ..metadata }, data(file).map_err(|error| self.errno(&error))?);
        state.next += 1;
        state.inodes.insert(file, inode);
        if let Some(name) = name {
            state.names.change(&[(directory, name, Some(file))]);
            self.record_name(&state, RecordedCall::Create, file, (directory, name));
        }
        state.refer(file)
    }

    /// Gives a file another name.
    pub fn link(&self, file: u64, directory: u64, name: &OsStr) -> Result<Metadata, Errno> {
        let mut state = self.state();
        self.admit_write(directory, true)?;
        if state.names.find(directory, name).is_some() {
            return Err(Errno::EEXIST);
        }
        state.names.change(&[(directory, name, Some(file))]);
        self.record_link(&state, file, (directory, name));
        state.refer(file)
    }

    /// Removes the name of a file or of an empty directory.
    pub fn remove(&self, directory: u64, name: &OsStr) -> Result<(), Errno> {
        let mut state = self.state();
        let file = state.names.find(directory, name).ok_or(Errno::ENOENT)?;
        state.check_empty(file)?;
        state.names.change(&[(directory, name, None)]);
        self.record_deletion(&state, file, (directory, name));
        self.note_removal(&mut state, file);
        Ok(())
    }

    /// Renames a file. What has the new name is replaced.
    pub fn rename(&self, from: (u64, &OsStr), to: (u64, &OsStr)) -> Result<(), Errno> {
        let mut state = self.state();
        let file = state.names.find(from.0, from.1).ok_or(Errno::ENOENT)?;
        let replaced = state.names.find(to.0, to.1);
        if let Some(replaced) = replaced {
            state.check_empty(replaced)?;
            self.note_replacement(&mut state, file);
        }
        self.usage().note_change(to.0);
        state.names.change(&[(from.0, from.1, None), (to.0, to.1, Some(file))]);
        self.record_rename(&state, file, from, to);
        replaced.into_iter().for_each(|file| self.note_removal(&mut state, file));
        Ok(())
    }

    /// Returns whether the node is killed before a file gets this name.
    pub fn is_killed_before(&self, (directory, name): (u64, &OsStr)) -> bool {
        if !self.faults.awaits(DiskAction::Rename) {
            return false;
        }
        self.path(directory).is_some_and(|path| self.faults.reach(DiskAction::Rename, &path.join(name)))
    }

    /// Exchanges the names of two files.
    pub fn exchange(&self, one: (u64, &OsStr), other: (u64, &OsStr)) -> Result<(), Errno> {
        let mut state = self.state();
        let files = [one, other].map(|(directory, name)| state.names.find(directory, name));
        let [Some(first), Some(second)] = files else { return Err(Errno::ENOENT) };
        state.names.change(&[(one.0, one.1, Some(second)), (other.0, other.1, Some(first))]);
        self.recorder().name(second, one.0, one.1);
        self.record_rename(&state, first, one, other);
        Ok(())
    }

    /// Returns the names in a directory, each with its file.
    pub fn list(&self, directory: u64) -> Vec<(OsString, Metadata)> {
        let state = self.state();
        let entries = state.names.list(directory);
        entries.filter_map(|(name, file)| Some((name.clone(), state.inodes.get(&file)?.metadata.clone()))).collect()
    }

    /// Returns the target of a symbolic link.
    pub fn target(&self, file: u64) -> Result<PathBuf, Errno> {
        match &self.state().inodes.get(&file).ok_or(Errno::ENOENT)?.data {
            Data::Target(target) => Ok(target.clone()),
            _ => Err(Errno::EINVAL),
        }
    }

    /// Changes the metadata of a file, except for its length and its links.
    pub fn change(&self, file: u64, change: impl FnOnce(&mut Metadata)) -> Result<Metadata, Errno> {
        let mut state = self.state();
        let inode = state.inode(file)?;
        inode.metadata.changed = SystemTime::now();
        inode.touches += 1;
        change(&mut inode.metadata);
        state.metadata(file)
    }

    /// Corrects the metadata of a file. Unlike a change, that gives a sync nothing to store.
    pub fn adjust(&self, file: u64, change: impl FnOnce(&mut Metadata)) {
        if let Ok(inode) = self.state().inode(file) {
            change(&mut inode.metadata);
        }
    }

    pub fn read(&self, file: u64, offset: u64, count: usize) -> Result<Vec<u8>, Errno> {
        let content = self.state().content(file)?;
        lock(&content).read(offset, count).map_err(|error| self.errno(&error))
    }

    pub fn write(&self, file: u64, offset: u64, bytes: &[u8]) -> Result<(), Errno> {
        self.admit_write(file, offset + bytes.len() as u64 > self.room(file)?)?;
        self.write_admitted(file, offset, bytes)
    }

    /// Writes bytes for which there is space.
    pub fn write_admitted(&self, file: u64, offset: u64, bytes: &[u8]) -> Result<(), Errno> {
        let mut state = self.state();
        let content = self.modified(&mut state, file)?;
        let next_entry = state.names.journal.next_number();
        drop(state);
        let mut content = lock(&content);
        let length_before = content.length();
        content.write(offset, bytes, next_entry).map_err(|error| self.errno(&error))?;
        let length = bytes.len() as u64;
        let change = content.last_write(offset..offset + length, length_before);
        self.record_content(RecordedCall::Write { offset, length }, file, change);
        Ok(())
    }

    /// Returns the number of bytes that a full disk still takes of a write, if it cuts the write short.
    pub fn cut_for_space(&self, file: u64, offset: u64, count: u64) -> Option<u64> {
        if self.faults.space() != Space::NoGrowth {
            return None;
        }
        let content = self.state().content(file).ok()?;
        let fitting = lock(&content).part_that_fits(offset, count)?;
        self.note_failure(file);
        self.record_short_write(file, offset, count);
        Some(fitting)
    }

    pub fn set_length(&self, file: u64, length: u64) -> Result<(), Errno> {
        if length > self.room(file)? {
            self.admit_write(file, true)?;
        }
        self.change_layout(file, RecordedCall::Truncate { length }, |before| Layout::truncation(before, length))?;
        self.state().inode(file)?.was_emptied |= length == 0;
        Ok(())
    }

    /// Reserves or frees the space of a range. The mode is that of fallocate(2).
    pub fn allocate(&self, file: u64, range: Range<u64>, mode: i32) -> Result<(), Errno> {
        let reserves = mode & libc::FALLOC_FL_PUNCH_HOLE == 0;
        if reserves && range.end > self.room(file)? {
            self.admit_write(file, true)?;
        }
        let clears = mode & (libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE) != 0;
        let call = RecordedCall::Allocate { offset: range.start, length: range.end - range.start };
        self.change_layout(file, call, |before| Layout {
            length: (mode & libc::FALLOC_FL_KEEP_SIZE == 0 && range.end > before).then_some(range.end),
            cleared: if clears { range.clone() } else { 0..0 },
        })?;
        if reserves {
            lock(&*self.state().content(file)?).reserve(range);
        }
        Ok(())
    }

    /// `layout` gets the present length of the file.
    fn change_layout(&self, file: u64, call: RecordedCall, layout: impl FnOnce(u64) -> Layout) -> Result<(), Errno> {
        let mut state = self.state();
        let content = self.modified(&mut state, file)?;
        let mut content = lock(&content);
        let length_before = content.length();
        let layout = layout(length_before);
        let is_change = layout.length.is_some() || !layout.cleared.is_empty();
        let is_journaled = is_change && self.file_system != FileSystem::Ordered;
        if is_journaled {
            content.begin_sync();
        }
        content.change_layout(&layout).map_err(|error| self.errno(&error))?;
        self.record_content(call, file, content.last_layout(&layout.cleared, length_before));
        if is_journaled {
            let journal = &mut state.names.journal;
            let change = content.end_layout(layout, journal.next_number());
            journal.add(Vec::new(), Some((file, change)));
        }
        Ok(())
    }

    /// Returns the length up to which writes need no new space.
    pub fn room(&self, file: u64) -> Result<u64, Errno> {
        let content = self.state().content(file)?;
        Ok(lock(&content).room())
    }

    /// Finds the next data or the next hole.
    pub fn seek(&self, file: u64, offset: i64, whence: Whence) -> Result<i64, Errno> {
        let content = self.state().content(file)?;
        lock(&content).seek(offset, whence).map_err(|error| self.errno(&error))
    }

    /// Returns a path of a file from the data directory.
    pub fn path(&self, file: u64) -> Option<PathBuf> {
        self.state().names.path(file)
    }

    /// Returns a path for each file that has one.
    pub fn paths(&self) -> BTreeMap<u64, PathBuf> {
        self.state().names.paths()
    }

    /// Moves everything to an empty folder on the disk below, where ordinary programs can read it. This ends the file
    /// system.
    pub fn move_to(&self, folder: &Path) -> io::Result<()> {
        let state = self.state();
        let (mut moved, mut left) = (BTreeMap::new(), vec![(ROOT, folder.to_owned())]);
        let export_attributes = |inode: &Inode, path: &Path| {
            if let Err(error) = inode.export_attributes(path) {
                crate::warnings::warn_about(path, format!("the extended attributes cannot be moved here: {error}"));
            }
        };
        while let Some((directory, folder)) = left.pop() {
            export_attributes(&state.inodes[&directory], &folder);
            for (name, file) in state.names.list(directory) {
                let (path, inode) = (folder.join(name), &state.inodes[&file]);
                match &inode.data {
                    Data::Bytes(_) => match moved.get(&file) {
                        Some(first) => fs::hard_link(first, &path)?,
                        None => {
                            fs::rename(self.backing.path(file), &path)?;
                            export_attributes(inode, &path);
                            fs::set_permissions(&path, fs::Permissions::from_mode(inode.metadata.mode & 0o7777))?;
                            moved.insert(file, path);
                        }
                    },
                    Data::Target(target) => std::os::unix::fs::symlink(target, &path)?,
                    Data::None if inode.metadata.file_type() == libc::S_IFDIR => {
                        fs::create_dir(&path)?;
                        left.push((file, path));
                    }
                    // Sockets and pipes are of no use without their processes.
                    Data::None => {}
                }
            }
            // The owner has to be able to fill the folders below, and to delete the run.
            let mode = state.inodes[&directory].metadata.mode & 0o7777 | 0o700;
            fs::set_permissions(&folder, fs::Permissions::from_mode(mode))?;
        }
        fs::remove_dir_all(&self.backing.folder)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = lock(&self.state);
        // Each request comes by here, so none of the node's own is taken for a part of the setup.
        if !self.is_serving_setup.load(Relaxed) && state.setup_mark.take_if(|mark| mark.exists()).is_some() {
            self.store_all(&mut state);
            self.usage().has_data = false;
        }
        state
    }

    /// Refuses a change of a file or directory if there is no space for it.
    pub fn check_space(&self, file: u64, is_growth: bool) -> Result<(), Errno> {
        self.faults.admit_write(is_growth).inspect_err(|_| self.usage().note_error(file))
    }

    fn admit_write(&self, file: u64, is_growth: bool) -> Result<(), Errno> {
        // A mirror has checked the space before the change, which has happened by now.
        if !self.is_mirrored {
            self.check_space(file, is_growth).inspect_err(|error| self.record_refusal(file, *error))?;
        }
        self.usage().note_change(file);
        Ok(())
    }

    /// Returns the code with which an error of the disk below reaches the node.
    fn errno(&self, error: &io::Error) -> Errno {
        let code = Errno::from_raw(error.raw_os_error().unwrap_or(libc::EIO));
        // Any disk answers an offset without data, or one that is too large, in this way. A refused call is noted as such.
        if ![Errno::ENXIO, Errno::EFBIG, Errno::EINVAL, Errno::EOPNOTSUPP].contains(&code) {
            self.error.note(error);
        }
        code
    }

    /// Does slow work on a thread of its own, so that it delays no other request.
    pub fn in_background(&self, work: impl FnOnce() + Send + 'static) {
        if let Err(error) = thread::Builder::new().spawn(work) {
            self.error.note(&error);
        }
    }

    /// Returns the content of a file that is about to change.
    fn modified(&self, state: &mut State, file: u64) -> Result<Arc<Mutex<Content>>, Errno> {
        self.write_back(state, file, Instant::now());
        let inode = state.inode(file)?;
        inode.metadata.modified = SystemTime::now();
        inode.touches += 1;
        state.content(file)
    }

    /// Deletes a file that nothing refers to any more.
    fn tidy(&self, state: &mut State, file: u64) {
        let is_left = file != ROOT && state.inodes.get(&file).is_some_and(|inode| inode.references == 0);
        if is_left && !state.names.is_used(file) {
            state.names.forget(file);
            self.recorder().forget(file);
            state.deleted.remove(&file);
            if let Some(Inode { data: Data::Bytes(_), .. }) = state.inodes.remove(&file) {
                self.backing.remove(file);
            }
        }
    }
}

impl State {
    fn inode(&mut self, file: u64) -> Result<&mut Inode, Errno> {
        self.inodes.get_mut(&file).ok_or(Errno::ENOENT)
    }

    fn metadata(&self, file: u64) -> Result<Metadata, Errno> {
        let Inode { metadata, data, .. } = self.inodes.get(&file).ok_or(Errno::ENOENT)?;
        let length = match data {
            Data::None => 0,
            Data::Bytes(content) => lock(content).length(),
            Data::Target(target) => target.as_os_str().as_bytes().len() as u64,
        };
        let sectors = self.content(file).map_or(0, |content| lock(&content).sectors());
        Ok(Metadata { length, sectors, links: self.names.links(file).max(u32::from(file == ROOT)), ..metadata.clone() })
    }

    fn refer(&mut self, file: u64) -> Result<Metadata, Errno> {
        if let Some(inode) = self.inodes.get_mut(&file) {
            inode.references += 1;
        }
        self.metadata(file)
    }

    fn content(&self, file: u64) -> Result<Arc<Mutex<Content>>, Errno> {
        match &self.inodes.get(&file).ok_or(Errno::ENOENT)?.data {
            Data::Bytes(content) => Ok(Arc::clone(content)),
            _ => Err(Errno::EINVAL),
        }
    }

    fn check_empty(&self, file: u64) -> Result<(), Errno> {
        if self.names.list(file).next().is_some() { Err(Errno::ENOTEMPTY) } else { Ok(()) }
    }
}
