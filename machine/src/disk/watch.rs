//! Reports the file operations of a node, and holds a chosen one until a fault has hit the node.

use super::{DiskAction, is_meant, lock};
use crate::{machine::monotonic_ns, pattern::masked};
use std::{
    collections::BTreeMap,
    fs, mem,
    path::{Path, PathBuf},
    sync::{Mutex, mpsc},
    time::Duration,
};
use tokio::sync::oneshot;

/// How often a held operation checks whether its process was killed, and for how many times at most.
const STEP: Duration = Duration::from_millis(1);
const STEPS_MAX: u32 = 1000;
/// The greatest number of different operations that are noted between two requests for them.
const SEEN_MAX: usize = 1000;
/// The name of the data directory itself.
const ROOT: &str = ".";

/// The moment just before or just after a file operation takes effect.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileEvent {
    pub action: DiskAction,
    pub is_done: bool,
    /// The pattern that describes the file (see [`is_meant`]), after a rename under its new name.
    pub file: String,
}

/// A file operation that does not go on until this is dropped.
pub struct Hold {
    _release: mpsc::Sender<()>,
}

#[derive(Default)]
pub(super) struct Watch(Mutex<State>);

#[derive(Default)]
struct State {
    traps: Vec<Trap>,
    /// The operations since the last request for them; `None` before the first request.
    seen: Option<BTreeMap<(DiskAction, String), u64>>,
}

struct Trap {
    event: FileEvent,
    /// How many more times the event has to happen.
    times: u64,
    waiter: oneshot::Sender<Hold>,
}

/// The traps that an operation has reached.
pub(super) struct Reached {
    traps: Vec<Trap>,
    /// The thread that has made the call.
    thread: u32,
}

impl Watch {
    /// Holds the operation in which an event happens for the last of so many times. The receiver gets an error if that
    /// operation fails.
    pub fn hold_at(&self, event: FileEvent, times: u64) -> oneshot::Receiver<Hold> {
        let (waiter, held) = oneshot::channel();
        lock(&self.0).traps.push(Trap { event, times: times.max(1), waiter });
        held
    }

    /// Returns the operations since the last call, with the numbers in their names masked. Each has the time of the
    /// monotonic clock at which it first came.
    pub fn take_seen(&self) -> BTreeMap<(DiskAction, String), u64> {
        mem::take(lock(&self.0).seen.get_or_insert_default())
    }

    /// Counts an operation of a thread. Returns `None` if it reaches no trap.
    pub fn count(&self, thread: u32, action: DiskAction, path: impl FnOnce() -> Option<PathBuf>) -> Option<Reached> {
        let mut state = lock(&self.0);
        state.traps.retain(|trap| !trap.waiter.is_closed());
        let is_watched = state.seen.is_some() || state.traps.iter().any(|trap| trap.event.action == action);
        // The harness itself changes files, too, when it damages them.
        if !is_watched || Path::new(&format!("/proc/self/task/{thread}")).exists() {
            return None;
        }
        let path = path()?;
        let is_root = path.as_os_str().is_empty();
        if let Some(seen) = state.seen.as_mut().filter(|seen| seen.len() < SEEN_MAX) {
            seen.entry((action, if is_root { ROOT.to_owned() } else { masked(&path.to_string_lossy(), "*") }))
                .or_insert_with(monotonic_ns);
        }
        let is_reached = |Trap { event, times, .. }: &mut Trap| {
            let is_file = if is_root { event.file == ROOT } else { is_meant(&event.file, &path) };
            *times -= u64::from(event.action == action && is_file);
            *times == 0
        };
        let traps: Vec<Trap> = state.traps.extract_if(.., is_reached).collect();
        (!traps.is_empty()).then_some(Reached { traps, thread })
    }
}

impl Reached {
    /// Hands a hold to each trap of this moment, and waits until all are dropped. Returns false if the calling process was killed meanwhile.
    pub fn hold(&mut self, is_done: bool, is_killed: fn(u32) -> bool) -> bool {
        let (release, released) = mpsc::channel();
        for trap in self.traps.extract_if(.., |trap| trap.event.is_done == is_done) {
            let _gone = trap.waiter.send(Hold { _release: release.clone() });
        }
        drop(release);
        // A killed process ends only when its call has an answer.
        for _ in 0..STEPS_MAX {
            if is_killed(self.thread) || released.recv_timeout(STEP) == Err(mpsc::RecvTimeoutError::Disconnected) {
                break;
            }
        }
        !is_killed(self.thread)
    }
}

/// Returns whether SIGKILL is pending for a thread, or `None` if there is no such thread.
pub(super) fn is_killed(thread: u32) -> Option<bool> {
    let status = fs::read_to_string(format!("/proc/{thread}/status")).ok()?;
    let masks = status.lines().filter_map(|line| line.strip_prefix("SigPnd:").or(line.strip_prefix("ShdPnd:")));
    let mut masks = masks.filter_map(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    Some(masks.any(|mask| mask >> (nix::libc::SIGKILL - 1) & 1 == 1))
}
