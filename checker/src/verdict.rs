//! The result of a checker: its verdict, and the violations that support it.

use super::witness::{Witness, WitnessOperation, WitnessOrder};
use crate::{objects::WrongAnswer, text::time};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A verdict. Verdicts are ordered by severity: over several checkers, the greatest one wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// The property holds in this record.
    #[default]
    Valid,
    /// It could not be decided whether the property holds. The summary gives the reason.
    Unknown,
    /// The property is violated, and there is a witness.
    Invalid,
}

impl std::fmt::Display for Verdict {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Verdict::Valid => "valid",
            Verdict::Unknown => "unknown",
            Verdict::Invalid => "invalid",
        })
    }
}

/// The result of one checker.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CheckResult {
    pub verdict: Verdict,
    /// A sentence that names the examined data and the result: `all 512 keys are linearizable (24,100 operations)`.
    pub summary: String,
    /// The violations, the earliest first. Only about twenty are kept in full; `counts` has the totals.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violations: Vec<Violation>,
    /// Informative numbers by name: `keys`, `operations`, `steps`, `entries`, ...
    #[serde(default)]
    pub counts: BTreeMap<String, u64>,
}

/// The maximum number of violations that are kept in full.
pub(super) const VIOLATIONS_MAX: usize = 20;

/// Keeps the first violation of each property and each class of wrong answer, and the earliest others up to the limit. So
/// a frequent bug hides no rare one.
pub(super) fn limit(violations: &mut Vec<Violation>) {
    let mut kinds = BTreeSet::new();
    let is_first = |it: &Violation| kinds.insert((it.property.clone(), WrongAnswer::marked_in(it)));
    let mut are_first = violations.iter().map(is_first).collect::<Vec<_>>().into_iter();
    let mut others = 0..VIOLATIONS_MAX.saturating_sub(kinds.len());
    violations.retain(|_| are_first.next() == Some(true) || others.next().is_some());
}

/// The name of the count that marks a checker that panicked. This is a defect of the harness, and not a verdict.
pub const BREAKDOWNS: &str = "breakdowns";

/// The name of the count that marks a record with nothing to judge. The verdict is then valid, but shows nothing.
pub const NOT_JUDGED: &str = "not_judged";

/// The name of the count of contradictions in the results of the checker. These are defects of the checker, and not
/// verdicts.
pub const CONTRADICTIONS: &str = "contradictions";

/// The name of the count of keys that were not judged, because their operations do not fit the model.
pub const UNFIT: &str = "keys_unfit";

/// The beginning of the name of each count of anomalies that the promise allows.
pub const ALLOWED: &str = "allowed_";

