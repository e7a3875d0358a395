//! The output of a replica: what its caller must do.

use super::Batch;
use crate::{
    kv::{self, Query, Reply, Store},
    raft::{ChunkRequest, Configuration, EntryId, Event, LogIndex, Message, NodeId, ReceivedChunk, Write},
};
use std::{any::Any, net::SocketAddr};

/// An action that the caller of a [`Replica`](super::Replica) must carry out. `C` identifies a client.
#[derive(Debug)]
pub enum Effect<C> {
    /// Write these events to the trace. They come before everything that other nodes may learn from them.
    Trace(Vec<Event>),
    /// Write to the trace that all entries up to this one are applied. The answers to clients come after it.
    TraceApplied(LogIndex),
    /// Use the addresses and the incarnations in this configuration, which has come into force.
    Follow(Configuration),
    /// Forget the incarnations of all nodes that are not members of the configuration in force, which is committed.
    ForgetOthers,
    Send(Vec<Message>),
    /// Make this write durable, and then report it to [`Replica::persisted`](super::Replica::persisted).
    Store(Write),
    /// Read a part of a snapshot, and send it.
    SendChunk(ChunkRequest),
    /// Store a part of a snapshot from the leader.
    StoreChunk(ReceivedChunk),
    /// Apply these entries, which may take a long time, and then report the result to
    /// [`Replica::batch_applied`](super::Replica::batch_applied).
    Apply(Box<Batch>),
    /// Write a snapshot of the state after the entry `last`.
    TakeSnapshot {
        last: EntryId,
        /// The configuration in force at that entry.
        configuration: Configuration,
        state: Box<kv::Snapshot>,
    },
    /// Continue the trace with this running hash, because a snapshot from the leader has replaced the state.
    Installed {
        hash: u64,
    },
    /// Free this memory, which may take a long time.
    Free(Box<dyn Any + Send>),
    Answer(C, Answer),
    /// Answer with the results of these queries in this state, which may take a long time.
    AnswerQueries(Vec<(Query, C)>, Box<Store>),
    /// Answer [`Answer::NotLeader`] with the address of this leader, if one is known.
    Redirect(C, Option<NodeId>),
}

/// The answer to the request of a client or an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The reply, which may be an error.
    Reply(Reply),
    /// Not executed: only the leader can do this. Contains the address at which the leader serves clients, if it is
    /// known.
    NotLeader(Option<SocketAddr>),
    /// Not executed: this founder still waits for the confirmations of the founders named here (`founding.rs`).
    NotFounded(String),
    /// Not executed: too many writes are waiting to be committed.
    Busy,
    /// Not executed: the command is longer than an entry of the log may be.
    TooLong,
    /// Not executed: this node is the leader, its disk is full, and no other node with space can take over. Reads are
    /// still answered.
    Full,
    /// The command may have been executed, may be executed later, or may never be: this node can no longer find out,
    /// usually because it lost the leadership.
    Unknown,
}
