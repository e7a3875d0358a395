use super::{OUTCOMES, Story, end_as, patience};
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::IndexedRandom};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use whitewater_checker::{
    ChangeStream, Checker, Verdict,
    history::{Operation, Outcome},
    judge::UNFIT,
    seed::rng,
};

const ONCE: ChangeStream = ChangeStream { patience: patience(100), may_repeat: false };
const AT_LEAST_ONCE: ChangeStream = ChangeStream { may_repeat: true, ..ONCE };
/// The number of updates of a random history. Its positions are this far apart, so that all fit between two of them.
const UPDATES: u64 = 4;

impl Story {
    fn with_writes(count: u64) -> Story {
        let mut story = Story::default();
        (1..=count).for_each(|value| _ = story.add(0, "write", value, value));
        story
    }

    fn watch(&mut self, after: u64, changes: Value) {
        let operation = self.add(9, "watch", (), ());
        (operation.input, operation.output) = (json!({"after": after}).into(), changes.into());
    }
}

#[test]
fn each_rule_is_named_and_only_repeats_can_be_allowed() {
    for (second, property, is_allowed) in [
        (json!([[2, "k", 2], [3, "k", 3]]), None, true),
        (json!([[7, "whitewater:probe", 0], [8, "k", 2], [90, "k", 3]]), None, true),
        (json!([[2, null, null], [3, "k", 3]]), None, true),
        (json!([[1, "k", 1], [2, "k", 2], [3, "k", 3]]), Some("Repeated Change"), true),
        (json!([[2, "k", 2], [3, "k", 1], [4, "k", 3]]), Some("Repeated Change"), true),
        (json!([[3, "k", 3]]), Some("Skipped Change"), false),
        (json!([[3, "k", 3], [2, "k", 2]]), Some("Skipped Change"), false),
        (json!([[2, "k", 3], [3, "k", 2]]), Some("Order of Changes"), false),
        (json!([[1, "k", 2]]), Some("Inconsistent Position"), false),
        (json!([[2, "k", null]]), Some("Impossible Value"), false),
    ] {
        let mut story = Story::with_writes(3);
        story.watch(0, json!([[1, "k", 1]]));
        story.watch(1, second.clone());
        assert_eq!(story.property(&ONCE).as_deref(), property, "{second}");
        assert_eq!(story.property(&AT_LEAST_ONCE).as_deref(), property.filter(|_| !is_allowed), "{second}");
    }
}

#[test]
fn changes_may_share_a_position_if_each_watcher_gets_all_of_them() {
    let [one, two, other] = [json!([5, "k", 1]), json!([5, "k", 2]), json!([5, "other", 3])];
    let whole = json!([one, two, other]);
    for (answers, property) in [
        (json!([whole, whole]), None),
        (json!([[other, one, two], whole]), None),
        (json!([whole, [one, two]]), Some("Inconsistent Position")),
        (json!([[one, two], whole]), Some("Inconsistent Position")),
        (json!([whole, [two, one, other]]), Some("Inconsistent Position")),
        (json!([[two, one, other]]), Some("Order of Changes")),
        (json!([[one, other]]), Some("Skipped Change")),
        (json!([whole, [one, two, other, one]]), Some("Repeated Change")),
    ] {
        let mut story = Story::with_writes(3);
        story.0.operations[2].input = json!(["other", 3]).into();
        for answer in answers.as_array().unwrap() {
            story.watch(0, answer.clone());
        }
        assert_eq!(story.property(&ONCE).as_deref(), property, "{answers}");
    }
}

#[test]
fn a_stream_that_stops_is_accused_only_after_the_time_for_recovery() {
    let mut story = Story::with_writes(2);
    story.end_workload();
    story.watch(0, json!([[5, "k", 1]]));
    (0..50).for_each(|_| story.watch(5, json!([])));
    assert_eq!(story.check(&ONCE).verdict, Verdict::Unknown);
    assert_eq!(ONCE.further_operations(&story.0), [ChangeStream::final_watch(5)]);
    story.watch(5, json!([]));
    assert_eq!(story.property(&ONCE).as_deref(), Some("Undelivered Change"));
}

#[test]
fn a_watcher_that_alone_gets_nothing_is_accused_unless_a_fault_explains_it() {
    let mut story = Story::with_writes(1);
    story.0.nodes.push("n1".to_owned());
    story.watch(0, json!([[1, "k", 1]]));
    (0..60).for_each(|_| story.watch(0, json!([])));
    story.end_workload();
    assert_eq!(story.property(&ONCE).as_deref(), Some("Undelivered Change"));
    story.change_clock(20);
    assert_eq!(story.property(&ONCE), None);
}

#[test]
fn each_node_has_to_show_the_last_change() {
    let mut story = Story::with_writes(1);
    story.end_workload();
    story.watch(0, json!([[1, "k", 1]]));
    story.0.operations[1].node = Some("n2".into());
    story.add(8, "write", 2, 2);
    story.watch(1, json!([[2, "k", 2]]));
    assert_eq!(ONCE.further_operations(&story.0), [ChangeStream::final_watch(1)]);
    (0..52).for_each(|_| story.watch(1, json!([])));
    assert_eq!(story.property(&ONCE).as_deref(), Some("Undelivered Change"));
}

#[test]
fn a_final_watch_resumes_after_a_gap_even_if_all_changes_are_known() {
    let mut story = Story::with_writes(2);
    story.watch(0, json!([[1, "k", 1], [2, "k", 2]]));
    story.end_workload();
    story.watch(0, json!([[1, null, null]]));
    assert_eq!(ONCE.further_operations(&story.0), [ChangeStream::final_watch(1)]);
    story.watch(1, json!([[2, "k", 2]]));
    assert_eq!(ONCE.further_operations(&story.0), []);
}

