//! The output of the consensus core: the actions that its caller must carry out.

use super::{
    configuration::Configuration,
    entries::Entries,
    message::Message,
    read::ReadState,
    state::Role,
    types::{Entry, EntryId, HardState, LogIndex, NodeId, Term},
};
use bytes::Bytes;

/// The actions that the caller must carry out, in the order of the fields.
#[derive(Debug, Default)]
pub struct Ready {
    /// Events for the trace. They must be written before the other actions of this `Ready`, so that the trace contains
    /// everything that other nodes may learn about this node.
    pub events: Vec<Event>,
    /// A write for storage. The caller does not wait for its completion. Storage carries out writes in the order of
    /// their numbers. When a write is durable, the caller reports it to [`super::Raft::persisted`], which releases the
    /// messages that depend on it.
    pub write: Option<Write>,
    /// Messages to send now, without waiting for `write`. A leader may send entries that it is still writing, because
    /// it counts its own copy only once that is durable (Ongaro's dissertation, 10.2.1).
    pub messages: Vec<Message>,
    /// Parts of a snapshot to read, and to send to followers as [`super::Body::Chunk`]. If a part cannot be read, the
    /// caller reports it to [`super::Raft::chunk_failed`].
    pub chunks_to_send: Vec<ChunkRequest>,
    /// Received parts of a snapshot, which the caller assembles. For each part, it calls [`super::Raft::chunk_stored`],
    /// or [`super::Raft::install`] once the complete snapshot is durable. It may also drop a part: the leader sends it
    /// again.
    pub received_chunks: Vec<ReceivedChunk>,
    /// Committed entries to apply, in this order.
    pub committed: Vec<Entry>,
    /// Reads that may be answered once `committed` has been applied.
    pub reads: Vec<ReadState>,
    /// The contexts of reads that cannot be answered, because this node is no longer the leader, or its leader did not
    /// confirm them. These reads were not executed.
    pub reads_refused: Vec<u64>,
    /// Entries that a snapshot has replaced. Freeing millions of them takes long, so the caller chooses the thread.
    pub removed: Vec<Entries>,
}

impl Ready {
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
            && self.write.is_none()
            && self.messages.is_empty()
            && self.chunks_to_send.is_empty()
            && self.received_chunks.is_empty()
            && self.committed.is_empty()
            && self.reads.is_empty()
            && self.reads_refused.is_empty()
            && self.removed.is_empty()
    }
}

/// An atomic write to storage. Its parts take effect in the order of the fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// The sequence number, starting at 1.
    pub number: u64,
    /// The new term and vote, if they have changed.
    pub hard_state: Option<HardState>,
    /// The position from which on all log entries are removed.
    pub truncate_from: Option<LogIndex>,
    /// The last entry in a durable snapshot. The log is to begin right after it. If the log contains that entry, the
    /// snapshot replaces the log up to it, otherwise the whole log. Once this write is durable, older snapshots are no
    /// longer needed.
    pub snapshot: Option<EntryId>,
    /// The entries to append after these changes.
    pub entries: Vec<Entry>,
}

/// A request to send a part of a snapshot to a follower.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChunkRequest {
    /// The follower that needs the part.
    pub to: NodeId,
    /// The term for the message that contains the part.
    pub term: Term,
    /// The last entry that the snapshot includes.
    pub last: EntryId,
    /// The position of the part in the snapshot, in bytes.
    pub offset: u64,
}

/// A received part of a snapshot. The fields without a description are those of [`super::Body::Chunk`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceivedChunk {
    /// The node that sent the part.
    pub from: NodeId,
    /// The term of the message that contained the part.
    pub term: Term,
    pub last: EntryId,
    pub size: u64,
    pub checksum: u32,
    pub offset: u64,
    pub data: Bytes,
}

/// An event in the core, for the trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The role or the term changed.
    Role {
        /// The current role.
        role: Role,
        /// The current term.
        term: Term,
    },
    /// The node has granted a vote. The core reports this only once the vote is durable, directly before it is sent to
    /// the candidate.
    Vote {
        /// The term of the vote.
        term: Term,
        /// The candidate that received the vote.
        candidate: NodeId,
    },
    /// Entries were added to the log in memory.
    Append {
        /// The added entries.
        entries: Vec<Entry>,
    },
    /// Entries were removed from the log in memory.
    Truncate {
        /// The first removed position.
        from: LogIndex,
    },
    /// A configuration came into force: another one, or the first one after the start.
    Configuration {
        /// The position of the configuration in the log. For a configuration from a snapshot, it is the snapshot's last
        /// position; for the initial configuration, it is 0.
        index: LogIndex,
        configuration: Configuration,
    },
    /// The node's own snapshot replaces the beginning of the log.
    Compact {
        /// The last entry that the snapshot includes.
        last: EntryId,
    },
    /// A snapshot from the leader replaces the log, which now ends with the snapshot's last entry. All entries up to
    /// there are committed and applied.
    Install {
        /// The last entry that the snapshot includes.
        last: EntryId,
    },
    /// The log up to `index` is durable and matches that of the leader of `term`, which is about to be informed.
    Ack {
        /// The term of the leader.
        term: Term,
        index: LogIndex,
    },
    /// The commit index rose.
    Commit {
        /// The current term.
        term: Term,
        /// The new commit index.
        index: LogIndex,
    },
}
