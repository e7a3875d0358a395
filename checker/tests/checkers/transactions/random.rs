//! Random small histories of correct and incorrect systems, compared with brute force. The checker must not report a
//! history that has a valid order.

use super::oracle::{Keeps, has_order, has_snapshots, is_read_committed};
use super::{isolation::promised, judged, txn};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_checker::Verdict;
use whitewater_checker::history::{Operation, Outcome};
use whitewater_checker::seed::rng;
use whitewater_checker::transactions::{KeyType, models::Model};

type State = BTreeMap<usize, Vec<u64>>;

/// A simulated system, named after how it reads.
#[derive(Clone, Copy, Debug)]
enum System {
    Correct,
    /// Each read sees a random earlier state.
    Loose,
    /// Each transaction sees one random earlier state and its own writes.
    Snapshot,
    /// Each read sees a random prefix of the current values, sometimes without the first value.
    Wild,
}

/// Returns a history of two to five transactions on two keys, with one to three operations each. Most histories end
/// with a read of both keys.
fn history(kind: KeyType, system: System, random: &mut Xoshiro256PlusPlus) -> Vec<Operation> {
    let count = random.random_range(2..6_usize);
    let mut states = vec![State::new()];
    let mut written = 0;
    // Each transaction takes effect at `moment`, which is between its call and its return.
    let mut done = Vec::new();
    for at in 0..count {
        let moment = 100 * (at as u64 + 1);
        let call = moment - random.random_range(1..250).min(moment);
        let ret = moment + random.random_range(1..250);
        let fate = random.random_range(0..10);
        let base = states[random.random_range(0..states.len())].clone();
        let mut now = states.last().cloned().unwrap_or_default();
        let mut own = State::new();
        let parts: Vec<Value> = (0..random.random_range(1..4))
            .map(|_| {
                let key = random.random_range(0..2);
                if random.random_bool(0.5) {
                    written += 1;
                    for state in [&mut now, &mut own] {
                        let values = state.entry(key).or_default();
                        if kind == KeyType::RwRegister {
                            values.clear();
                        }
                        values.push(written);
                    }
                    return json!([if kind == KeyType::ListAppend { "append" } else { "w" }, key, written]);
                }
                let any = states[random.random_range(0..states.len())].get(&key).cloned().unwrap_or_default();
                let seen = match system {
                    System::Correct => now.get(&key).cloned().unwrap_or_default(),
                    System::Loose => any,
                    System::Snapshot => {
                        let (mut seen, own) = (base.get(&key).cloned().unwrap_or_default(), own.get(&key));
                        if kind == KeyType::RwRegister && own.is_some() {
                            seen.clear();
                        }
                        seen.extend(own.into_iter().flatten());
                        seen
                    }
                    System::Wild => {
                        let mut all = now.get(&key).cloned().unwrap_or_default();
                        all.truncate(random.random_range(0..=all.len()));
                        if random.random_bool(0.1) && !all.is_empty() {
                            all.remove(0);
                        }
                        all
                    }
                };
                match kind {
                    KeyType::ListAppend => json!(["r", key, seen]),
                    KeyType::RwRegister => json!(["r", key, seen.last()]),
                }
            })
            .collect();
        // Some transactions of unknown outcome take effect. In the loose and the wild system, so do those that are
        // reported as failed.
        let (outcome, happens) = match (fate, system) {
            (0, _) => (Outcome::Info, false),
            (1, _) => (Outcome::Info, true),
            (2, System::Correct | System::Snapshot) => (Outcome::Fail, false),
            (2, _) => (Outcome::Fail, true),
            _ => (Outcome::Ok, true),
        };
        if happens {
            states.push(now);
        }
        done.push((call, ret, outcome, json!(parts)));
    }
    let last = states.last().cloned().unwrap_or_default();
    if random.random_bool(0.7) {
        let read = |key: usize| {
            let seen = last.get(&key).cloned().unwrap_or_default();
            if kind == KeyType::ListAppend { json!(["r", key, seen]) } else { json!(["r", key, seen.last()]) }
        };
        done.push((10_000, 10_001, Outcome::Ok, json!([read(0), read(1)])));
    }
    places(done)
}

/// Numbers the events in the order of their times, and assigns each transaction to a process that is free at its call.
fn places(mut done: Vec<(u64, u64, Outcome, Value)>) -> Vec<Operation> {
    done.sort_by_key(|(call, ..)| *call);
    let mut events: Vec<(u64, usize, bool)> =
        (0..done.len()).flat_map(|at| [(done[at].0, at, false), (done[at].1, at, true)]).collect();
    events.sort_unstable();
    let place =
        |at: usize, end: bool| events.iter().position(|event| (event.1, event.2) == (at, end)).unwrap_or(0) as u64;
    let (mut busy, mut operations) = (Vec::<u64>::new(), Vec::new());
    for (at, (_, _, outcome, value)) in done.iter().enumerate() {
        let (call, ret) = (place(at, false), place(at, true));
        let process = busy.iter().position(|until| *until < call).unwrap_or(busy.len());
        busy.resize(busy.len().max(process + 1), 0);
        busy[process] = if *outcome == Outcome::Info { u64::MAX } else { ret };
        operations.push(txn(process as u64, value.clone(), *outcome, (call, ret)));
    }
    operations
}

