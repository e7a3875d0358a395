//! Runs the replays with which `explain` finds the pauses that cause a violation.

use super::original::{Original, check_interruption};
use crate::{
    Failure,
    commands::{
        carry_out::{enter_world, series},
        shrink::shrinking_of,
    },
    interrupt::is_interrupted,
};
use std::fs;
use whitewater_model::span::Span;
use whitewater_plan::recorded::Recorded;
use whitewater_search::series::Keep;

/// Keeps the replay with the fewest pauses in the run's folder.
pub fn find_pauses(original: &Original) -> Result<(), Failure> {
    let run = &original.run;
    let recorded = Recorded::read(run.path(), None).map_err(Failure::bad_input)?;
    let mut shrinking = shrinking_of(recorded, None, None).map_err(Failure::bad_input)?;
    shrinking.budget = original.host.time_left();
    enter_world(&shrinking.test)?;
    eprintln!("replaying the run with fewer pauses; the budget is {}", Span(original.host.budget));
    let folder = std::path::absolute(run.race()).map_err(Failure::machine)?;
    let _absent = fs::remove_dir_all(&folder);
    let mut series = series(Keep::All, 1)?;
    series.setups = original.setups.clone();
    let found = shrinking.reduce_pauses(&folder, series);
    if found.is_err() || is_interrupted() {
        let _absent = fs::remove_dir_all(&folder);
    }
    check_interruption()?;
    if !found? {
        return Err(Failure::trouble("no replay has shown the violation"));
    }
    Ok(())
}
