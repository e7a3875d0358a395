//! The system calls that concern a disk, but that the kernel does not pass on to its server. A seccomp filter holds the
//! caller until the harness has answered (seccomp_unotify(2)).

#![allow(unsafe_code)]

use nix::{
    errno::Errno,
    libc::{self, seccomp_data, seccomp_notif, seccomp_notif_resp, sock_filter, sock_fprog},
    poll::{PollFd, PollFlags, PollTimeout, poll},
};
use std::{
    io,
    mem::{self, offset_of},
    os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd},
    path::PathBuf,
    thread,
};

const FS_IOC_FIEMAP: u32 = 0xc020_660b;
/// The bit that marks an architecture with 64 bits. Programs for 32 bits have other numbers for their calls.
const ARCHITECTURE_64: u32 = 1 << 31;

/// A call. Its path is the link to the open file that it concerns, which may be on any disk.
pub(super) enum Call {
    Sync,
    Syncfs(PathBuf),
    /// A call with this name that the kernel refuses for a served disk, but not for ext4, and its thread.
    Unsupported(PathBuf, &'static str, u32),
}

/// Lets `answer` see the calls of all processes that this thread starts from now on. It returns the result of a call, or
/// `None` to leave it to the kernel. It is dropped when this thread and these processes have ended.
pub(super) fn intercept(answer: impl Fn(Call) -> Option<Result<(), Errno>> + Send + Sync + 'static) -> io::Result<()> {
    let (sender, receiver) = std::sync::mpsc::channel();
    // A thread that is started later would have the filter itself, and would wait for its own end.
    thread::Builder::new().name("disk calls".to_owned()).spawn(move || {
        let Ok(listener) = receiver.recv() else { return };
        let (listener, answer) = (&listener, &answer);
        thread::scope(|scope| {
            while let Some(notice) = receive(listener) {
                // A slow sync delays no other call.
                scope.spawn(move || respond(listener, notice.id, answer(call(&notice))));
            }
        });
    })?;
    // With this flag of Linux 5.19, a signal does not interrupt a sync that has begun.
    let listener = install(libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV).or_else(|_| install(0))?;
    sender.send(listener).map_err(io::Error::other)
}

fn call(notice: &seccomp_notif) -> Call {
    let file = PathBuf::from(format!("/proc/{}/fd/{}", notice.pid, notice.data.args[0] as i32));
    match libc::c_long::from(notice.data.nr) {
        libc::SYS_sync => Call::Sync,
        libc::SYS_syncfs => Call::Syncfs(file),
        libc::SYS_ioctl => Call::Unsupported(file, "ioctl FS_IOC_FIEMAP", notice.pid),
        _ => Call::Unsupported(file, "fallocate with FALLOC_FL_COLLAPSE_RANGE or FALLOC_FL_INSERT_RANGE", notice.pid),
    }
}

fn filter() -> [sock_filter; 13] {
    let step = |code: u32, k, jt, jf| sock_filter { code: code as u16, k, jt, jf };
    let load = |offset: usize| step(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset as u32, 0, 0);
    // `yes` and `no` are the numbers of steps to skip.
    let is = |value, yes, no| step(libc::BPF_JMP | libc::BPF_JEQ, value, yes, no);
    let has = |bits, yes, no| step(libc::BPF_JMP | libc::BPF_JSET, bits, yes, no);
    let second_argument = offset_of!(seccomp_data, args) + if cfg!(target_endian = "big") { 12 } else { 8 };
    [
        load(offset_of!(seccomp_data, arch)),
        has(ARCHITECTURE_64, 0, 10),
        load(offset_of!(seccomp_data, nr)),
        is(libc::SYS_sync as u32, 7, 0),
        is(libc::SYS_syncfs as u32, 6, 0),
        is(libc::SYS_fallocate as u32, 0, 2),
        load(second_argument),
        has((libc::FALLOC_FL_COLLAPSE_RANGE | libc::FALLOC_FL_INSERT_RANGE) as u32, 3, 4),
        is(libc::SYS_ioctl as u32, 0, 3),
        load(second_argument),
        is(FS_IOC_FIEMAP, 0, 1),
        step(libc::BPF_RET, libc::SECCOMP_RET_USER_NOTIF, 0, 0),
        step(libc::BPF_RET, libc::SECCOMP_RET_ALLOW, 0, 0),
    ]
}

fn install(flags: libc::c_ulong) -> Result<OwnedFd, Errno> {
    let mut filter = filter();
    let program = sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    let flags = flags | libc::SECCOMP_FILTER_FLAG_NEW_LISTENER;
    // SAFETY: the program outlives the call, which returns a new descriptor.
    unsafe {
        let listener = libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program);
        Ok(OwnedFd::from_raw_fd(Errno::result(listener)? as i32))
    }
}

/// Waits for the next call. Returns `None` if nobody has the filter any more.
fn receive(listener: &OwnedFd) -> Option<seccomp_notif> {
    loop {
        let mut polled = [PollFd::new(listener.as_fd(), PollFlags::POLLIN)];
        let _interrupted = poll(&mut polled, PollTimeout::NONE);
        let events = polled[0].revents()?;
        if events.contains(PollFlags::POLLHUP) {
            return None;
        }
        if events.contains(PollFlags::POLLIN) {
            // SAFETY: the structure consists of integers, and is the one that this request fills.
            unsafe {
                let mut notice: seccomp_notif = mem::zeroed();
                // This fails if the caller was killed meanwhile.
                if libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut notice) == 0 {
                    return Some(notice);
                }
            }
        }
    }
}

fn respond(listener: &OwnedFd, id: u64, result: Option<Result<(), Errno>>) {
    let flags = if result.is_none() { libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32 } else { 0 };
    let error = result.and_then(Result::err).map_or(0, |error| -(error as i32));
    let mut response = seccomp_notif_resp { id, val: 0, error, flags };
    // SAFETY: the structure is the one that this request reads.
    unsafe { libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut response) };
}
