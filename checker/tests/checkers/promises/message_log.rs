use super::{OUTCOMES, Story, end_as};
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::IndexedRandom};
use serde_json::{Value, json};
use whitewater_checker::{
    Checker, MessageLog, Verdict, Witness,
    history::{Operation, Outcome},
    seed::rng,
};

/// The offsets of the random histories are below this one.
const OFFSETS: u64 = 5;

impl Story {
    fn send(&mut self, process: u64, message: u64, offset: u64) -> &mut Operation {
        self.add(process, "send", message, json!([offset, message]))
    }

    /// Adds an operation whose values are not of the form `[key, value]`.
    fn ask(&mut self, process: u64, f: &str, input: Value, output: Value) {
        let operation = self.add(process, f, (), ());
        (operation.input, operation.output) = (input.into(), output.into());
    }

    fn poll(&mut self, process: u64, from: u64, messages: Value) {
        self.ask(process, "poll", json!({"k": from}), json!({"k": messages}));
    }

    fn commit(&mut self, offset: u64) {
        self.ask(0, "commit_offsets", json!({"k": offset}), json!({"k": offset}));
    }

    fn list(&mut self, process: u64, offset: Option<u64>) {
        self.ask(process, "list_committed_offsets", json!(["k"]), json!({"k": offset}));
    }
}

/// Returns up to three sends with polls between them, while the workload still goes on. Some answers are wrong.
fn history(random: &mut Xoshiro256PlusPlus) -> Story {
    let (mut story, mut log, mut next) = (Story::default(), Vec::new(), 0);
    for message in 0..random.random_range(1..=3) {
        next += u64::from(random.random_bool(0.2));
        let offset = if random.random_bool(0.1) { random.random_range(0..OFFSETS) } else { next.min(OFFSETS - 1) };
        let outcome = *OUTCOMES.choose(random).expect("an outcome");
        end_as(story.send(if outcome == Outcome::Ok { message % 2 } else { 2 + message }, message, offset), outcome);
        log.extend((outcome != Outcome::Fail || random.random_bool(0.2)).then_some([offset, message]));
        next += 1;
        for _ in 0..random.random_range(0..3) {
            let from = random.random_range(0..3);
            let mut seen = log.clone();
            seen.retain(|[offset, _]| (*offset >= from) != random.random_bool(0.06));
            seen.truncate(random.random_range(1..4));
            seen.extend(random.random_bool(0.05).then(|| [random.random_range(0..OFFSETS), random.random_range(0..3)]));
            story.poll(9, from, json!(seen));
        }
    }
    story.0.workload_end = u64::MAX;
    story
}

/// Tries every log: each message has one of the offsets, or none.
fn has_log(operations: &[Operation]) -> bool {
    let (sends, polls): (Vec<_>, Vec<_>) = operations.iter().partition(|operation| operation.f == "send");
    (0..(OFFSETS + 1).pow(sends.len() as u32)).any(|choice| {
        let offset = |message: usize| {
            Some(choice / (OFFSETS + 1).pow(message as u32) % (OFFSETS + 1)).filter(|it| *it < OFFSETS)
        };
        let mut log: Vec<(u64, usize)> =
            (0..sends.len()).filter_map(|message| Some((offset(message)?, message))).collect();
        log.sort_unstable();
        let fits_send = |(message, send): (usize, &&Operation)| match send.outcome {
            Outcome::Ok => {
                let mut earlier = (0..message).filter(|earlier| sends[*earlier].process == send.process);
                offset(message) == send.output[1][0].as_u64()
                    && earlier.all(|earlier| offset(earlier) < offset(message))
            }
            Outcome::Fail => offset(message).is_none(),
            Outcome::Info => true,
        };
        let fits_poll = |poll: &&Operation| {
            let seen = poll.output["k"].as_array().expect("a list");
            let due = Vec::from_iter(log.iter().filter(|it| Some(it.0) >= poll.input["k"].as_u64()).take(seen.len()));
            json!(due) == json!(seen) && due.iter().all(|(_, message)| sends[*message].call < poll.call)
        };
        log.windows(2).all(|pair| pair[0].0 < pair[1].0)
            && sends.iter().enumerate().all(fits_send)
            && polls.iter().all(fits_poll)
    })
}

#[test]
fn a_history_is_accused_exactly_if_no_log_explains_it() {
    let (mut random, mut wrong) = (rng(3, "log"), 0);
    for _ in 0..3_000 {
        let story = history(&mut random);
        let (result, operations) = (story.check(&MessageLog::default()), &story.0.operations);
        assert_eq!(result.verdict == Verdict::Invalid, !has_log(operations), "{}: {operations:#?}", result.summary);
        for violation in &result.violations {
            assert!(matches!(&violation.witness, Witness::Operations { operations, .. } if operations.len() <= 2));
            wrong += 1;
        }
    }
    assert!((400..2_000).contains(&wrong), "{wrong}");
}

/// Returns the verdict or the violated property of a log with the offsets 2, 4 and 6, and the operations that are needed.
fn judged(during: impl Fn(&mut Story), finally: impl Fn(&mut Story)) -> (String, Vec<Value>) {
    let mut story = Story::default();
    for message in 1..=3 {
        story.send(0, message, 2 * message);
    }
    during(&mut story);
    story.end_workload();
    finally(&mut story);
    let (result, needed) = (story.check(&MessageLog::default()), MessageLog::default().further_operations(&story.0));
    let verdict = result.violations.first().map_or(result.verdict.to_string(), |violation| violation.property.clone());
    (verdict, needed.into_iter().map(|operation| operation.value).collect())
}

#[test]
fn only_a_poll_that_begins_after_the_message_before_proves_a_loss() {
    let first_two = |story: &mut Story| story.poll(1, 0, json!([[2, 1], [4, 2]]));
    assert_eq!(judged(|_| {}, first_two), ("unknown".into(), vec![json!({"k": 5})]));
    let answers = [(json!([[6, 3]]), "valid"), (json!([]), "Lost Message")];
    for (from, (last, expected)) in [5, 6].into_iter().flat_map(|from| answers.clone().map(|it| (from, it))) {
        let finally = |story: &mut Story| {
            first_two(story);
            story.poll(1, from, last.clone());
        };
        assert_eq!(judged(|_| {}, finally), (expected.into(), Vec::new()));
    }
}

#[test]
fn a_committed_offset_may_be_old_but_hides_no_message_and_is_not_forgotten() {
    let verdict = |during: Option<u64>, finally: Option<u64>| {
        let work = |story: &mut Story| {
            story.commit(2);
            story.list(0, during);
        };
        let end = |story: &mut Story| {
            story.poll(1, 0, json!([[2, 1], [4, 2], [6, 3]]));
            story.list(1, finally);
        };
        judged(work, end).0
    };
    for during in [None, Some(0), Some(2), Some(3), Some(4)] {
        assert_eq!(verdict(during, Some(2)), "valid", "{during:?}");
    }
    for (during, finally) in [(Some(5), Some(2)), (None, Some(6)), (Some(2), None), (Some(2), Some(1))] {
        assert_eq!(verdict(during, finally), MessageLog::COMMITTED, "{during:?} {finally:?}");
    }
}
