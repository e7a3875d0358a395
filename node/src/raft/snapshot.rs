//! Log compaction (section 7 of the paper). The core does not know the content of a snapshot, only the last entry whose
//! effect it includes, and the configuration in force at that entry.
//!
//! A node may take a snapshot at any time ([`Raft::compact`]). A leader sends its newest snapshot to a follower that
//! lacks entries which are no longer in the log. It sends one chunk at a time, each after the response to the previous
//! one, and repeats a chunk that is not answered. The follower's storage assembles the chunks and reports where the
//! next one must begin, so chunks may be lost, repeated, or sent by a former leader. When the complete snapshot is
//! durable, [`Raft::install`] replaces the log with it.
//!
//! The core never reads or stores the content. It asks its caller to send the chunks that a follower needs
//! ([`ChunkRequest`]), and passes on the chunks that it receives ([`ReceivedChunk`]).

use super::{
    configuration::{Configurations, Placed},
    core::Raft,
    message::Body,
    ready::{ChunkRequest, Event, ReceivedChunk},
    state::State,
    types::{EntryId, LogIndex, NodeId, Snapshot, Term},
};

impl Raft {
    /// Records a new, durable snapshot of this node. The log may then begin after it.
    ///
    /// Ignores a snapshot that is not newer than the newest one: while it was written, one from the leader was
    /// installed. Also ignores a snapshot without voters: a node that has joined, but has not reached the first
    /// configuration in its log, does not know the initial one.
    ///
    /// # Panics
    /// If the snapshot includes entries that were not handed out to be applied.
    pub fn compact(&mut self, snapshot: Snapshot) {
        let last = snapshot.last;
        if last.index <= self.snapshot_index() || snapshot.configuration.voters.is_empty() {
            return;
        }
        assert!(last.index <= self.handed_out, "a snapshot holds what was applied, and nothing else");
        self.ready.events.push(Event::Compact { last });
        self.unwritten_snapshot = Some(last);
        self.configurations.compact(last.index);
        self.ready.removed.push(self.log.compact(last.index, self.config.log_bytes_kept));
        self.snapshot = Some(snapshot);
    }

    fn snapshot_index(&self) -> LogIndex {
        self.snapshot.as_ref().map(|snapshot| snapshot.last.index).unwrap_or_default()
    }

    /// Requests the chunk that a follower needs now, if any.
    pub(super) fn request_chunk(&mut self, to: NodeId) {
        let (now, term, patience) = (self.now, self.term(), self.config.election_timeout.1);
        let State::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.followers.get_mut(&to) else { return };
        if let Some((last, offset)) = progress.take_chunk(now, patience) {
            self.ready.chunks_to_send.push(ChunkRequest { to, term, last, offset });
        }
    }

    /// Handles a follower's response to a chunk.
    pub(super) fn take_chunk_taken(&mut self, from: NodeId, last: EntryId, offset: u64, next: u64) {
        let State::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.followers.get_mut(&from) else { return };
        progress.heard = self.now;
        progress.chunk_taken(last, offset, next);
    }

    /// Handles a report that a requested chunk cannot be read. The follower gets the newest snapshot from its
    /// beginning, after the usual wait.
    pub fn chunk_failed(&mut self, to: NodeId, last: EntryId) {
        let Some(newest) = self.snapshot.as_ref().map(|snapshot| snapshot.last) else { return };
        let State::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.followers.get_mut(&to) else { return };
        progress.restart_snapshot(last, newest);
    }

    /// Handles a part of a snapshot from the leader of the current term on a follower.
    pub(super) fn answer_chunk(&mut self, chunk: ReceivedChunk) {
        if !self.hear_leader(chunk.from) {
            return;
        }
        if self.has(chunk.last) {
            self.accept_snapshot(chunk.from, chunk.last);
        } else {
            self.ready.received_chunks.push(chunk);
        }
    }

    /// Returns whether this node already has everything that a snapshot includes, because its log contains the
    /// snapshot's last entry or is committed up to there. In the second case, the term of that entry does not matter.
    fn has(&self, last: EntryId) -> bool {
        last.index <= self.commit || self.config.bugs.is_in_log(self.log.contains(last), last, &self.log)
    }

    /// Informs the leader that this node has everything up to `last` and needs no snapshot for it. Later entries stay
    /// in the log (section 7).
    fn accept_snapshot(&mut self, from: NodeId, last: EntryId) {
        // A snapshot includes only committed entries.
        self.commit_to(last.index);
        self.send_dependent(from, self.accepted(self.commit, 0));
    }

    /// Handles a report that storage has processed the chunk at `offset` and needs the one at `next`. If storage has
    /// lost earlier chunks, for example in a restart, `next` is the position of the first lost one.
    pub fn chunk_stored(&mut self, from: NodeId, term: Term, last: EntryId, offset: u64, next: u64) {
        if term == self.term() && self.leader() == Some(from) {
            self.send_dependent(from, Body::ChunkTaken { last, offset, next });
        }
    }

    /// Handles a complete and durable snapshot from a leader. Returns whether it replaces the log. If so, the caller
    /// must replace the state machine now. If the node already has those entries by other means, it keeps its log.
    ///
    /// The sender need not be the leader any more, because a snapshot includes only committed entries.
    pub fn install(&mut self, from: NodeId, term: Term, snapshot: Snapshot) -> bool {
        let last = snapshot.last;
        let is_wanted = !self.has(last) && !matches!(self.state, State::Leader(_));
        if is_wanted {
            let committed = self.commit;
            self.config.bugs.on_install(self, last);
            self.clamp_pending(committed);
            self.ready.removed.push(self.log.replace(last, committed));
            self.unwritten_snapshot = Some(last);
            let configuration = self.config.bugs.installed(snapshot.configuration.clone(), self);
            self.configurations = Configurations::new(Placed { index: last.index, configuration });
            self.snapshot = Some(snapshot);
            self.ready.events.push(Event::Install { last });
            self.trace_configuration();
            (self.commit, self.handed_out) = (last.index, last.index);
        }
        if term == self.term() && self.leader() == Some(from) {
            self.accept_snapshot(from, last);
        }
        is_wanted
    }
}
