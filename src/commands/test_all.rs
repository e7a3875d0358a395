//! `whitewater test-all`: tests every workload with every nemesis, with one seed after the other. Writes a table and a
//! JUnit file of the results.

use super::carry_out::{enter_world, folder, series};
use crate::{
    Failure,
    cli::{Format, TestAllOptions},
    exit::Exit,
    interrupt::{exit_of, remember_violation},
};
use reports::{
    matrix::{junit_case, table},
    text::{duration, plural},
};
use std::path::Path;
use whitewater_search::series::{Keep, Outcome, SliceLog};

/// Runs the tests of the matrix, or of a slice of it, and prints the table.
pub fn run(options: &TestAllOptions) -> Result<Exit, Failure> {
    let all = whitewater_plan::matrix(&options.test, options.times).map_err(Failure::bad_input)?;
    let total = all.len();
    let mut cells = options.slice.select(all).map_err(Failure::bad_input)?;
    enter_world(&cells[0].test)?;
    whitewater_plan::no_effect::warn(&options.test, &Vec::from_iter(cells.iter().map(|cell| &cell.test)));
    // The runs have a folder of their own, so that `compare` can read them as one group.
    let out = folder(&cells[0].test.out, "test-all")?;
    cells.iter_mut().for_each(|cell| cell.test.out.clone_from(&out));
    let first = &cells[0];
    let (tests, each) = (plural(cells.len() as u64, "test", "tests"), first.test.time_limit_ms * 1_000_000);
    let rounds = cells.len().div_ceil(options.jobs.into()) as u64;
    // Virtual time passes at the speed of the machine.
    let least =
        if first.test.deterministic { String::new() } else { format!(" · at least {}", duration(each * rounds)) };
    eprintln!("seed {} · {tests} of {} each, {} at a time{least}", first.test.seed, duration(each), options.jobs);

    let mut log = SliceLog::create(&out, options.slice, total).map_err(Failure::machine)?;
    let planned = cells.len();
    // If a test could not be run, the others are still run. The options were valid, so the cause counts as trouble.
    let counted = |outcome: &Outcome| match outcome.exit {
        Exit::BadInput => Outcome { exit: Exit::Trouble, ..outcome.clone() },
        _ => outcome.clone(),
    };
    let outcomes = series(Keep::FailuresAndResults, options.jobs)?.run_all(cells, &mut |outcome| {
        remember_violation(outcome.exit);
        if let Err(error) = log.push(&counted(outcome)) {
            eprintln!("warning: `merge` will not know this outcome: {error}");
        }
        Ok::<_, Failure>(())
    })?;
    conclude(&Vec::from_iter(outcomes.iter().map(counted)), planned, &out.join("junit.xml"), options.format)
}

/// Writes the JUnit file of several tests, prints their table, and returns the worst outcome. If fewer tests than
/// `planned` were run, that counts as an interruption.
pub fn conclude(outcomes: &[Outcome], planned: usize, junit: &Path, format: Format) -> Result<Exit, Failure> {
    let ended: Vec<_> = outcomes.iter().map(junit_case).collect();
    reports::write_junit(&ended, junit).map_err(Failure::trouble)?;
    format.print(outcomes, || format!("{}\njunit   {}\n", table(outcomes, planned), junit.display()))?;
    let interrupted = (outcomes.len() < planned).then_some(Exit::Interrupted);
    let worst = outcomes.iter().map(|outcome| outcome.exit).chain(interrupted).max();
    Ok(exit_of(worst.unwrap_or(Exit::Nothing)))
}
