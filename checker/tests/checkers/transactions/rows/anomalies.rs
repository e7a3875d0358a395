//! For each rule, a small history that breaks it, and an unusual one that does not.

use super::{FRESH, MONOTONIC, Promise};
use crate::transactions::{at_once, in_turn, txn};
use serde_json::{Value, json};
use whitewater_checker::{
    Budget, Checker, Durability, Record, Verdict,
    history::{Operation, Outcome},
    transactions::models::Model,
};

const COMMITTED: Promise = Promise::Model(Model::ReadCommitted);
const REPEATABLE: Promise = Promise::Model(Model::RepeatableRead);
const SNAPSHOT: Promise = Promise::Model(Model::SnapshotIsolation);
const SERIALIZABLE: Promise = Promise::Model(Model::Serializable);
const STRICT: Promise = Promise::Model(Model::StrictSerializable);

#[track_caller]
fn keeps(promise: Promise, operations: &[Operation]) {
    let result = promise.check(operations);
    assert_eq!(result.verdict, Verdict::Valid, "{}", result.summary);
}

/// Asserts the name of the first violation, and some words of its proof.
#[track_caller]
fn breaks(promise: Promise, operations: &[Operation], anomaly: &str, words: &str) {
    let result = promise.check(operations);
    let violation = result.violations.first().expect("a violation");
    let proof = format!("{}\n{}", violation.summary, violation.explanation.join("\n"));
    println!("{}: {proof}\n", violation.property);
    assert!(violation.property == anomaly && proof.contains(words));
}

fn select(length: u32, rows: Value) -> Value {
    json!(["select", {"keys": ["x", "y"], "length": length}, rows])
}

/// Returns a transaction that creates the row x, followed by these.
fn with_row(later: Vec<Operation>) -> Vec<Operation> {
    let delay = |it: Operation| Operation { call: it.call + 2, ret: it.ret.map(|ret| ret + 2), ..it };
    let creation = txn(99, json!([["append", "x", 1]]), Outcome::Ok, (0, 1));
    [creation].into_iter().chain(later.into_iter().map(delay)).collect()
}

/// Returns the creation of x, a deletion with this outcome, and reads of x with these answers.
fn reads_after_deletion(outcome: Outcome, lists: &[&[u32]]) -> Vec<Operation> {
    let read = |(at, list): (u64, _)| txn(1, json!([["r", "x", list]]), Outcome::Ok, (2 * at, 2 * at + 1));
    let deletion = txn(0, json!([["delete", "x", true]]), outcome, (0, 1));
    with_row([deletion].into_iter().chain((1..).zip(lists).map(read)).collect())
}

#[test]
fn write_skew_on_a_predicate_breaks_only_serializable() {
    let skew = at_once(&["x", "y"].map(|key| json!([select(1, json!({})), ["append", key, 1]])));
    breaks(SERIALIZABLE, &skew, "G2", "select x y with length ≥ 1 → no row, append x 1");
    keeps(REPEATABLE, &skew);
    keeps(SNAPSHOT, &skew);
    // These appends do not change what fits the predicate.
    keeps(STRICT, &at_once(&["x", "y"].map(|key| json!([select(2, json!({})), ["append", key, 1]]))));
}

#[test]
fn a_row_that_appears_within_a_transaction_breaks_snapshots() {
    let reader = json!([select(2, json!({})), select(2, json!({"x": [1, 2]}))]);
    let phantom = with_row(at_once(&[reader, json!([["append", "x", 2]])]));
    breaks(SNAPSHOT, &phantom, "G-single-predicate", "found no row x with at least 2 elements");
    keeps(REPEATABLE, &phantom);
    keeps(MONOTONIC, &phantom);
}

#[test]
fn a_transaction_that_finds_a_row_precedes_its_deleter() {
    let with = |look: Value| {
        with_row(at_once(&[json!([look, ["append", "y", 1]]), json!([["r", "y", []], ["delete", "x", true]])]))
    };
    breaks(SERIALIZABLE, &with(json!(["exists", "x", true])), "G2", "T1 found the row x, which T2 deleted");
    breaks(REPEATABLE, &with(json!(["r", "x", [1]])), "G2-item", "deleted that row");
    keeps(STRICT, &with(json!(["exists", "x", false])));
}

#[test]
fn a_transaction_that_sees_a_deletion_sees_the_rest_of_the_deleter() {
    let deleter = json!([["delete", "x", true], ["append", "y", 2]]);
    let half = with_row(at_once(&[deleter.clone(), json!([["exists", "x", false], ["r", "y", []]])]));
    breaks(STRICT, &half, "G-single-realtime", "'s deletion");
    breaks(MONOTONIC, &half, "non-monotonic-view", "'s deletion");
    // The reader may come before the creation of x.
    keeps(SERIALIZABLE, &half);
    let both = with_row(at_once(&[deleter, json!([["r", "x", [1]], ["exists", "x", false]])]));
    breaks(SERIALIZABLE, &both, "no-order", "found no row x");
}

