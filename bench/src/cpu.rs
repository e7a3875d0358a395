//! The processor time that a process has used. The benchmarks compute from it what an operation costs the nodes and the
//! clients.

use nix::{time::ClockId, unistd::Pid};
use std::{io, time::Duration};

/// Returns the processor time, in user space and in the kernel, of all threads of a process, including threads that
/// have ended.
///
/// # Errors
/// If the process does not exist.
pub fn cpu_time(pid: u32) -> io::Result<Duration> {
    Ok(ClockId::pid_cpu_clock_id(Pid::from_raw(pid.cast_signed()))?.now()?.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_has_used_some() {
        let start = std::time::Instant::now();
        let before = cpu_time(std::process::id()).expect("this process exists");
        while cpu_time(std::process::id()).expect("this process exists") == before {
            assert!(start.elapsed() < Duration::from_secs(60), "a loop takes time");
        }
    }
}
