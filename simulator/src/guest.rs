//! Requests that a program inside of a simulation can make to the simulator. Elsewhere, they fail.
//!
//! Each network namespace is a *host*, with its own ports and clocks. A host has an address once it has a device.

mod messages;
mod preemption;
mod splicer;

#[doc(hidden)]
pub use messages::{Trap, begin_sample, end_sample};
#[doc(hidden)]
pub use preemption::{Places, Preemption, PreemptionPlan, PreemptionTotals};
#[doc(hidden)]
pub use splicer::{FRAME_START_BYTES, FRAMES_KEPT, Frame, Splicer, Totals};

use crate::{Notice, Relation, Report, Subject, Unflushed, message::Awaited};
use nix::{errno::Errno, libc};
use serde::{Deserialize, Serialize};
use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read},
    net::{Ipv4Addr, SocketAddr},
    os::fd::{AsRawFd, FromRawFd, RawFd},
    path::{Path, PathBuf},
    sync::OnceLock,
    time::Duration,
};

/// The option of prctl(2) that carries the requests. Linux refuses it.
pub(crate) const OPTION: i32 = i32::from_be_bytes(*b"WSIM");

/// A request, with descriptors as numbers. The function of the same name describes it.
#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    Open(NewFile),
    SetDirect { from: Ipv4Addr, to: Ipv4Addr, direct: Direct },
    AddAlias { from: Ipv4Addr, to: Ipv4Addr, from_alias: Ipv4Addr, to_alias: Ipv4Addr },
    ChecksumErrors { host: Ipv4Addr },
    SetClocks { host: Ipv4Addr, wall: [i64; 5], monotonic_rate: i64 },
    SetBootId { host: Ipv4Addr, text: String },
    ReadDeviation { host: Ipv4Addr, is_wall: bool },
    Answer { ticket: u32, error: Option<i32> },
    CutWrite { ticket: u32, count: u64 },
    ReportMapsEarly { watch: RawFd },
    AskBeforeWrites { watch: RawFd },
    AskForStacks { watch: RawFd },
    EndWatch { watch: RawFd },
    GrownAt { file: RawFd, length: u64 },
    KeepAsLog { file: RawFd },
    Unflushed { file: RawFd },
    Hold { pid: u32, sort: Sort, passing: u64 },
    EndHold { number: u64 },
    Join { splicer: u16, source: RawFd, target: RawFd, header_bytes: u8 },
    PartAll { splicer: u16 },
    Totals { splicer: u16 },
    LastFrames { splicer: u16 },
    ChangeSeed { seed: u64 },
    UseOneProcessor,
    HoldInNode { pid: u32, sort: Sort, passing: u64 },
    Preempt(PreemptionPlan),
    EndPreemption { number: u64 },
    Deadlock { pid: u32 },
    LastCrash { pid: u32, kind: CrashKind },
    ShowAs { watch: RawFd, inode: u64, numbers: FileNumbers, changed_ns: i64 },
    Spare { host: Ipv4Addr },
    BeginSample,
    EndSample,
    Catch { trap: RawFd },
    EndTrap { trap: RawFd },
    RepeatIds { host: Ipv4Addr },
    WatchEffects { host: Ipv4Addr, own_folders: Vec<PathBuf>, shift: u8 },
    Effects { host: Ipv4Addr },
}

/// The requests whose result is a new descriptor.
#[derive(Serialize, Deserialize)]
pub(crate) enum NewFile {
    Device { address: Ipv4Addr },
    Watch { folder: RawFd },
    Cues { epoch_ns: u64 },
    Appends,
    Trap(Awaited),
}

/// Sends an encoded request. The simulator may answer with a text besides the result.
#[allow(unsafe_code)]
fn exchange(request: &[u8], text: &mut [u8]) -> io::Result<i64> {
    // SAFETY: the simulator reads only the first slice, and writes only the second one. Linux uses neither.
    let result = unsafe {
        libc::syscall(libc::SYS_prctl, OPTION, request.as_ptr(), request.len(), text.as_mut_ptr(), text.len())
    };
    Ok(Errno::result(result)?)
}

impl Request {
    fn send(&self) -> io::Result<i64> {
        self.send_for_text(&mut [])
    }

    fn send_for_text(&self, text: &mut [u8]) -> io::Result<i64> {
        exchange(&postcard::to_stdvec(self).map_err(io::Error::other)?, text)
    }
}

impl NewFile {
    #[allow(unsafe_code)]
    fn open(self) -> io::Result<File> {
        // SAFETY: the descriptor is new, so nothing else owns it.
        Request::Open(self).send().map(|descriptor| unsafe { File::from_raw_fd(descriptor as RawFd) })
    }
}

