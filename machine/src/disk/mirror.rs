//! The disk of a node in a simulation, which has no FUSE.
//!
//! The node uses a file system in memory. The simulator holds each call that changes it, until this module has applied the
//! faults and has made the same change to the [`Volume`]. After a power failure, a new file system gets what the volume has left.

use super::{
    CallResult, FileCall, FileSystem, RecordedCall, SeenCall,
    demand::Demand,
    lock,
    metadata::{self, Numbering},
    names::ROOT,
    recorder::Attempt,
    volume::{Metadata, Volume, durability::Sync, held::first_part},
    watch::{self, Reached},
};
use crate::{copy::copy_content, threads::is_of_group_leader};
use nix::{
    errno::Errno,
    libc,
    mount::{MntFlags, MsFlags, mount, umount2},
    sys::stat::{Mode, SFlag, mknod},
    unistd::{getgid, getuid},
};
use simulator::{Change, FILE_BYTES_MAX, Moment, Name, Report, Subject, guest::Watch};
use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs, io,
    ops::Range,
    os::unix::{
        ffi::OsStrExt,
        fs::{MetadataExt, symlink},
    },
    path::{Path, PathBuf},
    sync::{Arc, Mutex, atomic::Ordering::Relaxed},
    thread::{self, JoinHandle},
};

pub(super) struct Mirror {
    shared: Arc<Shared>,
    path: PathBuf,
    server: JoinHandle<io::Result<()>>,
}

struct Shared {
    volume: Arc<Volume>,
    watch: Watch,
    /// The traps that each call has reached before its change, by its ticket.
    reached: Mutex<BTreeMap<u32, Reached>>,
}

struct Server {
    shared: Arc<Shared>,
    /// The volume's number for each inode.
    files: BTreeMap<u64, u64>,
    numbering: Numbering,
    path: PathBuf,
    /// The syncs that have begun, by their ticket.
    syncs: BTreeMap<u32, Sync>,
    /// For each thread so far, whether it is one of the harness.
    are_own: BTreeMap<u32, bool>,
    /// For each thread that has used the disk during the setup, whether it may go on as the node itself.
    setup_threads: BTreeMap<u32, bool>,
}

impl Mirror {
    pub fn mount(volume: &Arc<Volume>, path: &Path) -> io::Result<Mirror> {
        let options = format!("size={FILE_BYTES_MAX},nr_inodes=1m");
        mount(Some("tmpfs"), path, Some("tmpfs"), MsFlags::MS_NOSUID | MsFlags::MS_NODEV, Some(options.as_str()))?;
        let mut paths = BTreeMap::new();
        restore(volume, &volume.metadata(ROOT)?, path, &mut paths)?;
        let files = paths.into_iter().map(|(file, path)| Ok((fs::symlink_metadata(path)?.ino(), file)));
        let files = files.collect::<io::Result<_>>()?;
        let shared =
            Arc::new(Shared { volume: Arc::clone(volume), watch: Watch::begin(path)?, reached: Mutex::default() });
        let mut server = Server {
            shared: Arc::clone(&shared),
            numbering: Numbering::restore(volume, path, &files, &shared.watch)?,
            files,
            path: path.to_owned(),
            syncs: BTreeMap::new(),
            are_own: BTreeMap::new(),
            setup_threads: BTreeMap::new(),
        };
        shared.watch.ask_for_stacks()?;
        if volume.watch.awaits_write() {
            shared.watch.ask_before_writes()?;
        }
        shared.serve_follower()?;
        let server = thread::Builder::new().name("mirror".to_owned()).spawn(move || {
            let shared = Arc::clone(&server.shared);
            shared
                .watch
                .read_reports(&mut |report| server.serve(report))
                .inspect_err(|error| shared.volume.error.note(error))
        })?;
        Ok(Mirror { shared, path: path.to_owned(), server })
    }

    /// Lets the faults refuse writes from now on.
    pub fn ask_before_writes(&self) -> io::Result<()> {
        self.shared.watch.ask_before_writes()
    }

    pub fn serve_follower(&self) -> io::Result<()> {
        self.shared.serve_follower()
    }

    pub fn unmount(self) -> io::Result<()> {
        self.shared.watch.end()?;
        self.server.join().unwrap_or_else(|_| Err(io::Error::other("the server of the disk panicked")))?;
        for (file, path) in self.shared.volume.paths() {
            metadata::adopt(&self.shared.volume, &self.path.join(path), |_| Some(file))?;
        }
        Ok(umount2(&self.path, MntFlags::MNT_DETACH)?)
    }
}

/// In a simulation, a killed thread is gone at once.
fn is_killed(thread: u32) -> bool {
    watch::is_killed(thread).unwrap_or(true)
}

