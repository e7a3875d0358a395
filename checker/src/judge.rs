//! Runs all checkers and combines their results. The worst verdict wins. If a checker panics, its verdict is unknown.

pub use super::verdict::{ALLOWED, BREAKDOWNS, CONTRADICTIONS, NOT_JUDGED, UNFIT, is_judged, is_trouble};

use super::{Budget, CheckResult, Checker, Record, RecordCheck, Verdict, service::GATES};
use std::any::Any;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Judges a record. [`RecordCheck`] always runs first, whether or not it is among `checkers`. If the record is broken,
/// no other checker runs, and the verdict is unknown.
pub fn judge(
    record: &Record,
    checkers: &[Box<dyn Checker>],
    budget: Budget,
) -> (Verdict, BTreeMap<String, CheckResult>) {
    let own = ask(&RecordCheck, record, budget);
    let is_fit = own.verdict == Verdict::Valid;
    let mut results = crate::sort::tree([(RecordCheck.name().to_owned(), own)]);
    if !is_fit {
        return (Verdict::Unknown, results);
    }
    for checker in checkers.iter().filter(|checker| checker.name() != RecordCheck.name()) {
        results.insert(checker.name().to_owned(), ask(checker.as_ref(), record, budget));
    }
    (worst(results.values()), results)
}

/// The runner's checker of health checks. A service that has stayed unhealthy may only be late.
#[doc(hidden)]
pub const HEALTH: &str = "health";

/// Returns whether a checker enforces a gate (exit code 3: safe, but not good enough), and not safety (exit code 1).
pub fn is_gate(checker: &str) -> bool {
    GATES.contains(&checker) || checker == HEALTH
}

/// Returns the worst verdict of the checkers that are not gates. It says whether the system was safe.
pub fn safety(results: &BTreeMap<String, CheckResult>) -> Verdict {
    worst(results.iter().filter(|(name, _)| !is_gate(name)).map(|(_, result)| result))
}

fn worst<'a>(results: impl Iterator<Item = &'a CheckResult>) -> Verdict {
    results.map(|result| result.verdict).max().unwrap_or(Verdict::Unknown)
}

/// Runs one checker. A panic is a defect of the checker, and says nothing about the system.
pub fn ask(checker: &dyn Checker, record: &Record, budget: Budget) -> CheckResult {
    guard(checker.name(), || checker.check(record, budget))
}

/// Calls `judge`, and converts a panic to a result with the verdict unknown.
pub fn guard(name: &str, judge: impl FnOnce() -> CheckResult) -> CheckResult {
    catch_unwind(AssertUnwindSafe(judge)).unwrap_or_else(|panic| CheckResult {
        verdict: Verdict::Unknown,
        summary: format!("the checker {name} broke down: {}", message(panic.as_ref())),
        counts: crate::sort::tree([(BREAKDOWNS.to_owned(), 1)]),
        ..CheckResult::default()
    })
}

/// Returns the message of a panic.
pub fn message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "it did not say why".into())
}
