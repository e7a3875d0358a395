use super::*;
use crate::{
    additions::READ,
    testing::{Mistake, accepts_correct_and_rejects, check, run},
};
use serde_json::json;
use whitewater_model::{checker::Verdict, history::EventType};

#[test]
fn correct_counters_are_right_and_others_are_not() {
    use Mistake::{Denies, Doubles, Loses, Restores, Stale};
    accepts_correct_and_rejects(&Counter, &[Stale, Loses, Doubles, Restores, Denies]);
}

#[test]
fn additions_return_the_sum() {
    let events = run(&Counter, Mistake::None, 1);
    let told = events.iter().filter(|event| event.f == ADD && event.kind == EventType::Ok);
    let sums: Vec<_> = told.map(|event| event.value[1][1].as_i64().expect("a sum")).collect();
    assert!(sums.len() > 1_000 && sums.iter().any(|&sum| sum > 40), "{sums:?}");
}

#[test]
fn a_violation_names_the_operations_in_words() {
    let mut events = run(&Counter, Mistake::None, 3);
    let read = events.iter_mut().rfind(|event| event.f == READ && event.kind == EventType::Ok).expect("a read");
    read.value[1] = json!(999);
    let result = check(&Counter, events);
    assert_eq!(result.verdict, Verdict::Invalid);
    assert!(result.summary.contains(" read 999 from `k1` "), "{}", result.summary);
}
