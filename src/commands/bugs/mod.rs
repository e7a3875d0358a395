//! `whitewater bugs`: runs nodes with each seeded bug and correct nodes with the same recipe, and compares how often
//! errors are found.

mod row;
mod search;

use super::carry_out::{enter_network, folder, results, series};
use crate::{
    Failure,
    cli::BugsOptions,
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
};
use harness::{
    nemesis::Targets,
    series::{Keep, Outcome, Proposal, Series},
    shrink::Symptom,
};
use plan::{
    recipe::{Recipe, recipes},
    recorded::Recorded,
    registry,
};
use row::{Row, table};

/// Runs the recipes of the chosen bugs and prints the table. Returns the worst exit code of the correct nodes, or
/// [`Exit::Nothing`] if a bug was never found.
pub fn run(options: &BugsOptions) -> Result<Exit, Failure> {
    let names = registry::bugs();
    let bugs: Vec<String> = match options.bug.as_slice() {
        [] => names.iter().map(|(name, _)| name.to_owned()).collect(),
        chosen => names.find_all("bug", chosen).map_err(Failure::bad_input)?,
    };
    if options.search {
        return search::run(options, &bugs);
    }
    let workloads = registry::WORKLOADS.find_all("workload", &options.workload).map_err(Failure::bad_input)?;
    let is_asked_for = |recipe: &Recipe| workloads.is_empty() || workloads.contains(&recipe.workload());
    let mut all = recipes();
    all.retain(|recipe| bugs.contains(&recipe.bug) && is_asked_for(recipe));
    all.sort_by_key(|recipe| bugs.iter().position(|bug| *bug == recipe.bug));
    let network = format!(" --network {}", options.network.name());
    all.iter_mut().for_each(|recipe| recipe.options += &network);
    enter_network(options.network)?;
    let out = folder(&options.out, "bugs")?;
    let (mut series, mut rows) = (series(Keep::Nothing, options.jobs.unwrap_or(1))?, Vec::<Row>::new());
    for recipe in all.iter().take_while(|_| !is_interrupted()) {
        recipe.save_schedule(&out).map_err(Failure::trouble)?;
        let plans = |label: &str, has_bug| {
            let seeds = (0..u64::from(options.times)).map(|number| options.seed.wrapping_add(number));
            seeds.map(|seed| Ok(Proposal::new(label, recipe.plan(has_bug, seed, &out)?))).collect()
        };
        let mut run = |keep, plans| run_recipe(&mut series, recipe, keep, plans);
        let with_bug = run(Keep::FirstFinding, plans(&recipe.bug, true))?;
        let replayed = run(Keep::Nothing, replays(recipe, &with_bug, options.replays))?;
        // The runs without a bug depend only on the recipe, so bugs with the same recipe share them.
        let correct = match rows.iter().find(|row| row.recipe.as_ref().is_some_and(|other| other.is_like(recipe))) {
            Some(row) => row.correct.clone(),
            None => run(Keep::Failures, plans("the correct node", false))?,
        };
        rows.push(Row { bug: recipe.bug.clone(), recipe: Some(recipe.clone()), with_bug, replayed, correct });
    }
    if !is_interrupted() && workloads.is_empty() {
        let missing = bugs.into_iter().filter(|bug| !all.iter().any(|recipe| recipe.bug == *bug));
        rows.extend(missing.map(Row::without_recipe));
    }
    options.format.print(&rows, || table(&rows))?;
    let mut runs = rows.iter().flat_map(|row| row.with_bug.iter().chain(&row.correct));
    if runs.any(|run| run.folder.is_some()) {
        eprintln!("the kept runs are in {}", out.display());
    }
    let correct = rows.iter().flat_map(|row| &row.correct).map(|outcome| outcome.exit);
    let missed = rows.iter().filter(|row| row.recipe.is_some() && row.rate().shown == 0).map(|_| Exit::Nothing);
    Ok(exit_of(correct.chain(missed).max().unwrap_or(Exit::Valid)))
}

/// Returns the outcomes of the runs that were not interrupted.
fn run_recipe(
    series: &mut Series,
    recipe: &Recipe,
    keep: Keep,
    plans: Result<Vec<Proposal>, String>,
) -> Result<Vec<Outcome>, Failure> {
    let (plans, wants_gate) = (plans.map_err(Failure::bad_input)?, recipe.gate);
    let is_correct = plans.iter().all(|plan| plan.test.bugs.is_empty());
    (series.keep, series.wanted) = (keep, Box::new(move |symptom: &Symptom| wants_gate || symptom.is_safety()));
    let outcomes = series.run_all(plans, &mut |outcome| {
        remember_violation(if is_correct { outcome.exit } else { Exit::Valid });
        results(outcome).map(drop)
    })?;
    Ok(outcomes.into_iter().filter(|outcome| outcome.exit != Exit::Interrupted).collect())
}

/// Returns the replays of the run that was kept, if there is one.
fn replays(recipe: &Recipe, found: &[Outcome], times: u32) -> Result<Vec<Proposal>, String> {
    let kept = found.iter().find_map(|outcome| outcome.folder.as_ref()).filter(|_| times > 0);
    let Some(recorded) = kept.map(|folder| Recorded::read(folder, None)).transpose()? else { return Ok(Vec::new()) };
    let faults = recorded.plan(Targets::Recorded)?;
    Ok(vec![Proposal::new(format!("{}, replayed", recipe.bug), (recorded.test, faults)); times as usize])
}
