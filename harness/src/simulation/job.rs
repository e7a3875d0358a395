//! A test with its faults, in the form in which it enters a simulation.

use super::{PROGRAM, RUNS};
use crate::{
    nemesis::{self, PlannedFault, ScheduledFault},
    test::{Printed, StartTime, Test, User},
    timeline::Marks,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, path::PathBuf};

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Job {
    pub test: Test,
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
    pub fn new(test: &Test, faults: &[PlannedFault]) -> Job {
        let inside = Test { out: RUNS.into(), program: PROGRAM.into(), ..Test::default() };
        Job {
            test: test.clone().placed_as(&inside),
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
    pub fn before_cues(test: &Test, faults: &[PlannedFault]) -> Job {
        let equipment = &test.equipment | &nemesis::equipment(test);
        let awaits_files = test.awaits_files || faults.iter().any(PlannedFault::awaits_file);
        let (nemesis, time_limit_ms, later_seed) = Default::default();
        Job::new(&Test { equipment, awaits_files, nemesis, time_limit_ms, later_seed, ..test.clone() }, &[])
    }

    pub fn open(&self) -> Result<(Test, Vec<PlannedFault>), String> {
        let Job { awaits_files, notes_events, later_seed, .. } = *self;
        let mut test = Test { awaits_files, notes_events, later_seed, ..self.test.clone() };
        test.system_file.iter_mut().for_each(|file| file.text.clone_from(&self.system_text));
        test.set_printed(self.printed);
        test.second_mounts.clone_from(&self.second_mounts);
        let faults = (1..).zip(&self.faults).map(|(number, fault)| fault.unchecked(&test, number));
        faults.collect::<Result<_, _>>().map(|faults| (test, faults))
    }
}

impl Test {
    /// Returns this test with the inputs that it leaves to the real machine.
    pub(super) fn completed(self) -> Test {
        let start_time = Some(self.start_time.unwrap_or_else(StartTime::usual));
        Test { start_time, user: Some(self.user.unwrap_or_else(User::usual)), ..self }
    }

    /// Returns this test with the fields of another one that say where and why it runs.
    pub(super) fn placed_as(self, other: &Test) -> Test {
        let Test { out, program, program_version, reproduce, replay_of, host, packing, .. } = other.clone();
        Test { out, program, program_version, reproduce, replay_of, host, packing, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{FAMILIES, plan_for},
        system::{System, etcd::EtcdSystem, raft::RaftSystem},
        test::Pacing,
    };

    #[test]
    fn each_drawn_fault_enters_a_simulation_unchanged() {
        for (seed, system) in (0..12).zip([&RaftSystem as &dyn System, &EtcdSystem].into_iter().cycle()) {
            let (nemesis, pacing) =
                (FAMILIES.iter().map(|it| it.name.to_owned()).collect(), (seed < 4).then_some(Pacing::Open));
            let test = Test { seed, nemesis, pacing, swarm: seed > 7, time_limit_ms: 20_000, ..Test::example() };
            let faults = plan_for(system, &test);
            let text = serde_json::to_string(&Job::new(&test, &faults)).expect("JSON");
            let (opened, again) = serde_json::from_str::<Job>(&text).expect("a job").open().expect("faults");
            assert!(!faults.is_empty() && opened.placed_as(&test) == test && again.len() == faults.len());
            again.iter().zip(&faults).for_each(|(again, fault)| assert_eq!(again, fault));
        }
    }
}
