//! A trial as a source proposes it.

use crate::{
    nemesis::{self, PlannedFault, Round},
    series::Proposal,
    simulation::Job,
    test::{Equipment, RunSpec, Test},
};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "Stored", try_from = "Stored")]
#[non_exhaustive]
pub struct Trial {
    pub test: RunSpec,
    pub faults: Vec<PlannedFault>,
    /// Whether the system has to stay available under the load and the settings.
    pub is_bearable: bool,
    /// The time up to which it repeats an earlier trial, in ns.
    pub(super) prefix_ns: Option<u64>,
}

impl Trial {
    pub(super) fn new(test: RunSpec, faults: Vec<PlannedFault>) -> Trial {
        let test = test.with(|base| Test { nemesis: PlannedFault::families(&faults), ..base });
        Trial { test, faults, is_bearable: true, prefix_ns: None }
    }

    /// Returns a trial with the same settings, and with these faults and this length.
    pub(super) fn with(self, Round { faults, length }: Round) -> Trial {
        let nemesis = PlannedFault::families(&faults);
        let test = self.test.with(|base| Test {
            nemesis,
            time_limit_ms: length.as_millis() as u64,
            walk: None,
            pacing: None,
            ..base
        });
        Trial { test, faults, ..self }
    }

    pub(super) fn pauses_threads(&self) -> bool {
        self.faults.iter().any(|fault| fault.kind.traits.is_inside_code)
    }

    pub(super) fn proposal(self) -> Proposal {
        Proposal::new("trial", (self.test, self.faults))
    }
}

/// Lets a test note its events. A simulation also lists the equipment for its faults, which trials that begin as it does need, too.
pub(super) fn equip(test: &mut RunSpec, faults: &[PlannedFault]) {
    test.notes_events = true;
    if test.deterministic {
        test.equipment = &test.equipment | &nemesis::equipment(test);
        test.awaits_files |= faults.iter().any(PlannedFault::awaits_file);
        if test.awaits_files {
            test.equipment.insert(Equipment::Disks);
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Stored {
    job: Job,
    is_bearable: bool,
    prefix_ns: Option<u64>,
}

impl From<Trial> for Stored {
    fn from(Trial { test, faults, is_bearable, prefix_ns }: Trial) -> Stored {
        let mut job = Job::new(&test, &faults);
        // A job has the paths of a simulation.
        job.test = test;
        Stored { job, is_bearable, prefix_ns }
    }
}

impl TryFrom<Stored> for Trial {
    type Error = String;

    fn try_from(Stored { job, is_bearable, prefix_ns }: Stored) -> Result<Trial, String> {
        job.open().map(|(test, faults)| Trial { test, faults, is_bearable, prefix_ns })
    }
}
