//! Applies committed entries to the state.
//!
//! The replica applies a few quick entries itself. It leaves all others to another thread, as a [`Batch`] that takes the
//! state with it: changing a copy would be several times slower. Until the state is back, the core goes on sending
//! heartbeats and replicating. Later entries, queries and snapshots wait.

use super::{Effect, Replica};
use crate::{
    kv::{Budget, Command, Query, Reply, Size, Store},
    raft::{Bugs, Entry, Payload, Role},
};

/// Committed entries that take long, with the state before the first one.
#[derive(Debug)]
pub struct Batch {
    store: Store,
    entries: Vec<Entry>,
    bugs: Bugs,
}

/// The state after a [`Batch`], and the reply to each of its entries.
#[derive(Debug)]
pub struct AppliedBatch {
    store: Store,
    replies: Vec<(Entry, Reply)>,
}

/// The queries that wait while a [`Batch`] has the state.
pub(super) struct Deferred<C> {
    pub queries: Vec<(Query, C)>,
    /// The size of the state before the batch.
    pub size: Size,
}

impl Batch {
    pub fn apply(self) -> AppliedBatch {
        let Batch { mut store, entries, bugs } = self;
        let apply = |entry| {
            let reply = command(&entry, bugs).map_or_else(|reply| reply, |command| store.apply(&command));
            (entry, reply)
        };
        let replies = entries.into_iter().map(apply).collect();
        AppliedBatch { store, replies }
    }
}

/// Returns the command in an entry, or the reply to an entry that has none.
fn command(entry: &Entry, bugs: Bugs) -> Result<Command<&[u8]>, Reply> {
    let Payload::Command(bytes) = &entry.payload else { return Err(Reply::Ok) };
    // All replicas see the same bytes, and so return the same error.
    let refuse = |error| Reply::Error(format!("ERR entry {} is no command: {error}", entry.id));
    Command::decode(bytes).map(|command| bugs.executed(command)).map_err(refuse)
}

impl<C> Replica<C> {
    /// Takes the state back after an [`Effect::Apply`], and answers the queries that have waited for it.
    ///
    /// # Panics
    /// If there was no such effect.
    pub fn batch_applied(&mut self, batch: AppliedBatch) {
        let Deferred { queries, .. } = self.deferred.take().expect("a batch has the state");
        self.store = batch.store;
        let unwanted = batch.replies.into_iter().filter_map(|(entry, reply)| self.note_applied(&entry, reply));
        let unwanted = Reply::Array(unwanted.collect());
        if unwanted.is_long() {
            self.effects.push_back(Effect::Free(Box::new(unwanted)));
        }
        self.answer_queries(queries);
        self.take_snapshot_if_due();
    }

    /// Takes the next step after a batch, and returns whether there was one. Reports about snapshots come first, or a
    /// steady stream of batches would keep them waiting. The effects of each must be carried out before the next one.
    pub(super) fn resume(&mut self) -> bool {
        if self.deferred.is_some() {
            return false;
        }
        let Some(report) = self.reports.pop_front() else { return self.raft.hold_committed(false) };
        self.snapshot_reported(report);
        true
    }

    pub(super) fn apply(&mut self, mut entries: Vec<Entry>) {
        let Some(last) = entries.last().map(|entry| entry.id.index) else { return };
        self.effects.push_back(Effect::TraceApplied(last));
        let mut budget = Budget::default();
        let Some(first_long) = entries.iter().position(|entry| !self.apply_if_quick(entry, &mut budget)) else {
            return;
        };
        let size = self.store.size();
        let batch =
            Batch { store: std::mem::take(&mut self.store), entries: entries.split_off(first_long), bugs: self.bugs };
        self.deferred = Some(Deferred { queries: Vec::new(), size });
        self.raft.hold_committed(true);
        self.effects.push_back(Effect::Apply(Box::new(batch)));
    }

    /// Tells the core of a durable write, and returns whether it did.
    ///
    /// A follower that is far behind with applying waits with this, or its log could grow without limit. Its leader sees
    /// a slow disk: heartbeats are answered, entries are not, and the window fills. Votes do not wait.
    pub(super) fn report_durable(&mut self) -> bool {
        let raft = &self.raft;
        let waits = || raft.role() == Role::Follower && raft.leader().is_some() && raft.is_far_behind();
        let Some(number) = self.durable.take_if(|_| !waits()) else { return false };
        self.raft.persisted(number);
        true
    }

    /// Applies an entry if the budget is enough for it, and returns whether it was.
    fn apply_if_quick(&mut self, entry: &Entry, budget: &mut Budget) -> bool {
        if !budget.spend_on_bytes(entry.bytes()) {
            return false;
        }
        let reply = match command(entry, self.bugs) {
            Ok(command) if !budget.spend_on_command(&command, entry.bytes(), &self.store) => return false,
            Ok(command) => {
                let before = self.store.frees_much(&command).then(|| Box::new(self.store.clone()));
                let reply = self.store.apply(&command);
                self.effects.extend(before.map(|state| Effect::Free(state)));
                reply
            }
            Err(reply) => reply,
        };
        self.note_applied(entry, reply);
        true
    }

    /// Returns the reply if no client waits for it.
    fn note_applied(&mut self, entry: &Entry, reply: Reply) -> Option<Reply> {
        assert_eq!(entry.id.index, self.applied.index.next(), "entries are applied in order, each once");
        self.applied = entry.id;
        self.counts.applied += 1;
        self.schedule.applied(entry.bytes());
        self.answer_writer(entry.id, reply)
    }
}
