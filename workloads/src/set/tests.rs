use super::*;
use crate::{
    additions::READ,
    keys::OPERATIONS_MAX,
    testing::{Mistake, accepts_correct_and_rejects, check, run},
};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::{checker::Verdict, history::EventType};

#[test]
fn correct_sets_are_right_and_others_are_not() {
    accepts_correct_and_rejects(&Set, &[Mistake::Stale, Mistake::Loses, Mistake::Restores, Mistake::Denies]);
}

#[test]
fn every_element_is_added_once_and_every_key_is_given_up() {
    let events = run(&Set, Mistake::None, 1);
    let invoked = events.iter().filter(|event| event.kind == EventType::Invoke);
    let (mut added, mut counts) = (BTreeSet::new(), BTreeMap::<&str, u32>::new());
    for event in invoked {
        *counts.entry(event.value[0].as_str().expect("a key")).or_default() += 1;
        assert!(event.f != ADD || added.insert(event.value[1].as_u64().expect("a number")));
    }
    assert!(added.len() > 1_000 && counts.len() > 20, "{} elements, {counts:?}", added.len());
    // Each key has two final reads in addition.
    assert!(counts.values().all(|&count| count <= OPERATIONS_MAX + 2), "{counts:?}");
}

#[test]
fn every_key_is_read_twice_at_the_end() {
    let events = run(&Set, Mistake::None, 2);
    let keys: BTreeSet<_> = events.iter().map(|event| event.value[0].to_string()).collect();
    let invoked: Vec<_> = events.iter().filter(|event| event.kind == EventType::Invoke).collect();
    let last = &invoked[invoked.len() - 2 * keys.len()..];
    assert!(last.iter().all(|event| event.f == READ));
    assert_eq!(last.iter().map(|event| event.value[0].to_string()).collect::<BTreeSet<_>>(), keys);
}

#[test]
fn a_violation_names_the_operations_in_words() {
    let mut events = run(&Set, Mistake::None, 3);
    let read = events.iter_mut().rfind(|event| event.kind == EventType::Ok).expect("a read");
    read.value[1] = json!([999_999]);
    let result = check(&Set, events);
    assert_eq!(result.verdict, Verdict::Invalid);
    assert!(result.summary.contains(" saw 999999 in `k1` "), "{}", result.summary);
}
