//! Reads an earlier run from its folder, so that it can be repeated.

use crate::{planning, schedule::ScheduleFile};
use std::{
    fs,
    path::{Path, PathBuf},
};
use whitewater_engine::{
    nemesis::{PlannedFault, Targets},
    simulation::Record,
};
use whitewater_model::{
    checker::Results,
    store::{RunDir, folder_of, missing, read_json, read_text},
    test::{RunSpec, StartTime, Test},
};

/// A run, as read from its folder.
#[derive(Clone)]
pub struct Recorded {
    /// The folder of the run, as an absolute path without symbolic links.
    pub folder: PathBuf,
    /// The test, adapted to this program and this machine.
    pub test: RunSpec,
    /// The results, or `None` if the run ended before it was checked.
    results: Option<Results>,
}

impl Recorded {
    /// Reads a run from its folder. New folders are created in `out`, or beside the run if `out` is `None`.
    ///
    /// # Errors
    /// If the folder is not that of a run. The error is a sentence that names the folder and what is missing.
    pub fn read(named: &Path, out: Option<&Path>) -> Result<Recorded, String> {
        let path = folder_of(named);
        if !path.exists() {
            return Err(missing(named));
        }
        let no_run = |why: &str| format!("{} is not the folder of a run: {why}", path.display());
        let folder = fs::canonicalize(&path).map_err(|error| no_run(&error.to_string()))?;
        let run = RunDir::new(folder.as_path());
        let mut test: RunSpec = read_json(&run.test()).map_err(|error| no_run(&error))?;
        if let Some(file) = &mut test.system_file {
            file.text = read_text(&run.system_file()).map_err(|error| no_run(&format!("system.toml: {error}")))?;
        }
        let results = if run.results().exists() {
            Some(read_json(&run.results()).map_err(|error| no_run(&error))?)
        } else {
            None
        };
        test.out = match (out, folder.parent()) {
            (Some(out), _) => out.to_owned(),
            (None, Some(parent)) => parent.to_owned(),
            (None, None) => {
                return Err(no_run("it lies in no folder in which others could be made; name one with --out"));
            }
        };
        test.program = planning::program()?;
        test.program_version = planning::PROGRAM_VERSION.to_owned();
        test.host = planning::host();
        test.start_time = test.start_time.or(test.deterministic.then_some(StartTime::UNRECORDED));
        // The schedule has the times that the faults had in the end.
        (test.pacing, test.clients, test.stops) = (None, None, Vec::new());
        Ok(Recorded { folder, test, results })
    }

    /// Returns the results of the run.
    ///
    /// # Errors
    /// If the run ended before it was checked.
    pub fn results(&self) -> Result<&Results, String> {
        let missing = || format!("{} ended before it was judged: it has no results.json", self.folder.display());
        self.results.as_ref().ok_or_else(missing)
    }

    /// Returns the test and the faults of a replay. Those of a deterministic run are exactly its own.
    ///
    /// # Errors
    /// As for [`Recorded::plan`].
    pub fn again(&self, targets: Targets) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let test = self.test.with(|base| Test { replay_of: Some(self.folder.clone()), ..base });
        match test.deterministic && targets == Targets::Recorded {
            true => Record::read(&RunDir::new(self.folder.as_path()))?.run_spec(&test),
            false => Ok((test, self.plan(targets)?)),
        }
    }

    /// Returns the faults of the run, to inject them again. `targets` determines which nodes and links they hit then.
    ///
    /// # Errors
    /// If the schedule is invalid. The error is a sentence that describes the problem.
    pub fn plan(&self, targets: Targets) -> Result<Vec<PlannedFault>, String> {
        ScheduleFile::read(&RunDir::new(self.folder.as_path()).schedule())?.faults(&self.test, targets)
    }
}
