use super::{MS, OUTCOMES, Story, end_as};
use crate::agreement::Tally;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_checker::{
    Budget, Checker, Verdict,
    history::{Fault, MISMATCH, Operation, Outcome},
    promise::Sequential,
    seed::rng,
};

/// Returns up to ten operations of three clients on a register that keeps the order of each session. Some answers are
/// then changed. Values are written once, or come from a set of three.
fn history(random: &mut Xoshiro256PlusPlus) -> Story {
    let (repeats, reports_found) = (random.random_bool(0.3), random.random_bool(0.3));
    let (count, errors) = (random.random_range(2..11_u64), [0.0, 0.1, 0.3][random.random_range(0..3)]);
    let (mut story, mut processes, mut values) = (Story::default(), [0, 1, 2], vec![Value::Null]);
    // The version that each client has reached. A client may read an old one.
    let mut reached = [0; 3];
    for at in 0..count {
        let (client, new) = (random.random_range(0..3), json!(if repeats { random.random_range(0..3) } else { at }));
        let (process, last, is_wrong) = (processes[client], values.len() - 1, random.random_bool(errors));
        let mut any = || values[random.random_range(0..=last)].clone();
        let (other, expected) = (any(), any());
        let other = if random.random_bool(0.1) { json!(random.random_range(0..count)) } else { other };
        let version = random.random_range(reached[client]..=last);
        let seen = if is_wrong { other } else { values[version].clone() };
        let operation = match random.random_range(0..4) {
            0 => story.add(process, "read", (), seen.clone()),
            1 => story.add(process, "write", new.clone(), new.clone()),
            _ => story.add(process, "cas", json!([expected, new]), json!([expected, new])),
        };
        // A comparison can succeed only on the latest version.
        let is_latest = operation.f == "cas" && expected == seen && !is_wrong;
        let compared = if is_latest { &values[last] } else { &seen };
        reached[client] = if is_latest { last } else { version };
        if operation.f == "cas" && (expected != *compared || is_wrong && random.random_bool(0.3)) {
            (operation.outcome, operation.error) = (Outcome::Fail, Some(MISMATCH.into()));
            operation.found = reports_found.then(|| compared.clone().into());
        } else if operation.f != "read" {
            let outcome = OUTCOMES[random.random_range(0..OUTCOMES.len())];
            end_as(operation, outcome);
            processes[client] += if outcome == Outcome::Info { 3 } else { 0 };
            if outcome == Outcome::Ok || (outcome == Outcome::Info || is_wrong) && random.random_bool(0.5) {
                reached[client] = values.len();
                values.push(new);
            }
        }
    }
    if random.random_bool(0.5) {
        // Each operation lasts until the next one of its process, so that its answer may show a later write.
        let mut next = BTreeMap::new();
        for operation in story.0.operations.iter_mut().rev() {
            let until = next.insert(operation.process, operation.call).unwrap_or(100 + operation.call);
            operation.ret = operation.ret.map(|_| until - 1);
        }
    }
    story
}

/// Tries every order that keeps the order of each process. It may leave out operations of unknown outcome. The register
/// has `value`, whose write began at the event `since`.
fn has_order(left: &[&Operation], (value, since): (&Value, u64)) -> bool {
    left.iter().all(|operation| operation.outcome == Outcome::Info)
        || left.iter().enumerate().any(|(at, next)| {
            let (argument, same) = (&next.input[1], (value, since));
            let after = match (next.f.as_str(), next.outcome, &next.found) {
                (_, Outcome::Fail, _) if next.error.is_none() => Some(same),
                ("write", ..) => Some((argument, next.call)),
                _ if next.ret.is_some_and(|ret| ret < since) => None,
                ("read", ..) => (next.output[1] == *value).then_some(same),
                (_, Outcome::Fail, found) => {
                    (argument[0] != *value && found.as_ref().is_none_or(|found| **found == *value)).then_some(same)
                }
                _ if argument[0] != *value => None,
                _ => Some(if argument[1] == *value { same } else { (&argument[1], next.call) }),
            };
            left[..at].iter().all(|earlier| earlier.process != next.process)
                && after.is_some_and(|after| has_order(&[&left[..at], &left[at + 1..]].concat(), after))
        })
}

#[test]
fn a_history_is_accused_exactly_if_brute_force_finds_no_order() {
    let (mut random, mut tally) = (rng(3, "sequential"), Tally::new(1_000));
    while !tally.is_full() {
        let story = history(&mut random);
        let operations = &story.0.operations;
        let holds = has_order(&Vec::from_iter(operations), (&Value::Null, 0));
        tally.add(holds, operations, || story.check(&Sequential::default()));
    }
    println!("sequential: {tally}");
    assert_eq!(tally.unknown, [0, 0]);
}

