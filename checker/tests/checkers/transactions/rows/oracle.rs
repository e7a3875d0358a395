//! A brute-force oracle: it tries all orders of commits, and for each step all states that the promise lets it see.

use super::{FRESH, MONOTONIC, Promise, SNAPSHOTS, server::text};
use serde_json::Value;
use std::collections::BTreeMap;
use whitewater_checker::{
    history::{Operation, Outcome},
    transactions::models::Model::*,
};

#[derive(Clone, Default, PartialEq)]
struct Row<'a> {
    elements: Vec<&'a Value>,
    /// The invocation of the transaction that deleted the row.
    deletion: Option<u64>,
}

type State<'a> = BTreeMap<&'a str, Row<'a>>;

/// A statement's access to one row.
struct Look {
    statement: usize,
    is_predicate: bool,
    /// For each state so far, whether the step may have seen it.
    fits: Vec<bool>,
}

pub fn keeps(promise: Promise, operations: &[Operation]) -> bool {
    let left = Vec::from_iter(operations.iter().filter(|operation| operation.outcome != Outcome::Fail));
    goes_on(promise, &left, &[], &[State::new()])
}

/// `states` has the initial state, and the one after each transaction in `placed`.
fn goes_on<'a>(promise: Promise, left: &[&'a Operation], placed: &[&'a Operation], states: &[State<'a>]) -> bool {
    if left.iter().all(|operation| operation.outcome != Outcome::Ok) {
        return true;
    }
    left.iter().enumerate().any(|(at, &next)| {
        if left.iter().any(|other| precedes(promise, other, next)) {
            return false;
        }
        let oldest = placed.iter().rposition(|other| precedes(promise, other, next)).map_or(0, |last| last + 1);
        let (left, placed) = ([&left[..at], &left[at + 1..]].concat(), [placed, &[next]].concat());
        let deletes = next.input.as_array().into_iter().flatten().filter(|step| step[0] == "delete").count();
        let writes = deletes > 0 || next.input.as_array().into_iter().flatten().any(|step| step[0] == "append");
        let own_promise = if promise == SNAPSHOTS && writes { FRESH } else { promise };
        let guesses = if next.outcome == Outcome::Info { 1 << deletes } else { 1 };
        (0..guesses).filter_map(|guess| execute(next, guess, states)).any(|(looks, state)| {
            allows(own_promise, &looks, oldest, states.len() - 1)
                && goes_on(promise, &left, &placed, &[states, &[state]].concat())
        })
    })
}

fn precedes(promise: Promise, one: &Operation, other: &Operation) -> bool {
    let has_ended = one.ret.is_some_and(|ret| ret < other.call);
    match promise {
        Promise::Fresh(_) | Promise::Model(StrictSerializable | StrongSnapshotIsolation) => has_ended,
        Promise::Model(StrongSessionSerializable | StrongSessionSnapshotIsolation) => {
            has_ended && one.process == other.process
        }
        Promise::Model(_) => false,
    }
}

/// Returns whether the steps of a transaction can have seen states from `oldest` to `newest`.
fn allows(promise: Promise, looks: &[Look], oldest: usize, newest: usize) -> bool {
    let first_fit = |look: &Look, from: usize| (from..=newest).find(|&state| look.fits[state]);
    let all_fit = |state: usize| looks.iter().all(|look| look.fits[state]);
    match promise {
        FRESH | Promise::Model(ReadCommitted) => looks.iter().all(|look| first_fit(look, oldest).is_some()),
        MONOTONIC => {
            let latest = |from, statement: &[Look]| {
                statement.iter().try_fold(from, |latest: usize, look| Some(latest.max(first_fit(look, from)?)))
            };
            looks.chunk_by(|one, other| one.statement == other.statement).try_fold(oldest, latest).is_some()
        }
        Promise::Model(RepeatableRead) => {
            looks.iter().all(|look| first_fit(look, if look.is_predicate { 0 } else { newest }).is_some())
        }
        Promise::Model(Serializable | StrongSessionSerializable | StrictSerializable) => all_fit(newest),
        _ => (oldest..=newest).any(all_fit),
    }
}

/// Commits a transaction after the last state. The bits of `guess` say which deletions of unknown outcome remove a row.
fn execute<'a>(operation: &'a Operation, mut guess: u32, states: &[State<'a>]) -> Option<(Vec<Look>, State<'a>)> {
    let (newest, is_ok) = (states.last()?, operation.outcome == Outcome::Ok);
    let (mut own, mut looks, unborn) = (State::new(), Vec::new(), Row::default());
    for (statement, step) in operation.output.as_array()?.iter().enumerate() {
        let deletes = step[0] == "delete" && if is_ok { step[2] == true } else { guess & 1 == 1 };
        guess >>= u32::from(step[0] == "delete");
        if deletes || step[0] == "append" {
            let key = text(&step[1]);
            let row = own.entry(key).or_insert_with(|| newest.get(key).cloned().unwrap_or_default());
            if row.deletion.is_some() || deletes && row.elements.is_empty() {
                return None;
            }
            if deletes {
                row.deletion = Some(operation.call);
            } else {
                row.elements.push(&step[2]);
            }
            let fits = states.iter().map(|state| state.get(key) == newest.get(key)).collect();
            looks.push(Look { statement, is_predicate: false, fits });
        } else if is_ok {
            for key in step[1]["keys"].as_array().map_or(std::slice::from_ref(&step[1]), Vec::as_slice).iter().map(text)
            {
                let rows = states.iter().map(|state| own.get(key).or(state.get(key)).unwrap_or(&unborn));
                let fits = rows.map(|row| explains(row, key, step, operation)).collect();
                looks.push(Look { statement, is_predicate: step[0] != "r" && step[2][key].is_null(), fits });
            }
        }
    }
    Some((looks, newest.clone().into_iter().chain(own).collect()))
}

fn explains(row: &Row<'_>, key: &str, step: &Value, reader: &Operation) -> bool {
    let is_long = row.elements.len() as u64 >= step[1]["length"].as_u64().unwrap_or(1);
    let is_found = is_long && row.deletion.is_none();
    // No reader can see a deletion that began after its end.
    let is_absent = !is_long || row.deletion.is_some() && row.deletion < reader.ret;
    match if step[0] == "select" { &step[2][key] } else { &step[2] } {
        Value::Bool(true) => is_found,
        Value::Array(list) if !list.is_empty() => is_found && list.iter().eq(row.elements.iter().copied()),
        _ => is_absent,
    }
}
