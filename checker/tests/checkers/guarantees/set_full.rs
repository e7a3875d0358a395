use super::{check, operation, shown};
use serde_json::{Value, json};
use std::sync::Arc;
use whitewater_checker::{
    SetFull, Verdict,
    history::{ONLY_KEY, Operation},
};

fn add(element: u64, call: u64, ret: Option<u64>) -> Operation {
    operation(element, "add", json!(["k", element]), json!(["k", element]), call, ret)
}

fn read(elements: &[u64], at: u64) -> Operation {
    operation(90, "read", json!(["k", null]), json!(["k", elements]), at, Some(at + 1))
}

#[test]
fn every_history_of_four_reads_of_an_element_is_counted_right() {
    // The addition is called at 1 and returns at 4, between the second and the third read, or its outcome stays
    // unknown.
    for (number, is_acknowledged) in (0..16).flat_map(|number: u64| [(number, true), (number, false)]) {
        let shows = [0, 1, 2, 3].map(|read| number >> read & 1 == 1);
        let reads = (0..).zip(shows).map(|(at, shows)| read(if shows { &[7] } else { &[] }, [0, 2, 5, 7][at]));
        let result = check(&SetFull, [add(7, 1, is_acknowledged.then_some(4))].into_iter().chain(reads).collect());
        // The element is known after the first read that shows it, or after its addition is acknowledged, before the
        // third read.
        let first = shows.iter().position(|shows| *shows).map(|at| at + 1);
        let since = [first, is_acknowledged.then_some(2)].into_iter().flatten().min();
        let after = since.map(|since| &shows[since..]).unwrap_or_default();
        let absent = after.iter().rposition(|shows| !shows);
        let is_lost = absent.is_some_and(|absent| absent + 1 == after.len());
        let counted = ["lost", "stale", "never_read"].map(|name| result.counts[name]);
        let is_never_read = since.is_none();
        let expected = [is_lost, absent.is_some() && !is_lost, is_never_read].map(u64::from);
        assert_eq!(counted, expected, "{shows:?}, acknowledged: {is_acknowledged}: {}", result.summary);
        let is_stable = !is_lost && !is_never_read;
        let verdict =
            [Verdict::Unknown, Verdict::Valid, Verdict::Invalid][usize::from(is_stable) + 2 * usize::from(is_lost)];
        assert_eq!(result.verdict, verdict, "{shows:?}, acknowledged: {is_acknowledged}: {}", result.summary);
        assert_eq!(result.counts["stable"], u64::from(is_stable));
    }
}

#[test]
fn a_lost_element_is_told_with_who_knew_it_and_who_missed_it() {
    let result = check(&SetFull, vec![add(1, 0, Some(1)), read(&[1], 2), read(&[], 4), read(&[], 9)]);
    assert_eq!(result.summary, "element 1 of `k` was there at 0.001000 s, and the read at 0.009000 s does not show it");
    assert_eq!(shown(&result), ["add 1", "read without 1"]);
    assert_eq!((result.counts["lost"], result.counts["lost_us_max"]), (1, 8_000));
    let result = check(&SetFull, vec![add(1, 0, None), read(&[1], 2), read(&[], 4)]);
    assert_eq!(shown(&result), ["read with 1", "read without 1"]);
}

#[test]
fn without_a_read_of_any_element_nothing_is_shown() {
    let result = check(&SetFull, vec![add(1, 0, Some(1)), add(2, 2, None)]);
    assert_eq!(
        (result.verdict, result.summary.as_str()),
        (Verdict::Unknown, "no read shows an element that was added (2 in all): this proves nothing")
    );
    // One element that a read shows is enough.
    let seen = check(&SetFull, vec![add(1, 0, Some(1)), add(2, 2, None), read(&[1], 4)]);
    assert_eq!(seen.verdict, Verdict::Valid);
}

#[test]
fn a_read_that_does_not_say_what_it_saw_is_refused() {
    let answered = |output: Value| operation(9, "read", json!(["k", null]), output, 4, Some(5));
    for (output, reason) in [
        (json!([]), "event 4: `read` completed without a value [key, …]"),
        (Value::Null, "event 4: `read` completed without a value [key, …]"),
        (json!(["other", [1]]), "event 4: `read` asked for one key and was answered for another"),
    ] {
        let result = check(&SetFull, vec![add(1, 0, Some(1)), answered(output)]);
        assert_eq!((result.verdict, result.summary.as_str()), (Verdict::Unknown, reason));
    }
    // The answer nil stands for a set that does not exist yet.
    assert_eq!(check(&SetFull, vec![add(1, 0, Some(1)), answered(json!(["k", null]))]).verdict, Verdict::Invalid);
}

#[test]
fn a_read_returns_a_list_of_added_elements() {
    for value in [json!(1), json!([1, 7])] {
        let read = operation(9, "read", json!(["k", null]), json!(["k", value]), 4, Some(5));
        assert_eq!(check(&SetFull, vec![add(1, 0, Some(1)), read]).violations[0].property, "Impossible Value");
    }
}

#[test]
fn the_only_set_of_a_history_has_no_name() {
    let mut operations = vec![add(1, 0, Some(1)), read(&[], 2)];
    for operation in &mut operations {
        for value in [&mut operation.input, &mut operation.output] {
            Arc::make_mut(value)[0] = json!(ONLY_KEY);
        }
    }
    let result = check(&SetFull, operations);
    assert_eq!(
        result.summary,
        "element 1 of the set was there at 0.001000 s, and the read at 0.002000 s does not show it"
    );
}

#[test]
fn texts_that_are_read_where_numbers_were_added_are_told() {
    let mut texts = read(&[], 2);
    Arc::make_mut(&mut texts.output)[1] = json!(["1"]);
    let result = check(&SetFull, vec![add(1, 0, Some(1)), texts]);
    assert_eq!(
        result.summary,
        "the number 1 was added to `k`, and the read at 0.002000 s shows the text \"1\": likely the client does not \
         convert what it reads"
    );
}

#[test]
fn an_element_that_is_there_twice_or_late_or_not_looked_for_is_counted() {
    let mut twice = read(&[1], 4);
    Arc::make_mut(&mut twice.output)[1] = json!([1, 1]);
    let result = check(&SetFull, vec![add(1, 0, Some(1)), read(&[], 2), twice, add(2, 6, Some(7))]);
    let counted = ["elements", "duplicated", "stale", "stale_us_max", "never_read", "lost"];
    assert_eq!(counted.map(|name| result.counts[name]), [2, 1, 1, 1_000, 1, 0]);
    assert_eq!(result.violations[0].property, "Duplicated Element");
    let other = operation(0, "cas", json!(["k", 1]), Value::Null, 0, Some(1));
    assert_eq!(check(&SetFull, vec![other]).verdict, Verdict::Unknown);
}
