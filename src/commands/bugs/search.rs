//! `whitewater bugs --search`: lets `search` look for each seeded bug, without its recipe.

use crate::{
    Failure,
    cli::BugsOptions,
    commands::{
        carry_out::{enter_network, folder},
        markdown,
        search::{SearchOptions, search},
    },
    exit::Exit,
    interrupt::{exit_of, is_interrupted},
};
use harness::test::NetworkKind;
use plan::{TestOptions, recipe::recipes};
use serde::Serialize;

#[derive(Serialize)]
struct Row {
    bug: String,
    /// The signature of the first finding.
    finding: Option<String>,
    /// The time until that finding, or of the whole search, in seconds.
    time_s: f64,
    trials: u64,
}

/// Prints the table. Returns [`Exit::Nothing`] if a bug was not found.
pub fn run(options: &BugsOptions, bugs: &[String]) -> Result<Exit, Failure> {
    let network = if options.black_box { NetworkKind::Sandbox } else { options.network };
    enter_network(network)?;
    let (out, mut rows) = (folder(&options.out, "bugs")?, Vec::new());
    for (bug, seed) in bugs.iter().zip((0..).map(|number: u64| options.seed.wrapping_add(number << 16))) {
        let recipe = recipes().into_iter().find(|recipe| recipe.bug == *bug);
        let given =
            TestOptions::parse(&recipe.map(|recipe| recipe.options).unwrap_or_default()).map_err(Failure::trouble)?;
        let test = TestOptions {
            // These two are promises of the system, which its user knows. All other options of the recipe stay unknown.
            reads: given.reads,
            max_elections: given.max_elections,
            bug: Some(vec![bug.clone()]),
            network: Some(network),
            seed: Some(seed),
            out: Some(out.join(bug)),
            fail_fast: true,
            ..TestOptions::default()
        };
        let (budget, black_box, jobs) = (options.budget, options.black_box, options.jobs);
        let (state, _) = search(&SearchOptions {
            budget,
            accept: None,
            resume: None,
            black_box,
            jobs,
            slice: None,
            test,
            format: options.format,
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
