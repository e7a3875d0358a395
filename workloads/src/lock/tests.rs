use super::*;
use crate::testing::{seeds, test};
use whitewater_model::{
    checker::{Budget, CheckResult, Record, Verdict},
    history::pair,
    outcome::{CallError, Completion},
};

/// A bug of the simulated system, which shows during 20 of every 200 operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    None,
    /// A lock is granted although another process holds it.
    Grants,
    /// A held lock is freed although its holder has not released it.
    Frees,
    /// A token is drawn a second time.
    Repeats,
    /// A new element is inserted before the last one.
    Reorders,
    /// A write is acknowledged, but not stored.
    Loses,
}

/// A system in memory that executes the operations of the workload.
#[derive(Default)]
struct Node {
    held: Vec<String>,
    tokens: BTreeMap<String, i64>,
    writes: BTreeMap<String, Vec<Value>>,
    steps: u32,
}

impl Node {
    fn execute(&mut self, mistake: Mistake, operation: &Invocation) -> Completion {
        self.steps += 1;
        let is = |wanted| mistake == wanted && self.steps % 200 < 20;
        let value = &operation.value;
        let key = value[0].as_str().expect("a key").to_owned();
        match operation.f.as_str() {
            ACQUIRE => {
                if is(Mistake::Frees) {
                    self.held.retain(|held| *held != key);
                }
                if self.held.contains(&key) && !is(Mistake::Grants) {
                    return Completion::mismatch(value.clone(), json!("held"));
                }
                self.held.push(key);
            }
            RELEASE => {
                if !self.held.contains(&key) {
                    return Completion::mismatch(value.clone(), Value::Null);
                }
                self.held.retain(|held| *held != key);
            }
            DRAW => {
                let token = self.tokens.entry(key).or_default();
                *token += i64::from(!is(Mistake::Repeats) || *token == 0);
                return Completion::ok(json!([value[0], token]));
            }
            APPEND => {
                let writes = self.writes.entry(key).or_default();
                match writes.len() {
                    _ if is(Mistake::Loses) => {}
                    length if is(Mistake::Reorders) && length > 0 => writes.insert(length - 1, value[1].clone()),
                    _ => writes.push(value[1].clone()),
                }
            }
            _ => return Completion::ok(json!([value[0], self.writes.entry(key).or_default()])),
        }
        Completion::ok(value.clone())
    }
}

/// Returns the history of 5,000 operations of six clients, followed by the final reads. One operation in a hundred gets
/// no reply.
fn run(mistake: Mistake, seed: u64) -> Vec<Event> {
    let (mut generator, mut node) = (LockGenerator::new(&test(seed)), Node::default());
    let (mut events, mut rng) = (Vec::<Event>::new(), rng(seed, "node"));
    let mut processes: Vec<u64> = (0..6).collect();
    let mut execute = |generator: &mut LockGenerator, process: u64, invocation: Invocation, fate: f64| {
        let completion = (fate > 0.005).then(|| node.execute(mistake, &invocation));
        let completion = match completion {
            Some(completion) if fate > 0.01 => completion,
            _ => Completion::error(invocation.value.clone(), &CallError::Timeout),
        };
        let (ended, invoked) = (completion.event_type(), Completion::ok(invocation.value.clone()));
        for (kind, completion) in [(EventType::Invoke, invoked), (ended, completion)] {
            let Completion { value, error, found, .. } = completion;
            let (index, f, process) = (events.len() as u64, invocation.f.clone(), Process::Client(process));
            events.push(Event { index, time: index, process, kind, f, value, error, found, node: None });
        }
        generator.complete(events.last().expect("an event"));
        ended == EventType::Info
    };
    for _ in 0..5_000 {
        let slot = rng.random_range(0..processes.len());
        let Next::Invoke(invocation) = generator.next(0, processes[slot]) else { panic!("always something") };
        if execute(&mut generator, processes[slot], invocation, rng.random_range(0.0..1.0)) {
            processes[slot] += 6;
        }
    }
    for invocation in generator.final_operations(0) {
        execute(&mut generator, 1_000_000, invocation, 1.0);
    }
    events
}

fn check(events: Vec<Event>) -> BTreeMap<&'static str, CheckResult> {
    let record = Record { operations: pair(events).expect("a history"), ..Record::default() };
    Lock.checkers().iter().map(|checker| (checker.name(), checker.check(&record, Budget::default()))).collect()
}