/// Creates a file of the volume at a path, with all that it contains. `paths` has the files that exist already.
fn restore(volume: &Volume, file: &Metadata, path: &Path, paths: &mut BTreeMap<u64, PathBuf>) -> io::Result<()> {
    if let Some(first) = paths.insert(file.number, path.to_owned()) {
        return fs::hard_link(first, path);
    }
    match file.file_type() {
        libc::S_IFLNK => symlink(volume.target(file.number)?, path)?,
        libc::S_IFREG => copy_content(&fs::File::open(volume.backing.path(file.number))?, &fs::File::create(path)?)?,
        libc::S_IFDIR => {
            fs::create_dir_all(path)?;
            let mut entries = volume.list(file.number).into_iter();
            entries.try_for_each(|(name, inner)| restore(volume, &inner, &path.join(name), paths))?;
        }
        kind => mknod(path, SFlag::from_bits_truncate(kind), Mode::empty(), 0)?,
    }
    volume.export_attributes(file.number, path)?;
    metadata::export(file, path)
}

impl Shared {
    /// Asks for the reports that the follower needs, if there is one.
    fn serve_follower(&self) -> io::Result<()> {
        let Some(follower) = self.volume.follower.get() else { return Ok(()) };
        self.watch.ask_before_writes()?;
        if follower.saves { self.watch.report_maps_early() } else { Ok(()) }
    }

    /// Answers the question before a change. A write may be allowed for only so many of its bytes.
    fn allow(&self, ticket: u32, attempt: Option<Attempt>, admitted: Result<Option<u64>, Errno>) {
        let failure = match admitted {
            Ok(count) => count.map(|_| CallResult::CutShort),
            Err(error) => Some(CallResult::Failed(error as i32)),
        };
        if let Some((attempt, failure)) = attempt.zip(failure) {
            self.volume.recorder().note_failure(attempt, failure);
        }
        match admitted {
            Ok(Some(count)) => self.watch.cut_write(ticket, count),
            _ => self.watch.answer(ticket, admitted.map(drop)),
        }
    }
}

impl Server {
    fn serve(&mut self, report: Report) {
        let is_of_setup = self.is_of_setup(report.thread);
        self.shared.volume.is_serving_setup.store(is_of_setup, Relaxed);
        self.follow(report);
        self.shared.volume.is_serving_setup.store(false, Relaxed);
    }

    /// The main process starts the programs of the setup, and creates the mark after their end. So only their first calls have
    /// to look for it.
    fn is_of_setup(&mut self, thread: u32) -> bool {
        if self.setup_threads.get(&thread) == Some(&false) {
            return true;
        }
        let is_in_setup = self.shared.volume.is_in_setup();
        if is_in_setup {
            self.setup_threads.entry(thread).or_insert_with(|| is_of_group_leader(thread));
        } else {
            self.setup_threads.clear();
        }
        is_in_setup
    }

    fn follow(&mut self, Report { ticket, thread, moment, subject, stack, .. }: Report) {
        self.shared.volume.recorder().stack = stack;
        let reached = (moment != Moment::Past).then(|| lock(&self.shared.reached).remove(&ticket)).flatten();
        if matches!(moment, Moment::After | Moment::Past) {
            let applied = match &subject {
                Subject::Change(change) => self.apply(change),
                Subject::Attribute { file, name, value } => {
                    self.shared.volume.set_attribute(self.file(*file), OsStr::from_bytes(name), value.as_deref(), 0)
                }
                Subject::SyncBegins { file, is_data_only, range } => {
                    let mut sync = self.begin_sync(*file, *is_data_only, range.clone());
                    sync.thread = file.and(Some(thread));
                    self.syncs.insert(ticket, sync);
                    Ok(())
                }
            };
            // The volume knows no sockets, and forgets a deleted file even while it is open.
            if let Some(error) = applied.err().filter(|error| *error != Errno::ENOENT) {
                self.shared.volume.error.note(&error.into());
            }
        }
        match (moment, subject) {
            (Moment::Before, Subject::Change(change)) => {
                self.adopt_removed(&change);
                self.tell_follower(thread, &change, stack);
                self.decide(ticket, thread, &change);
            }
            (Moment::Before, Subject::Attribute { file, name, value }) => {
                let volume = &self.shared.volume;
                let file = self.file(file);
                let admit =
                    |value| volume.check_space(file, volume.grows_attribute(file, OsStr::from_bytes(&name), value));
                self.shared.watch.answer(ticket, value.as_deref().map_or(Ok(()), admit));
            }
            (Moment::After, _) => self.answer(ticket, reached.is_some(), |_| {
                reached.into_iter().for_each(|mut reached| _ = reached.hold(true, is_killed));
                Ok(())
            }),
            (Moment::Past | Moment::Never, _) | (_, Subject::SyncBegins { .. }) => {}
        }
    }

