//! The places where seeded bugs change the algorithm. [`Bug`] describes each of them.
//!
//! A reader of the algorithm can ignore every call of these methods. If no bug is switched on, those that begin with
//! `on_` do nothing, those that begin with `may_` return false, and all others return their first argument.

use super::{
    bug::{Bug, Bugs},
    config::Ticks,
    configuration::Configuration,
    core::Raft,
    log::Log,
    message::{Body, Message},
    quorum,
    read::{Lease, Reader},
    state::State,
    types::{Entry, EntryId, HardState, LogIndex, NodeId, Term},
};
use std::borrow::Cow;

/// Durability and restart.
impl Bugs {
    pub(super) fn on_start(self, raft: &mut Raft) {
        if self.has(Bug::SkipBehindSnapshot) && raft.snapshot.is_some() {
            raft.handed_out = raft.commit.next();
        }
        if self.has(Bug::ResumeSameTerm) && raft.hard_state.vote == Some(raft.config.id) {
            raft.stand(false);
        }
    }

    pub(super) fn stored(self, hard_state: HardState) -> HardState {
        if self.has(Bug::ForgetTerm) {
            HardState::default()
        } else if self.has(Bug::VoteNotPersisted) {
            HardState { vote: None, ..hard_state }
        } else {
            hard_state
        }
    }

    pub(super) fn may_send_early(self, message: &Message) -> bool {
        let is_candidacy = message.to == message.from || matches!(message.body, Body::Vote { .. });
        self.has(if is_candidacy { Bug::SelfVoteEarly } else { Bug::ReplyBeforeIo })
    }

    pub(super) fn released(self, mut message: Message, term: Term) -> Message {
        if self.has(Bug::AckAfterRevert)
            && message.term < term
            && let Body::AppendAccepted { round, .. } = &mut message.body
        {
            *round = 0;
            message.term = term;
        }
        message
    }

    pub(super) fn on_write(self, raft: &mut Raft) {
        if self.has(Bug::LeaderAckEarly) {
            raft.acknowledge_own();
        }
    }

    /// With the bug, a leader whose disk is full removes the entries that are neither durable nor committed, and goes on
    /// leading.
    pub(super) fn may_drop_unstored(self, raft: &mut Raft) -> bool {
        let kept = raft.log.durable().max(raft.commit);
        if self.has(Bug::ReuseIndex) && matches!(raft.state, State::Leader(_)) && kept < raft.log.last().index {
            raft.truncate(kept.next());
        }
        self.has(Bug::ReuseIndex)
    }

    pub(super) fn own_matched(self, durable: LogIndex, log: &Log) -> LogIndex {
        if self.has(Bug::LeaderAckEarly) { log.last().index } else { durable }
    }
}

/// Replication and commit.
impl Bugs {
    pub(super) fn sent_entries(self, entries: Vec<Entry>, prev: EntryId, raft: &Raft) -> Vec<Entry> {
        let (base, last) = (raft.log.base().index, raft.log.last().index);
        // Only a follower that needs a snapshot gets an append after 0@0 from a log that begins later.
        if self.has(Bug::AcceptPrevZero) && prev == EntryId::default() && base > prev.index {
            return raft.log.slice(base.next(), last, raft.config.append_bytes_max).cloned().collect();
        }
        entries
    }

    /// The entries must not leave a gap after this node's log, even with the bug.
    pub(super) fn may_accept_unseen(self, prev: EntryId, entries: &[Entry], log: &Log) -> bool {
        let fits = |first: &Entry| first.id.index <= log.last().index.next();
        self.has(Bug::AcceptPrevZero) && prev == EntryId::default() && entries.first().is_some_and(fits)
    }

    pub(super) fn on_append(self, raft: &mut Raft, prev: EntryId) {
        if self.has(Bug::TruncateAlways) && raft.log.last().index > prev.index && prev.index >= raft.log.base().index {
            raft.truncate(prev.index.next());
        }
    }

    pub(super) fn committable(self, matched: LogIndex, log: &Log) -> LogIndex {
        if self.has(Bug::CommitOwnTail) { log.last().index } else { matched }
    }

    pub(super) fn acknowledged(self, matched: LogIndex, log: &Log) -> LogIndex {
        if self.has(Bug::AckOwnLast) { log.last().index } else { matched }
    }

    pub(super) fn accepted(self, matched: LogIndex, next: LogIndex) -> LogIndex {
        if self.has(Bug::StaleMatch) { next.previous() } else { matched }
    }

    pub(super) fn on_rejected(self, raft: &mut Raft, from: NodeId, hint: EntryId, round: u64) {
        if self.has(Bug::CommitOnNack) {
            raft.take_accepted(from, hint.index, round);
        }
    }

    pub(super) fn replicated(self, index: LogIndex, raft: &Raft) -> LogIndex {
        let State::Leader(leadership) = &raft.state else { return index };
        if self.has(Bug::HalfQuorum) {
            let matched = |id| leadership.followers.get(id).map_or(leadership.matched, |progress| progress.matched);
            let all: Vec<LogIndex> = raft.configuration().voters.iter().map(matched).collect();
            let half = all.len().div_ceil(2);
            quorum::reached_by(all, half)
        } else if self.has(Bug::AckBeforeQuorum) {
            leadership.matched
        } else {
            index
        }
    }

