//! Transactions that are judged by a weaker model: what it allows is counted, and hides nothing that it forbids.

use super::{at_once, txn};
use serde_json::{Value, json};
use whitewater_checker::{
    Budget, CheckResult, Checker, Record, Verdict,
    history::{Operation, Outcome},
    transactions::{
        Isolation,
        KeyType::{self, ListAppend, RwRegister},
        models::Model::{self, *},
    },
};

pub fn promised(kind: KeyType, model: Model, operations: &[Operation]) -> CheckResult {
    let record = Record { operations: operations.to_vec(), ..Record::default() };
    Isolation { kind, model, reconnects: false }.check(&record, Budget::default())
}

fn properties(result: &CheckResult) -> Vec<&str> {
    result.violations.iter().map(|violation| violation.property.as_str()).collect()
}

/// Returns 24 pairs of transactions, each with keys of its own. The ordinary search looks at fewer components.
fn many(pair: fn(u64, u64) -> [Value; 2]) -> Vec<Value> {
    (0..24).flat_map(|number| pair(2 * number, 2 * number + 1)).collect()
}

fn write_skew(x: u64, y: u64) -> [Value; 2] {
    [json!([["r", x, []], ["append", y, 1]]), json!([["r", y, []], ["append", x, 1]])]
}

fn read_skew(x: u64, y: u64) -> [Value; 2] {
    [json!([["append", x, 1], ["append", y, 1]]), json!([["r", x, []], ["r", y, [1]]])]
}

fn circular_flow(x: u64, y: u64) -> [Value; 2] {
    [json!([["append", x, 1], ["r", y, [1]]]), json!([["append", y, 1], ["r", x, [1]]])]
}

#[test]
fn many_allowed_cycles_hide_no_forbidden_one() {
    let rows = [
        (SnapshotIsolation, many(write_skew), "G2-item", read_skew(100, 101), "G-single"),
        (ConsistentView, many(write_skew), "G2-item", read_skew(100, 101), "G-single"),
        (ReadCommitted, many(read_skew), "G-single", circular_flow(100, 101), "G1c"),
    ];
    for (model, mut values, allowed, last, forbidden) in rows {
        let result = promised(ListAppend, model, &at_once(&values));
        assert_eq!(result.verdict, Verdict::Valid, "{}", result.summary);
        assert!(result.counts[&format!("allowed_{allowed}")] > 0 && !result.counts.contains_key(allowed));
        assert!(result.summary.contains(&format!("{}; allowed: {allowed} (", model.name())), "{}", result.summary);
        values.extend(last);
        assert_eq!(properties(&promised(ListAppend, model, &at_once(&values))), [forbidden], "{model:?}");
    }
}

#[test]
fn an_unrepeatable_read_hides_no_later_read_of_its_transaction() {
    let with = |last: Value| {
        let writers = [json!([["append", "x", 1]]), json!([["append", "x", 2], ["append", "x", 3]])];
        let reader = json!([["r", "x", []], ["r", "x", [1]], ["r", "x", last]]);
        promised(ListAppend, ReadCommitted, &at_once(&[&writers[..], &[reader]].concat()))
    };
    let whole = with(json!([1, 2, 3]));
    assert_eq!((whole.verdict, whole.counts["allowed_non-repeatable-read"]), (Verdict::Valid, 1));
    assert_eq!(properties(&with(json!([1, 2]))), ["G1b"]);
}

#[test]
fn read_uncommitted_allows_dirty_reads_but_no_invented_value() {
    let judged = |operations: &[Operation]| promised(ListAppend, ReadUncommitted, operations);
    // The first transaction was rolled back after a read had seen its append to x.
    let dirty = [
        txn(0, json!([["append", "x", 1], ["append", "y", 1]]), Outcome::Info, (0, 10)),
        txn(1, json!([["r", "x", [1]]]), Outcome::Ok, (1, 2)),
        txn(2, json!([["append", "x", 2], ["append", "y", 2], ["r", "y", [2]]]), Outcome::Ok, (11, 12)),
    ];
    assert_eq!(judged(&dirty).verdict, Verdict::Valid);
    let later = txn(3, json!([["r", "x", [2]]]), Outcome::Ok, (13, 14));
    assert_eq!(judged(&[&dirty[..], &[later]].concat()).verdict, Verdict::Valid);
    assert_eq!(promised(ListAppend, ReadCommitted, &dirty).verdict, Verdict::Invalid);
    assert_eq!(properties(&judged(&at_once(&[json!([["r", "x", [7]]])]))), ["garbage-read"]);
    let appends = [1, 2].map(|element| json!([["append", "x", element]]));
    let reads = [[1, 2], [2, 1]].map(|list| json!([["r", "x", list]]));
    assert_eq!(judged(&at_once(&[appends, reads].concat())).verdict, Verdict::Unknown);
}

#[test]
fn a_session_orders_the_versions_of_a_register_until_it_connects_again() {
    let operations = |between| {
        let values = [json!([["w", "x", 1]]), json!([["w", "x", 2]]), json!([["w", "y", 1]]), json!([["r", "x", 1]])];
        let outcomes = [Outcome::Ok, Outcome::Ok, between, Outcome::Ok];
        let all = (0..).zip(values).zip(outcomes);
        all.map(|((at, value), outcome)| txn(0, value, outcome, (2 * at, 2 * at + 1))).collect()
    };
    let verdict = |model, between, reconnects| {
        let record = Record { operations: operations(between), ..Record::default() };
        Isolation { kind: RwRegister, model, reconnects }.check(&record, Budget::default()).verdict
    };
    assert_eq!(verdict(Serializable, Outcome::Ok, true), Verdict::Valid);
    assert_eq!(verdict(StrongSessionSerializable, Outcome::Ok, true), Verdict::Invalid);
    assert_eq!(verdict(StrongSessionSerializable, Outcome::Fail, false), Verdict::Invalid);
    assert_eq!(verdict(StrongSessionSerializable, Outcome::Fail, true), Verdict::Valid);
}
