//! Shared helpers for the tests of workloads: a plan, a system in memory that is correct or has a bug, and runs against
//! it.

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_engine::{client::DataType, workload::Workload};
use whitewater_model::{
    checker::{Budget, CheckResult, Record, Verdict},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Process, pair},
    outcome::{CallError, Completion},
    seed::rng,
    test::{RunSpec, Test},
};

/// Returns a plan with this seed.
pub(crate) fn test(seed: u64) -> RunSpec {
    RunSpec::new(Test { concurrency: 10, rate: None, seed, ..Test::example() })
}

/// A bug of the simulated system, which shows at every twentieth operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    None,
    /// A read returns an old state.
    Stale,
    /// A change is acknowledged, but not executed.
    Loses,
    /// A change is executed twice.
    Doubles,
    /// All data returns to an earlier state.
    Restores,
    /// A change is executed, but the client receives an error that says it was not.
    Denies,
    /// The reads and the writes of a transaction do not take effect at the same time.
    Splits,
}

/// The value of each key, always as a list. A counter or a register has one element.
type Data = BTreeMap<String, Vec<Value>>;

/// A system in memory that executes the operations of the workloads.
struct System {
    kind: DataType,
    mistake: Mistake,
    operations: u64,
    now: Data,
    past: Data,
}

impl System {
    /// Executes an operation and returns the value of its completion.
    fn execute(&mut self, operation: &Invocation) -> Result<Value, CallError> {
        self.operations += 1;
        if self.operations.is_multiple_of(100) {
            self.past = self.now.clone();
        }
        let (kind, is_read) = (self.kind, is_read(operation));
        match self.mistake {
            _ if !(self.operations % 100).is_multiple_of(20) => {}
            Mistake::Stale if is_read => return Ok(apply(&mut self.past, kind, operation)),
            Mistake::Loses if !is_read => return Ok(apply(&mut self.now.clone(), kind, operation)),
            Mistake::Doubles if !is_read => drop(apply(&mut self.now, kind, operation)),
            Mistake::Restores => self.now = self.past.clone(),
            Mistake::Denies if !is_read => {
                apply(&mut self.now, kind, operation);
                return Err(CallError::ConnectTimeout);
            }
            // The reads return an old state, and the writes change the current one.
            Mistake::Splits if let [_, _, ..] = steps(operation) => {
                let step =
                    |step: &Value| apply_step(if step[0] == "r" { &mut self.past } else { &mut self.now }, kind, step);
                return Ok(steps(operation).iter().map(step).collect());
            }
            _ => {}
        }
        Ok(apply(&mut self.now, kind, operation))
    }
}

/// Returns the steps of a transaction; an empty slice for other operations.
fn steps(operation: &Invocation) -> &[Value] {
    operation.value.as_array().filter(|_| operation.f == "txn").map_or(&[], Vec::as_slice)
}

/// Returns whether an operation changes nothing.
fn is_read(operation: &Invocation) -> bool {
    operation.f == "read" || (operation.f == "txn" && steps(operation).iter().all(|step| step[0] == "r"))
}

fn apply(data: &mut Data, kind: DataType, operation: &Invocation) -> Value {
    let value = &operation.value;
    match operation.f.as_str() {
        "txn" => steps(operation).iter().map(|step| apply_step(data, kind, step)).collect(),
        "generate" => apply_one(data, kind, "generate", "", value),
        f => json!([value[0], apply_one(data, kind, f, value[0].as_str().expect("a key"), &value[1])]),
    }
}

fn apply_step(data: &mut Data, kind: DataType, step: &Value) -> Value {
    if let Some(keys) = step[1]["keys"].as_array() {
        let rows = keys.iter().filter_map(|key| Some((key.as_str()?, data.get(key.as_str()?)?.clone())));
        let rows: Value = rows.filter(|(_, list)| Some(list.len() as u64) >= step[1]["length"].as_u64()).collect();
        return json!([step[0], step[1], rows]);
    }
    let [f, key] = [&step[0], &step[1]].map(|word| word.as_str().expect("text"));
    json!([f, key, apply_one(data, kind, f, key, &step[2])])
}

/// Executes a function on one key and returns its result.
fn apply_one(data: &mut Data, kind: DataType, f: &str, key: &str, argument: &Value) -> Value {
    let values = data.entry(key.to_owned()).or_default();
    match (kind, f) {
        (DataType::Set, "read") | (DataType::ListAppend, "r") => json!(values),
        (DataType::Set, "add") | (DataType::ListAppend, "append") | (DataType::Queue, "enqueue") => {
            values.push(argument.clone());
            argument.clone()
        }
        (DataType::ListAppend, "exists") => json!(!values.is_empty()),
        (DataType::ListAppend, "delete") => json!(!std::mem::take(values).is_empty()),
        (DataType::Queue, "dequeue") if values.is_empty() => Value::Null,
        (DataType::Queue, "dequeue") => values.remove(0),
        (DataType::Counter, "read") => values.first().cloned().unwrap_or(json!(0)),
        (DataType::Counter, "add-and-get") | (DataType::UniqueIds, "generate") => {
            let sum = values.pop().and_then(|sum| sum.as_u64()).unwrap_or(0) + 1;
            values.push(json!(sum));
            if f == "generate" { json!(sum) } else { json!([argument, sum]) }
        }
        (DataType::RwRegister, "r") => values.first().cloned().unwrap_or_default(),
        (DataType::RwRegister, "w") => {
            *values = vec![argument.clone()];
            argument.clone()
        }
        _ => panic!("not an operation that this system knows: {f} on {kind:?}"),
    }
}

/// The progress of the current operation of a process.
enum Stage {
    Called(Invocation),
    Executed(Invocation, Result<Value, CallError>),
}

