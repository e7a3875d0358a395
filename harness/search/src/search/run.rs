//! A search from its beginning to its end.

use super::{
    Accepted, Limits, State, Variants,
    budget::Budget,
    calibration::Calibration,
    comparison::Comparison,
    functions::Functions,
    jobs::Jobs,
    judge::Stop,
    state::{Checkpoint, Gap},
    strategy::{Running, Unjudged},
    triage::{Triage, parts, rehearsal, saved},
    variants::whole_seconds,
};
use crate::{
    exit::{Exit, Failure},
    parallel::threads,
    series::{Headroom, Keep, Series},
    simulation::Setups,
};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// How long the processes of a search that was just killed may take to release its folder.
const LOCK_WAIT: Duration = Duration::from_secs(5);
/// A busy machine cannot cause a violation, and a missed limit is replayed alone. So trials may use all processors. Most
/// need less of them than the first one, by whose cost this share counts.
const PROCESSOR_SHARE: f64 = 4.0;
/// Real trials mostly wait. Each CPU of a larger machine still gets one.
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
    pub(super) variants: &'a Variants,
    /// The deterministic form of the variants, if the search may choose it.
    pub(super) simulated: Option<&'a Variants>,
    pub(super) comparison: Option<Comparison>,
    pub(super) accepted: Accepted,
    /// The names of the sources that propose trials. If there is none, all do.
    pub sources: Vec<String>,
    /// Whether the search ends with runs of its saved tests.
    pub runs_saved_tests: bool,
    pub state: State,
    pub folder: PathBuf,
    _lock: File,
    pub(super) budget: Budget,
    pub(super) jobs: Jobs,
    pub(super) checkpoint: Checkpoint,
    pub(super) calibration: Calibration,
    pub(super) triage: Triage,
    pub(super) functions: Functions,
    /// The trials that run, by their folder.
    pub(super) running: BTreeMap<PathBuf, Running>,
    /// The starts of the runs of a comparison, by their folder.
    pub(super) comparing: BTreeMap<PathBuf, Instant>,
    pub(super) unjudged: Vec<Unjudged>,
    pub(super) last_line: Instant,
    /// Whether a trial of a source has begun, and the least time of those that were proposed.
    pub(super) has_drawn: bool,
    pub(super) cheapest: Option<Duration>,
    /// The error if no operation has succeeded in the first trial.
    pub(super) failure: Option<Failure>,
}

