//! Checks the models of Elle that lie between two promises: the weaker promise, without some anomalies that it allows.

use whitewater_model::{
    checker::{
        Budget, CheckResult, Checker, OnPrefix, Record, Remark, Rounds, Transactions, Verdict, Violation, Witness,
        judge::ALLOWED, transactions::KeyType,
    },
    generator::Invocation,
};

pub(super) struct Forbidding {
    pub checker: Box<dyn Checker>,
    pub kind: KeyType,
    pub anomalies: Vec<String>,
}

/// Returns the name under which an allowed anomaly is counted. Of Elle's `internal`, promises allow the unrepeatable reads.
fn allowed(anomaly: &str) -> String {
    format!("{ALLOWED}{}", if anomaly == "internal" { "non-repeatable-read" } else { anomaly })
}

impl Checker for Forbidding {
    fn name(&self) -> &'static str {
        self.checker.name()
    }

    fn on_prefix(&self) -> OnPrefix {
        self.checker.on_prefix()
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        let mut result = self.checker.check(record, budget);
        let count = |name: &String| Some((name.clone(), *result.counts.get(&allowed(name))?));
        let found = Vec::from_iter(self.anomalies.iter().filter_map(count));
        if found.is_empty() || result.verdict == Verdict::Invalid {
            return result;
        }
        // Only a check that allows nothing keeps the proofs.
        let proofs = Transactions { kind: self.kind }.check(record, budget).violations;
        let mut names = Vec::new();
        for (name, count) in found {
            names.push(format!("{name} ({count})"));
            result.violations.push(proofs.iter().find(|proof| proof.property == name).cloned().unwrap_or(Violation {
                property: name.clone(),
                summary: format!("the transactions show the anomaly {name}"),
                explanation: Vec::new(),
                time: None,
                witness: Witness::None,
            }));
            result.counts.remove(&allowed(&name));
            result.counts.insert(name, count);
        }
        let summary = format!("Maelstrom's model also forbids {}", names.join(", "));
        CheckResult { verdict: Verdict::Invalid, summary, ..result }
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        self.checker.remarks(record)
    }

    fn rounds(&self) -> Rounds {
        self.checker.rounds()
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        self.checker.further_operations(record)
    }
}
