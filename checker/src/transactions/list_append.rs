//! Derives the dependencies between transactions on lists. The longest list that was read of a key gives the order of
//! its versions (Elle, section 3).
//!
//! **Effective transactions.** Transactions that succeeded, and those of unknown outcome whose appends were read. All
//! others of unknown outcome are ignored.
//!
//! **Order of versions.** A list only grows, so in any serial order each list that was read is a prefix of all later
//! ones. The longest one gives the order of its elements. Appends of effective transactions that are not in the longest
//! list came later, in an unknown order. If the lists of a key are not prefixes of each other, or if a list contains an
//! element twice, the key has no order, and no ww or rw dependencies. The appends of one transaction must be in the
//! list in their own order.
//!
//! **Dependencies.** ww: from each append to the next one. wr: from the append of the last element of a list to the
//! reader of the list. rw: from the reader of a list to the transaction that appended the next element. Of the reads of
//! a key in a transaction, the first one counts if it precedes all of the transaction's appends to the key. The other
//! reads must follow from the first one and from the transaction itself. One that does not follow counts for wr.

mod depend;
mod fates;
mod rows;
mod why;

pub use rows::{Doubt, Meaning};

use super::anomaly::Anomaly;
use super::explain::finding;
use super::findings::{Finding, Findings};
use super::history::{History, NONE, Op};
use crate::history::Outcome;

/// The order of the lists' elements and the anomalies found in them.
#[derive(Debug)]
pub struct Lists<'a> {
    history: &'a History,
    /// Whether the promise lets reads see appends that are rolled back later.
    may_be_dirty: bool,
    longest: Vec<Longest>,
    /// The index of each version in the longest list, or `NONE` if the list does not contain it.
    place: Vec<u32>,
    /// For each transaction, whether it is effective.
    there: Vec<bool>,
    pub(super) findings: Findings,
    /// Keys with the transactions that read all ordered appends of the key.
    last_readers: Vec<(u32, u32)>,
    /// Keys with the transactions that appended an element that the longest list does not contain.
    unread: Vec<(u32, u32)>,
    /// Transactions that read a list and appended to it: key, length of the list, transaction.
    updates: Vec<(u32, u32, u32)>,
    /// The writers of each key. Empty until [`Lists::find_rows`] has run.
    rows: Vec<rows::Row>,
    pub(super) doubts: Vec<Doubt>,
}

/// The longest list of a key that was read.
#[derive(Clone, Copy, Debug)]
struct Longest {
    start: u32,
    len: u32,
    reader: u32,
    /// Whether this list gives the order of the key's versions.
    is_order: bool,
}

impl<'a> Lists<'a> {
    /// Determines the order of each key, and which transactions are effective.
    pub fn new(history: &'a History, may_be_dirty: bool) -> Lists<'a> {
        let none = Longest { start: 0, len: 0, reader: NONE, is_order: true };
        let there = history.ids().map(|id| history.transaction(id).outcome == Outcome::Ok).collect();
        let mut lists = Lists {
            history,
            may_be_dirty,
            longest: vec![none; history.keys()],
            place: vec![NONE; history.versions()],
            there,
            findings: Findings::default(),
            last_readers: Vec::new(),
            unread: Vec::new(),
            updates: Vec::new(),
            rows: Vec::new(),
            doubts: Vec::new(),
        };
        lists.find_longest();
        lists.find_orders();
        lists.find_fates();
        if history.has_rows() {
            lists.find_rows();
        }
        lists
    }

    /// Returns the longest list that was read of a key.
    pub fn ordered(&self, key: u32) -> &'a [u32] {
        let Longest { start, len, .. } = self.longest[key as usize];
        self.history.elements(start, len)
    }

