use super::{check, operation, random, shown};
use crate::scaled;
use serde_json::{Value, json};
use std::sync::Arc;
use whitewater_checker::{
    Budget, Checker, Record, SessionGuarantees, Sessions, Verdict, Witness,
    history::{Fault, Operation},
};

/// Returns whether two operations of one process saw versions in the wrong order, whatever the order of the writes was.
fn is_broken(operations: &[Operation]) -> bool {
    let orders = random::orders(&random::writes(operations));
    assert!(!orders.is_empty(), "reads saw what was written by then");
    let is_pair = |one: &Operation, other: &Operation| one.process == other.process && one.call < other.call;
    let is_wrong = |one: u64, other: u64| {
        let place = |order: &[u64], value| order.iter().position(|written| *written == value);
        orders.iter().all(|order| place(order, other) < place(order, one))
    };
    operations.iter().any(|one| {
        let later = operations.iter().filter(|other| is_pair(one, other));
        let mut values = later.filter_map(|other| Some((random::value(one)?, random::value(other)?)));
        values.any(|(one, other)| is_wrong(one, other))
    })
}

#[test]
fn the_checker_agrees_with_trying_every_order_of_the_writes() {
    let mut broken = 0;
    for seed in 0..scaled(20_000) {
        let operations = random::history(seed);
        let expected = is_broken(&operations);
        broken += u32::from(expected);
        let result = check(&SessionGuarantees::default(), operations.clone());
        let verdict = if expected { Verdict::Invalid } else { Verdict::Valid };
        assert_eq!(result.verdict, verdict, "seed {seed}: {}\n{operations:?}", result.summary);
        // Both operations of a violation belong to the same process.
        for violation in &result.violations {
            let Witness::Operations { operations, .. } = &violation.witness else { panic!("{violation:?}") };
            assert!(operations.len() == 2 && operations[0].process == operations[1].process, "{violation:?}");
        }
    }
    assert!((scaled(2_000)..scaled(18_000)).contains(&broken), "{broken} are broken");
}

fn read(process: u64, value: Value, at: u64) -> Operation {
    operation(process, "read", json!(["k", null]), json!(["k", value]), at, Some(at + 1))
}

fn write(process: u64, value: u64, at: u64) -> Operation {
    operation(process, "write", json!(["k", value]), json!(["k", value]), at, Some(at + 1))
}

fn add(process: u64, sum: u64, at: u64) -> Operation {
    operation(process, "add-and-get", json!(["k", 1]), json!(["k", [1, sum]]), at, Some(at + 1))
}

#[test]
fn each_guarantee_is_named_with_the_two_operations() {
    let cases: [(&str, Vec<Operation>, [&str; 2]); 5] = [
        (
            "Monotonic Reads",
            vec![write(0, 1, 0), write(0, 2, 2), read(1, json!(2), 4), read(1, json!(1), 6)],
            ["read 2", "read 1"],
        ),
        ("Read Your Writes", vec![write(0, 1, 0), write(1, 2, 2), read(1, json!(1), 4)], ["wrote 2", "read 1"]),
        ("Read Your Writes", vec![write(0, 1, 0), read(0, Value::Null, 2)], ["wrote 1", "read nil"]),
        ("Monotonic Writes", vec![add(0, 2, 0), add(0, 1, 2)], ["wrote 2", "wrote 1"]),
        (
            "Writes Follow Reads",
            vec![add(1, 1, 0), add(2, 3, 2), read(0, json!(3), 4), add(0, 2, 6)],
            ["read 3", "wrote 2"],
        ),
    ];
    for (property, operations, words) in cases {
        let result = check(&SessionGuarantees::default(), operations);
        let properties: Vec<&str> = result.violations.iter().map(|violation| violation.property.as_str()).collect();
        assert_eq!(properties, [property]);
        assert_eq!(shown(&result), words, "{property}");
        assert!(result.summary.contains(words[1]) && result.summary.contains(words[0]), "{}", result.summary);
    }
}

