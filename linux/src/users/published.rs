//! Shows the effective IDs of a process to the tracers of other processes, which need them for SO_PEERCRED.
//!
//! The soft limit RLIMIT_LOCKS has them: Linux ignores it, and children inherit it. Its bits are inverted, so that the usual
//! value, which is no limit, stands for root.

use super::Owner;
use nix::libc::{self, RLIM64_INFINITY, RLIMIT_LOCKS, rlimit64};
use std::ptr;

/// The ID 0 stands for this process. Has no effect under a hard limit.
pub fn set(thread: u32, owner: Owner) {
    let bits = u64::from(owner.user) << 32 | u64::from(owner.group);
    let limit = rlimit64 { rlim_cur: !bits, rlim_max: RLIM64_INFINITY };
    // SAFETY: the kernel only reads the structure.
    unsafe { libc::prlimit64(thread.cast_signed(), RLIMIT_LOCKS, &limit, ptr::null_mut()) };
}

/// Returns `None` if the process has ended, or has a hard limit.
pub fn get(process: u32) -> Option<Owner> {
    let mut limit = rlimit64 { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the kernel fills the structure, or leaves it as it is.
    unsafe { libc::prlimit64(process.cast_signed(), RLIMIT_LOCKS, ptr::null(), &mut limit) };
    let bits = !limit.rlim_cur;
    (limit.rlim_max == RLIM64_INFINITY).then_some(Owner { user: (bits >> 32) as u32, group: bits as u32 })
}
