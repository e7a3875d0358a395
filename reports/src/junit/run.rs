//! The JUnit file of one run. There is a case for each checker, and one for each gate, including the question whether
//! the run proved anything. Cases that were not judged are marked as skipped.

use super::{error, failure, save, skipped};
use crate::{
    ReportError,
    headline::{Headline, found},
    run::Run,
};
use quick_junit::{Report, TestCase, TestCaseStatus, TestSuite};
use std::{path::Path, time::Duration};
use whitewater_model::{
    checker::{
        CheckResult, Results, Verdict,
        judge::{is_gate, is_judged},
    },
    exit::Exit,
};

/// Writes the file.
///
/// # Errors
/// If the file cannot be written.
pub fn write(run: &Run, path: &Path) -> Result<(), ReportError> {
    let mut report = Report::new("whitewater");
    let mut suite = TestSuite::new(run.summary_line());
    if let Some(test) = &run.test {
        suite.add_property(("seed", test.seed.to_string().as_str()));
        suite.add_property(("version", test.program_version.as_str()));
    }
    suite.add_property(("directory", run.dir.path().display().to_string().as_str()));
    if let Some(command) = run.reproduce() {
        suite.add_property(("reproduce", command));
    }
    if !run.is_timeless() {
        suite.set_time(Duration::from_nanos(run.end));
        report.set_time(Duration::from_nanos(run.end));
    }
    match &run.results {
        Some(results) => add_cases(&mut suite, run, results),
        None => add(&mut suite, run, "verdict", error(&Headline::missing().reason, &run.notes.join("\n"))),
    }
    report.add_test_suite(suite);
    save(&report, path)
}

fn add_cases(suite: &mut TestSuite, run: &Run, results: &Results) {
    // It names what the run has left out.
    suite.set_system_out(results.reason.as_str());
    for (name, result) in &results.checkers {
        add(suite, run, name, checker(run, result));
    }
    // The prefix distinguishes these cases from checkers. A checker judges the record, while a gate is a requirement on
    // the whole run.
    add(suite, run, "gate: availability and recovery", gate(run, results, Exit::Gate));
    add(suite, run, "gate: evidence", gate(run, results, Exit::Nothing));
    if matches!(results.exit_code, 130 | 254 | 255) {
        add(suite, run, "run", error(&results.reason, &results.warnings.join("\n")));
    }
}

fn add(suite: &mut TestSuite, run: &Run, name: &str, status: TestCaseStatus) {
    let mut case = TestCase::new(name, status);
    let class = run.test.as_ref().map(|test| format!("whitewater.{}.{}", test.system, test.workload));
    case.set_classname(class.unwrap_or_else(|| "whitewater".into()));
    if let Some(result) = run.results.as_ref().and_then(|results| results.checkers.get(name)) {
        case.set_system_out(found(result));
    }
    suite.add_test_case(case);
}

/// Returns the status of the gate with this exit code. The exit code of a run is that of the first requirement that
/// failed, so the gates after it were not judged.
fn gate(run: &Run, results: &Results, code: Exit) -> TestCaseStatus {
    let mut gates = results.checkers.iter().filter(|(name, _)| is_gate(name));
    let had_nothing = code == Exit::Gate && results.aftermath.is_none() && !gates.any(|(_, result)| is_judged(result));
    match (Exit::of(results), code) {
        (exit_code, _) if exit_code == code => failure("gate", &results.reason, &reproduction(run)),
        (Exit::Valid | Exit::Nothing, Exit::Gate) if had_nothing => {
            skipped("not judged: nothing was demanded of the cluster")
        }
        (Exit::Valid, _) | (Exit::Nothing, Exit::Gate) => TestCaseStatus::success(),
        _ => skipped(&format!("not judged, because of what was found before: {}", results.reason)),
    }
}

fn checker(run: &Run, result: &CheckResult) -> TestCaseStatus {
    match result.verdict {
        Verdict::Valid if !is_judged(result) => skipped(&found(result)),
        Verdict::Valid => TestCaseStatus::success(),
        // The checker could not decide, which is neither a pass nor a failure, but an error of the test.
        Verdict::Unknown => error(&result.summary, &reproduction(run)),
        Verdict::Invalid => {
            let kind = result.violations.first().map_or("violation", |violation| &violation.property);
            failure(kind, &result.summary, &explanation(run, result))
        }
    }
}

fn explanation(run: &Run, result: &CheckResult) -> String {
    let mut text = String::new();
    for violation in &result.violations {
        text += &format!("{}: {}\n", violation.property, violation.summary);
        for (number, sentence) in (1..).zip(&violation.explanation) {
            text += &format!("  {number}. {sentence}\n");
        }
    }
    text + &reproduction(run)
}

fn reproduction(run: &Run) -> String {
    run.reproduce().map(|command| format!("reproduce with: {command}\n")).unwrap_or_default()
}
