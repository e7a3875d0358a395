//! `whitewater bugs`: looks for each seeded bug, with its recipe or with a search.

use super::{
    carry_out::{enter_network, folder, series},
    search::{SearchOptions, search},
};
use crate::{
    Failure,
    cli::{BugsOptions, CheckpointOptions},
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
};
use serde::Serialize;
use whitewater_model::{test::NetworkKind, words::markdown};
use whitewater_plan::{
    Options, TestOptions,
    bugs::{self, Runs},
    registry,
};
use whitewater_search::series::Keep;

pub fn run(options: &BugsOptions) -> Result<Exit, Failure> {
    let names = registry::bugs();
    let bugs: Vec<String> = match options.bug.as_slice() {
        [] => names.iter().map(|(name, _)| name.to_owned()).collect(),
        chosen => names.find_all("bug", chosen).map_err(Failure::bad_input)?,
    };
    if options.search {
        return search_all(options, &bugs);
    }
    let workloads = registry::WORKLOADS.find_all("workload", &options.workload).map_err(Failure::bad_input)?;
    let &BugsOptions { seed, times, replays, network, deterministic, .. } = options;
    if !options.deterministic {
        enter_network(network)?;
    }
    let runs = Runs {
        seed,
        times,
        replays,
        network,
        deterministic,
        out: folder(&options.out, "bugs")?,
        tell_correct: remember_violation,
    };
    let rows = runs.rows(&mut series(Keep::Nothing, options.jobs.unwrap_or(1))?, &bugs, &workloads)?;
    options.format.print(&rows, || bugs::table(&rows))?;
    if rows.iter().flat_map(|row| row.with_bug.iter().chain(&row.correct)).any(|run| run.folder.is_some()) {
        eprintln!("the kept runs are in {}", runs.out.display());
    }
    Ok(exit_of(bugs::exit(&rows)))
}

#[derive(Serialize)]
struct Row {
    bug: String,
    /// The signature of the first finding.
    finding: Option<String>,
    /// The time until that finding, or of the whole search, in seconds.
    time_s: f64,
    trials: u64,
}

/// Lets `search` look for each bug, and prints the table. Returns [`Exit::Nothing`] if a bug was not found.
fn search_all(options: &BugsOptions, bugs: &[String]) -> Result<Exit, Failure> {
    let chosen = registry::with_black_box(
        &Options::new(TestOptions { system: options.system.clone(), ..TestOptions::default() }),
        options.black_box,
    );
    let needs_sandbox = whitewater_plan::test(&chosen).map_err(Failure::bad_input)?.network == NetworkKind::Sandbox;
    let network = if needs_sandbox { NetworkKind::Sandbox } else { options.network };
    if !options.deterministic {
        enter_network(network)?;
    }
    let (out, mut rows) = (folder(&options.out, "bugs")?, Vec::new());
    for (bug, seed) in bugs.iter().zip((0..).map(|number: u64| options.seed.wrapping_add(number << 16))) {
        let blind = bugs::blind_options(bug).map_err(Failure::trouble)?;
        let test = blind.with(|base| TestOptions {
            system: chosen.system.clone(),
            network: Some(network),
            deterministic: options.deterministic,
            seed: Some(seed),
            out: Some(out.join(bug)),
            ..base
        });
        let &BugsOptions { budget, black_box, real, jobs, format, .. } = options;
        let (state, _) = search(&SearchOptions {
            verbose: false,
            skips_saved_tests: true,
            budget,
            trials: None,
            sources: Vec::new(),
            accept: None,
            resume: None,
            black_box,
            real,
            pack: false,
            jobs,
            slice: None,
            _checkpoints: CheckpointOptions::default(),
            test,
            format,
        })?;
        if is_interrupted() {
            break;
        }
        let first = state.findings.first().filter(|finding| finding.first_s <= budget.0.as_secs_f64());
        let (finding, time_s) = (first.map(|it| it.title()), first.map_or(state.spent_s, |it| it.first_s));
        rows.push(Row { bug: bug.clone(), finding, time_s, trials: state.trials });
    }
    let found = rows.iter().filter(|row| row.finding.is_some()).count();
    let cells = |Row { bug, finding, time_s, trials }: &Row| {
        [
            format!("`{bug}`"),
            finding.clone().unwrap_or("not found".to_owned()),
            format!("{time_s:.0} s"),
            trials.to_string(),
        ]
    };
    options.format.print(&rows, || {
        let table = markdown(["bug", "finding", "time", "trials"], rows.iter().map(cells));
        format!("{table}\nFound {found} of {}, with up to {} for each.", rows.len(), options.budget)
    })?;
    Ok(exit_of(if found == bugs.len() { Exit::Valid } else { Exit::Nothing }))
}