#[test]
fn a_row_is_deleted_once() {
    let with = |second| with_row(at_once(&[true, second].map(|it| json!([["r", "x", [1]], ["delete", "x", it]]))));
    breaks(COMMITTED, &with(true), "duplicate-deletion", "both deleted the row x");
    // The second DELETE has waited for the first.
    keeps(MONOTONIC, &with(false));
}

#[test]
fn an_answer_fits_its_predicate_and_its_own_transaction() {
    let rows = [
        (json!([select(2, json!({"x": [1]}))]), "predicate-mismatch"),
        (json!([["select", {"keys": ["y"], "length": 1}, {"x": [1]}]]), "predicate-mismatch"),
        (json!([["append", "y", 1], ["exists", "y", false]]), "internal"),
        (json!([["delete", "x", true], ["r", "x", [1]]]), "internal"),
        (json!([["exists", "y", true]]), "garbage-read"),
        (json!([["exists", "y", true], ["append", "y", 1]]), "future-read"),
    ];
    for (steps, anomaly) in rows {
        breaks(COMMITTED, &with_row(in_turn(&[steps])), anomaly, "T1");
    }
    keeps(STRICT, &with_row(in_turn(&[json!([["delete", "x", true], ["r", "x", []], ["delete", "x", false]])])));
}

#[test]
fn an_append_of_unknown_outcome_may_create_a_row_and_a_failed_one_may_not() {
    let reader = txn(1, json!([["exists", "x", true]]), Outcome::Ok, (2, 3));
    let after = |outcome| [txn(0, json!([["append", "x", 1]]), outcome, (0, 1)), reader.clone()];
    keeps(STRICT, &after(Outcome::Info));
    breaks(COMMITTED, &after(Outcome::Fail), "G1a", "although it failed");
}

#[test]
fn a_deletion_of_unknown_outcome_may_happen_late_but_is_not_undone() {
    for (promise, anomaly) in [(STRICT, "no-order"), (FRESH, "stale-read")] {
        keeps(promise, &reads_after_deletion(Outcome::Info, &[&[1], &[]]));
        breaks(promise, &reads_after_deletion(Outcome::Info, &[&[], &[1]]), anomaly, "read x → [1]");
    }
}

#[test]
fn a_row_that_may_be_created_again_is_refused() {
    let result = STRICT.check(&with_row(at_once(&[json!([["append", "x", 2]]), json!([["delete", "x", true]])])));
    assert!(result.verdict == Verdict::Unknown && result.summary.contains("created again"), "{}", result.summary);
}

#[test]
fn a_committed_row_must_not_vanish_for_a_fresh_read() {
    let vanishes = with_row(in_turn(&[json!([1]), json!(null), json!([1])].map(|list| json!([["r", "x", list]]))));
    keeps(COMMITTED, &vanishes);
    for promise in [FRESH, MONOTONIC] {
        breaks(promise, &vanishes, "stale-read", "T1 read [] from x, without T2's append of 1");
        keeps(promise, &at_once(&[1, 2].map(|element| json!([["r", "x", []], ["append", "x", element]]))));
    }
}

#[test]
fn a_later_statement_sees_each_commit_that_an_earlier_one_saw() {
    let with = |reader: Value| at_once(&[json!([["append", "x", 1], ["append", "y", 1]]), reader]);
    let vanishes = with(json!([["r", "x", [1]], ["r", "y", []]]));
    breaks(MONOTONIC, &vanishes, "non-monotonic-view", "Step 2 of T1 came before T2 committed");
    keeps(FRESH, &vanishes);
    keeps(MONOTONIC, &with(json!([["r", "y", []], ["r", "x", [1]]])));
    keeps(MONOTONIC, &with(json!([select(1, json!({"x": [1]}))])));
}

#[test]
fn a_deleted_row_is_no_lost_commit_but_one_that_comes_back_is() {
    let is_durable = |outcome, list: &[u32]| {
        let record = Record { operations: reads_after_deletion(outcome, &[list]), ..Record::default() };
        Durability::default().check(&record, Budget::default()).violations.is_empty()
    };
    let outcomes = [Outcome::Ok, Outcome::Info, Outcome::Fail];
    assert_eq!(outcomes.map(|outcome| is_durable(outcome, &[])), [true, true, false]);
    assert_eq!(outcomes.map(|outcome| is_durable(outcome, &[1])), [false, true, true]);
}
