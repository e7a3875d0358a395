//! The places where seeded bugs change the server. [`Bug`] describes each of them.
//!
//! If no bug is switched on, the methods that begin with `may_` return false, and all others return their first
//! argument.

use super::{
    replica::{Answer, Effect},
    stable::{Batch, Report},
};
use crate::{
    kv::{self, Command},
    raft::{Bug, Bugs, Incarnation, NodeId, Write},
    storage::{StorageError, Wal},
    transport::Knowledge,
};
use std::{
    sync::mpsc::{Receiver, RecvTimeoutError},
    time::{Duration, Instant},
};
use tokio::sync::mpsc::UnboundedSender;

/// The time for which the bug `ack-before-fsync` leaves a write in memory.
const LAZY: Duration = Duration::from_millis(100);

impl Bugs {
    pub(super) fn has_lost_term(self, has_lost_term: bool) -> bool {
        has_lost_term && !self.has(Bug::ForgetTerm)
    }

    pub(super) fn may_write_lazily(self) -> bool {
        self.has(Bug::AckBeforeFsync)
    }

    pub(super) fn is_same_directory(self, is_same: bool) -> bool {
        is_same || self.has(Bug::AdmitWiped)
    }

    pub(super) fn known(self, known: Option<Knowledge>, theirs: Incarnation) -> Option<Knowledge> {
        if self.has(Bug::AdmitWiped) { Some(Knowledge { incarnation: theirs, is_recorded: true }) } else { known }
    }

    pub(super) fn snapshot(self, state: kv::Snapshot) -> kv::Snapshot {
        if self.has(Bug::SnapshotWithoutReplies) { state.without_replies() } else { state }
    }

    pub(super) fn executed(self, command: Command<&[u8]>) -> Command<&[u8]> {
        match command {
            Command::InSession { work, .. } if self.has(Bug::NoDeduplication) => Command::Work(work),
            command => command,
        }
    }

    pub(super) fn is_own_entry(self, is_own: bool) -> bool {
        is_own || self.has(Bug::WrongWaiter)
    }

    /// With the bug, the clients continue to wait, and get the replies to other entries at the same indexes.
    pub(super) fn count_told(self, waiting: usize) -> usize {
        if self.has(Bug::WrongWaiter) { 0 } else { waiting }
    }

    pub(super) fn outcome<C>(self, outcome: Effect<C>, leader: Option<NodeId>) -> Effect<C> {
        match outcome {
            Effect::Answer(client, Answer::Unknown) if self.has(Bug::UnknownIsFailure) => {
                Effect::Redirect(client, leader)
            }
            outcome => outcome,
        }
    }
}

/// The bug [`Bug::AckBeforeFsync`]: a write is reported as durable when it is in the memory of this process, and is
/// stored on disk later.
pub(super) fn write_lazily(
    wal: &mut Wal,
    writes: &Receiver<Write>,
    reports: &UnboundedSender<Report>,
) -> Result<(), StorageError> {
    let mut flush_due: Option<Instant> = None;
    loop {
        let wait = flush_due.map_or(LAZY, |due| due.saturating_duration_since(Instant::now()));
        match writes.recv_timeout(wait) {
            Ok(write) => {
                let mut batch = Batch::default();
                batch.add(wal, write)?;
                flush_due.get_or_insert_with(|| Instant::now() + LAZY);
                // A snapshot changes where the log begins, so this write is not delayed.
                if batch.cut.is_some() {
                    batch.store(wal)?;
                }
                if !batch.report(reports) {
                    return Ok(());
                }
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
        if flush_due.is_some_and(|due| due <= Instant::now()) {
            wal.sync()?;
            flush_due = None;
        }
    }
}
