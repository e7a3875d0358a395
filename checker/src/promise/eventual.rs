//! Checks eventual consistency. While clients work, a node may answer with any state that consists of real updates. After
//! the time for recovery, all nodes must have the same state, with every acknowledged update in it.
//!
//! Only the last final read of each node counts. If it is wrong, but began before the time for recovery was over, the
//! node may still catch up: the verdict is unknown, and the checker asks for another read.

mod replicated;

use super::{
    Ending,
    object_history::{ObjectHistory, Step},
};
use crate::{
    Budget, CheckResult, Checker, Linearizability, OnPrefix, Record, Remark, Rounds, Violation,
    access::{Kind, accesses},
    history::{EventIndex, Invocation, Operation},
    keyed::by_key,
    objects::{CasRegister, Counter, ObjectKind, Set},
    property::Property,
    remark::Survivor,
    values::value_text,
};
use replicated::Replicated;
use serde_json::{Value, json};
use std::time::Duration;

/// The checker for registers, for counters, and for sets without removals.
#[derive(Clone, Debug, Default)]
pub struct Eventual {
    pub kind: ObjectKind,
    /// The initial value of every key. `Null` means no value, or an empty object.
    pub initial: Value,
    /// How long the nodes may differ, from the first final read on.
    pub recovery: Duration,
}

/// The state of one key at the end of a history.
enum Outcome<'a> {
    /// The nodes may agree on a value that is older than another acknowledged one.
    Converged(Option<Survivor<'a>>),
    /// The nodes agree, but their answer was compared only with its bounds.
    Bounded,
    /// The key has no final read, or the nodes may still catch up. The value is the key.
    Open(Value),
    Violated(Box<Violation>),
}

impl Eventual {
    /// The name of this checker in the results.
    pub const NAME: &str = "eventual-consistency";

    fn outcomes<'a>(&self, record: &'a Record) -> Result<Vec<Outcome<'a>>, String> {
        match self.kind {
            ObjectKind::CasRegister => self.outcomes_of::<CasRegister>(record),
            ObjectKind::Set => self.outcomes_of::<Set>(record),
            ObjectKind::Counter => self.outcomes_of::<Counter>(record),
            other => Err(format!("eventual consistency is not defined for the model {}", other.name())),
        }
    }

    fn outcomes_of<'a, O: Replicated>(&self, record: &'a Record) -> Result<Vec<Outcome<'a>>, String> {
        let ending = Ending::of(record, self.recovery, |operation| operation.f != "read");
        let keys = by_key(&record.operations, O::FUNCTIONS, &format!("one of {}", O::FUNCTIONS.join(", ")))?;
        let outcomes = keys.iter().map(|(key, operations)| {
            let history = ObjectHistory::<O>::new(key, &self.initial, operations)?;
            Ok(outcome(&history, ending, operations))
        });
        outcomes.collect()
    }
}

fn outcome<'a, O: Replicated>(history: &ObjectHistory<'_, O>, ending: Ending, all: &[&'a Operation]) -> Outcome<'a> {
    let key = &all[0].input[0];
    let last = ending.last_reads(history.steps.iter().map(|step| (step.operation, step)));
    let answers =
        |counts: &dyn Fn(&Step<'_, O>) -> bool| Vec::from_iter(last.iter().copied().filter(|read| counts(read)));
    let violation = history.impossible.first().cloned().or_else(|| O::invented(history));
    if let Some(violation) = violation.or_else(|| shortfall(history, &answers(&|read| ending.is_late(read.operation))))
    {
        return Outcome::Violated(Box::new(violation));
    }
    // Of the reads without a node, any but the last may have been repeated by another process.
    let Some(newest) = history.steps.iter().rfind(|step| ending.is_final(step.operation)) else {
        return Outcome::Open(key.clone());
    };
    match shortfall(history, &answers(&|read| read.operation.node.is_some() || read.entry == newest.entry)) {
        Some(_) => Outcome::Open(key.clone()),
        None if !O::is_exact(history, newest) => Outcome::Bounded,
        None => Outcome::Converged(survivor(history.name(), all, &newest.operation.output[1])),
    }
}

/// Returns the write of the last value of a register, if a later write was acknowledged.
fn survivor<'a>(key: String, operations: &[&'a Operation], last: &Value) -> Option<Survivor<'a>> {
    let written = |&operation: &&'a Operation| {
        accesses(operation).into_iter().find(|access| access.kind == Kind::Write).map(|write| (operation, write.value))
    };
    let writes = || operations.iter().filter_map(written);
    let writers = writes().filter(|(_, value)| *value == last).map(|(writer, _)| writer);
    let kept = writers.max_by_key(|writer| writer.ret.unwrap_or(EventIndex::MAX))?;
    let (later, value) = writes().find(|(writer, _)| Survivor::is_outdated(kept, writer))?;
    Some(Survivor { key, kept, kept_value: value_text(last), later, later_value: value_text(value) })
}

