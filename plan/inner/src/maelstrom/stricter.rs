//! The notes on verdicts that are stricter than Maelstrom's. Each has a row in docs/reference/maelstrom.md.

use super::models::Demand;
use serde_json::Value;
use std::collections::BTreeSet;
use whitewater_model::{
    checker::{
        Broadcast, Budget, Checker as _, IMPOSSIBLE_VALUE, Linearizability, MessageLog, Record, Results, Verdict,
        WriteCycles, promise::Eventual, property::Property, transactions::models::Model,
    },
    exit::Exit,
    history::{MISMATCH, Operation, Outcome},
    test::Test,
};

/// The checkers and properties that Maelstrom's documents demand, each with the reason why its checker may pass them.
const ALWAYS: [(&str, &str, &str); 11] = [
    (Broadcast::NAME, Broadcast::UNDELIVERED, "it looks only at the read that starts last"),
    (Broadcast::NAME, Broadcast::DUPLICATED, "it allows a read to have an element twice"),
    (Broadcast::NAME, IMPOSSIBLE_VALUE, "it allows elements that no client has added"),
    (Eventual::NAME, IMPOSSIBLE_VALUE, "it looks only at the final reads, and lets an addition count after any error"),
    (Eventual::NAME, Property::Convergence.name(), "it does not compare the nodes"),
    (MessageLog::NAME, MessageLog::COMMITTED, "it never looks at committed offsets"),
    (MessageLog::NAME, IMPOSSIBLE_VALUE, "it allows messages that no client has sent"),
    (MessageLog::NAME, Property::SkippedMessage.name(), FIRST_OFFSET),
    (MessageLog::NAME, Property::OrderOfOffsets.name(), FIRST_OFFSET),
    (WriteCycles::NAME, WriteCycles::PROPERTY, "it finds no write cycles in registers"),
    ("protocol", "Protocol", "it goes on after a wrong line, and fails the node only if too few requests succeed"),
];
const FIRST_OFFSET: &str = "it does not compare the first offset of a poll with the one that was asked for";

/// A finished run.
pub struct Run<'a> {
    pub test: &'a Test,
    pub demand: &'a Demand,
    pub results: &'a Results,
    /// Reads the history, which few notes need.
    pub operations: &'a dyn Fn() -> Vec<Operation>,
}

