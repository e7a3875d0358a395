//! Methods that only earlier releases documented. See docs/reference/compatibility.md.

use crate::{
    bugs::{Row, Runs},
    maelstrom::NodeTestOptions,
    recipe::Recipe,
};
use harness::{exit::Failure, nemesis::PlannedFault, series::Series, test::Test};
use std::path::Path;

impl Runs {
    #[deprecated]
    pub fn measure(&self, series: &mut Series, bugs: &[String], workloads: &[String]) -> Result<Vec<Row>, Failure> {
        self.rows(series, bugs, workloads)
    }
}

impl NodeTestOptions {
    #[deprecated]
    pub fn plan(&self, seed: Option<u64>) -> Result<(Test, Vec<PlannedFault>), String> {
        self.run_spec(seed).map(|(test, faults)| (test.base, faults))
    }
}

impl Recipe {
    #[deprecated]
    pub fn plan(&self, has_bug: bool, seed: u64, out: &Path) -> Result<(Test, Vec<PlannedFault>), String> {
        self.run_spec(has_bug, seed, out).map(|(test, faults)| (test.base, faults))
    }
}
