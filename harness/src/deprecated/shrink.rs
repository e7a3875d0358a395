//! The shrinking of a released test.

use super::series::Series;
use crate::released::Profile;
use std::{path::Path, time::Duration};
use whitewater_engine::nemesis::PlannedFault;
use whitewater_model::{
    checker::Results,
    exit::Failure,
    store::RunDir,
    test::{RunSpec, Test},
};
use whitewater_search::shrink as inner;

pub use whitewater_search::shrink::{
    Batch, Ending, RECOVERY, Scenario, Settings, Shrunk, Step, Symptom, Tempo, Trial, TrialRunner,
    TrialRunner as Laboratory, shrink,
};

pub struct Shrinking {
    pub test: Test,
    pub wanted: Vec<Symptom>,
    pub budget: Duration,
    pub jobs: Option<usize>,
    original: inner::Shrinking,
}

type Found = Result<(Shrunk, Option<RunDir>), Vec<(u64, String)>>;

impl Shrinking {
    pub fn new(
        (test, profile): (Test, &Profile),
        faults: [Vec<PlannedFault>; 2],
        run: (&Path, &Results),
        property: Option<&str>,
    ) -> Result<Shrinking, String> {
        let profile = profile.clone().for_engine(&test);
        inner::Shrinking::new((RunSpec::new(test), &profile), faults, run, property).map(Shrinking::of)
    }

    pub fn run(&mut self, folder: &Path, series: Series, say: fn(&str)) -> Result<Found, Failure> {
        let mut shrinking = self.inner();
        let found = shrinking.run(folder, series.0, say);
        *self = Shrinking::of(shrinking);
        found
    }

    pub fn whole(&self) -> &Scenario {
        self.original.whole()
    }

    /// The caller may have changed the public fields.
    pub fn inner(&self) -> inner::Shrinking {
        let mut shrinking = self.original.clone();
        shrinking.test.base = self.test.clone();
        shrinking.wanted = self.wanted.clone();
        shrinking.budget = self.budget;
        shrinking.jobs = self.jobs;
        shrinking
    }

    fn of(original: inner::Shrinking) -> Shrinking {
        let inner::Shrinking { test, wanted, budget, jobs, .. } = original.clone();
        Shrinking { test: test.base, wanted, budget, jobs, original }
    }
}