    /// Answers the question whether a change may happen.
    fn decide(&mut self, ticket: u32, thread: u32, change: &Change) {
        match *change {
            Change::Sync { file, .. } => return self.sync(ticket, thread, file.is_some(), change),
            Change::Rename { ref to, .. } if self.shared.volume.is_killed_before(self.name(to)) => return,
            _ => {}
        }
        let demand = self.demand(change);
        let written = demand.written();
        let Some((mut reached, file)) = self.count(thread, change) else {
            let admitted = demand.admit(&self.shared.volume);
            let attempt = (admitted != Ok(None)).then(|| self.attempt(change)).flatten();
            return self.shared.allow(ticket, attempt, admitted);
        };
        let attempt = self.attempt(change);
        let shared = Arc::clone(&self.shared);
        self.shared.volume.in_background(move || {
            let part = shared.volume.hold_change(&mut reached, (file, written), is_killed);
            let admitted = part.and_then(|part| Ok(demand.admit(&shared.volume)?.or(part)));
            if admitted.is_ok() {
                lock(&shared.reached).insert(ticket, reached);
            }
            // A call whose process was killed has neither failed nor happened.
            shared.allow(ticket, attempt.filter(|_| !is_killed(thread)), admitted);
        });
    }

    /// Reads the metadata of a file that is about to lose its name, because a power failure can bring it back.
    fn adopt_removed(&self, change: &Change) {
        let (Change::Remove(name) | Change::Rename { to: name, .. }) = change else { return };
        let volume = &self.shared.volume;
        if let Some(path) = volume.path_of(self.file(name.0), Some(name.text())) {
            let _no_such_file = metadata::adopt(volume, &self.path.join(path), |inode| self.files.get(&inode).copied());
        }
    }

    fn tell_follower(&mut self, thread: u32, change: &Change, stack: u64) {
        let volume = &self.shared.volume;
        if let Some(follower) = volume.follower.get()
            && !*self.are_own.entry(thread).or_insert_with(|| watch::is_own(thread))
            && let Some((call, file, name)) = self.call(change)
            && let Some(path) = volume.path_of(file, name)
        {
            let can_be_short = first_part(self.demand(change).written()).is_some();
            let (mounted, numbers) = (&self.path, &self.files);
            let context = (follower.see)(&SeenCall { call, path, stack, can_be_short, file, volume, mounted, numbers });
            volume.watch.note_context(context);
        }
    }

    /// Answers with the result of some work. Slow work has a thread of its own, and delays no other call.
    fn answer(&self, ticket: u32, is_slow: bool, work: impl FnOnce(&Shared) -> Result<(), Errno> + Send + 'static) {
        let shared = Arc::clone(&self.shared);
        let answer: Box<dyn FnOnce() + Send> = Box::new(move || shared.watch.answer(ticket, work(&shared)));
        if is_slow { self.shared.volume.in_background(answer) } else { answer() }
    }

    /// Returns the volume's number of an inode. No file has the number 0.
    fn file(&self, inode: u64) -> u64 {
        self.files.get(&inode).copied().unwrap_or(0)
    }

