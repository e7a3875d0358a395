//! The table of descriptors of a process.

use super::{Opened, OpeningId, lock::Lock};
use crate::{
    branch::Step,
    calls::argument::registers,
    kernel::checkpoint::{Result, value_of},
    linux::{
        Plain,
        injector::Injector,
        unix::{FILES_PER_MESSAGE_MAX, send_files},
        vdso::SCRATCH,
    },
};
use nix::{errno::Errno, libc::*};
use std::{collections::BTreeMap, fs::File, ptr};

pub type Table = BTreeMap<i32, Slot>;

pub struct Slot {
    pub opening: OpeningId,
    closes_on_exec: bool,
    locks: Vec<Lock>,
}

impl Slot {
    /// `info` is the text of `/proc/PID/fdinfo/N`.
    pub fn new(opening: OpeningId, info: &str) -> Result<Slot> {
        let flags = value_of(info, "flags").and_then(|digits| i32::from_str_radix(digits, 8).ok());
        let locks: Option<_> = info.lines().filter_map(|line| line.strip_prefix("lock:")).map(Lock::parse).collect();
        let (flags, locks) = flags.zip(locks).ok_or(Errno::EINVAL).to("read the flags and locks of a file")?;
        Ok(Slot { opening, closes_on_exec: flags & O_CLOEXEC != 0, locks })
    }
}

/// Gives files to a process that has no descriptors. They get the numbers from 0 on, and FD_CLOEXEC.
pub fn give(process: Injector, files: &[&File]) -> Result<()> {
    send(process, files).to("give a process its files")
}

fn send(process: Injector, files: &[&File]) -> Result<(), Errno> {
    let [low, sender]: [i32; 2] = process.query(SYS_socketpair, registers![AF_UNIX, SOCK_DGRAM, 0, SCRATCH])?;
    let sender = process.take(sender.into())?;
    let receiver = process.call(SYS_fcntl, registers![low, F_DUPFD, files.len()])?;
    process.call(SYS_close, registers![low])?;
    for part in files.chunks(FILES_PER_MESSAGE_MAX) {
        send_files(&sender, part)?;
        let message = process.lend(msghdr {
            msg_control: ptr::without_provenance_mut(SCRATCH as usize + size_of::<msghdr>()),
            msg_controllen: size_of::<cmsghdr>() + part.len() * size_of::<i32>(),
            ..msghdr::zeroed()
        })?;
        let received: msghdr = process.query(SYS_recvmsg, registers![receiver, message, MSG_CMSG_CLOEXEC])?;
        if received.msg_flags & MSG_CTRUNC != 0 {
            return Err(Errno::EMFILE);
        }
    }
    process.call(SYS_close, registers![receiver]).map(drop)
}

pub fn restore(table: &Table, process: Injector, opened: &Opened) -> Result<()> {
    give(process, &Vec::from_iter(table.values().map(|slot| &opened[&slot.opening])))?;
    renumber(table, process).to("restore the number of a descriptor")?;
    // Closing any descriptor of a file would release its POSIX locks, so these come last.
    for (number, slot) in table {
        slot.locks.iter().try_for_each(|lock| lock.acquire(process, *number)).to("restore the lock of a file")?;
    }
    Ok(())
}

/// No descriptor moves down, so none is overwritten before it has moved if the last one goes first.
fn renumber(table: &Table, process: Injector) -> Result<(), Errno> {
    for (given, (&number, slot)) in (0..table.len() as i32).zip(table).rev() {
        if given != number {
            process.call(SYS_dup3, registers![given, number, if slot.closes_on_exec { O_CLOEXEC } else { 0 }])?;
        } else if !slot.closes_on_exec {
            process.call(SYS_fcntl, registers![number, F_SETFD, 0])?;
        }
        if !table.contains_key(&given) {
            process.call(SYS_close, registers![given])?;
        }
    }
    Ok(())
}
