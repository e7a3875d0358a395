//! A copy of this process that runs one function, and messages between the two.

use nix::{
    errno::Errno,
    libc,
    sys::{
        resource::{Resource, getrlimit},
        signal::{SigSet, Signal, kill},
        wait::{WaitStatus, waitpid},
    },
    unistd::{ForkResult, Pid, fork},
};
use std::{
    io::{self, Read, Write},
    mem,
    os::{fd::RawFd, unix::net::UnixStream},
};

/// The process is killed when this is dropped.
pub struct Forked(Pid);

impl Forked {
    /// Starts a process in which all signals are blocked, and only these descriptors are open. The connections and devices
    /// that the harness closes would otherwise stay open.
    ///
    /// # Safety
    /// This program has several threads, so `work` may only call async-signal-safe functions, and must not allocate or
    /// free memory. It must not use other descriptors than these and its own.
    pub unsafe fn start(kept: &[RawFd], work: impl FnOnce()) -> io::Result<Forked> {
        let last = kept.iter().copied().max().unwrap_or_default();
        let (open_max, _) = getrlimit(Resource::RLIMIT_NOFILE)?;
        // SAFETY: besides `work`, the child makes only system calls, and it ends without calling any other code.
        unsafe {
            if let ForkResult::Parent { child } = fork()? {
                return Ok(Forked(child));
            }
            let _ = SigSet::all().thread_block();
            // Linux has this call since 5.9.
            let is_rest_closed = libc::syscall(libc::SYS_close_range, last + 1, RawFd::MAX, 0) == 0;
            let end = if is_rest_closed { last } else { open_max as RawFd };
            for descriptor in (0..end).filter(|descriptor| !kept.contains(descriptor)) {
                libc::close(descriptor);
            }
            work();
            libc::_exit(0)
        }
    }

    /// Waits until the process ends, and returns the signal that has killed it.
    #[doc(hidden)]
    pub fn wait(self) -> Option<Signal> {
        let signal = loop {
            match waitpid(self.0, None) {
                Err(Errno::EINTR) => {}
                Ok(WaitStatus::Signaled(_, signal, _)) => break Some(signal),
                _ => break None,
            }
        };
        // Its ID is free for another process, which must not be killed.
        mem::forget(self);
        signal
    }

    pub fn pid(&self) -> u32 {
        self.0.as_raw().cast_unsigned()
    }
}

impl Drop for Forked {
    fn drop(&mut self) {
        let _ = kill(self.0, Signal::SIGKILL);
        let _ = waitpid(self.0, None);
    }
}

pub fn send<const N: usize>(mut stream: &UnixStream, numbers: [i64; N]) -> io::Result<()> {
    stream.write_all(numbers.map(i64::to_ne_bytes).as_flattened())
}

pub fn receive<const N: usize>(mut stream: &UnixStream) -> io::Result<[i64; N]> {
    let mut numbers = [[0; 8]; N];
    stream.read_exact(numbers.as_flattened_mut())?;
    Ok(numbers.map(i64::from_ne_bytes))
}