    /// Returns the elements of the longest list that come before a version.
    pub fn ordered_before(&self, version: u32) -> &'a [u32] {
        let ordered = self.ordered(self.history.version_of(version).key);
        ordered.get(..self.place[version as usize] as usize).unwrap_or(ordered)
    }

    /// Returns every list that was read: transaction, key, start and length.
    fn reads(&self) -> impl Iterator<Item = (u32, u32, u32, u32)> + use<'a> {
        let history = self.history;
        history.ids().filter(move |&id| history.transaction(id).outcome == Outcome::Ok).flat_map(move |id| {
            history.ops(id).iter().filter_map(move |op| match *op {
                Op::List { key, start, len } => Some((id, key, start, len)),
                _ => None,
            })
        })
    }

    /// Returns the length of a list without the elements at its end that may have been rolled back since.
    fn lasting_len(&self, start: u32, len: u32) -> u32 {
        if !self.may_be_dirty {
            return len;
        }
        let is_dirty = |version: &&u32| matches!(self.history.fate(**version), Some(Outcome::Fail | Outcome::Info));
        len - self.history.elements(start, len).iter().rev().take_while(is_dirty).count() as u32
    }

    fn find_longest(&mut self) {
        for (reader, key, start, len) in self.reads() {
            let len = self.lasting_len(start, len);
            let longest = &mut self.longest[key as usize];
            if longest.reader == NONE || len > longest.len {
                *longest = Longest { start, len, reader, is_order: true };
            }
        }
    }

    fn find_orders(&mut self) {
        let history = self.history;
        for key in 0..self.longest.len() {
            let Longest { start, len, reader, .. } = self.longest[key];
            for (at, &version) in (0..).zip(history.elements(start, len)) {
                if self.place[version as usize] != NONE {
                    self.longest[key].is_order = false;
                    self.duplicate(reader, key as u32, version);
                }
                self.place[version as usize] = at;
            }
        }
        for (id, key, start, len) in self.reads() {
            let longest = self.longest[key as usize];
            let lasting = self.lasting_len(start, len);
            let (here, there) = (history.elements(start, lasting), history.elements(longest.start, lasting));
            if here == there && lasting == len {
                continue;
            }
            let mut sorted = history.elements(start, len).to_vec();
            sorted.sort_unstable();
            match sorted.windows(2).find(|pair| pair[0] == pair[1]) {
                Some(twice) => self.duplicate(id, key, twice[0]),
                None if here == there => continue,
                None => self.incompatible(id, key, here),
            }
            self.longest[key as usize].is_order = false;
        }
    }

    fn duplicate(&mut self, id: u32, key: u32, version: u32) {
        let history = self.history;
        self.findings.add(Anomaly::DuplicateElements, || {
            let (name, element) = (history.key_text(key), history.version_text(version));
            let because = format!("At most one transaction appended {element} to {name}, and once.");
            finding(Anomaly::DuplicateElements, key, vec![id], format!("T1 read {element} twice in {name}"), because)
        });
    }

    fn incompatible(&mut self, id: u32, key: u32, here: &[u32]) {
        let (history, longest) = (self.history, self.longest[key as usize]);
        self.findings.add(Anomaly::IncompatibleOrder, || {
            let there = history.elements(longest.start, longest.len);
            let at = here.iter().zip(there).position(|(one, other)| one != other).unwrap_or(0);
            let [one, other] = [here[at], there[at]].map(|version| history.version_text(version));
            let name = history.key_text(key);
            Finding {
                anomaly: Anomaly::IncompatibleOrder,
                keys: vec![key],
                // Both reads may belong to the same transaction.
                transactions: if id == longest.reader { vec![id] } else { vec![id, longest.reader] },
                summary: format!("two reads of {name} have {one} and {other} at the same place"),
                because: vec![
                    format!(
                        "Place {} of a list that was read of {name} holds {one}, and of another one {other}.",
                        at + 1
                    ),
                    "A list only grows at its end, so that one of two lists begins with the other.".to_owned(),
                ],
                edges: Vec::new(),
            }
        });
    }

    /// Leaves only those transactions effective that succeeded. Where reads may be dirty, a read of an append does not
    /// show that its transaction committed.
    pub fn distrust_reads(&mut self) {
        self.there = self.history.ids().map(|id| self.history.transaction(id).outcome == Outcome::Ok).collect();
    }

    /// Returns whether a transaction is effective.
    pub fn is_there(&self, id: u32) -> bool {
        self.there[id as usize]
    }

    fn happened_at_all(&self, writer: u32) -> bool {
        writer != NONE && self.there[writer as usize]
    }
}