/// Returns whether this process runs in a simulation.
pub fn is_inside() -> bool {
    static IS_INSIDE: OnceLock<bool> = OnceLock::new();
    *IS_INSIDE.get_or_init(|| exchange(&[], &mut []).is_ok())
}

/// Gives the host of this thread an address, in a network of its 16 leading bits. Returns a device from which its packets
/// can be read, and to which those for it can be written. It works as a TUN device with `IFF_VNET_HDR` does, and does not
/// block.
pub fn open_device(address: Ipv4Addr) -> io::Result<File> {
    NewFile::Device { address }.open()
}

/// The packets from one host to another that bypass the devices.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Direct {
    #[default]
    Nothing,
    /// The segments of TCP that only acknowledge others.
    Acknowledgements,
    All,
}

pub fn set_direct(from: Ipv4Addr, to: Ipv4Addr, direct: Direct) -> io::Result<()> {
    Request::SetDirect { from, to, direct }.send().map(drop)
}

/// Lets one host reach another one directly at a second address. The packets arrive from the sender's second address.
pub fn add_alias([from, to]: [Ipv4Addr; 2], [from_alias, to_alias]: [Ipv4Addr; 2]) -> io::Result<()> {
    Request::AddAlias { from, to, from_alias, to_alias }.send().map(drop)
}

/// Returns how many packets a host has rejected because of a wrong checksum.
pub fn checksum_errors(host: Ipv4Addr) -> io::Result<u64> {
    Request::ChecksumErrors { host }.send().map(i64::cast_unsigned)
}

/// Returns the addresses to which a process is connected. That takes fewer calls than a search in `/proc/net/tcp`.
pub fn peers(pid: u32) -> Vec<SocketAddr> {
    connections(pid).into_iter().map(|[_, peer]| peer).collect()
}

/// Returns the local and the remote address of each of these connections.
#[doc(hidden)]
pub fn connections(pid: u32) -> Vec<[SocketAddr; 2]> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/connections")).unwrap_or_default();
    let pairs = text.lines().filter_map(|line| line.split_once(' '));
    pairs.filter_map(|(local, peer)| Some([local.parse().ok()?, peer.parse().ok()?])).collect()
}

/// Changes the clocks of a host. Its sleeps and timers follow them.
pub fn set_clocks(host: Ipv4Addr, wall: Relation, monotonic_rate: i64) -> io::Result<()> {
    Request::SetClocks { host, wall: wall.encode(), monotonic_rate }.send().map(drop)
}

/// Changes the text of `/proc/sys/kernel/random/boot_id` on a host.
#[doc(hidden)]
pub fn set_boot_id(host: Ipv4Addr, text: &str) -> io::Result<()> {
    Request::SetBootId { host, text: text.to_owned() }.send().map(drop)
}

/// Declares that the programs of a host are no part of the system, so that they get no breakpoints.
#[doc(hidden)]
pub fn spare(host: Ipv4Addr) -> io::Result<()> {
    Request::Spare { host }.send().map(drop)
}

/// Declares that the next child of this thread is the main process of a container on a host. It and its descendants get the
/// IDs that they had after the last such start.
#[doc(hidden)]
pub fn repeat_ids(host: Ipv4Addr) -> io::Result<()> {
    Request::RepeatIds { host }.send().map(drop)
}

/// What the programs of a host have done outside of their own folders.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Effects {
    pub has_used_network: bool,
    /// They have changed a file that they did not create, a mount, or the name of the host.
    pub has_changed_machine: bool,
    /// They have created files, and not yet removed them.
    pub has_temporary_files: bool,
}

/// Begins to note the [`effects`] of a host's programs. They see inode numbers that are greater by `shift`, and times of
/// change that are earlier by so many seconds.
#[doc(hidden)]
pub fn watch_effects(host: Ipv4Addr, own_folders: Vec<PathBuf>, shift: u8) -> io::Result<()> {
    Request::WatchEffects { host, own_folders, shift }.send().map(drop)
}

#[doc(hidden)]
pub fn effects(host: Ipv4Addr) -> io::Result<Effects> {
    let mut answer = [0; 16];
    Request::Effects { host }.send_for_text(&mut answer)?;
    postcard::from_bytes(&answer).map_err(io::Error::other)
}

