//! Requests that a program inside of a simulation can make to the simulator. Elsewhere, they fail.
//!
//! Each network namespace is a *host*, with its own ports and clocks. A host has an address once it has a device.

use crate::{Notice, Relation, Unflushed};
use nix::{errno::Errno, libc};
use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read},
    net::{Ipv4Addr, SocketAddr},
    os::fd::{AsRawFd, FromRawFd},
    path::Path,
    sync::OnceLock,
    time::Duration,
};

/// The option of prctl(2) that carries the requests. Linux refuses it.
pub(crate) const OPTION: i32 = i32::from_be_bytes(*b"WSIM");

pub(crate) const GREET: u64 = 0;
pub(crate) const OPEN_DEVICE: u64 = 1;
pub(crate) const SET_DIRECT: u64 = 2;
pub(crate) const CHECKSUM_ERRORS: u64 = 3;
pub(crate) const SET_CLOCKS: u64 = 4;
pub(crate) const READ_CLOCK: u64 = 5;
pub(crate) const WATCH: u64 = 6;
pub(crate) const ANSWER: u64 = 7;
pub(crate) const ASK_BEFORE_WRITES: u64 = 8;
pub(crate) const END_WATCH: u64 = 9;
pub(crate) const OPEN_CUES: u64 = 10;
pub(crate) const GROWN_AT: u64 = 11;
pub(crate) const HOLD: u64 = 12;
pub(crate) const END_HOLD: u64 = 13;
pub(crate) const ADD_ALIAS: u64 = 14;
pub(crate) const OPEN_APPENDS: u64 = 15;
pub(crate) const KEEP_AS_LOG: u64 = 16;
pub(crate) const UNFLUSHED: u64 = 17;

#[allow(unsafe_code)]
fn request(kind: u64, [a, b, c]: [u64; 3]) -> io::Result<i64> {
    // SAFETY: only `Hold::end` lets a request write to memory, and it names a buffer of its own.
    Ok(Errno::result(unsafe { libc::syscall(libc::SYS_prctl, OPTION, kind, a, b, c) })?)
}

#[allow(unsafe_code)]
fn open(kind: u64, argument: u64) -> io::Result<File> {
    // SAFETY: the requests that come here return a new descriptor.
    request(kind, [argument, 0, 0]).map(|descriptor| unsafe { File::from_raw_fd(descriptor as i32) })
}

fn number(host: Ipv4Addr) -> u64 {
    host.to_bits().into()
}

/// Returns whether this process runs in a simulation.
pub fn is_inside() -> bool {
    static IS_INSIDE: OnceLock<bool> = OnceLock::new();
    *IS_INSIDE.get_or_init(|| request(GREET, [0; 3]).is_ok())
}

/// Gives the host of this thread an address, in a network of its 16 leading bits. Returns a device from which its packets
/// can be read, and to which those for it can be written. It works as a TUN device with `IFF_VNET_HDR` does, and does not
/// block.
pub fn open_device(address: Ipv4Addr) -> io::Result<File> {
    open(OPEN_DEVICE, number(address))
}

/// The packets from one host to another that bypass the devices.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Direct {
    #[default]
    Nothing,
    /// The segments of TCP that only acknowledge others.
    Acknowledgements,
    All,
}

pub fn set_direct(from: Ipv4Addr, to: Ipv4Addr, direct: Direct) -> io::Result<()> {
    request(SET_DIRECT, [number(from), number(to), direct as u64]).map(drop)
}

/// Lets one host reach another one directly at a second address. The packets arrive from the sender's second address.
pub fn add_alias([from, to]: [Ipv4Addr; 2], [from_alias, to_alias]: [Ipv4Addr; 2]) -> io::Result<()> {
    request(ADD_ALIAS, [number(from), number(to), number(from_alias) << 32 | number(to_alias)]).map(drop)
}

/// Returns how many packets a host has rejected because of a wrong checksum.
pub fn checksum_errors(host: Ipv4Addr) -> io::Result<u64> {
    request(CHECKSUM_ERRORS, [number(host), 0, 0]).map(i64::cast_unsigned)
}

/// Returns the addresses to which a process is connected. That takes fewer calls than a search in `/proc/net/tcp`.
pub fn peers(pid: u32) -> Vec<SocketAddr> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/peers")).unwrap_or_default();
    text.lines().filter_map(|line| line.parse().ok()).collect()
}

/// Changes the clocks of a host. Its sleeps and timers follow them.
pub fn set_clocks(host: Ipv4Addr, wall: Relation, monotonic_rate: i64) -> io::Result<()> {
    let wall = wall.encode();
    request(SET_CLOCKS, [number(host), wall.as_ptr().expose_provenance() as u64, monotonic_rate as u64]).map(drop)
}

