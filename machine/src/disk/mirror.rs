//! The disk of a node in a simulation, which has no FUSE.
//!
//! The node uses a file system in memory. The simulator holds each call that changes it, until this module has applied the
//! faults and has made the same change to the [`Volume`]. After a power failure, a new file system gets what the volume has left.

use super::{
    DiskAction, lock,
    names::ROOT,
    volume::{Metadata, Volume},
    watch::{self, Reached},
};
use crate::copy::copy_file;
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
    fs::{self, File, Permissions},
    io,
    os::unix::{
        ffi::OsStrExt,
        fs::{MetadataExt, PermissionsExt, lchown, symlink},
    },
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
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
        let mut server = Server { shared: Arc::clone(&shared), files };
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

    pub fn unmount(self) -> io::Result<()> {
        self.shared.watch.end()?;
        self.server.join().unwrap_or_else(|_| Err(io::Error::other("the server of the disk panicked")))?;
        // Modes, owners and times survive power failures, so their changes need no reports.
        for (file, path) in self.shared.volume.paths() {
            let real = fs::symlink_metadata(self.path.join(path))?;
            let latest = (real.mode(), real.uid(), real.gid(), real.modified()?);
            self.shared.volume.change(file, |it| (it.mode, it.user, it.group, it.modified) = latest)?;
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
        libc::S_IFLNK => return symlink(volume.target(file.number)?, path),
        libc::S_IFREG => copy_file(&volume.backing.path(file.number), path)?,
        libc::S_IFDIR => {
            fs::create_dir_all(path)?;
            let mut entries = volume.list(file.number).into_iter();
            entries.try_for_each(|(name, inner)| restore(volume, &inner, &path.join(name), paths))?;
        }
        kind => mknod(path, SFlag::from_bits_truncate(kind), Mode::empty(), 0)?,
    }
    if file.file_type() == libc::S_IFREG {
        File::open(path)?.set_modified(file.modified)?;
    }
    volume.export_attributes(file.number, path)?;
    lchown(path, Some(file.user), Some(file.group))?;
    fs::set_permissions(path, Permissions::from_mode(file.mode & 0o7777))
}

impl Server {
    fn serve(&mut self, Report { ticket, thread, moment, subject, .. }: Report) {
        let reached = (moment != Moment::Past).then(|| lock(&self.shared.reached).remove(&ticket)).flatten();
        if matches!(moment, Moment::After | Moment::Past) {
            let applied = match &subject {
                Subject::Change(change) => self.apply(change),
                Subject::Attribute { file, name, value } => {
                    self.shared.volume.set_attribute(self.file(*file), OsStr::from_bytes(name), value.as_deref(), 0)
                }
            };
            // The volume knows no sockets, and forgets a deleted file even while it is open.
            if let Some(error) = applied.err().filter(|error| *error != Errno::ENOENT) {
                self.shared.volume.error.note(&error.into());
            }
        }
        match (moment, subject) {
            (Moment::Before, Subject::Change(change)) => self.decide(ticket, thread, &change),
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
            (Moment::Past | Moment::Never, _) => {}
        }
    }

    /// Answers the question whether a change may happen.
    fn decide(&self, ticket: u32, thread: u32, change: &Change) {
        match *change {
            Change::Sync { file, is_data_only } => self.sync(ticket, thread, file, is_data_only),
            Change::Rename { ref to, .. } if self.shared.volume.is_killed_before(self.name(to)) => {}
            _ => {
                let admitted = self.admit(change);
                let reached = self.count(thread, change);
                self.answer(ticket, reached.is_some(), move |shared| {
                    if let Some(mut reached) = reached
                        && reached.hold(false, is_killed)
                        && admitted.is_ok()
                    {
                        lock(&shared.reached).insert(ticket, reached);
                    }
                    admitted
                });
            }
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

    fn admit(&self, change: &Change) -> Result<(), Errno> {
        let volume = &self.shared.volume;
        let grows = |file, end| volume.room(self.file(file)).is_ok_and(|room| end > room);
        let (file, is_growth) = match *change {
            Change::Space if !volume.report_space() => return Err(Errno::ENOSPC),
            Change::Make { ref name, .. } | Change::Link { ref name, .. } => (name.0, true),
            Change::Write { file, offset, ref bytes } => (file, grows(file, offset + bytes.len() as u64)),
            Change::SetLength { file, length } if grows(file, length) => (file, true),
            Change::Allocate { mode, .. } if mode & libc::FALLOC_FL_PUNCH_HOLE != 0 => return Ok(()),
            Change::Allocate { file, offset, length, .. } if grows(file, offset + length) => (file, true),
            _ => return Ok(()),
        };
        volume.check_space(self.file(file), is_growth)
    }

    fn count(&self, thread: u32, change: &Change) -> Option<Reached> {
        let volume = &self.shared.volume;
        let (action, file, name) = match change {
            Change::Make { name, .. } if !name.text().is_empty() => (DiskAction::Create, name.0, Some(name)),
            Change::Remove(name) => (DiskAction::Delete, name.0, Some(name)),
            Change::Rename { to, .. } => (DiskAction::Rename, to.0, Some(to)),
            Change::SetLength { file, length } if *length < volume.metadata(self.file(*file)).ok()?.length => {
                (DiskAction::Truncate, *file, None)
            }
            _ => return None,
        };
        volume.count(thread, action, self.file(file), name.map(Name::text))
    }

    fn sync(&self, ticket: u32, thread: u32, inode: Option<u64>, is_data_only: bool) {
        let (volume, file) = (&self.shared.volume, inode.map(|inode| self.file(inode)));
        let mut reached = file.and_then(|file| volume.count(thread, DiskAction::Sync, file, None));
        self.answer(ticket, reached.is_some() || volume.faults.are_syncs_slow(), move |Shared { volume, .. }| {
            let mut hold = |is_done| reached.as_mut().is_none_or(|reached| reached.hold(is_done, is_killed));
            let sync = match file {
                _ if !hold(false) => return Err(Errno::EIO),
                Some(file) => volume.begin_sync(file, is_data_only),
                None if volume.file_system.has_sync_of_all() => volume.begin_sync_of_all(),
                None => return Ok(()),
            };
            volume.finish_sync(sync).inspect(|()| _ = hold(true))
        });
    }

    fn apply(&mut self, change: &Change) -> Result<(), Errno> {
        let volume = &self.shared.volume;
        match *change {
            Change::Make { ref name, file, mode, ref target } => {
                let (metadata, (directory, name)) =
                    (Metadata::new(mode, getuid().as_raw(), getgid().as_raw()), self.name(name));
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
