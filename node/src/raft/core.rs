//! The state of a node and the rules that hold in every role (Figure 2, "State" and "Rules for Servers").

use super::{
    config::{BURST_ENTRIES, Config, Start, Ticks},
    configuration::{Configurations, Placed},
    durability::Pending,
    log::Log,
    message::{Body, Message},
    read::{Forwarded, ReadState},
    ready::{Event, Ready, ReceivedChunk},
    state::{Role, State, Status},
    types::{Entry, EntryId, HardState, LogIndex, NodeId, Payload, Snapshot, Term},
};
use bytes::Bytes;
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};
use std::collections::VecDeque;

/// The error for a request that only the leader can handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not the leader")]
pub struct NotLeader {
    /// The leader of the current term, if this node knows it.
    pub leader: Option<NodeId>,
}

/// The reason why a proposal was rejected. A rejected proposal never takes effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    #[error(transparent)]
    NotLeader(#[from] NotLeader),
    #[error("the leadership is being transferred")]
    Transferring,
    #[error("{uncommitted_bytes} bytes are waiting to be committed already")]
    Busy {
        /// The total size of the uncommitted entries.
        uncommitted_bytes: usize,
    },
}

/// The consensus core of a node. The [module](super) describes its use.
#[derive(Debug)]
pub struct Raft {
    pub(super) config: Config,
    pub(super) hard_state: HardState,
    pub(super) log: Log,
    /// The newest snapshot.
    pub(super) snapshot: Option<Snapshot>,
    pub(super) configurations: Configurations,
    /// The commit index. It never decreases while the process runs (Figure 2).
    pub(super) commit: LogIndex,
    /// The last position that was handed out to be applied. It is at most `commit`.
    pub(super) handed_out: LogIndex,
    /// See [`Raft::hold_committed`].
    holds_committed: bool,
    pub(super) state: State,
    pub(super) now: Ticks,
    pub(super) election_due: Ticks,
    /// When this node last heard from a leader of the current term.
    pub(super) leader_heard: Option<Ticks>,
    /// The end of this node's promise to the leader that it votes for no other candidate ([`super::ReadMode::Lease`]).
    /// Until then, the leader may answer reads without a confirmation. So this node neither starts an election nor
    /// answers vote requests of any term, except for a leadership transfer. After a restart, the node does not know when
    /// it made its last promise, and keeps a full one.
    pub(super) bound_until: Ticks,
    pub(super) forwarded: Forwarded,
    /// Reads that may be answered as soon as the log is applied up to their index.
    pub(super) allowed_reads: Vec<ReadState>,
    rng: Xoshiro256PlusPlus,
    /// The hard state in the last write that was handed to storage.
    pub(super) written: HardState,
    pub(super) pending: VecDeque<Pending>,
    /// The last entry of the snapshot that the log now begins after, if storage has not been informed of it yet.
    pub(super) unwritten_snapshot: Option<EntryId>,
    pub(super) last_number: u64,
    /// Whether storage had no space at the last attempt to write.
    pub(super) is_full: bool,
    /// The role and the term of the last [`Event::Role`].
    told: (Role, Term),
    pub(super) ready: Ready,
    /// Messages that must wait until everything that was handed to storage so far, and in this step, is durable.
    pub(super) dependent: Vec<Message>,
}

impl Raft {
    /// Creates a node from the state that it recovered from stable storage.
    ///
    /// # Panics
    /// If the log has gaps or its terms decrease.
    pub fn new(config: Config, start: Start, now: Ticks) -> Raft {
        let Start { hard_state, snapshot, entries, promised } = start;
        let base = snapshot.as_ref().map(|snapshot| snapshot.last).unwrap_or_default();
        let founding = snapshot.as_ref().map_or(&config.founders, |snapshot| &snapshot.configuration).clone();
        let bound_until = now + config.bugs.remembered(promised);
        let rng = Xoshiro256PlusPlus::seed_from_u64(config.seed);
        let mut raft = Raft {
            forwarded: Forwarded::new(rng.clone().random()),
            rng,
            config,
            hard_state,
            written: hard_state,
            configurations: Configurations::new(Placed { index: base.index, configuration: founding }),
            log: Log::new(base, Vec::new()),
            snapshot,
            commit: base.index,
            handed_out: base.index,
            holds_committed: false,
            state: State::Follower { leader: None },
            now,
            election_due: now,
            leader_heard: None,
            bound_until,
            allowed_reads: Vec::new(),
            pending: VecDeque::new(),
            unwritten_snapshot: None,
            last_number: 0,
            is_full: false,
            told: (Role::Follower, hard_state.term),
            ready: Ready::default(),
            dependent: Vec::new(),
        };
        raft.note_configurations(&entries);
        raft.log = Log::new(base, entries);
        raft.trace_configuration();
        raft.restart_election_timer();
        raft.config.bugs.on_start(&mut raft);
        raft
    }

