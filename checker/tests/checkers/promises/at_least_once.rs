use super::{OUTCOMES, Story, end_as};
use rand::{RngExt, seq::IndexedRandom};
use serde_json::{Value, json};
use std::time::Duration;
use whitewater_checker::{
    AtLeastOnce, Checker, Verdict,
    history::{Operation, Outcome},
    seed::rng,
};

/// Tries every run of a queue that may deliver any element again, and must be empty in the end. `due` has the elements
/// that have not come out, and `spare` is the number of dequeues of unknown outcome that have not taken one.
fn is_possible(operations: &[Operation], known: &[&Value], due: &[&Value], spare: usize) -> bool {
    let without = |element: &Value| due.iter().copied().filter(|other| *other != element).collect::<Vec<_>>();
    let Some((next, rest)) = operations.split_first() else {
        return due.is_empty() || spare > 0 && due.iter().any(|it| is_possible(&[], known, &without(it), spare - 1));
    };
    let (put, taken) = (&next.input[1], &next.output[1]);
    let happens = || is_possible(rest, &[known, &[put]].concat(), &[due, &[put]].concat(), spare);
    match (next.f.as_str(), next.outcome) {
        ("enqueue", Outcome::Ok) => happens(),
        ("enqueue", Outcome::Info) => happens() || is_possible(rest, known, due, spare),
        (_, Outcome::Fail) => is_possible(rest, known, due, spare),
        (_, Outcome::Info) => is_possible(rest, known, due, spare + 1),
        _ => (taken.is_null() || known.contains(&taken)) && is_possible(rest, known, &without(taken), spare),
    }
}

#[test]
fn a_history_is_accused_exactly_if_no_queue_explains_it() {
    let (mut random, mut wrong) = (rng(9, "at-least-once"), 0);
    for _ in 0..5_000 {
        let (mut story, mut enqueued) = (Story::default(), 0);
        for process in 0..random.random_range(1..9) {
            let operation = if enqueued == 0 || random.random_bool(0.3) {
                enqueued += 1;
                story.add(process, "enqueue", enqueued, enqueued)
            } else {
                let last = enqueued + u64::from(random.random_bool(0.1));
                story.add(process, "dequeue", (), json!(Some(random.random_range(0..=last)).filter(|it| *it > 0)))
            };
            end_as(operation, *OUTCOMES.choose(&mut random).expect("an outcome"));
        }
        story.add(10, "dequeue", (), ());
        let (result, operations) = (story.check(&AtLeastOnce::default()), &story.0.operations);
        let expected = if is_possible(operations, &[], &[], 0) { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(result.verdict, expected, "{}: {operations:#?}", result.summary);
        wrong += usize::from(expected == Verdict::Invalid);
    }
    assert!((1_000..4_000).contains(&wrong), "{wrong}");
}

/// Returns the verdict on a queue with the elements 1 and 2 after these final dequeues, where 0 means that it was empty,
/// and whether the checker asks for more. The fourth dequeue is the first after the time for recovery.
fn after(dequeues: &[u64]) -> (Verdict, bool) {
    let mut story = Story::default();
    story.add(0, "enqueue", 1, 1);
    story.add(0, "enqueue", 2, 2);
    story.add(0, "dequeue", (), ());
    story.end_workload();
    for &element in dequeues {
        story.add(1, "dequeue", (), json!(Some(element).filter(|element| *element > 0)));
    }
    let checker = AtLeastOnce { recovery: Duration::from_millis(6) };
    (story.check(&checker).verdict, !checker.further_operations(&story.0).is_empty())
}

#[test]
fn an_element_is_lost_only_if_its_queue_is_empty_after_the_time_for_recovery() {
    for open in [&[][..], &[1, 0], &[1, 1, 1, 1, 1], &[1, 0, 0, 0, 1]] {
        assert_eq!(after(open), (Verdict::Unknown, true), "{open:?}");
    }
    assert_eq!(after(&[1, 0, 0, 0]), (Verdict::Invalid, true), "it may answer from only some of its servers");
    assert_eq!(after(&[&[1][..], &[0; 64]].concat()), (Verdict::Invalid, false));
    assert_eq!(after(&[2, 0, 2, 1]), (Verdict::Valid, true));
    assert_eq!(after(&[2, 1, 0]), (Verdict::Valid, false));
    assert_eq!(after(&[2, 0, 2, 1, 0]), (Verdict::Valid, true), "a queue that repeats has to stay empty");
    assert_eq!(after(&[2, 0, 2, 1, 0, 0, 0, 0]), (Verdict::Valid, false));
    assert_eq!(after(&[0, 0, 0, 1, 0]), (Verdict::Unknown, true), "it has only just delivered an element");
}