impl<'a> Search<'a> {
    /// Begins or continues the search in this folder.
    ///
    /// # Errors
    /// If another search works there, or the files of its findings cannot be moved.
    pub fn new(
        variants: &'a Variants,
        accepted: Accepted,
        (mut state, folder): (State, PathBuf),
        limits: Limits,
        listener: &'a dyn Listener,
    ) -> Result<Search<'a>, Failure> {
        let _lock = lock(&folder)?;
        parts::scatter(&mut state, &folder)?;
        Ok(Search {
            _lock,
            functions: Functions::of(&folder),
            checkpoint: Checkpoint::read(&folder),
            budget: Budget::new(limits, state.trials, state.spent_s),
            jobs: Jobs { chosen: limits.jobs, share: 1.0, peak: 0, is_held_back: false, headroom: Headroom::default() },
            listener,
            variants,
            simulated: None,
            comparison: None,
            accepted,
            sources: Vec::new(),
            runs_saved_tests: false,
            state,
            folder,
            calibration: Calibration::default(),
            triage: Triage::default(),
            running: BTreeMap::new(),
            comparing: BTreeMap::new(),
            unjudged: Vec::new(),
            last_line: Instant::now(),
            has_drawn: false,
            cheapest: None,
            failure: None,
        })
    }

    /// Runs trials in this series until the search ends, and saves its state.
    ///
    /// # Errors
    /// If a trial cannot be planned, or a file cannot be written.
    pub fn run(&mut self, series: &mut Series) -> Result<(), Failure> {
        (series.keep, series.is_verbose) = (Keep::All, false);
        (series.processor_share, series.jobs_max) = (PROCESSOR_SHARE, JOBS_MAX.max(threads()));
        series.setups = Setups::of_search(self.trials_folder());
        self.state.is_finished = false;
        self.state.counts_trials = self.budget.counts_trials();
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
        let has_finding = self.state.has_open_finding();
        self.failure.filter(|_| !has_finding).map_or(Ok(self.state), Err)
    }

    /// Lists the faults, workloads, actions and variants, so that the report can name those that were never tested.
    pub(super) fn list_choices(&mut self) {
        let state = &mut self.state;
        for space in &self.variants.spaces {
            space.kinds.iter().for_each(|kind| _ = state.coverage.faults.entry(kind.full_name()).or_default());
            space.plain_faults().iter().for_each(|it| _ = state.coverage.plain_faults.entry(it.name()).or_default());
            space.workloads.iter().for_each(|name| _ = state.coverage.workloads.entry(name.clone()).or_default());
            if space.is_free("features") {
                state.coverage.features.list(&space.profile.features);
            }
            space.action_names().for_each(|name| _ = state.coverage.actions.entry(name).or_default());
            space.left_out().actions.into_iter().for_each(|name| _ = state.coverage.actions.entry(name).or_default());
            space.usual.variant.iter().for_each(|name| _ = state.variants.entry(name.clone()).or_default());
        }
        self.variants.left_out.iter().for_each(|(name, _)| _ = state.variants.entry(name.clone()).or_default());
    }

    fn go(&mut self, series: &mut Series) -> Result<(), Failure> {
        self.take_up()?;
        self.resume_failed_states();
        let spaces = self.simulated.into_iter().chain([self.variants]).flat_map(|variants| &variants.spaces);
        self.checkpoint.schedulers.retain(|id, _| spaces.clone().any(|space| space.id == *id));
        if self.state.drawn > 0 && self.checkpoint.schedulers.is_empty() {
            self.say("checkpoint.json is missing, damaged, or for other settings or another copy of Whitewater, so the sources of trials begin anew");
            self.state.gaps.set(Gap::OtherSettings, self.state.trials);
        }
        let drawn_before = self.state.drawn;
        self.search_worlds(series)?;
        let used = Vec::from_iter(self.sources.iter().filter(|name| self.state.sources.contains_key(*name)).cloned());
        if !used.is_empty() {
            self.state.gaps.add(Gap::ChosenSources { sources: used }, self.state.drawn - drawn_before);
        }
        let mut faults = Vec::from_iter(self.variants.spaces.iter().flat_map(|space| space.left_out().faults));
        faults.sort();
        faults.dedup();
        if !faults.is_empty() {
            self.state.gaps.add(Gap::LeftOutByAim { faults }, self.state.drawn - drawn_before);
        }
        self.state.is_finished = !self.listener.is_interrupted();
        self.state.unused_s = if self.budget.counts_trials() { 0.0 } else { self.budget.left().as_secs_f64() };
        self.save_all()?;
        if self.state.is_finished {
            rehearsal::run(self, series)?;
        }
        self.conclude()
    }

    /// Saves the search with one finding for each bug. It must be taken up before it is saved again.
    pub(super) fn conclude(&mut self) -> Result<(), Failure> {
        self.save()?;
        for numbers in parts::gather(&mut self.state, &self.folder)? {
            for gone in &numbers[1..] {
                self.say(&format!("finding {gone} is a symptom of finding {}", numbers[0]));
            }
        }
        self.write_state()
    }

    /// Measures the system in the world of the present variants, and runs trials there until the budget is spent.
    pub(super) fn explore(&mut self, series: &mut Series) -> Result<(), Failure> {
        self.list_choices();
        series.jobs = self.jobs.chosen.or(self.is_simulating().then(threads));
        self.jobs.share = if series.jobs.is_some() { 1.0 } else { 0.5 };
        let is_simulated = self.is_simulating();
        let of_other_world = self.state.profile.take_if(|profile| profile.is_simulated != is_simulated);
        if self.state.profile.is_none() {
            self.state.profile = self.learn(series)?;
        }
        let learning = self.budget.start.elapsed();
        if let Some(profile) = &self.state.profile {
            self.say(&profile.to_string());
            self.jobs.headroom = Headroom::default();
            self.save()?;
            series.jobs = Some(self.jobs_max());
            self.run_trials(series)?;
        }
        let has_run_out = !self.has_drawn && !self.budget.counts_trials() && !self.is_ended();
        let trial = self.cheapest.unwrap_or(self.variants.shortest_trial() + learning / 2);
        // A search has to try half of its nemeses, and a trial brings at least two new ones.
        let trials = self.state.coverage.nemeses().len().div_ceil(4).max(1);
        let needed = learning + trial * trials as u32;
        self.state.needed =
            has_run_out.then(|| whole_seconds(needed.max(self.budget.total() + Duration::from_secs(1))));
        self.state.profile = self.state.profile.take().or(of_other_world);
        self.calibration.measured = None;
        Ok(())
    }

    /// Goes on with the findings and the doubts that an earlier search has left unfinished.
    pub(super) fn take_up(&mut self) -> Result<(), Failure> {
        // A search can be run again after its end.
        parts::scatter(&mut self.state, &self.folder)?;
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
        self.triage.suspects = self.state.branching.waiting_suspects();
        self.settle(None, None)?;
        self.state.doubts.clone().iter().try_for_each(|doubt| self.begin_replays(doubt))
    }

    /// Returns whether the search ends before its budget does.
    pub(super) fn is_ended(&self) -> bool {
        self.stop().is_some()
    }

    pub(super) fn stop(&self) -> Option<Stop> {
        if self.variants.first().usual.fail_fast && self.state.has_open_finding() {
            return Some(Stop::FailFast);
        }
        (self.listener.is_interrupted() || self.failure.is_some()).then_some(Stop::Aborted)
    }

    pub(super) fn trials_folder(&self) -> PathBuf {
        self.folder.join("trials")
    }

    pub(super) fn say(&self, line: &str) {
        self.listener.say(self.budget.now_s(), line);
    }

    pub(super) fn save_all(&mut self) -> Result<(), Failure> {
        self.save()?;
        self.checkpoint
            .save(&self.folder)
            .map_err(|error| Failure::trouble(format!("{}: {error}", self.folder.display())))
    }

    pub(super) fn save(&mut self) -> Result<(), Failure> {
        self.state.spent_s = self.budget.now_s();
        for finding in &mut self.state.findings {
            self.accepted.mark(finding);
            self.listener.found(finding.exit());
        }
        self.budget.reserve_for_saved_tests(rehearsal::expected_time(self));
        let left_out =
            self.variants.left_out.iter().map(|(name, why)| format!("the variant {name} is left out: {why}"));
        let wide = self.accepted.too_wide(&self.state.findings, self.variants.first().usual.variant.is_some());
        self.state.warnings = left_out.chain(wide).collect();
        self.state.unused_entries = self.accepted.unused(&self.state.findings);
        self.write_state()
    }

    fn write_state(&mut self) -> Result<(), Failure> {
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
