//! A test with its faults, in the form in which it enters a simulation.

use super::{PROGRAM, RUNS};
use crate::{
    marks::Marks,
    nemesis::{self, PlannedFault, ScheduledFault},
    test::{Printed, RunSpec, Test},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, path::PathBuf};

#[derive(Clone, Serialize, Deserialize)]
pub struct Job {
    pub test: RunSpec,
    /// The faults as they were planned. `schedule.json` has the times that they had in the end.
    faults: Vec<ScheduledFault>,
    // These parts of a test are not in its JSON.
    pub system_text: String,
    awaits_files: bool,
    notes_events: bool,
    printed: Printed,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    later_seed: Option<(u64, u64)>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    second_mounts: BTreeMap<PathBuf, PathBuf>,
    #[serde(default, skip_serializing_if = "Marks::is_empty")]
    pub marks: Marks,
}

impl Job {
    pub fn new(test: &RunSpec, faults: &[PlannedFault]) -> Job {
        let inside = Test { out: RUNS.into(), program: PROGRAM.into(), ..Test::default() };
        Job {
            test: test.with(|base| base.placed_as(&inside)),
            faults: faults.iter().map(ScheduledFault::of).collect(),
            system_text: test.system_file.as_ref().map(|file| file.text.clone()).unwrap_or_default(),
            awaits_files: test.awaits_files,
            notes_events: test.notes_events,
            printed: test.printed(),
            later_seed: test.later_seed,
            second_mounts: test.second_mounts.clone(),
            marks: Marks::default(),
        }
    }

    /// Returns the job without all that cues tell the runner later.
    pub fn before_cues(test: &RunSpec, faults: &[PlannedFault]) -> Job {
        let equipment = &test.equipment | &nemesis::equipment(test);
        let awaits_files = test.awaits_files || faults.iter().any(PlannedFault::awaits_file);
        let (nemesis, time_limit_ms, later_seed) = Default::default();
        let mut start = test.with(|base| Test { equipment, awaits_files, nemesis, time_limit_ms, later_seed, ..base });
        start.branch_seed = None;
        Job::new(&start, &[])
    }

    pub fn open(&self) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let Job { awaits_files, notes_events, later_seed, .. } = *self;
        let mut test = self.test.with(|base| Test { awaits_files, notes_events, later_seed, ..base });
        test.system_file.iter_mut().for_each(|file| file.text.clone_from(&self.system_text));
        test.set_printed(self.printed);
        test.second_mounts.clone_from(&self.second_mounts);
        let faults = (1..).zip(&self.faults).map(|(number, fault)| fault.unchecked(&test, number));
        faults.collect::<Result<_, _>>().map(|faults| (test, faults))
    }
}