    fn name<'a>(&self, name: &'a Name) -> (u64, &'a OsStr) {
        (self.file(name.0), name.text())
    }

    fn demand(&self, change: &Change) -> Demand {
        match *change {
            Change::Space => Demand::Question,
            Change::Make { ref name, .. } | Change::Link { ref name, .. } => {
                Demand::Name { directory: self.file(name.0) }
            }
            Change::Write { file, offset, ref bytes } => {
                Demand::Write { file: self.file(file), offset, count: bytes.len() as u64 }
            }
            Change::SetLength { file, length } => Demand::Room { file: self.file(file), length },
            Change::Allocate { mode, .. } if mode & libc::FALLOC_FL_PUNCH_HOLE != 0 => Demand::Nothing,
            Change::Allocate { file, offset, length, .. } => {
                Demand::Room { file: self.file(file), length: offset + length }
            }
            _ => Demand::Nothing,
        }
    }

    /// Returns the call that makes a change, with its file, or with its directory and the name there.
    fn call<'a>(&self, change: &'a Change) -> Option<(FileCall, u64, Option<&'a OsStr>)> {
        let shortens = |file, length| self.shared.volume.metadata(self.file(file)).is_ok_and(|it| length < it.length);
        let (call, file, name) = match change {
            Change::Make { name, .. } | Change::Link { name, .. } if !name.text().is_empty() => {
                (FileCall::Create, name.0, Some(name))
            }
            Change::Remove(name) => (FileCall::Delete, name.0, Some(name)),
            Change::Rename { to, .. } => (FileCall::Rename, to.0, Some(to)),
            Change::SetLength { file, length } if shortens(*file, *length) => (FileCall::Truncate, *file, None),
            Change::Write { file, bytes, .. } if !bytes.is_empty() => (FileCall::Write, *file, None),
            Change::Sync { file: Some(file), .. } => (FileCall::Sync, *file, None),
            _ => return None,
        };
        Some((call, self.file(file), name.map(Name::text)))
    }

    /// Describes a change for the record, in case that it fails.
    fn attempt(&self, change: &Change) -> Option<Attempt> {
        let recorder = self.shared.volume.recorder();
        let of_file = |call, file: u64| recorder.attempt(call, self.file(file), None);
        let of_name = |call, name: &Name| recorder.attempt(call, self.file(name.0), Some(name.text()));
        Some(match *change {
            Change::Make { ref name, .. } => of_name(RecordedCall::Create, name),
            Change::Link { ref name, .. } => of_name(RecordedCall::Link, name),
            Change::Remove(ref name) => of_name(RecordedCall::Delete, name),
            Change::Rename { ref from, ref to, .. } => {
                of_name(RecordedCall::Rename { from: recorder.path_in(self.file(from.0), from.text()) }, to)
            }
            Change::Write { file, offset, ref bytes } => {
                of_file(RecordedCall::Write { offset, length: bytes.len() as u64 }, file)
            }
            Change::SetLength { file, length } => of_file(RecordedCall::Truncate { length }, file),
            Change::Allocate { file, offset, length, .. } => of_file(RecordedCall::Allocate { offset, length }, file),
            Change::Close(_) | Change::Sync { .. } | Change::Space => return None,
        })
    }

    /// Returns the traps that a change has reached, and its file or directory.
    fn count(&self, thread: u32, change: &Change) -> Option<(Reached, u64)> {
        let (call, file, name) = self.call(change)?;
        Some((self.shared.volume.count(thread, call, file, name)?, file))
    }

    fn begin_sync(&self, inode: Option<u64>, is_data_only: bool, range: Option<Range<u64>>) -> Sync {
        let volume = &self.shared.volume;
        let Some(inode) = inode else { return volume.begin_sync_of_all() };
        let mut sync = volume.begin_sync(self.file(inode), is_data_only);
        sync.range = range.filter(|_| volume.file_system != FileSystem::Ordered);
        sync
    }

    fn sync(&mut self, ticket: u32, thread: u32, has_file: bool, change: &Change) {
        let reached = self.count(thread, change);
        let volume = &self.shared.volume;
        let sync = self.syncs.remove(&ticket).filter(|_| has_file || volume.file_system.has_sync_of_all());
        let is_slow = reached.is_some() || volume.faults.are_syncs_slow();
        self.answer(ticket, is_slow, move |Shared { volume, .. }| match (sync, reached) {
            (None, _) => Ok(()),
            (Some(sync), None) => volume.finish_sync(sync),
            (Some(sync), Some((mut reached, _))) => volume.finish_held_sync(sync, &mut reached, is_killed),
        });
    }

    fn apply(&mut self, change: &Change) -> Result<(), Errno> {
        let volume = &self.shared.volume;
        match *change {
            Change::Make { ref name, file, mode, ref target } => {
                let (directory, name) = self.name(name);
                let mut metadata = Metadata::new(mode, getuid().as_raw(), getgid().as_raw());
                metadata.shown = Some(self.numbering.of(file));
                let made = match metadata.file_type() {
                    _ if name.is_empty() => volume.make_unnamed(directory, metadata)?,
                    libc::S_IFLNK => volume.make_link(directory, name, metadata, OsStr::from_bytes(target).as_ref())?,
                    _ => volume.make(directory, name, metadata)?,
                };
                volume.forget(made.number, u64::from(!name.is_empty()));
                self.files.insert(file, made.number);
            }
            Change::Link { ref name, file } => {
                let file = volume.metadata(self.file(file))?.number;
                volume.link(file, self.file(name.0), name.text())?;
                volume.forget(file, u64::MAX);
            }
            Change::Remove(ref name) => volume.remove(self.file(name.0), name.text())?,
            Change::Rename { ref from, ref to, is_exchange: true } => {
                volume.exchange(self.name(from), self.name(to))?
            }
            Change::Rename { ref from, ref to, .. } => volume.rename(self.name(from), self.name(to))?,
            Change::Write { file, offset, ref bytes } => volume.write(self.file(file), offset, bytes)?,
            Change::SetLength { file, length } => volume.set_length(self.file(file), length)?,
            Change::Allocate { file, offset, length, mode } => {
                volume.allocate(self.file(file), offset..offset + length, mode)?
            }
            Change::Close(file) => volume.close(self.file(file)),
            Change::Sync { .. } | Change::Space => {}
        }
        Ok(())
    }
}
