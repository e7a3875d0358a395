//! The numbers, times and extended attributes of files as programs see them, and the files of the machine that are inputs of the run.

use super::Kernel;
use crate::{
    Clock, PRIVATE_FOLDERS, Refusal, TIME_ONLY, clock::SECOND, fingerprint::mix, guest::FileNumbers, input::hash_of,
};
use bytes::Bytes;
use nix::{
    libc::{O_TMPFILE, S_IFDIR, S_IFMT, S_IFREG, S_IROTH, nlink_t, stat},
    sys::memfd::{MFdFlags, memfd_create},
    time::ClockId,
};
use rustc_hash::{FxHashMap, FxHashSet};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    os::{
        fd::{AsRawFd, OwnedFd},
        unix::{
            fs::{MetadataExt, OpenOptionsExt},
            net::UnixDatagram,
        },
    },
    path::Path,
};

/// A time in seconds and ns.
type RealTime = (i64, i64);

/// The numbers that the real kernel gives a device and a file on it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Inode {
    pub device: u64,
    pub number: u64,
}

impl Inode {
    pub fn of(status: &stat) -> Inode {
        Inode { device: status.st_dev, number: status.st_ino }
    }

    /// Returns the inode that stands for a device itself. No file has the number 0.
    fn of_device(device: u64) -> Inode {
        Inode { device, number: 0 }
    }
}

impl From<&fs::Metadata> for Inode {
    fn from(status: &fs::Metadata) -> Inode {
        Inode { device: status.dev(), number: status.ino() }
    }
}

/// The state of deleted files is freed whenever there are so many more of them.
const DELETED_STEP: usize = 4096;
/// All file systems of the real machine seem to be one, with this device and size of blocks. A packed replay has only one.
const HOST_DEVICE: u64 = 1;
pub const BLOCK_BYTES: u16 = 4096;
/// The unit of `st_blocks`.
const SECTOR_BYTES: u64 = 512;
/// New files in a private folder are numbered from here, however many it has at the start.
const FIRST_NEW_NUMBER: u64 = 1 << 20;

/// The times of a file as programs see them, in ns.
#[derive(Clone, Copy)]
pub struct Times {
    pub accessed: i64,
    pub modified: i64,
    /// The last change of the status.
    pub changed: i64,
}

impl Times {
    fn all(time: i64) -> Times {
        Times { accessed: time, modified: time, changed: time }
    }
}

/// The fields of a status that change without a call that the simulator serves, such as chmod(2).
#[derive(Clone, Copy, PartialEq)]
struct Unwatched {
    links: nlink_t,
    mode: u32,
    user: u32,
    group: u32,
}

/// The inode numbers that programs see in a private folder, or on a file system that continues an earlier one.
#[derive(Default)]
struct Renumbering {
    /// By their real numbers.
    of_copies: FxHashMap<u64, u64>,
    /// It is added to the real numbers of all other files.
    offset: u64,
}

pub struct Inodes {
    /// The real time of the start. Files that were changed before belong to the machine.
    start: RealTime,
    /// The devices whose files the real kernel numbers for the whole machine: pipes, sockets and the like.
    shared: Vec<u64>,
    anonymous: u64,
    pub proc: u64,
    /// The device of `/dev`.
    dev: u64,
    /// The numbers that programs see. Devices get them in the order of their first use.
    numbers: FxHashMap<Inode, u64>,
    last_device: u64,
    /// Those of deleted files of the real machine. Some file systems give their real numbers to new files.
    deleted_numbers: FxHashMap<Inode, u64>,
    /// The file systems in memory that the simulation has made. The real kernel numbers their files alike in each run.
    own: FxHashSet<u64>,
    /// How often the number of another file was needed. A file keeps the count of its first time, so a hard link that only
    /// one machine has changes no other number.
    lookups: u64,
    /// By their devices.
    renumberings: FxHashMap<u64, Renumbering>,
    times: FxHashMap<Inode, Times>,
    /// The values that a program has seen last.
    seen: FxHashMap<Inode, Unwatched>,
    /// The extended attributes of files in memory, by their names.
    attributes: FxHashMap<Inode, BTreeMap<Bytes, Bytes>>,
    /// The files that have lost their last name, but may still be open.
    deleted: Vec<Inode>,
    inputs: FxHashSet<Inode>,
    /// The hashes of the inputs that all users may read.
    hashes: FxHashMap<Inode, u64>,
}

