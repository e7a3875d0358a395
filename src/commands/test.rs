//! `whitewater test`: tests a cluster under faults.

use super::{
    baseline,
    carry_out::{enter_world, interruptible, render, writable},
    replay::pack,
    runs,
};
use crate::{
    Failure,
    cli::TestCommandOptions,
    exit::Exit,
    interrupt::{exit_of, remember_violation},
};
use whitewater_plan::{Options, Planner};

/// Runs a test, prints the verdict, and renders the report. With `--baseline`, runs it several times with both programs.
pub fn run(options: &TestCommandOptions) -> Result<Exit, Failure> {
    if !options.comparison.baseline.is_empty() {
        return baseline::run(options);
    }
    let planner = Planner::new(&options.test).map_err(Failure::bad_input)?;
    let (test, plan) = planner.plan(&Options::default()).map_err(Failure::bad_input)?;
    if options.pack && !test.deterministic {
        return Err(Failure::bad_input(format!("--pack: {}", pack::NOT_DETERMINISTIC)));
    }
    writable(&test)?;
    enter_world(&test)?;
    whitewater_plan::no_effect::warn(&options.test, &[&test]);
    let (results, run) = interruptible(async |interrupt| runs::until_failure(&planner, test, plan, interrupt).await)?;
    let exit = Exit::of(&results);
    remember_violation(exit);
    // The verdict is printed first, because rendering the report takes a while.
    let text = if options.verbose { reports::summary } else { reports::brief_summary };
    options.format.print(&results, || text(&results, run.path()))?;
    render(&run);
    if options.pack && exit != Exit::Valid {
        pack::pack_or_warn(run.path(), run.path());
    }
    Ok(exit_of(exit))
}
