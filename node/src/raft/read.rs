//! Linearizable reads (section 8 of the paper; dissertation 6.4).
//!
//! A leader may answer a read from the state at the commit index that it had when the read arrived, on two conditions:
//! it knew the current commit index, and it was still the leader after the read arrived. The first condition is met
//! once an entry of the leader's own term is committed. For the second one, [`ReadMode`] selects one of three methods.

use super::{
    config::Ticks,
    core::{NotLeader, Raft},
    message::Body,
    state::State,
    types::{LogIndex, NodeId, Payload},
};
use std::collections::{BTreeMap, VecDeque};

/// The method that makes reads linearizable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReadMode {
    /// After the read has arrived, a quorum confirms that this node is the leader. Appends contain the number of a
    /// round, and the responses return it. Many reads share a round. This method makes no assumptions about clocks.
    #[default]
    Index,
    /// The leader answers reads without a confirmation, for as long as no quorum can have elected another leader
    /// (dissertation 6.4.1). With each acknowledgement, a voter in this mode promises to vote for no other candidate
    /// during its own shortest election timeout, and says how long that is. It keeps its promise over a restart, also
    /// with other settings ([`super::Start::promised`]). The leader counts a promise from the time at which it *sent*
    /// the heartbeat, and as a tenth shorter. The lease holds while a quorum is bound. Voters in other modes promise
    /// nothing. Without a lease, reads are confirmed as with [`ReadMode::Index`].
    ///
    /// This method assumes that the clock rates of all nodes differ by less than a tenth, and that the clocks also count
    /// the time for which a machine is suspended. Otherwise reads may be stale.
    Lease,
    /// A read waits for a log entry of its own. This method makes no assumptions, but costs a write to disk. Reads that
    /// arrive together share an entry.
    Log,
}

/// A read that may be answered from the state machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadState {
    /// The context that was passed to [`Raft::read_index`].
    pub context: u64,
    /// The position up to which the log must have been applied.
    pub index: LogIndex,
}

/// The origin of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reader {
    /// A client of this node, with the context of its read.
    Own(u64),
    /// A follower, with the number of its request.
    Follower(NodeId, u64),
}

/// A read that waits for its confirmation.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingRead {
    pub reader: Reader,
    /// The position that the read must observe. It is unknown until the leader has committed an entry of its term.
    pub index: Option<LogIndex>,
    /// The round that confirms the read. It begins after the read has arrived.
    pub round: u64,
}

/// The time during which no other node can be the leader.
#[derive(Debug, Default)]
pub(super) struct Lease {
    /// The start times of the recent rounds.
    begun: VecDeque<(u64, Ticks)>,
    /// The time until which each voter at least votes for no other candidate.
    bound: BTreeMap<NodeId, Ticks>,
    pub until: Option<Ticks>,
    is_void: bool,
}

impl Lease {
    /// Ends the lease until a new round is confirmed. After a change of the configuration, promises from earlier rounds
    /// do not count, because they were made by another set of voters.
    pub fn restart(&mut self) {
        self.begun.clear();
        self.bound.clear();
        self.until = None;
    }

    /// Ends the lease for the rest of this leadership, because another leader may be elected at any time.
    pub fn void(&mut self) {
        self.is_void = true;
    }

    /// Begins a round, and forgets those that are older than `patience`.
    fn begin(&mut self, round: u64, now: Ticks, patience: u64) {
        self.begun.retain(|(_, at)| *at + patience > now);
        self.begun.push_back((round, now));
    }

    /// Records a voter's promise, which began after the start of `round`. Returns whether it lasts longer than earlier
    /// ones.
    fn bind(&mut self, voter: NodeId, round: u64, length: u64) -> bool {
        let Some((_, begun)) = self.begun.iter().rfind(|(begun, _)| *begun <= round) else { return false };
        let (bound, until) = (self.bound.entry(voter).or_default(), *begun + length);
        let is_longer = until > *bound;
        *bound = until.max(*bound);
        is_longer
    }

    fn holds(&self, now: Ticks) -> bool {
        !self.is_void && self.until.is_some_and(|until| now < until)
    }
}

/// The reads of a follower that need a read index from the leader. The follower sends one request at a time, for all
/// reads that arrived since the previous request.
#[derive(Debug)]
pub(super) struct Forwarded {
    /// The number of the last request. The upper 32 bits are drawn when the node starts. They exclude responses to
    /// requests from before a restart, whose read index may be too low for the current reads.
    number: u64,
    asked: Vec<u64>,
    /// When the request is repeated, in case it or its response was lost. `None` if no request is unanswered.
    repeat: Option<Ticks>,
    waiting: Vec<u64>,
}

impl Forwarded {
    pub fn new(life: u32) -> Forwarded {
        Forwarded { number: u64::from(life) << 32, asked: Vec::new(), repeat: None, waiting: Vec::new() }
    }

    pub fn due(&self) -> Option<Ticks> {
        self.repeat
    }
}

