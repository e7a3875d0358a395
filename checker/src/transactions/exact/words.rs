//! Describes the proof that the transactions have no order.

use super::rules::{Dependency, Fact, Keys, Read};
use super::{Reads, WITHIN};
use crate::ordering::{Link, Proof, Why, Words};
use crate::transactions::anomaly::Anomaly;
use crate::transactions::findings::{Edge, Finding};
use crate::transactions::graph::reason;
use crate::transactions::history::{NONE, Op};
use crate::transactions::list_append::Doubt;
use crate::transactions::{Model, Versions, tell};

/// Returns the finding of a proof, or `None` if one of its edges cannot be derived again.
pub fn finding<'a>(
    keys: &Keys<'a>,
    versions: Option<&Versions<'_>>,
    proof: &Proof<Fact<'a>>,
    model: Model,
) -> Option<Finding> {
    // Without predicates, these two models are the same.
    let weakest = if model == Model::Serializable && !keys.history.has_rows() { Model::RepeatableRead } else { model };
    let (anomaly, summary) = (Anomaly::NoOrder(weakest), String::new());
    let (transactions, because, edges) = (Vec::new(), Vec::new(), Vec::new());
    let finding = Finding { anomaly, keys: Vec::new(), transactions, summary, because, edges };
    let mut telling = Telling { keys, versions, finding, is_derived: true };
    let mut because = proof.sentences(&mut telling);
    because.push(format!("So the transactions have no order that {} allows.", model.name()));
    let summary = "no order of the transactions explains what they read".to_owned();
    telling.is_derived.then_some(Finding { summary, because, ..telling.finding })
}

struct Telling<'a> {
    keys: &'a Keys<'a>,
    versions: Option<&'a Versions<'a>>,
    /// Collects the transactions, keys and edges that the sentences name.
    finding: Finding,
    is_derived: bool,
}

impl Telling<'_> {
    fn name(&mut self, id: u32) -> String {
        let all = &mut self.finding.transactions;
        let at = all.iter().position(|&other| other == id).unwrap_or(all.len());
        all.extend((at == all.len()).then_some(id));
        format!("T{}", at + 1)
    }

    fn names(&mut self, ids: &[u32]) -> String {
        Vec::from_iter(ids.iter().map(|&id| self.name(id))).join(", ")
    }

    fn key(&mut self, key: u32) -> String {
        if !self.finding.keys.contains(&key) {
            self.finding.keys.push(key);
        }
        self.keys.history.key_text(key)
    }

    /// Describes a read: `T1 read 5 from x`.
    fn read(&mut self, read: &Read<'_>) -> String {
        let history = self.keys.history;
        let seen = match read.op {
            Op::List { start, len, .. } => history.list_text(history.elements(start, len)),
            Op::Value { version, .. } | Op::Write { version, .. } => history.version_text(version),
        };
        format!("{} read {seen} from {}", self.name(read.reader), self.key(read.op.key()))
    }

    /// Describes a step on a row: `T1 found no row x`.
    fn found(&mut self, doubt: &Doubt) -> String {
        self.key(doubt.step.key);
        format!("{} {}", self.name(doubt.reader), self.keys.history.found_text(doubt.step))
    }

    fn dependency(&mut self, &Dependency { from, to, key, is_read }: &Dependency) -> String {
        let (from, to, key) = (self.name(from), self.name(to), self.key(key));
        if is_read { format!("{to} read {key} from {from}") } else { format!("{to} wrote {key} after {from}") }
    }

    fn edge(&mut self, (from, to): (u32, u32), why: u8) -> Option<String> {
        let (one, other) = (self.name(from), self.name(to));
        let edge: Edge = tell::edge(self.keys.history, self.versions, (from, to), why, (&one, &other))?;
        let words = match edge.key {
            Some(key) => {
                self.key(key);
                edge.because.clone()
            }
            None if why == reason::PROCESS => format!("one session did {one} and later {other}"),
            None => format!("{one} ended before {other} began"),
        };
        if !self.finding.edges.contains(&edge) {
            self.finding.edges.push(edge);
        }
        Some(words)
    }
}

impl<'a> Words<Fact<'a>> for Telling<'_> {
    fn node(&mut self, node: u32) -> String {
        let id = self.keys.id(node);
        let part = match self.keys.reads {
            Reads::Snapshot if node == self.keys.start(id) => "'s snapshot",
            Reads::Snapshot => "'s commit",
            _ => "",
        };
        self.name(id) + part
    }

    fn fact(&mut self, fact: &Fact<'a>) -> String {
        match fact {
            Fact::Misread(read, None) => format!("{}, which another transaction must have left there", self.read(read)),
            Fact::Misread(read, Some(writer)) => {
                let history = self.keys.history;
                let last = history.ops(*writer).iter().rfind(|op| !op.is_read() && op.key() == read.op.key());
                let value = last.and_then(|op| op.version()).map(|it| history.version_text(it)).unwrap_or_default();
                format!("{}, and not the {value} that {} wrote", self.read(read), self.name(*writer))
            }
            Fact::OtherBeginning(read, first) => {
                format!("{}, which it cannot if the first to append are {}", self.read(read), self.names(first))
            }
            Fact::Longer(read, first) if first.is_empty() => {
                format!("{}, which needs the appends of another transaction", self.read(read))
            }
            Fact::Longer(read, first) => {
                format!("{}, which needs more than the appends of {}", self.read(read), self.names(first))
            }
            Fact::Conflict(key, [one, other]) => {
                let (one, other) = (self.name(*one), self.name(*other));
                format!("{one} and {other} both wrote to {}, and therefore cannot overlap", self.key(*key))
            }
            Fact::Found(doubt) => format!("{}, which another transaction must have created", self.found(doubt)),
            Fact::NotFound { doubts, deleters, holders } => {
                let found = Vec::from_iter(doubts.iter().map(|doubt| self.found(doubt))).join(" and ");
                let deleters = Vec::from_iter(deleters.iter().map(|&id| self.name(id))).join(" or ");
                let deleted = if deleters.is_empty() { deleters } else { format!(", or after {deleters} deleted it") };
                let holders = self.names(holders);
                let held = if holders.is_empty() { holders } else { format!("; for {holders} it was not yet deleted") };
                format!("{found}, which is right only before the appends that made such a row{deleted}{held}")
            }
            Fact::Missed(read, path) => {
                let (source, read) = (self.keys.source(read), self.read(read));
                let read = if source == NONE { read } else { format!("{read} ({}'s version)", self.name(source)) };
                let missed = self.name(path[0].from);
                let path = Vec::from_iter(path.iter().map(|step| self.dependency(step))).join(" and ");
                format!("{read}, which must not be older than what {missed} wrote there if {path}")
            }
        }
    }

    fn given(&mut self, path: &[Link]) -> Vec<String> {
        // The edges between transactions. An edge that leaves a hub continues the one before it, and two edges of a
        // session say no more than their ends.
        let mut edges: Vec<((u32, u32), u8)> = Vec::new();
        for link in path {
            let (Why::Given(why), to) = (link.why, self.keys.id(link.to)) else { continue };
            match edges.last_mut() {
                _ if why == WITHIN => {}
                Some(last) if why == reason::ON || why == reason::PROCESS && last.1 == why => last.0.1 = to,
                _ => edges.push(((self.keys.id(link.from), to), why)),
            }
        }
        let reasons: Option<Vec<String>> = edges.into_iter().map(|(ids, why)| self.edge(ids, why)).collect();
        self.is_derived &= reasons.is_some();
        reasons.unwrap_or_default()
    }
}
