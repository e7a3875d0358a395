//! Checks fencing tokens: each new holder of a lock has a greater one, and no write with an older token is accepted
//! after one with a newer token.
//!
//! The holder of a lock gets its token by a draw: the operation `draw` increments the lock's counter and returns the
//! new value.
//!
//! - If one draw completed before another began, the later draw returns the greater token. No two draws return the same
//!   token, even if they overlap.
//! - The same holds for the tokens of accepted writes, except that a holder may write several times.
//! - Every read returns the accepted writes in the order of their tokens.
//! - A process that releases a lock that it has acquired finds the lock still held.
//! - No process is told that a lock is held after each of its holders has released it.
//!
//! An operation with an unknown outcome never counts as a violation. Each lock has its own counter and list, so the
//! locks can be checked independently.

use super::{ACQUIRE, APPEND, DRAW, READ, RELEASE, token};
use std::collections::BTreeMap;
use whitewater_model::{
    checker::{
        Budget, CheckResult, Checker, OnPrefix, Record, Violation, Witness, WitnessOperation, WitnessOrder,
        property::Property,
    },
    history::{MISMATCH, Operation, Outcome},
};

/// The property that tokens increase from one draw to the next.
const TOKENS_GROW: &str = Property::FencingTokensGrow.name();

#[derive(Clone, Copy, Debug, Default)]
pub struct Fencing;

impl Checker for Fencing {
    fn name(&self) -> &'static str {
        "fencing"
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let mut keys = BTreeMap::<&str, Vec<&Operation>>::new();
        for operation in &record.operations {
            if let Some(key) = operation.input[0].as_str() {
                keys.entry(key).or_default().push(operation);
            }
        }
        let number = |f: &str| {
            let is_done = |operation: &&Operation| operation.f == f && operation.outcome == Outcome::Ok;
            record.operations.iter().filter(is_done).count() as u64
        };
        let (tokens, writes) = (number(DRAW), number(APPEND));
        let violations = keys.iter().flat_map(|(key, operations)| of_lock(key, operations)).collect();
        let counts = [("locks", keys.len() as u64), ("tokens", tokens), ("writes", writes)];
        CheckResult::of(violations, counts, || {
            let locks = keys.len();
            format!(
                "{tokens} tokens of {locks} locks increased, \
                 and {writes} writes were accepted in the order of their tokens"
            )
        })
        .not_judged_unless(tokens > 0, "no token was drawn")
    }
}

fn of_lock(key: &str, operations: &[&Operation]) -> Vec<Violation> {
    let done = |f: &'static str| {
        operations.iter().copied().filter(move |operation| operation.f == f && operation.outcome == Outcome::Ok)
    };
    let draws: Vec<(&Operation, i64)> = done(DRAW).filter_map(|draw| Some((draw, draw.output[1].as_i64()?))).collect();
    let writes: Vec<(&Operation, i64)> =
        done(APPEND).filter_map(|write| Some((write, token(&write.input[1])?))).collect();
    let mut violations = Vec::new();
    violations.extend(older_after_newer(&draws).map(|pair| accuse_pair(key, TOKENS_GROW, pair)));
    violations.extend(same_token(&draws).into_iter().map(|pair| accuse_same_token(key, pair)));
    violations.extend(older_after_newer(&writes).map(|pair| accuse_pair(key, Property::FencedWrites.name(), pair)));
    violations.extend(done(READ).filter_map(|read| out_of_order(key, read, operations)));
    violations.extend(refused_while_free(key, operations));
    // The acquisition through which each process holds the lock. The loop follows the order of events of each process.
    let mut acquired = BTreeMap::new();
    for operation in operations {
        match (operation.f.as_str(), operation.outcome) {
            (ACQUIRE, Outcome::Ok) => drop(acquired.insert(operation.process, *operation)),
            (RELEASE, Outcome::Ok) => drop(acquired.remove(&operation.process)),
            // If `found` is set, the release was executed, but the lock was not held.
            (RELEASE, Outcome::Fail) if operation.found.is_some() => {
                violations.extend(acquired.remove(&operation.process).map(|taken| lost(key, taken, operation)));
            }
            _ => {}
        }
    }
    violations
}

/// Finds the first acquisition that was refused although no process can have held the lock.
fn refused_while_free(key: &str, operations: &[&Operation]) -> Option<Violation> {
    let of = |f: &'static str| operations.iter().copied().filter(move |operation| operation.f == f);
    for refused in of(ACQUIRE).filter(|acquire| acquire.error.as_deref() == Some(MISMATCH)) {
        let holders = of(ACQUIRE).filter(|it| it.outcome != Outcome::Fail && it.call_time <= refused.last_time());
        let releases = || of(RELEASE).filter(|it| it.outcome == Outcome::Ok && it.ret < Some(refused.call));
        if holders.count() > releases().count() {
            continue;
        }
        let summary = format!("{key}: process {} was told that the lock was held, but it was free", refused.process);
        let explanation = vec!["Each process that may have acquired the lock had released it before.".to_owned()];
        let mut witnesses = Vec::from_iter(releases().next_back().map(|last| WitnessOperation::of(last, text(last))));
        witnesses.push(WitnessOperation::of(refused, "acquire → it is held".to_owned()));
        return Some(accuse(key, "Free after Release", summary, explanation, refused, witnesses));
    }
    None
}

