//! `whitewater search`: runs many different short tests, and ends with a list of distinct findings.

mod accepted;
mod findings;
mod merge;
mod outages;
mod page;
mod space;
mod state;
mod summary;
mod trials;

use super::{
    carry_out::{enter_network, folder, series, writable},
    test_all::Slice,
};
use crate::{
    Failure,
    cli::TestOptions,
    config::Span,
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
    registry,
};
use accepted::Accepted;
use findings::Shrinking;
use harness::{
    series::{Headroom, Keep, Series},
    system::missing,
    test::Test,
};
pub use merge::{is_search, merge};
use outages::{Doubt, Outage};
use space::Space;
use state::State;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    path::PathBuf,
    time::{Duration, Instant},
};

const BUDGET_MIN: Duration = Duration::from_secs(5);
const BUDGET_MAX: Duration = Duration::from_secs(7 * 24 * 3600);

/// How long the processes of a search that was just killed may take to release its folder.
const LOCK_WAIT: Duration = Duration::from_secs(5);
/// A busy machine cannot cause a violation, and a missed limit is replayed alone. So trials may use all processors. Most
/// need less of them than the first one, by whose cost this share counts.
const PROCESSOR_SHARE: f64 = 4.0;
const JOBS_MAX: usize = 32;

/// Options of `search`: those of `test`, which narrow the search, and its own.
#[derive(Clone, Debug, clap::Args)]
#[command(allow_negative_numbers = true)]
pub struct SearchOptions {
    /// How long to search
    #[arg(long, value_name = "DURATION", default_value = "10m")]
    pub budget: Span,
    /// A file with known findings, which do not fail the search. Each search writes `findings.toml` in this format
    #[arg(long, value_name = "FILE")]
    pub accept: Option<PathBuf>,
    /// Go on with the search in this folder. Give the same options as before
    #[arg(long, value_name = "DIR")]
    pub resume: Option<PathBuf>,
    /// Treat Whitewater's own store like any other system, without its trace and its own faults
    #[arg(long, conflicts_with = "system")]
    pub black_box: bool,
    /// The number of trials that run at the same time [default: as many as fit on this machine]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub jobs: Option<u16>,
    /// The part of a search on several machines: `2/5` is for the second of five. Each part draws other trials
    #[arg(long, value_name = "K/N")]
    pub slice: Option<Slice>,
    #[command(flatten)]
    pub test: TestOptions,
}

pub fn run(options: &SearchOptions) -> Result<Exit, Failure> {
    let (state, folder) = search(options)?;
    options.test.format.print(&summary::Json::of(&state), || summary::text(&state, &folder))?;
    Ok(exit_of(state.verdict().0))
}

fn within_limits(option: &str, budget: Span) -> Result<Duration, Failure> {
    let refusal = || Failure::bad_input(format!("--{option} {budget} is not between 5s and 7days"));
    Some(budget.0).filter(|budget| (BUDGET_MIN..=BUDGET_MAX).contains(budget)).ok_or_else(refusal)
}

/// Checks the options of a search that `plan` divides, and returns its seed.
pub fn check(budget: Span, test: &TestOptions) -> Result<u64, Failure> {
    within_limits("search", budget)?;
    Ok(Space::new(test.clone()).map_err(Failure::bad_input)?.usual.seed)
}

