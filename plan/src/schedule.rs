//! Reads schedules. A file that begins with `{` is JSON, any other is TOML.

use harness::{
    nemesis::{PlannedFault, Round, Targets},
    test::Test,
};
use serde_json::Value;
use whitewater_model::test::RunSpec;
use whitewater_plan as inner;

/// Returns the faults for a test from a parsed schedule.
///
/// # Errors
/// If the schedule is invalid. The error is a sentence that names the fault and its field, and the nearest valid choice.
pub fn parse(value: Value, test: &Test, targets: Targets) -> Result<Vec<PlannedFault>, String> {
    inner::schedule::parse(value, &RunSpec::new(test.clone()), targets)
}

/// Returns the text of a schedule that has all settings of its test, with a comment at the top.
///
/// # Errors
/// If a setting cannot be written as TOML.
pub fn with_settings(comment: &str, test: &Test, (round, rounds): (&Round, u32)) -> Result<String, String> {
    inner::schedule::with_settings(comment, &RunSpec::new(test.clone()), (round, rounds))
}
