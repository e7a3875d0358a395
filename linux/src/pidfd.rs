//! A descriptor for a process that need not be a child of this one.

use nix::{errno::Errno, libc};
use std::{
    os::{
        fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd},
        unix::process::ExitStatusExt,
    },
    process::ExitStatus,
};

/// `_IOWR(0xFF, 11, Info)`
const PIDFD_GET_INFO: u32 = 0xC040_FF0B;
const PIDFD_INFO_EXIT: u64 = 1 << 3;

/// The first version of `struct pidfd_info`.
#[derive(Default)]
#[repr(C)]
struct Info {
    mask: u64,
    cgroup: u64,
    ids: [u32; 11],
    wait_status: i32,
}

/// It becomes readable when the process ends.
pub struct PidFd(OwnedFd);

impl PidFd {
    /// Fails for the ID of a thread other than the first.
    pub fn open(pid: u32) -> nix::Result<PidFd> {
        // SAFETY: the call takes numbers.
        let descriptor = Errno::result(unsafe { libc::syscall(libc::SYS_pidfd_open, pid, 0) })?;
        // SAFETY: the descriptor is new, and has no other owner.
        Ok(PidFd(unsafe { OwnedFd::from_raw_fd(descriptor as RawFd) }))
    }

    /// Returns the status of a process that its parent has reaped. Linux keeps that since version 6.15.
    pub fn reaped_status(&self) -> Option<ExitStatus> {
        let mut info = Info { mask: PIDFD_INFO_EXIT, ..Info::default() };
        // SAFETY: the kernel writes at most the size that the request names, which is that of `Info`.
        let result = unsafe { libc::ioctl(self.0.as_raw_fd(), PIDFD_GET_INFO as libc::Ioctl, &raw mut info) };
        (result == 0 && info.mask & PIDFD_INFO_EXIT != 0).then(|| ExitStatus::from_raw(info.wait_status))
    }
}

impl AsFd for PidFd {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
