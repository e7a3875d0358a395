//! The checker of commands: none may fail by itself, and those that check have to run.

use super::evidence::has_expected_error;
use crate::{
    checker::{CheckResult, Record, Remark, Violation, Witness},
    crash,
    history::{Fault, Operation, Outcome},
    nemesis,
    runner::workload::actors::CommandEnds,
    test::{
        CommandKind::{self, Eventually, Finally},
        Commands,
    },
    verdict::{
        CommandFailure, End, FailedTest, Gap, GapKind, Identity, Judged, Manner, Origin, RecoveryFailure, Rule,
        Shortfall, Stall, Topic, Weight, summary_of_commands,
    },
};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::labels::NodeLabels;

/// The number of different failures that are reported for one command.
const FAILURES_MAX: usize = 100;
/// The start of the line with which a script reports a failed check, and may go on.
const FAILED_CHECK: &str = "FAIL: ";

/// Returns the result of the checker `commands`.
#[doc(hidden)]
pub fn check_commands(record: &Record) -> CheckResult {
    failures(record, &CommandEnds::new(), &NodeLabels::default()).result
}

/// Returns the remarks of the checker `commands`.
#[doc(hidden)]
pub fn remarks_on_commands(commands: &Commands, record: &Record) -> Vec<Remark> {
    let remark =
        |gap: Gap| Remark { is_decisive: gap.weight > Weight::Remark, sentence: gap.sentence, example: String::new() };
    gaps(commands, record, &CommandEnds::new()).into_iter().map(remark).collect()
}

pub fn failures(record: &Record, ends: &CommandEnds, labels: &NodeLabels) -> Judged {
    let mut failed = Vec::from_iter(with_outcome(record, Outcome::Fail));
    failed.sort_by_key(|operation| operation.end_time);
    let mut known = BTreeMap::<_, BTreeSet<_>>::new();
    let mut found = Vec::new();
    for operation in failed {
        let ended = ends.get(&operation.call);
        let tests = ended.map_or(&[][..], |end| &end.facts.failed_tests);
        let output = output_of(operation);
        let parts = if tests.is_empty() { up_to_each_failure(&output) } else { Vec::new() };
        let whole = parts.into_iter().map(|output| accuse(operation, output.to_vec(), &record.faults, ended));
        let identities = known.entry(&operation.f).or_default();
        for (violation, origin) in tests.iter().map(|test| accuse_test(operation, &record.faults, test)).chain(whole) {
            let origin = labels.with_roles(origin);
            if identities.len() < FAILURES_MAX && identities.insert(origin.identity.clone()) {
                found.push((violation, origin));
            }
        }
    }
    let count = |outcome| with_outcome(record, outcome).count() as u64;
    let (ok, cut) = (count(Outcome::Ok), count(Outcome::Info));
    let valid = || summary_of_commands(ok);
    let judged = Judged::of(found, [("ok", ok), ("failed", count(Outcome::Fail)), ("stopped", cut)], valid);
    Judged {
        result: judged.result.not_judged_unless(ok > 0 || ends.values().any(|end| end.facts.is_expected()), &valid()),
        ..judged
    }
}

fn with_outcome(record: &Record, outcome: Outcome) -> impl Iterator<Item = &Operation> {
    record.operations.iter().filter(move |operation| operation.outcome == outcome)
}

/// Returns a failure for each command that should have ended, and did not. It may only be slow, so it has missed a limit.
pub fn hangs(ends: &CommandEnds) -> Vec<RecoveryFailure> {
    let hung = ends.values().filter(|end| end.facts.manner == Manner::Hang && end.facts.excuse().is_none());
    let sentence = |end: &End| {
        let objection = end.facts.objection().map(|words| format!(". That was {words}")).unwrap_or_default();
        let name = end.command.clone().unwrap_or_default();
        (format!("{name}: {}{objection}", end.status), name)
    };
    let sentences = BTreeMap::from_iter(hung.map(sentence));
    sentences.into_iter().map(|(sentence, name)| Shortfall::HungCheck.failure_of(&name, sentence)).collect()
}

fn output_of(operation: &Operation) -> Vec<String> {
    let lines = operation.output.as_array().into_iter().flatten();
    lines.filter_map(|line| line.as_str().map(str::to_owned)).collect()
}

/// Returns the whole output, and its start up to each earlier check that has failed. Each may show another bug.
fn up_to_each_failure(output: &[String]) -> Vec<&[String]> {
    let earlier = (1..output.len()).filter(|length| output[length - 1].starts_with(FAILED_CHECK));
    [output].into_iter().chain(earlier.map(|length| &output[..length])).collect()
}

fn accuse(operation: &Operation, output: Vec<String>, faults: &[Fault], ended: Option<&End>) -> (Violation, Origin) {
    let (name, end) = (&operation.f, operation.last_time());
    let error = operation.error.as_deref().unwrap_or_default();
    let status = match ended {
        Some(end) => end.facts.exit.map(crash::status_name).unwrap_or_default(),
        // A history alone has the status only as text.
        None => crash::status_in(error),
    };
    let process = ended.map(|it| it.process);
    let node = operation.node.as_deref();
    let origin = match ended.map(|it| it.facts.manner) {
        // The last output says nothing about a deadlock, unless the runtime has ended the program for it.
        Some(Manner::Deadlock) if status.is_empty() => {
            Origin::new(CommandFailure::Deadlock.identity(name), node).ended(process, &status, &[error.to_owned()])
        }
        _ => Origin::new(Identity::of_command(name, &status, &output), node).ended(process, &status, &output),
    };

    let place = operation.node.as_ref().map(|node| format!("{node}: ")).unwrap_or_default();
    let printed = if output.is_empty() { "It printed nothing." } else { "Its last output:" };
    let objection = ended.and_then(|it| it.facts.objection()).map(|words| format!("It failed {words}. "));
    let first = format!("{} {}{printed}", Fault::around(faults, end..=end), objection.unwrap_or_default());
    let violation = Violation {
        property: format!("{}{name}", Commands::PROPERTY),
        summary: format!("{place}{name} failed: {error}"),
        explanation: [first].into_iter().chain(output).collect(),
        time: Some(end),
        witness: Witness::None,
    };
    (violation, origin)
}

