//! `junit.xml`: the results in the format that continuous integration servers read, for one run or for several.

mod matrix;
mod run;

pub use matrix::{Ended, write_all};
pub use run::write;

use crate::{ReportError, write};
use quick_junit::{NonSuccessKind, Report, TestCaseStatus};
use std::path::Path;

fn save(report: &Report, path: &Path) -> Result<(), ReportError> {
    let text =
        report.to_string().map_err(|error| ReportError::Junit { path: path.to_owned(), reason: error.to_string() })?;
    // The schema of Jenkins' xUnit plugin allows this attribute for each suite, but not for the root element, which
    // comes first.
    let text = text.replacen(&format!(" skipped=\"{}\"", report.skipped), "", 1);
    // XML forbids these two besides the control characters, which `quick_junit` removes.
    let text = text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
    write::atomically(path, text.as_bytes()).map_err(|source| ReportError::Write { path: path.to_owned(), source })
}

fn skipped(message: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::skipped();
    status.set_message(message);
    status
}

fn failure(kind: &str, message: &str, description: &str) -> TestCaseStatus {
    non_success(NonSuccessKind::Failure, kind, message, description)
}

fn error(message: &str, description: &str) -> TestCaseStatus {
    non_success(NonSuccessKind::Error, "unknown", message, description)
}

fn non_success(kind: NonSuccessKind, name: &str, message: &str, description: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_type(name).set_message(message);
    if !description.is_empty() {
        status.set_description(description);
    }
    status
}
