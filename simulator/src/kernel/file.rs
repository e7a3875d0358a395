//! The open files of all processes.
//!
//! Each descriptor exists in the real kernel, which gives it its number, its flags and its options. For some kinds, that
//! file is only a placeholder, and the simulator has the data.

use super::{Inode, Kernel, Reply};
use crate::{
    calls::{Epoll, TimerId},
    linux::{Tid, descriptor},
    net::{HostId, SocketId},
};
use nix::{
    errno::Errno,
    libc::*,
    sys::resource::{Resource, getrlimit},
};
use rustc_hash::FxHashMap;
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Write},
    mem,
    ops::RangeInclusive,
    os::{fd::AsRawFd, unix::fs::MetadataExt},
    path::PathBuf,
};

pub type FileId = u64;

/// The number of a descriptor of the current process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Descriptor(pub i32);

/// Converts the result of a call that returns a descriptor.
impl From<i64> for Descriptor {
    fn from(result: i64) -> Descriptor {
        Descriptor(result as i32)
    }
}

impl From<Descriptor> for i64 {
    fn from(descriptor: Descriptor) -> i64 {
        descriptor.0.into()
    }
}

const SPARE_DESCRIPTORS: u64 = 8;
/// The major number of devices such as `/dev/null`, and the minor numbers of `/dev/random` and `/dev/urandom`.
pub(super) const MEMORY_DEVICES: u32 = 1;
const RANDOM: u32 = 8;
const URANDOM: u32 = 9;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A regular file or a directory in memory.
    Private(Inode),
    /// Any other file that never makes its user wait.
    Plain,
    /// The standard output or error of the simulation. A slow reader stops the whole simulation.
    Output,
    Random,
    /// A pipe, a Unix socket, or another file for which the real kernel knows whether it is ready.
    Stream,
    Socket(SocketId),
    Epoll,
    /// An eventfd.
    Counter {
        is_semaphore: bool,
    },
    Timer,
    /// A signalfd, with its signals.
    Signals(u64),
    /// The network device of a host.
    Device(HostId),
    /// The notices about the file system with this device number.
    Watch(u64),
}

pub struct OpenFile {
    pub kind: Kind,
    /// The simulator's duplicate of the descriptor.
    pub duplicate: File,
    /// The value of a counter, or the expirations of a timer.
    pub count: u64,
    pub epoll: Epoll,
    /// Whether it is a simulated socket that has had O_ASYNC.
    pub may_send_sigio: bool,
    /// The epoll instances that may have this file.
    pub observers: Vec<FileId>,
    /// The threads to wake when the file may be ready.
    waiters: Vec<Tid>,
    /// The number of descriptors, calls, requests and messages that have the file. At 0, it is closed.
    references: usize,
}

impl OpenFile {
    pub fn path(&self) -> PathBuf {
        std::fs::read_link(format!("/proc/self/fd/{}", self.duplicate.as_raw_fd())).unwrap_or_default()
    }

    /// Returns the type in its real mode, such as S_IFREG.
    pub fn file_type(&self) -> u32 {
        self.duplicate.metadata().map_or(0, |status| status.mode() & S_IFMT)
    }
}

/// Adds the events that Linux reports together with POLLIN and POLLOUT.
pub fn with_normal_events(events: i16) -> i16 {
    let readable = if events & POLLIN != 0 { POLLRDNORM } else { 0 };
    let writable = if events & POLLOUT != 0 { POLLWRNORM } else { 0 };
    events | readable | writable
}

#[derive(Default)]
pub struct Files {
    open: FxHashMap<FileId, OpenFile>,
    opened: FileId,
    /// How many descriptors the simulator may have, once that was needed.
    limit: Option<u64>,
    /// The files of the real kernel for which a thread waits, with the events.
    awaited: BTreeMap<FileId, i16>,
    /// Whether one of them may have become ready.
    pub are_streams_touched: bool,
    /// The sockets that are on their way to another process.
    pub in_flight: Vec<FileId>,
}

impl Files {
    pub fn is_open(&self, id: FileId) -> bool {
        self.open.contains_key(&id)
    }
}

impl Kernel {
    pub fn file(&mut self, id: FileId) -> &mut OpenFile {
        self.files.open.get_mut(&id).expect("a file exists while it has references")
    }

