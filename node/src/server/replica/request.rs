//! The requests of clients, and the answers to them.

use super::{Answer, Effect, Replica};
use crate::{
    kv::{Budget, EncodedCommand, Query, Reply},
    raft::{EntryId, LogIndex, NodeId, NotLeader, ProposeError, Raft, ReadState, Role, TransferError, Version},
    transport::PAYLOAD_BYTES_MAX,
};

/// The maximum length of a command in the log. A leader could never replicate a command that does not fit in a frame,
/// nor any entry after it. The limits on a client's requests are much lower; this check is the last one before the log.
pub const COMMAND_BYTES_MAX: usize = 16 << 20;
// An append also contains a header, and possibly other entries.
const _: () = assert!(COMMAND_BYTES_MAX + (4 << 20) < PAYLOAD_BYTES_MAX);

/// The reply to send when the core allows a read.
#[derive(Debug)]
pub enum Reading {
    /// The result of this query.
    Query(Query),
    /// `OK`, for a membership change that is in effect already. The read confirms that this node is still the leader.
    Granted,
}

impl<C> Replica<C> {
    /// Handles a command, which changes the state.
    pub fn write(&mut self, command: impl Into<EncodedCommand>, client: C) {
        if self.is_full && self.raft.leader() == Some(self.id) && self.raft.transfer_target().is_none() {
            return self.answer(client, Answer::Full);
        }
        let EncodedCommand { bytes, since } = command.into();
        if since > Version::FIRST && self.raft.leader() == Some(self.id) && since > self.raft.members_version() {
            let why = "not all members are known to run a version that has this command; not executed";
            return self.refuse(client, why);
        }
        if bytes.len() > COMMAND_BYTES_MAX {
            return self.answer(client, Answer::TooLong);
        }
        match self.raft.propose(bytes) {
            Ok(id) => self.writers.push_back((id, client)),
            Err(ProposeError::NotLeader(not)) => self.redirect(client, not.leader),
            // Another node will soon be the leader, but it is not certain yet which one.
            Err(ProposeError::Transferring) => self.redirect(client, None),
            Err(ProposeError::Busy { .. }) => self.answer(client, Answer::Busy),
        }
    }

    /// Handles a linearizable read, which only the leader answers.
    pub fn read(&mut self, query: Query, client: C) {
        self.start_read(Raft::read_index, Reading::Query(query), client);
    }

    /// Handles a linearizable read that this node answers even if it is not the leader.
    pub fn read_here(&mut self, query: Query, client: C) {
        self.start_read(Raft::read_index_anywhere, Reading::Query(query), client);
    }

    /// Handles a read that this node answers from its present state, which may be out of date.
    pub fn read_stale(&mut self, query: Query, client: C) {
        self.counts.stale_reads += query.count() as u64;
        self.answer_queries([(query, client)]);
    }

    /// Answers as many queries as are quick together. Other threads answer the rest, from a copy of the state. A long
    /// query gets its own thread, so that the quick ones do not wait for it.
    pub(super) fn answer_queries(&mut self, queries: impl IntoIterator<Item = (Query, C)>) {
        if let Some(deferred) = &mut self.deferred {
            return deferred.queries.extend(queries);
        }
        let (mut budget, mut rest) = (Budget::default(), Vec::new());
        for (query, client) in queries {
            if self.store.is_long(&query) {
                self.effects.push_back(Effect::AnswerQueries(vec![(query, client)], Box::new(self.store.clone())));
            } else if budget.spend_on_query(&query, &self.store) {
                self.answer(client, Answer::Reply(self.store.query(&query)));
            } else {
                rest.push((query, client));
            }
        }
        if !rest.is_empty() {
            self.effects.push_back(Effect::AnswerQueries(rest, Box::new(self.store.clone())));
        }
    }

    /// Handles a request to make a node the leader.
    pub fn transfer(&mut self, target: NodeId, client: C) {
        match self.raft.transfer(target) {
            Ok(()) => self.transfers.push((target, client)),
            Err(TransferError::NotLeader(not)) => self.redirect(client, not.leader),
            Err(error) => self.refuse(client, error),
        }
    }

    /// If this node is the leader, transfers the leadership to a reachable voter. Returns the target, if there is one.
    pub fn hand_over(&mut self, is_reachable: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        self.raft.hand_over(is_reachable)
    }

