//! The limits of real processes.

use super::Tid;
use nix::{errno::Errno, libc::*};
use std::ptr;

/// Returns a hard limit of this process.
pub fn hard(resource: u32) -> u64 {
    let mut limit = rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the kernel writes only the structure.
    unsafe { syscall(SYS_getrlimit, resource, &raw mut limit) };
    limit.rlim_max
}

pub fn set(pid: Tid, resource: u32, limit: rlimit) -> Result<(), Errno> {
    // SAFETY: the kernel only reads the structure.
    Errno::result(unsafe { syscall(SYS_prlimit64, pid, resource, &raw const limit, ptr::null_mut::<rlimit>()) })
        .map(drop)
}
