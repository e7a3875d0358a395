//! Reads all files that a test depends on once, and then plans any number of tests from them.

use harness::{
    nemesis::PlannedFault,
    released::{SystemAdapter, released_system},
    system::System,
    test::Test,
};
use std::sync::Arc;
use whitewater_plan::{self as inner, Options, TestOptions, system_defaults::SystemDefaults};

/// The settings that the user has chosen, and their system.
pub struct Planner {
    pub system: Arc<dyn System>,
    pub defaults: SystemDefaults,
    /// The names of the settings on the command line, in the configuration file and in the schedule.
    pub chosen: Vec<String>,
    original: inner::Planner,
}

impl Planner {
    /// # Errors
    /// If a file is invalid. The error is a sentence that names the file, its line and the nearest valid choice.
    pub fn new(options: &TestOptions) -> Result<Planner, String> {
        let original = inner::Planner::new(&Options::new(options.clone()))?;
        let inner::Planner { system, defaults, chosen, .. } = original.clone();
        Ok(Planner { system: released_system(system), defaults, chosen, original })
    }

    /// Returns the settings that hold unless a variant changes them.
    pub fn settings(&self) -> &TestOptions {
        self.original.settings()
    }

    /// Returns the test in which `changes` replace the settings of the user. It has no faults from a schedule.
    ///
    /// # Errors
    /// If a setting is invalid. The error is a sentence that names the option and the nearest valid choice.
    pub fn test(&self, changes: &TestOptions) -> Result<Test, String> {
        Ok(self.inner().test(&Options::new(changes.clone()))?.base)
    }

    /// Returns that test and the faults to inject: those of the schedule if there is one, or else drawn ones.
    ///
    /// # Errors
    /// As for [`Planner::test`], and if the schedule does not fit the test.
    pub fn plan(&self, changes: &TestOptions) -> Result<(Test, Vec<PlannedFault>), String> {
        self.inner().plan(&Options::new(changes.clone())).map(|(test, faults)| (test.base, faults))
    }

    /// The caller may have changed the public fields.
    fn inner(&self) -> inner::Planner {
        let mut planner = self.original.clone();
        planner.system = Arc::new(SystemAdapter::new(Arc::clone(&self.system)));
        planner.defaults = self.defaults.clone();
        planner.chosen = self.chosen.clone();
        planner
    }
}

/// Returns the only test of these options.
///
/// # Errors
/// See [`Planner::new`] and [`Planner::test`].
pub fn test(options: &TestOptions) -> Result<Test, String> {
    Planner::new(options)?.test(&TestOptions::default())
}

/// Returns that test with its faults.
///
/// # Errors
/// See [`Planner::new`] and [`Planner::plan`].
pub fn plan(options: &TestOptions) -> Result<(Test, Vec<PlannedFault>), String> {
    Planner::new(options)?.plan(&TestOptions::default())
}
