use super::*;
use crate::{Append, Kafka, Promised, Register, RwRegister, Sum, UniqueIds};
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};
use whitewater_model::{
    checker::{
        Budget, Record, Verdict,
        transactions::{Isolation, models::Model},
    },
    generator::{Invocation, Next},
    history::{Event, EventType, Process, pair},
    test::{Maelstrom, RunSpec, Test},
};

const REQUESTS: u64 = 6000;

fn test(forbidden: &[&str]) -> RunSpec {
    let forbidden_anomalies = forbidden.iter().map(|name| (*name).to_owned()).collect();
    let nodes = Maelstrom { as_maelstrom: true, forbidden_anomalies, ..Maelstrom::default() };
    RunSpec::new(Test { maelstrom: Some(Box::new(nodes)), nodes: 2, concurrency: 4, ..Test::example() })
}

/// Returns the requests of four clients, and the number of the final ones.
fn requests(workload: impl Workload + 'static) -> (Vec<Invocation>, usize) {
    let mut generator = AsMaelstrom::adapt(Box::new(workload), &test(&[])).generator(&test(&[]));
    let next = |number| match generator.next(0, number % 4) {
        Next::Invoke(request) => request,
        _ => panic!("the generator has ended"),
    };
    ((0..REQUESTS).map(next).collect(), generator.final_operations(0).len())
}

#[track_caller]
fn assert_share<T>(all: &[T], counts: impl Fn(&T) -> bool, expected: f64) {
    let share = all.iter().filter(|it| counts(it)).count() as f64 / all.len() as f64;
    assert!((share / expected - 1.0).abs() < 0.2, "{share}, and not {expected}");
}

#[test]
fn the_mix_of_requests_is_that_of_maelstrom() {
    let (registers, finals) = requests(Register);
    assert_share(&registers, |it| it.f == "cas", 1.0 / 3.0);
    assert_share(&registers, |it| it.f == "write" && it.value[1] == 0, 1.0 / 30.0);
    assert_eq!((&registers[0].value, finals, requests(UniqueIds).1), (&json!(["0", null]), 0, 0));
    assert_share(&requests(Sum { may_fall: false, recovery: Duration::ZERO }).0, |it| it.f == "add", 1.0 / 3.0);
    let logs = requests(Kafka { recovery: Duration::ZERO }).0;
    assert_share(&logs, |it| it.f == "list_committed_offsets", 1.0 / 64.0);
    assert_share(&logs, |it| it.f == "poll" && it.value == json!({}), 0.5);
}

#[test]
fn transactions_have_ten_keys_of_which_each_is_twice_as_likely_as_the_one_before() {
    let mut keys = test(&[]);
    keys.maelstrom.iter_mut().for_each(|nodes| nodes.max_writes_per_key = u32::MAX.try_into().expect("no zero"));
    let mut generator = Transactions::new(&keys, "w", false);
    let steps = (0..REQUESTS).flat_map(|_| match generator.next(0, 0) {
        Next::Invoke(Invocation { value: Value::Array(steps), .. }) => steps,
        _ => panic!("no transaction"),
    });
    let steps = Vec::from_iter(steps);
    for (key, share) in [("9", 0.5), ("8", 0.25), ("5", 1.0 / 32.0)] {
        assert_share(&steps, |step| step[1] == key, share);
    }
    let (lists, finals) = requests(Append);
    let values = lists.iter().flat_map(|it| it.value.as_array().expect("steps")).filter_map(|step| step[2].as_u64());
    assert_eq!((values.max(), finals), (Some(16), 0));
}

fn judged(transactions: &Value, model: Model, forbidden: &[&str]) -> (Verdict, Vec<String>) {
    let all = Vec::from_iter((0..).zip(transactions.as_array().expect("transactions")));
    let events = [EventType::Invoke, EventType::Ok].into_iter().flat_map(|kind| all.iter().map(move |it| (kind, it)));
    let events = (0..).zip(events).map(|(index, (kind, (process, steps)))| Event {
        index,
        time: index,
        process: Process::Client(*process),
        kind,
        f: "txn".to_owned(),
        value: (*steps).clone(),
        error: None,
        found: None,
        node: None,
    });
    let record = Record { operations: pair(Vec::from_iter(events)).expect("a history"), ..Record::default() };
    let checker = Arc::new(Isolation { kind: KeyType::RwRegister, model, reconnects: true });
    let workload = AsMaelstrom::adapt(Box::new(Promised { workload: Box::new(RwRegister), checker }), &test(forbidden));
    let result = workload.checkers()[0].check(&record, Budget::default());
    (result.verdict, result.violations.into_iter().map(|it| it.property).collect())
}

#[test]
fn an_anomaly_that_the_promise_allows_fails_if_the_model_of_elle_forbids_it() {
    let table = [
        (
            Model::ReadCommitted,
            "lost-update",
            json!([[["r", "1", null], ["w", "1", 1]], [["r", "1", null], ["w", "1", 2]]]),
        ),
        (Model::ReadCommitted, "internal", json!([[["r", "1", null], ["r", "1", 1]], [["w", "1", 1]]])),
        (
            Model::ReadUncommitted,
            "cyclic-versions",
            json!([[["r", "1", 2], ["w", "1", 1]], [["r", "1", 1], ["w", "1", 2]]]),
        ),
    ];
    for (model, anomaly, transactions) in table {
        assert_eq!(judged(&transactions, model, &["G0"]), (Verdict::Valid, Vec::new()), "{anomaly}");
        assert_eq!(judged(&transactions, model, &[anomaly]), (Verdict::Invalid, vec![anomaly.to_owned()]));
    }
}
