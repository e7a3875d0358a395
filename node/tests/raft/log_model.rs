//! Compares the log with a model of lists: what is in memory, what was handed to storage, and what is on disk.

use crate::alone::entry;
use node::raft::{Entry, EntryId, Log, LogIndex, Term};
use proptest::prelude::*;
use std::collections::VecDeque;

/// An operation on a log. Numbers are taken modulo the number of possible positions.
#[derive(Clone, Debug)]
enum Step {
    /// Appends `count` entries, whose term is `later` terms after the last one.
    Append { count: u64, later: u64 },
    /// Removes the entries from a position after the commit index on.
    Truncate { from: u64 },
    /// Hands all changes to storage.
    Write,
    /// Completes the oldest pending write.
    Persist,
    /// Commits more of the entries that were handed to storage.
    Commit { through: u64 },
    /// Compacts the log after a snapshot of some of the committed entries. Up to `kept` bytes of these entries stay in
    /// the log.
    Compact { through: u64, kept: usize },
    /// Replaces the whole log with a leader's snapshot, which ends `ahead` entries after the commit index.
    Replace { ahead: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (1u64..4, 0u64..3).prop_map(|(count, later)| Step::Append { count, later }),
        2 => any::<u64>().prop_map(|from| Step::Truncate { from }),
        4 => Just(Step::Write),
        4 => Just(Step::Persist),
        3 => any::<u64>().prop_map(|through| Step::Commit { through }),
        2 => (any::<u64>(), 0usize..100).prop_map(|(through, kept)| Step::Compact { through, kept }),
        1 => (1u64..6).prop_map(|ahead| Step::Replace { ahead }),
    ]
}

/// The entries after `base`, an entry of which only the id is known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct List {
    base: EntryId,
    entries: Vec<Entry>,
}

impl List {
    fn last(&self) -> EntryId {
        self.entries.last().map_or(self.base, |entry| entry.id)
    }

    fn holds(&self, id: EntryId) -> bool {
        self.base == id || self.entries.iter().any(|entry| entry.id == id)
    }

    fn behind(&self, index: LogIndex) -> Vec<Entry> {
        self.entries.iter().filter(|entry| entry.id.index > index).cloned().collect()
    }

    fn truncate(&mut self, from: LogIndex) {
        self.entries.retain(|entry| entry.id.index < from);
    }

    fn add(&mut self, entry: Entry) {
        assert_eq!(entry.id.index, self.last().index.next(), "what comes continues what is there");
        self.entries.push(entry);
    }

    fn begin_after(&mut self, last: EntryId) {
        *self = List { base: last, entries: if self.holds(last) { self.behind(last.index) } else { Vec::new() } };
    }
}

/// The changes that are handed to storage together, and the index up to which the log is durable once they are written.
struct Write {
    cut: Option<LogIndex>,
    snapshot: Option<EntryId>,
    entries: Vec<Entry>,
    through: LogIndex,
}

#[derive(Default)]
struct Model {
    memory: List,
    disk: List,
    writes: VecDeque<Write>,
    /// The last entry of the newest snapshot, and whether storage has yet to learn of it.
    snapshot: EntryId,
    is_snapshot_new: bool,
    /// The last index that was handed to storage and is still in the log.
    handed: LogIndex,
    commit: LogIndex,
}

impl Model {
    fn write(&mut self, log: &mut Log) {
        let (cut, entries) = log.take_unwritten();
        let snapshot = std::mem::take(&mut self.is_snapshot_new).then_some(self.snapshot);
        self.handed = self.memory.last().index;
        self.writes.push_back(Write { cut, snapshot, entries, through: self.handed });
    }

    /// Writes the oldest pending write to disk, in the order of its fields. Returns the index up to which the log is
    /// then durable.
    fn persist(&mut self) -> Option<LogIndex> {
        let Write { cut, snapshot, entries, through } = self.writes.pop_front()?;
        cut.into_iter().for_each(|cut| self.disk.truncate(cut));
        snapshot.into_iter().for_each(|last| self.disk.begin_after(last));
        entries.into_iter().for_each(|entry| self.disk.add(entry));
        Some(through)
    }

    /// Records that the entries after `through` were removed: pending writes no longer make that part of the log
    /// durable.
    fn clamp(&mut self, through: LogIndex) {
        self.handed = self.handed.min(through);
        self.writes.iter_mut().for_each(|write| write.through = write.through.min(through));
    }

