use super::*;
use std::collections::BTreeSet;
use whitewater_model::{
    checker::{Budget, CheckResult, Record, Verdict},
    history::pair,
    outcome::{CallError, Completion},
};

/// A bug of the simulated system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    None,
    /// A command that is sent again is executed again.
    Repeats,
    /// Sometimes all stored replies are lost.
    Forgets,
    /// Sometimes an increment is acknowledged, but not executed.
    Loses,
    /// Sometimes an increment adds two.
    Doubles,
}

/// Counters in memory, which execute the operations of the workload.
struct Counters {
    mistake: Mistake,
    steps: u64,
    sessions: u64,
    counts: BTreeMap<String, u64>,
    answers: BTreeMap<String, u64>,
}

impl Counters {
    /// Executes an operation and returns the value of its completion.
    fn execute(&mut self, operation: &Invocation) -> Value {
        self.steps += 1;
        let is_now = self.steps.is_multiple_of(200);
        let (key, numbers) = (&operation.value[0], operation.value[1].to_string());
        let count = self.counts.entry(key.to_string()).or_default();
        match operation.f.as_str() {
            OPEN => {
                self.sessions += 1;
                return json!(self.sessions);
            }
            INCREMENT => {
                if self.mistake == Mistake::Forgets && is_now {
                    self.answers.clear();
                }
                if let Some(answer) = self.answers.get(&numbers).filter(|_| self.mistake != Mistake::Repeats) {
                    return json!([key, answer]);
                }
                *count += match self.mistake {
                    Mistake::Loses if is_now => 0,
                    Mistake::Doubles if is_now => 2,
                    _ => 1,
                };
                self.answers.insert(numbers, *count);
            }
            _ => {}
        }
        json!([key, count])
    }
}

/// Runs `operations` operations of three clients on counters. Every tenth one times out: half of these were executed,
/// the others were not.
fn run(mistake: Mistake, operations: u64) -> Vec<Event> {
    let mut generator = SessionGenerator { rng: rng(7, "session"), keys: 2, slots: 3, clients: BTreeMap::new() };
    let (counts, answers) = (BTreeMap::new(), BTreeMap::new());
    let mut counters = Counters { mistake, steps: 0, sessions: 0, counts, answers };
    let (mut processes, mut events) = ([0, 1, 2], Vec::<Event>::new());
    let mut push = |process, kind, f: &str, value: Value, error| {
        let index = events.len() as u64;
        let (f, process) = (f.to_owned(), Process::Client(process));
        let event = Event { index, time: index, process, kind, f, value, error, found: None, node: None };
        events.push(event.clone());
        event
    };
    for number in 0..operations {
        let process = &mut processes[number as usize % 3];
        let Next::Invoke(invocation) = generator.next(0, *process) else { panic!("there is always something to do") };
        push(*process, EventType::Invoke, &invocation.f, invocation.value.clone(), None);
        let is_lost = number % 10 == 9;
        let result = if is_lost && number % 20 == 9 { Value::Null } else { counters.execute(&invocation) };
        let completion = match is_lost {
            true => Completion::error(invocation.value.clone(), &CallError::Timeout),
            false => Completion::ok(result),
        };
        let kind = completion.event_type();
        let completed = push(*process, kind, &invocation.f, completion.value, completion.error);
        generator.complete(&completed);
        if kind == EventType::Info {
            *process += 3;
        }
    }
    events
}

fn check(events: Vec<Event>) -> CheckResult {
    let record = Record { operations: pair(events).expect("a history"), ..Record::default() };
    ExactlyOnce.check(&record, Budget::default())
}

#[test]
fn who_counts_each_command_once_is_right() {
    let result = check(run(Mistake::None, 5_000));
    assert_eq!(result.verdict, Verdict::Valid, "{}", result.summary);
    assert!(result.counts["sent_again"] > 1_000 && result.counts["commands"] > 2_000, "{:?}", result.counts);
}

#[test]
fn each_mistake_is_found() {
    for (mistake, words) in [
        (Mistake::Repeats, "when it was sent again"),
        (Mistake::Forgets, "when it was sent again"),
        (Mistake::Loses, "were both answered with"),
        (Mistake::Doubles, "commands had been sent"),
    ] {
        let result = check(run(mistake, 5_000));
        assert_eq!(result.verdict, Verdict::Invalid, "{mistake:?}");
        let said: Vec<&str> = result.violations.iter().map(|violation| violation.summary.as_str()).collect();
        assert!(said.iter().any(|said| said.contains(words)), "{mistake:?}: {said:?}");
        assert!(result.violations.iter().all(|violation| violation.time.is_some()));
    }
}

#[test]
fn a_read_that_is_late_is_found() {
    let mut events = run(Mistake::None, 2_000);
    let is_read = |event: &&mut Event| event.f == READ && event.kind == EventType::Ok;
    let read = events.iter_mut().filter(is_read).last().expect("a read");
    read.value[1] = json!(3);
    let result = check(events);
    assert_eq!(result.verdict, Verdict::Invalid);
    assert!(result.summary.contains("was answered with 3, after"), "{}", result.summary);
}

#[test]
fn a_command_is_sent_with_its_number_until_it_is_answered() {
    let mut last = BTreeMap::<u64, (u64, bool)>::new();
    let events = run(Mistake::None, 5_000);
    let mut sent = BTreeSet::new();
    for event in events.iter().filter(|event| event.f == INCREMENT) {
        let Process::Client(process) = event.process else { panic!("a client") };
        let (number, is_open) = last.entry(process % 3).or_default();
        if event.kind == EventType::Invoke {
            let next = event.value[1][1].as_u64().expect("a number");
            assert!(if *is_open { next == *number } else { next <= *number + 1 });
            assert!(next + ANSWERED_MAX as u64 >= *number, "a session keeps few replies");
            if sent.insert((process % 3, next)) {
                (*number, *is_open) = (next, true);
            }
        } else if event.kind == EventType::Ok {
            *is_open = false;
        }
    }
    assert!(last.values().all(|(number, _)| *number > 500), "{last:?}");
}

#[test]
fn a_client_whose_session_expired_begins_anew() {
    let mut generator = SessionGenerator { rng: rng(7, "session"), keys: 2, slots: 1, clients: BTreeMap::new() };
    let complete = |generator: &mut SessionGenerator, f: &str, kind, value, error| {
        let process = Process::Client(0);
        let f = f.to_owned();
        generator.complete(&Event { index: 0, time: 0, process, kind, f, value, error, found: None, node: None });
    };
    complete(&mut generator, OPEN, EventType::Ok, json!(5), None);
    let increment = loop {
        match generator.next(0, 0) {
            Next::Invoke(invocation) if invocation.f == INCREMENT => break invocation,
            _ => {}
        }
    };
    assert_eq!(increment.value[1], json!([5, 1]));
    let expired = Some("SESSIONEXPIRED session 5".to_owned());
    complete(&mut generator, INCREMENT, EventType::Info, increment.value, expired);
    assert_eq!(generator.next(0, 1), Next::Invoke(Invocation::new(OPEN, Value::Null)));
}