/// Returns the violation that these reads show if they are the last answers: one lacks an update, or two differ.
fn shortfall<O: Replicated>(history: &ObjectHistory<'_, O>, reads: &[&Step<'_, O>]) -> Option<Violation> {
    reads.iter().find_map(|read| O::lost(history, read)).or_else(|| {
        let one = *reads.first()?;
        let other = *reads.iter().find(|other| other.entry.op != one.entry.op)?;
        let [first, second] = [one, other].map(|read| {
            let at = read.operation.at_node();
            format!("`{}`{at}", history.object.describe_op(&read.entry.op))
        });
        let summary = format!("the nodes do not agree on {} in the end: {first}, but {second}", history.name());
        let mut explanation = vec![history.told(one) + ".", history.told(other) + "."];
        explanation.push("Both are last answers, after all updates and after the time for recovery.".to_owned());
        Some(history.accuse(Property::Convergence.name(), summary, explanation, &[one, other]))
    })
}

impl Checker for Eventual {
    fn name(&self) -> &'static str {
        Eventual::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        let outcomes = match self.outcomes(record) {
            Ok(outcomes) => outcomes,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let (keys, mut open, mut violations) = (outcomes.len() as u64, 0, Vec::new());
        let mut limit = "";
        for outcome in outcomes {
            match outcome {
                Outcome::Converged(_) => {}
                Outcome::Bounded => limit = "; not examined: whether each addition of unknown outcome counts whole",
                Outcome::Open(_) => open += 1,
                Outcome::Violated(violation) => violations.push(*violation),
            }
        }
        let strongest = Linearizability { initial: self.initial.clone(), kind: self.kind };
        let allowed = super::not_linearizable(&strongest, record, budget).saturating_sub(violations.len() as u64);
        let result = CheckResult::of(violations, [("keys", keys), ("keys_unknown", open)], || {
            format!("nothing was invented or lost, and the last answers agree ({keys} keys){limit}")
        });
        let reason = format!("{open} of {keys} keys were not read at the end, or not until the nodes agreed");
        let result = result.unknown_if(open > 0, reason);
        result.not_judged_unless(record.shows_data(), "nothing was read").allowing([(super::NOT_LINEARIZABLE, allowed)])
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        let read = |outcome| match outcome {
            Outcome::Open(key) => Some(Invocation::new("read", json!([key, null]))),
            _ => None,
        };
        self.outcomes(record).unwrap_or_default().into_iter().filter_map(read).collect()
    }

    fn rounds(&self) -> Rounds {
        Rounds::UntilNodesAgree
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        let survivor = |outcome| match outcome {
            Outcome::Converged(survivor) => survivor,
            _ => None,
        };
        let survivors: Vec<_> = self.outcomes(record).unwrap_or_default().into_iter().filter_map(survivor).collect();
        Vec::from_iter(Survivor::remark(&survivors, "value", record))
    }
}
