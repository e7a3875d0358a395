//! The thread that receives snapshots from the leader.

use super::{
    Report,
    content::{self, Preamble},
};
use crate::{
    kv,
    raft::{ReceivedChunk, Snapshot},
    storage::{Chunk, SnapshotMeta, SnapshotReceiver, SnapshotStore, StorageError},
};
use std::{
    io,
    sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    time::Duration,
};
use tokio::sync::mpsc::UnboundedSender;

/// The time without chunks after which an incomplete snapshot is discarded.
const IDLE: Duration = Duration::from_secs(60);

/// Starts the thread. It ends when the sender is dropped.
pub fn start(store: SnapshotStore, reports: UnboundedSender<Report>) -> io::Result<Sender<ReceivedChunk>> {
    let (sender, chunks) = channel();
    let mut intake = Intake { store, incoming: None, complaint: String::new() };
    std::thread::Builder::new().name("receive-snaps".to_owned()).spawn(move || intake.run(&chunks, &reports))?;
    Ok(sender)
}

struct Intake {
    store: SnapshotStore,
    /// The snapshot that is being received.
    incoming: Option<SnapshotReceiver>,
    /// The error that was logged last.
    complaint: String,
}

/// The result of storing a chunk.
enum Step {
    /// The next chunk must begin at this position.
    Next(u64),
    /// The snapshot is complete and durable, and has this content.
    Whole(Preamble, Box<kv::Store>),
}

/// The reason why an incoming snapshot is discarded.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Content(#[from] content::ContentError),
    #[error("it is not what was announced")]
    Spoiled,
}

impl Intake {
    fn run(&mut self, chunks: &Receiver<ReceivedChunk>, reports: &UnboundedSender<Report>) {
        loop {
            match chunks.recv_timeout(IDLE) {
                Ok(chunk) => {
                    if let Some(report) = self.take(chunk)
                        && reports.send(report).is_err()
                    {
                        return;
                    }
                }
                Err(RecvTimeoutError::Timeout) => self.incoming = None,
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    /// Stores a chunk, and returns the report about it. Returns `None` if the chunk could not be stored, as if the
    /// network had lost it. The leader then sends it again after a while, so that a full disk is not tried without a
    /// pause. The incomplete snapshot is discarded, and can be received again from its beginning.
    fn take(&mut self, chunk: ReceivedChunk) -> Option<Report> {
        let ReceivedChunk { from, term, last, size, checksum, offset, data } = chunk;
        match self.put(SnapshotMeta { last, bytes: size, checksum }, offset, &data) {
            Ok(Step::Next(next)) => Some(Report::Stored { from, term, last, offset, next }),
            Ok(Step::Whole(preamble, state)) => {
                self.complaint.clear();
                let snapshot = Snapshot { last, configuration: preamble.configuration };
                Some(Report::Whole { from, term, snapshot, hash: preamble.hash, state, bytes: size })
            }
            Err(error) => {
                self.incoming = None;
                let complaint = format!("the snapshot up to {last} from {from} is of no use: {error}");
                // The same error will probably occur at each attempt, so it is logged only once.
                if complaint != self.complaint {
                    tracing::error!("{complaint}");
                    self.complaint = complaint;
                }
                None
            }
        }
    }

    /// Adds a chunk to its snapshot. If the chunk begins another snapshot, that one replaces the incomplete one,
    /// because the leader that sends it is the latest.
    fn put(&mut self, meta: SnapshotMeta, offset: u64, data: &[u8]) -> Result<Step, Failure> {
        if self.incoming.as_ref().is_none_or(|incoming| incoming.meta() != meta) {
            if offset > 0 {
                return Ok(Step::Next(0));
            }
            self.incoming = Some(self.store.receive(meta)?);
            tracing::info!(last = %meta.last, bytes = meta.bytes, "a snapshot is coming in");
        }
        let Some(incoming) = &mut self.incoming else { unreachable!("one was begun") };
        match incoming.take(meta, offset, data)? {
            Chunk::Taken { next } | Chunk::OutOfOrder { next } => Ok(Step::Next(next)),
            Chunk::Last(_) => {
                self.incoming = None;
                let (preamble, state) = content::read(self.store.read(meta.last)?)?;
                Ok(Step::Whole(preamble, Box::new(state)))
            }
            Chunk::Spoiled | Chunk::Foreign { .. } => Err(Failure::Spoiled),
        }
    }
}
