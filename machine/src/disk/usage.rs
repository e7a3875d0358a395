//! What a node has done with its disk, and which errors it got.

use nix::unistd::{Pid, getpgid};
use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

/// Returns the process group of a thread. Each command, and each program of a node, has its own.
pub(super) fn program_of(thread: u32) -> Option<u32> {
    let group = getpgid(Some(Pid::from_raw(thread.cast_signed())));
    group.ok().map(|group| group.as_raw().cast_unsigned())
}

/// The use that a node has made of its disk.
#[derive(Default)]
pub(super) struct Usage {
    /// Whether the node has answered since its last start.
    is_ready: bool,
    /// Whether the node keeps data here. What it writes while it starts and never syncs, such as its process ID, is none.
    pub has_data: bool,
    /// Whether the disk has stored all changes of names early, because deleted files took too much space.
    pub has_stored_early: bool,
    /// The last error since the node's last start.
    pub error: Option<DiskError>,
    /// The files that have had an error since the last start.
    failed: BTreeSet<u64>,
    /// The first time after the last error at which one of these was changed.
    resumed: Option<Instant>,
    /// The first refusal of each call in each program.
    pub refusals: Vec<Refusal>,
}

/// A call that only this disk refuses.
#[derive(Clone, Copy, Debug)]
pub struct Refusal {
    pub call: &'static str,
    pub time: Instant,
    /// The process group of the caller, which is the ID of the program that Whitewater has started.
    pub program: Option<u32>,
}

/// An error that a fault of its disk has given to a node.
#[derive(Clone, Copy, Debug)]
pub struct DiskError {
    pub time: Instant,
    /// For how long the node has since gone on writing to the files that had errors.
    pub worked: Duration,
}

/// Describes the refusal of a call.
pub fn refusal(call: &str) -> String {
    format!("the disk that Whitewater serves refused {call}, which real file systems support")
}

impl Usage {
    pub fn note_start(&mut self) {
        (self.is_ready, self.error) = (false, None);
        self.failed.clear();
    }

    pub fn note_ready(&mut self) {
        self.is_ready = true;
    }

    pub fn note_error(&mut self, file: u64) {
        (self.error, self.resumed) = (Some(DiskError { time: Instant::now(), worked: Duration::ZERO }), None);
        self.failed.insert(file);
    }

    pub fn note_change(&mut self, file: u64) {
        self.has_data |= self.is_ready;
        if let Some(error) = self.error.as_mut().filter(|_| self.failed.contains(&file)) {
            error.worked = self.resumed.get_or_insert_with(Instant::now).elapsed();
        }
    }

    pub fn note_refusal(&mut self, call: &'static str, thread: u32) {
        let program = program_of(thread);
        if !self.refusals.iter().any(|known| known.call == call && known.program == program) {
            self.refusals.push(Refusal { call, time: Instant::now(), program });
        }
    }
}
