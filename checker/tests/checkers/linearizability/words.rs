//! Compares the texts of violations with the expected wording.

use serde_json::{Value, json};
use whitewater_checker::history::{ONLY_KEY, Operation, Outcome, numbered};
use whitewater_checker::linearizability::{KeyVerdict, combine};
use whitewater_checker::objects::{ObjectKind, WrongAnswer};
use whitewater_checker::{Budget, CheckResult, Linearizability, Violation, Witness};

/// Returns a successful operation as it is read from a history without times and keys.
fn operation(process: u64, f: &str, value: Value, from: u64, to: u64) -> Operation {
    let value = json!([ONLY_KEY, value]);
    Operation {
        process,
        f: f.into(),
        input: value.clone().into(),
        outcome: Outcome::Ok,
        output: value.into(),
        error: None,
        found: None,
        node: None,
        call: from,
        ret: Some(to),
        call_time: numbered(from),
        end_time: Some(numbered(to)),
    }
}

fn failed(process: u64, f: &str, value: Value, from: u64, to: u64) -> Operation {
    Operation { outcome: Outcome::Fail, ..operation(process, f, value, from, to) }
}

/// Removes the key, because operations on several registers have none.
fn without_key(operation: &mut Operation) {
    operation.input = operation.input[1].clone().into();
    operation.output = operation.output[1].clone().into();
}

/// Returns operations that do not overlap, each by its own process.
fn in_turn(operations: &[(&str, Value)]) -> Vec<Operation> {
    (0..).zip(operations).map(|(n, (f, value))| operation(n, f, value.clone(), 2 * n, 2 * n + 1)).collect()
}

#[track_caller]
fn violation(kind: ObjectKind, initial: Value, operations: &[Operation]) -> Violation {
    match (Linearizability { initial, kind }).check_key(operations, Budget::default()) {
        KeyVerdict::Violated { violation, .. } => *violation,
        other => panic!("expected a violation, not {other:?}"),
    }
}

#[track_caller]
fn says(violation: &Violation, summary: &str, explanation: &[&str]) {
    assert_eq!(violation.summary, summary);
    assert_eq!(violation.explanation, explanation);
}

/// Returns the texts and outcomes of the operations around the violation.
fn context(violation: &Violation) -> Vec<(&str, &str)> {
    match &violation.witness {
        Witness::Operations { context, .. } => context.iter().map(|o| (o.text.as_str(), o.outcome.as_str())).collect(),
        other => panic!("not operations: {other:?}"),
    }
}

const NIL: Value = Value::Null;

#[test]
fn value_of_a_failed_write_is_an_aborted_read() {
    let operations = [failed(0, "write", json!(7), 0, 1), operation(1, "read", json!(7), 2, 3)];
    let violation = violation(ObjectKind::CasRegister, NIL, &operations);
    says(
        &violation,
        "process 1 read 7 from the register at event 3 although process 0 was told at event 1 that its write 7 had failed: an \
         aborted read, likely because the client reports `fail` for a timeout",
        &[
            "Process 0 was told at event 1 that its write 7 had failed.",
            "No other operation had begun to write 7 by event 3, when process 1's read → 7 was over.",
            "The register holds nil at first.",
            "What failed did not happen, so 7 cannot be seen: this is an aborted read.",
            "Likely the client reports `fail` for a timeout. An operation that may have taken effect must end as `info`.",
        ],
    );
    assert_eq!(context(&violation), [("write 7", "fail")]);
}

