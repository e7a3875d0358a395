//! Checks sequential consistency (Lamport 1979) for each register by itself: its operations have one order that keeps the
//! order of each session, and in which each read returns the last value written. Real time does not count, except that
//! no read may return a value before its write has begun.
//!
//! If each value is written once, and each failed compare-and-set reports what it met, this needs no search (`order`).
//! Any other register passes if it is linearizable, and otherwise needs `search`.

mod order;
mod search;

use super::object_history::ObjectHistory;
use crate::{
    Budget, CheckResult, Checker, Linearizability, OnPrefix, Record,
    keyed::by_key,
    linearizability::KeyVerdict,
    objects::{CasRegister, Model, ObjectKind},
    ordering::{INCOMPLETE, Steps, not_examined},
    sessions::sessions,
};
use order::Versions;
use serde_json::Value;

/// The checker for registers with `read`, `write` and `cas`.
#[derive(Clone, Debug, Default)]
pub struct Sequential {
    /// The initial value of every register. `Null` means no value.
    pub initial: Value,
    /// Whether a process may connect again, and so begin a new session. If not, each process is one session.
    pub reconnects: bool,
}

impl Sequential {
    /// The name of this checker in the results.
    pub const NAME: &str = "sequential-consistency";

    fn judge(&self, record: &Record, budget: Budget) -> Result<CheckResult, String> {
        let keys =
            by_key(&record.operations, &["read", "write", "cas"], "an operation of a register (read, write, cas)")?;
        let sessions = sessions(record, self.reconnects);
        let session = |call: u64| sessions[record.operations.partition_point(|operation| operation.call < call)];
        let strongest = Linearizability { initial: self.initial.clone(), kind: ObjectKind::CasRegister };
        let share = Budget { steps: budget.steps / keys.len().max(1) as u64, ..budget };
        let (mut violations, mut open) = (Vec::new(), Vec::new());
        for (key, operations) in &keys {
            let mut history = ObjectHistory::<CasRegister>::new(key, &self.initial, operations)?;
            let versions = Versions::of(&mut history);
            let has_repeats = versions.is_none();
            if let Some(violation) = history.invented().or_else(|| versions?.violation(&history, &session)) {
                violations.push(violation);
            } else if (has_repeats || history.steps.iter().any(|step| history.object.avoids(&step.entry.op).is_some()))
                && !matches!(strongest.check_key(operations.iter().copied(), share), KeyVerdict::Linearizable { .. })
            {
                open.push((history, has_repeats));
            }
        }
        // Short keys come first, and leave the steps that they do not need to the longer ones.
        crate::sort::by_number(&mut open, |(history, _)| history.steps.len() as u64);
        let (mut steps, mut undecided, mut incomplete) = (Steps::of(budget), Vec::new(), 0);
        for (done, (history, has_repeats)) in open.iter().enumerate() {
            let mut share = steps.split_off(open.len() - done);
            match search::violation(history, &session, &mut share) {
                Ok(violation) => violations.extend(violation),
                Err(search::OutOfSteps) if *has_repeats => undecided.push(history.name()),
                Err(search::OutOfSteps) => incomplete += 1,
            }
            steps.join(share);
        }
        let allowed = super::not_linearizable(&strongest, record, budget);
        let allowed = allowed.saturating_sub((violations.len() + undecided.len()) as u64 + incomplete);
        let (keys, operations) = (keys.len() as u64, record.operations.len() as u64);
        let counts = [("keys", keys), ("operations", operations), ("keys_unknown", undecided.len() as u64)];
        let counts = counts.into_iter().chain((incomplete > 0).then_some((INCOMPLETE, incomplete)));
        let mut result = CheckResult::of(violations, counts, || match incomplete {
            0 => format!("each of {keys} keys is sequentially consistent ({operations} operations)"),
            _ => {
                let what = format!("on {incomplete} keys, each failed `cas` that does not say what it met");
                format!(
                    "the values of each of {keys} keys have an order ({operations} operations){}",
                    not_examined(&what)
                )
            }
        });
        if let Some(name) = undecided.first() {
            let reason = "a value is written twice; write each value once, or raise the budget";
            result = result.unknown_if(true, format!("{name} could not be decided: {reason}"));
        }
        Ok(result
            .not_judged_unless(record.shows_data(), "nothing was read")
            .allowing([(super::NOT_LINEARIZABLE, allowed)]))
    }
}

impl Checker for Sequential {
    fn name(&self) -> &'static str {
        Sequential::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        self.judge(record, budget).unwrap_or_else(CheckResult::unfit)
    }
}
