use super::*;
use crate::{
    keys::{LOST_MAX, OLDER_MAX, OPERATIONS_MAX, RECENT_MAX},
    testing::test,
};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::{
    history::Process,
    outcome::{CallError, Completion},
    test::{Pacing, RunSpec, Test},
};

const MILLISECOND: u64 = 1_000_000;

/// Returns the next operation of the generator, for one of seven processes in turn.
fn invoked(generator: &mut impl Generator, now_ns: u64) -> Invocation {
    match generator.next(now_ns, now_ns % 7) {
        Next::Invoke(invocation) => invocation,
        other => panic!("there is always something to do, not {other:?}"),
    }
}

/// Returns the completion event of an invocation.
fn event(invocation: &Invocation, completion: Completion, time: u64) -> Event {
    let kind = completion.event_type();
    let Completion { value, error, found, .. } = completion;
    let (process, f) = (Process::Client(0), invocation.f.clone());
    Event { index: 0, time, process, kind, f, value, error, found, node: None }
}

/// Correct registers in memory, which execute the operations of the workload.
#[derive(Default)]
struct Node(BTreeMap<String, Value>);

impl Node {
    fn execute(&mut self, operation: &Invocation) -> Completion {
        let (value, argument) = (&operation.value, &operation.value[1]);
        let register = self.0.entry(value[0].to_string()).or_default();
        match operation.f.as_str() {
            READ => return Completion::ok(json!([value[0], register])),
            WRITE => *register = argument.clone(),
            _ if *register != argument[0] => return Completion::mismatch(value.clone(), register.clone()),
            _ => *register = argument[1].clone(),
        }
        Completion::ok(value.clone())
    }
}

/// Executes `operations` operations one after the other on a correct node.
fn run(generator: &mut impl Generator, operations: u64) -> Vec<(Invocation, Completion)> {
    let mut node = Node::default();
    let run = (0..operations).map(|number| {
        let time = number * MILLISECOND;
        let invocation = invoked(generator, time);
        let completion = node.execute(&invocation);
        generator.complete(&event(&invocation, completion.clone(), time));
        (invocation, completion)
    });
    run.collect()
}

#[test]
fn the_last_writes_before_a_fail_over_are_not_all_overwritten() {
    let keys = |operations: &[(Invocation, Completion)]| -> BTreeSet<String> {
        operations.iter().map(|(invocation, _)| invocation.value[0].to_string()).collect()
    };
    for (pacing, is_preserved) in [(Some(Pacing::Open), true), (None, false)] {
        let mut generator = RegisterGenerator::new(&test(1).with(|base| Test { pacing, ..base }));
        let before = run(&mut generator, 50);
        let (read, _) = before.iter().find(|(invocation, _)| invocation.f == READ).expect("a read");
        generator.complete(&event(read, Completion::error(read.value.clone(), &CallError::Timeout), 0));
        let (before, after) = (keys(&before), keys(&run(&mut generator, 50)));
        assert_eq!(!before.is_subset(&after), is_preserved);
        assert!(!before.is_disjoint(&after), "old values can still be read");
    }
}

#[test]
fn compare_and_sets_often_match_and_sometimes_do_not() {
    let operations = run(&mut RegisterGenerator::new(&test(1)), 5_000);
    let count = |kind| {
        let is_counted =
            |(operation, completion): &&(Invocation, Completion)| operation.f == CAS && completion.event_type() == kind;
        operations.iter().filter(is_counted).count()
    };
    let (swapped, mismatched) = (count(EventType::Ok), count(EventType::Fail));
    assert!(swapped > 500 && mismatched > 50, "{swapped} compare-and-sets matched, {mismatched} did not");
}

#[test]
fn a_system_without_compare_and_set_gets_writes_in_its_place() {
    let workload = Register.without(CAS).expect("a workload");
    let operations = run(&mut workload.generator(&test(1)), 5_000);
    let writes = operations.iter().filter(|(operation, _)| operation.f == WRITE).count();
    assert!(writes > 1_000, "{writes} writes");
    assert!(operations.iter().all(|(operation, _)| workload.functions().contains(&operation.f.as_str())));
    assert!(Register.without(WRITE).is_none());
}

#[test]
fn the_same_seed_and_answers_give_the_same_operations() {
    let operations = |seed| run(&mut RegisterGenerator::new(&test(seed)), 1_000);
    assert_eq!(operations(5), operations(5));
    assert_ne!(operations(5), operations(6));
}

#[test]
fn every_written_value_is_unique() {
    let mut values = BTreeSet::new();
    for (invocation, _) in run(&mut RegisterGenerator::new(&test(2)), 5_000) {
        let value = match invocation.f.as_str() {
            WRITE => &invocation.value[1],
            CAS => &invocation.value[1][1],
            _ => continue,
        };
        assert!(values.insert(value.as_u64().expect("a number")), "{value} is written twice");
    }
}

