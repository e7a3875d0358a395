//! All that a search knows, as `search.json` has it. The file is replaced after each trial, so a search can go on from it.

use crate::{config::Span, exit::Exit, recorded};
use harness::{
    search::{Coverage, Signature},
    shrink::Symptom,
    statistics::Rate,
    store::replace_json,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
};

const FILE: &str = "search.json";
const VERSION: u32 = 1;

#[derive(Debug, Serialize, Deserialize)]
pub struct State {
    pub version: u32,
    pub system: String,
    /// The seed of the first trial. Each further one has the next number.
    pub seed: u64,
    /// The number of trials that have begun.
    pub trials: u64,
    /// The time of this search and of those that it continues, in seconds.
    pub spent_s: f64,
    /// The time from the beginning to the end of all trials, and the part of it in which clients worked, in seconds.
    pub trials_s: f64,
    pub workloads_s: f64,
    pub profile: Option<Profile>,
    pub coverage: Coverage,
    pub findings: Vec<Finding>,
    /// The number of findings so far, with those that turned out to be others.
    pub last_number: u32,
    /// The trials without a verdict, by their exit code: how many there were, and the reason of the last one.
    pub undecided: BTreeMap<u8, (u64, String)>,
    /// The missed limits that are no findings: they did not come back alone, or there was no time to try that.
    pub unconfirmed: u64,
}

/// What the first trials have measured.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Profile {
    /// The time of a trial outside of its workload.
    pub overhead: Span,
    pub fail_over: Span,
    /// Operations per second.
    pub greatest_rate: f64,
    /// The number of clusters that fit on this machine.
    pub jobs: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub number: u32,
    pub signature: Signature,
    /// The symptom of the saved run.
    pub symptom: Symptom,
    /// The symptoms of all trials that showed the finding.
    pub symptoms: BTreeSet<String>,
    pub summary: String,
    /// The number of trials that showed it.
    pub trials: u64,
    /// The time of the search at which it was first seen, in seconds.
    pub first_s: f64,
    /// How often the saved test showed it again; `None` before the first replay.
    pub replays: Option<Rate>,
    pub is_shrunk: bool,
    pub is_accepted: bool,
    /// The number of faults in the saved test.
    pub faults: usize,
    /// The command that runs the saved test.
    pub reproduce: String,
}

impl Finding {
    pub fn folder(&self, search: &Path) -> PathBuf {
        search.join("findings").join(self.number.to_string())
    }

    pub fn exit(&self) -> Exit {
        match (self.is_accepted, self.symptom.is_safety()) {
            (true, _) => Exit::Valid,
            (false, true) => Exit::Violation,
            (false, false) => Exit::Gate,
        }
    }
}

impl State {
    pub fn new(system: String, seed: u64) -> State {
        State {
            version: VERSION,
            system,
            seed,
            trials: 0,
            spent_s: 0.0,
            trials_s: 0.0,
            workloads_s: 0.0,
            profile: None,
            coverage: Coverage::default(),
            findings: Vec::new(),
            last_number: 0,
            undecided: BTreeMap::new(),
            unconfirmed: 0,
        }
    }

    /// # Errors
    /// If the folder has no search of this system.
    pub fn read(folder: &Path, system: &str) -> Result<State, String> {
        match recorded::read::<State>(&folder.join(FILE))? {
            state if state.version != VERSION => Err(format!("version {} of {FILE} is not known", state.version)),
            state if state.system != system => Err(format!("this search tested {}, and not {system}", state.system)),
            state => Ok(state),
        }
    }

    pub fn save(&self, folder: &Path) -> io::Result<()> {
        replace_json(&folder.join(FILE), self)
    }

    /// Returns the exit code, with its reason.
    pub fn verdict(&self) -> (Exit, String) {
        let open = self.findings.iter().filter(|finding| !finding.is_accepted).count();
        let accepted = match self.findings.len() - open {
            0 => String::new(),
            count => format!(", besides {count} accepted"),
        };
        let undecided: u64 = self.undecided.values().map(|(count, _)| count).sum();
        let faults = || self.coverage.faults.values();
        match self.findings.iter().map(Finding::exit).max().unwrap_or(Exit::Valid) {
            Exit::Valid if 2 * undecided > self.trials => {
                (Exit::Nothing, format!("{undecided} of {} trials gave no verdict", self.trials))
            }
            Exit::Valid if self.trials <= 2 => (Exit::Nothing, "the budget ended before the search began".to_owned()),
            Exit::Valid if faults().count() > 0 && faults().all(|tally| tally.worked == 0) => {
                (Exit::Nothing, "no fault took effect".to_owned())
            }
            Exit::Valid => (Exit::Valid, format!("no finding in {} trials{accepted}", self.trials)),
            exit => (
                exit,
                format!(
                    "{} in {} trials{accepted}",
                    reports::text::plural(open as u64, "finding", "findings"),
                    self.trials
                ),
            ),
        }
    }
}
