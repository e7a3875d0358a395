//! The trials that a search keeps. Each is a folder with a run, and with a test that repeats it.

use crate::{
    copy::{copy_file, copy_folder},
    exit::Failure,
    nemesis::{PlannedFault, Round, for_schedule},
    search::{Search, Space, State, TestRules},
    series::Proposal,
    shell::{from_here, quote},
    simulation::pack::Manifest,
    store::{RunDir, read_json, replace_json},
    test::{RunSpec, Test},
};
use serde_json::Value;
use std::{
    fs, io,
    path::{Path, PathBuf},
};

pub const RUN: &str = "run";
pub const TEST: &str = "test.toml";

pub(super) fn trouble(path: &Path) -> impl Fn(io::Error) -> Failure {
    move |error| Failure::trouble(format!("{}: {error}", path.display()))
}

/// Returns the run in the output folder of one trial. A trial that has failed does not name it.
pub fn run_in(out: &Path) -> Option<PathBuf> {
    let mut entries = fs::read_dir(out).ok()?.flatten();
    entries.find(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())).map(|entry| entry.path())
}

/// Makes a run that of this folder. Several symptoms may need the same run, so its files are linked and not moved.
pub fn keep_run(run: &Path, folder: &Path) -> Result<(), Failure> {
    let _absent = fs::remove_dir_all(folder.join(RUN));
    let link = |from: &Path, to: &Path| fs::hard_link(from, to).or_else(|_| copy_file(from, to));
    copy_folder(run, &folder.join(RUN), &link).map_err(trouble(folder))
}

pub fn copy(from: &Path, to: &Path) -> Result<(), Failure> {
    copy_folder(from, to, &copy_file).map_err(trouble(from))
}

/// Copies the run and the test of a finding's case, without the folders of its other cases.
pub fn copy_case(from: &Path, to: &Path) -> Result<(), Failure> {
    copy(&from.join(RUN), &to.join(RUN))?;
    match fs::copy(from.join(TEST), to.join(TEST)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(trouble(from)(error)),
        _ => Ok(()),
    }
}

/// Moves the run and the test of a folder to another one.
pub fn relocate(from: &Path, to: &Path) -> Result<(), Failure> {
    let _absent = fs::remove_dir_all(to.join(RUN));
    let moved = || [RUN, TEST].iter().try_for_each(|name| fs::rename(from.join(name), to.join(name)));
    fs::create_dir_all(to).and_then(|()| moved()).map_err(trouble(from))
}

/// Gives each kept trial that is new or has moved the command that runs its test. The files of its run get that command, too.
pub fn name_commands(state: &mut State, search: &Path, start_command: &str) -> Result<(), Failure> {
    for (folder, command) in state.kept(search) {
        let run = RunDir::new(folder.join(RUN));
        let is_exact = run.simulation().exists();
        let without_seed = match is_exact {
            true => format!("{start_command} replay {}", quote(from_here(run.path()))),
            false => format!("{start_command} test --schedule {}", quote(from_here(&folder.join(TEST)))),
        };
        if command.starts_with(&without_seed) {
            continue;
        }
        // A trial that has failed may lack these files.
        let read = |path: &Path| read_json::<Value>(path).ok().filter(Value::is_object);
        *command = without_seed;
        command.extend(read(&run.test()).filter(|_| !is_exact).map(|test| format!(" --seed {}", test["seed"])));
        for path in [run.test(), run.results()] {
            let Some(mut content) = read(&path).filter(|content| content["reproduce"] != **command) else { continue };
            // The report shows the command.
            let _absent = fs::remove_file(run.report());
            content["reproduce"] = command.as_str().into();
            replace_json(&path, &content).map_err(trouble(&path))?;
        }
    }
    Ok(())
}

/// Joins the findings that this one explains, or that explain it, and moves the runs of their other symptoms. Returns the
/// numbers of those that are gone, each with the number of the one that has taken its place.
pub fn join(state: &mut State, search: &Path, number: u32) -> Result<Vec<(u32, u32)>, Failure> {
    let mut numbers = Vec::new();
    for joined in state.join(number) {
        let kept = state.finding(joined.kept);
        for (from, to) in joined.moved {
            relocate(&joined.gone.folder(search, from), &kept.folder(search, to))?;
        }
        numbers.push((joined.gone.number, joined.kept, joined.gone.folder(search, 0)));
    }
    if !numbers.is_empty() {
        state.save(search).map_err(trouble(search))?;
    }
    let removed = numbers.into_iter().map(|(gone, kept, folder)| fs::remove_dir_all(folder).map(|()| (gone, kept)));
    removed.collect::<io::Result<_>>().map_err(trouble(search))
}

/// Returns the trial that has so many rounds, with the settings of this test.
pub fn trial(test: &RunSpec, round: &Round, rounds: u32) -> Proposal {
    let nemesis = PlannedFault::families(&round.faults);
    let time_limit_ms = (round.length * rounds).as_millis() as u64;
    // A simulation would not begin as before with other checks.
    let fail_fast = test.fail_fast || !test.deterministic;
    // A correct system may have its elections in each round.
    let elections_max = test.elections_max.map(|most| most.saturating_mul(rounds.into()));
    let test = test.with(|base| Test { nemesis, time_limit_ms, fail_fast, elections_max, walk: None, ..base });
    Proposal::new("trial", (test, round.repeated(rounds)))
}

/// Writes the test of a folder, which has so many rounds in each run.
pub fn write_test(
    space: &Space,
    folder: &Path,
    head: &str,
    test: &RunSpec,
    (round, rounds): (&Round, u32),
    rules: &TestRules,
) -> Result<(), Failure> {
    let test = trial(test, round, rounds).test.with(|base| Test {
        fail_fast: space.allows_fail_fast(),
        keep_data: space.usual.keep_data,
        ..base
    });
    let round = Round { faults: for_schedule(&round.faults, &*space.system), length: round.length };
    let text = space.planner.test_file(head, &test, (&round, rounds), rules).map_err(Failure::trouble)?;
    fs::create_dir_all(folder).and_then(|()| fs::write(folder.join(TEST), text)).map_err(trouble(folder))
}

impl State {
    /// Returns the runs of the findings that have no packed files.
    pub fn runs_to_pack(&self, search: &Path) -> Vec<RunDir> {
        let cases = self.findings.iter().flat_map(|finding| finding.folders(search));
        let runs = cases.map(|folder| RunDir::new(folder.join(RUN)));
        runs.filter(|run| !Manifest::exists(run)).collect()
    }

    /// Returns the kept runs that were judged, and have no report.
    pub fn runs_to_render(&mut self, search: &Path) -> Vec<RunDir> {
        let runs = self.kept(search).into_iter().map(|(folder, _)| RunDir::new(folder.join(RUN)));
        runs.filter(|run| !run.report().exists() && read_json::<Value>(&run.results()).is_ok()).collect()
    }
}

impl Search<'_> {
    /// Returns the test of the run in this folder, and its faults.
    pub(in crate::search) fn recorded(&self, folder: &Path) -> Result<(RunSpec, Round), Failure> {
        self.variants.first().planner.recorded(&folder.join(RUN)).map_err(Failure::trouble)
    }
}