#[test]
fn value_of_a_failed_compare_and_set_is_an_aborted_read() {
    let mismatch = |found: u64, from| Operation {
        error: Some("mismatch".into()),
        found: Some(json!(found).into()),
        ..failed(0, "cas", json!([5, 7]), from, from + 1)
    };
    let operations = [mismatch(6, 0), operation(1, "read", json!(7), 2, 3)];
    let told = violation(ObjectKind::CasRegister, json!(6), &operations);
    assert_eq!(
        told.summary,
        "process 1 read 7 from the register at event 3 although process 0 was told at event 1 that its cas 5 → 7 had failed \
         (mismatch): an aborted read, likely because the request was executed twice, or by replicas whose data differ"
    );
    assert_eq!(context(&told), [("cas 5 → 7 met 6", "fail")]);
    // The compare-and-set found a value that only itself would have written.
    let told = violation(ObjectKind::CasRegister, NIL, &[operation(0, "write", json!(5), 0, 1), mismatch(7, 2)]);
    assert_eq!(
        told.summary,
        "process 0's compare-and-set of the register from 5 met 7 at event 3 although no other operation tried to write 7: \
         likely the request was executed twice, or by replicas whose data differ"
    );
}

#[test]
fn every_object_names_the_failed_operation() {
    let aborted = "an aborted read, likely because the client reports `fail` for a timeout";
    for (kind, add, read, seen, name) in [
        (ObjectKind::Set, "add", "read", json!([7]), "set"),
        (ObjectKind::AppendList, "append", "read", json!([7]), "list"),
        (ObjectKind::Queue, "enqueue", "dequeue", json!(7), "queue"),
    ] {
        let operations = [failed(0, add, json!(7), 0, 1), operation(1, read, seen, 2, 3)];
        let violation = violation(kind, NIL, &operations);
        assert_eq!(
            violation.summary,
            format!(
                "process 1 saw 7 in the {name} at event 3 although process 0 was told at event 1 that its {add} 7 had failed: \
                 {aborted}"
            )
        );
        assert_eq!(context(&violation), [(format!("{add} 7").as_str(), "fail")]);
    }
    let mut operations =
        [failed(0, "txn", json!([["write", "x", 5]]), 0, 1), operation(1, "txn", json!([["read", "x", 5]]), 2, 3)];
    operations.iter_mut().for_each(without_key);
    let told = violation(ObjectKind::MultiRegister, json!({"x": 0, "y": 0}), &operations);
    assert_eq!(
        told.summary,
        format!(
            "process 1 saw x = 5 in the registers at event 3 although process 0 was told at event 1 that its write x = 5 had \
             failed: {aborted}"
        )
    );
}

#[test]
fn failed_operations_are_named_where_what_is_seen_is_made_up_of_many() {
    let operations = [
        operation(0, "add", json!(1), 0, 1),
        failed(3, "add", json!(1), 2, 3),
        failed(4, "add", json!(1), 4, 5),
        operation(1, "read", json!(2), 6, 7),
    ];
    says(
        &violation(ObjectKind::Counter, NIL, &operations),
        "process 1 read 2 from the counter at event 7 although only 1 addition of 1 had begun by then; process 4's add 1, which \
         failed, would account for it",
        &[
            "The counter holds 0 at first.",
            "1 addition of 1 had begun when process 1's read → 2 ended at event 7; no others can have counted.",
            "So the counter had to show at most 1, and it showed 2.",
            "There is an order if process 4's add 1, which failed, took effect all the same. Likely it did, and the client \
             reports `fail` for a timeout.",
        ],
    );
    let operations = [
        operation(1, "put", json!("a"), 0, 1),
        failed(0, "append", json!("b"), 2, 3),
        operation(1, "get", json!("ab"), 4, 5),
    ];
    let told = violation(ObjectKind::Kv, NIL, &operations);
    assert_eq!(
        told.summary,
        "process 1 got an impossible answer from the text at event 5: get → \"ab\", although process 1's put \"a\" had ended at \
         event 1; process 0's append \"b\", which failed, would account for it"
    );
    assert_eq!(context(&told), [("append \"b\"", "fail")]);
}

#[test]
fn failed_operation_is_not_named_if_others_wrote_the_value() {
    let operations = [
        failed(0, "write", json!(1), 0, 1),
        operation(1, "write", json!(1), 2, 3),
        operation(1, "write", json!(2), 4, 5),
        operation(2, "read", json!(1), 6, 7),
    ];
    let told = violation(ObjectKind::CasRegister, NIL, &operations);
    assert!(!told.summary.contains("fail") && !told.explanation.join(" ").contains("fail"), "{told:#?}");
}

