//! The checker of commands: none may fail by itself.

use super::CommandFiles;
use harness::{
    checker::{Budget, CheckResult, Checker, Record, Remark, Violation, Witness},
    history::{Fault, Operation, Outcome},
    test::{
        CommandKind::{self, Eventually, Finally},
        Commands,
    },
};
use std::collections::{BTreeMap, BTreeSet};

/// The number of different last lines that are reported for one command.
const FAILURES_MAX: usize = 5;

fn output(operation: &Operation) -> Vec<&str> {
    operation.output.as_array().into_iter().flatten().filter_map(|line| line.as_str()).collect()
}

fn accuse(operation: &Operation, faults: &[Fault]) -> Violation {
    let (name, lines, end) = (&operation.f, output(operation), operation.last_time());
    let place = operation.node.as_ref().map(|node| format!("{node}: ")).unwrap_or_default();
    let printed = if lines.is_empty() { "It printed nothing." } else { "Its last output:" };
    let first = format!("{} {printed}", Fault::around(faults, operation.call_time..=end));
    Violation {
        property: format!("Success of {name}"),
        summary: format!("{place}{name} failed by itself: {}", operation.error.as_deref().unwrap_or_default()),
        explanation: [first].into_iter().chain(lines.into_iter().map(str::to_owned)).collect(),
        time: Some(end),
        witness: Witness::None,
    }
}

impl Checker for CommandFiles {
    fn name(&self) -> &'static str {
        Commands::NAME
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let with = |outcome| record.operations.iter().filter(move |operation| operation.outcome == outcome);
        let (mut failures, mut known) = (Vec::from_iter(with(Outcome::Fail)), BTreeMap::<_, BTreeSet<_>>::new());
        failures.sort_by_key(|failure| failure.end_time);
        failures.retain(|failure| {
            let (ends, last) = (known.entry(&failure.f).or_default(), output(failure).pop().unwrap_or_default());
            ends.len() < FAILURES_MAX
                && ends.insert((&failure.error, last.replace(|it: char| it.is_ascii_hexdigit(), "")))
        });
        let violations = Vec::from_iter(failures.iter().map(|failure| accuse(failure, &record.faults)));
        let [ok, failed, cut] = [Outcome::Ok, Outcome::Fail, Outcome::Info].map(|it| with(it).count() as u64);
        let valid =
            || format!("{ok} succeeded, and none failed by itself; faults or the end of the test stopped {cut}");
        // Each violation may be another bug, so all are kept.
        CheckResult {
            violations: violations.clone(),
            ..CheckResult::of(violations, [("ok", ok), ("failed", failed), ("stopped", cut)], valid)
        }
        .not_judged_unless(ok > 0, "no command succeeded")
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        let starts = |name: &str| Vec::from_iter(record.operations.iter().filter(|it| *it.f == *name));
        let has = |name: &str, outcome| starts(name).iter().any(|it| it.outcome == outcome);
        // A check that fails has done its work. A driver that fails may have written nothing.
        let has_worked = |name: &&str| {
            has(name, Outcome::Ok) || has(name, Outcome::Fail) && !CommandKind::is(name, CommandKind::DRIVERS)
        };
        let are_vain = |kinds| Some(self.0.of(kinds)).is_some_and(|all| !all.is_empty() && !all.iter().any(has_worked));
        let remark = |sentence, is_decisive| Remark { sentence, example: String::new(), is_decisive };
        let needed: [(&[CommandKind], _); 2] = [
            (CommandKind::DRIVERS, "no driver succeeded"),
            (CommandKind::CHECKS, "none of the commands that check has succeeded"),
        ];
        let mut remarks = Vec::from_iter(
            needed.iter().filter(|(kinds, _)| are_vain(kinds)).map(|(_, it)| remark((*it).to_owned(), true)),
        );
        let stopped = || record.operations.iter().filter(|it| it.outcome == Outcome::Info);
        let mut untried = Vec::new();
        for name in self.0.names.iter().map(String::as_str) {
            let is_ending = CommandKind::is(name, &[Finally, Eventually]);
            // The faults were over, so it may hang.
            let late =
                stopped().find(|it| *it.f == *name && it.error.as_ref().is_some_and(|it| it.contains("did not end")));
            match late.or(starts(name).pop()).map(|last| last.error.as_deref()) {
                Some(_) if late.is_none() && has(name, Outcome::Fail) => {}
                Some(Some(error)) if !has(name, Outcome::Ok) => {
                    remarks.push(remark(format!("{name} never succeeded: {error}"), is_ending))
                }
                Some(Some(error)) if late.is_some() || is_ending => {
                    remarks.push(remark(format!("{name} was stopped: {error}"), is_ending))
                }
                Some(_) => {}
                None if CommandKind::is(name, &[Finally]) && stopped().next().is_some() => {
                    remarks
                        .push(remark(format!("{name} did not run, because not every command ended by itself"), false));
                }
                None => untried.push(name),
            }
        }
        remarks.extend((!untried.is_empty()).then(|| remark(format!("{} did not run", untried.join(", ")), false)));
        remarks
    }
}
