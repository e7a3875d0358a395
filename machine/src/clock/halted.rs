//! Changes of code that the threads of another process may be executing.

use crate::threads::{is_halted, is_stopped, next_instructions};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use std::{
    io,
    ops::Range,
    thread,
    time::{Duration, Instant},
};

/// How long to try. A thread leaves the replaced code within nanoseconds, but an overloaded machine may not let it run.
const TIMEOUT: Duration = Duration::from_secs(1);
/// How often to look whether the process has stopped, and how long it runs before the next attempt.
const STEP: Duration = Duration::from_micros(20);

/// Stops a process at a moment when none of its threads is at one of the `replaced` addresses, lets `change` write to its
/// memory, and continues it. A process that a fault has stopped remains so.
///
/// # Errors
/// Returns an error if the process cannot be stopped at such a moment, or if `change` fails.
pub(super) fn change(pid: u32, replaced: &[Range<u64>], change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    let (start, is_paused) = (Instant::now(), is_stopped(pid));
    loop {
        let halt = Halt::begin(pid, is_paused)?;
        while !is_halted(pid) && start.elapsed() < TIMEOUT {
            thread::sleep(STEP);
        }
        let next = next_instructions(pid)?;
        if !next.iter().any(|address| replaced.iter().any(|range| range.contains(address))) {
            return change();
        }
        drop(halt);
        if is_paused || start.elapsed() >= TIMEOUT {
            return Err(io::Error::other("a thread is reading the time"));
        }
        thread::sleep(STEP);
    }
}

/// A process that is stopped until this is dropped.
struct Halt {
    pid: Pid,
    is_paused: bool,
}

impl Halt {
    fn begin(pid: u32, is_paused: bool) -> io::Result<Halt> {
        let halt = Halt { pid: Pid::from_raw(pid.cast_signed()), is_paused };
        if !is_paused {
            kill(halt.pid, Signal::SIGSTOP)?;
        }
        Ok(halt)
    }
}

impl Drop for Halt {
    fn drop(&mut self) {
        if !self.is_paused {
            let _ = kill(self.pid, Signal::SIGCONT);
        }
    }
}

#[cfg(all(test, any(target_arch = "x86_64", target_arch = "aarch64")))]
mod tests {
    use super::*;
    use crate::clock::wall_ns;
    use nix::{
        sys::{
            prctl,
            wait::{WaitStatus, waitpid},
        },
        unistd::{ForkResult, fork},
    };

    /// Starts a process that does nothing but read the time.
    #[allow(unsafe_code)]
    fn start() -> Pid {
        // SAFETY: the child does only system calls and reads the time, so it calls nothing that is not async-signal-safe.
        match unsafe { fork() }.expect("a process") {
            ForkResult::Parent { child } => child,
            ForkResult::Child => {
                let _ = prctl::set_pdeathsig(Signal::SIGKILL);
                loop {
                    wall_ns();
                }
            }
        }
    }

    #[test]
    fn code_is_changed_only_while_no_thread_executes_it() {
        let process = start();
        let pid = process.as_raw().cast_unsigned();
        // The process spends most of its time there.
        let vdso = whitewater_linux::vdso::own_range().expect("a vDSO");
        for _ in 0..50 {
            let replaced = || {
                assert!(!vdso.contains(&next_instructions(pid)?[0]));
                Ok(())
            };
            change(pid, std::slice::from_ref(&vdso), replaced).expect("it is changed");
            assert!(!is_stopped(pid), "it continues");
        }
        kill(process, Signal::SIGSTOP).expect("it exists");
        while !is_stopped(pid) {
            thread::sleep(STEP);
        }
        change(pid, &[], || Ok(())).expect("it is changed");
        assert!(is_stopped(pid), "a fault has stopped it");
        kill(process, Signal::SIGKILL).expect("it exists");
        assert_eq!(waitpid(process, None), Ok(WaitStatus::Signaled(process, Signal::SIGKILL, false)));
    }
}
