//! Log replication: sections 5.3 and 5.4.2. First the leader's side, then the follower's.

use super::{
    core::Raft,
    message::{Body, Statement},
    progress::{Pace, Progress},
    quorum::PerNode,
    ready::Event,
    state::State,
    types::{Entry, EntryId, LogIndex, NodeId, Payload, Version},
};

impl Raft {
    /// Appends an entry to the leader's own log. A leader never changes its log in any other way (Leader Append-Only).
    pub(super) fn append_own(&mut self, payload: Payload) -> EntryId {
        let id = EntryId { term: self.term(), index: self.log.last().index.next() };
        let entry = Entry { id, payload };
        let configures = matches!(entry.payload, Payload::Configuration(_));
        let State::Leader(leadership) = &mut self.state else { unreachable!("only a leader makes entries") };
        leadership.uncommitted_bytes += entry.bytes();
        self.log.append(std::slice::from_ref(&entry));
        self.trace_append(std::slice::from_ref(&entry));
        if configures {
            self.note_configurations(std::slice::from_ref(&entry));
            self.trace_configuration();
            self.follow_members();
        }
        id
    }

    /// Sends an empty append to every follower, to show that the leader is alive (section 5.2).
    pub(super) fn heartbeat(&mut self) {
        let State::Leader(leadership) = &mut self.state else { return };
        leadership.heartbeat_due = self.now + self.config.heartbeat;
        self.forget_removed();
        self.begin_lease_round();
        // Messages of the current round may have been lost, so begin the next one without waiting for its confirmation.
        self.begin_round();
        for peer in self.followers() {
            self.send_append(peer, false);
        }
    }

    pub(super) fn followers(&self) -> PerNode<NodeId> {
        let State::Leader(leadership) = &self.state else { return PerNode::new() };
        leadership.followers.keys().copied().collect()
    }

    /// Returns the position up to which a follower's log is known to match this leader's and to be durable (Figure 2,
    /// matchIndex).
    pub fn matched(&self, follower: NodeId) -> Option<LogIndex> {
        let State::Leader(leadership) = &self.state else { return None };
        leadership.followers.get(&follower).map(|progress| progress.matched)
    }

    /// Returns the greatest value that a quorum of the configuration in force has reached. `own` is the value of this
    /// leader, and `value` returns that of a follower. A leader without a vote does not count (section 6).
    pub(super) fn reached<T: Ord + Copy + Default>(&self, own: T, value: impl Fn(&Progress) -> T) -> Option<T> {
        let State::Leader(leadership) = &self.state else { return None };
        self.config.bugs.electorate(self.configuration()).reached(|id| match leadership.followers.get(&id) {
            Some(progress) => value(progress),
            None if id == self.config.id => own,
            None => T::default(),
        })
    }

    /// Sends each follower the entries that it lacks, as far as its pace allows, and begins a round of read
    /// confirmation if a read waits for one. It runs once for all inputs since the last [`Raft::ready`], so that
    /// entries are sent in batches.
    pub(super) fn send_appends(&mut self) {
        let State::Leader(leadership) = &self.state else { return };
        // Only one round runs at a time. All reads that arrive during a round share the next one.
        if leadership.awaits_round() && self.confirmed_round() == Some(leadership.round) {
            self.begin_round();
        }
        let last = self.log.last().index;
        let window = self.config.window;
        for peer in self.followers() {
            loop {
                let State::Leader(leadership) = &self.state else { return };
                let progress = &leadership.followers[&peer];
                if progress.is_ready(window, last) {
                    self.send_append(peer, true);
                } else {
                    if progress.round_sent < leadership.round {
                        self.send_append(peer, false);
                    }
                    break;
                }
            }
            self.request_chunk(peer);
        }
        self.confirm_reads();
    }

