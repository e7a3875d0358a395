//! The interface through which a search gets its tests. It hides the user's options and the formats of their files.

use crate::{
    nemesis::{PlannedFault, Round},
    test::RunSpec,
};
use std::{path::Path, time::Duration};

/// Makes the tests of one variant of a system. Its errors are sentences for the user.
pub trait Planner {
    /// Returns whether a search may vary the setting with this name. The user or the variant has chosen the others.
    fn is_free(&self, setting: &str) -> bool;
    /// Returns the test with these settings, as far as they are free, and the faults that its nemeses inject.
    fn plan(&self, settings: Settings) -> Result<(RunSpec, Vec<PlannedFault>), String>;
    /// Returns the test of the run in this folder, and its faults.
    fn recorded(&self, run: &Path) -> Result<(RunSpec, Round), String>;
    /// Returns the text of a file that repeats a test with so many rounds. It begins with this comment.
    fn test_file(
        &self,
        comment: &str,
        test: &RunSpec,
        rounds: (&Round, u32),
        rules: &TestRules,
    ) -> Result<String, String>;
    /// Returns one run of such a file, as the user would get it with this seed.
    fn saved_test(&self, _file: &Path, _seed: u64) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        Err("this planner cannot read its files".to_owned())
    }
    /// Returns the words with which the user starts the program.
    fn start_command(&self) -> &str;
}

/// The fields of a saved test that tell `whitewater test` how to repeat and judge its runs.
#[derive(Clone, Debug)]
pub struct TestRules {
    /// The greatest number of runs.
    pub runs: u32,
    /// The nemeses without whose effect a run can still be valid.
    pub optional_nemeses: Vec<String>,
}

impl TestRules {
    pub const ONE_RUN: TestRules = TestRules { runs: 1, optional_nemeses: Vec::new() };
}

/// The settings that a search has drawn for a trial. `None` leaves a setting as it is.
#[derive(Debug, Default)]
pub struct Settings {
    /// These four hold even if they are not free.
    pub seed: u64,
    pub workload: Option<String>,
    pub nemeses: Vec<String>,
    pub time_limit: Option<Duration>,
    pub nemesis_interval: Option<Duration>,
    pub nodes: Option<usize>,
    pub clients: Option<usize>,
    /// Operations per second; 0 for no limit.
    pub rate: Option<f64>,
    pub reads: Option<String>,
    /// The least and the greatest timeout.
    pub election_timeout_ms: Option<(u64, u64)>,
    pub snapshot_bytes: Option<u64>,
    pub value_bytes: Option<u64>,
}
