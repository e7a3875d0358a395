//! Signals for processes that a node has started by itself, even if they have left its process group.
//!
//! Such a process can end at any time, and is not reaped by the harness. Another process could get its ID only after the
//! kernel has given out all others, which takes much longer than to send a signal.

use super::node_process::SIGNAL_TIMEOUT;
use crate::{
    threads::{has_ended, is_halted, is_stopped},
    world::WorldError,
};
use nix::{
    sys::signal::{self, Signal},
    unistd::Pid,
};
use std::{
    thread,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// How often to check whether a signal has had its effect.
const STEP: Duration = Duration::from_millis(1);

/// Sends a signal to all of these processes that still exist.
pub(super) fn signal(pids: &[u32], signal: Signal) {
    for pid in pids {
        let _ = signal::kill(Pid::from_raw(pid.cast_signed()), signal);
    }
}

/// Sends SIGSTOP, SIGCONT or SIGKILL to all processes that `forked` returns, also to those that appear meanwhile. Waits
/// until the signal has had its effect.
pub(super) async fn signal_until_done(
    node: &str,
    forked: impl Fn() -> Vec<u32>,
    signal: Signal,
) -> Result<(), WorldError> {
    let is_done = |pid: &u32| match signal {
        Signal::SIGSTOP => is_halted(*pid),
        Signal::SIGCONT => !is_stopped(*pid),
        _ => has_ended(*pid),
    };
    let (start, mut signalled) = (Instant::now(), Vec::new());
    loop {
        // Only a process that still runs can start another one, so the new ones are looked up afterwards.
        let waiting = signalled.iter().copied().find(|pid| !is_done(pid));
        let new: Vec<u32> = forked().into_iter().filter(|pid| !signalled.contains(pid)).collect();
        match waiting {
            None if new.is_empty() => return Ok(()),
            Some(pid) if start.elapsed() >= SIGNAL_TIMEOUT => {
                let (node, signal, reason) = (node.to_owned(), signal.as_str(), "its state is the same".to_owned());
                return Err(WorldError::Signal { node, signal, pid, reason });
            }
            _ if new.is_empty() => sleep(STEP).await,
            _ => self::signal(&new, signal),
        }
        signalled.extend(new);
    }
}

/// Waits without an async runtime until these processes are gone, after they were killed.
pub(super) fn await_killed(pids: &[u32]) {
    let start = Instant::now();
    while !pids.iter().all(|pid| has_ended(*pid)) && start.elapsed() < SIGNAL_TIMEOUT {
        thread::sleep(STEP);
    }
}