    /// Sends one append to a follower, with or without entries.
    pub(super) fn send_append(&mut self, peer: NodeId, with_entries: bool) {
        let commit = self.commit;
        let State::Leader(leadership) = &mut self.state else { return };
        let round = leadership.round;
        let Some(progress) = leadership.followers.get_mut(&peer) else { return };
        let index = progress.next.previous();
        if !matches!(progress.pace, Pace::Snapshot { .. })
            && self.log.term(index).is_none()
            && let Some(snapshot) = &self.snapshot
        {
            progress.begin_snapshot(snapshot.last);
        }
        let (prev, entries) = match (&progress.pace, self.log.term(index)) {
            (Pace::Probe { .. } | Pace::Replicate { .. }, Some(term)) if with_entries => {
                let entries = self.log.slice(progress.next, self.log.last().index, self.config.append_bytes_max);
                (EntryId { term, index }, entries.cloned().collect())
            }
            (Pace::Probe { .. } | Pace::Replicate { .. }, Some(term)) => (EntryId { term, index }, Vec::new()),
            // A follower that receives a snapshot gets heartbeats that match any log, and that confirm nothing about
            // its log.
            _ => (EntryId::default(), Vec::new()),
        };
        if let Some(last) = entries.last() {
            progress.sent(last.id.index, entries.iter().map(Entry::bytes).sum());
        }
        progress.round_sent = round;
        progress.commit_sent = progress.commit_sent.max(commit.min(LogIndex(prev.index.0 + entries.len() as u64)));
        let entries = self.config.bugs.sent_entries(entries, prev, self);
        // The leader may send its entries before they are durable here, because it does not count its own copy until
        // then.
        self.send_now(peer, Body::Append { prev, entries, commit, round });
    }

    /// Records what a follower stated about itself in its answer to `round`.
    pub(super) fn take_statement(&mut self, from: NodeId, round: u64, statement: Statement) {
        let State::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.followers.get_mut(&from) else { return };
        progress.statement = statement;
        self.take_promise(from, round, statement.promise);
    }

    /// Returns the latest version that all members are known to understand.
    pub fn members_version(&self) -> Version {
        let State::Leader(leadership) = &self.state else { return Version::FIRST };
        let others = self.configuration().members().into_iter().filter(|&id| id != self.config.id);
        let version = |id| leadership.followers.get(&id).map_or(Version::FIRST, |peer| peer.statement.version);
        others.map(version).fold(Version::OWN, Version::min)
    }

    /// Records that a follower's log matches up to `matched`.
    pub(super) fn take_accepted(&mut self, from: NodeId, matched: LogIndex, round: u64) {
        let (base, last) = (self.log.base().index, self.log.last().index);
        let State::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.followers.get_mut(&from) else { return };
        progress.heard = self.now;
        progress.round_answered = progress.round_answered.max(round);
        let matched = self.config.bugs.accepted(matched, progress.next);
        progress.accepted(matched.min(last), base);
        self.advance_commit();
        self.advance_transfer();
        self.confirm_reads();
    }

    /// Handles the rejection of an append, because the follower's log lacks the entry before the sent ones. `hint` is
    /// the last entry of the follower that could match. The leader continues from the last entry of its own log that
    /// could match, too. This skips one term per round trip (section 5.3).
    pub(super) fn take_rejected(&mut self, from: NodeId, prev: LogIndex, hint: EntryId, round: u64) {
        self.config.bugs.on_rejected(self, from, hint, round);
        let retry = self.log.last_with_term_at_most(hint.index, hint.term).index.min(hint.index);
        let State::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.followers.get_mut(&from) else { return };
        // The follower rejected the entries, but not the leader, so the response still confirms the round.
        progress.heard = self.now;
        progress.round_answered = progress.round_answered.max(round);
        progress.rejected(prev, retry);
        self.confirm_reads();
    }

    /// Counts the leader's own copy of the log, as far as it is durable.
    pub(super) fn acknowledge_own(&mut self) {
        let (term, index) = (self.term(), self.config.bugs.own_matched(self.log.durable(), &self.log));
        let State::Leader(leadership) = &mut self.state else { return };
        if index > leadership.matched {
            leadership.matched = index;
            self.trace(Event::Ack { term, index });
            self.advance_commit();
            self.advance_transfer();
        }
    }