impl Run<'_> {
    /// Returns a note for each part of the verdict that Maelstrom may not share.
    pub fn notes(&self) -> Vec<String> {
        let checkers = self.results.checkers.iter();
        let violated =
            checkers.flat_map(|(name, it)| it.violations.iter().map(|it| (name.as_str(), it.property.as_str())));
        let violated = BTreeSet::from_iter(violated);
        let note = |&(checker, property): &(&str, &str)| {
            let reason = self.reason(checker, property)?;
            Some(format!(
                "{property} is stricter than Maelstrom. Its documents demand this, but its checker may pass it: {reason}."
            ))
        };
        let mut notes = Vec::from_iter(violated.iter().filter_map(note));
        // Maelstrom has its own rules for limits and for requests that fail.
        let is_shared = |name| self.results.checkers.get(name).is_some_and(|it| it.verdict != Verdict::Valid);
        let is_open = [Exit::Nothing, Exit::Unknown, Exit::Gate].contains(&Exit::of(self.results));
        if is_open && violated.is_empty() && !["limits", "answers"].into_iter().any(is_shared) && !self.test.is_idle() {
            notes.push(
                "This verdict is stricter than Maelstrom. It may pass a run that lacks final reads, or that shows too little to \
                 decide."
                    .to_owned(),
            );
        }
        notes
    }

    fn reason(&self, checker: &str, property: &str) -> Option<&'static str> {
        if checker == MessageLog::NAME && self.is_shared_in_logs(property) {
            return None;
        }
        if let Some((.., reason)) = ALWAYS.iter().find(|row| (row.0, row.1) == (checker, property)) {
            return Some(reason);
        }
        let has_failed_addition = || (self.operations)().iter().any(|it| it.f == "add" && it.outcome == Outcome::Fail);
        match (checker, Property::named(property)) {
            ("linearizability", _) => (!self.fails_without_refusals())
                .then_some("it ignores a `cas` with the error 20 or 22, and a read that finds no value"),
            ("limits", Some(Property::Availability)) => (self.operations)()
                .iter()
                .any(|it| {
                    it.f == "txn"
                        && it
                            .error
                            .as_deref()
                            .is_some_and(|error| error.contains(whitewater_model::outcome::UNEXPECTED))
                })
                .then_some("it accepts a transaction that comes back with other steps"),
            ("transactions", _) => self.reason_for_anomaly(property),
            (Broadcast::NAME | Eventual::NAME, _) if self.test.concurrency < self.test.nodes => {
                Some("it makes no final read at a node without a client")
            }
            (Eventual::NAME, _) => has_failed_addition().then_some("it allows an addition to count after any error"),
            (MessageLog::NAME, Some(Property::LostMessage)) => {
                self.was_each_message_polled().then_some("it is content if any poll has shown a message, however early")
            }
            _ => None,
        }
    }

    fn reason_for_anomaly(&self, anomaly: &str) -> Option<&'static str> {
        let Demand { promise, forbidden, is_checked_there, .. } = self.demand;
        match anomaly {
            _ if !is_checked_there => Some("it checks nothing under this model"),
            _ if forbidden.iter().any(|name| name == anomaly) => None,
            "garbage-read" | IMPOSSIBLE_VALUE => {
                Some("it allows values that no client has written, such as 0 for a missing key")
            }
            "internal" => (!promise.implies(Model::SnapshotIsolation))
                .then_some("under this model, it does not compare the steps of one transaction"),
            "G1a" | "G1b" | "lost-update" => None,
            _ if self.test.workload == "rw-register" => Some(
                "it orders two writes to a register only if one transaction has read the first and made the second",
            ),
            _ if self.results.checkers["transactions"].counts.keys().any(|name| is_found_in_lists(name)) => None,
            _ => Some("it does not look for this anomaly"),
        }
    }

    fn fails_without_refusals(&self) -> bool {
        let mut operations = (self.operations)();
        operations.retain(|it| it.error.as_deref() != Some(MISMATCH) && !(it.f == "read" && it.output[1].is_null()));
        let record = Record { operations, ..Record::default() };
        Linearizability::default().check(&record, Budget::default()).verdict == Verdict::Invalid
    }

    /// Returns whether Maelstrom finds this violation, too: a poll shows a refused message, or its offsets do not rise.
    fn is_shared_in_logs(&self, property: &str) -> bool {
        let operations = (self.operations)();
        let polls = operations.iter().filter(|it| it.f == "poll" && it.outcome == Outcome::Ok);
        let mut logs = polls.flat_map(|poll| poll.output.as_object().into_iter().flatten());
        let is_refused = |key: &str, message: &Value| {
            let mut refused = operations.iter().filter(|it| it.f == "send" && it.outcome == Outcome::Fail);
            refused.any(|send| send.input[0] == key && send.input[1] == *message)
        };
        logs.any(|(key, all)| {
            let all = all.as_array().map_or(&[][..], Vec::as_slice);
            match Property::named(property) {
                Some(Property::ImpossibleValue) => all.iter().any(|it| is_refused(key, &it[1])),
                Some(Property::OrderOfOffsets) => all.windows(2).any(|pair| pair[0][0].as_i64() >= pair[1][0].as_i64()),
                _ => false,
            }
        })
    }

    fn was_each_message_polled(&self) -> bool {
        let operations = (self.operations)();
        let done = |f: &'static str| operations.iter().filter(move |it| it.f == f && it.outcome == Outcome::Ok);
        let logs = done("poll").flat_map(|poll| poll.output.as_object().into_iter().flatten());
        let polled = logs
            .flat_map(|(key, all)| all.as_array().into_iter().flatten().map(|it| (Some(key.as_str()), it[0].as_i64())));
        let polled = BTreeSet::from_iter(polled);
        done("send").all(|send| polled.contains(&(send.output[0].as_str(), send.output[1][0].as_i64())))
    }
}

/// Returns whether Elle finds the anomaly with this name in lists.
fn is_found_in_lists(name: &str) -> bool {
    name.starts_with('G') || ["duplicate-elements", "incompatible-order", "future-read", "dirty-update"].contains(&name)
}
