//! The deterministic run that one call of `explain` replays. The replays share its budget and its kept setups.

use super::host::TimedHost;
use crate::{
    Failure,
    cli::ExplainOptions,
    commands::replay::with_placeholders_if_exact,
    exit::Exit,
    interrupt::{self, is_interrupted},
};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tempfile::TempDir;
use whitewater_engine::{
    nemesis::{PlannedFault, Targets},
    simulation::{Record, Setups, Variation},
};
use whitewater_model::{
    checker::Results,
    store::RunDir,
    test::{RunSpec, SystemFile, Test},
};
use whitewater_plan::recorded::Recorded;
use whitewater_search::{
    replays::{Replay, Replays},
    series::{Keep, Proposal, Series},
};

const BUDGET: Duration = Duration::from_secs(120);

pub struct Original {
    pub run: RunDir,
    pub test: RunSpec,
    pub faults: Vec<PlannedFault>,
    pub record: Record,
    pub results: Results,
    pub host: TimedHost,
    pub setups: Setups,
    /// It has the folders of the replays.
    folder: TempDir,
    is_verbose: bool,
}

impl Original {
    pub fn open(run: &RunDir, options: &ExplainOptions) -> Result<Original, Failure> {
        let budget = options.budget.map(|budget| budget.0);
        let record = Record::read(run).map_err(Failure::bad_input)?;
        let mut recorded = Recorded::read(run.path(), None).map_err(Failure::bad_input)?;
        if budget.is_none() {
            check_origin(&record, &recorded)?;
        }
        let results = recorded.results().map_err(Failure::bad_input)?.clone();
        if let Some(project) = recorded.use_project(None).map_err(Failure::bad_input)? {
            eprintln!("{project}");
        }
        let (test, faults) = recorded.again(Targets::Recorded).map_err(Failure::bad_input)?;
        let begun = Instant::now();
        let test = with_placeholders_if_exact(test, &faults, &recorded);
        // A timeline may have secrets.
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        let folder = tempfile::Builder::new().permissions(private).tempdir().map_err(Failure::machine)?;
        Ok(Original {
            run: run.clone(),
            test,
            faults,
            record,
            results,
            host: TimedHost { begun, budget: budget.unwrap_or(BUDGET) },
            setups: Setups::default(),
            folder,
            is_verbose: options.verbose,
        })
    }

    /// Prints the result of one replay, if the user wants details.
    pub fn tell(&self, line: &str) {
        if self.is_verbose {
            eprintln!("{line}");
        }
    }

    /// Returns the test of the run with these faults.
    pub fn proposal(&self, faults: &[PlannedFault]) -> Proposal {
        let test = self.test.with(|base| Test { out: self.folder.path().to_owned(), ..base });
        Proposal::new("replay", (test, faults.to_vec()))
    }

    /// Returns a replay that has results, or `None` if the budget ends first.
    pub fn replay(&self, proposal: Proposal, variation: &Variation) -> Result<Option<Replay>, Failure> {
        if self.host.time_left().is_zero() {
            return Ok(None);
        }
        let replay = self.driver()?.run(proposal, variation);
        check_interruption()?;
        if let Some(replay) = &replay {
            replay.outcome.judged()?;
        }
        Ok(replay)
    }

    fn driver(&self) -> Result<Replays, Failure> {
        let mut series = Series::new(Arc::new(self.host), interrupt::listen()?, Keep::All).map_err(Failure::machine)?;
        series.setups = self.setups.clone();
        Ok(Replays::new(series))
    }
}

pub fn check_interruption() -> Result<(), Failure> {
    if is_interrupted() {
        return Err(Failure { exit: Exit::Interrupted, text: "the replays were interrupted".to_owned() });
    }
    Ok(())
}

/// A replay starts the programs that the files of the run name, so a stranger's run needs the user's consent.
fn check_origin(record: &Record, recorded: &Recorded) -> Result<(), Failure> {
    let is_at_hand = |file: &SystemFile| whitewater_plan::system_source::has_text(&file.path, &file.text);
    if !record.is_of_this_machine() || !recorded.test.system_file.iter().all(is_at_hand) {
        return Err(Failure::bad_input(
            "the run is from another machine, or its system file has changed; with --budget, replays start its programs here",
        ));
    }
    Ok(())
}
