use super::{OUTCOMES, Story, end_as};
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::IndexedRandom};
use serde_json::{Value, json};
use std::time::Duration;
use whitewater_checker::{
    Broadcast, Checker, Verdict,
    history::{Operation, Outcome},
    seed::rng,
};

/// Returns some additions and old reads, followed by a last read at each of two nodes. Some answers are wrong.
fn history(random: &mut Xoshiro256PlusPlus) -> Story {
    let (mut story, count) = (Story::default(), random.random_range(1..9));
    for at in 0..count + 2 {
        if at + 1 == count || at < count && random.random_bool(0.5) {
            end_as(story.add(at, "broadcast", at, at), *OUTCOMES.choose(random).expect("an outcome"));
            continue;
        }
        let adds = story.0.operations.iter().filter(|add| add.f != "read" && add.outcome != Outcome::Fail);
        let mut seen: Vec<u64> = adds.map(|add| add.process).collect();
        seen.retain(|_| random.random_bool(if at < count { 0.6 } else { 0.93 }));
        seen.extend(random.random_bool(0.05).then(|| random.random_range(0..count)));
        story.add(at, "read", (), seen).node = Some(format!("n{}", at % 2).into());
    }
    story
}

fn elements(read: &Operation) -> &[Value] {
    read.output[1].as_array().expect("a list")
}

/// Returns the operation at whose end the element of an addition became known.
fn known<'a>(add: &'a Operation, reads: &[&'a Operation]) -> Option<&'a Operation> {
    let first_read = reads.iter().copied().find(|read| elements(read).contains(&add.input[1]));
    if add.outcome == Outcome::Ok { Some(add) } else { first_read }
}

#[test]
fn verdicts_and_stable_latencies_are_those_of_their_definitions() {
    let (mut random, mut wrong) = (rng(7, "broadcast"), 0);
    for _ in 0..5_000 {
        let story = history(&mut random);
        let (reads, adds): (Vec<_>, Vec<_>) = story.0.operations.iter().partition(|operation| operation.f == "read");
        let is_real = |read: &&Operation| {
            let is_added = |value| {
                adds.iter().any(|it| it.input[1] == value && it.call < read.call && it.outcome != Outcome::Fail)
            };
            let is_once = |value| elements(read).iter().filter(|other| *other == value).count() == 1;
            elements(read).iter().all(|value| is_added(value.clone()) && is_once(value))
        };
        let lacking = |is_due: &dyn Fn(&Operation, &Operation) -> bool| {
            let lacks = |read: &Operation, add: &Operation| {
                known(add, &reads).is_some_and(|known| is_due(known, read)) && !elements(read).contains(&add.input[1])
            };
            reads[reads.len() - 2..].iter().any(|read| adds.iter().any(|add| lacks(read, add)))
        };
        let expected =
            match (!reads.iter().all(is_real) || lacking(&|known, read| known.call < read.call), lacking(&|_, _| true))
            {
                (true, _) => Verdict::Invalid,
                (false, true) => Verdict::Unknown,
                (false, false) => Verdict::Valid,
            };
        let result = story.check(&Broadcast::default());
        assert_eq!(result.verdict, expected, "{}: {:#?}", result.summary, story.0.operations);
        wrong += usize::from(expected == Verdict::Invalid);

        let latency = |add: &&Operation| {
            let absent = reads.iter().filter(|read| !elements(read).contains(&add.input[1])).map(|read| read.call_time);
            Some(absent.max().unwrap_or(0).saturating_sub(known(add, &reads)?.end_time?) / 1_000_000)
        };
        let mut latencies: Vec<u64> = adds.iter().filter_map(latency).collect();
        latencies.sort_unstable();
        let figures = [Broadcast::MEDIAN, Broadcast::MAX].map(|name| result.counts.get(name));
        assert!(expected != Verdict::Valid || figures == [latencies.get(latencies.len() / 2), latencies.last()]);
    }
    assert!((1_000..4_000).contains(&wrong), "{wrong}");
}

#[test]
fn every_node_needs_every_element_when_the_time_for_recovery_is_over() {
    let checker = Broadcast { recovery: Duration::from_millis(4) };
    let after = |reads: &[(&str, Value)]| {
        let mut story = Story::default();
        story.add(0, "broadcast", 1, 1);
        reads.iter().for_each(|(node, seen)| story.add(1, "read", (), seen.clone()).node = Some((*node).into()));
        let result = story.check(&checker);
        let property = result.violations.first().map(|violation| violation.property.clone());
        (result.verdict, property, checker.further_operations(&story.0).len())
    };
    let (has, lacks) = (|node| (node, json!([1])), |node| (node, json!([])));
    assert_eq!(after(&[lacks("n1"), has("n2")]), (Verdict::Unknown, None, 1));
    assert_eq!(after(&[lacks("n1"), has("n2"), has("n1")]), (Verdict::Valid, None, 0));
    let undelivered = (Verdict::Invalid, Some(Broadcast::UNDELIVERED.into()), 0);
    assert_eq!(after(&[lacks("n1"), has("n2"), lacks("n1"), has("n2")]), undelivered);
    assert_eq!(after(&[lacks("n1"), lacks("n2"), lacks("n1")]).1.as_deref(), Some("Lost Element"));
}
