//! `whitewater findings`: tests systems that others wrote for the weaknesses that they are known for, and some that must
//! have none.

use super::{
    carry_out::{enter_network, folder, render, series},
    shrink,
};
use crate::{
    Failure,
    cli::{FindingsOptions, ShrinkOptions},
    exit::Exit,
    interrupt::{exit_of, is_interrupted},
};
use serde::{Deserialize, Serialize};
use std::path::Path;
use whitewater_model::{
    nearest,
    statistics::Median,
    test::{NetworkKind, RunSpec},
    words::markdown,
};
use whitewater_plan::{Options, TestOptions, system_file};
use whitewater_search::series::{Keep, Outcome, Proposal};

const CASES: &str = include_str!("../findings.toml");

/// A system with options of `test`.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Case {
    name: String,
    /// The weakness that these options show. Without one, every run must be valid.
    weakness: Option<String>,
    options: String,
    /// Whether the case is tested only if the user names it, because few versions or few runs show the weakness.
    #[serde(default, skip_serializing)]
    only_by_name: bool,
}

/// The outcome of a case.
#[derive(Debug, Serialize)]
struct Row {
    #[serde(flatten)]
    case: Case,
    /// The system and its version.
    system: String,
    runs: Vec<Outcome>,
    /// The faults of the smallest schedule that shows the weakness.
    smallest: Option<String>,
    /// Why the case could not be tested.
    obstacle: Option<String>,
}

/// Tests the chosen cases and prints the table.
pub fn run(options: &FindingsOptions) -> Result<Exit, Failure> {
    let cases = chosen(&options.name).map_err(Failure::bad_input)?;
    enter_network(NetworkKind::Sandbox)?;
    let out = folder(&options.out, "findings")?;
    let mut rows = Vec::new();
    for case in cases {
        rows.push(Row::of(case, options, &out)?);
        if is_interrupted() {
            break;
        }
    }
    options.format.print(&rows, || table(&rows))?;
    Ok(exit_of(rows.iter().map(Row::exit).max().unwrap_or(Exit::Nothing)))
}

fn cases() -> Vec<Case> {
    #[derive(Deserialize)]
    struct Cases {
        case: Vec<Case>,
    }
    toml::from_str::<Cases>(CASES).expect("the cases are well-formed: a test reads them").case
}

fn chosen(names: &[String]) -> Result<Vec<Case>, String> {
    let mut all = cases();
    if let Some(unknown) = names.iter().find(|name| !all.iter().any(|case| case.name == **name)) {
        let known = all.iter().map(|case| case.name.as_str());
        return Err(format!("there is no case `{unknown}`{}", nearest(unknown, known)));
    }
    all.retain(|case| if names.is_empty() { !case.only_by_name } else { names.contains(&case.name) });
    Ok(all)
}

impl Row {
    fn of(case: Case, options: &FindingsOptions, out: &Path) -> Result<Row, Failure> {
        let seeds = (0..u64::from(options.times)).map(|number| options.seed.wrapping_add(number));
        let plans = seeds.map(|seed| {
            let mut test = Options::parse(&case.options)?.with(|base| TestOptions { seed: Some(seed), ..base });
            test.out = Some(out.to_owned());
            test.binary = Some(options.binary.clone()).filter(|binary| !binary.is_empty());
            whitewater_plan::plan(&test).map(|plan| Proposal::new(&case.name, plan))
        });
        let plans: Vec<_> = plans.collect::<Result<_, _>>().map_err(Failure::bad_input)?;
        let system = name_and_version(&plans[0].test).map_err(Failure::bad_input)?;
        let keep = if case.weakness.is_some() { Keep::FirstFinding } else { Keep::Failures };
        let (runs, obstacle) = match series(keep, 1)?.run_all(plans, &mut |outcome| outcome.judged().map(drop)) {
            // The system is not installed, for example. The other cases can still be tested.
            Err(failure) if failure.exit == Exit::BadInput => (Vec::new(), Some(failure.text)),
            runs => (runs?, None),
        };
        let first = runs.iter().find_map(|run| run.folder.clone());
        let smallest = match first.filter(|_| case.weakness.is_some() && !is_interrupted()) {
            Some(run) => {
                let shrink = ShrinkOptions { run, budget: Some(options.budget), ..ShrinkOptions::default() };
                shrink::search(&shrink)?.ok().map(|(result, run)| {
                    run.iter().for_each(render);
                    result.faults()
                })
            }
            None => None,
        };
        Ok(Row { case, system, runs, smallest, obstacle })
    }

    fn found(&self) -> usize {
        self.runs.iter().filter(|run| run.symptom.is_some()).count()
    }

    /// Returns [`Exit::Valid`] if the weakness was found, or if a system without one passed every run.
    fn exit(&self) -> Exit {
        let worst = self.runs.iter().map(|run| run.exit).max();
        match (&self.case.weakness, self.found()) {
            (Some(_), 0) => Exit::Nothing,
            (Some(_), _) => Exit::Valid,
            (None, _) => worst.unwrap_or(Exit::Nothing),
        }
    }

    fn cells(&self) -> [String; 6] {
        let Row { case, system, runs, smallest, obstacle } = self;
        let times: Vec<f64> = runs.iter().filter_map(|run| run.time_s).collect();
        let time = Median::of(&times).map_or_else(String::new, |median| format!("{:.1} s", median.median));
        let valid = runs.iter().filter(|run| run.exit == Exit::Valid).count();
        let found = match (obstacle, &case.weakness) {
            (Some(obstacle), _) => format!("not tested: {obstacle}"),
            (None, Some(_)) => format!("{} of {}", self.found(), runs.len()),
            (None, None) => format!("{} of {}; {valid} valid", self.found(), runs.len()),
        };
        [
            system.clone(),
            case.weakness.clone().unwrap_or_else(|| "nothing".to_owned()),
            found,
            time,
            smallest.clone().unwrap_or_default(),
            format!("`whitewater test {}`", case.options),
        ]
    }
}

/// Returns the name of the system with the version of its last program, which is the server.
fn name_and_version(test: &RunSpec) -> Result<String, String> {
    let system = system_file::system(test)?;
    let version = system.spec().programs.last().and_then(|program| program.version(test));
    Ok(version.map_or_else(|| test.system.clone(), |version| format!("{} {version}", test.system)))
}

/// Returns the table in Markdown.
fn table(rows: &[Row]) -> String {
    const HEAD: [&str; 6] =
        ["system", "finding", "runs that show it", "median time to it", "smallest schedule", "command"];
    markdown(HEAD, rows.iter().map(Row::cells))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_case_can_be_planned() {
        for case in cases() {
            let options = Options::parse(&case.options).expect("options of test");
            let (test, _) = whitewater_plan::plan(&options).expect("a plan");
            let help =
                crate::program::command().find_subcommand_mut("findings").expect("a command").render_help().to_string();
            assert!(help.contains(&case.name), "the help does not name {}", case.name);
            assert_ne!(test.system, "raft", "{}", case.name);
        }
        assert!(chosen(&["reddis".to_owned()]).expect_err("a typo").contains("did you mean `redis`?"));
    }
}
