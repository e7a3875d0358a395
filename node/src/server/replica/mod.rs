//! A replica: the consensus core, the state machine, and the clients that wait for answers.
//!
//! Like the core, [`Replica`] has no I/O, clock, async or global randomness. Its inputs are method calls: the time, a
//! message from a peer, a request of a client, the end of a write or a batch, or a report about a snapshot. Its output is a
//! sequence of [`Effect`]s, and the [deadline](Replica::deadline) of the next [`Replica::tick`]. The same inputs always
//! give the same effects.
//!
//! | file | topic |
//! | --- | --- |
//! | `mod.rs` | the inputs of the core, and the order of the effects |
//! | `request.rs` | reads, writes and leadership transfers, and the answers to them |
//! | `apply.rs` | committed entries, and which of them another thread applies |
//! | `membership.rs` | changes of the membership, and the record of the members' data directories |
//! | `snapshot.rs` | when a snapshot is taken, and when one from the leader replaces the state |
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod apply;
mod effect;
mod membership;
mod request;
mod snapshot;
#[cfg(test)]
mod tests;

pub use apply::{AppliedBatch, Batch};
pub use effect::{Answer, Effect};

use super::{
    membership::MembershipChange,
    snapshot::{Report, Schedule},
    ticker::Ticker,
};
use crate::{
    kv::{Size, Store},
    raft::{
        Bugs, Config, Configuration, Entry, EntryId, Event, Incarnation, LogIndex, Message, NodeId, Raft, ReadState,
        Ready, Role, Start, Ticks,
    },
};
use apply::Deferred;
use request::Reading;
use std::collections::{BTreeMap, VecDeque};

/// A replica of the key-value state. `C` identifies a client that waits for an answer. A replica cannot copy it, and so
/// answers each request at most once.
pub struct Replica<C> {
    id: NodeId,
    raft: Raft,
    /// The state. It is empty, and must not be used, while `deferred` is set.
    store: Store,
    deferred: Option<Deferred<C>>,
    /// Reports about snapshots that came while a batch had the state.
    reports: VecDeque<Report>,
    /// The number of a durable write that the core has not been told of yet: see [`Replica::report_durable`].
    durable: Option<u64>,
    /// The last entry that was applied to `store`.
    applied: EntryId,
    schedule: Schedule,
    ticker: Ticker,
    bugs: Bugs,
    /// Clients that wait until their entry is applied, in the order of the log.
    writers: VecDeque<(EntryId, C)>,
    /// Clients that wait until the core allows their read, by the context that was passed to the core.
    readers: BTreeMap<u64, (Reading, C)>,
    last_context: u64,
    /// Operators that wait for the end of a leadership transfer, and the node that is to become the leader.
    transfers: Vec<(NodeId, C)>,
    /// Operators that wait until this configuration is in force and committed.
    changes: Vec<(Configuration, C)>,
    /// The entry in which this leader records the incarnations of members, until it is committed.
    enrolment: Option<LogIndex>,
    /// Operators' changes that wait until `enrolment` is committed.
    wishes: Vec<(MembershipChange, C)>,
    /// Whether the configuration in force records the incarnations of all members.
    is_enrolled: bool,
    /// Whether the configuration in force may still be replaced by the one before it.
    is_revocable: bool,
    is_member: bool,
    /// Whether the disk had no space left at the last attempt to write.
    is_full: bool,
    role: Role,
    /// The last known leader.
    leader: Option<NodeId>,
    counts: Counts,
    /// Effects that the caller has not taken yet.
    effects: VecDeque<Effect<C>>,
    /// The part of the last [`Ready`] that has to wait for these effects.
    committed: Option<Committed>,
}

/// The part of a [`Ready`] that is handled after its messages are sent and its write has begun.
struct Committed {
    entries: Vec<Entry>,
    reads: Vec<ReadState>,
    reads_refused: Vec<u64>,
}

/// The counters of a replica since it started.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// The number of elections in which this node was a candidate.
    pub elections: u64,
    /// The number of times that this node learned of another leader.
    pub leader_changes: u64,
    /// The number of log entries that were applied.
    pub applied: u64,
    /// The number of linearizable reads that were answered.
    pub reads: u64,
    /// The number of reads that were answered from the node's present state, which may have been out of date.
    pub stale_reads: u64,
    /// The number of messages from peers.
    pub messages: u64,
}

impl<C> Replica<C> {
    /// Starts a replica. `store` is the state in the snapshot that `start` names, or an empty one.
    pub fn new(config: Config, start: Start, store: Store, schedule: Schedule, now: Ticks) -> Replica<C> {
        let (id, bugs) = (config.id, config.bugs);
        Replica {
            id,
            applied: start.snapshot.as_ref().map(|snapshot| snapshot.last).unwrap_or_default(),
            raft: Raft::new(config, start, now),
            store,
            deferred: None,
            reports: VecDeque::new(),
            durable: None,
            schedule,
            ticker: Ticker::new(bugs),
            bugs,
            writers: VecDeque::new(),
            readers: BTreeMap::new(),
            last_context: 0,
            transfers: Vec::new(),
            changes: Vec::new(),
            enrolment: None,
            wishes: Vec::new(),
            is_enrolled: false,
            is_revocable: true,
            is_member: false,
            is_full: false,
            role: Role::Follower,
            leader: None,
            counts: Counts::default(),
            effects: VecDeque::new(),
            committed: None,
        }
    }

    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    pub fn size(&self) -> Size {
        self.deferred.as_ref().map_or_else(|| self.store.size(), |deferred| deferred.size)
    }

