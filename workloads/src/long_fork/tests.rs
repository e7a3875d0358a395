use super::*;
use crate::testing::{seeds, test};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::{
    checker::{Budget, CheckResult, Record, Verdict},
    history::{Process, pair},
    outcome::{CallError, Completion},
};

/// Three nodes, which lag behind the log by different numbers of writes. If `swaps` is set, the last node sometimes has
/// the two latest writes in the opposite order.
struct Nodes {
    log: Vec<(String, Value)>,
    swaps: bool,
}

impl Nodes {
    fn read(&self, node: usize, key: &str) -> Value {
        let mut log = self.log.clone();
        let places = log.len();
        // After the swap, the last node has only the later one of the two latest writes.
        let has = places.saturating_sub([0, 2, 1][node]);
        if self.swaps && node == 2 && places > 1 && places.is_multiple_of(7) {
            log.swap(places - 2, places - 1);
        }
        let found = log[..has].iter().find(|(written, _)| written == key);
        found.map_or(Value::Null, |(_, value)| value.clone())
    }
}

/// Returns the history of 5,000 operations of nine processes, followed by the final reads.
fn run(swaps: bool, seed: u64) -> Vec<Event> {
    let (mut generator, mut nodes) = (Groups::new(&test(seed)), Nodes { log: Vec::new(), swaps });
    let (mut events, mut rng) = (Vec::new(), rng(seed, "nodes"));
    let mut execute = |generator: &mut Groups, process: u64, invocation: Invocation, is_lost: bool| {
        let steps = invocation.value.as_array().expect("steps");
        let completion = match invocation.f.as_str() {
            _ if is_lost => Completion::error(invocation.value.clone(), &CallError::ConnectTimeout),
            WRITE => {
                nodes.log.push((steps[0][1].as_str().expect("a key").to_owned(), steps[0][2].clone()));
                Completion::ok(invocation.value.clone())
            }
            _ => {
                let value = |key: &Value| nodes.read(process as usize % 3, key.as_str().expect("a key"));
                Completion::ok(steps.iter().map(|step| json!(["r", step[1], value(&step[1])])).collect())
            }
        };
        let invoked = Completion::ok(invocation.value.clone());
        for (kind, completion) in [(EventType::Invoke, invoked), (completion.event_type(), completion)] {
            let Completion { value, error, found, .. } = completion;
            let (index, f, process) = (events.len() as u64, invocation.f.clone(), Process::Client(process));
            events.push(Event { index, time: index, process, kind, f, value, error, found, node: None });
        }
        generator.complete(events.last().expect("an event"));
    };
    for _ in 0..5_000 {
        let process = rng.random_range(0..9);
        let Next::Invoke(invocation) = generator.next(0, process) else { panic!("always something") };
        execute(&mut generator, process, invocation, rng.random_bool(0.05));
    }
    for (process, invocation) in (0..).zip(generator.final_operations(0)) {
        execute(&mut generator, process % 9, invocation, false);
    }
    events
}

fn check(events: Vec<Event>) -> CheckResult {
    let record = Record { operations: pair(events).expect("a history"), ..Record::default() };
    LongFork.checkers()[0].check(&record, Budget::default())
}

#[test]
fn nodes_that_are_behind_fork_nothing_and_one_with_another_past_does() {
    for seed in seeds(5) {
        let result = check(run(false, seed));
        assert_eq!(result.verdict, Verdict::Valid, "{}", result.summary);
        assert!(result.counts["telling_reads"] > 500, "{:?}", result.counts);
        let result = check(run(true, seed));
        assert_eq!(result.verdict, Verdict::Invalid, "{}", result.summary);
    }
}

#[test]
fn every_key_is_written_once_at_most_and_every_group_is_given_up() {
    let (mut written, mut operations) = (BTreeSet::new(), BTreeMap::<String, u32>::new());
    let events = run(false, 7);
    for completed in events.chunks(2) {
        let step = &completed[0].value[0];
        let group = step[1].as_str().and_then(|key| key.split(':').next()).expect("a group");
        *operations.entry(group.to_owned()).or_default() += 1;
        let may_be = completed[0].f == WRITE && completed[1].kind != EventType::Fail;
        assert!(!may_be || written.insert(step[1].to_string()), "{step}");
    }
    assert!(written.len() > 200, "{}", written.len());
    // Each group has two final reads in addition.
    assert!(operations.values().all(|&count| count <= OPERATIONS_MAX + 2), "{operations:?}");
}

#[test]
fn a_write_that_is_tried_again_has_another_value() {
    let events = run(false, 7);
    let writes: Vec<_> = events.chunks(2).filter(|completed| completed[0].f == WRITE).collect();
    let different = |part: usize| BTreeSet::from_iter(writes.iter().map(|it| it[0].value[0][part].to_string())).len();
    assert!(different(1) < writes.len(), "some keys are tried again");
    assert_eq!(different(2), writes.len());
}
