//! The JUnit file of several runs, with a suite for each combination of workload and nemesis, and a case for each run.

use super::{error, failure, save, skipped};
use crate::ReportError;
use quick_junit::{Report, TestCase, TestCaseStatus, TestSuite};
use std::{path::Path, time::Duration};
use whitewater_model::exit::Exit;

/// A completed run.
#[derive(Clone, Debug)]
pub struct Ended {
    /// The name of the suite, which consists of the workload and the nemesis: `register.kill`.
    pub suite: String,
    pub seed: u64,
    /// The time during which clients worked.
    pub duration: Duration,
    pub exit_code: u8,
    /// The reason for the exit code, as a sentence.
    pub reason: String,
    /// Further details, such as the command that repeats the run.
    pub details: String,
}

/// Writes one file for all runs.
///
/// # Errors
/// If the file cannot be written.
pub fn write_all(runs: &[Ended], path: &Path) -> Result<(), ReportError> {
    let mut suites: Vec<TestSuite> = Vec::new();
    for run in runs {
        let place = suites.iter().position(|suite| suite.name.as_str() == run.suite).unwrap_or_else(|| {
            suites.push(TestSuite::new(run.suite.as_str()));
            suites.len() - 1
        });
        // The name contains a number and not the seed, so that it stays the same and a server can show the history of a
        // case.
        let mut case = TestCase::new(format!("run {}", suites[place].tests + 1), status(run));
        case.set_classname(format!("whitewater.{}", run.suite)).set_time(run.duration);
        case.set_system_out(format!("seed {}", run.seed));
        suites[place].add_test_case(case);
        let duration = suites[place].time.unwrap_or_default() + run.duration;
        suites[place].set_time(duration);
    }
    let mut report = Report::new("whitewater test-all");
    report.set_time(runs.iter().map(|run| run.duration).sum());
    report.add_test_suites(suites);
    save(&report, path)
}

fn status(run: &Ended) -> TestCaseStatus {
    match Exit::from(i32::from(run.exit_code)) {
        Exit::Valid => TestCaseStatus::success(),
        Exit::Violation => failure("violation", &run.reason, &run.details),
        Exit::Gate | Exit::Nothing => failure("gate", &run.reason, &run.details),
        Exit::Interrupted => skipped(&run.reason),
        _ => error(&run.reason, &run.details),
    }
}