    /// Returns the last applied entry.
    pub fn applied(&self) -> EntryId {
        self.applied
    }

    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Returns the time at which [`Replica::tick`] must be called next. Every other input may change it.
    pub fn deadline(&self) -> Ticks {
        self.ticker.due(self.raft.deadline())
    }

    /// Advances the clock to `now`. The caller does this before every message and read: a leader's message restarts the
    /// election timeout from its arrival, and a lease may have expired since the last input.
    pub fn tick(&mut self, now: Ticks) {
        self.raft.tick(self.ticker.count(now));
    }

    /// Handles a message from a peer with the data directory `theirs`.
    pub fn step(&mut self, message: Message, theirs: Incarnation) {
        // Another data directory may have been recorded for the sender's name after the message was admitted. Messages
        // from the old directory must not count.
        let recorded = self.raft.configuration().incarnations.get(&message.from);
        if recorded.is_none_or(|&recorded| self.bugs.is_same_directory(recorded == theirs)) {
            self.raft.step(message);
            self.counts.messages += 1;
        }
    }

    /// Records that the write with this number and all earlier ones are durable.
    pub fn persisted(&mut self, number: u64) {
        if std::mem::take(&mut self.is_full) {
            tracing::info!("there is space again");
        }
        self.durable = self.durable.max(Some(number));
        self.report_durable();
    }

    /// Records that writes have to wait until the disk has space again.
    pub fn storage_full(&mut self, error: &impl std::fmt::Display) {
        if !std::mem::replace(&mut self.is_full, true) {
            tracing::warn!(%error, "the disk is full: writes have to wait until there is space");
        }
        self.raft.storage_full();
    }

    /// Returns the next effect, or `None` if there is none until the next input.
    ///
    /// Several inputs may come before their effects. Once the caller has taken an effect, it must carry out each one
    /// before it takes the next, until there is none. Of the inputs, only [`Replica::persisted`] is allowed in between.
    pub fn next_effect(&mut self) -> Option<Effect<C>> {
        while self.effects.is_empty() {
            if self.committed.is_some()
                && let Some((events, messages)) = self.raft.take_messages()
            {
                // The write is durable already, and a peer waits for this news.
                self.announce(events, messages);
            } else if let Some(committed) = self.committed.take() {
                self.finish(committed);
            } else if let Some(ready) = self.raft.ready() {
                self.begin(ready);
            } else if !self.resume() && !self.report_durable() && !self.end_transfers() {
                return None;
            }
        }
        self.effects.pop_front()
    }

    /// Handles the part of a [`Ready`] on which other nodes wait, in the order of its fields, except that messages are
    /// sent before the write: they do not depend on it, and the peers can start their own writes earlier.
    fn begin(&mut self, ready: Ready) {
        let Ready {
            events,
            write,
            messages,
            chunks_to_send,
            received_chunks,
            committed,
            reads,
            reads_refused,
            removed,
        } = ready;
        self.announce(events, messages);
        self.effects.extend(write.map(Effect::Store));
        self.effects.extend(chunks_to_send.into_iter().map(Effect::SendChunk));
        self.effects.extend(received_chunks.into_iter().map(Effect::StoreChunk));
        self.effects.extend(removed.into_iter().map(|entries| Effect::Free(Box::new(entries))));
        self.committed = Some(Committed { entries: committed, reads, reads_refused });
    }

    fn announce(&mut self, events: Vec<Event>, messages: Vec<Message>) {
        let mut configurations = Vec::new();
        for event in &events {
            match event {
                Event::Role { role: Role::Candidate, .. } => self.counts.elections += 1,
                Event::Configuration { configuration, .. } => configurations.push(configuration.clone()),
                _ => {}
            }
        }
        if !events.is_empty() {
            self.effects.push_back(Effect::Trace(events));
        }
        for configuration in configurations {
            self.follow(configuration);
        }
        if !messages.is_empty() {
            self.effects.push_back(Effect::Send(messages));
        }
    }

    fn finish(&mut self, committed: Committed) {
        self.apply(committed.entries);
        if !committed.reads.is_empty() || !committed.reads_refused.is_empty() {
            self.answer_reads(committed.reads, committed.reads_refused);
        }
        self.take_snapshot_if_due();
        self.note_changes();
        self.note_role();
    }

    /// Handles a change of the role or the leader.
    fn note_role(&mut self) {
        let role = self.raft.role();
        if self.role == Role::Leader && role != Role::Leader {
            self.give_up_requests();
        }
        if role != self.role {
            tracing::info!(role = role.name(), term = %self.raft.term(), "another role");
            self.role = role;
        }
        if let Some(leader) = self.raft.leader().filter(|leader| self.leader != Some(*leader)) {
            tracing::info!(%leader, term = %self.raft.term(), "another leader");
            self.leader = Some(leader);
            self.counts.leader_changes += 1;
        }
    }
}
