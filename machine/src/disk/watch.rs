//! Reports the file operations of a node, and holds a chosen one until a fault has hit the node.

use super::{DiskAction, FileCall, is_meant, lock, step::ROOT_NAME};
use crate::{machine::monotonic_ns, pattern::masked};
use nix::errno::Errno;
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
    release: mpsc::Sender<Release>,
    number: u64,
}

impl Hold {
    /// Returns the number of this operation among those of its sort on such files since it was awaited, in any context.
    #[doc(hidden)]
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Lets the operation fail without an effect, unless it has happened already.
    #[doc(hidden)]
    pub fn fail(self, error: Errno) {
        let _killed = self.release.send(Release::Fail(error));
    }

    /// Lets a write take only its first blocks. One that stays within a block gets ENOSPC.
    #[doc(hidden)]
    pub fn cut(self) {
        let _killed = self.release.send(Release::Cut);
    }
}

/// The way in which a held operation goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Release {
    Go,
    Killed,
    Fail(Errno),
    Cut,
}

#[derive(Default)]
pub(super) struct Watch(Mutex<State>);

#[derive(Default)]
struct State {
    traps: Vec<Trap>,
    /// The context of the present operation. Without a follower, it is unknown, and fits each trap.
    context: Option<u32>,
    /// The operations since the last request for them; `None` before the first request.
    seen: Option<BTreeMap<(DiskAction, String), u64>>,
}

struct Trap {
    call: FileCall,
    is_done: bool,
    file: String,
    context: Option<u32>,
    /// How many more times the event has to happen.
    times: u64,
    /// How often it has happened in any context.
    passed: u64,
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
    pub fn hold_at(&self, call: FileCall, is_done: bool, file: String, times: u64) -> oneshot::Receiver<Hold> {
        self.hold_in(None, (call, is_done, file), times)
    }

    /// As [`Watch::hold_at`], but only the operations with this context count.
    pub fn hold_in(
        &self,
        context: Option<u32>,
        event: (FileCall, bool, String),
        times: u64,
    ) -> oneshot::Receiver<Hold> {
        let ((call, is_done, file), (waiter, held)) = (event, oneshot::channel());
        lock(&self.0).traps.push(Trap { call, is_done, file, context, times: times.max(1), passed: 0, waiter });
        held
    }

    /// Notes the context of the operation that is counted next.
    pub fn note_context(&self, context: u32) {
        lock(&self.0).context = Some(context);
    }

    pub fn awaits_write(&self) -> bool {
        lock(&self.0).traps.iter().any(|trap| trap.call == FileCall::Write)
    }

    /// Returns the operations since the last call, with the numbers in their names masked. Each has the time of the
    /// monotonic clock at which it first came.
    pub fn take_seen(&self) -> BTreeMap<(DiskAction, String), u64> {
        mem::take(lock(&self.0).seen.get_or_insert_default())
    }

    /// Counts an operation of a thread. Returns `None` if it reaches no trap.
    pub fn count(&self, thread: u32, call: FileCall, path: impl FnOnce() -> Option<PathBuf>) -> Option<Reached> {
        let mut state = lock(&self.0);
        state.traps.retain(|trap| !trap.waiter.is_closed());
        let action = call.action().filter(|_| state.seen.is_some());
        let is_watched = action.is_some() || state.traps.iter().any(|trap| trap.call == call);
        if !is_watched || is_own(thread) {
            return None;
        }
        let path = path()?;
        if let Some((action, seen)) = action.zip(state.seen.as_mut().filter(|seen| seen.len() < SEEN_MAX)) {
            seen.entry((action, pattern_of(&path))).or_insert_with(monotonic_ns);
        }
        let context = state.context;
        let is_reached = |trap: &mut Trap| {
            if trap.call == call && is_meant(&trap.file, &path) {
                trap.passed += 1;
                trap.times -= u64::from(trap.context.zip(context).is_none_or(|(wanted, present)| wanted == present));
            }
            trap.times == 0
        };
        let traps: Vec<Trap> = state.traps.extract_if(.., is_reached).collect();
        (!traps.is_empty()).then_some(Reached { traps, thread })
    }
}

impl Reached {
    /// Hands a hold to each trap of this moment, and waits until all are dropped, or one lets the operation fail.
    pub fn hold(&mut self, is_done: bool, is_killed: fn(u32) -> bool) -> Release {
        let (release, released) = mpsc::channel();
        for trap in self.traps.extract_if(.., |trap| trap.is_done == is_done) {
            let _gone = trap.waiter.send(Hold { release: release.clone(), number: trap.passed });
        }
        drop(release);
        // A killed process ends only when its call has an answer.
        for _ in 0..STEPS_MAX {
            if is_killed(self.thread) {
                break;
            }
            match released.recv_timeout(STEP) {
                Ok(failure) => return failure,
                Err(mpsc::RecvTimeoutError::Disconnected) => break,
                Err(mpsc::RecvTimeoutError::Timeout) => {}
            }
        }
        if is_killed(self.thread) { Release::Killed } else { Release::Go }
    }
}

/// Returns a pattern for a path from the data directory, which stays the same if numbers or random names in it change.
pub fn pattern_of(path: &Path) -> String {
    if path.as_os_str().is_empty() {
        return ROOT_NAME.to_owned();
    }
    let pattern = masked(&path.to_string_lossy(), "*");
    let pieces = pattern.split_inclusive(|letter: char| !letter.is_alphanumeric()).map(|piece| {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        if is_temporary(word) { piece.replacen(word, "*", 1) } else { piece.to_owned() }
    });
    pieces.collect()
}

/// Returns whether a word looks as if mkstemp(3) has drawn it.
fn is_temporary(word: &str) -> bool {
    let is_mixed = word.chars().skip(1).any(char::is_uppercase) && word.chars().any(char::is_lowercase);
    word.len() == "XXXXXX".len() && is_mixed
}

/// Returns whether a thread belongs to the harness, which changes files when it damages or erases them.
pub(super) fn is_own(thread: u32) -> bool {
    Path::new(&format!("/proc/self/task/{thread}")).exists()
}

/// Returns whether SIGKILL is pending for a thread, or `None` if there is no such thread.
pub(super) fn is_killed(thread: u32) -> Option<bool> {
    let status = fs::read_to_string(format!("/proc/{thread}/status")).ok()?;
    let masks = status.lines().filter_map(|line| line.strip_prefix("SigPnd:").or(line.strip_prefix("ShdPnd:")));
    let mut masks = masks.filter_map(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    Some(masks.any(|mask| mask >> (nix::libc::SIGKILL - 1) & 1 == 1))
}
