//! The outcome of one test in a series, as commands print it in JSON and as `tests.jsonl` has it.

use super::{Ended, Proposal};
use crate::{
    checker::Results,
    exit::{Exit, Failure},
    history::Effect,
    symptom::Symptom,
};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Outcome {
    pub workload: String,
    pub nemesis: String,
    pub seed: u64,
    pub exit: Exit,
    /// The reason for the exit code, as a sentence.
    pub reason: String,
    /// The most conclusive of the symptoms that the series looks for.
    pub symptom: Option<Symptom>,
    /// The time at which that symptom was seen, in seconds since the start of the workload, if it is known.
    pub time_s: Option<f64>,
    /// The time during which clients worked, in ns.
    pub duration: u64,
    /// The number of successful operations.
    pub operations: u64,
    /// The number of faults that took effect.
    pub faults: u64,
    /// The command that repeats the test.
    pub reproduce: String,
    /// The folder of the run, if it is kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<PathBuf>,
    /// The results, while the strategy observes the outcome. A test that could not be run has none.
    #[serde(skip)]
    pub results: Option<Box<Results>>,
}

impl Outcome {
    pub(super) fn new(
        Proposal { test, nemesis, .. }: &Proposal,
        ended: Ended,
        wanted: &dyn Fn(&Symptom) -> bool,
    ) -> Outcome {
        let (exit, reason, results, folder) = match ended {
            Ok((results, run)) => {
                (Exit::of(&results), results.reason.clone(), Some(results), Some(run.path().to_owned()))
            }
            Err((exit, reason)) => (exit, reason, None, None),
        };
        let (symptom, time) = results.iter().flat_map(Symptom::all).find(|(symptom, _)| wanted(symptom)).unzip();
        let operations = results.iter().flat_map(|results| results.stats.operations.values());
        let faults = results.iter().flat_map(|results| &results.faults);
        Outcome {
            workload: test.workload.clone(),
            nemesis: nemesis.clone(),
            seed: test.seed,
            exit,
            reason,
            symptom,
            time_s: time.flatten().map(|ns| ns as f64 / 1e9),
            duration: results.as_ref().map_or(0, |results| results.stats.duration),
            operations: operations.filter_map(|outcomes| outcomes.get("ok")).sum(),
            faults: faults.filter(|fault| fault.evidence.effect == Effect::Installed).count() as u64,
            reproduce: test.reproduce.clone(),
            folder,
            results: results.map(Box::new),
        }
    }

    /// Returns the results of an observed outcome.
    ///
    /// # Errors
    /// If its test could not be run.
    pub fn judged(&self) -> Result<&Results, Failure> {
        self.results.as_deref().ok_or_else(|| Failure { exit: self.exit, text: self.reason.clone() })
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        self.exit == Exit::Interrupted || self.results.as_ref().is_some_and(|results| results.obstacles.interrupted)
    }

    /// Returns a short text, such as `raft-safety: Durability after 0.9 s` or `nothing found`.
    pub fn phrase(&self) -> String {
        match (&self.symptom, self.time_s) {
            (Some(symptom), Some(time)) => format!("{} after {time:.1} s", symptom.phrase()),
            (Some(symptom), None) => symptom.phrase(),
            (None, _) if self.exit == Exit::Valid => "nothing found".to_owned(),
            (None, _) => format!("exit code {}: {}", self.exit.code(), self.reason),
        }
    }
}
