//! `whitewater search`: runs many different short tests, and ends with a list of distinct findings.

mod accepted;
mod account;
mod controls;
mod earlier;
mod finding;
mod findings;
mod merge;
mod outages;
mod page;
mod printed;
mod saved;
mod space;
mod state;
mod summary;
#[cfg(test)]
mod tests;
mod trials;
mod variants;

use super::carry_out::{enter_network, folder, series, writable};
use crate::{
    Failure,
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
};
use accepted::Accepted;
use controls::Control;
use findings::Shrinking;
use harness::series::Slice;
use harness::{
    series::{Headroom, Keep, Series},
    system::missing,
    test::Test,
};
pub use merge::{is_search, merge};
use outages::Replays;
use plan::{TestOptions, config::Span, registry};
use state::State;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    path::PathBuf,
    time::{Duration, Instant},
};
use variants::Variants;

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
    /// How to print the verdict
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: crate::cli::Format,
}

pub fn run(options: &SearchOptions) -> Result<Exit, Failure> {
    let (state, folder) = search(options)?;
    options.format.print(&summary::Json::of(&state), || summary::text(&state, &folder))?;
    Ok(exit_of(state.verdict().0))
}

fn within_limits(option: &str, budget: Span) -> Result<Duration, Failure> {
    let refusal = || Failure::bad_input(format!("--{option} {budget} is not between 5s and 7days"));
    Some(budget.0).filter(|budget| (BUDGET_MIN..=BUDGET_MAX).contains(budget)).ok_or_else(refusal)
}

/// Refuses a budget in which not even the clients' time of the first drawn trial fits.
fn check_needs(option: &str, budget: Span, variants: &Variants, has_learned: bool) -> Result<(), Failure> {
    let learning = if has_learned { Duration::ZERO } else { variants.learning().map_err(Failure::bad_input)? };
    let needed = learning + variants.shortest_trial();
    if budget.0 >= needed {
        return Ok(());
    }
    let first = if has_learned { "one trial" } else { "two trials that measure it and one that searches" };
    Err(Failure::bad_input(format!(
        "--{option} {budget} is too short for this system: it needs more than {} for {first}",
        whole_seconds(needed)
    )))
}

fn whole_seconds(time: Duration) -> Span {
    Span(Duration::from_secs(time.as_secs_f64().ceil() as u64))
}

/// Checks the options of a search that `plan` divides, and returns its seed.
pub fn check(budget: Span, test: &TestOptions) -> Result<u64, Failure> {
    within_limits("search", budget)?;
    let variants = Variants::new(test.clone()).map_err(Failure::bad_input)?;
    check_needs("search", budget, &variants, false)?;
    Ok(variants.first().usual.seed)
}

/// Searches, and returns the result with its folder.
pub fn search(options: &SearchOptions) -> Result<(State, PathBuf), Failure> {
    let budget = within_limits("budget", options.budget)?;
    let system = options.black_box.then(|| registry::BLACK_BOX.to_owned()).or(options.test.system.clone());
    let variants = Variants::new(TestOptions { system, ..options.test.clone() }).map_err(Failure::bad_input)?;
    let usual = &variants.first().usual;
    let accepted = options.accept.as_ref().map(|path| {
        Accepted::read(path).map_err(|error| Failure::bad_input(format!("--accept {}: {error}", path.display())))
    });
    let accepted = accepted.transpose()?.unwrap_or_default();
    if let Some(missing) = variants.spaces.iter().find_map(|space| missing(space.system.programs(), &space.usual)) {
        return Err(Failure::bad_input(missing));
    }
    let resumed = options.resume.as_ref().map(|folder| {
        let refuse = |error| Failure::bad_input(format!("--resume {}: {error}", folder.display()));
        State::read(folder, Some(&usual.system)).map(|state| (state, folder.clone())).map_err(refuse)
    });
    let resumed = resumed.transpose()?;
    check_needs(
        "budget",
        options.budget,
        &variants,
        resumed.as_ref().is_some_and(|(state, _)| state.profile.is_some()),
    )?;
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
    for space in &variants.spaces {
        space.kinds.iter().for_each(|kind| _ = state.coverage.faults.entry(kind.full_name()).or_default());
        space.workloads.iter().for_each(|name| _ = state.coverage.workloads.entry(name.clone()).or_default());
        space.usual.variant.iter().for_each(|name| _ = state.variants.entry(name.clone()).or_default());
    }
    variants.left_out.iter().for_each(|(name, _)| _ = state.variants.entry(name.clone()).or_default());
    eprintln!("seed {} · {} · {} · {}", state.seed, state.system, options.budget, folder.display());

    let mut search = Search::new(options, &variants, accepted, (state, folder), budget)?;
    let _absent = fs::remove_dir_all(search.trials_folder());
    let searched = search.go();
    let _absent = fs::remove_dir_all(search.trials_folder());
    searched?;
    summary::write(&search.state, &search.folder).map_err(Failure::trouble)?;
    match search.failure.take() {
        Some(failure) if !search.has_finding() => Err(failure),
        _ => Ok((search.state, search.folder)),
    }
}

