//! `whitewater shrink`: searches for the smallest schedule that still causes a run's violation.

use super::{
    carry_out::{enter_world, render, series, writable},
    print,
};
use crate::{
    Failure,
    cli::ShrinkOptions,
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
};
use reports::{
    shrink::{ShrinkResult, without_result},
    wrap::beside,
};
use std::{path::Path, time::Duration};
use whitewater_engine::nemesis::Targets;
use whitewater_model::{
    store::{RunDir, new_folder},
    test::Test,
};
use whitewater_plan::{config::Span, recorded::Recorded, system_file};
use whitewater_search::series::Keep;
use whitewater_search::shrink::Shrinking;

const BUDGET_MIN: Duration = Duration::from_secs(5);
const BUDGET_MAX: Duration = Duration::from_secs(24 * 3600);

/// Shrinks a run, saves the result and prints it.
pub fn run(options: &ShrinkOptions) -> Result<Exit, Failure> {
    let (outcome, run) = match search(options)? {
        Ok(found) => found,
        Err(why) => {
            print(&why);
            return Ok(if is_interrupted() { Exit::Interrupted } else { Exit::Nothing });
        }
    };
    // The result is printed first, because rendering the report takes a while.
    options.format.print(&outcome, || outcome.text())?;
    let exit = if outcome.symptom.is_safety() { Exit::Violation } else { Exit::Gate };
    remember_violation(exit);
    match run.filter(|_| !is_interrupted()) {
        Some(run) => {
            render(&run);
            Ok(exit_of(exit))
        }
        None => Ok(exit),
    }
}

/// The result of a search with a run that shows the symptom, or a text that says why there is none.
type Found = Result<(ShrinkResult, Option<RunDir>), String>;

/// Shrinks a run and saves the result.
pub fn search(options: &ShrinkOptions) -> Result<Found, Failure> {
    let (mut shrinking, name) = prepare(options).map_err(Failure::bad_input)?;
    writable(&shrinking.test)?;
    enter_world(&shrinking.test)?;
    let folder = new_folder(&shrinking.test.out, &name).map_err(Failure::trouble)?;
    let wanted = Vec::from_iter(shrinking.wanted.iter().map(ToString::to_string)).join(" or ");
    eprintln!("seed {} · {} · looking for {wanted}", shrinking.test.seed, shrinking.whole());
    let tell_failure = |reason: &str| eprint!("{}", beside("a trial failed: ", reason));
    let (shrunk, run) = match shrinking.run(&folder, series(Keep::All, 1)?, tell_failure)? {
        Ok(found) => found,
        Err(failures) => return Ok(Err(without_result(shrinking.budget, &failures))),
    };
    let outcome = ShrinkResult::of(&shrinking, shrunk, (&folder, run.as_ref()), whitewater_plan::reproduce);
    outcome.save().map_err(Failure::trouble)?;
    Ok(Ok((outcome, run)))
}

/// Reads the run. Also returns the name for the folder of the result.
fn prepare(options: &ShrinkOptions) -> Result<(Shrinking, String), String> {
    if let Some(budget) = options.budget.filter(|Span(budget)| !(BUDGET_MIN..=BUDGET_MAX).contains(budget)) {
        return Err(format!("--budget {budget} is not between 5s and 24h"));
    }
    let recorded = Recorded::read(&options.run, options.out.as_deref())?;
    let name = format!("{}-shrunk", recorded.folder.file_name().unwrap_or_default().display());
    let mut shrinking = shrinking_of(recorded, options.system.as_deref(), options.property.as_deref())?;
    shrinking.test.file_system = options.file_system.unwrap_or(shrinking.test.file_system);
    whitewater_plan::no_effect::warn_of_file_system(options.file_system, &shrinking.test);
    shrinking.budget = options.budget.map_or(shrinking.budget, |Span(budget)| budget);
    shrinking.jobs = options.jobs.map(usize::from).or(shrinking.jobs);
    Ok((shrinking, name))
}

pub fn shrinking_of(
    mut recorded: Recorded,
    system: Option<&Path>,
    property: Option<&str>,
) -> Result<Shrinking, String> {
    if let Some(project) = recorded.use_project(system)? {
        eprintln!("{project}");
    }
    let run = (recorded.folder.as_path(), recorded.results()?);
    let (test, faults) = match recorded.again(Targets::Recorded)? {
        (test, faults) if test.is_cued() => (test, [faults.clone(), faults]),
        (test, _) => {
            // The trials of a simulation need the environment variables of the run.
            let test = recorded
                .test
                .with(|base| Test { replay_of: if test.deterministic { test.base.replay_of } else { None }, ..base });
            (test, [recorded.plan(Targets::Anew)?, recorded.plan(Targets::Recorded)?])
        }
    };
    let profile = system_file::profile(&recorded.test)?;
    Shrinking::new((test, &profile), faults, run, property)
}
