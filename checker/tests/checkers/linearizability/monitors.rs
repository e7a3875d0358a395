//! Compares the monitors of sets, counters, locks, queues and lists with the search, and both with brute force.

use super::objects::{Simulation, corrupt, orderable, orderable_but_for};
use super::random::Random;
use crate::{scaled, size_of_figure};
use serde_json::{Value, json};
use whitewater_checker::history::Operation;
use whitewater_checker::linearizability::{Answer, Checkable, Found, KeyVerdict, certify, search};
use whitewater_checker::objects::{AppendList, Counter, Entry, MultiRegister, Mutex, ObjectKind, Queue, Set, Text};
use whitewater_checker::{Budget, Linearizability, Verdict, Witness};

#[derive(Debug, Default)]
struct Tally {
    histories: u64,
    violated: u64,
    /// Histories that the monitor left to the search.
    unfit: u64,
}

fn compare<O: Checkable>(kind: ObjectKind, seed: u64, operations_max: u64, tally: &mut Tally) {
    let mut random = Random(seed);
    let (operations, is_correct) = Simulation::history(&mut random, kind, operations_max);
    let initial = if kind == ObjectKind::MultiRegister { json!({"x": 0, "y": 0}) } else { Value::Null };
    let mut object = O::new(&initial).expect("an object as it is at first");
    let judged: Vec<Operation> = operations.iter().map(|operation| as_judged(kind, operation)).collect();
    let entries: Vec<_> =
        judged.iter().filter_map(|operation| object.entry(operation).expect("an operation")).collect();
    let expected = orderable(kind, &operations);
    let told = || format!("{kind:?}, seed {seed}\n{}", text(&operations));
    assert!(expected || !is_correct, "simulated wrongly: {}", told());
    let found = |entries: &[_]| match search(&object, entries, Budget::default()).0 {
        Found::Order(order) => {
            assert!(certify(&object, entries, &order), "the search found no order: {}", told());
            true
        }
        Found::Nothing { .. } => false,
        Found::GaveUp { limit, .. } => panic!("out of {limit}: {}", told()),
    };
    assert_eq!(found(&entries), expected, "the search is wrong: {}", told());
    tally.histories += 1;
    tally.violated += u64::from(!expected);
    match object.monitor(&entries) {
        None => tally.unfit += 1,
        Some(Answer::Order(order)) => {
            assert!(expected, "a violation was missed: {}", told());
            assert!(certify(&object, &entries, &order), "{order:?} is no order: {}", told());
        }
        Some(Answer::NothingOf { suspects, elements }) => {
            assert!(!expected, "a false alarm, {suspects:?}: {}", told());
            let of_these = |&i: &usize| Entry { op: object.project(&entries[i].op, &elements), ..entries[i] };
            let alone: Vec<_> = suspects.iter().map(of_these).collect();
            assert!(alone.len() < 5 && !found(&alone), "{suspects:?} have an order: {}", told());
        }
        Some(Answer::Nothing(suspects)) => {
            assert!(!expected, "a false alarm, {suspects:?}: {}", told());
            assert!(suspects.is_sorted_by(|a, b| a < b), "{suspects:?}: {}", told());
            let alone: Vec<_> = suspects.iter().map(|&i| entries[i]).collect();
            assert!(!found(&alone), "{suspects:?} have an order: {}", told());
        }
    }
    let checker = Linearizability { initial, kind };
    let alone = if expected { Verdict::Valid } else { Verdict::Invalid };
    assert_eq!(checker.verdict(&judged, Budget::default()), Ok(alone), "the verdict alone: {}", told());
    match checker.check_key(&judged, Budget::default()) {
        KeyVerdict::Linearizable { .. } => assert!(expected, "{}", told()),
        KeyVerdict::Violated { violation, .. } => {
            assert!(!expected, "{}", told());
            let Witness::Operations { operations: members, .. } = &violation.witness else { panic!("{}", told()) };
            let is_member = |operation: &&Operation| members.iter().any(|member| member.index == operation.call);
            let core: Vec<Operation> = operations.iter().filter(is_member).cloned().collect();
            assert_eq!(core.len(), members.len(), "{}", told());
            // For sets and lists, the checker compares only some elements, so these checks of whole operations do not
            // apply.
            let is_whole = !matches!(kind, ObjectKind::Set | ObjectKind::AppendList);
            // The core must hold within this history: it has no order even if each other operation may or may not have
            // happened.
            let excused = |operation: &Operation| !is_member(&operation);
            assert!(!(is_whole && orderable(kind, &core)), "the core has an order: {}\nof {}", text(&core), told());
            let is_excused = is_whole && orderable_but_for(kind, &operations, excused);
            assert!(!is_excused, "the rest excuses the core: {}\nof {}", text(&core), told());
        }
        other => panic!("{other:?}: {}", told()),
    }
}

/// Returns the operation as the checker expects it: without a key if a history has only one object of this kind.
fn as_judged(kind: ObjectKind, operation: &Operation) -> Operation {
    if kind.has_keys() {
        return operation.clone();
    }
    let without_key = |value: &Value| value[1].clone().into();
    Operation { input: without_key(&operation.input), output: without_key(&operation.output), ..operation.clone() }
}

fn text(operations: &[Operation]) -> String {
    let line = |o: &Operation| {
        format!("{:?}–{:?} p{} {} {} {:?} {}\n", o.call, o.ret, o.process, o.f, o.input, o.outcome, o.output)
    };
    operations.iter().map(line).collect()
}