impl CheckResult {
    /// Creates a result from these violations, which it sorts by [`Violation::place`]. The verdict is invalid if there
    /// are any. Otherwise it is valid, and `valid` returns the summary. The number of violations is added to `counts`.
    pub fn of(
        mut violations: Vec<Violation>,
        counts: impl IntoIterator<Item = (&'static str, u64)>,
        valid: impl FnOnce() -> String,
    ) -> CheckResult {
        crate::sort::by_key(&mut violations, Violation::place);
        let counts = counts.into_iter().chain([("violations", violations.len() as u64)]);
        let counts = crate::sort::tree(counts.map(|(name, count)| (name.to_owned(), count)));
        let (verdict, summary) = match violations.first() {
            Some(first) => (Verdict::Invalid, first.summary.clone()),
            None => (Verdict::Valid, valid()),
        };
        limit(&mut violations);
        CheckResult { verdict, summary, violations, counts }
    }

    /// Creates a valid result for a record that has nothing to judge.
    pub fn not_judged(reason: String) -> CheckResult {
        let counts = crate::sort::tree([(NOT_JUDGED.to_owned(), 1)]);
        CheckResult { summary: reason, counts, ..CheckResult::default() }
    }

    /// Creates an unknown result for a record with operations that this checker cannot judge.
    pub fn unfit(reason: String) -> CheckResult {
        let counts = crate::sort::tree([(UNFIT.to_owned(), 1)]);
        CheckResult { verdict: Verdict::Unknown, summary: reason, counts, ..CheckResult::default() }
    }

    /// Makes a valid result unknown if something is open, with `reason` as its summary.
    #[must_use]
    pub(crate) fn unknown_if(self, is_open: bool, reason: String) -> CheckResult {
        let is_unknown = is_open && self.verdict == Verdict::Valid;
        if is_unknown { CheckResult { verdict: Verdict::Unknown, summary: reason, ..self } } else { self }
    }

    /// Marks a valid result as not judged if `has_evidence` is false, with `reason` as its summary. Does not change
    /// other results.
    #[must_use]
    pub fn not_judged_unless(mut self, has_evidence: bool, reason: &str) -> CheckResult {
        if !has_evidence && self.verdict == Verdict::Valid {
            self.counts.insert(NOT_JUDGED.to_owned(), 1);
            self.summary = reason.to_owned();
        }
        self
    }

    /// Adds the anomalies that the promise allows to the counts and to the summary. Leaves out those that were not found.
    #[must_use]
    pub(crate) fn allowing<N: AsRef<str>>(mut self, anomalies: impl IntoIterator<Item = (N, u64)>) -> CheckResult {
        let mut separator = "; allowed:";
        for (name, count) in anomalies.into_iter().filter(|(_, count)| *count > 0) {
            self.counts.insert(format!("{ALLOWED}{}", name.as_ref()), count);
            self.summary += &format!("{separator} {} ({count})", name.as_ref().replace('_', " "));
            separator = ",";
        }
        self
    }
}

/// Returns whether a checker panicked or contradicted itself. Its result then says nothing about the system.
pub fn is_trouble(result: &CheckResult) -> bool {
    [BREAKDOWNS, CONTRADICTIONS].iter().any(|name| result.counts.get(*name).is_some_and(|count| *count > 0))
}

/// Returns whether there was anything to judge. If not, the result must not be presented as valid.
pub fn is_judged(result: &CheckResult) -> bool {
    !result.counts.contains_key(NOT_JUDGED)
}

/// A violation of a property, with the reasons.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Violation {
    /// The property's name: `Linearizability`, `Election Safety`, `Log Matching`, `Durability`, ...
    pub property: String,
    /// The violation in one sentence, with the nodes, terms, indices, keys and values that it concerns.
    pub summary: String,
    /// The argument, one sentence per element, in order. Each sentence follows from the record alone.
    pub explanation: Vec<String>,
    /// When the violation showed, in ns since the start of the run.
    pub time: Option<u64>,
    pub witness: Witness,
}

impl Violation {
    /// Returns the key by which violations are sorted: the earliest first, because later ones may be its consequences,
    /// and those without a time last.
    pub fn place(&self) -> (bool, Option<u64>) {
        (self.time.is_none(), self.time)
    }

    /// Creates a violation that these operations show, all of which are needed for it. They act on the object with this
    /// key, which initially holds `initial`.
    pub fn shown(
        property: &str,
        (key, initial): (&str, &str),
        summary: String,
        explanation: Vec<String>,
        operations: Vec<WitnessOperation>,
    ) -> Violation {
        let time = operations.iter().filter_map(|operation| operation.end).max();
        let (key, initial) = (key.to_owned(), initial.to_owned());
        let (context, order) = (Vec::new(), WitnessOrder::default());
        let witness = Witness::Operations { key, initial, minimal: true, operations, context, order };
        Violation { property: property.to_owned(), summary, explanation, time, witness }
    }

    /// As [`Violation::shown`], with an explanation that lists the operations in order. One that is given twice keeps its
    /// first text.
    pub(crate) fn listing(
        property: &str,
        object: (&str, &str),
        summary: String,
        mut operations: Vec<WitnessOperation>,
    ) -> Violation {
        crate::sort::by_number(&mut operations, |operation| operation.index);
        operations.dedup_by_key(|operation| operation.index);
        let told = |WitnessOperation { process, text, node, start, .. }: &WitnessOperation| {
            let node = node.as_ref().map_or_else(String::new, |node| format!(" at {node},"));
            format!("Process {process} did `{text}`{node} at {}.", time(*start))
        };
        Violation::shown(property, object, summary, operations.iter().map(told).collect(), operations)
    }
}
