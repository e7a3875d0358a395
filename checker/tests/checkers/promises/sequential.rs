use super::{MS, Story, end_as};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use whitewater_checker::{
    Verdict,
    history::{Fault, MISMATCH, Operation, Outcome},
    promise::Sequential,
    seed::rng,
};

/// Returns up to eight overlapping operations of up to three clients. Each value is written once, and is seen at random.
fn history(random: &mut Xoshiro256PlusPlus, reports_found: bool) -> Story {
    let (mut story, mut processes, count) = (Story::default(), [0, 1, 2], random.random_range(2..9_u64));
    let writes: Vec<u64> = (0..count).filter(|_| random.random_bool(0.5)).collect();
    for at in 0..count {
        let mut seen = || json!(writes.get(random.random_range(0..=writes.len())));
        let (seen, expected) = (seen(), seen());
        let process = &mut processes[random.random_range(0..3)];
        let operation = match (writes.contains(&at), random.random_bool(0.3)) {
            (true, false) => story.add(*process, "write", at, at),
            (true, true) => story.add(*process, "cas", json!([seen, at]), json!([seen, at])),
            (false, false) => story.add(*process, "read", (), seen),
            (false, true) => {
                let failed = story.add(*process, "cas", json!([expected, 100 + at]), ());
                (failed.outcome, failed.error) = (Outcome::Fail, Some(MISMATCH.into()));
                failed.found = reports_found.then(|| seen.into());
                failed
            }
        };
        operation.ret = Some(100 + at);
        if writes.contains(&at) && random.random_bool(0.2) {
            end_as(operation, Outcome::Info);
            *process += 3;
        }
    }
    story
}

/// Tries every order that keeps the order of each process. It may leave out operations of unknown outcome.
fn has_order(left: &[&Operation], value: &Value) -> bool {
    left.iter().all(|operation| operation.outcome == Outcome::Info)
        || left.iter().enumerate().any(|(at, next)| {
            let argument = &next.input[1];
            let after = match (next.f.as_str(), next.outcome, &next.found) {
                ("read", ..) => (next.output[1] == *value).then_some(value),
                ("write", ..) => Some(argument),
                (_, Outcome::Fail, found) => {
                    (argument[0] != *value && found.as_ref().is_none_or(|found| **found == *value)).then_some(value)
                }
                _ => (argument[0] == *value).then_some(&argument[1]),
            };
            left[..at].iter().all(|earlier| earlier.process != next.process)
                && after.is_some_and(|after| has_order(&[&left[..at], &left[at + 1..]].concat(), after))
        })
}

/// Returns how many random histories have no order, and how many of them the checker accuses. It must accuse no other.
fn compare(reports_found: bool) -> (usize, usize) {
    let (mut random, mut wrong, mut accused) = (rng(3, "sequential"), 0, 0);
    for _ in 0..20_000 {
        let story = history(&mut random, reports_found);
        let (result, operations) = (story.check(&Sequential::default()), &story.0.operations);
        if has_order(&Vec::from_iter(operations), &Value::Null) {
            assert_eq!(result.verdict, Verdict::Valid, "{}: {operations:#?}", result.summary);
        } else {
            wrong += 1;
            accused += usize::from(result.verdict == Verdict::Invalid);
        }
    }
    assert!((4_000..16_000).contains(&wrong), "{wrong}");
    (wrong, accused)
}

#[test]
fn a_history_is_accused_exactly_if_it_has_no_order() {
    let (wrong, accused) = compare(true);
    assert_eq!(accused, wrong);
}

#[test]
fn a_failed_cas_that_does_not_report_its_value_leads_to_no_false_accusation() {
    let (wrong, accused) = compare(false);
    println!("{accused} of {wrong}");
    assert!(accused * 100 >= wrong * 85, "{accused} of {wrong}");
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
fn a_value_that_is_written_twice_leaves_only_a_linearizable_key_decided() {
    let verdict = |last: Value| {
        let mut story = Story::default();
        story.add(0, "write", 1, 1);
        story.add(0, "write", 1, 1);
        story.add(1, "read", (), last);
        story.check(&Sequential::default()).verdict
    };
    assert_eq!([json!(1), Value::Null, json!(2)].map(verdict), [Verdict::Valid, Verdict::Unknown, Verdict::Invalid]);
}
