//! Gives one answer to the flags and commands that Linux has gained since 5.10, the version that programs see. They would
//! otherwise work on one machine and fail on another. `table.rs` refuses the newer calls.

use super::{argument::registers, error};
use crate::{
    cpu::libc::*,
    kernel::{Call, Kernel, Reply, Stop},
    linux::Pointer,
};
use std::{fs, ops::RangeInclusive};

pub const ADVICE_MAX: u32 = MADV_PAGEOUT as u32;
/// PR_GET_IO_FLUSHER and F_SET_FILE_RW_HINT.
const PRCTL_MAX: u32 = 58;
const FCNTL_MAX: u32 = 1038;
/// F_DUPFD_QUERY and F_CREATED_QUERY are newer than their numbers suggest.
const FCNTL_QUERIES: [u32; 2] = [1027, 1028];

pub(super) fn has_newer_command(call: &Call) -> bool {
    let argument = |position| call.argument::<u32>(position);
    match call.number {
        SYS_prctl => argument(0) > PRCTL_MAX && argument(0) != PR_SET_PTRACER as u32,
        SYS_fcntl => argument(1) > FCNTL_MAX || FCNTL_QUERIES.contains(&argument(1)),
        _ => false,
    }
}

impl Kernel {
    /// Makes a call whose effect the program does not need on a kernel that does not know it.
    pub(super) fn perform_if_known(&mut self) -> Reply {
        let reply = self.perform();
        if reply == error(EINVAL) { Ok(0) } else { reply }
    }

    pub(super) fn sys_madvise(&mut self, start: Pointer<u8>, length: u64, advice: i32) -> Reply {
        match advice {
            ..=MADV_PAGEOUT => Err(Stop::Pass),
            MADV_POPULATE_READ | MADV_POPULATE_WRITE => self.perform_if_known(),
            // A simulation locks no memory.
            MADV_DONTNEED_LOCKED => self.execute(SYS_madvise, registers![start, length, MADV_DONTNEED]),
            _ => error(EINVAL),
        }
    }

    pub(super) fn sys_memfd_create(&mut self, name: Pointer<u8>, flags: u32) -> Reply {
        let implied = if flags & MFD_NOEXEC_SEAL != 0 { MFD_ALLOW_SEALING } else { 0 };
        self.execute(SYS_memfd_create, registers![name, flags & !(MFD_NOEXEC_SEAL | MFD_EXEC) | implied])
    }

    /// Serves close_range(2) with CLOSE_RANGE_CLOEXEC.
    pub(super) fn close_on_exec(&mut self, descriptors: RangeInclusive<u32>) -> Reply {
        let reply = self.perform();
        if reply != error(EINVAL) || descriptors.is_empty() {
            return reply;
        }
        let entries = fs::read_dir(format!("/proc/{}/fd", self.current))?;
        let open = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<u32>().ok());
        for descriptor in open.filter(|descriptor| descriptors.contains(descriptor)) {
            self.execute(SYS_fcntl, registers![descriptor, F_SETFD, FD_CLOEXEC])?;
        }
        Ok(0)
    }
}
