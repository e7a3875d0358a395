//! Collects the first violation of each property in each partition. One bug often gives thousands.

use super::{
    partition::{At, History, Partition, Polled, Sent},
    read::quoted,
};
use crate::{
    Violation, WitnessOperation,
    history::{Operation, Outcome},
    property::Property,
};
use std::collections::{BTreeMap, BTreeSet};

/// A step of an operation, in words.
pub type Shown = (At, String);

pub struct Findings<'a> {
    history: &'a History<'a>,
    violations: Vec<Violation>,
    known: BTreeSet<(&'a str, &'static str)>,
    allowed: BTreeMap<&'static str, u64>,
}

impl<'a> Findings<'a> {
    pub fn new(history: &'a History<'a>) -> Findings<'a> {
        Findings { history, violations: Vec::new(), known: BTreeSet::new(), allowed: BTreeMap::new() }
    }

    /// `proof` returns what has happened, and the steps that show it.
    pub fn accuse(
        &mut self,
        partition: &'a Partition<'a>,
        property: Property,
        proof: impl FnOnce() -> (String, Vec<Shown>),
    ) {
        if !self.known.insert((&partition.name, property.name())) {
            return;
        }
        let (what, steps) = proof();
        let mut texts = BTreeMap::<At, Vec<String>>::new();
        for (at, text) in steps {
            let of_operation = texts.entry(at).or_default();
            if !of_operation.contains(&text) {
                of_operation.push(text);
            }
        }
        let shown = texts.into_iter().map(|(at, texts)| witness(&self.history.operations[at], &texts)).collect();
        let summary = format!("in the partition `{}`, {what}", partition.name);
        self.violations.push(Violation::listing(property.name(), (&partition.name, "[]"), summary, shown));
    }

    /// Counts an anomaly that the promise allows, or that the history cannot tell from correct behaviour.
    pub fn allow(&mut self, anomaly: &'static str) {
        *self.allowed.entry(anomaly).or_default() += 1;
    }

    /// Adds the findings of another partition.
    pub fn append(&mut self, other: Findings<'a>) {
        self.violations.extend(other.violations);
        for (anomaly, count) in other.allowed {
            *self.allowed.entry(anomaly).or_default() += count;
        }
    }

    pub fn finish(self) -> (Vec<Violation>, BTreeMap<&'static str, u64>) {
        (self.violations, self.allowed)
    }
}

fn witness(operation: &Operation, steps: &[String]) -> WitnessOperation {
    let outcome = match operation.outcome {
        Outcome::Ok => "",
        Outcome::Fail => " (failed)",
        Outcome::Info => " (outcome unknown)",
    };
    WitnessOperation::of(operation, steps.join(", ") + outcome)
}

impl History<'_> {
    /// Returns the read that proves the commit of a transaction, if its client has not learnt of that.
    pub fn shown_fate(&self, at: At) -> Vec<Shown> {
        match (self.operations[at].outcome, self.shown_sends[at]) {
            (Outcome::Info, Some((key, send))) => {
                let partition = &self.partitions[key];
                vec![partition.shown_send(&partition.sends[send]), partition.shown_reader(send)]
            }
            _ => Vec::new(),
        }
    }
}

impl Partition<'_> {
    pub fn shown_send(&self, send: &Sent<'_>) -> Shown {
        let mut text = format!("send {} to {}", quoted(send.value), self.name);
        match (send.own_outcome, send.offset) {
            (Some(outcome), _) => text += &format!(" → {}", outcome.name()),
            (None, Some(offset)) => text += &format!(" → offset {offset}"),
            (None, None) => {}
        }
        (send.at, text)
    }

    pub fn shown_read(&self, at: At, record: &Polled<'_>) -> Shown {
        let verb = if self.audit.as_ref().is_some_and(|(audit, _)| *audit == at) { "audit" } else { "poll" };
        (at, format!("{verb} {} → {} at offset {}", self.name, quoted(record.value), record.offset))
    }

    /// Returns the first read of a record that has been read.
    pub fn shown_reader(&self, send: usize) -> Shown {
        let (at, record) = self.reads().find(|(_, record)| record.send == Some(send)).expect("it has a reader");
        self.shown_read(at, record)
    }
}
