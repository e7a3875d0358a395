//! Derives the dependencies between transactions on registers, as far as the order of versions can be known (Elle,
//! section 4.2).
//!
//! **Effective transactions.** Transactions that succeeded, and those of unknown outcome whose writes were read.
//!
//! **Order of versions.** No value is written twice, so a value that was read identifies its writer. Nil comes before
//! all versions. If a transaction reads a version and then writes the same register, its last write directly follows
//! the version that it read, because no other write can come between them. Real time adds to this order (see
//! [`super::zones`]). Anomalies that depend on real time count only against models that respect it. Reads of several
//! keys add to it too (see [`fractured`]).
//!
//! **Dependencies.** ww: from the writer of a version to the writer of a later one. wr: from the writer of a version to
//! its reader. rw: from the reader of a version to the writer of a later one. Of the reads of a key in a transaction,
//! the first one counts if it precedes all of the transaction's writes to the key. For wr, each read also counts that
//! contradicts the earlier operations of the transaction, because it must have returned a version from outside.

mod fractured;
mod sessions;
mod why;

use super::anomaly::{Anomaly, Order};
use super::findings::{Edge, Finding, Findings};
use super::graph::{Edges, reason};
use super::history::{History, INITIAL, NONE, Op, by_key};
use super::zones::{self, Zone};
use crate::Precedence;
use crate::history::Outcome;
use fractured::Sighting;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;

/// The versions of the registers and the anomalies found in them.
#[derive(Debug)]
pub struct Registers<'a> {
    history: &'a History,
    there: Vec<bool>,
    pub(super) findings: Findings,
    /// For each version, the version that its writer had read before. `NONE` if it had read none.
    before: Vec<u32>,
    /// For each key, whether its versions have an order.
    has_order: Vec<bool>,
    /// The versions that were read: key, version, reader.
    reads: Vec<(u32, u32, u32)>,
    /// The zone of each version that is the last write of an effective transaction.
    zones: Vec<Zone>,
    /// Pairs of versions that a session met one after the other, each with the transaction that met the second.
    in_sessions: BTreeMap<(u32, u32), u32>,
    /// Pairs of writers whose order a reader of several keys shows.
    sightings: FxHashMap<(u32, u32), Sighting>,
}

