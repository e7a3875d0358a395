use super::{check, operation, shown};
use crate::scaled;
use rand::RngExt;
use serde_json::{Value, json};
use whitewater_checker::{
    TotalQueue, Verdict,
    history::{ONLY_KEY, Operation, Outcome},
    seed::rng,
};

/// Returns an operation on the queue `q`. Without an answer, its outcome is unknown.
fn act(f: &str, argument: Value, answer: Option<Value>, call: u64) -> Operation {
    let output = answer.clone().map_or(Value::Null, |answer| json!(["q", answer]));
    operation(call, f, json!(["q", argument]), output, call, answer.map(|_| call + 1))
}

fn enqueue(element: u64, call: u64) -> Operation {
    act("enqueue", json!(element), Some(json!(element)), call)
}

fn dequeue(answer: Value, call: u64) -> Operation {
    act("dequeue", Value::Null, Some(answer), call)
}

/// Returns up to nine operations on three elements, with random answers.
fn history(seed: u64) -> Vec<Operation> {
    let mut rng = rng(seed, "total-queue");
    let count = rng.random_range(1..10);
    let act = |at: u64| {
        let (call, element) = (2 * at, json!(rng.random_range(1..4)));
        let outcome = rng.random_range(0..10);
        let mut it = match rng.random_range(0..10) {
            0..5 => act("enqueue", element.clone(), (outcome > 1).then_some(element), call),
            5..9 => {
                let answer = if outcome == 9 { Value::Null } else { element };
                act("dequeue", Value::Null, (outcome > 1).then_some(answer), call)
            }
            _ => {
                let elements: Value = (0..rng.random_range(0..4)).map(|_| rng.random_range(1..4)).collect();
                act("drain", Value::Null, (outcome > 1).then_some(elements), call)
            }
        };
        if outcome == 2 {
            it.outcome = Outcome::Fail;
        }
        it
    };
    (0..count).map(act).collect()
}

/// Returns the expected verdict. It is invalid if elements are lost or unexpected whatever the operations of unknown
/// outcome took, and unknown if this depends on them.
fn judged(operations: &[Operation]) -> Verdict {
    let known: Vec<Operation> =
        operations.iter().filter(|it| it.f == "enqueue" || it.outcome != Outcome::Info).cloned().collect();
    match (is_kept(operations), is_kept(&known)) {
        (false, _) => Verdict::Invalid,
        (true, false) => Verdict::Unknown,
        (true, true) => Verdict::Valid,
    }
}

/// Returns whether no element is lost or unexpected, for some choice of the elements that operations of unknown outcome
/// took.
fn is_kept(operations: &[Operation]) -> bool {
    let with = |f: &str, outcome| {
        operations.iter().filter(move |operation| operation.f == f && operation.outcome == outcome).collect::<Vec<_>>()
    };
    let mut taken = [0i64; 4];
    for operation in with("dequeue", Outcome::Ok) {
        taken[operation.output[1].as_u64().unwrap_or_default() as usize] += 1;
    }
    for element in with("drain", Outcome::Ok).iter().flat_map(|drain| drain.output[1].as_array().expect("a list")) {
        taken[element.as_u64().expect("a number") as usize] += 1;
    }
    let is_tried = |element: u64| operations.iter().any(|it| it.f == "enqueue" && it.input[1] == json!(element));
    if (1..4).any(|element| taken[element as usize] > 0 && !is_tried(element)) {
        return false;
    }
    let mut missing = [0i64; 4];
    for operation in with("enqueue", Outcome::Ok) {
        missing[operation.input[1].as_u64().expect("a number") as usize] += 1;
    }
    (1..4).for_each(|element| missing[element] -= taken[element]);
    // Each dequeue of unknown outcome took one of the elements, or none.
    let dequeues = with("dequeue", Outcome::Info).len() as u32;
    let explains = |choice: u64| {
        let mut left = missing;
        (0..dequeues).for_each(|at| left[(choice >> (2 * at) & 3) as usize] -= 1);
        left[1..].iter().all(|left| *left <= 0)
    };
    !with("drain", Outcome::Info).is_empty() || (0..1 << (2 * dequeues)).any(explains)
}

#[test]
fn a_queue_is_accused_exactly_if_nothing_explains_what_is_missing_or_came_out() {
    let mut counts = [0; 3];
    for seed in 0..scaled(20_000) {
        let operations = history(seed);
        let verdict = judged(&operations);
        counts[verdict as usize] += 1;
        let result = check(&TotalQueue, operations.clone());
        assert_eq!(result.verdict, verdict, "seed {seed}: {}\n{operations:#?}", result.summary);
        assert_eq!(result.counts["lost"] + result.counts["unexpected"] > 0, verdict == Verdict::Invalid);
    }
    assert!(counts.iter().all(|count| *count > scaled(500)), "{counts:?}");
}

