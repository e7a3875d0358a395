//! A search from its beginning to its end.

use super::{
    Accepted, State, Variants,
    aim::Aims,
    branches::Branches,
    certainty::Halving,
    comparison::Comparison,
    controls::Control,
    effort::Price,
    findings::Shrinking,
    learning::Measured,
    outages::Replays,
    saved,
    time_shares::Spent,
    trials::{self, Running, Task},
    variants::whole_seconds,
    walks::Walks,
};
use crate::{
    exit::{Exit, Failure},
    nemesis::FaultKind,
    parallel::threads,
    series::{Headroom, Keep, Proposal, Series},
    test::Test,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// How long the processes of a search that was just killed may take to release its folder.
const LOCK_WAIT: Duration = Duration::from_secs(5);
/// A busy machine cannot cause a violation, and a missed limit is replayed alone. So trials may use all processors. Most
/// need less of them than the first one, by whose cost this share counts.
const PROCESSOR_SHARE: f64 = 4.0;
const JOBS_MAX: usize = 32;

/// The program in which a search runs.
pub trait Listener {
    /// Shows a line of progress at this time of the search, in seconds.
    fn say(&self, now_s: f64, line: &str);
    /// Receives the exit code of each finding whenever the search is saved.
    fn found(&self, exit: Exit);
    fn is_interrupted(&self) -> bool;
}

/// A search while it runs.
pub struct Search<'a> {
    listener: &'a dyn Listener,
    /// The number of trials at a time, if the user has chosen it.
    pub(super) jobs: Option<usize>,
    pub(super) variants: &'a Variants,
    /// The deterministic form of the variants, if the search may choose it.
    pub(super) simulated: Option<&'a Variants>,
    pub(super) comparison: Option<Comparison>,
    pub(super) accepted: Accepted,
    pub state: State,
    pub folder: PathBuf,
    _lock: File,
    pub(super) start: Instant,
    pub(super) budget: Duration,
    /// The time for real trials, which the budget lacks while the trials are deterministic.
    pub(super) reserved: Duration,
    /// The time of the searches that this one continues, in seconds.
    earlier_s: f64,
    /// The time that trials for findings have taken of the whole machine.
    pub(super) refining: Duration,
    /// The share of the jobs that run trials at present. It falls while the machine is too busy.
    pub(super) width: f64,
    pub(super) headroom: Headroom,
    /// The real time that the last simulations took for a second of their workloads.
    pub(super) slowness: f64,
    /// The CPU time of the simulation that has measured the system, for a second of its workload.
    pub(super) first_cpu: f64,
    pub(super) price: Price,
    /// The trials that run, by their folder.
    pub(super) running: BTreeMap<PathBuf, Running>,
    /// The next trial that measures the system, and the result of the last one.
    pub(super) planned: Option<(Proposal, Task)>,
    pub(super) measured: Option<Measured>,
    pub(super) last_line: Instant,
    /// The findings by their numbers.
    pub(super) shrinking: BTreeMap<u32, Shrinking>,
    pub(super) halvings: BTreeMap<u32, Halving>,
    pub(super) branches: Branches,
    pub(super) aims: Aims,
    /// The variants whose first start has had its trial.
    pub(super) first_starts: BTreeSet<Option<String>>,
    /// The number of trials with scenarios, for each variant.
    pub(super) scenario_turns: BTreeMap<Option<String>, usize>,
    pub(super) walks: Walks,
    pub(super) functions: super::functions::Functions,
    pub(super) races: super::races::Races,
    pub(super) spent: Spent,
    /// The trials that ended during an outage, each with a longer load.
    pub(super) longer: Vec<Proposal>,
    /// The kinds of faults that the next trials draw before any other.
    pub(super) untried: Vec<&'static FaultKind>,
    /// The doubts by their numbers.
    pub(super) replays: BTreeMap<u32, Replays>,
    /// The controls that have begun, or did not fit into the budget.
    pub(super) tried_controls: Vec<Control>,
    /// The number of trials that were drawn, and that number at the next measurement of the rate.
    pub(super) drawn: u64,
    pub(super) measuring: u64,
    /// The least time of the drawn trials that did not fit into the budget.
    pub(super) cheapest: Option<Duration>,
    /// Whether an operation has succeeded in a trial that measures the system, and the error if none has in the first.
    pub(super) has_served: bool,
    pub(super) failure: Option<Failure>,
}

