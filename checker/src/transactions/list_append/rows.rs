//! Derives the dependencies of predicate reads and deletions.
//!
//! A row is absent, then grows, and may at last be deleted. The reader of histories has made sure that all appends to a
//! row were acknowledged before its deletion began. So the predicate "has at least c elements" changes at most twice: with
//! the append of element c, and with the deletion.
//!
//! A transaction that found a row comes after its first append (wr), and before its deletion (rw). One that did not find
//! it comes before the append of element c (rw), or after the deletion (wr). It cannot have seen a deletion that began
//! after its own end. Where both remain possible, the step is a [`Doubt`], which the search for an order decides.
//!
//! A `delete` of unknown outcome has no answer to judge. It may have removed the row or not.

mod meaning;
mod words;

pub use meaning::Meaning;

use super::Lists;
use crate::history::Outcome;
use crate::transactions::anomaly::Anomaly;
use crate::transactions::graph::{Edges, reason};
use crate::transactions::history::rows::{Answer, Function, RowStep};
use crate::transactions::history::{NONE, Op};
use std::collections::BTreeMap;

/// The effective transactions that wrote one row.
#[derive(Clone, Debug, Default)]
pub struct Row {
    /// In ascending order, each with the number of its elements.
    pub appenders: Vec<(u32, u32)>,
    /// Those of them with an element that no read returned.
    pub unread: Vec<u32>,
    /// The number of all their elements.
    length: u32,
    /// The position of their last completion.
    end: u64,
    /// A failed transaction that appended to the row.
    failed: Option<u32>,
    /// The transaction that certainly deleted the row.
    pub deleter: Option<u32>,
    /// The deleter alone, or else the transactions of unknown outcome that tried to delete the row.
    pub possible_deleters: Vec<u32>,
}

/// A step whose answer has several explanations.
#[derive(Clone, Copy, Debug)]
pub struct Doubt {
    pub reader: u32,
    pub step: RowStep,
    /// The number of elements that the reader had appended to the row before.
    pub own: u32,
    /// Whether real time leaves one explanation, whose edge is in the graph.
    pub is_settled_by_time: bool,
}

impl Lists<'_> {
    /// Determines the writers of each row, unless that has been done.
    pub fn find_rows(&mut self) {
        if !self.rows.is_empty() {
            return;
        }
        self.rows = vec![Row::default(); self.history.keys()];
        self.find_deleters();
        self.admit_unknown_writers();
        for id in self.history.ids() {
            for op in self.history.ops(id) {
                if let Op::Write { key, version } = *op {
                    self.add_append(id, key, version);
                }
            }
        }
    }

    fn find_deleters(&mut self) {
        let history = self.history;
        for id in history.ids() {
            for step in history.rows(id) {
                let row = &mut self.rows[step.key as usize];
                match row.deleter {
                    None if step.has_deleted() => (row.deleter, row.possible_deleters) = (Some(id), vec![id]),
                    None if step.answer == Answer::Unknown && row.possible_deleters.last() != Some(&id) => {
                        row.possible_deleters.push(id);
                    }
                    Some(first) if step.has_deleted() && first != id => {
                        let finding = || words::deleted_twice(history, step.key, [first, id]);
                        self.findings.add(Anomaly::DuplicateDeletion, finding);
                    }
                    _ => {}
                }
            }
        }
    }

    /// Makes the transactions of unknown outcome effective that may explain why a row was found or not. That closes no
    /// cycle: unless an answer needs such a transaction, no edge leaves it, and it can come last.
    fn admit_unknown_writers(&mut self) {
        let history = self.history;
        let mut lacks_creator = vec![false; history.keys()];
        for step in history.ids().flat_map(|id| history.rows(id)).filter(|step| step.answer == Answer::Present) {
            lacks_creator[step.key as usize] = self.longest[step.key as usize].len == 0;
        }
        for id in history.ids().filter(|&id| history.transaction(id).outcome == Outcome::Info) {
            let may_create = history.ops(id).iter().any(|op| lacks_creator[op.key() as usize]);
            let may_delete = history.rows(id).iter().any(|step| self.row(step.key).deleter.is_none());
            self.there[id as usize] |= may_create || may_delete;
        }
    }

    fn add_append(&mut self, id: u32, key: u32, version: u32) {
        let (row, transaction) = (&mut self.rows[key as usize], self.history.transaction(id));
        if transaction.outcome == Outcome::Fail {
            row.failed = Some(id);
        }
        if !self.there[id as usize] {
            return;
        }
        match row.appenders.last_mut() {
            Some((last, count)) if *last == id => *count += 1,
            _ => row.appenders.push((id, 1)),
        }
        if self.place[version as usize] == NONE && row.unread.last() != Some(&id) {
            row.unread.push(id);
        }
        row.length += 1;
        row.end = row.end.max(transaction.ret);
    }

    pub fn row(&self, key: u32) -> &Row {
        &self.rows[key as usize]
    }

    /// Checks the steps on rows, and adds their dependencies.
    pub(super) fn depend_on_rows(&mut self, edges: &mut Edges) {
        for row in &self.rows {
            if let Some(deleter) = row.deleter {
                row.appenders.iter().for_each(|&(appender, _)| edges.add(appender, deleter, reason::WW));
            }
        }
        for &(key, reader) in &self.last_readers {
            if let Some(deleter) = self.row(key).deleter {
                edges.add(reader, deleter, reason::RW);
            }
        }
        let mut before_unread: BTreeMap<(u32, u8), Vec<u32>> = BTreeMap::new();
        for id in self.history.ids() {
            for (index, &step) in self.history.rows(id).iter().enumerate() {
                match self.meaning(id, index) {
                    Meaning::BeforeUnread => before_unread.entry((step.key, overlooking(step))).or_default().push(id),
                    meaning => self.depend_on_step(id, step, meaning, edges),
                }
            }
        }
        for ((key, why), mut readers) in before_unread {
            readers.dedup();
            edges.all_before_all(&readers, &self.row(key).unread, why);
        }
    }

    fn depend_on_step(&mut self, id: u32, step: RowStep, meaning: Meaning, edges: &mut Edges) {
        let (history, &Row { deleter, failed, .. }) = (self.history, self.row(step.key));
        let doubt = Doubt { reader: id, step, own: 0, is_settled_by_time: false };
        match meaning {
            Meaning::Nothing | Meaning::BeforeUnread => {}
            Meaning::Wrong(anomaly) => self.findings.add(anomaly, || words::wrong(history, anomaly, id, step, failed)),
            Meaning::Before(version) => edges.add(id, history.version_of(version).writer, overlooking(step)),
            Meaning::Exists { creator } => {
                match creator {
                    Some(creator) => edges.add(creator, id, reason::WR),
                    None => self.doubts.push(doubt),
                }
                if let Some(deleter) = deleter {
                    edges.add(id, deleter, overlooking(step));
                }
            }
            Meaning::DeletedOrStale => {
                if let Some(deleter) = deleter {
                    edges.add(deleter, id, reason::WR | reason::REALTIME);
                }
                self.doubts.push(Doubt { is_settled_by_time: deleter.is_some(), ..doubt });
            }
            Meaning::Open { own } => self.doubts.push(Doubt { own, ..doubt }),
        }
    }
}

/// Returns the reasons of an edge from a step to a write that would have changed its answer.
fn overlooking(step: RowStep) -> u8 {
    if step.function == Function::Read { reason::RW } else { reason::RW | reason::PREDICATE }
}
