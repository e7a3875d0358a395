use super::*;
use crate::testing::{seeds, test};
use std::collections::BTreeMap;
use whitewater_model::{
    checker::{Budget, CheckResult, Record, Verdict},
    history::{Process, pair},
    outcome::{CallError, Completion},
};

/// A bug of the simulated system, which shows at one operation in a hundred.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    None,
    /// Only the first half of a transfer is executed.
    Halves,
    /// A read returns an old balance of one account.
    Tears,
    /// A transfer is acknowledged, but not executed.
    Loses,
    /// A transfer is executed twice.
    Doubles,
    /// A read returns old balances of all accounts.
    Stale,
    /// All accounts return to an earlier state.
    Restores,
    /// A transfer is executed, but the client receives an error that says it was not.
    Denies,
}

type Accounts = BTreeMap<&'static str, i64>;

/// A system in memory that executes the operations of the workload.
struct Node {
    mistake: Mistake,
    steps: u32,
    now: Accounts,
    past: Accounts,
}

impl Node {
    /// Executes an operation and returns the value of its completion.
    fn execute(&mut self, operation: &Invocation) -> Result<Value, CallError> {
        self.steps += 1;
        if self.steps.is_multiple_of(100) {
            self.past = self.now.clone();
        }
        let mistake = if self.steps % 100 == 70 { self.mistake } else { Mistake::None };
        if mistake == Mistake::Restores {
            self.now = self.past.clone();
        }
        let value = &operation.value;
        match operation.f.as_str() {
            OPEN => {
                self.now.entry(ACCOUNTS[0]).or_insert(TOTAL);
            }
            TRANSFER => {
                self.transfer(mistake, value);
                if mistake == Mistake::Denies {
                    return Err(CallError::ConnectTimeout);
                }
            }
            _ => {
                let balance = |(number, account): (usize, &&'static str)| {
                    let is_past = mistake == Mistake::Stale || (mistake == Mistake::Tears && number == 3);
                    let balance = if is_past { &self.past } else { &self.now }.get(account);
                    ((*account).to_owned(), json!(balance.copied().unwrap_or_default()))
                };
                return Ok(Value::Object(ACCOUNTS.iter().enumerate().map(balance).collect()));
            }
        }
        Ok(value.clone())
    }

    fn transfer(&mut self, mistake: Mistake, value: &Value) {
        let amount = value["amount"].as_i64().expect("an amount");
        for (end, amount) in [("from", -amount), ("to", amount)] {
            let times = match mistake {
                Mistake::Loses => 0,
                Mistake::Doubles => 2,
                Mistake::Halves if end == "to" => 0,
                _ => 1,
            };
            let account = ACCOUNTS.into_iter().find(|account| value[end] == *account).expect("an account");
            *self.now.entry(account).or_default() += times * amount;
        }
    }
}

/// Returns the history of 5,000 operations of six clients, followed by the final reads. One operation in a hundred gets
/// no reply.
fn run(mistake: Mistake, seed: u64) -> Vec<Event> {
    let mut generator = Transfers::new(&test(seed));
    let mut node = Node { mistake, steps: 0, now: Accounts::new(), past: Accounts::new() };
    let (mut events, mut rng) = (Vec::<Event>::new(), rng(seed, "node"));
    let mut processes: Vec<u64> = (0..6).collect();
    let mut execute = |generator: &mut Transfers, process: u64, invocation: Invocation, fate: f64| {
        let result = (fate > 0.005).then(|| node.execute(&invocation));
        let completion = match result {
            Some(Ok(value)) if fate > 0.01 => Completion::ok(value),
            Some(Err(error)) if fate > 0.01 => Completion::error(invocation.value.clone(), &error),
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

fn check(events: Vec<Event>) -> CheckResult {
    let record = Record { operations: pair(events).expect("a history"), ..Record::default() };
    Bank.checkers()[0].check(&record, Budget::default())
}

#[test]
fn a_bank_that_moves_money_as_a_whole_is_right_and_others_are_not() {
    for seed in seeds(3) {
        let result = check(run(Mistake::None, seed));
        assert_eq!(result.verdict, Verdict::Valid, "{}", result.summary);
        assert!(result.counts["reads"] > 1_500 && result.counts["transfers"] > 1_500, "{:?}", result.counts);
        for (mistake, property) in [
            (Mistake::Halves, "Total"),
            (Mistake::Tears, "Total"),
            (Mistake::Loses, "Balance in Bounds"),
            (Mistake::Doubles, "Balance in Bounds"),
            (Mistake::Stale, "Balance in Bounds"),
            (Mistake::Restores, "Balance in Bounds"),
            (Mistake::Denies, "Balance in Bounds"),
        ] {
            let result = check(run(mistake, seed));
            assert_eq!(result.verdict, Verdict::Invalid, "{mistake:?}: {}", result.summary);
            let mut properties = result.violations.iter().map(|violation| violation.property.as_str());
            assert!(properties.any(|found| found == property), "{mistake:?}: {}", result.summary);
        }
    }
}

#[test]
fn nobody_spends_what_may_not_be_there() {
    for seed in 5..8 {
        let events = run(Mistake::None, seed);
        let balances = events.iter().filter_map(|event| event.value.as_object()).flatten();
        let least = balances.filter_map(|(_, balance)| balance.as_i64()).min().expect("balances");
        assert!(least >= 0, "{least}");
        let moved = events.iter().rev().take(1_000).filter(|event| event.f == TRANSFER).count();
        assert!(moved > 200, "money moves to the end");
    }
}

#[test]
fn an_unanswered_opening_is_tried_again() {
    let mut generator = Transfers::new(&test(1));
    let Next::Invoke(opening) = generator.next(0, 0) else { panic!("something to do") };
    assert_eq!(opening, Invocation::new(OPEN, json!({"a0": 1_000_000})));
    assert_eq!(generator.next(0, 1), Next::Invoke(opening));
}
