//! Handmade histories with their expected verdicts and texts.

use super::random::operation;
use serde_json::{Value, json};
use whitewater_checker::{
    Budget, Checker, Linearizability, Record, Verdict, Violation, Witness,
    history::{Operation, Outcome},
    linearizability::{Found, KeyVerdict, search},
    objects::CasRegister,
};

/// Builds a history from lines of `(process, f, argument, answer, call, return)`. The answer `"?"` stands for an
/// unknown outcome, and `{"met": value}` for a compare-and-set that failed because it found this value.
fn history(lines: &[(u64, &str, Value, Value, u64, u64)]) -> Vec<Operation> {
    let mut operations: Vec<Operation> = Vec::new();
    for (process, f, argument, answer, call, ret) in lines {
        let mut it = operation(*process, f, argument.clone(), *call);
        it.end_time = Some(ret * 1_000_000);
        if *answer != json!("?") {
            (it.ret, it.outcome) = (Some(*ret), Outcome::Ok);
            it.output = json!(["k", if *f == "read" { answer } else { argument }]).into();
        }
        if let Some(found) = answer.get("met") {
            (it.outcome, it.found) = (Outcome::Fail, Some(found.clone().into()));
        }
        operations.push(it);
    }
    operations
}

fn check_key(operations: &[Operation]) -> KeyVerdict {
    Linearizability::default().check_key(operations, Budget::default())
}

fn violation(operations: &[Operation]) -> Violation {
    match check_key(operations) {
        KeyVerdict::Violated { violation, .. } => *violation,
        other => panic!("expected a violation, not {other:?}"),
    }
}

fn texts(violation: &Violation) -> Vec<String> {
    match &violation.witness {
        Witness::Operations { operations, .. } => operations.iter().map(|o| o.text.clone()).collect(),
        other => panic!("not operations: {other:?}"),
    }
}

#[test]
fn stale_read_is_told_as_a_story() {
    let operations = history(&[
        (0, "write", json!(17), json!(null), 0, 1),
        (2, "read", json!(null), json!(17), 2, 3),
        (1, "write", json!(21), json!(null), 4, 5),
        (2, "read", json!(null), json!(21), 6, 7),
        (3, "read", json!(null), json!(17), 8, 9),
        (2, "read", json!(null), json!(21), 10, 11),
    ]);
    let violation = violation(&operations);
    assert_eq!(texts(&violation), ["write 17", "write 21", "read → 17"]);
    assert_eq!(
        violation.summary,
        "process 3 read 17 from `k` at 0.009 s although process 1's write of 21 had been acknowledged at 0.005 s; \
         process 0's write of 17 had been acknowledged before that, at 0.001 s"
    );
    assert_eq!(violation.time, Some(9_000_000));
    assert!(violation.explanation.iter().any(|s| s.contains("because it saw 17 and not 21")), "{violation:#?}");
    assert!(violation.explanation.last().unwrap().contains("each of them is needed"));
    let Witness::Operations { context, minimal, order, .. } = violation.witness else { panic!() };
    assert!(minimal);
    assert_eq!(context.len(), 3);
    let edges: Vec<(u64, u64)> = order.edges.iter().map(|edge| (edge.from, edge.to)).collect();
    assert_eq!(edges, [(0, 4), (4, 8)], "what follows from two others is left out");
    let [dead_end] = &order.dead_ends[..] else { panic!("{order:?}") };
    assert_eq!((&dead_end.order[..], dead_end.state.as_str()), (&[0, 4][..], "21"));
    let impossible: Vec<(u64, &str)> =
        dead_end.impossible.iter().map(|one| (one.index, one.because.as_str())).collect();
    assert_eq!(impossible, [(8, "it saw 17 and not 21")]);
}

#[test]
fn phantom_read_stands_alone() {
    let operations = history(&[
        (0, "write", json!(1), json!(null), 0, 1),
        (1, "read", json!(null), json!(9), 2, 3),
        (0, "write", json!(2), json!(null), 4, 5),
    ]);
    let violation = violation(&operations);
    assert_eq!(texts(&violation), ["read → 9"]);
    assert_eq!(violation.summary, "process 1 read 9 from `k` at 0.003 s although no process ever tried to write 9");
}