    pub fn status(&self) -> Status {
        Status {
            role: self.role(),
            term: self.term(),
            leader: self.leader(),
            commit: self.commit,
            last: self.log.last(),
            snapshot: self.snapshot.as_ref().map(|snapshot| snapshot.last.index).unwrap_or_default(),
            configuration: self.configuration().clone(),
        }
    }

    pub fn log(&self) -> &Log {
        &self.log
    }

    /// Returns the time at which [`Raft::tick`] must be called next. Every other input may change it.
    pub fn deadline(&self) -> Ticks {
        match &self.state {
            State::Leader(leadership) => {
                let due = leadership.heartbeat_due.min(leadership.quorum_due);
                leadership.transfer.map_or(due, |transfer| due.min(transfer.due))
            }
            _ => self.forwarded.due().map_or(self.election_due, |due| due.min(self.election_due)),
        }
    }

    /// Advances the clock to `now` and handles the timers that have expired. The clock never goes back: a `now` that is
    /// earlier than the last one leaves it unchanged.
    pub fn tick(&mut self, now: Ticks) {
        self.now = self.now.max(now);
        match &mut self.state {
            State::Leader(leadership) => {
                leadership.followers.values_mut().for_each(|progress| progress.burst = 0);
                let quorum_due = leadership.quorum_due <= self.now;
                if leadership.heartbeat_due <= self.now {
                    self.heartbeat();
                }
                self.expire_transfer();
                if quorum_due {
                    self.check_quorum();
                }
            }
            _ if self.election_due <= self.now => self.start_pre_vote(),
            _ => self.repeat_forwarded(),
        }
    }

    /// Handles a message from another node.
    ///
    /// Ignores messages that are addressed to another node, but not messages from unknown senders. The configuration
    /// that makes the sender a member may not have arrived here yet, or this node may have removed it with a part of
    /// its log (section 6; dissertation 4.2.3 describes how removed nodes are kept from disturbing the cluster). An
    /// unknown sender never counts towards a quorum.
    pub fn step(&mut self, message: Message) {
        if message.to != self.config.id || message.from == self.config.id {
            return;
        }
        // A pre-vote is about a future term. It must not change any state here, not even the current term.
        if let Body::PreVote { next, last } = message.body {
            return self.answer_pre_vote(message.from, next, last);
        }
        // A voter that hears from its leader ignores vote requests. Otherwise a node that was partitioned, or that
        // cannot receive messages, would depose one leader after another (dissertation 6.2 and 9.6; the end of section
        // 6 of the paper).
        let disturbs = self.config.bugs.disturbs(matches!(message.body, Body::Vote { by_transfer: false, .. }));
        if disturbs && (message.term > self.term() && self.hears_leader() || self.now < self.bound_until) {
            return;
        }
        // The rule for all servers: adopt a higher term at once, whichever message contains it (section 5.1).
        if message.term > self.term() {
            self.become_follower(message.term, None);
        }
        let current = message.term == self.term();
        let from = message.from;
        match message.body {
            Body::PreVote { .. } => {}
            Body::PreVoteResponse { next, granted } => self.take_pre_vote(from, next, granted),
            Body::Vote { last, .. } if current => self.answer_vote(from, last),
            Body::Vote { .. } => self.send_dependent(from, Body::VoteResponse { granted: false }),
            Body::VoteResponse { granted } if self.config.bugs.is_countable(current) => self.take_vote(from, granted),
            Body::Append { prev, entries, commit, round } if current => {
                if continues(prev, &entries, message.term)
                    || self.config.bugs.may_accept_unseen(prev, &entries, &self.log)
                {
                    self.answer_append(from, prev, &entries, commit, round);
                }
            }
            // The term of this response informs an outdated leader that a newer term has begun.
            Body::Append { prev, round, .. } => {
                self.send_dependent(from, Body::AppendRejected { prev: prev.index, hint: EntryId::default(), round });
            }
            Body::AppendAccepted { matched, round, statement } if current => {
                self.take_statement(from, round, statement);
                self.take_accepted(from, matched, round);
            }
            Body::AppendRejected { prev, hint, round } if current => self.take_rejected(from, prev, hint, round),
            Body::TimeoutNow if current => self.take_timeout_now(from),
            Body::Chunk { last, size, checksum, offset, data } if current => {
                let term = message.term;
                self.answer_chunk(ReceivedChunk { from, term, last, size, checksum, offset, data });
            }
            Body::Chunk { last, offset, .. } => {
                self.send_dependent(from, Body::ChunkTaken { last, offset, next: offset });
            }
            Body::ChunkTaken { last, offset, next } if current => self.take_chunk_taken(from, last, offset, next),
            Body::ReadIndex { number } => self.take_forwarded_read(from, number),
            Body::ReadIndexResponse { number, index } if current => self.take_read_index(from, number, index),
            // These messages are valid only in the term in which they were sent.
            Body::VoteResponse { .. }
            | Body::AppendAccepted { .. }
            | Body::AppendRejected { .. }
            | Body::TimeoutNow
            | Body::ChunkTaken { .. }
            | Body::ReadIndexResponse { .. } => {}
        }
    }