    /// Returns the file behind a descriptor of the current process.
    pub fn find(&mut self, descriptor: Descriptor) -> Reply<(FileId, Kind)> {
        if let Some(&id) = self.process().descriptors.get(&descriptor.0) {
            return Ok((id, self.file(id).kind));
        }
        let id = self.adopt(descriptor, Kind::Plain)?;
        let status = self.file(id).duplicate.metadata()?;
        let is_in_memory = |file: &File| {
            use nix::sys::statfs;
            statfs::fstatfs(file).is_ok_and(|system| system.filesystem_type() == statfs::TMPFS_MAGIC)
        };
        let kind = match (status.mode() & S_IFMT, major(status.rdev()), minor(status.rdev())) {
            _ if self.inodes.is_anonymous(status.dev()) => Kind::Stream,
            (S_IFREG | S_IFDIR, ..) if is_in_memory(&self.file(id).duplicate) => Kind::Private(Inode::from(&status)),
            (S_IFCHR, MEMORY_DEVICES, RANDOM | URANDOM) => Kind::Random,
            (S_IFREG | S_IFDIR | S_IFLNK | S_IFBLK, ..) | (S_IFCHR, MEMORY_DEVICES, _) => Kind::Plain,
            _ => Kind::Stream,
        };
        self.file(id).kind = kind;
        Ok((id, kind))
    }

    /// Writes to the standard output or error of the simulation.
    pub fn print(&mut self, id: FileId, bytes: &[u8]) {
        // The run must not depend on its reader.
        let _no_reader = self.file(id).duplicate.write_all(bytes);
    }

    /// Finds the file of a call that may wait.
    pub fn hold(&mut self, descriptor: Descriptor) -> Reply<(FileId, Kind)> {
        if let Some(id) = self.call.file {
            return Ok((id, self.file(id).kind));
        }
        let (id, kind) = self.find(descriptor)?;
        self.retain(id);
        self.call.file = Some(id);
        Ok((id, kind))
    }

    /// Enters a descriptor of the current process as a new file.
    pub fn adopt(&mut self, descriptor: Descriptor, kind: Kind) -> io::Result<FileId> {
        let duplicate = descriptor::borrow(&self.process().handle, descriptor.0).inspect_err(|error| {
            if *error != Errno::EBADF {
                self.fail(format!("the simulator cannot open a file of {}: {}", self.program(), error.desc()));
            }
        })?;
        self.keep_spare_descriptors(&duplicate);
        let file = OpenFile {
            kind,
            duplicate,
            count: 0,
            epoll: Epoll::default(),
            may_send_sigio: false,
            observers: Vec::new(),
            waiters: Vec::new(),
            references: 0,
        };
        self.files.opened += 1;
        self.files.open.insert(self.files.opened, file);
        self.assign(descriptor, Some(self.files.opened));
        Ok(self.files.opened)
    }

    /// Ends the simulation if this new file has one of the last descriptors. The simulator needs those for its looks into
    /// `/proc`, where it takes an error for a process that has ended.
    pub fn keep_spare_descriptors(&mut self, new: &File) {
        let most =
            *self.files.limit.get_or_insert_with(|| getrlimit(Resource::RLIMIT_NOFILE).map_or(u64::MAX, |it| it.0));
        if new.as_raw_fd() as u64 + SPARE_DESCRIPTORS >= most {
            self.fail_for_limit(Errno::EMFILE);
        }
    }

    pub(super) fn fail_for_limit(&mut self, error: Errno) {
        let advice = match error {
            Errno::EMFILE => "; it needs one for each of all processes (ulimit -Hn)",
            Errno::ENOMEM => "; see also ulimit -Hv and ulimit -Hd",
            _ => "",
        };
        self.fail(format!("the simulator has reached a limit of this machine: {}{advice}", error.desc()));
    }

    /// Notes that a descriptor of the current process now stands for this file, or for an unknown one, or for none.
    pub fn assign(&mut self, Descriptor(descriptor): Descriptor, file: Option<FileId>) {
        let old = self.process().descriptors.remove(&descriptor);
        if let Some(file) = file {
            self.retain(file);
            self.process().descriptors.insert(descriptor, file);
        }
        self.files.are_streams_touched = true;
        old.into_iter().for_each(|old| self.release(old));
    }

