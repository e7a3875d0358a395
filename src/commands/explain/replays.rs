//! The replays of a deterministic run that one call of `explain` makes. They share its budget.

use crate::{
    Failure,
    commands::{carry_out::interruptible, replay::with_placeholders_if_exact},
    exit::Exit,
    interrupt::is_interrupted,
};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use whitewater_engine::{
    nemesis::{PlannedFault, Targets},
    simulation::{Record, Simulated},
};
use whitewater_model::{
    checker::Results,
    store::{RunDir, read_json},
    test::{RunSpec, SystemFile, Test},
};
use whitewater_plan::recorded::Recorded;

const BUDGET: Duration = Duration::from_secs(120);

pub struct Replays {
    pub run: RunDir,
    pub test: RunSpec,
    pub faults: Vec<PlannedFault>,
    pub record: Record,
    pub results: Results,
    pub budget: Duration,
    begun: Instant,
    is_verbose: bool,
}

/// A replay that has ended. Its folder is deleted with it.
pub struct Replay {
    pub run: RunDir,
    _folder: TempDir,
}

impl Replays {
    pub fn open(run: &RunDir, budget: Option<Duration>, is_verbose: bool) -> Result<Replays, Failure> {
        let record = Record::read(run).map_err(Failure::bad_input)?;
        let mut recorded = Recorded::read(run.path(), None).map_err(Failure::bad_input)?;
        if budget.is_none() {
            check_origin(run, &recorded)?;
        }
        let results = recorded.results().map_err(Failure::bad_input)?.clone();
        if let Some(project) = recorded.use_project(None).map_err(Failure::bad_input)? {
            eprintln!("{project}");
        }
        let (test, faults) = recorded.again(Targets::Recorded).map_err(Failure::bad_input)?;
        let begun = Instant::now();
        let test = with_placeholders_if_exact(test, &faults, &recorded);
        Ok(Replays {
            run: run.clone(),
            test,
            faults,
            record,
            results,
            budget: budget.unwrap_or(BUDGET),
            begun,
            is_verbose,
        })
    }

    /// Prints the result of one replay, if the user wants details.
    pub fn tell(&self, line: &str) {
        if self.is_verbose {
            eprintln!("{line}");
        }
    }

    pub fn time_left(&self) -> Duration {
        self.budget.saturating_sub(self.begun.elapsed())
    }

    /// Returns `None` if the budget ends first.
    pub fn simulate(
        &self,
        start: impl FnOnce(RunSpec) -> Result<Simulated, Failure>,
    ) -> Result<Option<Replay>, Failure> {
        // A timeline may have secrets.
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        let folder = tempfile::Builder::new().permissions(private).tempdir().map_err(Failure::machine)?;
        let test = self.test.with(|base| Test { out: folder.path().to_owned(), ..base });
        let ended = interruptible(async |interrupt| {
            let mut simulated = start(test)?;
            let followed = tokio::time::timeout(self.time_left(), simulated.follow(&[], interrupt)).await;
            followed.ok().map(|followed| followed.map(|_| simulated.run.clone())).transpose()
        });
        check_interruption()?;
        Ok(ended?.map(|run| Replay { run, _folder: folder }))
    }
}

pub fn check_interruption() -> Result<(), Failure> {
    match is_interrupted() {
        true => Err(Failure { exit: Exit::Interrupted, text: "the replays were interrupted".to_owned() }),
        false => Ok(()),
    }
}

/// A replay starts the programs that the files of the run name, so a stranger's run needs the user's consent.
fn check_origin(run: &RunDir, recorded: &Recorded) -> Result<(), Failure> {
    let made_on = read_json::<RunSpec>(&run.test()).map_err(Failure::bad_input)?.base.host;
    let is_at_hand = |file: &SystemFile| whitewater_plan::system_source::has_text(&file.path, &file.text);
    if made_on != recorded.test.host || !recorded.test.system_file.iter().all(is_at_hand) {
        return Err(Failure::bad_input(
            "the run is from another machine, or its system file has changed; with --budget, replays start its programs here",
        ));
    }
    Ok(())
}