fn mismatch(story: &mut Story, process: u64, expected: u64) {
    let failed = story.add(process, "cas", json!([expected, 1_000_000]), ());
    (failed.outcome, failed.error) = (Outcome::Fail, Some(MISMATCH.into()));
}

#[test]
fn a_failed_cas_needs_another_value_whose_write_had_begun() {
    let result = |early: bool, late: bool| {
        let mut story = Story::default();
        early.then(|| story.add(1, "write", 7, 7));
        story.add(0, "write", 1, 1);
        mismatch(&mut story, 0, 1);
        late.then(|| story.add(1, "write", 7, 7));
        story.check(&Sequential::default())
    };
    assert_eq!([result(true, false).verdict, result(false, true).verdict], [Verdict::Valid, Verdict::Invalid]);
    let explanation = result(false, false).violations[0].explanation.join(" ");
    let parts =
        ["(event 2) cannot have met the value of `write 1`", "events 0 and 2 belong to one session of process 0"];
    assert!(parts.iter().all(|part| explanation.contains(part)), "{explanation}");
}

/// Returns 600 operations of five clients, which read old values but keep the order of their sessions.
fn long_history() -> Story {
    let (mut random, mut story, mut reached) = (rng(4, "sequential"), Story::default(), [1_u64; 5]);
    story.add(0, "write", 1, 1);
    let mut last = 1;
    for _ in 0..600 {
        let client = random.random_range(0..5);
        reached[client] = random.random_range(reached[client]..=last);
        match random.random_range(0..3) {
            0 => drop(story.add(client as u64, "read", (), reached[client])),
            1 if reached[client] != last => mismatch(&mut story, client as u64, last),
            1 => mismatch(&mut story, client as u64, last - 1),
            _ => {
                (last, reached[client]) = (last + 1, last + 1);
                story.add(client as u64, "write", last, last);
            }
        }
    }
    story
}

#[test]
fn a_search_that_runs_out_of_steps_does_not_claim_sequential_consistency() {
    let story = long_history();
    let whole = story.check(&Sequential::default());
    assert!(whole.summary.starts_with("each of 1 keys is sequentially consistent"), "{}", whole.summary);
    let part = Sequential::default().check(&story.0, Budget { steps: 1_000, ..Budget::default() });
    assert_eq!((part.verdict, part.counts["searches_incomplete"]), (Verdict::Valid, 1));
    assert!(part.summary.contains("not examined: on 1 keys, each failed `cas`"), "{}", part.summary);
    assert!(!part.summary.contains("sequentially consistent"), "{}", part.summary);
}

#[test]
fn a_client_that_may_have_connected_again_may_go_back() {
    let verdict = |reconnects, change: fn(&mut Story)| {
        let mut story = Story::default();
        story.add(0, "write", 1, 1);
        for answer in [json!(1), json!(1), Value::Null] {
            story.add(1, "read", (), answer).node = Some("n1".into());
        }
        change(&mut story);
        story.check(&Sequential { reconnects, ..Sequential::default() }).verdict
    };
    assert_eq!(verdict(true, |_| {}), Verdict::Invalid);
    let changes: [fn(&mut Story); 3] = [
        |story| story.0.operations[2].outcome = Outcome::Fail,
        |story| story.0.operations[3].node = Some("n2".into()),
        |story| {
            let (started, healed) = (Some(5 * MS + 1), Some(5 * MS + 2));
            story.0.faults.push(Fault { nodes_down: vec!["n1".into()], started, healed, ..Fault::default() });
        },
    ];
    assert_eq!(changes.map(|change| verdict(true, change)), [Verdict::Valid; 3]);
    assert_eq!(changes.map(|change| verdict(false, change)), [Verdict::Invalid; 3]);
}

#[test]
fn a_value_that_is_written_twice_is_decided_within_the_budget() {
    let verdict = |process, last: Value, steps| {
        let mut story = Story::default();
        story.add(0, "write", 1, 1);
        story.add(0, "write", 1, 1);
        story.add(process, "read", (), last);
        Sequential::default().check(&story.0, Budget { steps, ..Budget::default() }).verdict
    };
    assert_eq!([1, 0].map(|process| verdict(process, Value::Null, 10_000)), [Verdict::Valid, Verdict::Invalid]);
    let without_steps = [json!(1), Value::Null, json!(2)].map(|last| verdict(1, last, 50));
    assert_eq!(without_steps, [Verdict::Valid, Verdict::Unknown, Verdict::Invalid]);
}
