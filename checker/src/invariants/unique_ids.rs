//! Checks that no id was generated twice.
//!
//! An operation of unknown outcome is ignored, because its client did not receive an id.

use crate::history::{Operation, Outcome};
use crate::{
    Budget, CheckResult, Checker, OnPrefix, Record, Violation, WitnessOperation, property::Property, text::time,
    values::value_text,
};
use rustc_hash::FxHashMap;
use serde_json::Value;

/// The checker for `generate`, which returns an id. An id may be any value except nil.
#[derive(Clone, Copy, Debug, Default)]
pub struct UniqueIds;

impl Checker for UniqueIds {
    fn name(&self) -> &'static str {
        "unique-ids"
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let (mut owners, mut violations) = (FxHashMap::<&Value, &Operation>::default(), Vec::new());
        let mut handed_out = 0u64;
        for operation in &record.operations {
            let Operation { call, f, outcome, output, .. } = operation;
            if f != "generate" {
                return CheckResult::unfit(format!("event {call}: `{f}` is not a `generate` of an id"));
            }
            if *outcome != Outcome::Ok {
                continue;
            }
            if output.is_null() {
                return CheckResult::unfit(format!("event {call}: `{f}` completed without an id"));
            }
            handed_out += 1;
            let first = *owners.entry(&**output).or_insert(operation);
            if !std::ptr::eq(first, operation) {
                violations.push(accuse(output, first, operation));
            }
        }
        CheckResult::of(violations, [("ids", handed_out)], || format!("all of {handed_out} ids differ"))
            .not_judged_unless(handed_out > 0, "no id was handed out")
    }
}

fn accuse(id: &Value, first: &Operation, second: &Operation) -> Violation {
    let id = value_text(id);
    let summary = match (first.process, second.process) {
        (one, other) if one == other => format!("process {one} got the id {id} twice"),
        (one, other) => format!("process {one} and process {other} both got the id {id}"),
    };
    let told = |operation: &Operation| {
        let at = time(operation.last_time());
        format!("Process {} got the id {id} at {at}.", operation.process)
    };
    let witness = |operation: &Operation| WitnessOperation::of(operation, format!("{} → {id}", operation.f));
    let operations = vec![witness(first), witness(second)];
    Violation::shown(Property::UniqueIds.name(), ("ids", "nil"), summary, vec![told(first), told(second)], operations)
}
