//! The state of a system call that has not ended.

use super::{Descriptor, FileId};
use crate::{calls::argument::Argument, clock::Deadline, linux::Tid};
use nix::errno::Errno;

/// A system call, with all that its handler needs to go on after the thread was parked.
#[derive(Default)]
pub struct Call {
    pub number: i64,
    pub arguments: [u64; 6],
    /// The true time at which it was made.
    pub begun: i64,
    /// Whether the call has parked before.
    pub is_resumed: bool,
    pub deadline: Option<Deadline>,
    /// The true time at which a delay ends.
    pub delayed_until: Option<i64>,
    /// Whether the call ends at its deadline, even if the thread keeps waiting in vain.
    pub is_punctual: bool,
    /// The time for which the call has asked to wait at most, in ns.
    pub timeout: i64,
    pub progress: Progress,
    /// The file of the call. It stays open even if another thread closes its descriptor.
    pub file: Option<FileId>,
    pub question: Question,
    /// The number of its stack, once a report has needed it.
    pub stack: Option<u64>,
    /// The bytes of its next write that the watcher of the disk takes, if not all.
    pub write_limit: Option<usize>,
    /// Whether the turn ends after the call.
    pub ends_turn: bool,
    /// Whether the thread makes its next call before any other one does, so that their lines do not mix.
    pub keeps_turn: bool,
    /// Whether the simulator knows its result only because it emulates IDs. The run must be the same as with real ones.
    pub counts_as_passed: bool,
}

/// The part of its work that a call has done. Each handler uses only one variant besides `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Progress {
    #[default]
    None,
    /// A read or a write has transferred so many bytes.
    Transferred(usize),
    /// io_submit(2) has submitted so many requests.
    Submitted(usize),
    /// open(2) has opened a named pipe, and waits for a writer.
    OpenedPipe(Descriptor),
    /// F_SETLKW waits for the process `holder`. So many tries in a row have met a deadlock.
    AwaitsLock { holder: Tid, deadlocks: u32 },
    /// sync(2) has synced the disks up to the one with this watch.
    SyncedUpTo(FileId),
}

/// The last question of a call to the watcher of a disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Question {
    #[default]
    NotAsked,
    /// The thread waits for the answer. If the call has a result, the answer ends it.
    Open { result: Option<i64> },
    /// The handler runs again, and finds this answer.
    Answered(Result<(), Errno>),
    /// The call ends with this result, and the handler does not run again.
    Decided(Result<i64, Errno>),
}

impl Call {
    /// Returns an argument, for code that serves several calls. A handler has its arguments as parameters.
    pub fn argument<T: Argument>(&self, position: usize) -> T {
        T::from_register(self.arguments[position])
    }

    /// Returns the number of bytes that a read or a write has transferred.
    pub fn transferred(&self) -> usize {
        match self.progress {
            Progress::None => 0,
            Progress::Transferred(count) => count,
            other => unreachable!("a transfer has the progress {other:?}"),
        }
    }
}