#[test]
fn read_from_the_future_names_the_write() {
    let operations = history(&[(1, "read", json!(null), json!(5), 0, 1), (0, "write", json!(5), json!(null), 2, 3)]);
    let summary = violation(&operations).summary;
    assert!(
        summary.ends_with("no process had begun to write 5 by then: process 0 was the first, at 0.002 s"),
        "{summary}"
    );
}

#[test]
fn unknown_write_may_take_effect_late_or_never() {
    let late = history(&[
        (0, "write", json!(1), json!("?"), 0, 1),
        (1, "write", json!(2), json!(null), 2, 3),
        (2, "read", json!(null), json!(2), 4, 5),
        (2, "read", json!(null), json!(1), 6, 7),
    ]);
    assert!(matches!(check_key(&late), KeyVerdict::Linearizable { .. }));
    // The unknown write must not take effect twice.
    let mut twice = late;
    twice.extend(history(&[(2, "read", json!(null), json!(2), 8, 9)]));
    let violation = violation(&twice);
    assert_eq!(texts(&violation), ["write 1", "write 2", "read → 1", "read → 2"], "{violation:#?}");
}

#[test]
fn unknown_write_of_the_current_value_hides_another() {
    // Simple rules for writes of unknown outcome miss this case: the unknown write sets 2 again, after the write of 1.
    let operations = history(&[
        (0, "write", json!(2), json!(null), 0, 1),
        (3, "write", json!(2), json!("?"), 2, 3),
        (1, "write", json!(1), json!(null), 4, 7),
        (2, "read", json!(null), json!(2), 5, 6),
        (2, "read", json!(null), json!(2), 8, 9),
    ]);
    assert!(matches!(check_key(&operations), KeyVerdict::Linearizable { .. }));
}

#[test]
fn cas_that_failed_is_a_read_if_it_says_what_it_met() {
    let operations =
        history(&[(0, "write", json!(6), json!(null), 0, 1), (1, "cas", json!([5, 7]), json!({"met": 6}), 2, 3)]);
    assert!(matches!(check_key(&operations), KeyVerdict::Linearizable { .. }));
    let operations =
        history(&[(0, "write", json!(6), json!(null), 0, 1), (1, "cas", json!([5, 7]), json!({"met": 4}), 2, 3)]);
    assert_eq!(texts(&violation(&operations)), ["cas 5 → 7 met 4"]);
    let operations =
        history(&[(0, "write", json!(5), json!(null), 0, 1), (1, "cas", json!([5, 7]), json!({"met": 5}), 2, 3)]);
    let summary = violation(&operations).summary;
    assert!(summary.ends_with("failed, although that is the very value it expected"), "{summary}");
    // Without the value that it found, a compare-and-set that failed for another reason only did not happen.
    for error in [None, Some("connection refused")] {
        let mut operations =
            history(&[(0, "write", json!(5), json!(null), 0, 1), (1, "cas", json!([5, 7]), json!({"met": 5}), 2, 3)]);
        (operations[1].error, operations[1].found) = (error.map(Into::into), None);
        assert!(matches!(check_key(&operations), KeyVerdict::Linearizable { .. }), "{error:?}");
        operations.extend(history(&[(2, "read", json!(null), json!(7), 4, 5)]));
        let summary = violation(&operations).summary;
        assert!(summary.contains("its cas 5 → 7 had failed"), "{error:?}: {summary}");
    }
}

#[test]
fn failed_comparison_saw_another_value() {
    let mut operations =
        history(&[(0, "write", json!(5), json!(null), 2, 3), (1, "cas", json!([5, 7]), json!({"met": 5}), 4, 5)]);
    (operations[1].error, operations[1].found) = (Some("mismatch".into()), None);
    let told = violation(&operations);
    assert_eq!(texts(&told), ["write 5", "cas 5 → 7 met another value"]);
    assert!(told.summary.contains("comparison failed although process 0's write of 5 had been"), "{}", told.summary);
    // A write of unknown outcome explains it, unless the value is still there afterwards.
    let mut unknown = history(&[(2, "write", json!(6), json!(null), 0, 1)]).remove(0);
    (unknown.outcome, unknown.ret) = (Outcome::Info, None);
    operations.insert(0, unknown);
    assert!(matches!(check_key(&operations), KeyVerdict::Linearizable { .. }));
    operations.extend(history(&[(0, "read", json!(null), json!(5), 6, 7)]));
    let summary = violation(&operations).summary;
    assert!(summary.contains("although process 1's compare-and-set had met another value than 5"), "{summary}");
}

