//! All that a search knows, as `search.json` has it. The file is replaced after each trial, so a search can go on from it.

use crate::{commands::test_all::Slice, config::Span, exit::Exit, plan, recorded};
use harness::{
    search::{Coverage, Signature, Suspect},
    shell::quote,
    shrink::Symptom,
    statistics::Rate,
    store::{RunDir, replace_json},
};
use reports::text::from_here;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
};

pub const FILE: &str = "search.json";
const VERSION: u32 = 1;

#[derive(Debug, Serialize, Deserialize)]
pub struct State {
    pub version: u32,
    pub system: String,
    /// The seed of the first trial. Each further one has the next number.
    pub seed: u64,
    /// The part of a search on several machines that this one is.
    #[serde(default)]
    pub slice: Option<Slice>,
    /// Whether the search has used its budget, or has ended at a finding.
    #[serde(default)]
    pub is_finished: bool,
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
    /// The time from the restart of a node to its first answer.
    #[serde(default)]
    pub restart: Option<Span>,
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
    /// How often its faults showed it again; `None` before the first replay.
    pub replays: Option<Rate>,
    pub is_shrunk: bool,
    pub is_accepted: bool,
    /// The number of faults in the saved test, and how often it repeats them.
    pub faults: usize,
    #[serde(default)]
    pub rounds: u32,
    /// The command that runs the saved test.
    pub reproduce: String,
}

impl Finding {
    pub fn new(number: u32, Suspect { signature, symptom, summary, .. }: &Suspect, first_s: f64) -> Finding {
        Finding {
            number,
            signature: signature.clone(),
            symptom: symptom.clone(),
            symptoms: [symptom.to_string()].into(),
            summary: summary.clone(),
            trials: 1,
            first_s,
            replays: None,
            is_shrunk: signature.nemeses.is_empty(),
            is_accepted: false,
            faults: 0,
            rounds: 1,
            reproduce: String::new(),
        }
    }

    /// Sets the command that runs the test in this folder of the finding. The report of its run shows it, too.
    pub fn name_command(&mut self, folder: &Path) -> Result<(), String> {
        let (run, file) = (RunDir::new(folder.join("run")), folder.join("test.toml"));
        let seed = recorded::read::<Value>(&run.test())?["seed"].take();
        self.reproduce = format!("{} test --schedule {} --seed {seed}", plan::start_command(), quote(from_here(&file)));
        for path in [run.test(), run.results()] {
            let mut content: Value = recorded::read(&path)?;
            content["reproduce"] = self.reproduce.as_str().into();
            replace_json(&path, &content).map_err(|error| format!("{}: {error}", path.display()))?;
        }
        Ok(())
    }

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
            slice: None,
            is_finished: true,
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
    /// If the folder has no search, or one of another system than the given one.
    pub fn read(folder: &Path, system: Option<&str>) -> Result<State, String> {
        let state: State = recorded::read(&folder.join(FILE))?;
        match system.filter(|system| *system != state.system) {
            _ if state.version != VERSION => Err(format!("version {} of {FILE} is not known", state.version)),
            Some(system) => Err(format!("this search tested {}, and not {system}", state.system)),
            None => Ok(state),
        }
    }

    /// Joins the findings that this one explains, or that explain it. Returns those that are gone, each with the number of
    /// the one that has taken its place.
    pub fn join(&mut self, number: u32) -> Vec<(Finding, u32)> {
        let Some(finding) = self.findings.iter().find(|finding| finding.number == number) else { return Vec::new() };
        let causes = self.findings.iter().filter(|it| it.signature.explains(&finding.signature));
        let simplest = causes.min_by_key(|it| (it.signature.nemeses.len(), !it.is_shrunk, it.replays.is_none()));
        let Finding { number, signature, .. } = simplest.unwrap_or(finding).clone();
        let is_same = |other: &mut Finding| other.number != number && signature.explains(&other.signature);
        let gone: Vec<Finding> = self.findings.extract_if(.., is_same).collect();
        for kept in self.findings.iter_mut().filter(|finding| finding.number == number) {
            for same in &gone {
                (kept.trials, kept.first_s) = (kept.trials + same.trials, kept.first_s.min(same.first_s));
                kept.is_accepted &= same.is_accepted;
                kept.symptoms.extend(same.symptoms.clone());
            }
        }
        gone.into_iter().map(|same| (same, number)).collect()
    }

    /// Adds a search that ran at the same time. Its findings get the next numbers, in their order.
    pub fn add(&mut self, other: State) {
        (self.trials, self.unconfirmed) = (self.trials + other.trials, self.unconfirmed + other.unconfirmed);
        (self.trials_s, self.workloads_s) = (self.trials_s + other.trials_s, self.workloads_s + other.workloads_s);
        (self.spent_s, self.is_finished) = (self.spent_s.max(other.spent_s), self.is_finished && other.is_finished);
        self.profile = self.profile.take().or(other.profile);
        self.coverage.merge(other.coverage);
        for (code, (count, reason)) in other.undecided {
            self.undecided.entry(code).or_insert((0, reason)).0 += count;
        }
        for finding in other.findings {
            self.last_number += 1;
            self.findings.push(Finding { number: self.last_number, ..finding });
            self.join(self.last_number);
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
            Exit::Valid if !self.is_finished => {
                (Exit::Interrupted, format!("not finished; no finding in {} trials{accepted}", self.trials))
            }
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