impl<'a> Search<'a> {
    /// Begins or continues the search in this folder.
    ///
    /// # Errors
    /// If another search works there.
    pub fn new(
        variants: &'a Variants,
        accepted: Accepted,
        (state, folder): (State, PathBuf),
        (budget, jobs): (Duration, Option<usize>),
        listener: &'a dyn Listener,
    ) -> Result<Search<'a>, Failure> {
        Ok(Search {
            _lock: lock(&folder)?,
            functions: super::functions::Functions::of(&folder),
            listener,
            jobs,
            variants,
            simulated: None,
            comparison: None,
            accepted,
            earlier_s: state.spent_s,
            state,
            folder,
            start: Instant::now(),
            budget,
            reserved: Duration::ZERO,
            refining: Duration::ZERO,
            width: 1.0,
            headroom: Headroom::default(),
            slowness: 1.0,
            first_cpu: 0.0,
            price: Price::default(),
            running: BTreeMap::new(),
            planned: None,
            measured: None,
            last_line: Instant::now(),
            shrinking: BTreeMap::new(),
            halvings: BTreeMap::new(),
            branches: Branches::default(),
            aims: Aims::default(),
            first_starts: BTreeSet::new(),
            scenario_turns: BTreeMap::new(),
            walks: Walks::default(),
            races: Default::default(),
            spent: Spent::default(),
            longer: Vec::new(),
            untried: Vec::new(),
            replays: BTreeMap::new(),
            tried_controls: Vec::new(),
            drawn: 0,
            measuring: trials::MEASURING,
            cheapest: None,
            has_served: false,
            failure: None,
        })
    }

    /// Runs trials in this series until the search ends, and saves its state.
    ///
    /// # Errors
    /// If a trial cannot be planned, or a file cannot be written.
    pub fn run(&mut self, series: &mut Series) -> Result<(), Failure> {
        (series.keep, series.is_verbose) = (Keep::All, false);
        (series.processor_share, series.jobs_max) = (PROCESSOR_SHARE, JOBS_MAX);
        self.state.is_finished = false;
        self.state.requires_assertions = self.variants.first().usual.requires_assertions;
        let _absent = fs::remove_dir_all(self.trials_folder());
        let searched = self.go(series);
        let _absent = fs::remove_dir_all(self.trials_folder());
        searched
    }

    /// Returns the result of a search that has run.
    ///
    /// # Errors
    /// If its first trial has failed, and it has no finding.
    pub fn result(self) -> Result<State, Failure> {
        let has_finding = self.has_finding();
        self.failure.filter(|_| !has_finding).map_or(Ok(self.state), Err)
    }

    /// Lists the faults, workloads, scenarios and variants, so that the report can name those that were never tested.
    pub(super) fn list_choices(&mut self) {
        let state = &mut self.state;
        for space in &self.variants.spaces {
            space.kinds.iter().for_each(|kind| _ = state.coverage.faults.entry(kind.full_name()).or_default());
            space.workloads.iter().for_each(|name| _ = state.coverage.workloads.entry(name.clone()).or_default());
            for scenario in space.scenarios(&space.kinds) {
                state.coverage.scenarios.entry(scenario.name.to_owned()).or_default();
            }
            space.usual.variant.iter().for_each(|name| _ = state.variants.entry(name.clone()).or_default());
        }
        self.variants.left_out.iter().for_each(|(name, _)| _ = state.variants.entry(name.clone()).or_default());
        self.untried.clone_from(&self.variants.first().kinds);
        self.untried.retain(|kind| state.coverage.needs_try(kind));
    }

    fn go(&mut self, series: &mut Series) -> Result<(), Failure> {
        self.take_up()?;
        self.state.forget_suspicions();
        self.search_worlds(series)?;
        self.state.is_finished = !self.listener.is_interrupted();
        self.state.unused_s = self.left().as_secs_f64();
        self.save()
    }

    /// Measures the system in the world of the present variants, and runs trials there until the budget is spent.
    pub(super) fn explore(&mut self, series: &mut Series) -> Result<(), Failure> {
        self.list_choices();
        series.jobs = self.jobs.or(self.is_simulating().then(|| threads().min(JOBS_MAX)));
        self.width = if series.jobs.is_some() { 1.0 } else { trials::WIDTH_FIRST };
        let is_simulated = self.is_simulating();
        let of_other_world = self.state.profile.take_if(|profile| profile.is_simulated != is_simulated);
        if self.state.profile.is_none() {
            self.state.profile = self.learn(series)?;
        }
        let learning = self.start.elapsed();
        if let Some(profile) = &self.state.profile {
            self.say(&profile.to_string());
            self.price = Price::of_first(self.first_cpu, self.variants.first().length(profile));
            self.headroom = Headroom::default();
            self.save()?;
            series.jobs = Some(self.jobs_max());
            series.run(self)?;
        }
        let has_run_out = self.drawn == 0 && !self.is_ended();
        let trial = self.cheapest.unwrap_or(self.variants.shortest_trial() + learning / 2);
        // A search has to try half of its nemeses, and a trial brings at least two new ones.
        let trials = self.state.coverage.nemeses().len().div_ceil(4).max(1);
        let needed = learning + trial * trials as u32;
        self.state.needed = has_run_out.then(|| whole_seconds(needed.max(self.budget + Duration::from_secs(1))));
        (self.state.profile, self.measured) = (self.state.profile.take().or(of_other_world), None);
        Ok(())
    }

    /// Goes on with the findings and the doubts that an earlier search has left unfinished.
    pub(super) fn take_up(&mut self) -> Result<(), Failure> {
        // An earlier version may have written other commands.
        self.state.kept(&self.folder).into_iter().for_each(|(_, command)| command.clear());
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

    pub(super) fn has_finding(&self) -> bool {
        self.state.findings.iter().any(|finding| !finding.is_accepted)
    }

    /// Returns whether the search ends before its budget does.
    pub(super) fn is_ended(&self) -> bool {
        self.listener.is_interrupted() || self.failure.is_some() || self.is_ended_by_finding()
    }

    pub(super) fn is_ended_by_finding(&self) -> bool {
        self.variants.first().usual.fail_fast && self.has_finding()
    }

    pub(super) fn left(&self) -> Duration {
        self.budget.saturating_sub(self.start.elapsed())
    }

    pub(super) fn now_s(&self) -> f64 {
        self.earlier_s + self.start.elapsed().as_secs_f64()
    }

    /// Returns the time that a run of this test takes.
    pub(super) fn cost(&self, test: &Test) -> Duration {
        if test.deterministic {
            return Duration::from_millis(test.time_limit_ms).mul_f64(self.slowness);
        }
        let overhead = self.state.profile.as_ref().map(|it| it.overhead.0).unwrap_or_default();
        Duration::from_millis(test.time_limit_ms) + overhead + self.vain_recovery(test)
    }

    pub(super) fn trials_folder(&self) -> PathBuf {
        self.folder.join("trials")
    }

    pub(super) fn say(&self, line: &str) {
        self.listener.say(self.now_s(), line);
    }

    pub(super) fn save(&mut self) -> Result<(), Failure> {
        self.state.spent_s = self.now_s();
        for finding in &mut self.state.findings {
            self.accepted.mark(finding);
            self.listener.found(finding.exit());
        }
        let left_out =
            self.variants.left_out.iter().map(|(name, why)| format!("the variant {name} is left out: {why}"));
        let wide = self.accepted.too_wide(&self.state.findings, self.variants.first().usual.variant.is_some());
        (self.state.warnings, self.state.unused) =
            (left_out.chain(wide).collect(), self.accepted.unused(&self.state.findings));
        saved::name_commands(&mut self.state, &self.folder, self.variants.first().planner.start_command())?;
        self.state.save(&self.folder).map_err(|error| Failure::trouble(format!("{}: {error}", self.folder.display())))
    }
}

fn lock(folder: &Path) -> Result<File, Failure> {
    let lock = File::open(folder).map_err(Failure::trouble)?;
    let asked = Instant::now();
    while matches!(lock.try_lock(), Err(fs::TryLockError::WouldBlock)) {
        if asked.elapsed() > LOCK_WAIT {
            return Err(Failure::bad_input(format!("another search works in {}", folder.display())));
        }
        std::thread::sleep(LOCK_WAIT / 100);
    }
    Ok(lock)
}