impl Raft {
    /// Starts a read on this leader. The next outputs contain either a [`ReadState`] with the same context, or the
    /// context in [`super::Ready::reads_refused`].
    ///
    /// With [`ReadMode::Lease`], the caller must pass the current time to [`Raft::tick`] directly before this call.
    ///
    /// # Errors
    /// If this node is not the leader.
    pub fn read_index(&mut self, context: u64) -> Result<(), NotLeader> {
        let leader = self.leader();
        if !matches!(self.state, State::Leader(_)) {
            return Err(NotLeader { leader });
        }
        self.read(Reader::Own(context));
        Ok(())
    }

    /// Starts a read on any node. A follower asks its leader for the read index, and answers once it has applied the
    /// log up to there (dissertation 6.4).
    ///
    /// # Errors
    /// If this node knows no leader.
    pub fn read_index_anywhere(&mut self, context: u64) -> Result<(), NotLeader> {
        match self.state {
            State::Leader(_) => self.read_index(context),
            State::Follower { leader: Some(_) } => {
                self.forwarded.waiting.push(context);
                Ok(())
            }
            _ => Err(NotLeader { leader: None }),
        }
    }

    /// Starts a read on the leader, for one of its own clients or for a follower.
    fn read(&mut self, reader: Reader) {
        let (commit, now, mode, bugs) = (self.commit, self.now, self.config.reads, self.config.bugs);
        let State::Leader(leadership) = &mut self.state else { return };
        let index = bugs.knows_commit(commit >= leadership.noop).then_some(commit);
        let has_lease = leadership.lease.holds(now) && leadership.transfer.is_none();
        let has_lease = bugs.has_lease(has_lease, &leadership.lease, now);
        match (mode, index) {
            _ if bugs.may_skip_confirmation(reader) => self.allow(reader, commit),
            (ReadMode::Log, _) => leadership.unlogged_reads.push(reader),
            (ReadMode::Lease, Some(index)) if has_lease => self.allow(reader, index),
            // The current round may have been answered already. Its answers would not show that this node leads *now*.
            _ => leadership.reads.push_back(PendingRead { reader, index, round: leadership.round + 1 }),
        }
    }

    fn allow(&mut self, reader: Reader, index: LogIndex) {
        match reader {
            Reader::Own(context) => self.allowed_reads.push(ReadState { context, index }),
            Reader::Follower(to, number) => self.send_now(to, Body::ReadIndexResponse { number, index: Some(index) }),
        }
    }

    /// Appends one entry for all reads that arrived since the last such entry ([`ReadMode::Log`]). During a leadership
    /// transfer, they have to wait: the target could not win an election if the log grew further.
    pub(super) fn log_reads(&mut self) {
        let State::Leader(leadership) = &mut self.state else { return };
        if leadership.unlogged_reads.is_empty() || leadership.transfer.is_some() {
            return;
        }
        let readers = std::mem::take(&mut leadership.unlogged_reads);
        let index = self.append_own(Payload::Noop).index;
        let State::Leader(leadership) = &mut self.state else { return };
        leadership.logged_reads.extend(readers.into_iter().map(|reader| (index, reader)));
    }

    /// Returns the latest round that a quorum has answered.
    pub(super) fn confirmed_round(&self) -> Option<u64> {
        let State::Leader(leadership) = &self.state else { return None };
        let confirmed = self.reached(leadership.round, |progress| progress.round_answered);
        self.config.bugs.confirmed_round(confirmed, self)
    }

    /// Begins a new round of read confirmation if a read waits for one.
    pub(super) fn begin_round(&mut self) {
        if let State::Leader(leadership) = &mut self.state
            && leadership.awaits_round()
        {
            leadership.round += 1;
        }
    }

    /// Begins a new round at each heartbeat, to extend the lease.
    pub(super) fn begin_lease_round(&mut self) {
        let (now, patience) = (self.now, self.config.election_timeout.1);
        if let State::Leader(leadership) = &mut self.state
            && self.config.reads == ReadMode::Lease
        {
            leadership.round += 1;
            leadership.lease.begin(leadership.round, now, patience);
            self.extend_lease();
        }
    }

    /// Records that a voter promised in its answer to `round` to vote for no other candidate for `promise` ticks.
    pub(super) fn take_promise(&mut self, from: NodeId, round: u64, promise: u64) {
        let promise = self.config.bugs.counted_promise(promise, self.config.election_timeout.1);
        let State::Leader(leadership) = &mut self.state else { return };
        if leadership.lease.bind(from, round, promise.saturating_mul(9) / 10) {
            self.extend_lease();
        }
    }

    /// Lets the lease hold for as long as a quorum is bound.
    fn extend_lease(&mut self) {
        let State::Leader(leadership) = &self.state else { return };
        let until = self.configuration().reached(|id| match leadership.lease.bound.get(&id) {
            // A leader votes for no other candidate while it leads.
            _ if id == self.config.id => Ticks(u64::MAX),
            bound => bound.copied().unwrap_or_default(),
        });
        let State::Leader(leadership) = &mut self.state else { return };
        leadership.lease.until = until;
    }

