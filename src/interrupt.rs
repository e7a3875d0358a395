//! Handles Ctrl-C, SIGTERM and SIGHUP as long as the program runs, including the time when a report is rendered. The
//! first signal ends the current work early. The second one ends the program at once, and the nodes with it.

use crate::{Failure, exit::Exit};
use std::{
    fs,
    os::unix::net::UnixStream,
    process::exit,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};
use tokio::{
    runtime::{Builder, Runtime},
    signal::unix::{SignalKind, signal},
    sync::watch,
};

/// The runtime that waits for signals, and a flag that becomes true with the first one.
static LISTENING: OnceLock<(Runtime, watch::Receiver<bool>)> = OnceLock::new();
/// Whether a run has shown a violation. If so, an interrupted program still ends with the exit code of a violation.
static IS_VIOLATED: AtomicBool = AtomicBool::new(false);

/// Starts to listen for signals. Returns a flag that becomes true with the first one.
///
/// # Errors
/// If the operating system refuses another thread or the signal handlers.
pub fn listen() -> Result<watch::Receiver<bool>, Failure> {
    if let Some((_, interrupted)) = LISTENING.get() {
        return Ok(interrupted.clone());
    }
    // tokio would panic if the machine refuses this call.
    UnixStream::pair().map_err(|error| Failure::trouble(format!("the system call `socketpair` failed: {error}")))?;
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().map_err(Failure::machine)?;
    let (flag, interrupted) = watch::channel(false);
    let flag = Arc::new(flag);
    let mut kinds = vec![SignalKind::interrupt(), SignalKind::terminate()];
    // `nohup` makes the program ignore SIGHUP, so that it continues without its terminal.
    if !is_ignored(SignalKind::hangup()) {
        kinds.push(SignalKind::hangup());
    }
    for kind in kinds {
        let _entered = runtime.enter();
        let (mut signals, flag) = (signal(kind).map_err(Failure::machine)?, Arc::clone(&flag));
        runtime.spawn(async move {
            while signals.recv().await.is_some() {
                obey(&flag);
            }
        });
    }
    Ok(LISTENING.get_or_init(|| (runtime, interrupted)).1.clone())
}

fn is_ignored(kind: SignalKind) -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0);
    ignored >> (kind.as_raw_value() - 1) & 1 == 1
}

fn obey(flag: &watch::Sender<bool>) {
    if flag.send_replace(true) {
        reports::finish_writing();
        let now = if IS_VIOLATED.load(Relaxed) { Exit::Violation } else { Exit::Interrupted };
        exit(i32::from(now.code()));
    }
    eprintln!("interrupted: finishing; once more ends at once");
}

/// Returns whether there has been a signal.
pub fn is_interrupted() -> bool {
    LISTENING.get().is_some_and(|(_, interrupted)| *interrupted.borrow())
}

/// Remembers whether a run ended with a violation. If so, a second signal must end the program with the exit code of a
/// violation.
pub fn remember_violation(exit: Exit) {
    IS_VIOLATED.fetch_or(exit == Exit::Violation, Relaxed);
}

/// Returns the outcome of a command that would have ended with `exit`: if there was a signal, [`Exit::Interrupted`],
/// unless `exit` is worse.
pub fn exit_of(exit: Exit) -> Exit {
    if is_interrupted() { exit.max(Exit::Interrupted) } else { exit }
}
