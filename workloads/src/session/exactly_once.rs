//! Checks that each command is executed once, however often it is sent, and that all attempts get the same reply.
//!
//! The reply to an increment is the number of increments so far, including itself. So the checker requires:
//! - Each session has a number of its own. Otherwise the commands of two clients would count as one.
//! - All replies to one command are equal, and replies to two commands on the same counter differ.
//! - A read returns at least the number of commands that were answered before it began. No operation returns more than
//!   the number of commands that were sent before it completed. If a command is executed twice, the counter exceeds
//!   this number as soon as no other command is in flight.
//!
//! These checks are cheap and sound, because a correct counter always passes them. They detect more if fewer commands
//! are in flight at a time.

use serde_json::Value;
use std::collections::{BTreeMap, btree_map::Entry};
use whitewater_model::{
    checker::{Budget, CheckResult, Checker, OnPrefix, Record, Violation, Witness, WitnessOperation, WitnessOrder},
    history::{EventIndex, Operation, Outcome},
};

const PROPERTY: &str = "Exactly Once";

/// A checker of counters that are incremented in sessions.
#[derive(Clone, Copy, Debug, Default)]
pub struct ExactlyOnce;

impl Checker for ExactlyOnce {
    fn name(&self) -> &'static str {
        "exactly-once"
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let mut counters = BTreeMap::<&str, Counter<'_>>::new();
        for operation in &record.operations {
            if let Some(key) = operation.input[0].as_str() {
                counters.entry(key).or_default().add(operation);
            }
        }
        let mut violations: Vec<Violation> =
            counters.iter().flat_map(|(key, counter)| counter.violations(key)).collect();
        violations.extend(shared_session(record));
        let sum = |number: fn(&Counter<'_>) -> usize| counters.values().map(number).sum::<usize>() as u64;
        let (commands, sent) = (sum(|counter| counter.commands.len()), sum(|counter| counter.sent()));
        let counts = [("keys", counters.len() as u64), ("commands", commands), ("sent_again", sent - commands)];
        CheckResult::of(violations, counts, || {
            format!("{commands} commands happened once each, although they were sent {sent} times")
        })
        .not_judged_unless(
            record.operations.iter().any(|operation| seen(operation).is_some()),
            "no counter told its value",
        )
    }
}

fn shared_session(record: &Record) -> Option<Violation> {
    let mut sessions = BTreeMap::new();
    for open in record.operations.iter().filter(|it| it.f == super::OPEN && it.outcome == Outcome::Ok) {
        let Some(session) = open.output.as_u64() else { continue };
        if let Some(first) = sessions.insert(session, open) {
            let summary = format!("process {} and process {} both got session {session}", first.process, open.process);
            let explanation = vec!["A command of one is then taken for a repeated command of the other.".to_owned()];
            let shown = [first, open].map(|it| WitnessOperation::of(it, format!("open → {session}")));
            return Some(Violation::shown(PROPERTY, ("sessions", "nil"), summary, explanation, shown.into()));
        }
    }
    None
}

/// The operations on one counter.
#[derive(Default)]
struct Counter<'a> {
    /// All attempts at each command in order, by the session and the number of the command.
    commands: BTreeMap<(u64, u64), Vec<&'a Operation>>,
    reads: Vec<&'a Operation>,
}

/// Returns the value that a successful operation returned, and the index of its completion.
fn seen(operation: &Operation) -> Option<(u64, EventIndex)> {
    let answered = operation.ret.filter(|_| operation.outcome == Outcome::Ok)?;
    Some((operation.output[1].as_u64()?, answered))
}

impl<'a> Counter<'a> {
    fn add(&mut self, operation: &'a Operation) {
        match operation.input[1].as_array().map(Vec::as_slice) {
            Some([session, number]) => {
                let command = (session.as_u64().unwrap_or_default(), number.as_u64().unwrap_or_default());
                self.commands.entry(command).or_default().push(operation);
            }
            _ => self.reads.push(operation),
        }
    }

    fn sent(&self) -> usize {
        self.commands.values().map(Vec::len).sum()
    }

    fn violations(&self, key: &str) -> Vec<Violation> {
        let mut violations = Vec::new();
        let mut by_answer = BTreeMap::<u64, &Operation>::new();
        for attempts in self.commands.values() {
            let mut answered = attempts.iter().filter_map(|attempt| Some((*attempt, seen(attempt)?.0)));
            let Some((first, count)) = answered.next() else { continue };
            if let Some((other, another)) = answered.find(|(_, another)| *another != count) {
                let summary =
                    format!("{} was answered with {count}, and when it was sent again with {another}", name(first));
                violations.push(accuse(key, summary, &[first, other]));
            }
            match by_answer.entry(count) {
                Entry::Occupied(other) => {
                    let summary = format!("{} and {} were both answered with {count}", name(other.get()), name(first));
                    violations.push(accuse(key, summary, &[other.get(), first]));
                }
                Entry::Vacant(free) => drop(free.insert(first)),
            }
        }
        let mut begun: Vec<EventIndex> = self.commands.values().map(|attempts| attempts[0].call).collect();
        begun.sort_unstable();
        let answers = |attempts: &Vec<&Operation>| attempts.iter().filter_map(|attempt| Some(seen(attempt)?.1)).min();
        let mut done: Vec<EventIndex> = self.commands.values().filter_map(answers).collect();
        done.sort_unstable();
        let before = |moments: &[EventIndex], moment| moments.partition_point(|other| *other < moment) as u64;
        for operation in self.commands.values().flatten().chain(&self.reads) {
            if operation.outcome == Outcome::Ok && !operation.output[1].is_u64() {
                let summary =
                    format!("{} was answered with {}, which is no count", name(operation), operation.output[1]);
                violations.push(accuse(key, summary, &[operation]));
            }
            let Some((count, answered)) = seen(operation) else { continue };
            let most = before(&begun, answered);
            if count > most {
                let summary = format!(
                    "{} was answered with {count}, although only {most} commands had been sent",
                    name(operation)
                );
                violations.push(accuse(key, summary, &[operation]));
            }
        }
        for read in &self.reads {
            let Some((count, _)) = seen(read) else { continue };
            let least = before(&done, read.call);
            if count < least {
                let summary = format!("{} was answered with {count}, after {least} commands were answered", name(read));
                violations.push(accuse(key, summary, &[read]));
            }
        }
        violations
    }
}

/// Returns the name of an operation for messages, such as `command 3 of session 7`.
fn name(operation: &Operation) -> String {
    match &operation.input[1] {
        Value::Null => format!("the read of {}", operation.input[0].as_str().unwrap_or_default()),
        numbers => format!("command {} of session {}", numbers[1], numbers[0]),
    }
}

fn accuse(key: &str, summary: String, operations: &[&Operation]) -> Violation {
    let witness = |operation: &&Operation| {
        WitnessOperation::of(operation, format!("{} → {}", name(operation), operation.output[1]))
    };
    Violation {
        property: PROPERTY.into(),
        summary: format!("{key}: {summary}"),
        explanation: vec![
            "Each command adds one to the counter, and is answered with what the counter holds then.".into(),
            "A command that is sent again with its number gets the answer of the first time, and adds nothing.".into(),
        ],
        time: operations.iter().filter_map(|operation| operation.end_time).max(),
        witness: Witness::Operations {
            key: key.to_owned(),
            initial: "0".to_owned(),
            minimal: false,
            operations: operations.iter().map(witness).collect(),
            context: Vec::new(),
            order: WitnessOrder::default(),
        },
    }
}
