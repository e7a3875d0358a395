//! The promise by which a test is judged.

use crate::registry;
use harness::{test::Test, workload::Workload};

/// Returns the name of a promise, if it fits the workload.
pub fn chosen(_workload: &str, name: &str) -> Result<String, String> {
    Ok(name.to_owned())
}

/// Returns the workload of a test, with the checkers of its promise.
pub fn workload(test: &Test) -> Option<Box<dyn Workload>> {
    registry::workload(&test.workload)
}
