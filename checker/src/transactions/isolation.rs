//! Judges transactions by a model that may be weaker than strict serializability.

use super::{KeyType, Model, checked, judge_by};
use crate::{Budget, CheckResult, Checker, OnPrefix, Record, sessions::sessions};

/// The checker for transactions that promise a model. Anomalies that the model allows are only counted.
#[derive(Clone, Copy, Debug)]
pub struct Isolation {
    /// The type of the keys.
    pub kind: KeyType,
    pub model: Model,
    /// Whether a process may connect again, and so begin a new session. If not, each process is one session.
    pub reconnects: bool,
}

impl Checker for Isolation {
    fn name(&self) -> &'static str {
        super::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        let sessions = sessions(record, self.reconnects);
        checked(self.kind, record, &|history| judge_by(history, Some(self.model), &sessions, budget))
    }
}