/// Compares all kinds that have a monitor.
fn compare_all(seed: u64, operations_max: u64, tallies: &mut [Tally; 5]) {
    compare::<Set>(ObjectKind::Set, seed, operations_max, &mut tallies[0]);
    compare::<Counter>(ObjectKind::Counter, seed, operations_max, &mut tallies[1]);
    compare::<Mutex>(ObjectKind::Mutex, seed, operations_max, &mut tallies[2]);
    compare::<Queue>(ObjectKind::Queue, seed, operations_max, &mut tallies[3]);
    compare::<AppendList>(ObjectKind::AppendList, seed, operations_max, &mut tallies[4]);
}

#[test]
fn agree_with_the_search_and_with_brute_force() {
    let mut tallies = <[Tally; 5]>::default();
    for seed in 0..scaled(6_000) {
        compare_all(seed << 20, [6, 8, 11][(seed % 3) as usize], &mut tallies);
    }
    println!("{tallies:?}");
    for tally in &tallies {
        assert!(tally.violated * 10 > tally.histories, "too few violations to mean anything: {tallies:?}");
        assert!(tally.unfit * 2 < tally.histories, "too few answers to mean anything: {tallies:?}");
    }
}

/// These kinds have no monitor. The model of texts represents all texts that no operation saw by a single state.
#[test]
fn texts_and_several_registers_agree_with_brute_force() {
    let (mut texts, mut registers) = (Tally::default(), Tally::default());
    for seed in 0..scaled(12_000) {
        let operations_max = [6, 8, 10][(seed % 3) as usize];
        compare::<Text>(ObjectKind::Kv, seed << 20, operations_max, &mut texts);
        compare::<MultiRegister>(ObjectKind::MultiRegister, seed << 20, operations_max, &mut registers);
    }
    for tally in [texts, registers] {
        println!("{tally:?}");
        assert!(tally.violated * 10 > tally.histories, "too few violations to mean anything: {tally:?}");
    }
}

#[test]
#[ignore = "takes minutes"]
fn agree_at_length() {
    let histories = crate::histories_at_length();
    let (mut tallies, mut texts, mut registers) = (<[Tally; 5]>::default(), Tally::default(), Tally::default());
    for seed in 0..histories / 5 {
        let operations_max = [6, 8, 10, 13][(seed % 4) as usize];
        compare_all((seed << 20) + 7, operations_max, &mut tallies);
        compare::<Text>(ObjectKind::Kv, (seed << 20) + 7, operations_max, &mut texts);
        compare::<MultiRegister>(ObjectKind::MultiRegister, (seed << 20) + 7, operations_max, &mut registers);
    }
    println!("{tallies:?}, {texts:?}, {registers:?}");
}

/// Prints timings and checks only the verdicts. Run with
/// `cargo test --release -- --ignored monitors::figures --nocapture`.
#[test]
#[ignore = "prints figures"]
fn figures() {
    measure::<Set>(ObjectKind::Set, 2_000);
    measure::<Counter>(ObjectKind::Counter, 100_000);
    measure::<Mutex>(ObjectKind::Mutex, 100_000);
    measure::<Queue>(ObjectKind::Queue, 100_000);
    measure::<AppendList>(ObjectKind::AppendList, 2_000);
}

fn measure<O: Checkable>(kind: ObjectKind, operations: usize) {
    let operations = Simulation::correct(&mut Random(1), kind, size_of_figure(operations), 4, 8);
    let mut object = O::new(&Value::Null).expect("an empty object");
    let entries: Vec<_> =
        operations.iter().filter_map(|operation| object.entry(operation).expect("an operation")).collect();
    let start = std::time::Instant::now();
    let answer = object.monitor(&entries);
    let taken = start.elapsed();
    let Some(Answer::Order(order)) = answer else { panic!("{kind:?}: {answer:?}") };
    assert!(certify(&object, &entries, &order), "{kind:?}");
    println!("{kind:?}, {} operations: decided in {taken:?}, with its proof in {:?}", entries.len(), start.elapsed());
}

/// Prints the verdicts for queues with dequeues of unknown outcome. Checks only that no correct queue is reported. Run
/// with `cargo test --release -- --ignored monitors::queues_of_unknown_outcome --nocapture`.
#[test]
#[ignore = "prints figures"]
fn queues_of_unknown_outcome() {
    for (unknown, count) in [(1, 1_000), (5, 1_000), (1, 10_000), (5, 10_000)] {
        let count = size_of_figure(count);
        for is_corrupt in [false, true] {
            let (mut tally, mut slowest) = ([0; 3], std::time::Duration::ZERO);
            for seed in 0..20 {
                let mut random = Random(seed);
                let mut operations = Simulation::correct(&mut random, ObjectKind::Queue, count, 10, unknown);
                if is_corrupt {
                    corrupt(&mut random, &mut operations);
                }
                let start = std::time::Instant::now();
                let queues = Linearizability { kind: ObjectKind::Queue, ..Linearizability::default() };
                let budget = Budget { steps: 1_000_000, ..Budget::default() };
                let verdict = queues.check_key(&operations, budget);
                slowest = slowest.max(start.elapsed());
                tally[match verdict {
                    KeyVerdict::Linearizable { .. } => 0,
                    KeyVerdict::Unknown { .. } => 1,
                    KeyVerdict::Violated { .. } if is_corrupt => 2,
                    other => panic!("seed {seed}: {other:?}"),
                }] += 1;
            }
            let [valid, open, invalid] = tally;
            let made = if is_corrupt { "one answer changed" } else { "correct" };
            println!(
                "{count} operations, {unknown} % unknown, {made}: {valid} valid, {open} unknown, {invalid} invalid, {slowest:?} at most"
            );
        }
    }
}
