//! `whitewater search`: runs many different short tests, and ends with a list of distinct findings.

use super::{
    carry_out::{enter_world, folder, render, series, writable},
    replay::pack,
};
use crate::{
    Failure,
    cli::{CheckpointOptions, Format, MergeOptions},
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
};
use clap::builder::PossibleValuesParser;
use serde::Serialize;
use std::path::{Path, PathBuf};
use whitewater_engine::system::missing;
use whitewater_model::{test::StartTime, words::plural};
use whitewater_plan::{Options, TestOptions, config::Span, registry};
use whitewater_search::series::Keep;
use whitewater_search::{
    search::{self, Limits, Listener, Search, Space, State},
    series::Slice,
};

/// Options of `search`: those of `test`, which narrow the search, and its own.
#[derive(Clone, Debug, clap::Args)]
#[command(allow_negative_numbers = true)]
pub struct SearchOptions {
    /// How long to search
    #[arg(long, value_name = "DURATION", default_value = "10m")]
    pub budget: Span,
    /// End after this many trials, and the shrinking of their findings. With `--deterministic --jobs 1`, the seed then fixes them all
    #[arg(long, value_name = "N", conflicts_with = "budget", value_parser = clap::value_parser!(u64).range(1..))]
    pub trials: Option<u64>,
    /// Take trials only from these sources, separated by commas [default: all]
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = PossibleValuesParser::new(search::source_names()))]
    pub sources: Vec<String>,
    /// A file with known findings, which do not fail the search. Each search writes `findings.toml` in this format
    #[arg(long, value_name = "FILE")]
    pub accept: Option<PathBuf>,
    /// Go on with the search in this folder. Give the same options as before
    #[arg(long, value_name = "DIR")]
    pub resume: Option<PathBuf>,
    /// Treat Whitewater's own store like any other system, without its trace and its own faults
    #[arg(long, conflicts_with = "system")]
    pub black_box: bool,
    /// Run no trial in a simulation [default: most trials are deterministic, if the system and the budget allow it]
    #[arg(long, conflicts_with = "deterministic")]
    pub real: bool,
    /// After the search, add the programs and files that its deterministic findings have read to its folder, for `replay --packed`
    #[arg(long, conflicts_with = "real")]
    pub pack: bool,
    /// The number of trials that run at the same time [default: as many as fit on this machine]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub jobs: Option<u16>,
    /// The part of a search on several machines: `2/5` is for the second of five. Each part draws other trials
    #[arg(long, value_name = "K/N")]
    pub slice: Option<Slice>,
    #[command(flatten)]
    pub _checkpoints: CheckpointOptions,
    #[command(flatten)]
    pub test: Options,
    /// Whether the search skips the runs of its saved tests, because the calling command prints only the findings.
    #[arg(skip)]
    pub skips_saved_tests: bool,
    /// Also print the statistics, and the details of each finding
    #[arg(long)]
    pub verbose: bool,
    /// How to print the verdict
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

pub fn run(options: &SearchOptions) -> Result<Exit, Failure> {
    let (state, folder) = search(options)?;
    if options.pack {
        state.runs_to_pack(&folder).iter().for_each(|run| pack::pack_or_warn(run.path(), &folder));
    }
    print(&state, &folder, options.format, options.verbose)
}

/// Checks the options of a search that `plan` divides, and returns its seed.
pub fn check(budget: Span, test: &Options) -> Result<u64, Failure> {
    let variants = whitewater_plan::search::variants(test).map_err(Failure::bad_input)?;
    variants.check_budget("search", budget, false)?;
    Ok(variants.first().usual.seed)
}