/// Returns by how many ns a clock of a host is ahead of a right one.
pub fn deviation_ns(host: Ipv4Addr, clock: crate::Clock) -> io::Result<i64> {
    // The simulator adds this number, because a negative result would be an error.
    Request::ReadDeviation { host, is_wall: clock == crate::Clock::Wall }.send().map(|sum| sum - crate::clock::NEVER)
}

/// Returns a semaphore, as of eventfd(2), that counts the [cues](crate::Cue) as they come, and does not block. Their times
/// count from this time of the monotonic clock.
pub fn open_cues(epoch_ns: u64) -> io::Result<File> {
    NewFile::Cues { epoch_ns }.open()
}

/// Lets the simulator go on with another seed, as a [cue](crate::Cue) can.
#[doc(hidden)]
pub fn change_seed(seed: u64) -> io::Result<()> {
    Request::ChangeSeed { seed }.send().map(drop)
}

/// Leaves one processor in the affinity mask of all threads, as taskset(1) can.
#[doc(hidden)]
pub fn use_one_processor() -> io::Result<()> {
    Request::UseOneProcessor.send().map(drop)
}

/// Returns a counter, as of eventfd(2), of the appends that other processes make to files without a [`Watch`]. It does not
/// block. After each append, the first process runs before any other one, until it waits again.
pub fn open_appends() -> io::Result<File> {
    NewFile::Appends.open()
}

/// Returns the time of the monotonic clock at which an append has given a file this length or more. It is known only for
/// recent appends.
pub fn grown_at(file: &File, length: u64) -> Option<u64> {
    is_inside().then(|| Request::GrownAt { file: file.as_raw_fd(), length }.send().ok())?.map(i64::cast_unsigned)
}

/// Lets programs only append to this file, however they open it, and adds its bytes to the fingerprint.
pub fn keep_as_log(file: &File) -> io::Result<()> {
    Request::KeepAsLog { file: file.as_raw_fd() }.send().map(drop)
}

/// Returns what the programs have left behind that were killed, or still run, with this [file](crate::Simulation::appended)
/// open.
pub fn unflushed(file: &File) -> io::Result<Unflushed> {
    Request::Unflushed { file: file.as_raw_fd() }.send().map(|position| Unflushed::ALL[position as usize])
}

/// The numbers by which programs recognise a file.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct FileNumbers {
    pub device: u64,
    pub inode: u64,
}

/// The place at which the threads of a process and of its descendants wait for each other for ever.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deadlock {
    /// At least one of them waits for a mutex.
    AtLock = 1,
    Elsewhere,
}

/// Outside of a simulation, no deadlock is known.
#[doc(hidden)]
pub fn deadlock(pid: u32) -> Option<Deadlock> {
    let answer = is_inside().then(|| Request::Deadlock { pid }.send().ok())??;
    [Deadlock::AtLock, Deadlock::Elsewhere].into_iter().find(|it| *it as i64 == answer)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[doc(hidden)]
pub enum CrashKind {
    BadAccess,
    Abort,
    /// An exit with one of [`PANIC_CODES`].
    Panic,
}

/// The exit codes of Go and Rust after a panic.
#[doc(hidden)]
pub const PANIC_CODES: [i32; 2] = [2, 101];

#[doc(hidden)]
#[derive(Serialize, Deserialize)]
pub struct PastCrash {
    pub pid: u32,
    /// The number of the signal, also if its handler has exited, or else the exit code times 256.
    pub wait_status: i32,
    /// The name of its file.
    pub program: String,
    pub age: Duration,
}

/// Returns the last such crash of a child of this process, or of a descendant of that child. Outside of a simulation, that is
/// not known.
#[doc(hidden)]
pub fn last_crash(pid: u32, kind: CrashKind) -> Option<PastCrash> {
    let mut answer = [0; 1024];
    is_inside().then(|| Request::LastCrash { pid, kind }.send_for_text(&mut answer))?.ok()?;
    postcard::from_bytes(&answer).ok()
}

/// Returns whether a bad access may have caused the end of the child. One that lives on for a second has handled it.
#[doc(hidden)]
pub fn has_bad_access(pid: u32) -> bool {
    last_crash(pid, CrashKind::BadAccess).is_some_and(|crash| crash.age < Duration::from_secs(1))
}

/// The calls at which a [`Hold`] begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Sort {
    /// Any call but a sleep.
    Any,
    Sync,
    Open,
    Rename,
    /// A write to a file.
    Write,
    /// A transfer through a socket or a pipe.
    Send,
    Receive,
    /// A write to a TCP connection that does not come from the first process. Its packets are held, and the thread goes on.
    Connection,
}

/// A trap that keeps one thread from making its call.
pub struct Hold(u64);