#[test]
fn number_and_text_are_told_apart() {
    let likely = "likely the client does not convert what it reads";
    let told = violation(ObjectKind::CasRegister, NIL, &in_turn(&[("write", json!(892)), ("read", json!("892"))]));
    says(
        &told,
        "process 1 read \"892\" from the register at event 3 although process 0 wrote the number 892, and not the text \
         \"892\": likely the client does not convert what it reads",
        &[
            "Process 0 wrote the number 892, from event 0 on.",
            "The register holds nil at first.",
            "Process 1's read → \"892\" saw the text \"892\", which no operation had begun to write by event 3.",
            "Likely the client does not convert what it reads; the two are different values.",
        ],
    );
    assert_eq!(context(&told), [("write 892", "ok")]);
    let told = violation(ObjectKind::CasRegister, json!("0"), &in_turn(&[("read", json!(0))]));
    assert_eq!(
        told.summary,
        format!(
            "process 0 read 0 from the register at event 1 although it held the text \"0\" at first, and not the number 0: {likely}"
        )
    );
    for (kind, add, wrote, read, name) in [
        (ObjectKind::Set, "add", "added", json!(["7"]), "set"),
        (ObjectKind::AppendList, "append", "appended", json!(["7"]), "list"),
        (ObjectKind::Queue, "enqueue", "enqueued", json!("7"), "queue"),
    ] {
        let f = if kind == ObjectKind::Queue { "dequeue" } else { "read" };
        let told = violation(kind, NIL, &in_turn(&[(add, json!(7)), (f, read)]));
        assert_eq!(
            told.summary,
            format!(
                "process 1 saw \"7\" in the {name} at event 3 although process 0 {wrote} the number 7, and not the text \"7\": {likely}"
            )
        );
    }
    let mut operations = in_turn(&[("txn", json!([["write", "x", "5"]])), ("txn", json!([["read", "x", 5]]))]);
    operations.iter_mut().for_each(without_key);
    assert_eq!(
        violation(ObjectKind::MultiRegister, json!({"x": 0}), &operations).summary,
        format!(
            "process 1 saw x = 5 in the registers at event 3 although process 0 wrote the text \"5\", and not the number 5: {likely}"
        )
    );
}

#[test]
fn many_additions_are_one_sentence() {
    let mut operations: Vec<(&str, Value)> = vec![("add", json!(1)); 60];
    operations.push(("read", json!(59)));
    says(
        &violation(ObjectKind::Counter, NIL, &in_turn(&operations)),
        "process 60 read 59 from the counter at event 121 although 60 additions of 1 were over by then",
        &[
            "The counter holds 0 at first.",
            "60 additions of 1 were over before process 60's read → 59 began at event 120.",
            "No subtraction had begun when it ended at event 121.",
            "So the counter had to show at least 60, and it showed 59.",
        ],
    );
    let operations = in_turn(&[("add", json!(2)), ("add", json!(5)), ("add", json!(-3)), ("read", json!(9))]);
    says(
        &violation(ObjectKind::Counter, NIL, &operations),
        "process 3 read 9 from the counter at event 7 although it held at most 4",
        &[
            "The counter holds 0 at first.",
            "1 subtraction of 3 was over before process 3's read → 9 began at event 6.",
            "2 additions (7 in all) had begun when it ended at event 7; no others can have counted.",
            "So the counter had to show at most 4, and it showed 9.",
        ],
    );
}