impl Inodes {
    pub(super) fn new() -> io::Result<Inodes> {
        let device = |file: OwnedFd| File::from(file).metadata().map(|status| status.dev());
        let anonymous = device(nix::sys::signalfd::SignalFd::new(&nix::sys::signal::SigSet::empty())?.into())?;
        let pipe = io::pipe()?.0.into();
        let socket = UnixDatagram::unbound()?.into();
        let memory = memfd_create(c"", MFdFlags::empty()).map_err(Refusal::to("create a file with `memfd_create`"))?;
        let files = [pipe, socket, memory, File::open("/proc/self/ns/net")?.into()];
        let shared = files.into_iter().map(device).chain([Ok(anonymous)]).collect::<io::Result<_>>()?;
        let mut renumberings = FxHashMap::default();
        for folder in PRIVATE_FOLDERS.into_iter().chain(["/sys"]).filter(|folder| Path::new(folder).is_dir()) {
            let newest = File::options().write(true).custom_flags(O_TMPFILE).open(folder)?.metadata()?;
            let offset = FIRST_NEW_NUMBER.saturating_sub(newest.ino());
            renumberings.insert(newest.dev(), Renumbering { offset, ..Renumbering::default() });
        }
        // Files get their times from a clock that lags by some milliseconds.
        let start = ClockId::CLOCK_REALTIME.now()?;
        while ClockId::CLOCK_REALTIME_COARSE.now()? <= start {
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        Ok(Inodes {
            start: (start.tv_sec(), start.tv_nsec()),
            shared,
            anonymous,
            proc: fs::metadata("/proc")?.dev(),
            dev: fs::metadata("/dev")?.dev(),
            numbers: FxHashMap::default(),
            last_device: HOST_DEVICE,
            deleted_numbers: FxHashMap::default(),
            own: renumberings.keys().copied().collect(),
            lookups: 1,
            renumberings,
            times: FxHashMap::default(),
            seen: FxHashMap::default(),
            attributes: FxHashMap::default(),
            deleted: Vec::new(),
            inputs: FxHashSet::default(),
            hashes: FxHashMap::default(),
        })
    }

    pub(super) fn is_anonymous(&self, device: u64) -> bool {
        device == self.anonymous
    }

    pub fn add_own(&mut self, device: u64) {
        self.own.insert(device);
    }

    /// Returns whether this is a file system of the real machine that has ordinary files.
    pub fn is_of_host(&self, device: u64) -> bool {
        !self.own.contains(&device) && ![self.proc, self.dev].contains(&device) && !self.shared.contains(&device)
    }

    pub fn device_to_show(&mut self, device: u64) -> u64 {
        if self.is_of_host(device) {
            return HOST_DEVICE;
        }
        *self.numbers.entry(Inode::of_device(device)).or_insert_with(|| {
            self.last_device += 1;
            self.last_device
        })
    }

    /// Forgets a file system, whose number the real kernel may give to another one.
    pub fn forget_device(&mut self, device: u64) {
        self.numbers.remove(&Inode::of_device(device));
        self.renumberings.remove(&device);
        self.times.retain(|inode, _| inode.device != device);
        self.seen.retain(|inode, _| inode.device != device);
        self.attributes.retain(|inode, _| inode.device != device);
        self.deleted.retain(|inode| inode.device != device);
    }

    /// Returns whether this is a file of the machine that a program has opened.
    pub fn is_input(&self, inode: Inode) -> bool {
        self.inputs.contains(&inode)
    }

    pub(super) fn hash_of_input(&self, inode: Inode) -> Option<u64> {
        self.hashes.get(&inode).copied()
    }

    pub fn attributes(&self, inode: Inode) -> Option<&BTreeMap<Bytes, Bytes>> {
        self.attributes.get(&inode)
    }

    /// Sets an extended attribute, or without a value removes it.
    pub fn set_attribute(&mut self, inode: Inode, name: Bytes, value: Option<Bytes>) {
        let attributes = self.attributes.entry(inode).or_default();
        match value {
            Some(value) => attributes.insert(name, value),
            None => attributes.remove(&name),
        };
    }

    pub fn number(&mut self, inode: Inode) -> u64 {
        self.lookups += 1;
        *self.numbers.entry(inode).or_insert(self.lookups)
    }

    fn is_of_machine(&self, inode: Inode, mode: u32, changed: RealTime) -> bool {
        let is_old = changed <= self.start;
        mode & S_IFMT == S_IFREG && is_old && inode.device != self.proc && !self.shared.contains(&inode.device)
    }

    pub(super) fn is_file_of_machine(&self, status: &fs::Metadata) -> bool {
        self.is_of_machine(Inode::from(status), status.mode(), (status.ctime(), status.ctime_nsec()))
    }

    /// Returns whether a file was last written before the start, even if it has got another name or mode since.
    pub(super) fn has_old_content(&self, mode: u32, modified: RealTime) -> bool {
        mode & S_IFMT == S_IFREG && modified <= self.start
    }
}

/// Replaces the fields that depend on the type of the file system.
fn hide_file_system(status: &mut stat) {
    if status.st_mode & S_IFMT == S_IFDIR {
        status.st_size = BLOCK_BYTES.into();
        // As in Btrfs, this says nothing about the number of subdirectories.
        status.st_nlink = status.st_nlink.min(1);
    }
    status.st_blksize = BLOCK_BYTES.into();
    status.st_blocks = ((status.st_size as u64).next_multiple_of(BLOCK_BYTES.into()) / SECTOR_BYTES) as i64;
}

impl Kernel {
    /// Changes a real status so that it is the same in each run.
    pub fn virtualize_status(&mut self, status: &mut stat) {
        let device = status.st_dev;
        let inode = Inode::of(status);
        let times = self.times_to_show(status);
        status.st_atime = times.accessed.div_euclid(SECOND);
        status.st_atime_nsec = times.accessed.rem_euclid(SECOND);
        status.st_mtime = times.modified.div_euclid(SECOND);
        status.st_mtime_nsec = times.modified.rem_euclid(SECOND);
        status.st_ctime = times.changed.div_euclid(SECOND) - i64::from(self.file_shift());
        status.st_ctime_nsec = times.changed.rem_euclid(SECOND);
        if self.inodes.is_of_host(device) {
            hide_file_system(status);
        }
        if self.appended.is_named(inode) {
            // The C library gives a stream a buffer of the size of a block, so it then keeps no line back.
            status.st_blksize = 1;
        }
        status.st_dev = self.inodes.device_to_show(device);
        status.st_ino = match self.inodes.deleted_numbers.get(&inode) {
            Some(number) if status.st_nlink == 0 => *number,
            _ => self.number_to_show(inode),
        };
        if device == self.inodes.proc {
            status.st_nlink = 1;
            // Since Linux 6.2, the size of `fd` is the number of descriptors.
            if status.st_mode & S_IFMT == S_IFDIR {
                status.st_size = 0;
            }
        }
    }

