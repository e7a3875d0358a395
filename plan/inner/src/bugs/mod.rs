//! Runs nodes with each seeded bug and correct nodes with the same recipe, and compares how often errors are found.

mod row;

pub use row::{Row, table};

use crate::{
    Options, TestOptions,
    recipe::{Recipe, recipes},
    recorded::Recorded,
};
use std::path::PathBuf;
use whitewater_engine::nemesis::Targets;
use whitewater_model::{
    exit::{Exit, Failure},
    test::NetworkKind,
};
use whitewater_search::{
    series::{Keep, Outcome, Proposal, Series},
    shrink::Symptom,
};

/// The runs of each recipe.
pub struct Runs {
    /// The seed of the first run. Each further one has the next number.
    pub seed: u64,
    pub times: u32,
    /// How often the first run that found the bug is repeated.
    pub replays: u32,
    pub network: NetworkKind,
    pub deterministic: bool,
    pub out: PathBuf,
    /// Receives the exit code of each run of correct nodes as soon as it has ended.
    pub tell_correct: fn(Exit),
}

/// Returns the worst exit code of the correct nodes, or [`Exit::Nothing`] if a bug was never found.
pub fn exit(rows: &[Row]) -> Exit {
    let correct = rows.iter().flat_map(|row| &row.correct).map(|outcome| outcome.exit);
    let missed = rows.iter().filter(|row| row.recipe.is_some() && row.rate().shown == 0).map(|_| Exit::Nothing);
    correct.chain(missed).max().unwrap_or(Exit::Valid)
}

impl Runs {
    /// Runs the recipes of these bugs that have one of these workloads. With no workloads, it runs all their recipes.
    ///
    /// # Errors
    /// If a test cannot be run.
    pub fn rows(&self, series: &mut Series, bugs: &[String], workloads: &[String]) -> Result<Vec<Row>, Failure> {
        let mut all = recipes();
        all.retain(|recipe| {
            bugs.contains(&recipe.bug) && (workloads.is_empty() || workloads.contains(&recipe.workload()))
        });
        all.sort_by_key(|recipe| bugs.iter().position(|bug| *bug == recipe.bug));
        let mut rows = Vec::<Row>::new();
        for mut recipe in all {
            if series.is_interrupted() {
                break;
            }
            recipe.options += &format!(" --network {}", self.network.name());
            recipe.options.extend(self.deterministic.then_some(" --deterministic"));
            recipe.save_schedule(&self.out).map_err(Failure::trouble)?;
            let plans = |label: &str, has_bug| {
                let seeds = (0..u64::from(self.times)).map(|number| self.seed.wrapping_add(number));
                seeds.map(|seed| Ok(Proposal::new(label, recipe.run_spec(has_bug, seed, &self.out)?))).collect()
            };
            let mut run = |keep, plans| self.run_recipe(series, &recipe, keep, plans);
            let with_bug = run(Keep::FirstFinding, plans(&recipe.bug, true))?;
            let replayed = run(Keep::Nothing, replays(&recipe, &with_bug, self.replays))?;
            // The runs without a bug depend only on the recipe, so bugs with the same recipe share them.
            let correct = match rows.iter().find(|row| row.recipe.as_ref().is_some_and(|other| other.is_like(&recipe)))
            {
                Some(row) => row.correct.clone(),
                None => run(Keep::Failures, plans("the correct node", false))?,
            };
            rows.push(Row { bug: recipe.bug.clone(), recipe: Some(recipe), with_bug, replayed, correct });
        }
        if !series.is_interrupted() && workloads.is_empty() {
            let missing = Vec::from_iter(bugs.iter().filter(|bug| !rows.iter().any(|row| row.bug == **bug)));
            rows.extend(missing.into_iter().map(|bug| Row { bug: bug.clone(), ..Row::default() }));
        }
        Ok(rows)
    }

    /// Returns the outcomes of the runs that were not interrupted.
    fn run_recipe(
        &self,
        series: &mut Series,
        recipe: &Recipe,
        keep: Keep,
        plans: Result<Vec<Proposal>, String>,
    ) -> Result<Vec<Outcome>, Failure> {
        let (plans, wants_gate) = (plans.map_err(Failure::bad_input)?, recipe.gate);
        let is_correct = plans.iter().all(|plan| plan.test.bugs.is_empty());
        (series.keep, series.wanted) = (keep, Box::new(move |symptom: &Symptom| wants_gate || symptom.is_safety()));
        let outcomes = series.run_all(plans, &mut |outcome| {
            (self.tell_correct)(if is_correct { outcome.exit } else { Exit::Valid });
            outcome.judged().map(drop)
        })?;
        Ok(outcomes.into_iter().filter(|outcome| outcome.exit != Exit::Interrupted).collect())
    }
}

/// Returns the replays of the run that was kept, if there is one.
fn replays(recipe: &Recipe, found: &[Outcome], times: u32) -> Result<Vec<Proposal>, String> {
    let kept = found.iter().find_map(|outcome| outcome.folder.as_ref()).filter(|_| times > 0);
    let Some(recorded) = kept.map(|folder| Recorded::read(folder, None)).transpose()? else { return Ok(Vec::new()) };
    Ok(vec![Proposal::new(format!("{}, replayed", recipe.bug), recorded.again(Targets::Recorded)?); times as usize])
}

/// Returns the options of a search that ends when it has found this bug.
///
/// # Errors
/// If the recipe of the bug is invalid.
pub fn blind_options(bug: &str) -> Result<Options, String> {
    let recipe = recipes().into_iter().find(|recipe| recipe.bug == bug);
    let given = Options::parse(&recipe.map(|recipe| recipe.options).unwrap_or_default())?;
    // These two are promises of the system, which its user knows. All other options of the recipe stay unknown.
    let promises = given.only(|name| ["reads", "max_elections"].contains(&name));
    Ok(promises.with(|base| TestOptions { bug: Some(vec![bug.to_owned()]), fail_fast: true, ..base }))
}