#[test]
fn a_node_without_a_trace_may_be_behind_after_any_restart() {
    let verdict = |nemesis: &str, stops: &[&str]| {
        let at_n1 = |operation: Operation| Operation { node: Some("n1".into()), ..operation };
        let operations = [add(0, 1, 0), read(1, json!(1), 2), read(1, json!(0), 6)].map(at_n1).into();
        let fault =
            Fault { nemesis: nemesis.to_owned(), nodes: vec!["n1".to_owned()], started: Some(4), ..Fault::default() };
        let stops = stops.iter().map(|node| ((*node).to_owned(), 4, 5)).collect();
        let record = Record { operations, faults: vec![fault], stops, ..Record::default() };
        let checker = SessionGuarantees { sessions: Sessions::ProcessesAtNodes, ..SessionGuarantees::default() };
        checker.check(&record, Budget::default()).verdict
    };
    assert_eq!(verdict("starve", &["n2"]), Verdict::Invalid);
    assert_eq!(verdict("starve", &["n1"]), Verdict::Valid);
    assert_eq!(["disk", "restart", "upgrade", "membership"].map(|nemesis| verdict(nemesis, &[])), [Verdict::Valid; 4]);
}

#[test]
fn what_others_have_met_and_what_is_not_certain_binds_nobody() {
    let fine = [
        // The reads of process 2 are stale, but it had not seen a newer version before.
        vec![write(0, 1, 0), write(0, 2, 2), read(1, json!(2), 4), read(2, Value::Null, 6), read(2, json!(1), 8)],
        // Two concurrent writes: either may be the newer one.
        vec![
            operation(0, "write", json!(["k", 1]), json!(["k", 1]), 0, Some(2)),
            operation(1, "write", json!(["k", 2]), json!(["k", 2]), 1, Some(3)),
            read(2, json!(2), 4),
            read(2, json!(1), 6),
        ],
    ];
    // A read of another counter, to which no operation has added yet.
    let mut other = read(1, json!(0), 2);
    (Arc::make_mut(&mut other.input)[0], Arc::make_mut(&mut other.output)[0]) = (json!("other"), json!("other"));
    for operations in fine.into_iter().chain([vec![add(0, 1, 0), other]]) {
        let result = check(&SessionGuarantees::default(), operations);
        assert_eq!(result.verdict, Verdict::Valid, "{}", result.summary);
    }
}

#[test]
fn what_is_there_at_first_is_older_than_all_that_is_written() {
    let five = SessionGuarantees { initial: json!(5), ..SessionGuarantees::default() };
    let operations = vec![read(0, json!(5), 0), write(0, 7, 2), read(0, json!(5), 4)];
    let result = check(&five, operations.clone());
    assert_eq!(
        result.summary,
        "process 0 read 5 of `k` at 0.005000 s, after it wrote 7, which ended at 0.003000 s: an older version"
    );
    assert_eq!(shown(&result), ["wrote 7", "read 5"]);
    assert_eq!(check(&five, operations[..2].to_vec()).verdict, Verdict::Valid);
    let result = check(&SessionGuarantees::default(), operations);
    assert_eq!(
        (result.verdict, result.summary.as_str()),
        (Verdict::Invalid, "process 0 got 5 from `k` at 0.001000 s although no operation can have written that")
    );
    assert_eq!(check(&five, vec![write(0, 5, 0)]).verdict, Verdict::Unknown, "5 would be there twice");
}

#[test]
fn histories_of_something_else_are_not_judged() {
    for operations in [
        vec![write(0, 1, 0), write(1, 1, 2)],
        vec![read(0, json!(7), 0)],
        vec![operation(0, "enqueue", json!(["k", 1]), json!(["k", 1]), 0, Some(1))],
    ] {
        let result = check(&SessionGuarantees::default(), operations);
        assert_eq!(result.verdict, Verdict::Unknown, "{}", result.summary);
    }
}
