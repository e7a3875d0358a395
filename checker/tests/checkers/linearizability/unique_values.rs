//! Compares the engine for unique values with the search and the oracle.

use super::{
    oracle::{fact, orderable},
    random::{Random, Shape, play},
};
use crate::scaled;
use serde_json::Value;
use whitewater_checker::{
    Budget,
    linearizability::{Answer, Checkable, Found, certify, relevant, search},
    objects::{CasRegister, Entry, RegisterOp},
};

#[derive(Debug, Default)]
struct Tally {
    histories: u64,
    violated: u64,
    /// Histories that the engine left to the search, because a value was written twice.
    unfit: u64,
}

fn compare(seed: u64, shape: Shape, tally: &mut Tally) {
    let mut random = Random(seed);
    let operations = play(&mut random, shape);
    let facts: Vec<_> = operations.iter().filter_map(fact).collect();
    let mut register = CasRegister::new(&Value::Null);
    let entries: Vec<_> = operations.iter().filter_map(|operation| register.entry(operation).unwrap()).collect();
    tally.histories += 1;
    let Some(decision) = register.monitor(&entries) else {
        tally.unfit += 1;
        return;
    };
    let expected = orderable(&facts);
    let found = search(&register, &relevant(&register, &entries), Budget::default()).0;
    assert_eq!(matches!(found, Found::Order(_)), expected, "seed {seed}: the search is wrong\n{facts:#?}");
    match decision {
        Answer::Order(order) => {
            assert!(expected, "seed {seed}: a violation was missed\n{facts:#?}");
            assert!(certify(&register, &entries, &order), "seed {seed}: {order:?} is no order\n{facts:#?}");
        }
        Answer::NothingOf { .. } => panic!("seed {seed}: a register has no elements"),
        Answer::Nothing(suspects) => {
            assert!(!expected, "seed {seed}: a false alarm, {suspects:?}\n{facts:#?}");
            tally.violated += 1;
            let is_suspect = |call: u64| suspects.iter().any(|&i| entries[i].call == call);
            let alone: Vec<_> = facts.iter().filter(|fact| is_suspect(fact.call)).copied().collect();
            assert!(!orderable(&alone), "seed {seed}: {suspects:?} have an order\n{facts:#?}");
            is_first(seed, &register, &entries, &suspects);
        }
    }
}

/// Checks that the suspects are the first violation: the search fails at the same position with them as with all
/// operations.
fn is_first(seed: u64, register: &CasRegister, entries: &[Entry<RegisterOp>], suspects: &[usize]) {
    let at = |entries: &[Entry<RegisterOp>]| match search(register, entries, Budget::default()).0 {
        Found::Nothing { at } => Some(at),
        _ => None,
    };
    let alone: Vec<_> = suspects.iter().map(|&i| entries[i]).collect();
    assert_eq!(at(&alone), at(entries), "seed {seed}: {suspects:?} is not the first\n{entries:#?}");
}

fn shape(random: &mut Random, operations_max: u64) -> Shape {
    Shape {
        operations: 2 + random.below(operations_max - 1) as usize,
        processes: 2 + random.below(4) as usize,
        // Few values lead to repeated ones. The engine may accept only histories that it can decide.
        values: 3 + random.below(6),
        unknown: random.below(4) * 10,
        unique: random.chance(85),
        found: [0, 50, 100][random.below(3) as usize],
        corrupt: random.chance(60),
    }
}

fn run(seeds: impl Iterator<Item = u64>, operations_max: u64) -> Tally {
    let mut tally = Tally::default();
    for seed in seeds {
        compare(seed, shape(&mut Random(!seed), operations_max), &mut tally);
    }
    println!("{tally:?}");
    tally
}

#[test]
fn agrees_with_the_search_and_with_brute_force() {
    let tally = run(0..scaled(40_000), 8);
    assert!(tally.violated > tally.histories / 10, "too few violations to mean anything: {tally:?}");
    assert!(tally.unfit < tally.histories / 10, "too much is left to the search: {tally:?}");
}

#[test]
#[ignore = "takes minutes"]
fn agrees_at_length() {
    let histories = crate::histories_at_length();
    run((0..histories).map(|seed| seed << 20), 8);
    run((0..histories / 10).map(|seed| (seed << 20) + 1), 12);
}
