//! Forks this process, and signals others.

use nix::{
    libc,
    sys::signal::{SigHandler, Signal, signal},
    time::ClockId,
    unistd::{self, ForkResult},
};
use std::{fs, io, thread, time::Duration};

/// Fails unless this process has a single thread. Then no other thread can start one, or hold a lock during a fork.
pub fn ensure_single_thread() -> io::Result<()> {
    // A thread that was just joined is still listed for a moment.
    for _ in 0..1000 {
        if fs::read_dir("/proc/self/task")?.count() == 1 {
            return Ok(());
        }
        thread::sleep(Duration::from_millis(1));
    }
    Err(io::Error::other("the process must have a single thread"))
}

/// Forks this process. Fails if it has several threads.
pub fn fork() -> io::Result<ForkResult> {
    ensure_single_thread()?;
    // SAFETY: with a single thread, no other one can hold a lock.
    Ok(unsafe { unistd::fork() }?)
}

/// Ends a forked process without writing the buffers that it has copied from its parent.
pub fn exit_at_once() -> ! {
    // SAFETY: this ends the process without calling any other code.
    unsafe { libc::_exit(0) }
}

/// Sends a signal to one thread, if it still exists.
pub fn signal_thread(process: u32, thread: u32, signal: Signal) {
    // SAFETY: the call takes numbers.
    unsafe { libc::syscall(libc::SYS_tgkill, process, thread, signal as i32) };
}

/// Removes the handler of a signal, with its flags.
pub fn restore_default_action(number: Signal) -> nix::Result<()> {
    // SAFETY: this installs no handler.
    unsafe { signal(number, SigHandler::SigDfl) }.map(drop)
}

/// Lets the parent and its descendants trace this process, which Yama would forbid.
pub fn allow_tracing_by_siblings() {
    // SAFETY: these calls take numbers.
    unsafe { libc::prctl(libc::PR_SET_PTRACER, libc::getppid() as libc::c_ulong) };
}

/// Returns the time of a clock in ns, from the kernel itself and not from the vDSO.
pub fn kernel_time_ns(clock: ClockId) -> i64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the kernel writes the time into this variable.
    unsafe { libc::syscall(libc::SYS_clock_gettime, clock.as_raw(), &raw mut time) };
    time.tv_sec * 1_000_000_000 + time.tv_nsec
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_with_a_second_thread_is_not_forked() {
        let forked = thread::spawn(fork).join().expect("no panic");
        assert!(forked.is_err_and(|error| error.to_string().contains("single thread")));
    }
}
