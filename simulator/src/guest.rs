//! Requests that a program inside of a simulation can make to the simulator. Elsewhere, they fail.
//!
//! Each network namespace is a *host*, with its own ports and clocks. A host has an address once it has a device.

use crate::{Notice, Relation};
use nix::{errno::Errno, libc};
use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read},
    net::{Ipv4Addr, SocketAddr},
    os::fd::{AsRawFd, FromRawFd},
    path::Path,
    sync::OnceLock,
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

#[allow(unsafe_code)]
fn request(kind: u64, [a, b, c]: [u64; 3]) -> io::Result<i64> {
    // SAFETY: no request writes to the memory of this process.
    Ok(Errno::result(unsafe { libc::syscall(libc::SYS_prctl, OPTION, kind, a, b, c) })?)
}

#[allow(unsafe_code)]
fn open(kind: u64, argument: u64) -> io::Result<File> {
    // SAFETY: the two requests that come here return a new descriptor.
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

/// Decides whether the packets from one host to another bypass the devices.
pub fn set_direct(from: Ipv4Addr, to: Ipv4Addr, is_direct: bool) -> io::Result<()> {
    request(SET_DIRECT, [number(from), number(to), is_direct.into()]).map(drop)
}

/// Returns how many packets a host has rejected because of a wrong checksum.
pub fn checksum_errors(host: Ipv4Addr) -> io::Result<u64> {
    request(CHECKSUM_ERRORS, [number(host), 0, 0]).map(i64::cast_unsigned)
}

/// Returns the addresses to which a process is connected. A simulation has no `/proc/net/tcp`.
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
