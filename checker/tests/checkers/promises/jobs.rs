use super::{OUTCOMES, Story, choices, end_as, patience};
use rand::{RngExt, seq::IndexedRandom};
use serde_json::json;
use std::collections::BTreeSet;
use whitewater_checker::{
    Checker, Jobs, Verdict,
    history::{Operation, Outcome},
    seed::rng,
};

#[test]
fn the_time_for_recovery_counts_from_the_last_delivery_that_may_have_happened() {
    let jobs = Jobs(patience(10));
    for outcome in [Outcome::Ok, Outcome::Info] {
        let mut story = Story::default();
        story.add(0, "submit", 1, 1);
        (0..3).for_each(|_| _ = story.add(1, "take", (), ()));
        end_as(story.add(1, "take", (), json!([1, "receipt"])), outcome);
        (0..5).for_each(|_| _ = story.add(2, "take", (), ()));
        assert_eq!(
            (story.check(&jobs).verdict, jobs.further_operations(&story.0).is_empty()),
            (Verdict::Unknown, false)
        );
        story.add(2, "take", (), ());
        assert_eq!(story.property(&jobs).as_deref(), Some("Lost Job"));
        let confirmations = jobs.further_operations(&story.0).len();
        assert!(confirmations > 50, "it may answer from only some of its servers");
        (0..confirmations).for_each(|_| _ = story.add(2, "take", (), ()));
        assert_eq!(jobs.further_operations(&story.0), []);
        story.change_clock(1);
        assert_eq!(story.check(&jobs).verdict, Verdict::Unknown);
    }
}

/// Returns whether a queue with these operations can give their answers, and be empty in the end.
fn is_possible(operations: &[&Operation]) -> bool {
    let of = |f: &'static str| operations.iter().filter(move |it| it.f == f);
    let is_submitted = |take: &&Operation| of("submit").any(|it| it.input == take.output && Some(it.call) < take.ret);
    let is_done = |submit: &&Operation| submit.outcome == Outcome::Info || of("ack").any(|it| it.input == submit.input);
    of("take").all(is_submitted) && of("submit").all(is_done)
}

#[test]
fn the_checker_agrees_with_brute_force() {
    let (mut random, mut seen) = (rng(1, "jobs"), BTreeSet::new());
    for _ in 0..3000 {
        let (mut story, second) = (Story::default(), random.random_range(1..5));
        for turn in 0..7 {
            let (f, job) = match turn == 0 || turn == second {
                true => ("submit", turn.min(1)),
                false => (*["take", "ack"].choose(&mut random).unwrap(), random.random_range(0..2)),
            };
            end_as(story.add(0, f, (f != "take").then_some(job), job), *OUTCOMES.choose(&mut random).unwrap());
        }
        story.overlap(&mut random);
        let expected = choices(&Vec::from_iter(&story.0.operations)).iter().any(|choice| is_possible(choice));
        story.add(1, "take", (), ());
        let property = story.property(&Jobs(patience(0)));
        assert_eq!(property.is_none(), expected, "{:#?}", story.0.operations);
        seen.insert(property);
    }
    assert_eq!(seen.len(), 3, "{seen:?}");
}
