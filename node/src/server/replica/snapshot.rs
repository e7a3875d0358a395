//! When a snapshot is taken, and when one from the leader replaces the state.

use super::{super::snapshot::Report, Effect, Replica};
use crate::{kv::Store, raft::EntryId};

impl<C> Replica<C> {
    /// Handles a report about a snapshot that was written, sent or received.
    pub fn snapshot_reported(&mut self, report: Report) {
        if self.deferred.is_some() {
            return self.reports.push_back(report);
        }
        match report {
            Report::Taken { snapshot, bytes } => {
                self.schedule.taken(bytes);
                self.raft.compact(snapshot);
            }
            Report::NotTaken => {
                self.schedule.failed();
                self.take_snapshot_if_due();
            }
            Report::Unreadable { to, last } => {
                self.raft.chunk_failed(to, last);
                // If this is the newest snapshot, a newer one replaces the unreadable file.
                if last.index >= self.raft.status().snapshot && self.applied.index > last.index {
                    self.schedule.hurry();
                    self.take_snapshot_if_due();
                }
            }
            Report::Stored { from, term, last, offset, next } => {
                self.raft.chunk_stored(from, term, last, offset, next);
            }
            Report::Whole { from, term, snapshot, hash, state, bytes } => {
                let last = snapshot.last;
                match self.raft.install(from, term, snapshot) {
                    true => self.install(last, hash, state, bytes),
                    false => self.effects.push_back(Effect::Free(state)),
                }
            }
        }
    }

    /// Replaces the state by that of a snapshot, after the core has replaced its log.
    fn install(&mut self, last: EntryId, hash: u64, mut state: Box<Store>, bytes: u64) {
        tracing::info!(%last, bytes, "snapshot installed");
        std::mem::swap(&mut self.store, &mut state);
        self.applied = last;
        self.schedule.installed(bytes);
        self.effects.extend([Effect::Installed { hash }, Effect::Free(state)]);
        // It is unknown whether the snapshot contains the effects of these clients' entries, or of others at the same
        // indexes.
        self.give_up_writers(last.index);
    }

    /// Starts a snapshot of the present state if the schedule requires one.
    pub(super) fn take_snapshot_if_due(&mut self) {
        if !self.schedule.is_due() || self.deferred.is_some() {
            return;
        }
        self.schedule.begin();
        self.effects.push_back(Effect::TakeSnapshot {
            last: self.applied,
            configuration: self.raft.configuration_at(self.applied.index),
            state: Box::new(self.bugs.snapshot(self.store.snapshot())),
        });
    }
}
