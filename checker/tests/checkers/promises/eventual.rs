use super::{OUTCOMES, Story, choices, end_as};
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::IndexedRandom};
use serde_json::{Value, json};
use std::time::Duration;
use whitewater_checker::{
    Checker, Verdict,
    history::{Operation, Outcome},
    objects::ObjectKind::{self, CasRegister, Counter, Set},
    promise::Eventual,
    seed::rng,
};

/// Returns the states to which these updates can lead, in any order.
fn states(kind: ObjectKind, updates: &[&Operation]) -> Vec<Value> {
    let arguments = updates.iter().map(|update| update.input[1].clone());
    match kind {
        Set => vec![arguments.collect()],
        Counter => vec![json!(updates.len())],
        _ if updates.is_empty() => vec![Value::Null],
        _ => arguments.collect(),
    }
}

/// Returns up to five operations, followed by a last read at each of two nodes.
fn history(kind: ObjectKind, random: &mut Xoshiro256PlusPlus) -> Story {
    let (mut story, count) = (Story::default(), random.random_range(1..6));
    let f = if kind == CasRegister { "write" } else { "add" };
    for at in 0..count + 2 {
        let is_update = at + 1 == count || at < count && random.random_bool(0.6);
        let argument = if kind == Counter { 1 } else { at };
        let operation = story.add(at, if is_update { f } else { "read" }, argument, argument);
        if is_update {
            end_as(operation, *OUTCOMES.choose(random).expect("an outcome"));
        }
    }
    let all = story.0.operations.clone();
    for read in story.0.operations.iter_mut().filter(|operation| operation.f == "read") {
        let is_usual = |update: &Operation| update.call < read.call && update.outcome != Outcome::Fail;
        let seen: Vec<_> = all.iter().filter(|it| it.f == f && is_usual(it) != random.random_bool(0.12)).collect();
        read.output = json!(["k", states(kind, &seen).last()]).into();
        read.node = Some(format!("n{}", read.process % 2).into());
    }
    story
}

/// Tries every choice of updates for each read, and for the end.
fn is_eventual(kind: ObjectKind, operations: &[Operation]) -> bool {
    let updates: Vec<&Operation> = operations.iter().filter(|operation| operation.f != "read").collect();
    let shows = |read: &Operation, choice: &Vec<&Operation>| states(kind, choice).contains(&read.output[1]);
    let is_real = |read: &Operation| {
        let begun = updates.iter().filter(|update| update.outcome != Outcome::Fail && Some(update.call) < read.ret);
        let optional: Vec<_> = begun.map(|&update| Operation { outcome: Outcome::Info, ..update.clone() }).collect();
        choices(&Vec::from_iter(&optional)).iter().any(|choice| shows(read, choice))
    };
    let [.., one, other] = operations else { unreachable!() };
    operations.iter().filter(|operation| operation.f == "read").all(is_real)
        && one.output == other.output
        && choices(&updates).iter().any(|choice| shows(one, choice))
}

#[test]
fn a_history_is_accused_exactly_if_no_choice_of_updates_explains_it() {
    for kind in [CasRegister, Set, Counter] {
        let (mut random, mut wrong) = (rng(5, kind.name()), 0);
        for _ in 0..3_000 {
            let story = history(kind, &mut random);
            let (result, operations) = (story.check(&Eventual { kind, ..Eventual::default() }), &story.0.operations);
            let expected = if is_eventual(kind, operations) { Verdict::Valid } else { Verdict::Invalid };
            assert_eq!(result.verdict, expected, "{}: {operations:#?}", result.summary);
            wrong += usize::from(expected == Verdict::Invalid);
        }
        assert!((500..2_500).contains(&wrong), "{kind:?}: {wrong}");
    }
}

/// Returns the verdict on a set with the element 1 after these final reads, and whether the checker asks for more. The
/// fourth final read is the first after the time for recovery.
fn after(reads: &[(Option<&str>, bool)]) -> (Verdict, bool) {
    let mut story = Story::default();
    story.add(0, "add", 1, 1);
    story.add(1, "read", (), json!([]));
    story.end_workload();
    for (process, &(node, is_whole)) in (2..).zip(reads) {
        story.add(process, "read", (), if is_whole { json!([1]) } else { json!([]) }).node = node.map(Into::into);
    }
    let checker = Eventual { kind: Set, recovery: Duration::from_millis(6), ..Eventual::default() };
    (story.check(&checker).verdict, !checker.further_operations(&story.0).is_empty())
}

#[test]
fn a_node_may_lag_until_the_time_for_recovery_is_over() {
    assert_eq!(after(&[]), (Verdict::Unknown, true));
    for (n1, n2) in [(Some("n1"), Some("n2")), (None, None)] {
        assert_eq!(after(&[(n1, true), (n2, false)]), (Verdict::Unknown, true));
        assert_eq!(after(&[(n1, true), (n2, false), (n1, true), (n2, true)]), (Verdict::Valid, false));
        assert_eq!(after(&[(n1, true), (n2, false), (n1, true), (n2, false), (n1, true)]), (Verdict::Invalid, false));
    }
    let silent = [(Some("n2"), false), (Some("n1"), true), (Some("n1"), true), (Some("n1"), true)];
    assert_eq!(after(&silent), (Verdict::Unknown, true));
}

#[test]
fn additions_may_return_the_same_sum_but_none_may_be_lost() {
    let result = |last: u64| {
        let mut story = Story::default();
        story.add(0, "add-and-get", 1, json!([1, 1]));
        story.add(1, "add-and-get", 1, json!([1, 1]));
        story.add(2, "read", (), last);
        story.check(&Eventual { kind: Counter, ..Eventual::default() })
    };
    assert_eq!((result(2).verdict, result(2).counts["allowed_keys_not_linearizable"]), (Verdict::Valid, 1));
    assert_eq!(result(1).violations[0].property, "Lost Addition");
}

#[test]
fn the_last_sum_has_each_addition_of_unknown_outcome_whole_or_not_at_all() {
    let is_valid = |last: &i64| {
        let mut story = Story::default();
        story.add(0, "add", 1, 1);
        end_as(story.add(1, "add", 4, 4), Outcome::Info);
        end_as(story.add(2, "add", -3, -3), Outcome::Info);
        story.add(3, "read", (), *last);
        story.check(&Eventual { kind: Counter, ..Eventual::default() }).verdict == Verdict::Valid
    };
    assert_eq!(Vec::from_iter((-9..9).filter(is_valid)), [-2, 1, 2, 5]);
}

#[test]
fn a_sum_with_too_many_choices_is_compared_only_with_its_bounds_and_the_line_says_so() {
    let summary = |size: u64| {
        let mut story = Story::default();
        (1..=2).for_each(|process| end_as(story.add(process, "add", size, size), Outcome::Info));
        story.add(3, "read", (), size);
        story.check(&Eventual { kind: Counter, ..Eventual::default() }).summary
    };
    assert_eq!([10, 1 << 40].map(|size| summary(size).contains("not examined")), [false, true]);
}
