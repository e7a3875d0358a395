//! Independent implementations of sets, counters, locks, queues, lists, texts and pairs of registers. They simulate
//! clients, and judge small histories by trying every order. They share no code with the checker.

use super::random::{Random, operation};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use whitewater_checker::history::{Operation, Outcome};
use whitewater_checker::objects::ObjectKind;

/// The state of any object: the elements, the sum, the owner, the digits of the text, or the values of `x` and `y`.
type State = Vec<i64>;

fn digits(text: &Value) -> impl Iterator<Item = i64> {
    text.as_str().unwrap_or_default().chars().filter_map(|digit| digit.to_digit(10)).map(i64::from)
}

/// Returns the state of a correct object after the operation, and the answer. Returns `None` if the operation cannot
/// take effect now.
fn effect(kind: ObjectKind, state: &State, operation: &Operation) -> Option<(State, Value)> {
    let argument = &operation.input[1];
    let number = argument.as_i64().unwrap_or(1);
    let mut after = state.clone();
    let answer = match (kind, operation.f.as_str()) {
        (ObjectKind::Set, "add") => {
            after.push(number);
            after.sort_unstable();
            after.dedup();
            Value::Null
        }
        (ObjectKind::Set, "remove") => {
            after.retain(|element| *element != number);
            Value::Null
        }
        (ObjectKind::Set | ObjectKind::AppendList, "read") => json!(state),
        (ObjectKind::Counter, "read") => json!(state.iter().sum::<i64>()),
        (ObjectKind::Counter, "add") => {
            after = vec![state.iter().sum::<i64>() + number];
            Value::Null
        }
        (ObjectKind::Counter, "add-and-get") => {
            after = vec![state.iter().sum::<i64>() + number];
            json!([number, after[0]])
        }
        (ObjectKind::Mutex, "acquire") if state.is_empty() => {
            after = vec![operation.process as i64];
            Value::Null
        }
        (ObjectKind::Mutex, "release") if *state == [operation.process as i64] => {
            after.clear();
            Value::Null
        }
        (ObjectKind::Mutex, _) => return None,
        (ObjectKind::Queue, "enqueue") | (ObjectKind::AppendList, "append") => {
            after.push(number);
            Value::Null
        }
        (ObjectKind::Queue, "dequeue") if state.is_empty() => Value::Null,
        (ObjectKind::Queue, "dequeue") => json!(after.remove(0)),
        (ObjectKind::Kv, "put") => {
            after = digits(argument).collect();
            Value::Null
        }
        (ObjectKind::Kv, "append") => {
            after.extend(digits(argument));
            Value::Null
        }
        (ObjectKind::Kv, "get") => json!(state.iter().map(i64::to_string).collect::<String>()),
        (ObjectKind::MultiRegister, "txn") => {
            after.resize(2, 0);
            let mut accesses = argument.as_array().cloned().expect("reads and writes");
            for access in &mut accesses {
                let register = usize::from(access[1] == "y");
                match access[2].as_i64() {
                    Some(new) if access[0] == "write" => after[register] = new,
                    _ => access[2] = json!(after[register]),
                }
            }
            json!(accesses)
        }
        (_, f) => panic!("{f}"),
    };
    Some((after, answer))
}

/// Returns whether a valid order exists, by trying every order with every subset of the operations of unknown outcome.
pub fn orderable(kind: ObjectKind, operations: &[Operation]) -> bool {
    orderable_but_for(kind, operations, |_| false)
}

/// Returns whether a valid order exists if some operations are excused. An excused operation took effect as it reports,
/// between call and return, or not at all.
pub fn orderable_but_for(kind: ObjectKind, operations: &[Operation], excused: impl Fn(&Operation) -> bool) -> bool {
    let facts: Vec<&Operation> = operations.iter().filter(|o| o.outcome != Outcome::Fail).collect();
    let ended = |i: usize| facts[i].outcome == Outcome::Ok;
    let certain = |i: usize| ended(i) && !excused(facts[i]);
    let before = |i: usize, j: usize| ended(i) && facts[i].ret.is_some_and(|ret| ret < facts[j].call);
    let mut seen = BTreeSet::new();
    let mut todo = vec![(0u32, State::new())];
    while let Some((placed, state)) = todo.pop() {
        if !seen.insert((placed, state.clone())) {
            continue;
        }
        let (there, missing): (Vec<usize>, Vec<usize>) = (0..facts.len()).partition(|i| placed >> i & 1 == 1);
        if !missing.iter().any(|&i| certain(i)) {
            return true;
        }
        for &i in &missing {
            let overdue = missing.iter().any(|&j| certain(j) && before(j, i));
            if overdue || there.iter().any(|&j| before(i, j)) {
                continue;
            }
            let Some((after, answer)) = effect(kind, &state, facts[i]) else { continue };
            let only_acknowledged = ["add", "remove", "append", "enqueue", "acquire", "release", "put"];
            let asks = !only_acknowledged.contains(&facts[i].f.as_str());
            if !ended(i) || !asks || answer == in_order(kind, &facts[i].output[1]) {
                todo.push((placed | 1 << i, after));
            }
        }
    }
    false
}

