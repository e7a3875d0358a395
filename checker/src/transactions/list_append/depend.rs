//! Adds the dependencies between transactions on lists, and checks their reads.

use super::{Lists, Longest};
use crate::history::Outcome;
use crate::transactions::anomaly::Anomaly;
use crate::transactions::explain;
use crate::transactions::graph::{Edges, reason};
use crate::transactions::history::{NONE, Op, by_key};

impl Lists<'_> {
    /// Checks each effective transaction, and adds all dependencies.
    pub fn depend(&mut self, edges: &mut Edges) {
        let (history, mut scratch) = (self.history, Vec::new());
        for id in history.ids() {
            if self.there[id as usize] {
                by_key(history.ops(id), &mut scratch, |key, ops| self.access(id, key, ops, edges));
            }
        }
        if history.has_rows() {
            self.depend_on_rows(edges);
        }
        self.last_readers.sort_unstable();
        self.unread.sort_unstable();
        self.unread.dedup();
        for key in 0..self.longest.len() {
            self.order(key, edges);
        }
        let (readers, unread) = (std::mem::take(&mut self.last_readers), std::mem::take(&mut self.unread));
        for of_key in unread.chunk_by(|one, other| one.0 == other.0) {
            let key = of_key[0].0;
            let from = readers.partition_point(|(other, _)| *other < key);
            let to = readers.partition_point(|(other, _)| *other <= key);
            let ids = |pairs: &[(u32, u32)]| pairs.iter().map(|(_, id)| *id).collect::<Vec<_>>();
            edges.all_before_all(&ids(&readers[from..to]), &ids(of_key), reason::RW);
        }
        self.find_lost_updates();
    }

    /// Checks the operations of a transaction on one key, and adds its dependencies.
    fn access(&mut self, id: u32, key: u32, ops: &[Op], edges: &mut Edges) {
        let (history, longest) = (self.history, self.longest[key as usize]);
        let mut writes = ops.iter().filter_map(|op| op.written());
        let has_readers = longest.is_order && longest.reader != NONE;
        if has_readers && writes.clone().any(|version| self.place[version as usize] == NONE) {
            self.unread.push((key, id));
        }
        if has_readers {
            // An element that the list lacks has the highest place.
            let is_swapped = |&(one, next): &(u32, u32)| self.place[next as usize] < self.place[one as usize];
            if let Some(pair) = writes.clone().zip(writes.clone().skip(1)).find(is_swapped) {
                let is_missing = self.place[pair.0 as usize] == NONE;
                self.findings
                    .add(Anomaly::ReorderedAppends, || explain::reordered(history, pair, longest.reader, is_missing));
            }
        }
        self.check_internal(id, ops, edges);
        let Some(&Op::List { start, len, .. }) = ops.first() else { return };
        let seen = history.elements(start, len);
        let has_writes = writes.clone().next().is_some();
        if let Some(own) = writes.find(|version| seen.contains(version)) {
            self.findings.add(Anomaly::FutureRead, || explain::future_read(history, id, own));
            return;
        }
        self.depend_on_last(id, seen, edges);
        if !longest.is_order || self.lasting_len(start, len) < len {
            return;
        }
        if has_writes {
            self.updates.push((key, len, id));
        }
        let behind = &history.elements(longest.start, longest.len)[len as usize..];
        let mut writers = behind.iter().map(|&version| history.version_of(version).writer);
        let next = writers.find(|&writer| self.happened_at_all(writer));
        match next {
            Some(next) => edges.add(id, next, reason::RW),
            None => self.last_readers.push((key, id)),
        }
    }

    /// Adds the dependency of a reader on the transaction that appended the last element of the list. Reports an
    /// anomaly if that transaction appended further elements to the list after it.
    fn depend_on_last(&mut self, id: u32, seen: &[u32], edges: &mut Edges) {
        let history = self.history;
        let Some(&last) = seen.last() else { return };
        let version = history.version_of(last);
        if version.writer != id && history.fate(last).is_some_and(|fate| fate != Outcome::Fail) {
            if !version.is_last {
                self.findings.add(Anomaly::IntermediateRead, || explain::intermediate(history, id, last));
            }
            edges.add(version.writer, id, reason::WR);
        }
    }

    /// Checks that each read follows from the earlier reads and appends of the same transaction.
    fn check_internal(&mut self, id: u32, ops: &[Op], edges: &mut Edges) {
        let history = self.history;
        let (mut base, mut own): (Option<&[u32]>, Vec<u32>) = (None, Vec::new());
        let mut is_unrepeatable = false;
        for (at, &op) in ops.iter().enumerate() {
            match op {
                Op::Write { version, .. } => own.push(version),
                Op::List { key, start, len } => {
                    let seen = history.elements(start, len);
                    let grown = base.is_none_or(|base| seen.len() == base.len() + own.len() && seen.starts_with(base));
                    if !grown || !seen.ends_with(&own) {
                        let is_missing =
                            |op: &Op| !op.is_read() && !op.version().is_some_and(|own| seen.contains(&own));
                        let is_own = !seen.ends_with(&own) || ops[..at].iter().any(is_missing);
                        let anomaly = if is_own { Anomaly::Internal } else { Anomaly::Unrepeatable };
                        if is_own || !is_unrepeatable {
                            self.findings.add(anomaly, || explain::internal(history, anomaly, id, key));
                        }
                        let is_seen = |op: &&Op| op.version().is_some_and(|version| seen.contains(&version));
                        if let Some(later) = ops[at..].iter().find(is_seen).and_then(|op| op.version()) {
                            self.findings.add(Anomaly::FutureRead, || explain::future_read(history, id, later));
                        }
                        self.depend_on_last(id, seen, edges);
                        if is_own {
                            return;
                        }
                        // Read-committed allows this read, and may forbid a later one.
                        is_unrepeatable = true;
                    }
                    (base, own) = (Some(seen), Vec::new());
                }
                Op::Value { .. } => {}
            }
        }
    }

    /// Adds the ww dependencies between the appends to a key.
    fn order(&mut self, key: usize, edges: &mut Edges) {
        let Longest { start, len, is_order, .. } = self.longest[key];
        if !is_order {
            return;
        }
        let mut last = NONE;
        for &version in self.history.elements(start, len) {
            let writer = self.history.version_of(version).writer;
            if self.happened_at_all(writer) {
                if last != NONE {
                    edges.add(last, writer, reason::WW);
                }
                last = writer;
            }
        }
        if last == NONE {
            return;
        }
        let from = self.unread.partition_point(|(other, _)| (*other as usize) < key);
        for &(_, writer) in self.unread[from..].iter().take_while(|(other, _)| *other as usize == key) {
            edges.add(last, writer, reason::WW);
        }
    }

    fn find_lost_updates(&mut self) {
        let history = self.history;
        self.updates.sort_unstable();
        for same in
            self.updates.chunk_by(|one, other| (one.0, one.1) == (other.0, other.1)).filter(|same| same.len() > 1)
        {
            let (key, one, other) = (same[0].0, same[0].2, same[1].2);
            self.findings.add(Anomaly::LostUpdate, || explain::lost_update(history, key, one, other));
        }
    }
}