#[test]
fn a_gap_excuses_no_change_that_began_after_it_was_announced() {
    let mut story = Story::with_writes(1);
    story.watch(0, json!([[1, null, null]]));
    (2..=3).for_each(|value| _ = story.add(0, "write", value, value));
    story.watch(1, json!([[3, "k", 3]]));
    assert!(story.check(&ONCE).summary.starts_with("`write k 2` was acknowledged, but no watcher got it"));
}

#[test]
fn a_malformed_answer_is_not_judged() {
    for answer in [json!(null), json!([1]), json!([[1, "k"]]), json!([[0, "k", 1]]), json!([[-1, "k", 1]])] {
        let mut story = Story::with_writes(1);
        story.watch(0, answer);
        assert!(story.check(&ONCE).counts.contains_key(UNFIT));
    }
}

fn random_story(random: &mut Xoshiro256PlusPlus) -> Story {
    let (mut story, mut log) = (Story::default(), Vec::new());
    let deletion = random.random_range(1..=2 * UPDATES);
    for number in 1..=UPDATES {
        let (f, value) = if number == deletion { ("delete", Value::Null) } else { ("write", json!(number)) };
        let outcome = *OUTCOMES.choose(random).unwrap();
        end_as(story.add(number, f, value.clone(), value.clone()), outcome);
        if random.random_bool(if outcome == Outcome::Fail { 0.1 } else { 0.85 }) {
            log.insert(if random.random_bool(0.1) { 0 } else { log.len() }, value);
        }
        if random.random() || number == UPDATES {
            let after = random.random_range(0..number) * u64::from(random.random::<bool>());
            let mut items = Vec::new();
            for (position, value) in (1..).zip(&log).skip(after as usize) {
                let item = json!([position * UPDATES, "k", value]);
                match random.random_range(0..24) {
                    0 => {}
                    1 => items.extend([item.clone(), item]),
                    2..6 => items.push(json!([position * UPDATES, null, null])),
                    _ => items.push(item),
                }
            }
            story.watch(after * UPDATES, items.into());
        }
    }
    story.overlap(random);
    story
}

/// The updates that took effect, with their positions.
type Log<'a> = Vec<(u64, &'a Operation)>;

/// Tries each position for each of the updates, and none.
fn has_log<'a>(updates: &[&'a Operation], log: &Log<'a>, all: &[Operation]) -> bool {
    let [update, rest @ ..] = updates else { return explains(log, all) };
    let has_existed = all.iter().any(|it| it.f == "write" && it.outcome == Outcome::Ok && it.ret < Some(update.call));
    let is_optional = update.outcome == Outcome::Info || update.f == "delete" && !has_existed;
    let shown = sightings(update, all).next().map(|(position, _)| position..=position);
    let mut free = shown.unwrap_or(1..=UPDATES * (UPDATES + 1)).filter(|at| log.iter().all(|(other, _)| other != at));
    is_optional && has_log(rest, log, all) || free.any(|at| has_log(rest, &[&log[..], &[(at, *update)]].concat(), all))
}

fn watches(all: &[Operation]) -> impl Iterator<Item = (&Operation, &Vec<Value>)> {
    all.iter().filter(|it| it.f == "watch").map(|watch| (watch, watch.output.as_array().unwrap()))
}

/// Returns each position at which a watch has shown an update, with the end of that watch.
fn sightings(update: &Operation, all: &[Operation]) -> impl Iterator<Item = (u64, u64)> {
    watches(all).flat_map(move |(watch, items)| {
        let own = items.iter().filter(move |item| item[1] == "k" && item[2] == update.input[1]);
        own.map(|item| (item[0].as_u64().unwrap(), watch.ret.unwrap()))
    })
}

fn explains(log: &Log<'_>, all: &[Operation]) -> bool {
    let mut log = log.clone();
    log.sort_by_key(|(position, _)| *position);
    let is_part = |(watch, items): (&Operation, &Vec<Value>)| {
        let mut last = watch.input["after"].as_u64().unwrap();
        items.iter().all(|item| {
            let next = log.iter().find(|(position, _)| *position > last);
            last = item[0].as_u64().unwrap();
            let is_unseen_and_later = |it: &Operation| watch.ret < Some(it.call) && sightings(it, all).next().is_none();
            if item[1].is_null() {
                return !log.iter().any(|(position, update)| *position <= last && is_unseen_and_later(update));
            }
            next.is_some_and(|(position, update)| *position == last && update.input[1] == item[2])
        })
    };
    let mut now = 0;
    watches(all).all(is_part)
        && log.iter().all(|(_, update)| {
            now = update.call.max(now);
            sightings(update, all).map(|(_, end)| end).chain(update.ret).all(|end| now < end)
        })
}

#[test]
fn the_checker_agrees_with_brute_force() {
    let (mut random, mut seen) = (rng(1, "changes"), BTreeSet::new());
    for _ in 0..3000 {
        let story = random_story(&mut random);
        let all = &story.0.operations;
        let updates = Vec::from_iter(all.iter().filter(|it| it.f != "watch" && it.outcome != Outcome::Fail));
        let result = story.check(&ONCE);
        assert_eq!(result.verdict != Verdict::Invalid, has_log(&updates, &Vec::new(), all), "{result:?}\n{all:#?}");
        seen.insert((result.verdict, result.violations.first().map(|it| it.property.clone())));
    }
    assert_eq!(seen.len(), 7, "{seen:?}");
}