    /// Forgets those of these descriptors that the real kernel has closed.
    pub fn forget_closed(&mut self, range: RangeInclusive<i32>) {
        let process = self.process();
        let known = process.descriptors.range(range).map(|(number, _)| *number);
        let is_closed = |number: &i32| matches!(descriptor::borrow(&process.handle, *number), Err(Errno::EBADF));
        Vec::from_iter(known.filter(is_closed)).into_iter().for_each(|number| self.assign(Descriptor(number), None));
    }

    pub fn retain(&mut self, id: FileId) {
        self.file(id).references += 1;
    }

    pub fn release(&mut self, id: FileId) {
        let references = &mut self.file(id).references;
        *references = references.checked_sub(1).expect("each release follows a retain");
        if *references > 0 {
            return;
        }
        let file = self.files.open.remove(&id).expect("the file was just used");
        self.files.awaited.remove(&id);
        self.files.are_streams_touched = true;
        for observer in file.observers {
            self.files.open.entry(observer).and_modify(|observer| observer.epoll.remove_file(id));
        }
        match file.kind {
            Kind::Socket(socket) => {
                self.trace_close(socket);
                self.forget_messages(socket);
                self.network().close(socket);
            }
            Kind::Timer => self.timers.remove(TimerId::File(id)),
            Kind::Device(host) => self.network().hosts[host].device = None,
            Kind::Watch(device) => self.remove_watch(device, id),
            Kind::Private(inode) => self.note_close(inode),
            _ => {}
        }
    }

    /// Returns the events of poll(2) that a file has for the current thread.
    pub fn events(&mut self, id: FileId) -> i16 {
        let readable = |is_ready: bool| if is_ready { POLLIN } else { 0 };
        let OpenFile { kind, count, .. } = *self.file(id);
        let events = match kind {
            Kind::Private(_) | Kind::Plain | Kind::Random => POLLIN | POLLOUT,
            Kind::Output => POLLOUT,
            Kind::Stream => descriptor::events(&self.file(id).duplicate),
            Kind::Socket(socket) => self.network.socket(socket).events(),
            Kind::Epoll => readable(self.has_events(id)),
            Kind::Counter { .. } => readable(count > 0) | if count < u64::MAX - 1 { POLLOUT } else { 0 },
            Kind::Timer => readable(count > 0),
            Kind::Signals(signals) => readable(self.thread().tracee.pending() & signals != 0),
            Kind::Device(host) => readable(!self.network.hosts[host].outbox.is_empty()) | POLLOUT,
            Kind::Watch(device) => readable(self.disks.has_reports(device)),
        };
        with_normal_events(events)
    }

    /// Wakes the current thread when a file may have these events, which it lacks now.
    pub fn await_file(&mut self, id: FileId, events: i16) {
        let tid = self.current;
        let file = self.file(id);
        if !file.waiters.contains(&tid) {
            file.waiters.push(tid);
        }
        let inner = file.epoll.inner.clone();
        if file.kind == Kind::Stream || file.epoll.has_streams {
            *self.files.awaited.entry(id).or_default() |= events;
        }
        inner.into_iter().for_each(|inner| self.await_file(inner, POLLIN));
    }

    /// Tells all that wait for a file that it may have these events.
    pub fn notify(&mut self, id: FileId, events: i16) {
        let Some(file) = self.files.open.get_mut(&id) else { return };
        let waiters = mem::take(&mut file.waiters);
        let observers = file.observers.clone();
        waiters.into_iter().for_each(|tid| self.wake(tid));
        for observer in observers {
            if self.files.open.get_mut(&observer).is_some_and(|observer| observer.epoll.note(id, events)) {
                self.notify(observer, POLLIN);
            }
        }
    }

    /// Wakes the threads whose files of the real kernel have become ready.
    pub(super) fn poll_streams(&mut self) {
        if !mem::take(&mut self.files.are_streams_touched) {
            return;
        }
        self.wake_owners_of_streams();
        if self.files.awaited.is_empty() {
            return;
        }
        let ids = Vec::from_iter(self.files.awaited.keys().copied());
        let entry = |(id, &events)| pollfd { fd: self.files.open[id].duplicate.as_raw_fd(), events, revents: 0 };
        let mut polled = Vec::from_iter(self.files.awaited.iter().map(entry));
        descriptor::poll_all(&mut polled);
        for (id, polled) in ids.into_iter().zip(polled).filter(|(_, polled)| polled.revents != 0) {
            self.files.awaited.remove(&id);
            self.notify(id, polled.revents);
        }
    }
}