#[test]
fn long_evidence_is_summarised() {
    let mut operations: Vec<Operation> = (0..30).map(|n| operation(n, "add", json!(1), n, 100 + n)).collect();
    operations.extend([operation(50, "read", json!(20), 40, 41), operation(50, "read", json!(19), 42, 43)]);
    says(
        &violation(ObjectKind::Counter, NIL, &operations),
        "process 50 got an impossible answer from the counter at event 43: read → 19, which fits no order with `add 1` \
         (30 times) and `read → 20`",
        &[
            "Process 50's read → 19 ran from event 42 to event 43.",
            "Over before it began: `read → 20`.",
            "Begun, but not over by then: `add 1` (30 times).",
            "The counter holds 0 at first.",
            "A search through the orders of these 32 operations found none that fits all answers.",
            "This is a summary; the evidence lists each operation.",
        ],
    );
    let chain = (0..20).map(|n| ("cas", if n == 0 { json!([null, 1]) } else { json!([n, n + 1]) }));
    let operations: Vec<(&str, Value)> = chain.chain([("cas", json!([9, 33]))]).collect();
    says(
        &violation(ObjectKind::CasRegister, NIL, &in_turn(&operations)),
        "process 20's compare-and-set of the register from 9 to 33 succeeded at event 41 although process 9's compare-and-set from \
         9 to 10 had succeeded at event 19; process 8's compare-and-set from 8 to 9 had succeeded before that, at event 17 \
         (with process 0's cas nil → 1, process 1's cas 1 → 2, process 2's cas 2 → 3, process 3's cas 3 → 4 and 4 others)",
        &[
            "Process 20's cas 9 → 33 ran from event 40 to event 41.",
            "Over before it began: `cas` (10 times).",
            "The register holds nil at first.",
            "The order can begin with 10 of them; then the register holds 10.",
            "Process 20's cas 9 → 33 cannot come next, because it saw 9 and not 10.",
            "A search through the orders of these 11 operations found none that fits all answers.",
            "This is a summary; the evidence lists each operation.",
        ],
    );
}

#[test]
fn objects_go_by_their_names() {
    let lost = |name: &str, add: &str| {
        format!(
            "process 1 got an impossible answer from the {name} at event 3: read without 1, although process 0's {add} 1 had ended at event 1"
        )
    };
    for (kind, add, name) in [(ObjectKind::Set, "add", "set"), (ObjectKind::AppendList, "append", "list")] {
        let told = violation(kind, NIL, &in_turn(&[(add, json!(1)), ("read", json!([]))]));
        assert_eq!(told.summary, lost(name, add));
    }
    says(
        &violation(ObjectKind::Mutex, NIL, &in_turn(&[("acquire", NIL), ("acquire", NIL)])),
        "process 1 got an impossible answer from the lock at event 3: acquire, although process 0's acquire had ended at event 1",
        &[
            "Process 0's acquire ended at event 1, before process 1's acquire began at event 2.",
            "The lock is free at first.",
            "The order can begin with process 0's acquire; then the lock is held by process 0.",
            "Process 1's acquire cannot come next, because the lock is held by process 0.",
            "So these 2 operations cannot be ordered, and each of them is needed for this proof.",
        ],
    );
    let mut operations = in_turn(&[("txn", json!([["write", "x", 1]])), ("txn", json!([["read", "x", 0]]))]);
    operations.iter_mut().for_each(without_key);
    says(
        &violation(ObjectKind::MultiRegister, json!({"x": 0, "y": 0}), &operations),
        "process 1 got an impossible answer from the registers at event 3: read x → 0, although process 0's write x = 1 had ended at \
         event 1",
        &[
            "Process 0's write x = 1 ended at event 1, before process 1's read x → 0 began at event 2.",
            "The registers hold x = 0, y = 0 at first.",
            "The order can begin with process 0's write x = 1; then the registers hold x = 1, y = 0.",
            "Process 1's read x → 0 cannot come next, because the registers hold x = 1, y = 0.",
            "So these 2 operations cannot be ordered, and each of them is needed for this proof.",
        ],
    );
}

#[test]
fn the_earliest_violation_is_told_first_and_last_those_without_a_time() {
    let violation = |summary: &str, time| Violation {
        property: String::new(),
        summary: summary.into(),
        explanation: Vec::new(),
        time,
        witness: Witness::None,
    };
    let all = vec![violation("timeless", None), violation("late", Some(9)), violation("early", Some(3))];
    let result = CheckResult::of(all.clone(), [], String::new);
    let told: Vec<&str> = result.violations.iter().map(|violation| violation.summary.as_str()).collect();
    assert_eq!((result.summary.as_str(), told), ("early", vec!["early", "late", "timeless"]));
    let verdicts = ["a", "b", "c"]
        .into_iter()
        .zip(all)
        .map(|(key, violation)| (key.to_owned(), KeyVerdict::Violated { violation: Box::new(violation), steps: 1 }));
    let result = combine(verdicts.collect(), 3);
    assert_eq!((result.summary.as_str(), result.violations[2].time), ("3 of 3 keys not linearizable: early", None));
}

