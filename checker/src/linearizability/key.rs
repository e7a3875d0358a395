//! Judges the operations on each object separately.

use super::{
    checkable::Checkable,
    decision::{Decision, Wanted, decide},
    explanation::Conflict,
    history::History,
    minimal::Core,
};
use crate::history::{ONLY_KEY, Operation};
use crate::{Budget, Verdict, Violation, keyed::key_of};
use rustc_hash::FxHashMap;
use serde_json::Value;
use std::borrow::Cow;

/// The result for one key. `steps` is the number of search steps.
#[derive(Clone, Debug, PartialEq)]
pub enum KeyVerdict {
    Linearizable {
        steps: u64,
    },
    Violated {
        violation: Box<Violation>,
        steps: u64,
    },
    /// The budget was exhausted, or the result could not be confirmed.
    Unknown {
        /// The reason why the checker could not decide, and a remedy.
        reason: String,
        steps: u64,
    },
    /// Not judged: an operation does not belong to this kind of object, or the initial value is invalid.
    Unfit {
        reason: String,
    },
    /// The verification of the result failed. This is a defect of the checker.
    Contradiction {
        reason: String,
        steps: u64,
    },
}

impl KeyVerdict {
    pub(super) fn steps(&self) -> u64 {
        match self {
            KeyVerdict::Linearizable { steps }
            | KeyVerdict::Violated { steps, .. }
            | KeyVerdict::Unknown { steps, .. }
            | KeyVerdict::Contradiction { steps, .. } => *steps,
            KeyVerdict::Unfit { .. } => 0,
        }
    }

    pub(super) fn add_steps(&mut self, more: u64) {
        match self {
            KeyVerdict::Linearizable { steps }
            | KeyVerdict::Violated { steps, .. }
            | KeyVerdict::Unknown { steps, .. }
            | KeyVerdict::Contradiction { steps, .. } => *steps += more,
            KeyVerdict::Unfit { .. } => {}
        }
    }
}

/// The operations on one object, in order of invocation.
struct Key<'a, O: Checkable> {
    operations: Vec<&'a Operation>,
    /// The converted operations, or the reason why the initial value does not fit the object.
    history: Result<History<O>, String>,
}

impl<'a, O: Checkable> Key<'a, O> {
    fn new(model: Result<O, String>) -> Key<'a, O> {
        Key { operations: Vec::new(), history: model.map(History::new) }
    }

    fn push(&mut self, operation: &'a Operation) {
        if let Ok(history) = &mut self.history {
            history.push(self.operations.len(), operation);
        }
        self.operations.push(operation);
    }

    fn judge(&mut self, budget: Budget) -> KeyVerdict {
        let history = match &mut self.history {
            Ok(history) => history,
            Err(reason) => return KeyVerdict::Unfit { reason: reason.clone() },
        };
        match history.impossible(&self.operations) {
            Ok(None) => {}
            Ok(Some(violation)) => return KeyVerdict::Violated { violation: Box::new(violation), steps: 0 },
            Err(reason) => return KeyVerdict::Unfit { reason },
        }
        let (decision, steps) = decide(&history.model, &history.entries, budget, Wanted::Reason);
        match decision {
            Decision::Linearizable => KeyVerdict::Linearizable { steps },
            Decision::Violated { core, at } => {
                KeyVerdict::Violated { violation: Box::new(explain(history, &self.operations, &core, at)), steps }
            }
            Decision::Undecided { reason } => KeyVerdict::Unknown { reason, steps },
            Decision::Contradiction { reason } => KeyVerdict::Contradiction { reason, steps },
        }
    }
}

/// Describes the violation that `core` shows. `at` is the position of the return at which every order fails.
fn explain<O: Checkable>(history: &mut History<O>, operations: &[&Operation], core: &Core, at: u64) -> Violation {
    let attempts = history.attempts(operations);
    let conflict = Conflict::new(history, operations, (core, at), attempts);
    let accused = conflict.accused();
    let mut violation = conflict.violation(accused, O::accusation(&conflict, accused), O::proof(&conflict, accused));
    if let Some(class) = conflict.stray_class().or_else(|| O::class(&conflict, accused)) {
        class.mark(&mut violation, history.entries[core.members[accused]].call);
    }
    violation
}

/// Judges the operations on one object, which must be in order of invocation.
pub fn judge<O: Checkable>(model: Result<O, String>, operations: &[&Operation], budget: Budget) -> KeyVerdict {
    let mut key = Key::new(model);
    operations.iter().for_each(|operation| key.push(operation));
    key.judge(budget)
}

/// A key with the verdict on it and its operations.
pub type Judged<'a> = (Cow<'a, str>, KeyVerdict, Vec<&'a Operation>);

/// Judges the keys whose number in order of appearance has the remainder `share` when it is divided by `shares`. The
/// operations are all those of the history, in order of invocation.
///
/// # Errors
/// If an operation has no key: a sentence that names it.
pub fn judge_share<'a, O: Checkable>(
    initial: &Value,
    operations: &'a [Operation],
    (share, shares): (usize, usize),
    budget: Budget,
) -> Result<Vec<Judged<'a>>, String> {
    let mut keys: FxHashMap<Cow<'_, str>, Option<Key<'_, O>>> = FxHashMap::default();
    for operation in operations {
        let number = keys.len();
        let is_ours = || (number % shares == share).then(|| Key::new(O::new(initial)));
        if let Some(key) = keys.entry(known_key(operation, O::HAS_KEYS)?).or_insert_with(is_ours) {
            key.push(operation);
        }
    }
    // One hard key must not use up the budget of a hundred easy ones. So each key first gets a small share of the
    // budget. The keys for which that is not enough then divide the rest.
    let budget = Budget { steps: (budget.steps / 4 / keys.len().max(1) as u64).max(1), ..budget };
    let ours = keys.into_iter().filter_map(|(name, key)| Some((name, key?)));
    Ok(ours.map(|(name, mut key)| (name, key.judge(budget), key.operations)).collect())
}

/// Returns only the verdict on the operations on one object, which must be in order of invocation.
pub fn verdict<O: Checkable>(initial: &Value, operations: &[&Operation], budget: Budget) -> Result<Verdict, String> {
    let mut history = History::new(O::new(initial)?);
    (0..).zip(operations).for_each(|(position, operation)| history.push(position, operation));
    if history.impossible(operations)?.is_some() {
        return Ok(Verdict::Invalid);
    }
    match decide(&history.model, &history.entries, budget, Wanted::Verdict).0 {
        Decision::Linearizable => Ok(Verdict::Valid),
        Decision::Violated { .. } => Ok(Verdict::Invalid),
        Decision::Undecided { .. } => Ok(Verdict::Unknown),
        Decision::Contradiction { reason } => Err(reason),
    }
}

/// Returns the key of an operation as text, or the name of the only object if there are no keys.
///
/// # Errors
/// If the operation has no key: a sentence that names it.
pub fn known_key(operation: &Operation, has_keys: bool) -> Result<Cow<'_, str>, String> {
    if has_keys { key_of(operation) } else { Ok(Cow::Borrowed(ONLY_KEY)) }
}