/// A brute-force check of whether a history satisfies a model.
type Holds = fn(&[Operation]) -> bool;

const MODELS: [(Model, Holds); 6] = [
    (Model::ReadCommitted, is_read_committed),
    (Model::SnapshotIsolation, |operations| has_snapshots(operations, Keeps::Nothing)),
    (Model::StrongSessionSnapshotIsolation, |operations| has_snapshots(operations, Keeps::Processes)),
    (Model::StrongSnapshotIsolation, |operations| has_snapshots(operations, Keeps::RealTime)),
    (Model::Serializable, |operations| has_order(operations, Keeps::Nothing)),
    (Model::StrongSessionSerializable, |operations| has_order(operations, Keeps::Processes)),
];

/// Pairs of counts: how many violations the checker found, and how many brute force found.
#[derive(Debug, Default)]
struct Found {
    /// Histories that are not strictly serializable.
    histories: (usize, usize),
    /// Violated models, over all histories.
    models: (usize, usize),
}

/// Compares the checker with brute force on `count` histories of each system.
fn compare(kind: KeyType, count: usize) -> Found {
    let mut found = Found::default();
    for system in [System::Correct, System::Loose, System::Snapshot, System::Wild] {
        let mut random = rng(7, &format!("transactions/{kind:?}/{system:?}"));
        for _ in 0..count {
            let operations = history(kind, system, &mut random);
            let judgement = judged(kind, &operations);
            let told = || format!("{system:?}: {:?}\n{operations:#?}", judgement.anomalies());
            let is_strict = has_order(&operations, Keeps::RealTime);
            assert_ne!(judgement.verdict(), Verdict::Unknown, "{}", told());
            if is_strict {
                assert_eq!(judgement.verdict(), Verdict::Valid, "{}", told());
                continue;
            }
            assert!(!matches!(system, System::Correct), "{operations:#?}");
            found.histories.0 += usize::from(judgement.verdict() == Verdict::Invalid);
            found.histories.1 += 1;
            for (model, _) in MODELS.iter().filter(|(_, holds)| !holds(&operations)) {
                found.models.0 += usize::from(judgement.broken().has(*model));
                found.models.1 += 1;
            }
            for (model, holds) in MODELS.iter().filter(|(model, _)| judgement.broken().has(*model)) {
                assert!(!holds(&operations), "{model:?} {}", told());
            }
        }
    }
    println!("{kind:?}: {found:?}");
    found
}

#[test]
fn lists_are_accused_only_if_they_have_no_order_and_nearly_always_then() {
    let Found { histories: (found, wrong), models: (named, broken) } = compare(KeyType::ListAppend, 1_000);
    assert!(wrong > 500 && found * 100 >= wrong * 95, "{found} of {wrong}");
    assert!(named * 1_000 >= broken * 995, "{named} of {broken} models");
}

#[test]
fn registers_are_accused_only_if_they_have_no_order_and_mostly_then() {
    let Found { histories: (found, wrong), models: (named, broken) } = compare(KeyType::RwRegister, 1_000);
    assert!(wrong > 500 && found * 100 >= wrong * 80, "{found} of {wrong}");
    assert!(named * 100 >= broken * 90, "{named} of {broken} models");
}

#[test]
fn a_promise_is_broken_only_if_brute_force_says_so_and_whenever_an_anomaly_rules_it_out() {
    for (kind, permille) in [(KeyType::ListAppend, 995), (KeyType::RwRegister, 900)] {
        let (mut accused, mut wrong) = (0, 0);
        for system in [System::Correct, System::Loose, System::Snapshot, System::Wild] {
            let mut random = rng(8, &format!("promises/{kind:?}/{system:?}"));
            for _ in 0..1_000 {
                let operations = history(kind, system, &mut random);
                let judgement = judged(kind, &operations);
                for (model, holds) in MODELS {
                    let (result, holds) = (promised(kind, model, &operations), holds(&operations));
                    let told = || format!("{model:?}: {}\n{operations:#?}", result.summary);
                    assert!(!holds || result.verdict == Verdict::Valid, "{}", told());
                    assert!(!judgement.broken().has(model) || result.verdict == Verdict::Invalid, "{}", told());
                    assert!(!result.counts.contains_key("contradictions"), "{}", told());
                    accused += usize::from(result.verdict == Verdict::Invalid);
                    wrong += usize::from(!holds);
                }
            }
        }
        println!("{kind:?}: {accused} of {wrong}");
        assert!(wrong > 5_000 && accused * 1_000 >= wrong * permille, "{kind:?}: {accused} of {wrong}");
    }
}

#[test]
#[ignore = "takes minutes; TRANSACTION_HISTORIES says how many"]
fn at_length() {
    let count = std::env::var("TRANSACTION_HISTORIES").ok().and_then(|text| text.parse().ok()).unwrap_or(100_000);
    println!("{:?} and {:?}", compare(KeyType::ListAppend, count), compare(KeyType::RwRegister, count));
}