/// Returns an answer in the form that [`effect`] uses: the elements of a set are sorted, and a missing text is the
/// empty one.
fn in_order(kind: ObjectKind, answer: &Value) -> Value {
    let mut answer = answer.clone();
    match (kind, &mut answer) {
        (ObjectKind::Set, Value::Array(elements)) => elements.sort_by_key(Value::as_i64),
        (ObjectKind::Kv, Value::Null) => answer = json!(""),
        _ => {}
    }
    answer
}

/// Simulated clients of one object.
pub struct Simulation {
    kind: ObjectKind,
    /// Whether each element is used only once.
    unique: bool,
    /// The number that is added to a counter, or `None` for a random number each time.
    delta: Option<i64>,
    fresh: i64,
    /// The percentage of operations on a set that remove an element.
    removes: u64,
    clients: u64,
    /// The percentage of operations whose outcome stays unknown. `fails` is the percentage of those that fail.
    unknown: u64,
    fails: u64,
}

impl Simulation {
    /// Returns a random history, and whether it is certainly correct.
    pub fn history(random: &mut Random, kind: ObjectKind, operations_max: u64) -> (Vec<Operation>, bool) {
        let mut simulation = Simulation {
            kind,
            unique: random.chance(85),
            delta: random.chance(80).then(|| [1, 1, 2, -3][random.below(4) as usize]),
            fresh: 0,
            removes: if random.chance(20) { 15 } else { 0 },
            clients: 2 + random.below(3),
            unknown: random.below(4) * 8,
            fails: random.below(2) * 8,
        };
        let count = 2 + random.below(operations_max - 1) as usize;
        let mut operations = simulation.play(random, count);
        let is_corrupt = random.chance(60);
        if is_corrupt {
            corrupt(random, &mut operations);
        }
        (operations, !is_corrupt)
    }

    /// Returns a correct history of `count` operations by `clients` clients. `unknown` is the percentage of operations
    /// whose outcome stays unknown.
    pub fn correct(random: &mut Random, kind: ObjectKind, count: usize, clients: u64, unknown: u64) -> Vec<Operation> {
        let mut simulation =
            Simulation { kind, unique: true, delta: Some(1), fresh: 0, removes: 0, clients, unknown, fails: 0 };
        simulation.play(random, count)
    }

    fn choose(&mut self, random: &mut Random, holds: bool) -> (&'static str, Value) {
        let mut element = |random: &mut Random| {
            self.fresh += 1;
            json!(if self.unique { self.fresh } else { random.below(3) as i64 + 1 })
        };
        let delta = |random: &mut Random| json!(self.delta.unwrap_or_else(|| random.below(5) as i64 - 1));
        match self.kind {
            ObjectKind::Set if random.chance(self.removes) => ("remove", json!(random.below(4) + 1)),
            ObjectKind::Set if random.chance(50) => ("add", element(random)),
            ObjectKind::AppendList if random.chance(50) => ("append", element(random)),
            ObjectKind::Set | ObjectKind::AppendList => ("read", Value::Null),
            ObjectKind::Counter => match random.below(10) {
                0..4 => ("read", Value::Null),
                4..5 => ("add-and-get", delta(random)),
                _ => ("add", delta(random)),
            },
            ObjectKind::Mutex if holds != random.chance(4) => ("release", Value::Null),
            ObjectKind::Mutex => ("acquire", Value::Null),
            ObjectKind::Queue if random.chance(50) => ("enqueue", element(random)),
            ObjectKind::Kv if random.chance(40) => ("append", json!(element(random).to_string())),
            ObjectKind::Kv if random.chance(25) => ("put", json!(element(random).to_string())),
            ObjectKind::Kv => ("get", Value::Null),
            ObjectKind::MultiRegister => {
                let count = 1 + random.below(3);
                let access = |_| {
                    let register = if random.chance(50) { "x" } else { "y" };
                    let value = random.chance(45).then(|| element(random));
                    json!([if value.is_some() { "write" } else { "read" }, register, value])
                };
                ("txn", (0..count).map(access).collect())
            }
            _ => ("dequeue", Value::Null),
        }
    }

