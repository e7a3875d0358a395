//! `whitewater shrink`: searches for the smallest schedule that still causes a run's violation.

mod outcome;
mod trials;

use super::{
    carry_out::{enter_network, render, writable},
    print,
};
use crate::{
    Failure,
    cli::ShrinkOptions,
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
};
use harness::{
    checker::Results,
    nearest,
    nemesis::{PlannedFault, Targets},
    parallel,
    series::JOBS_MAX,
    shrink::{self, Ending, RECOVERY, Scenario, Settings, Symptom, Tempo},
    store::{RunDir, new_folder},
    test::Test,
};
use outcome::ShrinkResult;
use plan::{config::Span, recorded::Recorded};
use std::{fs, path::Path, time::Duration};
use trials::Trials;

const BUDGET_MIN: Duration = Duration::from_secs(5);
const BUDGET_MAX: Duration = Duration::from_secs(24 * 3600);
/// Up to this number of operations per second, a cluster leaves its processor partly idle.
const CALM: f64 = 1000.0;
/// The default budget for the own store.
const BUDGET: Duration = Duration::from_secs(120);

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
    if let Some(budget) = options.budget.filter(|Span(budget)| !(BUDGET_MIN..=BUDGET_MAX).contains(budget)) {
        return Err(Failure::bad_input(format!("--budget {budget} is not between 5s and 24h")));
    }
    let mut recorded = Recorded::read(&options.run, options.out.as_deref()).map_err(Failure::bad_input)?;
    recorded.test.file_system = options.file_system.unwrap_or(recorded.test.file_system);
    let budget = options.budget.map_or(Tempo::of(recorded.test.fail_over()).scaled(BUDGET), |Span(budget)| budget);
    let results = recorded.results().map_err(Failure::bad_input)?;
    let (wanted, seen_ns) =
        symptoms(&recorded.folder, results, options.property.as_deref()).map_err(Failure::bad_input)?;
    let starts = starts(&recorded, seen_ns).map_err(Failure::bad_input)?;
    writable(&recorded.test)?;
    enter_network(recorded.test.network)?;
    let name = format!("{}-shrunk", recorded.folder.file_name().unwrap_or_default().display());
    let folder = new_folder(&recorded.test.out, &name).map_err(Failure::trouble)?;
    let trials_folder = folder.join("trials");
    recorded.test.out.clone_from(&trials_folder);
    let is_quick = plan::system_file::profile(&recorded.test).is_ok_and(|profile| profile.recovers_in_fail_over);
    if is_quick && !wanted.iter().any(|symptom| symptom.checker == RECOVERY) {
        recorded.test.recovery_ms = recorded.test.recovery_ms.min(recorded.test.fail_over().as_millis() as u64);
    }

    let whole = &starts[starts.len() - 1];
    announce(&recorded.test, whole, &wanted);
    let jobs = jobs(options, &recorded.test);
    let settings = Settings { budget, side_by_side: jobs.unwrap_or(JOBS_MAX), seen_ns };
    let mut trials = Trials::new(recorded.test.clone(), wanted.clone(), jobs, budget)?;
    let Some(mut shrunk) = shrink::shrink(&starts, &wanted, settings, &mut trials)? else {
        let failures = trials.failures();
        fs::remove_dir_all(&folder).map_err(Failure::trouble)?;
        return Ok(Err(format!(
            "the violation did not come back within --budget {}: there is nothing to shrink; `replay` counts how often it does\n{failures}",
            Span(budget)
        )));
    };

    // The search takes any trial that does not begin for an interruption.
    if shrunk.ending == Ending::Interrupted && !is_interrupted() {
        shrunk.ending = Ending::Budget;
    }
    let run = trials.shown.iter().find(|(scenario, _)| *scenario == shrunk.scenario);
    let kept = folder.join("run");
    let run = run
        .map(|(_, run)| fs::rename(run, &kept).map(|()| RunDir::new(&kept)))
        .transpose()
        .map_err(Failure::trouble)?;
    fs::remove_dir_all(&trials_folder).map_err(Failure::trouble)?;
    let outcome = ShrinkResult::new(&recorded.test, whole, shrunk, &folder, run.as_ref());
    outcome.save().map_err(Failure::trouble)?;
    Ok(Ok((outcome, run)))
}

/// Returns the symptoms to look for, the most conclusive first, and the time at which the first of them was seen.
/// Missed gates count only if there is no other violation.
fn symptoms(folder: &Path, results: &Results, property: Option<&str>) -> Result<(Vec<Symptom>, Option<u64>), String> {
    let mut all = Symptom::all(results);
    if let Some(property) = property {
        let shown = all.iter().map(|(symptom, _)| symptom.property.clone()).collect::<Vec<_>>();
        all.retain(|(symptom, _)| symptom.property == property);
        if all.is_empty() && !shown.is_empty() {
            let known = nearest(property, shown.iter().map(String::as_str));
            return Err(format!("--property {property}: the run does not show that it is violated{known}"));
        }
    }
    if all.iter().any(|(symptom, _)| symptom.is_safety()) {
        all.retain(|(symptom, _)| symptom.is_safety());
    }
    if all.is_empty() {
        let (folder, reason) = (folder.display(), &results.reason);
        return Err(format!("{folder} shows no violation that could be shrunk: {reason}"));
    }
    let seen_ns = all.iter().filter_map(|(_, time)| *time).min();
    Ok((all.into_iter().map(|(symptom, _)| symptom).collect(), seen_ns))
}

/// Returns the scenarios from which the search may start, the best first. The first ones contain only the faults before
/// the violation: one selects the targets by role, such as the leader, again, and one uses the recorded nodes. The last
/// one contains all faults.
fn starts(recorded: &Recorded, seen_ns: Option<u64>) -> Result<Vec<Scenario>, String> {
    let whole = |targets| Ok::<_, String>(scenario(&recorded.test, recorded.plan(targets)?));
    let (roles, names) = (whole(Targets::Anew)?, whole(Targets::Recorded)?);
    let mut starts: Vec<Scenario> = Vec::new();
    let seen_ns = seen_ns.filter(|seen_ns| *seen_ns < roles.time_limit_ns);
    let cut =
        |scenario: &Scenario| seen_ns.map(|seen_ns| Tempo::of(recorded.test.fail_over()).until_seen(scenario, seen_ns));
    for start in [cut(&roles), cut(&names), Some(roles)].into_iter().flatten() {
        if !starts.contains(&start) {
            starts.push(start);
        }
    }
    Ok(starts)
}

/// Returns the number of trials that run at the same time, or `None` if the cost of a cluster has to be measured first.
fn jobs(options: &ShrinkOptions, test: &Test) -> Option<usize> {
    let each = if test.rate.is_some_and(|rate| rate <= CALM) { 2 } else { 1 };
    let is_light = plan::system_file::profile(test).is_ok_and(|profile| profile.is_light);
    let usual = is_light.then(|| JOBS_MAX.min(each * parallel::threads()));
    options.jobs.map(usize::from).or(usual)
}

fn scenario(test: &Test, faults: Vec<PlannedFault>) -> Scenario {
    let time_limit_ns = test.time_limit_ms * 1_000_000;
    let scenario = Scenario { faults, nodes: test.nodes, clients: test.concurrency, rate: test.rate, time_limit_ns };
    scenario.rounded()
}

fn announce(test: &Test, whole: &Scenario, wanted: &[Symptom]) {
    let wanted: Vec<String> = wanted.iter().map(ToString::to_string).collect();
    eprintln!("seed {} · {} · looking for {}", test.seed, trials::size(whole), wanted.join(" or "));
}