#[test]
fn some_processes_read_most_of_the_time_and_write_once_a_second_at_any_rate() {
    const SECONDS: u64 = 100;
    for rate in [1, 50] {
        let mut generator = RegisterGenerator::new(&test(8));
        assert!((0..10).all(|process| generator.reads(process, 0) < 0.5), "no reader before the first cas");
        let cas = Invocation::new(CAS, json!(["k0", [1, 2]]));
        generator.complete(&event(&cas, Completion::ok(cas.value.clone()), 0));
        let mut writes = [0u64; 10];
        for number in 0..SECONDS * rate {
            for process in 0..10 {
                let next = generator.next(number * 1_000_000_000 / rate, process);
                let is_read = matches!(next, Next::Invoke(invocation) if invocation.f == READ);
                writes[process as usize] += u64::from(!is_read);
            }
        }
        let (readers, others): (Vec<u64>, Vec<u64>) = writes.iter().partition(|count| **count * 3 < SECONDS * rate);
        assert!(readers.len() >= 2 && others.len() >= 2, "{writes:?}");
        // A reader writes once a second, or at a tenth of its operations if it has only one a second.
        let expected = SECONDS.min(SECONDS * rate / 10);
        assert!(readers.iter().all(|count| (expected / 3..=expected * 2).contains(count)), "{rate}/s: {writes:?}");
    }
}

#[test]
fn few_keys_are_in_use_at_a_time_and_each_is_given_up() {
    let keys: Vec<String> = run(&mut RegisterGenerator::new(&test(3)), 5_000)
        .iter()
        .map(|(invocation, _)| invocation.value[0].as_str().expect("a key").to_string())
        .collect();
    let mut counts = BTreeMap::new();
    for key in &keys {
        *counts.entry(key).or_insert(0) += 1;
    }
    assert!(counts.len() > 5_000 / OPERATIONS_MAX as usize);
    assert!(counts.values().all(|&count| count <= OPERATIONS_MAX), "{counts:?}");
    for window in keys.windows(10) {
        // Ten processes use three keys at a time. A window may contain a few more where keys are retired.
        assert!(window.iter().collect::<BTreeSet<_>>().len() <= 6, "{window:?}");
    }
}

#[test]
fn a_key_with_many_unknown_outcomes_is_given_up() {
    let mut generator = RegisterGenerator::new(&test(4));
    let mut lost: BTreeMap<String, u32> = BTreeMap::new();
    for number in 0..2_000 {
        let invocation = invoked(&mut generator, number);
        let (value, f) = (invocation.value.clone(), &invocation.f);
        if f != READ {
            *lost.entry(value[0].as_str().expect("a key").to_string()).or_default() += 1;
        }
        let timeout = Completion::error(value, &CallError::Timeout);
        generator.complete(&event(&invocation, timeout, number));
    }
    assert!(lost.len() > 50);
    assert!(lost.values().all(|&count| count <= LOST_MAX), "{lost:?}");
}

#[test]
fn all_keys_are_read_twice_at_the_end_whatever_their_age() {
    let mut generator = RegisterGenerator::new(&test(5));
    let operations = run(&mut generator, 100_000);
    let used: BTreeSet<_> = operations.iter().map(|(invocation, _)| invocation.value[0].to_string()).collect();
    let reads = generator.final_operations(100_000 * MILLISECOND);
    assert!(reads.iter().all(|read| read.f == READ && read.value[1].is_null()));
    let (first, second) = reads.split_at(reads.len() / 2);
    assert_eq!(first, second);
    let read: BTreeSet<_> = first.iter().map(|read| read.value[0].to_string()).collect();
    assert_eq!(read.len(), first.len(), "each key once, and then once more");
    assert_eq!(read, used);
}

#[test]
fn final_reads_are_bounded_and_spread_over_the_whole_run() {
    let mut generator = RegisterGenerator::new(&test(6));
    assert_eq!(generator.final_operations(0), []);
    for number in 0..300_000 {
        invoked(&mut generator, number);
    }
    let reads = generator.final_operations(300_000);
    assert!((RECENT_MAX + OLDER_MAX / 2..RECENT_MAX + OLDER_MAX).contains(&(reads.len() / 2)), "{}", reads.len());
    let number = |read: &Invocation| read.value[0].as_str().unwrap()[1..].parse().unwrap();
    let numbers: BTreeSet<u32> = reads.iter().map(number).collect();
    assert!((0..300_000 / OPERATIONS_MAX).all(|first| numbers.range(first..first + 20).next().is_some()));
}

#[test]
fn a_key_is_not_overwritten_after_an_outage() {
    let mut generator = RegisterGenerator::new(&RunSpec::example());
    let keys =
        |operations: Vec<(Invocation, _)>| BTreeSet::from_iter(operations.iter().map(|it| it.0.value[0].to_string()));
    let before = keys(run(&mut generator, 30));
    for _ in 0..RunSpec::example().concurrency {
        let read = Invocation::new(READ, json!(["k1", null]));
        let failure = Completion::error(read.value.clone(), &CallError::Unclear("lost".to_owned()));
        generator.complete(&event(&read, failure, 0));
    }
    assert_eq!(before.difference(&keys(run(&mut generator, 30))).count(), 1);
}
