//! Measures how long the linearizability checker takes for a generated history. The operations are already in memory in
//! the checker's own form, so the time to read a file is not included.

use rustc_hash::FxHashMap;
use serde_json::Value;
use std::time::{Duration, Instant};
use whitewater_model::{
    checker::{
        Budget, Verdict,
        linearizability::{Decision, decide_register},
        objects::{CasRegister, Entry, NEVER, RegisterOp},
    },
    history::EventType,
    parallel,
    synthetic::{Action, Recipe, Step, Synthetic},
};

struct Key {
    number: usize,
    register: CasRegister,
    entries: Vec<Entry<RegisterOp>>,
}

/// The result of a measurement.
#[derive(Clone, Debug)]
pub struct Judged {
    /// The worst verdict of all keys.
    pub verdict: Verdict,
    /// The reason why the first undecided key could not be decided, if there is one.
    pub reason: Option<String>,
    /// The time that the checker took.
    pub taken: Duration,
}

/// A generated history, divided by key.
pub struct GeneratedHistory {
    /// The largest key comes first, so that it is not the last one to be started, with the other threads idle.
    keys: Vec<Key>,
}

impl GeneratedHistory {
    /// Generates the history that a recipe describes.
    pub fn new(recipe: Recipe) -> GeneratedHistory {
        let key = |number| Key { number, register: CasRegister::new(&Value::Null), entries: Vec::new() };
        let mut keys: Vec<Key> = (0..recipe.keys as usize).map(key).collect();
        let mut calls: FxHashMap<u64, u64> = FxHashMap::default();
        for step in Synthetic::new(recipe) {
            if step.kind == EventType::Invoke {
                calls.insert(step.process, step.index);
            } else if let Some(call) = calls.remove(&step.process) {
                let Key { register, entries, .. } = &mut keys[step.key as usize];
                entries.extend(entry(register, &step, call));
            }
        }
        for key in &mut keys {
            key.entries.sort_unstable_by_key(|entry| entry.call);
            key.entries.shrink_to_fit();
        }
        keys.sort_by_key(|key| std::cmp::Reverse(key.entries.len()));
        GeneratedHistory { keys }
    }

    /// Returns the number of operations that the checker has to consider.
    pub fn operations(&self) -> usize {
        self.keys.iter().map(|key| key.entries.len()).sum()
    }

    /// Judges all keys. Every key has an equal share of the budget.
    ///
    /// # Errors
    /// If the checker's results contradict each other. The error describes the contradiction.
    pub fn judge(&self, budget: Budget) -> Result<Judged, String> {
        let share = Budget { steps: (budget.steps / self.keys.len().max(1) as u64).max(1), ..budget };
        let start = Instant::now();
        let decisions = parallel::map(&self.keys, |key| decide_register(&key.register, &key.entries, share));
        let taken = start.elapsed();
        let (mut verdict, mut reason) = (Verdict::Valid, None);
        for (key, decision) in self.keys.iter().zip(decisions) {
            verdict = verdict.max(match decision {
                Decision::Linearizable => Verdict::Valid,
                Decision::Violated { .. } => Verdict::Invalid,
                Decision::Undecided { reason: why } => {
                    reason.get_or_insert_with(|| format!("key `k{}` could not be decided: {why}", key.number));
                    Verdict::Unknown
                }
                Decision::Contradiction { reason } => return Err(reason),
            });
        }
        Ok(Judged { verdict, reason, taken })
    }
}

/// Converts the completion of an operation into an entry for the checker. Returns `None` if the checker does not need
/// it.
fn entry(register: &mut CasRegister, step: &Step, call: u64) -> Option<Entry<RegisterOp>> {
    let mut value = |number: u64| register.intern(&if number == 0 { Value::Null } else { Value::from(number) });
    let required = step.kind != EventType::Info;
    let op = match step.action {
        Action::Read(_) if !required => return None,
        Action::Read(seen) => RegisterOp::Read(value(seen)),
        Action::Write(new) => RegisterOp::Write(value(new)),
        Action::Cas { old, new, .. } if step.kind == EventType::Info && old == new => return None,
        Action::Cas { old, new, found } => {
            let (old, new) = (value(old), value(new));
            match (step.kind, found) {
                (EventType::Fail, Some(found)) => RegisterOp::Met { old, new, found: value(found) },
                (EventType::Fail, None) => return None,
                _ => RegisterOp::Cas { old, new },
            }
        }
    };
    Some(Entry { op, call, ret: if required { step.index } else { NEVER }, required })
}
