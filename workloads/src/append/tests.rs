use super::*;
use crate::testing::{Mistake, accepts_correct_and_rejects, check, run};
use whitewater_model::{
    checker::Verdict,
    history::{Event, EventType},
};

#[test]
fn correct_lists_are_right_and_others_are_not() {
    use Mistake::{Denies, Doubles, Loses, Restores, Splits, Stale};
    accepts_correct_and_rejects(&Append, &[Stale, Loses, Doubles, Restores, Denies, Splits]);
}

#[test]
fn a_list_in_another_order_is_found() {
    let mut events = run(&Append, Mistake::None, 3);
    let long = |event: &&mut Event| {
        let seen = event.value[0][2].as_array();
        event.kind == EventType::Ok && seen.is_some_and(|seen| seen.len() > 1)
    };
    let read = events.iter_mut().rfind(long).expect("a read");
    read.value[0][2].as_array_mut().expect("a list").swap(0, 1);
    let result = check(&Append, events);
    assert_eq!(result.verdict, Verdict::Invalid);
    assert!(result.summary.contains("incompatible-order (1)"), "{}", result.summary);
}
