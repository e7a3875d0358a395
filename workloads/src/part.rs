//! Checks the linearizability of some of the operations of a workload, where the others have weaker guarantees or
//! concern other objects.

use whitewater_model::checker::{Budget, CheckResult, Checker, Linearizability, OnPrefix, Record, objects::ObjectKind};

/// A checker of the operations with the given functions. It ignores all others.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Part {
    pub(crate) name: &'static str,
    pub(crate) functions: &'static [&'static str],
    pub(crate) kind: ObjectKind,
}

impl Checker for Part {
    fn name(&self) -> &'static str {
        self.name
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        let is_part = |f: &str| self.functions.contains(&f);
        let operations = record.operations.iter().filter(|operation| is_part(&operation.f)).cloned().collect();
        let part = Record { operations, ..Record::default() };
        let result = Linearizability { kind: self.kind, ..Linearizability::default() }.check(&part, budget);
        CheckResult { summary: format!("{} alone: {}", self.functions.join(" and "), result.summary), ..result }
    }
}
