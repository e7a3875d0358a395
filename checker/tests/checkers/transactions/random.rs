//! Random small histories of correct and incorrect systems, compared with brute force under each model.

use super::oracle::{Keeps, has_order, has_snapshots, has_views, is_read_committed, is_read_uncommitted};
use super::{anomalies::can_be_drawn, isolation::promised, judged, told, txn};
use crate::agreement::Tally;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use whitewater_checker::history::{Operation, Outcome};
use whitewater_checker::seed::rng;
use whitewater_checker::transactions::{KeyType, models::Model, read};

const KEYS: usize = 3;

/// The values that were written to each key, the oldest first.
type State = [Vec<u64>; KEYS];

/// The times of the call and the return of a transaction, its outcome, and its operations.
pub type Done = (u64, u64, Outcome, Value);

/// A simulated system, named after the state that it reads.
#[derive(Clone, Copy, Debug, PartialEq)]
enum System {
    Latest,
    /// Each transaction reads one random earlier state.
    Snapshot,
    /// The same, but it reads the latest state of the keys that it writes.
    Locking,
    /// Each transaction reads each key in a random earlier state.
    Fractured,
    /// Each read sees a random earlier state.
    Loose,
}

/// Returns a history of two to six transactions on up to three keys, with one to four operations each. Some histories
/// end with a read of all keys. With `repeats`, only the values 1 and 2 are written.
fn history(kind: KeyType, repeats: bool, random: &mut Xoshiro256PlusPlus) -> Vec<Operation> {
    use System::*;
    let system = [Latest, Snapshot, Snapshot, Locking, Locking, Fractured, Fractured, Loose][random.random_range(0..8)];
    let (keys, spread) = (random.random_range(1..=KEYS), [40, 250, 600][random.random_range(0..3)]);
    let (mut states, mut written, mut done) = (vec![State::default()], 0, Vec::new());
    let read = |key: usize, seen: &[u64]| match kind {
        KeyType::ListAppend => json!(["r", key, seen]),
        KeyType::RwRegister => json!(["r", key, seen.last()]),
    };
    for at in 0..random.random_range(2..7_u64) {
        let plan: Vec<(usize, bool)> =
            (0..random.random_range(1..5)).map(|_| (random.random_range(0..keys), random.random_bool(0.5))).collect();
        let (last, mut own, mut parts) = (states.len() - 1, State::default(), Vec::new());
        let old = [(); KEYS].map(|()| random.random_range(0..=last));
        for &(key, is_write) in &plan {
            if is_write {
                written = if repeats { random.random_range(1..3) } else { written + 1 };
                own[key].push(written);
                parts.push(json!([if kind == KeyType::ListAppend { "append" } else { "w" }, key, written]));
                continue;
            }
            let state = match system {
                Latest => last,
                Locking if plan.contains(&(key, true)) => last,
                Snapshot | Locking => old[0],
                Fractured => old[key],
                Loose => random.random_range(0..=last),
            };
            parts.push(read(key, &[&states[state][key][..], &own[key]].concat()));
        }
        let (outcome, happens) = match random.random_range(0..12) {
            0 => (Outcome::Info, false),
            1 => (Outcome::Info, true),
            2 => (Outcome::Fail, false),
            _ => (Outcome::Ok, true),
        };
        if happens {
            states.push(std::array::from_fn(|key| [&states[last][key][..], &own[key]].concat()));
        }
        let moment = 1_000 + 100 * at;
        done.push((
            moment - random.random_range(1..spread),
            moment + random.random_range(1..spread),
            outcome,
            json!(parts),
        ));
    }
    if random.random_bool(0.4) {
        let reads = (0..keys).map(|key| read(key, &states[states.len() - 1][key]));
        done.push((10_000, 10_001, Outcome::Ok, reads.collect()));
    }
    for _ in 0..[0, 0, 1, 2][random.random_range(0..4)] {
        corrupt(&mut done, random);
    }
    places(done)
}

