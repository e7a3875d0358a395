//! The runs of a test whose schedule has `runs`. Each has its own seed and its own checks, so the work of a later try
//! cannot cover what an earlier one has lost.

use super::carry_out::Program;
use crate::{Failure, exit::Exit};
use std::fs;
use tokio::sync::watch;
use whitewater_engine::nemesis::PlannedFault;
use whitewater_model::{checker::Results, store::RunDir, test::RunSpec};
use whitewater_plan::Planner;
use whitewater_search::series::Host as _;

/// Runs a test until it fails, or has had all its runs. Returns the run that gives the verdict, and deletes the others.
pub async fn until_failure(
    planner: &Planner,
    first: RunSpec,
    faults: Vec<PlannedFault>,
    interrupt: watch::Receiver<bool>,
) -> Result<(Results, RunDir), Failure> {
    let runs = planner.runs().map_err(Failure::bad_input)?;
    let run = async |test, faults| {
        let ended = Program { shows_tests: true }.run(test, faults, interrupt.clone()).await;
        ended.map_err(|(exit, text)| Failure { exit, text })
    };
    let mut kept = run(first.clone(), faults).await?;
    let mut exits = vec![Exit::of(&kept.0)];
    for number in 2..=runs {
        if !has_passed(Exit::of(&kept.0)) {
            break;
        }
        eprintln!("\nrun {number} of at most {runs}");
        let (test, faults) = planner.later_run(&first, number).map_err(Failure::bad_input)?;
        let mut other = run(test, faults).await?;
        exits.push(Exit::of(&other.0));
        // With some seeds, a fault misses its moment. The other runs have still tested the system.
        if Exit::of(&other.0) == Exit::Nothing && Exit::of(&kept.0) == Exit::Valid {
            kept.1.link_latest().map_err(Failure::trouble)?;
        } else {
            std::mem::swap(&mut kept, &mut other);
        }
        let _absent = fs::remove_dir_all(other.1.path());
    }
    if runs > 1 && has_passed(Exit::of(&kept.0)) {
        let vain = exits.iter().filter(|exit| **exit == Exit::Nothing).count();
        let remark = if vain > 0 { format!(", but {vain} proved nothing") } else { String::new() };
        eprintln!("\nnone of the {runs} runs failed{remark}");
    }
    Ok(kept)
}

fn has_passed(exit: Exit) -> bool {
    matches!(exit, Exit::Valid | Exit::Nothing)
}