#[test]
fn locks_that_lock_are_right() {
    for seed in seeds(5) {
        let results = check(run(Mistake::None, seed));
        for (name, result) in &results {
            assert_eq!(result.verdict, Verdict::Valid, "{name}: {}", result.summary);
        }
        let counts = &results["fencing"].counts;
        assert!(counts["tokens"] > 300 && counts["writes"] > 300 && counts["locks"] > 20, "{counts:?}");
    }
}

#[test]
fn each_mistake_is_found_by_whom_it_concerns() {
    for (mistake, checker, property) in [
        (Mistake::Grants, "mutual-exclusion", "Linearizability"),
        (Mistake::Frees, "mutual-exclusion", "Linearizability"),
        (Mistake::Grants, "fencing", "Held until Released"),
        (Mistake::Repeats, "fencing", "Fencing Tokens Grow"),
        (Mistake::Reorders, "fencing", "Fenced Writes"),
        (Mistake::Loses, "linearizability", "Linearizability"),
    ] {
        for seed in seeds(3) {
            let result = &check(run(mistake, seed))[checker];
            assert_eq!(result.verdict, Verdict::Invalid, "{mistake:?}, {checker}: {}", result.summary);
            let mut properties = result.violations.iter().map(|violation| violation.property.as_str());
            assert!(properties.any(|found| found == property), "{mistake:?}: {:?}", result.violations);
        }
    }
}

/// Returns the history of these operations, each of which completes before the next begins.
fn history(operations: &[(u64, &str, Value, Value, EventType)]) -> Vec<Event> {
    let both = |(process, f, input, output, kind): &(u64, &str, Value, Value, EventType)| {
        let event = |kind, value: &Value| Event {
            index: 0,
            time: 0,
            process: Process::Client(*process),
            kind,
            f: (*f).to_owned(),
            value: value.clone(),
            error: None,
            found: None,
            node: None,
        };
        [event(EventType::Invoke, input), event(*kind, output)]
    };
    let events = operations.iter().flat_map(both);
    (0..).zip(events).map(|(index, event)| Event { index, time: index, ..event }).collect()
}

#[test]
fn an_older_token_after_a_newer_one_is_told_with_both() {
    use EventType::{Info, Ok};
    let draw = |process, token: i64| (process, DRAW, json!(["k", null]), json!(["k", token]), Ok);
    let write = |process, element: &str, kind| (process, APPEND, json!(["k", element]), json!(["k", element]), kind);
    let told = |operations: &[_]| check(history(operations)).remove("fencing").expect("a result").summary;
    let drawn = told(&[draw(1, 7), draw(2, 6)]);
    assert_eq!(drawn, "k: process 2 drew the token 6 after process 1 had drawn 7");
    assert_eq!(told(&[draw(1, 7), draw(2, 7)]), "k: process 1 and process 2 both drew the token 7");
    let written = told(&[write(1, "7/0", Ok), write(1, "7/1", Ok), write(2, "6/0", Ok)]);
    assert_eq!(written, "k: process 2 wrote under the token 6 after process 1 had written under 7");
    let read = (3, READ, json!(["k", null]), json!(["k", ["7/0", "6/0"]]), Ok);
    let read = told(&[write(2, "6/0", Info), write(1, "7/0", Ok), read]);
    assert_eq!(read, "k: \"6/0\" was accepted after \"7/0\", which was written under a newer token");
    // It is unknown whether, and when, the write was accepted.
    let unknown = told(&[draw(1, 7), write(1, "7/0", Ok), write(2, "6/0", Info)]);
    assert!(unknown.starts_with("1 tokens of 1 locks increased"), "{unknown}");
}

#[test]
fn overlapping_draws_must_return_different_tokens() {
    let summary = |first: i64, second: i64| {
        let draw = |process, token: i64| (process, DRAW, json!(["k", null]), json!(["k", token]), EventType::Ok);
        let mut events = history(&[draw(1, first), draw(2, second)]);
        // The second draw begins before the first one completes.
        events.swap(1, 2);
        let events = (0..).zip(events).map(|(index, event)| Event { index, time: index, ..event }).collect();
        check(events).remove("fencing").expect("a result").summary
    };
    assert_eq!(summary(7, 7), "k: process 1 and process 2 both drew the token 7");
    // Either draw may have incremented the counter first.
    for valid in [summary(7, 8), summary(8, 7)] {
        assert!(valid.starts_with("2 tokens of 1 locks increased"), "{valid}");
    }
}