/// Searches, and returns the result with its folder.
pub fn search(options: &SearchOptions) -> Result<(State, PathBuf), Failure> {
    // The plans of the variants contain the date. A folder that cannot be read is reported below.
    if let Some(start) = options.resume.as_ref().and_then(|folder| State::read(folder, None).ok()?.usual_start) {
        start.make_usual();
    }
    let given = registry::with_black_box(&options.test, options.black_box);
    let variants = whitewater_plan::search::variants(&given).map_err(Failure::bad_input)?;
    let usual = &variants.first().usual;
    let accepted = options
        .accept
        .as_deref()
        .map(whitewater_plan::search::read_accepted)
        .transpose()
        .map_err(Failure::bad_input)?;
    if let Some(missing) = variants.spaces.iter().find_map(|space| missing(space.system.spec().programs, &space.usual))
    {
        return Err(Failure::bad_input(missing));
    }
    let mut state = match &options.resume {
        Some(folder) => State::read(folder, Some(&usual.system))
            .map_err(|error| Failure::bad_input(format!("--resume {}: {error}", folder.display())))?,
        None => State::new(usual.system.clone(), usual.seed),
    };
    state.usual_start = Some(StartTime::usual());
    state.slice = options.slice.or(state.slice);
    variants.check_budget("budget", options.budget, state.profile.is_some())?;
    if options.resume.is_none() {
        writable(usual)?;
    }
    if options.real && usual.deterministic {
        return Err(Failure::bad_input("--real: a file of settings has `deterministic = true`".to_owned()));
    }
    let may_choose = !options.real && !usual.deterministic && options.budget.0 >= search::SIMULATING_MIN;
    let simulated = may_choose
        .then(|| {
            whitewater_plan::search::variants(&given.with(|base| TestOptions { deterministic: true, ..base })).ok()
        })
        .flatten();
    // A simulation needs less of the machine than a sandbox does.
    let (variants, simulated) = match (enter_world(usual), &simulated) {
        (Err(_), Some(simulated)) => (simulated, None),
        (entered, simulated) => entered.map(|()| (&variants, simulated.as_ref()))?,
    };
    let spaces = variants.spaces.iter().chain(simulated.iter().flat_map(|variants| &variants.spaces));
    let widest = Vec::from_iter(spaces.flat_map(Space::widest_tests));
    whitewater_plan::no_effect::warn(&given, &Vec::from_iter(&widest));
    if given.seed.is_some_and(|seed| seed != state.seed) {
        eprintln!("warning: --seed has no effect with --resume: the search keeps its seed {}", state.seed);
    }
    let folder = options.resume.clone().map_or_else(|| folder(&usual.out, "search"), Ok)?;
    let limits = Limits { time: options.budget.0, trials: options.trials, jobs: options.jobs.map(usize::from) };
    let mut search = Search::new(variants, accepted.unwrap_or_default(), (state, folder.clone()), limits, &Terminal)?;
    simulated.into_iter().for_each(|variants| search.may_simulate(variants));
    search.sources.clone_from(&options.sources);
    search.runs_saved_tests = !options.skips_saved_tests;
    let budget = options.trials.map_or(options.budget.to_string(), |trials| plural(trials, "trial", "trials"));
    eprintln!("seed {} · {} · {budget} · {}", search.state.seed, usual.system, folder.display());
    search.run(&mut series(Keep::All, 1)?)?;
    write_reports(&mut search.state, &folder)?;
    Ok((search.result()?, folder))
}

/// Writes a folder with the findings of several searches, and prints its summary.
pub fn merge(options: &MergeOptions) -> Result<Exit, Failure> {
    let warn = |warning| eprintln!("warning: {warning}");
    let parts = search::read_parts(&options.folders, warn)?;
    let merged = folder(&options.out, "merged")?;
    let mut whole = search::merge(parts, &merged, whitewater_plan::start_command(), warn)?;
    write_reports(&mut whole, &merged)?;
    reports::search::write_junit(&whole, &options.junit).map_err(Failure::trouble)?;
    print(&whole, &merged, options.format, options.verbose)
}

fn write_reports(state: &mut State, folder: &Path) -> Result<(), Failure> {
    state.runs_to_render(folder).iter().for_each(render);
    whitewater_plan::search::write_accepted(&state.findings, folder).map_err(Failure::trouble)?;
    reports::search::write(state, folder).map_err(Failure::trouble)
}

fn print(state: &State, folder: &Path, format: Format, is_verbose: bool) -> Result<Exit, Failure> {
    #[derive(Serialize)]
    struct Json<'a> {
        exit_code: u8,
        reason: String,
        #[serde(flatten)]
        state: &'a State,
    }
    let (exit, reason) = state.verdict();
    let json = Json { exit_code: exit_of(exit).code(), reason, state };
    let text = if is_verbose { reports::search::text } else { reports::search::brief_text };
    format.print(&json, || text(state, folder))?;
    Ok(exit_of(exit))
}

struct Terminal;

impl Listener for Terminal {
    fn say(&self, now_s: f64, line: &str) {
        eprint!("{}", reports::wrap::beside(&format!("{now_s:>7.1} s  "), line));
    }

    fn found(&self, exit: Exit) {
        remember_violation(exit);
    }

    fn is_interrupted(&self) -> bool {
        is_interrupted()
    }
}