/// Changes the outcome, the time, the order of operations, or an answer of one transaction.
fn corrupt(done: &mut [Done], random: &mut Xoshiro256PlusPlus) {
    let all: Vec<Value> = done.iter().flat_map(|done| done.3.as_array().expect("a list").clone()).collect();
    let (call, ret, outcome, parts) = &mut done[random.random_range(0..done.len())];
    let parts = parts.as_array_mut().expect("a list");
    let (at, other) = (random.random_range(0..parts.len()), random.random_range(0..parts.len()));
    let mut any = |is_read: bool| {
        let fitting = Vec::from_iter(all.iter().filter(|part| part[1] == parts[at][1] && (part[0] == "r") == is_read));
        fitting.get(random.random_range(0..=fitting.len())).map(|part| part[2].clone())
    };
    let (answer, value, is_read) = (any(true), any(false).unwrap_or(json!(99)), parts[at][0] == "r");
    match (random.random_range(0..10), &mut parts[at][2]) {
        (0, _) => *outcome = [Outcome::Ok, Outcome::Fail, Outcome::Info][random.random_range(0..3)],
        (1, _) => (*call, *ret) = [(0, 1), (20_000, 20_001)][random.random_range(0..2)],
        (2, _) => parts.swap(at, other),
        _ if !is_read => parts.reverse(),
        (3, seen) => *seen = answer.unwrap_or(seen.clone()),
        (how, Value::Array(list)) if how > 4 && !list.is_empty() => {
            let (one, two) = (random.random_range(0..list.len()), random.random_range(0..list.len()));
            match how {
                5 => drop(list.remove(one)),
                6 => list.truncate(one),
                7 => list[one] = value,
                _ => list.swap(one, two),
            }
        }
        (_, Value::Array(list)) => list.insert(random.random_range(0..=list.len()), value),
        (4, seen) => *seen = Value::Null,
        (_, seen) => *seen = value,
    }
}

/// Numbers the events in the order of their times, and assigns each transaction to a process that is free at its call.
pub fn places(mut done: Vec<Done>) -> Vec<Operation> {
    done.sort_by_key(|(call, ..)| *call);
    let mut events: Vec<(u64, usize, bool)> =
        (0..done.len()).flat_map(|at| [(done[at].0, at, false), (done[at].1, at, true)]).collect();
    events.sort_unstable();
    let place = |at: usize, end: bool| {
        events.partition_point(|event| *event < (if end { done[at].1 } else { done[at].0 }, at, end)) as u64
    };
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

fn holds(model: Model, operations: &[Operation]) -> bool {
    match model {
        Model::ReadUncommitted => is_read_uncommitted(operations),
        Model::ReadCommitted => is_read_committed(operations),
        Model::ConsistentView => has_views(operations),
        Model::SnapshotIsolation => has_snapshots(operations, Keeps::Nothing),
        Model::StrongSessionSnapshotIsolation => has_snapshots(operations, Keeps::Processes),
        Model::StrongSnapshotIsolation => has_snapshots(operations, Keeps::RealTime),
        Model::RepeatableRead | Model::Serializable => has_order(operations, Keeps::Nothing),
        Model::StrongSessionSerializable => has_order(operations, Keeps::Processes),
        Model::StrictSerializable => has_order(operations, Keeps::RealTime),
    }
}

fn compare(kind: KeyType, repeats: bool) {
    // These two models refuse values that are written twice.
    let refuses = |model: &Model| repeats && matches!(model, Model::ReadUncommitted | Model::ConsistentView);
    for model in Model::ALL.into_iter().filter(|model| !refuses(model)) {
        let (mut random, mut tally) = (rng(7, &format!("{kind:?}/{model:?}/{repeats}")), Tally::new(100));
        while !tally.is_full() {
            let operations = history(kind, repeats, &mut random);
            if repeats && read(kind, &operations).is_ok() {
                continue;
            }
            tally.add(holds(model, &operations), &operations, || {
                let result = match model {
                    Model::StrictSerializable => told(kind, operations.clone()),
                    _ => promised(kind, model, &operations),
                };
                result.violations.iter().for_each(can_be_drawn);
                result
            });
        }
        println!("{}, {}, repeats {repeats}: {tally}", kind.name(), model.name());
        // Read-uncommitted has no verdict on lists that contradict each other.
        let may_be_unknown = (kind, model) == (KeyType::ListAppend, Model::ReadUncommitted);
        // With repeated values, the search runs out of steps on about one short history in 10,000.
        let most = if repeats { crate::scaled(10) } else { 0 };
        assert!(may_be_unknown || tally.unknown[0] + tally.unknown[1] <= most, "{model:?}");
    }
}

#[test]
fn lists_are_accused_exactly_if_brute_force_finds_no_order() {
    compare(KeyType::ListAppend, false);
}

#[test]
fn registers_are_accused_exactly_if_brute_force_finds_no_order() {
    compare(KeyType::RwRegister, false);
}

#[test]
fn repeated_values_are_accused_exactly_if_brute_force_finds_no_order() {
    KeyType::ALL.into_iter().for_each(|kind| compare(kind, true));
}

#[test]
fn each_model_that_a_judgement_calls_broken_is_broken() {
    for kind in KeyType::ALL {
        let (mut random, mut named) = (rng(8, kind.name()), 0);
        for _ in 0..300 {
            let operations = history(kind, false, &mut random);
            // Read-uncommitted may roll back a transaction of unknown outcome after it was read.
            let weakest = judged(kind, &operations).broken().weakest().into_iter();
            for model in weakest.filter(|model| *model != Model::ReadUncommitted) {
                assert!(!holds(model, &operations), "{model:?} {operations:#?}");
                named += 1;
            }
        }
        assert!(named > 100, "{named}");
    }
}