    /// Proposes a command for replication. Returns the ID of its log entry. If another entry is committed at that
    /// position, the command never takes effect.
    ///
    /// # Errors
    /// If this node is not the leader, is transferring its leadership, or has too many uncommitted entries.
    pub fn propose(&mut self, command: Bytes) -> Result<EntryId, ProposeError> {
        let leader = self.leader();
        let State::Leader(leadership) = &mut self.state else { return Err(NotLeader { leader }.into()) };
        if leadership.transfer.is_some() {
            return Err(ProposeError::Transferring);
        }
        let uncommitted_bytes = leadership.uncommitted_bytes;
        if uncommitted_bytes > self.config.uncommitted_bytes_max {
            return Err(ProposeError::Busy { uncommitted_bytes });
        }
        Ok(self.append_own(Payload::Command(command)))
    }

    /// Stops handing out committed entries while the caller is still applying earlier ones, or goes on with it. Reads of
    /// these entries wait with them. Returns whether they were held before.
    pub fn hold_committed(&mut self, holds: bool) -> bool {
        std::mem::replace(&mut self.holds_committed, holds)
    }

    /// Returns whether more than [`Config::committed_bytes_max`] of committed entries wait to be handed out.
    pub fn is_far_behind(&self) -> bool {
        self.log.bytes_between(self.handed_out, self.commit) > self.config.committed_bytes_max
    }

    /// Returns the actions that the caller must carry out now, or `None` if there are none. The caller must call this
    /// after every input, until it returns `None`.
    pub fn ready(&mut self) -> Option<Ready> {
        self.log_reads();
        self.send_appends();
        self.ask_leader();
        self.gather_write();
        if self.handed_out < self.commit && !self.holds_committed {
            let entries = self.log.slice(self.handed_out.next(), self.commit, self.config.committed_bytes_max);
            self.ready.committed.extend(entries.take(BURST_ENTRIES).cloned());
            self.handed_out = self.ready.committed.last().map_or(self.handed_out, |last| last.id.index);
        }
        self.hand_out_reads();
        (!self.ready.is_empty()).then(|| std::mem::take(&mut self.ready))
    }

    /// Takes the events and the messages out of the next [`Ready`], if it has messages already. So the caller can send
    /// the messages that [`Raft::persisted`] has released before it applies the entries of the last `Ready`.
    pub fn take_messages(&mut self) -> Option<(Vec<Event>, Vec<Message>)> {
        let Ready { events, messages, .. } = &mut self.ready;
        (!messages.is_empty()).then(|| (std::mem::take(events), std::mem::take(messages)))
    }

    /// Emits an event that only the trace needs.
    pub(super) fn trace(&mut self, event: Event) {
        if self.config.is_traced {
            self.ready.events.push(event);
        }
    }

    pub fn term(&self) -> Term {
        self.hard_state.term
    }

    pub fn role(&self) -> Role {
        match self.state {
            State::Follower { .. } => Role::Follower,
            State::PreCandidate { .. } => Role::PreCandidate,
            State::Candidate { .. } => Role::Candidate,
            State::Leader(_) => Role::Leader,
        }
    }

    /// Returns the leader of the current term, if this node knows it.
    pub fn leader(&self) -> Option<NodeId> {
        match self.state {
            State::Follower { leader } => leader,
            State::Leader(_) => Some(self.config.id),
            State::PreCandidate { .. } | State::Candidate { .. } => None,
        }
    }

    /// Enters `term` without a vote. If `term` is the current term, the node keeps its vote.
    pub(super) fn enter_term(&mut self, term: Term) {
        assert!(term >= self.term(), "terms never go back (Figure 2)");
        if term > self.term() {
            self.hard_state = HardState { term, vote: None };
            self.leader_heard = None;
        }
    }

    pub(super) fn transition(&mut self, state: State) {
        let before = std::mem::replace(&mut self.state, state);
        self.refuse_reads(before);
        let (role, term) = (self.role(), self.term());
        if self.told != (role, term) {
            self.told = (role, term);
            self.ready.events.push(Event::Role { role, term });
        }
    }

    pub(super) fn restart_election_timer(&mut self) {
        let (shortest, longest) = self.config.election_timeout;
        self.election_due = self.now + self.rng.random_range(shortest..=longest);
    }

    pub(super) fn message(&self, to: NodeId, body: Body) -> Message {
        Message { from: self.config.id, to, term: self.term(), body }
    }

    /// Raises the commit index to `index`, but never lowers it.
    pub(super) fn commit_to(&mut self, index: LogIndex) {
        if index > self.commit {
            self.commit = index;
            self.trace(Event::Commit { term: self.term(), index });
        }
    }
}

/// Returns whether the entries directly follow `prev` without gaps, and have terms that a leader of `term` can have in
/// its log. Other entries cannot come from a Raft leader.
fn continues(prev: EntryId, entries: &[Entry], term: Term) -> bool {
    let mut before = prev;
    entries.iter().all(|entry| {
        let fits = entry.id.index == before.index.next() && entry.id.term >= before.term;
        before = entry.id;
        fits
    }) && before.term <= term
}