/// A search while it runs.
struct Search<'a> {
    options: &'a SearchOptions,
    variants: &'a Variants,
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
    /// The doubts by their numbers.
    replays: BTreeMap<u32, Replays>,
    /// The controls that have begun, or did not fit into the budget.
    tried_controls: Vec<Control>,
    /// The number of trials that were drawn, and that number at the next measurement of the rate.
    drawn: u64,
    measuring: u64,
    /// The least time of the drawn trials that did not fit into the budget.
    cheapest: Option<Duration>,
    /// Whether an operation has succeeded in a trial that measures the system, and the error if none has in the first.
    has_served: bool,
    failure: Option<Failure>,
}

impl<'a> Search<'a> {
    fn new(
        options: &'a SearchOptions,
        variants: &'a Variants,
        accepted: Accepted,
        (state, folder): (State, PathBuf),
        budget: Duration,
    ) -> Result<Search<'a>, Failure> {
        let mut series = series(Keep::All, 1)?;
        (series.is_verbose, series.processor_share, series.jobs_max) = (false, PROCESSOR_SHARE, JOBS_MAX);
        Ok(Search {
            options,
            variants,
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
            replays: BTreeMap::new(),
            tried_controls: Vec::new(),
            drawn: 0,
            measuring: trials::MEASURING,
            cheapest: None,
            has_served: false,
            failure: None,
        })
    }

    fn go(&mut self) -> Result<(), Failure> {
        self.take_up()?;
        self.learn()?;
        let learning = self.start.elapsed();
        if self.state.profile.is_some() {
            self.explore()?;
        }
        let has_run_out = self.drawn == 0 && !self.is_ended();
        let needed = learning + self.cheapest.unwrap_or(self.variants.shortest_trial() + learning / 2);
        self.state.needed = has_run_out.then(|| whole_seconds(needed.max(self.budget + Duration::from_secs(1))));
        self.state.is_finished = !is_interrupted();
        self.save()?;
        saved::render_all(&mut self.state, &self.folder);
        Ok(())
    }

    /// Goes on with the findings and the doubts that an earlier search has left unfinished.
    fn take_up(&mut self) -> Result<(), Failure> {
        saved::name_commands(&mut self.state, &self.folder)?;
        // A trial that was killed has not used its turn. Earlier versions did not count the turns.
        for (name, tally) in &self.state.variants {
            let turns = self.state.turns.entry(name.clone()).or_insert(tally.tried);
            *turns = tally.tried.min(*turns);
        }
        let unfinished = self.state.findings.iter().filter(|finding| finding.replays.is_none());
        for number in Vec::from_iter(unfinished.map(|finding| finding.number)) {
            self.save_first_test(number, 0)?;
        }
        self.settle(None)?;
        self.state.doubts.clone().iter().try_for_each(|doubt| self.begin_replays(doubt))
    }

    fn has_finding(&self) -> bool {
        self.state.findings.iter().any(|finding| !finding.is_accepted)
    }

    /// Returns whether the search ends before its budget does.
    fn is_ended(&self) -> bool {
        is_interrupted() || self.failure.is_some() || self.variants.first().usual.fail_fast && self.has_finding()
    }

    fn is_over(&self) -> bool {
        self.is_ended() || self.left().is_zero()
    }

    fn left(&self) -> Duration {
        self.budget.saturating_sub(self.start.elapsed())
    }

    fn now_s(&self) -> f64 {
        self.earlier_s + self.start.elapsed().as_secs_f64()
    }

    /// Returns the time that a run of this test takes.
    fn cost(&self, test: &Test) -> Duration {
        let overhead = self.state.profile.as_ref().map(|it| it.overhead.0).unwrap_or_default();
        Duration::from_millis(test.time_limit_ms) + overhead + self.vain_recovery(test)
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
            self.accepted.mark(finding);
            remember_violation(finding.exit());
        }
        let left_out =
            self.variants.left_out.iter().map(|(name, why)| format!("the variant {name} is left out: {why}"));
        let wide = self.accepted.too_wide(&self.state.findings, self.variants.first().usual.variant.is_some());
        (self.state.warnings, self.state.unused) =
            (left_out.chain(wide).collect(), self.accepted.unused(&self.state.findings));
        self.state.save(&self.folder).map_err(|error| Failure::trouble(format!("{}: {error}", self.folder.display())))
    }
}
