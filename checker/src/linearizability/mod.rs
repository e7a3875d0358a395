//! Linearizability (Herlihy and Wing 1990): there is an order of all operations in which each takes effect between its
//! invocation and its completion, and in which every answer is the one that a single object would have given.
//!
//! The property is local: a history is linearizable exactly if its part on each key is (their Theorem 1). So every key
//! is judged separately, and several are judged in parallel. The modules, in reading order:
//! - `key` converts the operations on each key (`history`) and judges them; `combine` makes one result of all verdicts.
//! - `decision` decides whether an order exists. A monitor (`monitors`) decides most histories without a search; the
//!   others are left to `search`, which `relevant` and `prospect` spare useless choices. Every result is verified
//!   (`certificate`).
//! - `minimal` reduces a violation to the few operations that show it, and `explanation` describes them.
//! - `checkable` lists which monitor and which explanations belong to each kind of object.
//! - `specification` does all this for a model that the caller defines.

mod certificate;
mod checkable;
mod combine;
mod decision;
pub(crate) mod explanation;
mod history;
pub(crate) mod key;
pub(crate) mod minimal;
pub(crate) mod monitors;
mod problem;
mod prospect;
mod relevant;
mod search;
mod specification;

#[doc(hidden)]
pub use crate::deprecated::linearizability::*;
pub use certificate::{Proof, certify, prove};
pub use checkable::Checkable;
pub use combine::combine;
pub use decision::{Decision, Wanted, decide, decide_register};
pub use key::KeyVerdict;
pub use minimal::Core;
pub use monitors::Answer;
pub use relevant::relevant;
pub use search::{Found, search};
pub use specification::{Call, Specification, check};

use crate::{
    Budget, CheckResult, Checker, OnPrefix, Record, Verdict,
    objects::{AppendList, CasRegister, Counter, MultiRegister, Mutex, Object, ObjectKind, Queue, Set, Text},
};
use crate::{history::Operation, parallel};
use key::{judge, judge_share, known_key, verdict};
use rustc_hash::FxHashMap;
use serde_json::Value;
use std::borrow::Cow;

/// The maximum number of threads that go through all operations. More threads would only wait for the memory.
const PASSES_MAX: usize = 8;

/// Calls a generic function with the model of this kind as its type parameter.
macro_rules! of_kind {
    ($kind:expr, $function:ident $arguments:tt) => {
        match $kind {
            ObjectKind::CasRegister => $function::<CasRegister> $arguments,
            ObjectKind::Set => $function::<Set> $arguments,
            ObjectKind::Counter => $function::<Counter> $arguments,
            ObjectKind::Mutex => $function::<Mutex> $arguments,
            ObjectKind::Queue => $function::<Queue> $arguments,
            ObjectKind::AppendList => $function::<AppendList> $arguments,
            ObjectKind::Kv => $function::<Text> $arguments,
            ObjectKind::MultiRegister => $function::<MultiRegister> $arguments,
        }
    };
}

/// The checker for objects of one kind, by default registers with read, write and compare-and-set.
#[derive(Clone, Debug, Default)]
pub struct Linearizability {
    /// The initial value of every key. `Null` means no value, or an empty object.
    pub initial: Value,
    pub kind: ObjectKind,
}

impl Checker for Linearizability {
    fn name(&self) -> &'static str {
        "linearizability"
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        match self.check_keys(&record.operations, budget) {
            Ok(verdicts) => combine(verdicts, record.operations.len())
                .not_judged_unless(record.shows_data(), "no operation told anything of what is stored"),
            Err(reason) => CheckResult::unfit(reason),
        }
    }
}

impl Linearizability {
    /// Judges the operations on one key, which must be in order of invocation.
    pub fn check_key<'a>(&self, operations: impl IntoIterator<Item = &'a Operation>, budget: Budget) -> KeyVerdict {
        let operations: Vec<&Operation> = operations.into_iter().collect();
        of_kind!(self.kind, judge(Object::new(&self.initial), &operations, budget))
    }

    /// Judges all operations, which must be in order of invocation, and returns the verdict on each key.
    ///
    /// # Errors
    /// If an operation has no key: a sentence that names it.
    fn check_keys(&self, operations: &[Operation], budget: Budget) -> Result<Vec<(String, KeyVerdict)>, String> {
        let initial = &self.initial;
        // Each thread goes through all operations once, and selects those of its share of the keys. In a long history,
        // the operations of one key are far apart in memory, so that a separate pass for each key would take longer
        // than judging it.
        let shares: Vec<usize> = (0..parallel::threads().min(PASSES_MAX)).collect();
        let judge_share =
            |share: &usize| of_kind!(self.kind, judge_share(initial, operations, (*share, shares.len()), budget));
        let judged = parallel::map(&shares, judge_share).into_iter().collect::<Result<Vec<Vec<_>>, String>>()?;
        let mut judged: Vec<_> = judged.into_iter().flatten().collect();
        crate::sort::by_key(&mut judged, |(name, ..)| name.clone());
        let is_open = |verdict: &KeyVerdict| matches!(verdict, KeyVerdict::Unknown { steps, .. } if *steps > 0);
        let mut left = budget.steps - budget.steps / 4;
        let mut hard = judged.iter().filter(|(_, verdict, _)| is_open(verdict)).count() as u64;
        for (_, verdict, operations) in judged.iter_mut().filter(|(_, verdict, _)| is_open(verdict)) {
            let spent = verdict.steps();
            *verdict =
                of_kind!(self.kind, judge(Object::new(initial), operations, Budget { steps: left / hard, ..budget }));
            left = left.saturating_sub(verdict.steps());
            hard -= 1;
            verdict.add_steps(spent);
        }
        Ok(judged.into_iter().map(|(name, verdict, _)| (name.into_owned(), verdict)).collect())
    }

    /// Returns only the verdict. It is verified like any other, but takes less time, because violations are not
    /// explained.
    ///
    /// # Errors
    /// If an operation does not belong to this kind of object, or the checker contradicts itself: a sentence that says
    /// so.
    pub fn verdict(&self, operations: &[Operation], budget: Budget) -> Result<Verdict, String> {
        let mut keys: FxHashMap<Cow<'_, str>, Vec<&Operation>> = FxHashMap::default();
        for operation in operations {
            keys.entry(known_key(operation, self.kind.has_keys())?).or_default().push(operation);
        }
        // They are sorted, so that the same history always leads to the same error.
        let mut keys: Vec<Vec<&Operation>> = keys.into_values().collect();
        crate::sort::by_number(&mut keys, |operations| operations[0].call);
        let share = Budget { steps: budget.steps / keys.len().max(1) as u64, ..budget };
        let judge = |operations: &Vec<&Operation>| of_kind!(self.kind, verdict(&self.initial, operations, share));
        let mut verdicts = parallel::map(&keys, judge).into_iter();
        verdicts.try_fold(Verdict::Valid, |worst, verdict| Ok(worst.max(verdict?)))
    }
}