struct Run {
    generator: Box<dyn Generator>,
    system: System,
    rng: Xoshiro256PlusPlus,
    events: Vec<Event>,
    /// The probability that a request is lost, and the probability that a reply is lost.
    losses: f64,
}

impl Run {
    fn push(&mut self, process: u64, kind: EventType, f: &str, completion: Completion) -> Event {
        let Completion { value, error, found, .. } = completion;
        let index = self.events.len() as u64;
        let (process, f) = (Process::Client(process), f.to_owned());
        let event = Event { index, time: index * 1_000_000, process, kind, f, value, error, found, node: None };
        self.events.push(event.clone());
        event
    }

    fn call(&mut self, process: u64, invocation: Invocation) -> Stage {
        let value = Completion::ok(invocation.value.clone());
        self.push(process, EventType::Invoke, &invocation.f, value);
        Stage::Called(invocation)
    }

    /// Executes the next step of a process. Returns the operation, unless it has completed, and whether its outcome is
    /// unknown.
    fn step(&mut self, process: u64, stage: Option<Stage>) -> (Option<Stage>, bool) {
        match stage {
            None => {
                let now = self.events.len() as u64 * 1_000_000;
                let Next::Invoke(invocation) = self.generator.next(now, process) else { panic!("always something") };
                (Some(self.call(process, invocation)), false)
            }
            // The request is lost, so the operation is not executed. If only the reply is lost, it has been executed.
            Some(Stage::Called(invocation)) if self.rng.random_bool(self.losses) => {
                self.finish(process, invocation, Err(CallError::Timeout))
            }
            Some(Stage::Called(invocation)) => {
                let result = self.system.execute(&invocation);
                (Some(Stage::Executed(invocation, result)), false)
            }
            Some(Stage::Executed(invocation, result)) => {
                let result = if self.rng.random_bool(self.losses) { Err(CallError::Timeout) } else { result };
                self.finish(process, invocation, result)
            }
        }
    }

    fn finish(
        &mut self,
        process: u64,
        invocation: Invocation,
        result: Result<Value, CallError>,
    ) -> (Option<Stage>, bool) {
        let completion = match result {
            Ok(value) => Completion::ok(value),
            Err(error) => Completion::error(invocation.value.clone(), &error),
        };
        let kind = completion.event_type();
        let event = self.push(process, kind, &invocation.f, completion);
        self.generator.complete(&event);
        (None, kind == EventType::Info)
    }
}

/// The process that executes all final operations.
const FINAL_PROCESS: u64 = 1_000_000;

/// Returns the history of 9,000 steps, three for each operation, by five clients at a time, followed by the final
/// operations.
pub(crate) fn run(workload: &dyn Workload, mistake: Mistake, seed: u64) -> Vec<Event> {
    let system = System { kind: workload.kind().data(), mistake, operations: 0, now: Data::new(), past: Data::new() };
    let generator = workload.generator(&test(seed));
    let mut run = Run { generator, system, rng: rng(seed, "run"), events: Vec::new(), losses: 0.01 };
    let mut clients: Vec<(u64, Option<Stage>)> = (0..5).map(|process| (process, None)).collect();
    for _ in 0..9_000 {
        let at = run.rng.random_range(0..clients.len());
        let (process, stage) = &mut clients[at];
        let is_lost;
        (*stage, is_lost) = run.step(*process, stage.take());
        if is_lost {
            *process += 5;
        }
    }
    // The network is healed before the final operations.
    run.losses = 0.0;
    for invocation in run.generator.final_operations(run.events.len() as u64 * 1_000_000) {
        let mut stage = Some(run.call(FINAL_PROCESS, invocation));
        while stage.is_some() {
            (stage, _) = run.step(FINAL_PROCESS, stage);
        }
    }
    run.events
}

/// Runs the checkers of a workload and returns the result with the worst verdict. If several are equally bad, the first
/// one is returned.
pub(crate) fn check(workload: &dyn Workload, events: Vec<Event>) -> CheckResult {
    let record = Record { operations: pair(events).expect("a history"), ..Record::default() };
    let checkers = workload.checkers();
    let results = checkers.iter().rev().map(|checker| checker.check(&record, Budget::default()));
    results.max_by_key(|result| result.verdict).expect("a judge")
}

/// Returns so many seeds if all cases are asked for, and otherwise one.
pub(crate) fn seeds(all: u64) -> std::ops::Range<u64> {
    if std::env::var_os("WHITEWATER_ALL_CASES").is_some() { 0..all } else { 0..1 }
}

/// Asserts that the checkers accept a correct system and detect each of these mistakes.
pub(crate) fn accepts_correct_and_rejects(workload: &dyn Workload, mistakes: &[Mistake]) {
    for seed in seeds(5) {
        let result = check(workload, run(workload, Mistake::None, seed));
        assert_eq!(result.verdict, Verdict::Valid, "{}", result.summary);
        for &mistake in mistakes {
            let result = check(workload, run(workload, mistake, seed));
            assert_eq!(result.verdict, Verdict::Invalid, "{mistake:?}: {}", result.summary);
            assert!(!result.violations.is_empty());
        }
    }
}

mod tests {
    use super::*;

    #[test]
    fn a_transaction_happens_at_one_time_unless_it_is_split() {
        let both = Invocation::new("txn", json!([["append", "k", 1], ["r", "k", null]]));
        let result = |mistake| {
            let (now, past) = (Data::new(), Data::new());
            let mut system = System { kind: DataType::ListAppend, mistake, operations: 19, now, past };
            system.execute(&both).expect("a result")
        };
        assert_eq!(result(Mistake::None), json!([["append", "k", 1], ["r", "k", [1]]]));
        assert_eq!(result(Mistake::Splits), json!([["append", "k", 1], ["r", "k", []]]));
    }
}