impl Hold {
    /// Sets the trap for a process and its descendants. So many calls of this sort pass it first.
    pub fn begin(pid: u32, sort: Sort, passing: u64) -> io::Result<Hold> {
        Request::Hold { pid, sort, passing }.send().map(|number| Hold(number.cast_unsigned()))
    }

    /// As [`Hold::begin`], and also for all other processes on the host of this one, if it has a host of its own.
    #[doc(hidden)]
    pub fn begin_in_node(pid: u32, sort: Sort, passing: u64) -> io::Result<Hold> {
        Request::HoldInNode { pid, sort, passing }.send().map(|number| Hold(number.cast_unsigned()))
    }

    /// Returns the words for what was held, and for how long; `None` if no call has reached the trap.
    pub fn end(self) -> Option<(String, Duration)> {
        let mut words = [0; 200];
        let ns = Request::EndHold { number: self.0 }.send_for_text(&mut words).ok()?;
        Some((String::from_utf8_lossy(&words).replace('\0', ""), Duration::from_nanos(ns.cast_unsigned())))
    }
}

/// A watch on all changes of a file system.
pub struct Watch(File);

impl Watch {
    /// Watches the tmpfs that has this folder.
    pub fn begin(folder: &Path) -> io::Result<Watch> {
        let folder = File::open(folder)?;
        NewFile::Watch { folder: folder.as_raw_fd() }.open().map(Watch)
    }

    /// Passes each report to a function, in the order of the changes, until the watch has ended.
    #[doc(hidden)]
    pub fn read_reports(&self, each: &mut dyn FnMut(Report)) -> io::Result<()> {
        let mut reports = BufReader::with_capacity(1 << 18, &self.0);
        while !reports.fill_buf()?.is_empty() {
            let mut length = [0; 8];
            reports.read_exact(&mut length)?;
            let mut report = vec![0; u64::from_le_bytes(length) as usize];
            reports.read_exact(&mut report)?;
            each(postcard::from_bytes(&report).map_err(io::Error::other)?);
        }
        Ok(())
    }

    /// Passes each notice to a function, in the order of the changes, until the watch has ended. It allows all changes of
    /// extended attributes, which have no notice.
    pub fn read(&self, each: &mut dyn FnMut(Notice)) -> io::Result<()> {
        self.read_reports(&mut |Report { ticket, moment, subject, .. }| match subject {
            Subject::Change(change) => each(Notice { thread: ticket, moment, change }),
            Subject::Attribute { .. } => self.answer(ticket, Ok(())),
            Subject::SyncBegins { .. } => {}
        })
    }

    /// Lets a waiting thread or an asynchronous request go on, unless it was killed.
    pub fn answer(&self, ticket: u32, result: Result<(), Errno>) {
        let _outside = Request::Answer { ticket, error: result.err().map(|error| error as i32) }.send();
    }

    /// Lets a write that waits for its answer go on with only so many of its bytes.
    #[doc(hidden)]
    pub fn cut_write(&self, ticket: u32, count: u64) {
        let _outside = Request::CutWrite { ticket, count }.send();
    }

    /// Reports the writes through memory maps before each question, which takes time in proportion to the mapped files.
    #[doc(hidden)]
    pub fn report_maps_early(&self) -> io::Result<()> {
        Request::ReportMapsEarly { watch: self.0.as_raw_fd() }.send().map(drop)
    }

    /// Reports writes before they happen, too, which takes more time.
    pub fn ask_before_writes(&self) -> io::Result<()> {
        Request::AskBeforeWrites { watch: self.0.as_raw_fd() }.send().map(drop)
    }

    /// Gives each further report the [stack](Report::stack) of its call.
    #[doc(hidden)]
    pub fn ask_for_stacks(&self) -> io::Result<()> {
        Request::AskForStacks { watch: self.0.as_raw_fd() }.send().map(drop)
    }

    /// Lets a copy of a file have the numbers and the `ctime` of its original. The inode number of each other file on this
    /// file system is raised by the greatest one that was given. The first process still sees the real inode numbers.
    #[doc(hidden)]
    pub fn show_as(&self, inode: u64, numbers: FileNumbers, changed_ns: i64) -> io::Result<()> {
        Request::ShowAs { watch: self.0.as_raw_fd(), inode, numbers, changed_ns }.send().map(drop)
    }

    /// Ends the watch after the notices of all changes so far.
    pub fn end(&self) -> io::Result<()> {
        Request::EndWatch { watch: self.0.as_raw_fd() }.send().map(drop)
    }
}
