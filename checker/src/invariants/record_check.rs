//! Checks the record of the run before all other checks. If the record contradicts itself, the defect is in the
//! harness, and not in the system under test.

use crate::history::trace::TraceEventKind;
use crate::{Budget, CheckResult, Checker, Record, Verdict, Violation, Witness};
use std::collections::BTreeSet;

/// The check that the record of a run is fit to be judged.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecordCheck;

impl RecordCheck {
    /// Returns all defects of a record, each as a sentence.
    pub fn problems(record: &Record) -> Vec<String> {
        let mut problems: Vec<String> = record.defect.iter().cloned().collect();
        let names: BTreeSet<&String> = crate::sort::tree(record.nodes.iter().chain(&record.spares));
        if names.len() != record.nodes.len() + record.spares.len() {
            problems.push("two nodes have the same name".into());
        }
        for fault in &record.faults {
            if let (Some(started), Some(healed)) = (fault.started, fault.healed)
                && healed < started
            {
                problems.push(format!("fault {} was healed at {healed} ns, before it began at {started} ns", fault.id));
            }
            if let (None, Some(healed)) = (fault.started, fault.healed) {
                problems.push(format!("fault {} was healed at {healed} ns, but never began", fault.id));
            }
        }
        for trace in &record.traces {
            if !names.contains(&trace.node) {
                problems.push(format!("there is a trace of {}, which is no node of this run", trace.node));
            }
            // If two nodes wrote to the same file, the checkers would report violations that did not happen.
            let stranger = trace.lines.iter().find_map(|(line, event)| match &event.kind {
                TraceEventKind::Start { node, .. } if *node != trace.node => Some((line, node)),
                _ => None,
            });
            if let Some((line, node)) = stranger {
                problems.push(format!("line {line} of the trace of {} says that it is {node}", trace.node));
            }
        }
        problems
    }
}

impl Checker for RecordCheck {
    fn name(&self) -> &'static str {
        "record"
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let problems = RecordCheck::problems(record);
        let counts = crate::sort::tree([
            ("events".to_owned(), record.event_count),
            ("operations".to_owned(), record.operations.len() as u64),
        ]);
        let violation = |problem: &String| Violation {
            property: "Record".into(),
            summary: problem.clone(),
            explanation: vec!["This is a defect of the harness or of the file, and says nothing of the system.".into()],
            time: None,
            witness: Witness::None,
        };
        let (verdict, summary) = match problems.first() {
            None => (
                Verdict::Valid,
                format!("the record does not contradict itself: {} operations", record.operations.len()),
            ),
            Some(first) => (Verdict::Invalid, format!("the record is broken: {first}")),
        };
        CheckResult { verdict, summary, violations: problems.iter().map(violation).collect(), counts }
            .not_judged_unless(record.event_count > 0, "there are no events")
    }
}