/// Returns by how many ns a clock of a host is ahead of a right one.
pub fn deviation_ns(host: Ipv4Addr, clock: crate::Clock) -> io::Result<i64> {
    // The simulator adds this number, because a negative result would be an error.
    request(READ_CLOCK, [number(host), clock as u64, 0]).map(|sum| sum - crate::clock::NEVER)
}

/// Returns a semaphore, as of eventfd(2), that counts the [cues](crate::Cue) as they come, and does not block. Their times
/// count from this time of the monotonic clock.
pub fn open_cues(epoch_ns: u64) -> io::Result<File> {
    open(OPEN_CUES, epoch_ns)
}

/// Returns a counter, as of eventfd(2), of the appends that other processes make to files without a [`Watch`]. It does not
/// block. After each append, the first process runs before any other one, until it waits again.
pub fn open_appends() -> io::Result<File> {
    open(OPEN_APPENDS, 0)
}

/// Returns the time of the monotonic clock at which an append has given a file this length or more. It is known only for
/// recent appends after [`open_cues`].
pub fn grown_at(file: &File, length: u64) -> Option<u64> {
    is_inside().then(|| request(GROWN_AT, [file.as_raw_fd() as u64, length, 0]).ok())?.map(i64::cast_unsigned)
}

/// Lets programs only append to this file, however they open it, and adds its bytes to the fingerprint.
pub fn keep_as_log(file: &File) -> io::Result<()> {
    request(KEEP_AS_LOG, [file.as_raw_fd() as u64, 0, 0]).map(drop)
}

/// Returns what the programs have left behind that were killed, or still run, with this [file](crate::Simulation::appended)
/// open.
pub fn unflushed(file: &File) -> io::Result<Unflushed> {
    request(UNFLUSHED, [file.as_raw_fd() as u64, 0, 0]).map(|position| Unflushed::ALL[position as usize])
}

/// The calls at which a [`Hold`] begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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

impl Sort {
    pub(crate) const ALL: [Sort; 8] =
        [Sort::Any, Sort::Sync, Sort::Open, Sort::Rename, Sort::Write, Sort::Send, Sort::Receive, Sort::Connection];
}

/// A trap that keeps one thread from making its call.
pub struct Hold(u64);

impl Hold {
    /// Sets the trap for a process and its descendants. So many calls of this sort pass it first.
    pub fn begin(pid: u32, sort: Sort, passing: u64) -> io::Result<Hold> {
        request(HOLD, [pid.into(), sort as u64, passing]).map(|number| Hold(number.cast_unsigned()))
    }

    /// Returns the words for what was held, and for how long; `None` if no call has reached the trap.
    pub fn end(self) -> Option<(String, Duration)> {
        let mut words = [0; 200];
        let ns = request(END_HOLD, [self.0, words.as_mut_ptr().expose_provenance() as u64, words.len() as u64]).ok()?;
        Some((String::from_utf8_lossy(&words).replace('\0', ""), Duration::from_nanos(ns.cast_unsigned())))
    }
}

/// A watch on all changes of a file system.
pub struct Watch(File);

impl Watch {
    /// Watches the tmpfs that has this folder.
    pub fn begin(folder: &Path) -> io::Result<Watch> {
        let folder = File::open(folder)?;
        open(WATCH, folder.as_raw_fd() as u64).map(Watch)
    }

    /// Passes each notice to a function, in the order of the changes, until the watch has ended.
    pub fn read(&self, each: &mut dyn FnMut(Notice)) -> io::Result<()> {
        let mut notices = BufReader::with_capacity(1 << 18, &self.0);
        while !notices.fill_buf()?.is_empty() {
            let mut length = [0; 8];
            notices.read_exact(&mut length)?;
            let mut notice = vec![0; u64::from_le_bytes(length) as usize];
            notices.read_exact(&mut notice)?;
            each(postcard::from_bytes(&notice).map_err(io::Error::other)?);
        }
        Ok(())
    }

    /// Lets a waiting thread go on, unless it was killed.
    pub fn answer(&self, thread: u32, result: Result<(), Errno>) {
        let _killed = request(ANSWER, [thread.into(), result.err().map_or(0, |error| error as u64), 0]);
    }

    /// Reports writes before they happen, too, which takes more time.
    pub fn ask_before_writes(&self) -> io::Result<()> {
        request(ASK_BEFORE_WRITES, [self.0.as_raw_fd() as u64, 0, 0]).map(drop)
    }

    /// Ends the watch after the notices of all changes so far.
    pub fn end(&self) -> io::Result<()> {
        request(END_WATCH, [self.0.as_raw_fd() as u64, 0, 0]).map(drop)
    }
}