/// Searches, and returns the result with its folder.
pub fn search(options: &SearchOptions) -> Result<(State, PathBuf), Failure> {
    let budget = within_limits("budget", options.budget)?;
    let system = options.black_box.then(|| registry::BLACK_BOX.to_owned()).or(options.test.system.clone());
    let space = Space::new(TestOptions { system, ..options.test.clone() }).map_err(Failure::bad_input)?;
    let usual = &space.usual;
    let accepted = options.accept.as_ref().map(|path| {
        Accepted::read(path).map_err(|error| Failure::bad_input(format!("--accept {}: {error}", path.display())))
    });
    let accepted = accepted.transpose()?.unwrap_or_default();
    if let Some(missing) = missing(space.system.programs(), usual) {
        return Err(Failure::bad_input(missing));
    }
    let resumed = options.resume.as_ref().map(|folder| {
        let refuse = |error| Failure::bad_input(format!("--resume {}: {error}", folder.display()));
        State::read(folder, Some(&usual.system)).map(|state| (state, folder.clone())).map_err(refuse)
    });
    let resumed = resumed.transpose()?;
    if resumed.is_none() {
        writable(usual)?;
    }
    enter_network(usual.network)?;
    let (mut state, folder) = match resumed {
        Some(resumed) => resumed,
        None => (State::new(usual.system.clone(), usual.seed), folder(&usual.out, "search")?),
    };
    let lock = File::open(&folder).map_err(Failure::trouble)?;
    let asked = Instant::now();
    while matches!(lock.try_lock(), Err(fs::TryLockError::WouldBlock)) {
        if asked.elapsed() > LOCK_WAIT {
            return Err(Failure::bad_input(format!("another search works in {}", folder.display())));
        }
        std::thread::sleep(LOCK_WAIT / 100);
    }
    (state.slice, state.is_finished) = (options.slice.or(state.slice), false);
    space.kinds.iter().for_each(|kind| _ = state.coverage.faults.entry(kind.full_name()).or_default());
    space.workloads.iter().for_each(|name| _ = state.coverage.workloads.entry(name.clone()).or_default());
    eprintln!("seed {} · {} · {} · {}", state.seed, state.system, options.budget, folder.display());

    let mut series = series(Keep::All, 1)?;
    (series.is_verbose, series.processor_share, series.jobs_max) = (false, PROCESSOR_SHARE, JOBS_MAX);
    let mut search = Search {
        options,
        space: &space,
        accepted,
        earlier_s: state.spent_s,
        state,
        folder,
        series,
        start: Instant::now(),
        budget,
        refining: Duration::ZERO,
        width: if options.jobs.is_some() { 1.0 } else { trials::WIDTH_FIRST },
        headroom: Headroom::default(),
        shrinking: BTreeMap::new(),
        doubts: Vec::new(),
        outages: Vec::new(),
    };
    let searched = search.go();
    let _absent = fs::remove_dir_all(search.trials_folder());
    searched?;
    summary::write(&search.state, &search.folder).map_err(Failure::trouble)?;
    Ok((search.state, search.folder))
}

/// A search while it runs.
struct Search<'a> {
    options: &'a SearchOptions,
    space: &'a Space,
    accepted: Accepted,
    state: State,
    folder: PathBuf,
    series: Series,
    start: Instant,
    budget: Duration,
    /// The time of the searches that this one continues, in seconds.
    earlier_s: f64,
    /// The time that replays and shrinking have taken of the whole machine.
    refining: Duration,
    /// The share of the jobs that run trials at present. It falls while the machine is too busy.
    width: f64,
    headroom: Headroom,
    /// The findings by their numbers.
    shrinking: BTreeMap<u32, Shrinking>,
    doubts: Vec<Doubt>,
    outages: Vec<Outage>,
}

impl Search<'_> {
    fn go(&mut self) -> Result<(), Failure> {
        self.save()?;
        let unfinished = self.state.findings.iter().filter(|finding| finding.replays.is_none());
        for number in Vec::from_iter(unfinished.map(|finding| finding.number)) {
            self.begin_shrinking(number, None)?;
        }
        self.learn()?;
        while !self.is_over() {
            if let Some(outage) = self.outages.pop() {
                self.confirm(outage)?;
            } else if self.explore()? == 0 {
                break;
            }
        }
        self.state.unconfirmed += (self.doubts.len() + self.outages.len()) as u64;
        self.state.is_finished = !is_interrupted();
        self.conclude()
    }

    fn is_over(&self) -> bool {
        let has_finding = self.state.findings.iter().any(|finding| !finding.is_accepted);
        is_interrupted() || self.left().is_zero() || self.space.usual.fail_fast && has_finding
    }

    fn left(&self) -> Duration {
        self.budget.saturating_sub(self.start.elapsed())
    }

    fn now_s(&self) -> f64 {
        self.earlier_s + self.start.elapsed().as_secs_f64()
    }

    /// Returns the time that a run of this test takes.
    fn cost(&self, test: &Test) -> Duration {
        Duration::from_millis(test.time_limit_ms)
            + self.state.profile.as_ref().map(|it| it.overhead.0).unwrap_or_default()
    }

    fn trials_folder(&self) -> PathBuf {
        self.folder.join("trials")
    }

    fn say(&self, line: &str) {
        eprint!("{}", reports::wrap::beside(&format!("{:>7.1} s  ", self.now_s()), line));
    }

    fn save(&mut self) -> Result<(), Failure> {
        self.state.spent_s = self.now_s();
        for finding in &mut self.state.findings {
            finding.is_accepted = self.accepted.covers(finding);
            remember_violation(finding.exit());
        }
        self.state.save(&self.folder).map_err(|error| Failure::trouble(format!("{}: {error}", self.folder.display())))
    }
}