    /// Updates the waiting reads after a rise of the commit index. Reads that waited for the first committed entry of
    /// the leader's term get their index. Reads that waited for an entry of their own may be answered once it is
    /// applied.
    pub(super) fn index_reads(&mut self) {
        let commit = self.commit;
        let State::Leader(leadership) = &mut self.state else { return };
        if commit >= leadership.noop {
            for read in leadership.reads.iter_mut().filter(|read| read.index.is_none()) {
                read.index = Some(commit);
            }
        }
        let committed = leadership.logged_reads.partition_point(|(index, _)| *index <= commit);
        let logged: Vec<_> = leadership.logged_reads.drain(..committed).collect();
        for (index, reader) in logged {
            self.allow(reader, index);
        }
        self.confirm_reads();
    }

    /// Allows the reads whose round a quorum has answered, in order of arrival.
    pub(super) fn confirm_reads(&mut self) {
        let State::Leader(leadership) = &self.state else { return };
        if leadership.reads.is_empty() {
            return;
        }
        let Some(confirmed) = self.confirmed_round() else { return };
        let State::Leader(leadership) = &mut self.state else { return };
        let is_confirmed = |read: &PendingRead| read.index.is_some() && read.round <= confirmed;
        let count = leadership.reads.iter().take_while(|read| is_confirmed(read)).count();
        let reads: smallvec::SmallVec<[PendingRead; 4]> = leadership.reads.drain(..count).collect();
        for PendingRead { reader, index, .. } in reads {
            self.allow(reader, index.unwrap_or_default());
        }
    }

    /// Hands out the allowed reads whose entries have been handed out.
    pub(super) fn hand_out_reads(&mut self) {
        let handed_out = self.handed_out;
        self.ready.reads.extend(self.allowed_reads.extract_if(.., |read| read.index <= handed_out));
    }

    /// Refuses the reads that waited in the state `before`, if the change of role or leader means that they cannot be
    /// confirmed any more.
    pub(super) fn refuse_reads(&mut self, before: State) {
        if let State::Leader(leadership) = before {
            let leadership = *leadership;
            let waiting = leadership.reads.into_iter().map(|read| read.reader);
            let waiting = waiting.chain(leadership.logged_reads.into_iter().map(|(_, reader)| reader));
            for reader in waiting.chain(leadership.unlogged_reads) {
                // A follower needs no response. It notices the new leader, or repeats its request, which does no harm.
                if let Reader::Own(context) = reader {
                    self.ready.reads_refused.push(context);
                }
            }
        } else if let State::Follower { leader: Some(leader) } = before
            && self.leader() != Some(leader)
        {
            self.refuse_forwarded();
        }
    }

    fn refuse_forwarded(&mut self) {
        let Forwarded { asked, waiting, repeat, .. } = &mut self.forwarded;
        // Also refuse allowed reads whose index is beyond the commit index. This node may have been removed from the
        // cluster, and then never reaches that index.
        let commit = self.commit;
        let ahead = self.allowed_reads.extract_if(.., |read| read.index > commit).map(|read| read.context);
        self.ready.reads_refused.extend(asked.drain(..).chain(waiting.drain(..)).chain(ahead));
        *repeat = None;
    }

    /// Asks the leader for a read index for all reads that arrived since the last request, unless that request is
    /// unanswered.
    pub(super) fn ask_leader(&mut self) {
        let repeat = self.now + self.config.heartbeat;
        let State::Follower { leader: Some(leader) } = self.state else { return };
        let forwarded = &mut self.forwarded;
        if forwarded.repeat.is_some() || forwarded.waiting.is_empty() {
            return;
        }
        forwarded.number += 1;
        forwarded.asked.append(&mut forwarded.waiting);
        forwarded.repeat = Some(repeat);
        let number = forwarded.number;
        self.send_now(leader, Body::ReadIndex { number });
    }

    /// Prepares a repetition of an unanswered request, because it or its response may have been lost. The repetition
    /// gets a new number: it also covers reads that arrived later, for which the response to the first request is not
    /// valid.
    pub(super) fn repeat_forwarded(&mut self) {
        if self.forwarded.repeat.is_some_and(|repeat| repeat <= self.now) {
            let Forwarded { number, asked, waiting, repeat } = &mut self.forwarded;
            waiting.append(asked);
            *repeat = None;
            self.config.bugs.on_repeated_request(number);
        }
    }

    /// Handles a follower's request for a read index.
    pub(super) fn take_forwarded_read(&mut self, from: NodeId, number: u64) {
        if matches!(self.state, State::Leader(_)) {
            self.read(Reader::Follower(from, number));
        } else {
            self.send_now(from, Body::ReadIndexResponse { number, index: None });
        }
    }

    /// Handles the leader's response to a request for a read index.
    pub(super) fn take_read_index(&mut self, from: NodeId, number: u64, index: Option<LogIndex>) {
        if number != self.forwarded.number || self.leader() != Some(from) {
            return;
        }
        match index {
            Some(index) => {
                let reads = self.forwarded.asked.drain(..);
                self.allowed_reads.extend(reads.map(|context| ReadState { context, index }));
                self.forwarded.repeat = None;
            }
            None => self.refuse_forwarded(),
        }
    }
}
