use super::*;
use crate::testing::{Mistake, accepts_correct_and_rejects, check, run};
use std::collections::BTreeSet;
use whitewater_model::checker::Verdict;

#[test]
fn correct_queues_are_right_and_others_are_not() {
    accepts_correct_and_rejects(&Queue, &[Mistake::Loses, Mistake::Doubles, Mistake::Restores, Mistake::Denies]);
}

#[test]
fn every_element_is_put_in_once_and_every_queue_is_emptied() {
    let events = run(&Queue, Mistake::None, 1);
    let put = events.iter().filter(|event| event.f == ENQUEUE && event.kind == EventType::Invoke);
    let elements: Vec<_> = put.map(|event| event.value[1].as_u64().expect("a number")).collect();
    assert!(elements.len() > 1_000);
    assert_eq!(elements.iter().collect::<BTreeSet<_>>().len(), elements.len());
    // The last successful dequeue of each key finds the queue empty.
    let mut last: BTreeMap<String, &Event> = BTreeMap::new();
    for event in events.iter().filter(|event| event.f == DEQUEUE && event.kind == EventType::Ok) {
        last.insert(event.value[0].to_string(), event);
    }
    assert!(last.len() > 20 && last.values().all(|event| event.value[1].is_null()), "{last:?}");
}

#[test]
fn a_violation_names_the_operations_in_words() {
    let mut events = run(&Queue, Mistake::None, 3);
    let taken = |event: &&mut Event| event.f == DEQUEUE && event.kind == EventType::Ok && event.value[1].is_u64();
    let dequeue = events.iter_mut().rfind(taken).expect("an element");
    dequeue.value[1] = json!(999_999);
    let result = check(&Queue, events);
    assert_eq!(result.verdict, Verdict::Invalid);
    assert!(result.summary.contains(" saw 999999 in `k2` "), "{}", result.summary);
}
