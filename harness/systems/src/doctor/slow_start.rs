//! Finds the drivers that spend most of their time before their first connection. That time is the start of an interpreter and
//! its libraries, and a driver that loops pays it only once.

use crate::{
    checker::Results,
    history::{Operation, Outcome},
    machine::monotonic_ns,
    nemesis::{PlannedFault, Schedule},
    store::{RunDir, read_history, read_json},
    system::System,
    test::{CommandKind, NetworkKind, RunSpec, Test},
};
use std::{
    fs,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

const LENGTH_MS: u64 = 2000;
const POLL: Duration = Duration::from_millis(1);
/// A shorter start costs a trial little.
const START_MIN_NS: u64 = 20_000_000;

/// Returns lines for the user. `run` carries out a test.
pub async fn slow_starts(
    test: &RunSpec,
    system: &dyn System,
    folder: &RunDir,
    run: impl AsyncFnOnce(RunSpec, Vec<PlannedFault>) -> Option<(Results, RunDir)>,
) -> Vec<String> {
    let drivers = test.commands.iter().flat_map(|all| all.of(&[CommandKind::Parallel, CommandKind::Serial]));
    let drivers = Vec::from_iter(drivers);
    if drivers.is_empty() || test.network != NetworkKind::Sandbox || !system.profile(test).has_server {
        return Vec::new();
    }
    // With one command at a time, each connection belongs to the command that runs.
    let out = folder.path().join("starts");
    let alone = test.with(|base| Test { concurrency: 1, time_limit_ms: LENGTH_MS, out, ..base });
    let watch = ConnectionWatch::begin();
    let ended = run(alone, Vec::new()).await;
    let connections = watch.end();
    let Some((_, run)) = ended else { return Vec::new() };
    let Some(epoch) = read_json::<Schedule>(&run.schedule()).ok().and_then(|it| it.epoch) else { return Vec::new() };
    let connections = Vec::from_iter(connections.into_iter().filter_map(|time| time.checked_sub(epoch)));
    let history = read_history(&run.history(), u64::MAX).operations;
    let mut lines = Vec::new();
    for name in drivers {
        let calls = history.iter().filter(|call| call.f == name && call.outcome == Outcome::Ok);
        if let Some([start_ms, whole_ms]) = slow_start(calls, &connections).map(|ns| ns.map(|ns| ns / 1_000_000)) {
            lines.push(format!(
                "note     {name} needs {start_ms} of its {whole_ms} ms to get to its first connection; if it makes \
                 several requests in a loop, a search does more work in the same time"
            ));
        }
    }
    lines
}

/// Returns the time until the first connection and the whole time of the median call, if the former is most of the latter.
fn slow_start<'a>(calls: impl Iterator<Item = &'a Operation>, connections: &[u64]) -> Option<[u64; 2]> {
    let mut times = Vec::from_iter(calls.filter_map(|call| {
        let first = connections.iter().find(|time| (call.call_time..=call.last_time()).contains(time))?;
        Some([first - call.call_time, call.last_time() - call.call_time])
    }));
    times.sort_unstable();
    times.get(times.len() / 2).copied().filter(|[start, whole]| *start >= START_MIN_NS && 2 * start > *whole)
}

/// Notes the times at which a command has a socket, on the monotonic clock.
struct ConnectionWatch {
    is_over: Arc<AtomicBool>,
    thread: Option<thread::JoinHandle<Vec<u64>>>,
}

impl ConnectionWatch {
    fn begin() -> ConnectionWatch {
        let is_over = Arc::new(AtomicBool::new(false));
        let shared = Arc::clone(&is_over);
        let thread = thread::spawn(move || {
            let mut times = Vec::new();
            while !shared.load(Relaxed) {
                thread::sleep(POLL);
                times.extend(has_command_with_socket().then(monotonic_ns));
            }
            times
        });
        ConnectionWatch { is_over, thread: Some(thread) }
    }

    fn end(mut self) -> Vec<u64> {
        self.is_over.store(true, Relaxed);
        self.thread.take().and_then(|thread| thread.join().ok()).unwrap_or_default()
    }
}

impl Drop for ConnectionWatch {
    fn drop(&mut self) {
        self.is_over.store(true, Relaxed);
    }
}

/// Health checks make connections, too, so only the processes with a variable of the commands count.
fn has_command_with_socket() -> bool {
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten().map(|entry| entry.path());
    let is_command = |process: &PathBuf| {
        let environment = fs::read(process.join("environ")).unwrap_or_default();
        environment.split(|byte| *byte == 0).any(|variable| variable.starts_with(b"WHITEWATER_JUNIT="))
    };
    let files = processes.filter(is_command).filter_map(|process| fs::read_dir(process.join("fd")).ok()).flatten();
    let mut targets = files.flatten().filter_map(|file| fs::read_link(file.path()).ok());
    targets.any(|target| target.to_string_lossy().starts_with("socket:"))
}