    /// See [`crate::guest::Watch::show_as`].
    pub fn show_as(&mut self, copy: Inode, original: FileNumbers, changed: i64) {
        self.inodes.numbers.insert(Inode::of_device(copy.device), original.device);
        let renumbering = self.inodes.renumberings.entry(copy.device).or_default();
        renumbering.of_copies.insert(copy.number, original.inode);
        renumbering.offset = renumbering.offset.max(original.inode);
        self.times(copy).changed = changed;
    }

    pub fn number_to_show(&mut self, inode: Inode) -> u64 {
        let Inode { device, number } = inode;
        let shown = match self.inodes.renumberings.get(&device) {
            None if !self.inodes.own.contains(&device) => self.inodes.number(inode),
            Some(all) if self.threads[&self.current].pid != self.first => {
                all.of_copies.get(&number).copied().unwrap_or(number + all.offset)
            }
            _ => number,
        };
        shown + u64::from(self.file_shift())
    }

    fn times_to_show(&mut self, status: &stat) -> Times {
        let now = self.time(Clock::Wall);
        let modified = status.st_mtime.saturating_mul(SECOND).saturating_add(status.st_mtime_nsec);
        if self.inodes.is_of_machine(Inode::of(status), status.st_mode, (status.st_ctime, status.st_ctime_nsec)) {
            // Python compares the times of installed files with those in their compiled forms.
            return Times::all(modified);
        }
        if status.st_dev == self.inodes.proc {
            return Times::all(now / SECOND * SECOND);
        }
        let inode = Inode::of(status);
        let links = if status.st_mode & S_IFMT == S_IFREG { status.st_nlink } else { 0 };
        let is_named = links > 0 && !self.inodes.shared.contains(&inode.device);
        if is_named && self.inodes.has_old_content(status.st_mode, (status.st_mtime, status.st_mtime_nsec)) {
            self.inodes.times.entry(inode).or_insert(Times { changed: now, ..Times::all(modified) });
        }
        let present = Unwatched { links, mode: status.st_mode, user: status.st_uid, group: status.st_gid };
        if self.inodes.seen.insert(inode, present).is_some_and(|seen| seen != present) {
            self.times(inode).changed = now;
        }
        *self.times(inode)
    }

