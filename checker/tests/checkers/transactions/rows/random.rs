//! Random histories: short ones are compared with brute force, and long ones of correct servers must be valid.

use super::{
    FRESH, MONOTONIC, Promise, SNAPSHOTS, oracle,
    server::{Level, Load, history},
};
use crate::scaled;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::Value;
use std::{env, sync::Arc, time::Instant};
use whitewater_checker::{
    Budget, Verdict,
    history::{Operation, Outcome},
    seed,
    synthetic::{TransactionRecipe, transactions, transactions_on_rows},
    transactions::{
        judge,
        models::Model::{self, *},
    },
};

const INCOMPLETE: &str = "searches_incomplete";
const LEVELS: [Level; 5] = [Level::Serial, Level::Snapshot, Level::ReadCommitted, Level::SnapshotReads, Level::Stale];

fn number_from(variable: &str) -> Option<usize> {
    env::var(variable).ok().map(|text| text.parse().expect("a number"))
}

/// Changes one answer, which may or may not make the history wrong.
fn damage(operations: &mut [Operation], random: &mut Xoshiro256PlusPlus) {
    let operation = &mut operations[random.random_range(0..operations.len())];
    if random.random_bool(0.05) && operation.outcome == Outcome::Ok {
        operation.outcome = Outcome::Fail;
    }
    let steps = Arc::make_mut(&mut operation.output).as_array_mut().expect("steps");
    let at = random.random_range(0..steps.len());
    match &mut steps[at][2] {
        Value::Bool(found) => *found = !*found,
        Value::Array(list) => list.truncate(random.random_range(0..list.len().max(1))),
        Value::Object(rows) => rows.retain(|_, _| random.random()),
        _ => {}
    }
}

fn short_history(seed: u64) -> Vec<Operation> {
    let mut random = seed::rng(seed, "short");
    let level = LEVELS[random.random_range(0..LEVELS.len())];
    let (transactions, clients) = (random.random_range(3..=6), random.random_range(2..=4));
    let unknown = if random.random() { 0.3 } else { 0.0 };
    let mut operations = history(Load { level, transactions, clients, keys: 2, unknown }, seed);
    for _ in 0..random.random_range(0..4) {
        damage(&mut operations, &mut random);
    }
    operations
}

fn lines(operations: &[Operation]) -> String {
    let line = |it: &Operation| format!("{} {}..{:?} {:?} {}", it.process, it.call, it.ret, it.outcome, it.output);
    Vec::from_iter(operations.iter().map(line)).join("\n")
}

#[test]
fn rows_are_invalid_exactly_if_brute_force_finds_no_order() {
    let models = Model::ALL.into_iter().filter(|model| !matches!(model, ReadUncommitted | ConsistentView));
    let count = number_from("BRUTE_FORCE_HISTORIES").unwrap_or(scaled(3_200));
    let histories = Vec::from_iter((0..count as u64).map(short_history));
    for promise in models.map(Promise::Model).chain([FRESH, MONOTONIC, SNAPSHOTS]) {
        let (mut wrong, mut open) = (0, 0);
        for operations in &histories {
            let (result, is_right) = (promise.check(operations), oracle::keeps(promise, operations));
            let is_open = matches!(promise, Promise::Fresh(_))
                && result.verdict == Verdict::Valid
                && result.counts.contains_key(INCOMPLETE);
            let agrees = is_open || is_right != (result.verdict == Verdict::Invalid);
            let is_derived = !result.counts.contains_key("contradictions") && result.counts.contains_key("edges");
            assert!(agrees && is_derived, "{promise:?}: {}\n{}", result.summary, lines(operations));
            if is_right && promise == Promise::Model(SnapshotIsolation) {
                for weaker in [ConsistentView, ReadUncommitted].map(Promise::Model) {
                    assert_ne!(weaker.check(operations).verdict, Verdict::Invalid, "{}", lines(operations));
                }
            }
            wrong += usize::from(!is_right);
            open += usize::from(!is_right && is_open);
        }
        println!("{promise:?}: {wrong} of {count} histories are wrong, and {open} of these are left open");
        assert!((count / 20..count * 3 / 4).contains(&wrong) && open <= wrong / 10);
    }
}

#[test]
fn the_histories_of_the_benchmark_are_valid() {
    let count = number_from("ROWS_TRANSACTIONS").unwrap_or(5_000) as u64;
    let recipe = TransactionRecipe { transactions: count, keys: 10, appends: 32, clients: 20, unknown: 0.01, seed: 1 };
    for history in [transactions(recipe), transactions_on_rows(recipe)] {
        let start = Instant::now();
        assert_eq!(judge(&history, Budget::default()).verdict(), Verdict::Valid);
        println!("{} bytes are judged in {:.2?}", history.bytes(), start.elapsed());
    }
}

#[test]
fn each_level_of_a_server_keeps_its_promises_and_no_stronger_one() {
    let model = Promise::Model;
    let rows: [(Level, &[Promise], &[Promise]); 5] = [
        (Level::Serial, &[model(StrictSerializable), model(Serializable), MONOTONIC], &[]),
        (Level::Snapshot, &[model(StrongSnapshotIsolation), model(SnapshotIsolation)], &[model(Serializable)]),
        (Level::ReadCommitted, &[MONOTONIC, FRESH], &[model(SnapshotIsolation), SNAPSHOTS]),
        (Level::SnapshotReads, &[FRESH, SNAPSHOTS], &[MONOTONIC]),
        (Level::Stale, &[model(ReadCommitted)], &[FRESH]),
    ];
    let transactions = number_from("ROWS_TRANSACTIONS").unwrap_or(1_500);
    for (level, kept, broken) in rows {
        let operations = history(Load { level, transactions, clients: 8, keys: 5, unknown: 0.005 }, 1);
        for promise in kept.iter().chain(broken) {
            let start = Instant::now();
            let result = promise.check(&operations);
            println!("{level:?} as {promise:?}, in {:.2?}: {}", start.elapsed(), result.summary);
            assert_eq!(result.verdict, if kept.contains(promise) { Verdict::Valid } else { Verdict::Invalid });
        }
    }
}
