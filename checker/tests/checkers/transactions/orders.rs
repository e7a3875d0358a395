//! Histories whose reads leave the order of some writes open, and in which each order is wrong.

use super::{at_once, in_turn, isolation::promised, txn};
use serde_json::{Value, json};
use whitewater_checker::{
    Budget, Checker, Record, Verdict,
    history::Outcome,
    transactions::{
        Isolation,
        KeyType::{ListAppend, RwRegister},
        models::Model::*,
    },
};

/// Returns two blind writes to x. Each of their readers comes after both, which it knows from other keys.
pub fn two_last_writes() -> [Value; 6] {
    [
        json!([["w", "x", 1], ["w", "a", 1]]),
        json!([["w", "x", 2], ["w", "b", 1]]),
        json!([["r", "a", 1], ["w", "c", 1]]),
        json!([["r", "b", 1], ["w", "d", 1]]),
        json!([["r", "x", 1], ["r", "d", 1]]),
        json!([["r", "x", 2], ["r", "c", 1]]),
    ]
}

#[test]
fn a_fractured_read_of_registers_needs_no_search() {
    let writes = |value| json!([["w", "x", value], ["w", "y", value]]);
    let result = |model, x: u64| {
        let operations = in_turn(&[writes(1), writes(2), json!([["r", "x", x], ["r", "y", 2]])]);
        promised(RwRegister, model, &operations)
    };
    for model in [ConsistentView, SnapshotIsolation, RepeatableRead, Serializable] {
        assert_eq!(result(model, 1).violations[0].property, "fractured-read");
        assert_eq!(result(model, 2).verdict, Verdict::Valid);
    }
    assert_eq!(result(ReadCommitted, 1).counts["allowed_fractured-read"], 1);
    assert_eq!(
        result(Serializable, 1).violations[0].explanation[2..4],
        [
            "T3 of process 2 began at event 4: read x → 1, read y → 2.",
            "T1 comes before T2 (ww): the transaction of event 4 read T1's 1 from x, so T2's 2, which it read from y, is newer than T1's 1."
        ]
    );
}

#[test]
fn the_search_gives_the_cases_that_it_tried() {
    let operations = at_once(&two_last_writes());
    for model in [ConsistentView, SnapshotIsolation, Serializable] {
        assert_eq!(promised(RwRegister, model, &operations).violations[0].property, "no-order");
    }
    assert_eq!(promised(RwRegister, ReadCommitted, &operations).verdict, Verdict::Valid);
    assert_eq!(
        promised(RwRegister, Serializable, &operations).violations[0].explanation[6..13],
        [
            "T1 read 1 from x, and not the 2 that T2 wrote. So T3 comes after T2 and before T1, or T1 comes before T2.",
            "Case 1: T3 comes after T2 and before T1.",
            "T4 read 2 from x, and not the 1 that T3 wrote. So T2 comes after T3 and before T4, or T4 comes before T3.",
            "Case 1.1: T2 comes after T3 and before T4. But this case assumes that T2 comes before T3.",
            "Case 1.2: T4 comes before T3. But T3 comes before T4: T5 read 1 from a, which T3 wrote; T4 read 1 from c, which T5 wrote.",
            "Case 2: T1 comes before T2. But T2 comes before T1: T6 read 1 from b, which T2 wrote; T1 read 1 from d, which T6 wrote.",
            "So the transactions have no order that serializable allows.",
        ]
    );
}

#[test]
fn a_search_that_runs_out_of_steps_says_what_it_did_not_examine() {
    let record = Record { operations: at_once(&two_last_writes()), ..Record::default() };
    let checker = Isolation { kind: RwRegister, model: Serializable, reconnects: false };
    let result = checker.check(&record, Budget { steps: 200, ..Budget::default() });
    assert_eq!((result.verdict, result.counts["searches_incomplete"]), (Verdict::Valid, 1));
    assert!(result.summary.contains("; not examined: the order of writes"), "{}", result.summary);
}

#[test]
fn write_skew_is_no_snapshot_isolation_if_both_append_to_a_list_that_is_never_read() {
    let verdict = |model, second: &str| {
        let one = json!([["r", "x", []], ["append", "y", 1], ["append", "z", 1]]);
        let other = json!([["r", "y", []], ["append", "x", 1], ["append", second, 2]]);
        promised(ListAppend, model, &at_once(&[one, other])).verdict
    };
    for model in [ConsistentView, SnapshotIsolation] {
        assert_eq!([verdict(model, "z"), verdict(model, "other")], [Verdict::Invalid, Verdict::Valid]);
    }
}

#[test]
fn a_transaction_may_repeat_the_values_of_one_that_failed() {
    let result = |model, seen: Value| {
        let append = json!([["append", "x", 1]]);
        let all = [(append.clone(), Outcome::Fail), (append, Outcome::Ok), (json!([["r", "x", seen]]), Outcome::Ok)];
        let operations = (0..).zip(all).map(|(at, (value, outcome))| txn(0, value, outcome, (2 * at, 2 * at + 1)));
        promised(ListAppend, model, &Vec::from_iter(operations))
    };
    assert_eq!(result(Serializable, json!([1])).verdict, Verdict::Valid);
    assert_eq!(result(Serializable, json!([1, 1])).verdict, Verdict::Invalid);
    for refused in [ConsistentView, ReadUncommitted].map(|model| result(model, json!([1]))) {
        assert_eq!((refused.verdict, refused.counts["keys_unfit"]), (Verdict::Unknown, 1));
        assert!(refused.summary.starts_with("event 2: `txn` writes 1 to x, which was written before"));
    }
}