#[test]
fn later_operations_show_the_class_of_a_wrong_answer() {
    use ObjectKind::{CasRegister, Counter, Queue, Set};
    for (kind, history, class) in [
        (CasRegister, "write 1; write 2; read 1; read 2", "stale"),
        (CasRegister, "write 1; write 2; read 1; write 3; read 2; write 4", "stale"),
        (CasRegister, "write 1; write 2; read 2; read 1", "lost"),
        (CasRegister, "write 1; read null; read null; read null; write 2; read 2", "lost"),
        (CasRegister, "write 1; write 2; cas [1,3]; write 4", "lost"),
        (CasRegister, "write 1; write 2; read 1; write 3; read 3", ""),
        (CasRegister, "write 1; read null; read 1; read null; read null", ""),
        (CasRegister, "write 1; read 7", "invented"),
        (Set, "add 1; add 2; read [1]; read [1,2]", "stale"),
        (Set, "add 1; add 2; read [1]; add 3; read [1,3]", "lost"),
        (Set, "add 1; read [1,1]", "duplicated"),
        (Set, "add 1; read [1,7]", "invented"),
        (Counter, "add 2; add 3; read 2; read 5", "stale"),
        (Counter, "add 2; add 3; read 2; add 1; read 3", "lost"),
        (Counter, "add 2; add 3; read 8", "duplicated"),
        (Counter, "add 2; read 99", "invented"),
        (Queue, "enqueue 1; dequeue null; dequeue 1", "stale"),
        (Queue, "enqueue 1; enqueue 2; dequeue 2; dequeue null", "lost"),
        (Queue, "enqueue 1; enqueue 2; dequeue 2; dequeue 1", "reordered"),
        (Queue, "enqueue 1; dequeue 1; dequeue 1", "duplicated"),
        (Queue, "enqueue 1; dequeue 7", "invented"),
    ] {
        let steps = history.split("; ").map(|step| step.split_once(' ').unwrap());
        let steps: Vec<_> = steps.map(|(f, value)| (f, serde_json::from_str(value).unwrap())).collect();
        let initial = if kind == Counter { json!(0) } else { Value::Null };
        let found = WrongAnswer::marked_in(&violation(kind, initial, &in_turn(&steps)));
        assert_eq!(found.map_or("", WrongAnswer::name), class, "{history}");
    }
}

#[test]
fn a_value_that_stays_after_concurrent_writes_shows_no_loss() {
    let mut operations = vec![operation(0, "write", json!(1), 0, 2), operation(1, "write", json!(2), 1, 3)];
    let reads = (2..).zip([1, 2, 2, 2]).map(|(n, value)| operation(n, "read", json!(value), 2 * n, 2 * n + 1));
    operations.extend(reads);
    assert_eq!(WrongAnswer::marked_in(&violation(ObjectKind::CasRegister, Value::Null, &operations)), None);
    operations.push(operation(6, "cas", json!([2, 3]), 12, 13));
    assert_eq!(WrongAnswer::marked_in(&violation(ObjectKind::CasRegister, Value::Null, &operations)), None);
}

#[test]
fn many_violations_of_one_class_hide_none_of_another() {
    let reading = |value| {
        let steps = [("write", json!(1)), ("write", json!(2)), ("read", json!(value))];
        violation(ObjectKind::CasRegister, Value::Null, &in_turn(&steps))
    };
    let all = std::iter::repeat_n(reading(1), 30).chain([Violation { time: None, ..reading(7) }]).collect();
    let kept = CheckResult::of(all, [], String::new).violations;
    assert_eq!((kept.len(), WrongAnswer::marked_in(&kept[19])), (20, Some(WrongAnswer::Invented)));
}