#[test]
fn order_and_duplicates_do_not_decide_and_an_empty_queue_may_say_so_in_two_ways() {
    let mut refused = dequeue(Value::Null, 12);
    refused.outcome = Outcome::Fail;
    let mut bare = dequeue(Value::Null, 14);
    bare.output = Value::Null.into();
    let lost = act("enqueue", json!(3), None, 16);
    let operations = vec![
        enqueue(1, 0),
        enqueue(2, 2),
        dequeue(json!(2), 4),
        dequeue(json!(1), 6),
        dequeue(json!(1), 8),
        dequeue(Value::Null, 10),
        refused,
        bare,
        lost,
        act("drain", Value::Null, Some(json!([3])), 18),
    ];
    let result = check(&TotalQueue, operations);
    assert_eq!(
        (result.verdict, result.summary.as_str()),
        (
            Verdict::Valid,
            "none of 2 acknowledged elements is lost, and no other came out (duplicated: 1, recovered: 1)"
        )
    );
}

#[test]
fn what_is_lost_or_unexpected_is_told_in_words() {
    let said = |operations| {
        let result = check(&TotalQueue, operations);
        assert_eq!(result.verdict, Verdict::Invalid);
        (result.violations[0].property.clone(), result.summary)
    };
    let words = |property: &str, summary: &str| (property.to_owned(), summary.to_owned());
    assert_eq!(
        said(vec![enqueue(1, 0), enqueue(2, 2), dequeue(json!(2), 4)]),
        words("Lost Element", "element 1 was put into `q` and never came out")
    );
    assert_eq!(
        said(vec![enqueue(1, 0), enqueue(2, 2)]),
        words("Lost Element", "2 elements were put into `q` and never came out: 1 2")
    );
    let unknown = act("dequeue", Value::Null, None, 6);
    assert_eq!(
        said(vec![enqueue(1, 0), enqueue(2, 2), unknown]),
        words(
            "Lost Element",
            "2 elements were put into `q` and never came out (1 2), and dequeues of unknown outcome can have taken 1 of \
             them at most"
        )
    );
    assert_eq!(
        said(vec![dequeue(json!(7), 4)]),
        words("Unexpected Element", "process 4 took 7 from `q`, and no operation ever tried to put it in")
    );
    assert_eq!(
        said(vec![enqueue(7, 0), dequeue(json!("7"), 4)]),
        words(
            "Lost Element",
            "the number 7 was put into `q`, and the text \"7\" came out: likely the client does not convert what it reads"
        )
    );
    let mut only = vec![enqueue(1, 0)];
    (only[0].input, only[0].output) = (json!([ONLY_KEY, 1]).into(), json!([ONLY_KEY, 1]).into());
    let result = check(&TotalQueue, only);
    assert_eq!(result.summary, "element 1 was put into the queue and never came out");
    assert_eq!(shown(&result), ["enqueue 1"]);
}

#[test]
fn a_drain_may_do_without_a_key_only_if_all_do() {
    let drain = |input: Value, output: Value| operation(9, "drain", input, output, 8, Some(9));
    let mut only = enqueue(1, 0);
    only.input = json!([ONLY_KEY, 1]).into();
    let verdict = |operations| check(&TotalQueue, operations).verdict;
    assert_eq!(verdict(vec![only.clone(), drain(Value::Null, json!([1]))]), Verdict::Valid);
    assert_eq!(verdict(vec![only, drain(Value::Null, json!([]))]), Verdict::Invalid);
    assert_eq!(verdict(vec![enqueue(1, 0), drain(json!(["q", null]), json!(["q", [1]]))]), Verdict::Valid);
    let refused = [
        (drain(Value::Null, json!([1])), "event 8: `drain` does not have a key, and other operations have one"),
        (drain(json!(["q", null]), json!([1])), "event 8: `drain` completed without a value [key, …]"),
        (drain(json!(["q", null]), json!(["q", null])), "event 8: `drain` completed without a list of elements"),
        (act("enqueue", Value::Null, None, 8), "event 8: `enqueue` does not have an element"),
        (act("add", json!(1), None, 8), "event 8: `add` is not an operation of a queue (enqueue, dequeue, drain)"),
        (
            operation(8, "dequeue", json!(["q", null]), json!(7), 8, Some(9)),
            "event 8: `dequeue` completed without a value [key, …]",
        ),
    ];
    for (odd, reason) in refused {
        let result = check(&TotalQueue, vec![enqueue(1, 0), odd]);
        assert_eq!((result.verdict, result.summary.as_str()), (Verdict::Unknown, reason));
    }
}