    /// A file that the simulator has not met gets the present time.
    pub fn times(&mut self, inode: Inode) -> &mut Times {
        let now = self.time(Clock::Wall);
        self.inodes.times.entry(inode).or_insert(Times::all(now))
    }

    pub fn touch(&mut self, inode: Inode) {
        let now = self.time(Clock::Wall);
        let times = self.times(inode);
        times.modified = now;
        times.changed = now;
    }

    /// Notes that a file with this earlier status has lost a name.
    pub fn note_unlink(&mut self, status: &stat) {
        if status.st_nlink > 1 && status.st_mode & S_IFMT != S_IFDIR {
            return;
        }
        self.inodes.deleted_numbers.extend(self.inodes.numbers.remove_entry(&Inode::of(status)));
        self.inodes.deleted.push(Inode::of(status));
        if !self.inodes.deleted.len().is_multiple_of(DELETED_STEP) {
            return;
        }
        // The simulator knows only the descriptors that were used, so the real kernel has to list them.
        let folders = self.processes.keys().filter_map(|pid| fs::read_dir(format!("/proc/{pid}/fd")).ok());
        let open = folders.flatten().filter_map(|entry| fs::metadata(entry.ok()?.path()).ok());
        let open = FxHashSet::from_iter(open.map(|status| Inode::from(&status)));
        let Inodes { deleted, deleted_numbers, times, seen, attributes, .. } = &mut self.inodes;
        for inode in deleted.extract_if(.., |inode| !open.contains(inode)) {
            deleted_numbers.remove(&inode);
            times.remove(&inode);
            seen.remove(&inode);
            attributes.remove(&inode);
        }
    }

    /// Adds a file to the inputs, if it is one of the machine.
    pub fn note_input(&mut self, file: &File, status: &fs::Metadata) {
        if !self.inodes.is_file_of_machine(status) {
            return;
        }
        self.note_code(file, status);
        if self.inodes.inputs.insert(Inode::from(status))
            && let Ok(path) = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))
        {
            if let Some(used) = &mut self.used {
                used.note_read(file);
            }
            // The hash of a private file would help to guess the password in it.
            let is_public = status.mode() & S_IROTH != 0;
            let hash = if is_public {
                let hash = hash_of(file, status.len());
                self.inodes.hashes.insert(Inode::from(status), hash);
                format!("{hash:016x}")
            } else {
                format!("{TIME_ONLY}{:016x}", mix(status.mtime() as u64, status.mtime_nsec() as u64))
            };
            self.recorder.so_far.inputs.insert(path.to_string_lossy().into_owned(), hash);
        }
    }
}