impl<'a> Registers<'a> {
    /// Determines which transactions are effective.
    pub fn new(history: &'a History) -> Registers<'a> {
        let mut there: Vec<bool> = history.ids().map(|id| history.transaction(id).outcome == Outcome::Ok).collect();
        for id in history.ids() {
            for op in history.ops(id) {
                if let Op::Value { version, .. } = *op
                    && history.fate(version) == Some(Outcome::Info)
                {
                    there[history.version_of(version).writer as usize] = true;
                }
            }
        }
        Registers {
            history,
            there,
            findings: Findings::default(),
            before: vec![NONE; history.versions()],
            has_order: vec![true; history.keys()],
            reads: Vec::new(),
            zones: vec![Zone::default(); history.versions()],
            in_sessions: BTreeMap::new(),
            sightings: FxHashMap::default(),
        }
    }

    /// Returns whether a transaction is effective.
    pub fn is_there(&self, id: u32) -> bool {
        self.there[id as usize]
    }

    /// Checks each effective transaction, and adds all dependencies.
    pub fn depend(&mut self, edges: &mut Edges) {
        let (history, mut scratch) = (self.history, Vec::new());
        for id in history.ids() {
            if self.there[id as usize] {
                by_key(history.ops(id), &mut scratch, |key, ops| self.access(id, key, ops, edges));
            }
        }
        self.find_circles();
        self.reads.sort_unstable();
        let reads = std::mem::take(&mut self.reads);
        // The last writes of effective transactions, ordered by key and by the version that each replaced.
        let mut written: Vec<(u32, u32, u32)> = (0..self.before.len() as u32)
            .filter(|&version| self.counts(version))
            .map(|version| (history.version_of(version).key, self.before[version as usize], version))
            .collect();
        written.sort_unstable();
        for of_key in written.chunk_by(|one, other| one.0 == other.0) {
            let key = of_key[0].0;
            if !self.has_order[key as usize] {
                continue;
            }
            self.first_versions(key, of_key, &reads, edges);
            for same in of_key.chunk_by(|one, other| one.1 == other.1) {
                self.replaced(key, same, &reads, edges);
            }
            self.in_real_time(key, of_key, &reads, edges);
        }
        self.depend_on_whole_transactions(&reads, edges);
        self.reads = reads;
    }

    /// Returns whether a version is the last write of an effective transaction.
    fn counts(&self, version: u32) -> bool {
        let version = self.history.version_of(version);
        version.is_last && self.there[version.writer as usize]
    }

    fn writer(&self, version: u32) -> u32 {
        self.history.version_of(version).writer
    }

    /// Returns the readers of a version. `reads` must be sorted.
    fn readers(reads: &[(u32, u32, u32)], key: u32, version: u32) -> Vec<u32> {
        let from = reads.partition_point(|read| (read.0, read.1) < (key, version));
        reads[from..].iter().take_while(|read| (read.0, read.1) == (key, version)).map(|read| read.2).collect()
    }

    /// Checks the operations of a transaction on one key.
    fn access(&mut self, id: u32, key: u32, ops: &[Op], edges: &mut Edges) {
        let history = self.history;
        // The transaction's own last write, or its last read if it has not written yet.
        let mut known: Option<Op> = None;
        for (at, &op) in ops.iter().enumerate() {
            let before = known.filter(|before| op.is_read() && before.version() != op.version());
            if !(op.is_read() && known.is_some_and(|known| !known.is_read())) {
                known = Some(op);
            }
            let (Some(before), Some(version)) = (before, op.version()) else { continue };
            let anomaly = if before.is_read() { Anomaly::Unrepeatable } else { Anomaly::Internal };
            self.findings.add(anomaly, || super::explain::internal(history, anomaly, id, key));
            let is_own = |op: &Op| op.written() == Some(version);
            if version != INITIAL && !ops[..at].iter().any(is_own) {
                self.is_whole(id, version, edges);
            }
        }
        let last = ops.iter().rev().find_map(|op| op.written());
        if let Some(last) = last {
            self.zones[last as usize].meet(history, id);
        }
        let Some(&Op::Value { version, .. }) = ops.first() else { return };
        if version == INITIAL {
            self.reads.push((key, version, id));
            if let Some(last) = last {
                self.before[last as usize] = INITIAL;
            }
            return;
        }
        if !self.is_whole(id, version, edges) {
            return;
        }
        self.reads.push((key, version, id));
        self.zones[version as usize].meet(history, id);
        if let Some(last) = last {
            self.before[last as usize] = version;
        }
    }

    /// Returns whether a version that a transaction read is the last write of another effective transaction. Adds the
    /// dependency on its writer, and reports an anomaly if the version is not a valid one to read.
    fn is_whole(&mut self, id: u32, version: u32, edges: &mut Edges) -> bool {
        let history = self.history;
        let (anomaly, finding): (_, fn(&History, u32, u32) -> Finding) = match history.fate(version) {
            None => (Anomaly::GarbageRead, |history, id, version| {
                super::explain::read_of_nothing(history, Anomaly::GarbageRead, id, version)
            }),
            Some(Outcome::Fail) => (Anomaly::AbortedRead, |history, id, version| {
                super::explain::read_of_nothing(history, Anomaly::AbortedRead, id, version)
            }),
            Some(_) if self.writer(version) == id => (Anomaly::FutureRead, super::explain::future_read),
            Some(_) => {
                edges.add(self.writer(version), id, reason::WR);
                if history.version_of(version).is_last {
                    return true;
                }
                (Anomaly::IntermediateRead, super::explain::intermediate)
            }
        };
        self.findings.add(anomaly, || finding(history, id, version));
        false
    }

    /// Reports cycles of versions in which each replaced the previous one.
    fn find_circles(&mut self) {
        // Each version has at most one predecessor, so every path ends either at a first version or in one cycle.
        let mut looked = vec![NONE; self.before.len()];
        for first in 0..self.before.len() as u32 {
            let mut at = first;
            while (at as usize) < looked.len() && looked[at as usize] == NONE {
                looked[at as usize] = first;
                at = self.before[at as usize];
            }
            if (at as usize) < looked.len() && looked[at as usize] == first {
                self.circle(at);
            }
        }
    }

    fn circle(&mut self, first: u32) {
        let history = self.history;
        let key = history.version_of(first).key;
        self.has_order[key as usize] = false;
        let before = &self.before;
        self.findings.add(Anomaly::CyclicVersions(Order::Plain), || {
            let mut versions = vec![first];
            let mut at = before[first as usize];
            while at != first {
                versions.push(at);
                at = before[at as usize];
            }
            versions.reverse();
            let text: Vec<String> = versions.iter().map(|&version| history.version_text(version)).collect();
            let name = history.key_text(key);
            let before = |at: usize| (at + text.len() - 1) % text.len();
            let replaced =
                |at: usize| format!("T{} read {} from {name} and wrote {}", at + 1, text[before(at)], text[at]);
            let writer = |at: usize| history.version_of(versions[at]).writer;
            let edge = |at: usize| {
                let (from, to) = (writer(before(at)), writer(at));
                Edge { from, to, by: Precedence::Ww, key: Some(key), because: replaced(at) }
            };
            Finding {
                anomaly: Anomaly::CyclicVersions(Order::Plain),
                keys: vec![key],
                transactions: (0..text.len()).map(writer).collect(),
                summary: format!("each of the values {} of {name} replaced another of them", text.join(", ")),
                because: (0..text.len()).map(|at| replaced(at) + ".").collect(),
                edges: (0..text.len()).map(edge).collect(),
            }
        });
    }

    /// Adds the dependencies of transactions that read nil, which comes before all versions.
    fn first_versions(&self, key: u32, of_key: &[(u32, u32, u32)], reads: &[(u32, u32, u32)], edges: &mut Edges) {
        let mut writers: Vec<u32> = of_key.iter().map(|&(_, _, version)| self.writer(version)).collect();
        writers.sort_unstable();
        edges.all_before_all(&Self::readers(reads, key, INITIAL), &writers, reason::RW);
    }

    /// Adds the dependencies of versions that replaced the same version, and reports lost updates.
    fn replaced(&mut self, key: u32, same: &[(u32, u32, u32)], reads: &[(u32, u32, u32)], edges: &mut Edges) {
        let (history, before) = (self.history, same[0].1);
        if before == NONE {
            return;
        }
        let mut writers: Vec<u32> = same.iter().map(|&(_, _, version)| self.writer(version)).collect();
        writers.sort_unstable();
        if let [one, other, ..] = writers[..] {
            self.findings.add(Anomaly::LostUpdate, || super::explain::lost_update(history, key, one, other));
        }
        if before != INITIAL {
            writers.iter().for_each(|&writer| edges.add(self.writer(before), writer, reason::WW));
            edges.all_before_all(&Self::readers(reads, key, before), &writers, reason::RW);
        }
    }

    /// Adds the dependencies that follow from real time.
    fn in_real_time(&mut self, key: u32, of_key: &[(u32, u32, u32)], reads: &[(u32, u32, u32)], edges: &mut Edges) {
        let history = self.history;
        let versions: Vec<(u32, Zone)> =
            of_key.iter().map(|&(_, _, version)| (version, self.zones[version as usize])).collect();
        let pairs = match zones::order(&versions) {
            Ok(pairs) => pairs,
            Err((one, other)) => {
                let [one, other] = [(one, self.zones[one as usize]), (other, self.zones[other as usize])];
                let anomaly = Anomaly::CyclicVersions(Order::RealTime);
                return self.findings.add(anomaly, || zones::contradiction(history, one, other));
            }
        };
        for (before, after) in pairs {
            // Skips pairs that are known without real time.
            if self.before[after as usize] != before {
                let (why, writer) = (reason::REALTIME, self.writer(after));
                edges.add(self.writer(before), writer, reason::WW | why);
                Self::readers(reads, key, before).iter().for_each(|&id| edges.add(id, writer, reason::RW | why));
            }
        }
    }
}