    /// Commits the entries that a quorum has (Figure 2, the last rule for leaders).
    fn advance_commit(&mut self) {
        let State::Leader(leadership) = &self.state else { return };
        let Some(index) = self.reached(leadership.matched, |progress| progress.matched) else { return };
        let index = self.config.bugs.replicated(index, self);
        // An entry of an earlier term may be on a quorum and still be overwritten (Figure 8). Only entries of the
        // leader's own term are committed by counting copies, together with all entries before them (section 5.4.2).
        let is_own = self.config.bugs.is_own_term(self.log.term(index) == Some(self.term()));
        if index <= self.commit || !is_own {
            return;
        }
        let own_term = self.term();
        let newly = self.log.slice(self.commit.next(), index, usize::MAX);
        // `uncommitted_bytes` does not include entries of earlier terms.
        let bytes: usize = newly.filter(|entry| entry.id.term == own_term).map(Entry::bytes).sum();
        let State::Leader(leadership) = &mut self.state else { return };
        leadership.uncommitted_bytes -= bytes;
        self.commit_to(index);
        self.index_reads();
        self.advance_configuration();
    }

    /// Handles an append of the current term on a follower (Figure 2, AppendEntries).
    pub(super) fn answer_append(
        &mut self,
        from: NodeId,
        prev: EntryId,
        entries: &[Entry],
        commit: LogIndex,
        round: u64,
    ) {
        if !self.hear_leader(from) {
            return;
        }
        if !self.log.contains(prev) {
            let hint = self.log.last_with_term_at_most(prev.index, prev.term);
            return self.send_dependent(from, Body::AppendRejected { prev: prev.index, hint, round });
        }
        self.reconcile(prev, entries);
        // Later entries were not compared with the leader's log, so they are neither acknowledged nor committed.
        let matched = LogIndex(prev.index.0 + entries.len() as u64);
        self.commit_to(commit.min(self.config.bugs.committable(matched, &self.log)));
        let matched = self.config.bugs.acknowledged(matched, &self.log);
        if entries.is_empty() && self.is_term_durable() {
            // Answer a heartbeat at once, with the part of the log that is already durable. If the response waited for
            // writes in progress, a node with a slow disk would look like a failed node.
            let message = self.message(from, self.accepted(matched.min(self.log.durable()), round));
            self.release(message);
        } else {
            self.send_dependent(from, self.accepted(matched, round));
        }
    }

    /// Returns the acknowledgement of an append or a snapshot.
    pub(super) fn accepted(&self, matched: LogIndex, round: u64) -> Body {
        let statement = Statement { version: Version::OWN, promise: self.config.promise(), is_full: self.is_full };
        Body::AppendAccepted { matched, round, statement }
    }

    /// Records a message from the leader of the current term. Returns `false` if the sender cannot be that leader.
    pub(super) fn hear_leader(&mut self, from: NodeId) -> bool {
        if matches!(self.state, State::Leader(_)) {
            // This node leads the current term. Election Safety excludes a second leader, so ignore the sender.
            return false;
        }
        if self.leader() != Some(from) {
            self.become_follower(self.term(), Some(from));
        }
        self.leader_heard = Some(self.now);
        // An earlier promise, from before a restart, may be longer.
        self.bound_until = self.bound_until.max(self.now + self.config.promise());
        self.restart_election_timer();
        true
    }

    /// Makes the log contain `entries` after `prev`. Only a conflict removes existing entries: the entries of a delayed
    /// or repeated message are already present, and later entries must stay (section 5.3).
    fn reconcile(&mut self, prev: EntryId, entries: &[Entry]) {
        self.config.bugs.on_append(self, prev);
        let present = entries.iter().take_while(|entry| self.log.contains(entry.id)).count();
        let Some(first) = entries.get(present) else { return };
        if first.id.index <= self.log.last().index {
            assert!(
                first.id.index > self.commit,
                "the leader's entry {} conflicts with a committed one: {} is broken",
                first.id,
                "Leader Completeness",
            );
            self.truncate(first.id.index);
        }
        let new = &entries[present..];
        self.log.append(new);
        self.trace_append(new);
        if self.note_configurations(new) {
            self.trace_configuration();
        }
    }

    fn trace_append(&mut self, entries: &[Entry]) {
        if !self.config.is_traced {
            return;
        }
        // Merge consecutive appends into one event, so that a batch takes one line of the trace.
        if let Some(Event::Append { entries: before }) = self.ready.events.last_mut() {
            before.extend_from_slice(entries);
        } else {
            self.ready.events.push(Event::Append { entries: entries.to_vec() });
        }
    }
}
