//! Checks sequential consistency (Lamport 1979) for each register by itself: its operations have one order that keeps the
//! order of each session, and in which each read returns the last value written. Real time does not count, except that
//! no read may return a value before its write has begun.
//!
//! If each value is written once, this needs no search (`order`). Otherwise, a register passes if it is linearizable,
//! and has no verdict if it is not.

mod order;

use super::object_history::ObjectHistory;
use crate::{
    Budget, CheckResult, Checker, Linearizability, Record, Verdict,
    keyed::by_key,
    linearizability::KeyVerdict,
    objects::{CasRegister, ObjectKind},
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
        let (mut violations, mut undecided) = (Vec::new(), Vec::new());
        for (key, operations) in &keys {
            let mut history = ObjectHistory::<CasRegister>::new(key, &self.initial, operations)?;
            let versions = Versions::of(&mut history);
            match (history.invented(), versions) {
                (Some(violation), _) => violations.push(violation),
                (None, Some(versions)) => violations.extend(versions.violation(&history, &session)),
                (None, None) => {
                    if !matches!(
                        strongest.check_key(operations.iter().copied(), share),
                        KeyVerdict::Linearizable { .. }
                    ) {
                        undecided.push(history.name());
                    }
                }
            }
        }
        let allowed = super::not_linearizable(&strongest, record, budget);
        let allowed = allowed.saturating_sub((violations.len() + undecided.len()) as u64);
        let (keys, operations) = (keys.len() as u64, record.operations.len() as u64);
        let counts = [("keys", keys), ("operations", operations), ("keys_unknown", undecided.len() as u64)];
        let mut result = CheckResult::of(violations, counts, || {
            format!("each of {keys} keys is sequentially consistent ({operations} operations)")
        });
        if let (Verdict::Valid, Some(name)) = (result.verdict, undecided.first()) {
            result.verdict = Verdict::Unknown;
            result.summary = format!("{name} could not be decided: a value is written twice; write each value once");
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

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        self.judge(record, budget).unwrap_or_else(CheckResult::unfit)
    }
}
