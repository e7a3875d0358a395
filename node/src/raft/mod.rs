//! The consensus core: Raft as *In Search of an Understandable Consensus Algorithm (Extended Version)* describes it
//! (Ongaro and Ousterhout, 2014; "the paper"), with some additions from Ongaro's dissertation.
//!
//! [`Raft`] is a state machine without I/O, clock, threads or global randomness. Its inputs are method calls:
//! [`Raft::step`] takes a message, [`Raft::tick`] the current time, [`Raft::propose`] a command, [`Raft::read_index`] a
//! read request and [`Raft::persisted`] the completion of a disk write. Its output is a [`Ready`], which lists the
//! actions that the caller must carry out. The same inputs always give the same outputs.
//!
//! This table maps the sections of the paper and of the dissertation to files:
//!
//! | section | topic | file |
//! | --- | --- | --- |
//! | Figure 2, state | persistent and volatile state, the rule for terms | `core.rs`, `state.rs` |
//! | Figure 2, "stable storage" | which writes must be durable before which messages | `durability.rs` |
//! | 5.2, 5.4.1 | leader election, the election restriction | `election.rs` |
//! | 5.3 | log replication | `replication.rs` (leader and follower), `progress.rs`, `log.rs`, `entries.rs` |
//! | 5.4.2 | committing entries of earlier terms | `replication.rs`, [`quorum`] |
//! | 6 | membership changes by joint consensus | `membership.rs`, `configuration.rs` |
//! | 7 | log compaction, snapshots for followers | `snapshot.rs` |
//! | 8 | the no-op at the start of a term, linearizable reads | `election.rs`, `read.rs` |
//! | dissertation 9.6 | pre-vote | `election.rs` |
//! | dissertation 6.2 | a leader without a quorum steps down | `election.rs` |
//! | dissertation 3.10 | leadership transfer | `transfer.rs` |
//! | dissertation 4.2.1 | members without a vote that catch up first | `membership.rs` |
//! | dissertation 6.4 | reads without the log, on followers, by lease | `read.rs` |
//!
//! Pre-vote and the quorum check are needed because plain Raft is safe, but not live under partial partitions. A leader
//! that can send but not receive would keep its leadership forever, and a node that can send but not receive would
//! depose one leader after another.
//!
//! Three parts are not implemented. Changes of one server at a time (dissertation 4.1) are not needed with joint
//! consensus. Replication rounds that measure whether a new server is fast enough (4.2.1) are replaced by a limit on
//! its lag. Incremental and leader-based snapshots (5.2 to 5.4) are omitted. Client sessions (section 8) belong to the
//! state machine.
//!
//! Nodes of different versions can work in one cluster, so that it can be upgraded node by node: see [`message`].
//!
//! Seeded bugs ([`Bug`]) change the algorithm only through the methods of `bugs` in `mistakes.rs`. Every call of them
//! can be ignored: it has no effect unless a bug is switched on.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod bug;
mod config;
pub mod configuration;
mod core;
mod durability;
mod election;
mod entries;
mod log;
mod membership;
pub mod message;
mod mistakes;
mod progress;
pub mod quorum;
mod read;
mod ready;
mod replication;
mod snapshot;
mod state;
mod transfer;
pub mod types;

pub use self::{
    bug::{Bug, Bugs},
    config::{Config, Start, Ticks},
    configuration::Configuration,
    core::{NotLeader, ProposeError, Raft},
    entries::Entries,
    log::Log,
    membership::ChangeError,
    message::{Body, Message, Statement},
    progress::Window,
    read::{ReadMode, ReadState},
    ready::{ChunkRequest, Event, Ready, ReceivedChunk, Write},
    state::{Role, Status},
    transfer::TransferError,
    types::{Entry, EntryId, HardState, Incarnation, LogIndex, NodeId, Payload, Snapshot, Term, Version},
};
