//! The rules for which writes must be durable before which messages are sent (Figure 2: "updated on stable storage
//! before responding"), with asynchronous writes.
//!
//! The core hands its writes to storage and continues to work. Storage reports later which writes are durable
//! ([`Raft::persisted`]). Votes, acknowledgements and candidacies are messages that other nodes may rely on. They wait
//! until everything that the node had decided by then is durable.

use super::{
    core::Raft,
    message::{Body, Message},
    ready::{Event, Write},
    state::State,
    types::{LogIndex, NodeId},
};

/// A write in progress, and the messages that wait for it.
#[derive(Debug)]
pub(super) struct Pending {
    number: u64,
    /// The position up to which the log is durable once the write is complete. It is lowered if the log is truncated
    /// before.
    pub through: LogIndex,
    has_hard_state: bool,
    messages: Vec<Message>,
}

impl Raft {
    /// Records that the write with this number and all earlier ones are durable. Sends the messages that waited for
    /// them.
    pub fn persisted(&mut self, number: u64) {
        self.is_full = false;
        while self.pending.front().is_some_and(|pending| pending.number <= number) {
            let Some(pending) = self.pending.pop_front() else { break };
            self.log.persisted(pending.through);
            for message in pending.messages {
                self.release(message);
            }
        }
        self.acknowledge_own();
    }

    /// Handles a report that storage is full and will try again. A leader then has to refuse commands, so it hands over if
    /// the other nodes can elect a leader and commit entries without it.
    pub fn storage_full(&mut self) {
        self.is_full = true;
        let is_dispensable = self.reached(false, |progress| self.can_store(progress)) == Some(true);
        if !self.config.bugs.may_drop_unstored(self) && is_dispensable {
            self.hand_over(|_| true);
        }
    }

    /// Sends a message that other nodes may rely on, once everything that this node has decided so far is durable.
    pub(super) fn send_dependent(&mut self, to: NodeId, body: Body) {
        let message = self.message(to, body);
        if self.config.bugs.may_send_early(&message) {
            return self.release(message);
        }
        wait(&mut self.dependent, message);
    }

    /// Sends a message that depends on no write in progress.
    pub(super) fn send_now(&mut self, to: NodeId, body: Body) {
        let message = self.message(to, body);
        self.ready.messages.push(message);
    }

    /// Returns whether the current term and vote are durable.
    pub(super) fn is_term_durable(&self) -> bool {
        self.written == self.config.bugs.stored(self.hard_state)
            && !self.pending.iter().any(|pending| pending.has_hard_state)
    }

    /// Combines all changes for storage into one write, and attaches the messages that depend on it.
    pub(super) fn gather_write(&mut self) {
        let stored = self.config.bugs.stored(self.hard_state);
        let hard_state = (stored != self.written).then_some(stored);
        if hard_state.is_none() && self.unwritten_snapshot.is_none() && !self.log.has_unwritten() {
            let messages = std::mem::take(&mut self.dependent);
            // There is nothing new to write. The messages depend at most on the writes in progress, so they wait for
            // the last one.
            match self.pending.back_mut() {
                Some(last) => messages.into_iter().for_each(|message| wait(&mut last.messages, message)),
                None => messages.into_iter().for_each(|message| self.release(message)),
            }
            return;
        }
        self.written = stored;
        self.last_number += 1;
        let (truncate_from, entries) = self.log.take_unwritten();
        self.pending.push_back(Pending {
            number: self.last_number,
            through: self.log.last().index,
            has_hard_state: hard_state.is_some(),
            messages: std::mem::take(&mut self.dependent),
        });
        let snapshot = self.unwritten_snapshot.take();
        self.ready.write = Some(Write { number: self.last_number, hard_state, truncate_from, snapshot, entries });
        self.config.bugs.on_write(self);
    }

    /// Removes the log from a position on.
    pub(super) fn truncate(&mut self, from: LogIndex) {
        self.log.truncate(from);
        // Writes in progress may contain the removed entries. Their completion must not make the new entries at the
        // same positions count as durable: those need a write of their own.
        self.clamp_pending(from.previous());
        self.ready.events.push(Event::Truncate { from });
        if self.configurations.truncate(self.config.bugs.first_removed(from)) {
            self.trace_configuration();
        }
    }

    /// Ensures that the completion of the writes in progress marks no position after `through` as durable.
    pub(super) fn clamp_pending(&mut self, through: LogIndex) {
        for pending in &mut self.pending {
            pending.through = pending.through.min(through);
        }
    }

    /// Sends a message that other nodes will rely on, unless its term has ended. A message of an earlier term may no
    /// longer be true of the current log, and no node needs it.
    pub(super) fn release(&mut self, message: Message) {
        let message = self.config.bugs.released(message, self.term());
        if message.term < self.term() {
            return;
        }
        match message.body {
            Body::AppendAccepted { matched, .. } => {
                self.trace(Event::Ack { term: message.term, index: matched });
            }
            // The election ended while the vote was written, so this candidate needs no more votes.
            Body::Vote { .. } if !matches!(self.state, State::Candidate { .. }) => return,
            Body::VoteResponse { granted: true } => {
                self.ready.events.push(Event::Vote { term: message.term, candidate: message.to });
            }
            _ => {}
        }
        if message.to == self.config.id {
            // A candidate's vote for itself counts like any other vote, and only once it is durable.
            self.take_vote(message.to, true);
        } else {
            self.ready.messages.push(message);
        }
    }
}

/// Adds a message to those that wait for a write. An accepted append replaces earlier ones to the same leader that it
/// covers. Otherwise responses to heartbeats would accumulate without limit while the disk hangs.
fn wait(messages: &mut Vec<Message>, message: Message) {
    if let Body::AppendAccepted { matched, round, .. } = message.body {
        messages.retain(|earlier| {
            let is_covered =
                matches!(earlier.body, Body::AppendAccepted { matched: m, round: r, .. } if m <= matched && r <= round);
            !(is_covered && earlier.to == message.to && earlier.term == message.term)
        });
    }
    messages.push(message);
}