fn accuse_test(operation: &Operation, faults: &[Fault], test: &FailedTest) -> (Violation, Origin) {
    let (command, end) = (operation.f.to_string(), operation.last_time());
    let said = test.sentence();
    let around = Fault::around(faults, operation.call_time..=end);
    let first = format!("It failed at some time while the command ran. {around}");
    let violation = Violation {
        property: format!("{}{command}", Commands::PROPERTY),
        summary: format!("{command} failed: {said}"),
        explanation: [first].into_iter().chain(test.lines.clone()).collect(),
        time: Some(end),
        witness: Witness::None,
    };
    let identity = Identity::of_test(&command, test.name.as_deref(), &test.error, &test.lines);
    (violation, Origin { said, ..Origin::new(identity, operation.node.as_deref()) })
}

/// Returns what the commands have not tested.
pub fn gaps(commands: &Commands, record: &Record, ends: &CommandEnds) -> Vec<Gap> {
    let has = |name: &str, outcome| with_outcome(record, outcome).any(|it| *it.f == *name);
    // A check that fails has done its work. A driver that fails may have written nothing.
    let has_worked = |name: &&str| {
        // Some tests of such a command may have passed. `Suites` knows that.
        let has_run_through = record.operations.iter().any(|it| *it.f == **name && has_expected_error(it, ends));
        has(name, Outcome::Ok)
            || has_run_through
            || has(name, Outcome::Fail) && !CommandKind::is(name, CommandKind::DRIVERS)
    };
    let mut gaps = Vec::new();
    // Such a fault may hit the first driver, and the checks then judge what that one has left.
    let needs_driver = !record.faults.iter().any(nemesis::has_stopped_drivers);
    for (kinds, sentence, is_decisive) in [
        (CommandKind::DRIVERS, "no driver succeeded", needs_driver),
        (CommandKind::CHECKS, "none of the commands that check has succeeded", true),
    ] {
        let names = commands.of(kinds);
        if !names.is_empty() && !names.iter().any(has_worked) {
            gaps.push(Gap::remark(GapKind::Operations, sentence, is_decisive));
        }
    }
    // All other drivers go on after the faults.
    let last_heal = record.faults.iter().filter(|fault| fault.started.is_some()).filter_map(|fault| fault.healed).max();
    let singleton = record.operations.iter().find(|it| CommandKind::is(&it.f, &[CommandKind::Singleton]));
    if let Some(driver) = singleton.filter(|it| last_heal.is_some_and(|heal| it.last_time() < heal)) {
        gaps.push(Gap::skipped(Topic::EarlySingleton { command: driver.f.to_string() }, ""));
    }
    let mut untried = Vec::new();
    for name in commands.names.iter().map(String::as_str) {
        let starts = Vec::from_iter(record.operations.iter().filter(|it| *it.f == *name));
        if !starts.is_empty() {
            gaps.extend(unfinished(name, &starts, ends));
        } else if CommandKind::is(name, &[Finally]) && with_outcome(record, Outcome::Info).next().is_some() {
            gaps.push(Gap::skipped(Topic::FinallyNotRun { command: name.to_owned() }, ""));
        } else if CommandKind::is(name, &[CommandKind::Anytime]) && needs_driver {
            gaps.push(Gap::not_judged(name, "it did not run; raise --time-limit or --concurrency"));
        } else {
            untried.push(name);
        }
    }
    if !untried.is_empty() {
        gaps.push(Gap::remark(GapKind::Operations, format!("{} did not run", untried.join(", ")), false));
    }
    gaps
}

/// Returns a gap if a command hung after the faults, was always stopped, or was stopped in the last check.
fn unfinished(name: &str, starts: &[&Operation], ends: &CommandEnds) -> Option<Gap> {
    let has = |outcome| starts.iter().any(|it| it.outcome == outcome);
    let is_ending = CommandKind::is(name, &[Finally, Eventually]);
    let stopped = starts.iter().filter(|it| it.outcome == Outcome::Info).filter_map(|it| ends.get(&it.call));
    let mut hung = stopped.filter(|end| {
        matches!(end.facts.manner, Manner::Hang | Manner::Deadlock) || end.facts.conditions.contains(&Rule::Endless)
    });
    let hung = hung.next();
    let error = match hung {
        Some(end) => &end.status,
        None if has(Outcome::Fail) => return None,
        None => starts.last()?.error.as_deref()?,
    };
    let sentence = match has(Outcome::Ok) {
        false => format!("{name} never succeeded: {error}"),
        true if hung.is_some() || is_ending => format!("{name} was stopped: {error}"),
        true => return None,
    };
    let Some(end) = hung else { return Some(Gap::remark(GapKind::Operations, sentence, is_ending)) };
    // If the runner has not killed the command, its runtime has reported the deadlock.
    let stall = end.facts.stall.unwrap_or(Stall::Deadlock);
    let topic = Topic::StalledCommand { command: name.to_owned(), has_succeeded: has(Outcome::Ok), stall };
    Some(Gap::remark(GapKind::Skipped { topic }, sentence, is_ending))
}