    pub(super) fn start_read(
        &mut self,
        start: fn(&mut Raft, u64) -> Result<(), NotLeader>,
        reading: Reading,
        client: C,
    ) {
        self.last_context += 1;
        match start(&mut self.raft, self.last_context) {
            Ok(()) => drop(self.readers.insert(self.last_context, (reading, client))),
            Err(not) => self.redirect(client, not.leader),
        }
    }

    /// Answers the client that waits for an entry. If another entry has replaced the client's, the outcome is reported
    /// as unknown: the index alone does not prove that the command failed. Returns the reply if no client gets it.
    pub(super) fn answer_writer(&mut self, id: EntryId, reply: Reply) -> Option<Reply> {
        self.give_up_writers(id.index.previous());
        if self.writers.front().is_some_and(|(waiting, _)| waiting.index == id.index)
            && let Some((waiting, client)) = self.writers.pop_front()
        {
            if self.bugs.is_own_entry(waiting == id) {
                self.answer(client, Answer::Reply(reply));
                return None;
            }
            self.answer(client, Answer::Unknown);
        }
        Some(reply)
    }

    /// Tells the clients that wait for an entry up to `through` that its outcome is unknown.
    pub(super) fn give_up_writers(&mut self, through: LogIndex) {
        while self.writers.front().is_some_and(|(waiting, _)| waiting.index <= through)
            && let Some((_, client)) = self.writers.pop_front()
        {
            self.answer(client, Answer::Unknown);
        }
    }

    pub(super) fn answer_reads(&mut self, allowed: Vec<ReadState>, refused: Vec<u64>) {
        let mut queries = smallvec::SmallVec::<[_; 1]>::with_capacity(allowed.len());
        for read in allowed {
            debug_assert!(
                read.index <= self.applied.index || self.deferred.is_some(),
                "the core hands out entries before it allows reads of them"
            );
            let Some((reading, client)) = self.readers.remove(&read.context) else { continue };
            match reading {
                Reading::Query(query) => {
                    self.counts.reads += query.count() as u64;
                    queries.push((query, client));
                }
                Reading::Granted => self.answer(client, Answer::Reply(Reply::Ok)),
            }
        }
        self.answer_queries(queries);
        for context in refused {
            if let Some((_, client)) = self.readers.remove(&context) {
                self.redirect(client, self.raft.leader());
            }
        }
    }

    /// Answers the operators whose leadership transfer has ended, and returns whether there are any. It succeeded if
    /// this node is no longer the leader.
    pub(super) fn end_transfers(&mut self) -> bool {
        if self.transfers.is_empty() || self.raft.transfer_target().is_some() {
            return false;
        }
        let leads = self.raft.role() == Role::Leader;
        for (target, client) in std::mem::take(&mut self.transfers) {
            match leads && target != self.id {
                true => {
                    self.refuse(client, format_args!("{target} did not take the leadership within an election timeout"))
                }
                false => self.answer(client, Answer::Reply(Reply::Ok)),
            }
        }
        true
    }

    /// Answers the clients that wait for uncommitted entries, because this node has lost the leadership, and cannot find
    /// out any more what becomes of them.
    pub(super) fn give_up_requests(&mut self) {
        let (leader, bugs) = (self.raft.leader(), self.bugs);
        let commit = self.raft.status().commit;
        let committed = self.writers.partition_point(|(waiting, _)| waiting.index <= commit);
        let count = bugs.count_told(self.writers.len() - committed);
        let writers = self.writers.drain(committed..committed + count).map(|(_, client)| client);
        let clients = writers.chain(self.changes.drain(..).map(|(_, client)| client));
        self.effects.extend(clients.map(|client| bugs.outcome(Effect::Answer(client, Answer::Unknown), leader)));
        self.enrolment = None;
        // These changes have not begun.
        self.effects.extend(self.wishes.drain(..).map(|(_, client)| Effect::Redirect(client, leader)));
    }

    pub(super) fn answer(&mut self, client: C, answer: Answer) {
        self.effects.push_back(Effect::Answer(client, answer));
    }

    pub(super) fn refuse(&mut self, client: C, why: impl std::fmt::Display) {
        self.answer(client, Answer::Reply(Reply::Error(format!("ERR {why}"))));
    }

    pub(super) fn redirect(&mut self, client: C, leader: Option<NodeId>) {
        self.effects.push_back(Effect::Redirect(client, leader));
    }
}
