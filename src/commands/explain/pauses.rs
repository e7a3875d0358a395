//! Runs the replays with which `explain` finds the pauses that cause a violation.

use super::replays::{BUDGET, check_consent};
use crate::{
    Failure,
    commands::{
        carry_out::{enter_world, render, series},
        shrink::shrinking_of,
    },
    exit::Exit,
    interrupt::is_interrupted,
};
use harness::{series::Keep, span::Span, store::RunDir};
use plan::recorded::Recorded;
use std::{fs, time::Duration};

/// Keeps the replay with the fewest pauses in the run's folder, and renders the report again.
pub fn find_pauses(run: &RunDir, budget: Option<Duration>) -> Result<(), Failure> {
    if budget == Some(Duration::ZERO) {
        return Ok(());
    }
    let recorded = Recorded::read(run.path(), None).map_err(Failure::bad_input)?;
    check_consent(run, &recorded, budget)?;
    let mut shrinking = shrinking_of(recorded, None, None).map_err(Failure::bad_input)?;
    shrinking.budget = budget.unwrap_or(BUDGET);
    enter_world(&shrinking.test)?;
    eprintln!("replaying the run with fewer pauses; the budget is {}", Span(shrinking.budget));
    let folder = std::path::absolute(run.race()).map_err(Failure::machine)?;
    let _absent = fs::remove_dir_all(&folder);
    let found = shrinking.reduce_pauses(&folder, series(Keep::All, 1)?);
    if found.is_err() || is_interrupted() {
        let _absent = fs::remove_dir_all(&folder);
    }
    if is_interrupted() {
        return Err(Failure { exit: Exit::Interrupted, text: "the replays were interrupted".to_owned() });
    }
    if !found? {
        return Err(Failure::trouble("no replay has shown the violation"));
    }
    render(run);
    Ok(())
}