#[test]
fn two_cas_from_one_value_cannot_both_succeed() {
    let operations = history(&[
        (0, "write", json!(1), json!(null), 0, 1),
        (1, "cas", json!([1, 2]), json!(null), 2, 5),
        (2, "cas", json!([1, 3]), json!(null), 3, 4),
    ]);
    assert_eq!(texts(&violation(&operations)), ["write 1", "cas 1 → 2", "cas 1 → 3"]);
}

#[test]
fn excused_operation_does_not_stand_in_for_an_equal_required_one() {
    let operations = history(&[
        (0, "cas", json!([null, 1]), json!(null), 0, 8),
        (1, "cas", json!([null, 1]), json!(null), 1, 9),
        (2, "read", json!(null), json!(1), 2, 3),
    ]);
    let mut register = CasRegister::new(&Value::Null);
    let mut entries: Vec<_> = operations.iter().map(|o| register.entry(o).unwrap().unwrap()).collect();
    assert!(matches!(search(&register, &entries, Budget::default()).0, Found::Nothing { at: 9 }));
    entries[0].required = false;
    assert_eq!(search(&register, &entries, Budget::default()).0, Found::Order(vec![1, 2]));
}

#[test]
fn small_budget_is_unknown_and_says_why() {
    // Fifteen writes and fifteen compare-and-sets of unknown outcome. Every written value is read, and at the end a
    // value that can no longer be there.
    let mut operations = Vec::new();
    for n in 1..=15u64 {
        operations.push((n, "write", json!(n), json!("?"), n, 100 + n));
    }
    for n in 1..=15u64 {
        let at = 200 + 10 * n;
        operations.push((100 + n, "read", json!(null), json!(16 - n), at, at + 5));
        operations.push((200 + n, "cas", json!([n, 50 + n]), json!("?"), at + 1, at + 6));
    }
    // One value is written twice, so that the engine for unique values cannot be used and a search is needed.
    operations.push((299, "write", json!(5), json!("?"), 0, 99));
    operations.push((300, "read", json!(null), json!(3), 900, 901));
    let record = Record { operations: history(&operations), ..Record::default() };
    let budget = Budget { steps: 20, ..Budget::default() };
    let result = Linearizability::default().check(&record, budget);
    assert_eq!(result.verdict, Verdict::Unknown);
    assert!(result.summary.contains("key `k`") && result.summary.contains("steps"), "{}", result.summary);
    let budget = Budget { bytes: 100, ..Budget::default() };
    let result = Linearizability::default().check(&record, budget);
    assert_eq!(result.verdict, Verdict::Unknown);
    assert!(result.summary.contains("bytes"), "{}", result.summary);
    assert_eq!(Linearizability::default().check(&record, Budget::default()).verdict, Verdict::Invalid);
}

#[test]
fn foreign_operation_is_unknown_not_valid() {
    let record = Record { operations: vec![operation(0, "append", json!(1), 0)], ..Record::default() };
    assert_eq!(Linearizability::default().check(&record, Budget::default()).verdict, Verdict::Unknown);
}

#[test]
fn keys_are_judged_apart() {
    let mut operations = history(&[(0, "write", json!(1), json!(null), 0, 1)]);
    operations.extend(history(&[(0, "read", json!(null), json!(1), 2, 3)]));
    operations[1].input = json!(["other", null]).into();
    operations[1].output = json!(["other", 1]).into();
    let record = Record { operations, ..Record::default() };
    let result = Linearizability::default().check(&record, Budget::default());
    assert_eq!(result.verdict, Verdict::Invalid);
    assert!(result.summary.starts_with("1 of 2 keys not linearizable"), "{}", result.summary);
    assert!(result.summary.contains("`other`"), "{}", result.summary);
}