    fn step(&mut self, log: &mut Log, step: Step, term: &mut u64) {
        match step {
            Step::Append { count, later } => {
                *term += later;
                for _ in 0..count {
                    let entry = entry(self.memory.last().index.0 + 1, *term);
                    log.append(std::slice::from_ref(&entry));
                    self.memory.add(entry);
                }
            }
            Step::Truncate { from } => {
                let from = LogIndex(self.commit.0 + 1 + from % (self.memory.last().index.0 - self.commit.0 + 1));
                // Only a later leader removes entries, and the entries that it appends are of a later term.
                *term += 1;
                log.truncate(from);
                self.memory.truncate(from);
                self.clamp(from.previous());
            }
            Step::Write => self.write(log),
            Step::Persist => self.persist().into_iter().for_each(|through| log.persisted(through)),
            Step::Commit { through } => {
                self.commit.0 += through % (self.handed.0.max(self.commit.0) - self.commit.0 + 1)
            }
            Step::Compact { through, kept } => {
                let through = LogIndex(through % (self.commit.0 + 1));
                if through > self.snapshot.index {
                    let before = self.memory.entries.iter().rev().filter(|entry| entry.id.index <= through);
                    let mut weight = 0;
                    let removed = before.skip_while(|entry| {
                        weight += entry.bytes();
                        weight <= kept
                    });
                    let base = removed.map(|entry| entry.id).next().unwrap_or(self.memory.base);
                    let last = self.memory.entries.iter().map(|entry| entry.id).find(|id| id.index == through);
                    (self.snapshot, self.is_snapshot_new) = (last.expect("it is in memory"), true);
                    log.compact(through, kept);
                    self.memory.begin_after(base);
                }
            }
            Step::Replace { ahead } => {
                *term += 1;
                let last = EntryId { term: Term(*term), index: LogIndex(self.commit.0 + ahead) };
                let committed = self.commit;
                self.clamp(committed);
                log.replace(last, committed);
                self.memory = List { base: last, entries: Vec::new() };
                (self.snapshot, self.is_snapshot_new, self.commit) = (last, true, last.index);
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1000, failure_persistence: None, ..ProptestConfig::default() })]

    /// The log contains the entries that were appended and neither truncated nor compacted. Storage receives only
    /// changes and snapshots, and ends up with the same entries. Everything that the log considers durable is on disk.
    #[test]
    fn the_log_agrees_with_a_list_and_a_disk(steps in prop::collection::vec(step(), 0..80)) {
        let mut log = Log::new(EntryId::default(), Vec::new());
        let mut model = Model::default();
        let mut term = 1;
        for step in steps {
            model.step(&mut log, step, &mut term);
            let memory = &model.memory;
            prop_assert_eq!((log.base(), log.last()), (memory.base, memory.last()));
            prop_assert!(log.slice(log.base().index.next(), LogIndex(u64::MAX), usize::MAX).eq(&memory.entries));
            for index in (0..memory.last().index.0 + 2).map(LogIndex) {
                prop_assert_eq!(log.entry(index), memory.entries.iter().find(|entry| entry.id.index == index));
                let most = Term(term.saturating_sub(index.0 % 3));
                let last = memory.entries.iter().map(|entry| entry.id).rfind(|id| id.index <= index && id.term <= most);
                prop_assert_eq!(log.last_with_term_at_most(index, most), last.unwrap_or(memory.base));
            }
            prop_assert!(log.has_unwritten() || model.handed == memory.last().index || memory.entries.is_empty());
            // The entries that the snapshot on disk covers are durable as well.
            for entry in memory.entries.iter().filter(|entry| entry.id.index <= log.durable()) {
                prop_assert!(entry.id.index <= model.disk.base.index || model.disk.holds(entry.id), "{} is durable", entry.id);
            }
            prop_assert!(log.durable() <= model.disk.last().index, "nothing is durable that is not there");
        }
        model.write(&mut log);
        while let Some(through) = model.persist() {
            log.persisted(through);
        }
        prop_assert_eq!(model.disk.base, model.snapshot);
        prop_assert_eq!(&model.disk.entries, &model.memory.behind(model.snapshot.index));
        prop_assert_eq!(log.durable(), log.last().index);
    }
}