    fn play(&mut self, random: &mut Random, count: usize) -> Vec<Operation> {
        let Simulation { clients, unknown, fails, .. } = *self;
        let (mut operations, mut clock, mut state) = (Vec::<Operation>::new(), 0, State::new());
        // For each client: the open operation and, once it has taken effect or failed, its answer (`None` if it
        // failed).
        let mut open: Vec<Option<(usize, Option<Option<Value>>)>> = vec![None; clients as usize];
        let mut names: Vec<u64> = (0..clients).collect();
        let mut adrift: Vec<usize> = Vec::new();
        while operations.len() < count || open.iter().any(Option::is_some) {
            if !adrift.is_empty() && random.chance(25) {
                let at = adrift.swap_remove(random.below(adrift.len() as u64) as usize);
                if let Some((after, _)) = effect(self.kind, &state, &operations[at]) {
                    state = after;
                }
            }
            let slot = random.below(clients) as usize;
            match open[slot].clone() {
                None if operations.len() < count => {
                    let holds = state == [names[slot] as i64];
                    let (f, argument) = self.choose(random, holds);
                    open[slot] = Some((operations.len(), None));
                    operations.push(operation(names[slot], f, argument, clock));
                    clock += 1;
                }
                None => {}
                Some((at, None)) if random.chance(unknown) => {
                    adrift.push(at);
                    names[slot] += clients;
                    open[slot] = None;
                }
                Some((at, None)) => {
                    let effect = effect(self.kind, &state, &operations[at]).filter(|_| !random.chance(fails));
                    let answer = effect.map(|(after, answer)| {
                        state = after;
                        answer
                    });
                    open[slot] = Some((at, Some(answer)));
                }
                Some((at, Some(answer))) => {
                    let it = &mut operations[at];
                    (it.ret, it.end_time) = (Some(clock), Some(clock * 1_000_000));
                    it.outcome = if answer.is_some() { Outcome::Ok } else { Outcome::Fail };
                    it.output = json!(["k", answer.unwrap_or_default()]).into();
                    clock += 1;
                    open[slot] = None;
                }
            }
        }
        operations
    }
}

/// Changes the result of one random completed operation.
pub fn corrupt(random: &mut Random, operations: &mut [Operation]) {
    let ended: Vec<usize> = (0..operations.len()).filter(|&i| operations[i].outcome != Outcome::Info).collect();
    if ended.is_empty() {
        return;
    }
    let at = ended[random.below(ended.len() as u64) as usize];
    let like = |o: &&Operation| {
        o.outcome == Outcome::Ok && o.f == operations[at].f && !["add-and-get", "txn"].contains(&o.f.as_str())
    };
    let answers: Vec<_> = operations.iter().filter(like).map(|o| o.output.clone()).collect();
    let operation = &mut operations[at];
    let other = match (&operation.output[1], operation.f.as_str()) {
        (Value::Array(accesses), "txn") => {
            let mut accesses = accesses.clone();
            let reads = accesses.iter_mut().filter(|access| access[0] == "read");
            reads.for_each(|read| read[2] = json!(random.below(4)));
            json!(accesses)
        }
        (Value::Array(seen), "read") => {
            let mut seen = seen.clone();
            match random.below(3) {
                0 if !seen.is_empty() => drop(seen.remove(random.below(seen.len() as u64) as usize)),
                1 if seen.len() > 1 => seen.swap(0, 1),
                _ => seen.push(json!(random.below(6) + 1)),
            }
            json!(seen)
        }
        (Value::String(seen), _) => match random.below(3) {
            0 => json!(seen.get(1..).unwrap_or("1")),
            1 => json!(seen.chars().rev().collect::<String>()),
            _ => json!(format!("{seen}{}", random.below(4) + 1)),
        },
        (Value::Number(seen), _) => json!(seen.as_i64().unwrap_or(0) + random.below(5) as i64 - 2),
        (_, "dequeue") => json!(random.below(4) + 1),
        (Value::Array(sum), _) => json!([sum[0], sum[1].as_i64().unwrap_or(0) + 1]),
        (Value::Null, "read" | "add-and-get" | "txn") => return,
        // An operation without an answer changes from success to failure, or from failure to success.
        _ => {
            operation.outcome = if operation.outcome == Outcome::Ok { Outcome::Fail } else { Outcome::Ok };
            return;
        }
    };
    // The answer of another operation of this kind is more plausible than a random one.
    let borrowed = answers.get(random.below(2 * answers.len() as u64 + 1) as usize);
    operation.output = borrowed.cloned().unwrap_or_else(|| json!(["k", other]).into());
}