    pub(super) fn is_own_term(self, is_own: bool) -> bool {
        is_own || self.has(Bug::CommitOlderTerm)
    }
}

/// Elections.
impl Bugs {
    pub(super) fn may_skip_pre_vote(self) -> bool {
        self.has(Bug::NoPreVote) || self.has(Bug::PlainElections)
    }

    pub(super) fn disturbs(self, disturbs: bool) -> bool {
        disturbs && !self.has(Bug::PlainElections)
    }

    pub(super) fn is_eligible(self, has_vote: bool) -> bool {
        has_vote || self.has(Bug::LearnerStands)
    }

    pub(super) fn is_free(self, is_free: bool) -> bool {
        is_free || self.has(Bug::VoteTwice)
    }

    pub(super) fn is_up_to_date(self, is_up_to_date: bool) -> bool {
        is_up_to_date || self.has(Bug::SkipLogCheck)
    }

    pub(super) fn is_countable(self, is_current: bool) -> bool {
        is_current || self.has(Bug::CountLateVotes)
    }

    pub(super) fn quorum_heard(self, heard: Option<Ticks>, now: Ticks) -> Option<Ticks> {
        if self.has(Bug::NoQuorumCheck) { Some(now) } else { heard }
    }
}

/// Membership.
impl Bugs {
    pub(super) fn electorate(self, configuration: &Configuration) -> Cow<'_, Configuration> {
        if self.has(Bug::JointUnion) && configuration.is_joint() {
            Cow::Owned(Configuration::of(configuration.voters.union(&configuration.outgoing).copied()))
        } else {
            Cow::Borrowed(configuration)
        }
    }

    pub(super) fn is_too_early(self, is_too_early: bool) -> bool {
        is_too_early && !self.has(Bug::ChangeTooEarly)
    }

    /// An early change does no harm with joint consensus. The bug was found with changes of one server at a time
    /// (dissertation 4.1), so such a change skips the joint configuration here.
    pub(super) fn first_step(self, step: Configuration, from: &Configuration, target: &Configuration) -> Configuration {
        let is_direct = self.has(Bug::ChangeTooEarly) && from.voters.symmetric_difference(&target.voters).count() == 1;
        if is_direct { target.clone() } else { step }
    }

    pub(super) fn first_removed(self, from: LogIndex) -> LogIndex {
        if self.has(Bug::KeepTruncatedConfiguration) { LogIndex(u64::MAX) } else { from }
    }
}

/// Snapshots.
impl Bugs {
    pub(super) fn is_in_log(self, is_in_log: bool, last: EntryId, log: &Log) -> bool {
        if self.has(Bug::SnapshotKeepsConflict) {
            last.index <= log.last().index
        } else {
            is_in_log && !self.has(Bug::SnapshotDropsTail)
        }
    }

    pub(super) fn on_install(self, raft: &mut Raft, last: EntryId) {
        if self.has(Bug::SnapshotDropsTail) && raft.log.contains(last) {
            raft.truncate(last.index.next());
        }
    }

    pub(super) fn installed(self, configuration: Configuration, raft: &Raft) -> Configuration {
        if self.has(Bug::SnapshotWithoutConfiguration) { raft.configuration().clone() } else { configuration }
    }
}

/// Reads.
impl Bugs {
    pub(super) fn may_skip_confirmation(self, reader: Reader) -> bool {
        self.has(Bug::StaleRead) && matches!(reader, Reader::Own(_))
    }

    pub(super) fn knows_commit(self, knows_commit: bool) -> bool {
        knows_commit || self.has(Bug::ReadBeforeNoop)
    }

    pub(super) fn has_lease(self, has_lease: bool, lease: &Lease, now: Ticks) -> bool {
        if self.has(Bug::LeaseOutlivesTransfer) { lease.until.is_some_and(|until| now < until) } else { has_lease }
    }

    pub(super) fn counted_promise(self, promise: u64, own_timeout: u64) -> u64 {
        if self.has(Bug::LeaseByOwnTimeout) { own_timeout } else { promise }
    }

    pub(super) fn remembered(self, promised: u64) -> u64 {
        if self.has(Bug::ForgetPromise) { 0 } else { promised }
    }

    pub(super) fn confirmed_round(self, confirmed: Option<u64>, raft: &Raft) -> Option<u64> {
        let State::Leader(leadership) = &raft.state else { return confirmed };
        if !self.has(Bug::ReadQuorumOffByOne) {
            return confirmed;
        }
        let answered = |id| leadership.followers.get(id).map_or(leadership.round, |peer| peer.round_answered);
        let rounds: Vec<u64> = raft.configuration().voters.iter().map(answered).collect();
        let count = quorum::size(rounds.len()) - 1;
        Some(quorum::reached_by(rounds, count.max(1)))
    }

    pub(super) fn on_repeated_request(self, number: &mut u64) {
        if self.has(Bug::ReadAnswerReused) {
            *number -= 1;
        }
    }
}