/// Two operations with their tokens, which together violate a property.
type Pair<'a> = [(&'a Operation, i64); 2];

/// Compares each operation with the greatest token of all operations that completed before it began. Returns the pair
/// if that token is greater.
fn older_after_newer<'a>(tokens: &[(&'a Operation, i64)]) -> impl Iterator<Item = Pair<'a>> {
    let mut by_completion = tokens.to_vec();
    by_completion.sort_by_key(|(operation, _)| operation.ret);
    let mut by_completion = by_completion.into_iter().peekable();
    let mut newest: Option<(&Operation, i64)> = None;
    let later = tokens.iter().filter_map(move |later| {
        while let Some(earlier) =
            by_completion.next_if(|(earlier, _)| earlier.ret.is_some_and(|ret| ret < later.0.call))
        {
            newest = newest.filter(|(_, token)| *token >= earlier.1).or(Some(earlier));
        }
        newest.filter(|(_, token)| *token > later.1).map(|newest| [newest, *later])
    });
    later.collect::<Vec<_>>().into_iter()
}

/// Returns the pairs of draws with the same token, whether or not they overlap.
fn same_token<'a>(draws: &[(&'a Operation, i64)]) -> Vec<Pair<'a>> {
    let mut by_token = draws.to_vec();
    by_token.sort_by_key(|(draw, token)| (*token, draw.call));
    by_token.windows(2).filter(|pair| pair[0].1 == pair[1].1).map(|pair| [pair[0], pair[1]]).collect()
}

/// Returns a violation if an element in the list follows one with a newer token.
fn out_of_order(key: &str, read: &Operation, operations: &[&Operation]) -> Option<Violation> {
    let elements = read.output[1].as_array()?;
    let pair = elements.windows(2).find(|pair| token(&pair[1]) < token(&pair[0]))?;
    let writes = operations.iter().filter(|operation| operation.f == APPEND && pair.contains(&operation.input[1]));
    let witnesses: Vec<WitnessOperation> =
        writes.copied().chain([read]).map(|operation| WitnessOperation::of(operation, text(operation))).collect();
    let summary = format!("{key}: {} was accepted after {}, which was written under a newer token", pair[1], pair[0]);
    let explanation = vec![
        format!("Process {} read what was accepted, in this order: {}.", read.process, read.output[1]),
        format!("{} stands behind {}, but its token is older.", pair[1], pair[0]),
    ];
    Some(accuse(key, Property::FencedWrites.name(), summary, explanation, read, witnesses))
}

fn accuse_pair(key: &str, property: &str, [(earlier, newer), (later, older)]: Pair<'_>) -> Violation {
    let (first, second) = (earlier.process, later.process);
    let (said, has) = if later.f == DRAW { ("drew", "had drawn") } else { ("wrote under", "had written under") };
    let summary = format!("{key}: process {second} {said} the token {older} after process {first} {has} {newer}");
    let explanation = vec![
        format!("Process {first} {has} the token {newer}, and that was over before process {second} began."),
        "Later holders of a lock have greater tokens.".to_owned(),
    ];
    let witnesses = [earlier, later].map(|operation| WitnessOperation::of(operation, text(operation))).into();
    accuse(key, property, summary, explanation, later, witnesses)
}

fn accuse_same_token(key: &str, [(first, token), (second, _)]: Pair<'_>) -> Violation {
    let summary = match (first.process, second.process) {
        (one, other) if one == other => format!("{key}: process {one} drew the token {token} twice"),
        (one, other) => format!("{key}: process {one} and process {other} both drew the token {token}"),
    };
    let explanation = vec!["Each draw increments the counter, so no two draws return the same token.".to_owned()];
    let witnesses = [first, second].map(|operation| WitnessOperation::of(operation, text(operation))).into();
    let last = if first.end_time > second.end_time { first } else { second };
    accuse(key, TOKENS_GROW, summary, explanation, last, witnesses)
}

fn lost(key: &str, taken: &Operation, release: &Operation) -> Violation {
    let process = taken.process;
    let summary = format!("{key}: process {process} held the lock, and it was gone when it was to be released");
    let explanation = vec!["Only the holder of a lock may delete it.".to_owned()];
    let witnesses = [taken, release].map(|operation| WitnessOperation::of(operation, text(operation))).into();
    accuse(key, Property::HeldUntilReleased.name(), summary, explanation, release, witnesses)
}

fn text(operation: &Operation) -> String {
    match operation.f.as_str() {
        DRAW | READ => format!("{} → {}", operation.f, operation.output[1]),
        APPEND => format!("append {}", operation.input[1]),
        RELEASE if operation.found.is_some() => "release of what was not held".to_owned(),
        f => f.to_owned(),
    }
}

fn accuse(
    key: &str,
    property: &str,
    summary: String,
    explanation: Vec<String>,
    last: &Operation,
    operations: Vec<WitnessOperation>,
) -> Violation {
    let (key, initial) = (key.to_owned(), "free".to_owned());
    let (context, order) = (Vec::new(), WitnessOrder::default());
    let witness = Witness::Operations { key, initial, minimal: true, operations, context, order };
    Violation { property: property.to_owned(), summary, explanation, time: last.end_time, witness }
}
