//! Runs the trials of a search: the two that learn the system, and those that explore it.

use super::{
    Search,
    account::{End, Shown, Undecided},
    controls::Control,
    outages::Replay,
    saved,
    space::Trial,
    state::Profile,
};
use crate::{Failure, commands::carry_out::series, exit::Exit};
use harness::{
    history,
    nemesis::{ANSWERING_AFTER, Round, Sighting},
    search::{Attempt, Observed, Seen},
    seed,
    series::{Headroom, Keep, Outcome, Proposal, Strategy},
    shrink::Symptom,
    store::{RunDir, read_history},
};
use plan::config::Span;
use rand::RngExt;
use reports::text::{count, duration_of, from_here, plural};
use std::{
    collections::BTreeMap,
    fs, mem,
    path::Path,
    time::{Duration, Instant},
};

/// The time between two lines of progress.
const PROGRESS: Duration = Duration::from_secs(10);
/// The time after which the statistics are saved again.
const SAVING: Duration = Duration::from_secs(2);
/// How many trials are drawn to find one that fits into the rest of the budget.
const DRAWS_MAX: u64 = 10;
/// The factor by which other trials may prolong the start and the end of one.
const SLOWER_MAX: u32 = 2;
/// The first and the least share of the jobs that run trials, and the number of jobs by which a slow trial lowers it.
pub(super) const WIDTH_FIRST: f64 = 0.5;
const WIDTH_MIN: f64 = 0.18;
const JOBS_STEP: f64 = 0.4;
/// The greatest share of the running trials that shrink and replay.
const REFINING_MAX: f64 = 0.6;
/// The greatest share of the trials that leave out a nemesis of a finding.
const AVOIDED_MAX: f64 = 0.85;
/// A busy moment can spoil a measurement of the rate. So it is repeated after this many trials, and again each time that
/// their number has grown by this factor.
pub(super) const MEASURING: u64 = 6;
const MEASURING_GROWTH: u64 = 4;
/// A trial's episodes begin within this part of the rest of the budget, so that a short search has several trials.
const PARTS_MIN: u32 = 4;

/// A trial that runs.
struct Running {
    start: Instant,
    is_bearable: bool,
    task: Task,
}

/// The purpose of a trial.
pub(super) enum Task {
    /// To measure the system.
    Measure,
    Explore,
    /// To shrink or to replay the finding with this number.
    Attempt(u32, Attempt),
    /// To replay an accepted symptom without the nemeses of its entries.
    Control(Box<Control>),
    /// To replay the doubt with this number.
    Replay {
        number: u32,
        is_alone: bool,
    },
}

/// What a trial shows about the system.
struct Measured {
    overhead: Duration,
    /// The longest time without a success.
    longest_gap: Duration,
    restart: Option<Duration>,
    /// Whether an operation succeeded after that time.
    has_resumed: bool,
    /// Successes per second.
    rate: f64,
}

/// Returns the successes per second.
fn rate_of(outcome: &Outcome) -> f64 {
    outcome.operations as f64 / (outcome.duration as f64 / 1e9).max(1.0)
}

impl Measured {
    fn of(outcome: &Outcome, took: Duration) -> Measured {
        let history =
            outcome.folder.iter().flat_map(|run| read_history(&RunDir::new(run).history(), u64::MAX).operations);
        let successes = history.filter(|operation| operation.outcome == history::Outcome::Ok);
        let mut ends: Vec<u64> =
            successes.filter_map(|it| it.end_time).filter(|end| *end <= outcome.duration).collect();
        ends.push(outcome.duration);
        ends.sort_unstable();
        let gap = ends.windows(2).map(|pair| (pair[1] - pair[0], pair[1])).max().unwrap_or_default();
        let (longest_gap, has_resumed) = (Duration::from_nanos(gap.0), gap.1 < outcome.duration);
        let numbers = outcome.results.iter().flat_map(|it| &it.faults).flat_map(|fault| &fault.evidence.numbers);
        let restarts = numbers.filter(|(name, _)| name.ends_with(ANSWERING_AFTER));
        let restart = restarts.map(|(_, ms)| Duration::from_millis(*ms)).max();
        let overhead = took.saturating_sub(Duration::from_nanos(outcome.duration));
        Measured { overhead, longest_gap, restart, has_resumed, rate: rate_of(outcome) }
    }
}

/// The strategy of a search.
struct Exploration<'a, 'b> {
    search: &'a mut Search<'b>,
    /// The trials to run in place of drawn ones.
    planned: Option<Vec<Trial>>,
    /// The trials by their seed.
    running: BTreeMap<u64, Running>,
    last_line: Instant,
    /// The last of the planned trials.
    last: Option<Measured>,
}

impl Search<'_> {
    /// Measures the system, unless an earlier search has. A violation in these trials is a finding as in any other.
    pub(super) fn learn(&mut self) -> Result<(), Failure> {
        if self.state.profile.is_none() {
            self.series.jobs = self.options.jobs.map(usize::from);
            let space = self.variants.first();
            let trial = space.fail_over_trial(self.next_seed()).map_err(Failure::bad_input)?;
            let Some(first) = self.run(Some(vec![trial]))? else { return Ok(()) };
            let trial = space.rate_trial(self.next_seed()).map_err(Failure::bad_input)?;
            let Some(second) = self.run(Some(vec![trial]))? else { return Ok(()) };
            let limit = space.usual.fail_over();
            // Without a gap, the kill has hit no leader.
            let gap = Some(first.longest_gap).filter(|gap| *gap > limit / 25);
            let fail_over = gap.unwrap_or(limit / 4).clamp(limit / 10, limit);
            let in_ms = |time: Duration| Span(Duration::from_millis(time.as_millis() as u64));
            self.state.profile = Some(Profile {
                // The first trial may have waited for a node in vain.
                overhead: in_ms(first.overhead.min(SLOWER_MAX * second.overhead)),
                fail_over: in_ms(fail_over),
                is_measured: space.measures_fail_over() && first.has_resumed && gap == Some(fail_over),
                restart: first.restart.map(Span),
                greatest_rate: second.rate.max(first.rate),
                jobs: self.series.jobs.unwrap_or(1),
            });
        }
        let Some(profile) = &self.state.profile else { return Ok(()) };
        self.series.jobs = Some(self.options.jobs.map_or(profile.jobs, usize::from));
        self.say(&super::summary::learned(profile));
        self.headroom = Headroom::default();
        self.save()
    }

    /// Runs trials until no more fit into the budget.
    pub(super) fn explore(&mut self) -> Result<(), Failure> {
        self.run(None).map(drop)
    }

    fn run(&mut self, planned: Option<Vec<Trial>>) -> Result<Option<Measured>, Failure> {
        // The strategy needs all of the search but its engine.
        let mut engine = mem::replace(&mut self.series, series(Keep::All, 1)?);
        (engine.keep, self.series.jobs) = (Keep::All, engine.jobs);
        let mut exploration =
            Exploration { search: self, planned, running: BTreeMap::new(), last_line: Instant::now(), last: None };
        let outcomes = engine.run(&mut exploration);
        let last = exploration.last;
        self.series = engine;
        outcomes.map(|_| last.filter(|_| !self.is_ended()))
    }

    /// Counts a trial, keeps its run where that is needed, and deletes the rest. The trial has this purpose, and a load
    /// that the system has to bear or not.
    pub(super) fn end_trial(
        &mut self,
        (task, is_bearable): (Task, bool),
        proposal: &Proposal,
        outcome: &Outcome,
    ) -> Result<End, Failure> {
        let (is_drawn, out) = (matches!(task, Task::Explore), &proposal.test.out);
        let run = saved::run_in(out);
        let end = self.judge((task, is_bearable), proposal, outcome, run.as_deref().unwrap_or(out))?;
        self.state.count(&end, is_drawn);
        if let End::Undecided(kind, reason) = &end {
            self.keep_first(*kind, reason, proposal, run.as_deref())?;
        }
        let _absent = fs::remove_dir_all(out);
        // The table of moments can be large, so clean trials are saved less often.
        if end != End::Clean || self.now_s() - self.state.spent_s >= SAVING.as_secs_f64() {
            self.save()?;
        }
        Ok(end)
    }

    /// Looks at everything that a trial has shown, and returns how it has ended.
    fn judge(
        &mut self,
        (task, is_bearable): (Task, bool),
        proposal: &Proposal,
        outcome: &Outcome,
        run: &Path,
    ) -> Result<End, Failure> {
        let mut shown = Shown { obstacle: Undecided::of(outcome, !proposal.faults.is_empty()), ..Shown::default() };
        let is_cut_short = shown.obstacle.as_ref().is_some_and(|(kind, _)| kind.is_cut_short());
        let all = outcome.results.iter().flat_map(|results| Observed::all(results, proposal.test.variant.as_deref()));
        let (mut violations, mut limits): (Vec<_>, Vec<_>) = all.partition(|observed| observed.symptom.is_safety());
        limits.retain(|_| !is_cut_short);
        let has_crash = violations.iter().any(Observed::is_crash);
        self.count(proposal, outcome, shown.obstacle.is_none() || !violations.is_empty(), has_crash);
        self.add_findings(&violations, &mut shown);
        let has_missed = outcome.results.iter().any(|results| {
            results.obstacles.not_recovered.is_some() || Symptom::all(results).iter().any(|(it, _)| !it.is_safety())
        });
        // The results do not say whether the crash has caused the outage.
        self.state.account.excused_by_crash += u64::from(has_crash && has_missed && !shown.has_open && !is_cut_short);
        for warning in outcome.results.iter().flat_map(|results| &results.warnings) {
            self.state.note_printed(warning, run, &self.folder)?;
        }
        self.thin_out(&mut violations);
        match task {
            Task::Control(control) => {
                self.state.controls.extend(shown.obstacle.is_none().then_some(*control));
                self.note(violations, run)?;
                self.save()?;
            }
            Task::Attempt(number, attempt) if !self.is_ended() => {
                self.end_attempt((number, attempt), violations, run)?
            }
            Task::Replay { number, .. } => {
                self.note(violations, run)?;
                limits = self.end_replay(number, limits, run, &mut shown)?;
            }
            _ => self.note(violations, run)?,
        }
        let has_served = outcome.results.as_ref().is_some_and(|results| results.aftermath.is_some());
        self.doubt(limits, (is_bearable, has_served), run, &mut shown)?;
        Ok(shown.end())
    }

    /// Notes that a trial has shown these findings.
    pub(super) fn add_findings(&self, findings: &[Observed], shown: &mut Shown) {
        shown.has_open |= findings.iter().any(|observed| !self.accepted.covers(observed));
        shown.has_accepted |= findings.iter().any(|observed| self.accepted.covers(observed));
    }

    /// Keeps an undecided trial if it is the first of its kind. `run` is `None` if it has left no folder.
    fn keep_first(
        &mut self,
        kind: Undecided,
        reason: &str,
        proposal: &Proposal,
        run: Option<&Path>,
    ) -> Result<(), Failure> {
        let (group, folder) = (self.state.account.add(kind, 0, reason), kind.folder(&self.folder));
        if group.reproduce.is_some() || kind == Undecided::Interrupted {
            return Ok(());
        }
        let Proposal { test, faults, .. } = proposal;
        let round = Round { faults: faults.clone(), length: Duration::from_millis(test.time_limit_ms) };
        run.map_or(Ok(()), |run| saved::keep_run(run, &folder))?;
        saved::write_test(&folder, reason, test, (&round, 1))?;
        let variant = test.variant.as_ref().map(|name| format!("in the variant {name}: "));
        (group.reason, group.reproduce) = (variant.unwrap_or_default() + reason, Some(saved::name_command(&folder)?));
        Ok(())
    }

    /// Adds a trial to the statistics, and its events to the table of moments.
    fn count(&mut self, proposal: &Proposal, outcome: &Outcome, is_judged: bool, has_crash: bool) {
        let (now_s, state) = (self.now_s(), &mut self.state);
        state.workloads_s += outcome.duration as f64 / 1e9;
        if let Some(variant) = &proposal.test.variant {
            let tally = state.variants.entry(variant.clone()).or_default();
            (tally.tried, tally.worked) = (tally.tried + 1, tally.worked + u64::from(is_judged));
        }
        let (Some(results), Some(run)) = (&outcome.results, &outcome.folder) else { return };
        if let Some(profile) = &mut state.profile {
            profile.greatest_rate = profile.greatest_rate.max(rate_of(outcome));
        }
        state.coverage.add((&outcome.workload, is_judged), &proposal.faults, results, now_s);
        // The last lines of a node that has crashed would lead later trials to the same crash.
        if has_crash {
            return;
        }
        // A cluster that never served has noted no events.
        let sightings: Vec<Sighting> = harness::store::read_json(&RunDir::new(run).events()).unwrap_or_default();
        let recovery = 2 * state.profile.as_ref().map_or(proposal.test.fail_over(), |profile| profile.fail_over.0);
        let trial = Seen { plan: &proposal.faults, faults: &results.faults, nodes: proposal.test.nodes, recovery };
        state.coverage.moments.add(&sightings, &trial, now_s);
    }

    fn jobs(&self) -> f64 {
        self.series.jobs.unwrap_or(1) as f64 * self.width
    }

    /// Runs fewer trials at a time while their starts and ends take much longer than alone. Faults come late then, too.
    /// On an idle machine, the cause is a slow recovery.
    fn adapt_width(&mut self, outcome: &Outcome, took: Duration) {
        let Some(profile) = self.state.profile.as_ref().filter(|_| self.options.jobs.is_none()) else { return };
        let is_slow = took.saturating_sub(Duration::from_nanos(outcome.duration)) > profile.overhead.0 * SLOWER_MAX;
        let steps = match (self.headroom.has_room(), is_slow) {
            (true, _) => 1.0,
            (false, false) => 0.25,
            (false, true) => -1.0,
        };
        let step = steps * JOBS_STEP / profile.jobs as f64;
        self.width = (self.width + step).clamp(WIDTH_MIN, 1.0);
    }

    fn next_seed(&self) -> u64 {
        let slice = self.state.slice.map_or(0, |slice| slice.number as u64 - 1);
        self.state.seed.wrapping_add(self.state.trials).wrapping_add(slice << 40)
    }

    /// Returns nemeses to leave out, so that known findings do not hide others. The more often a finding was seen, the
    /// more trials lack one of its nemeses.
    fn avoided(&self, seed: u64) -> Vec<String> {
        let mut rng = seed::rng(seed, "avoided");
        let findings = self.state.findings.iter().filter(|finding| !finding.first().signature.nemeses.is_empty());
        let avoided = findings.filter_map(|finding| {
            let nemeses = &finding.first().signature.nemeses;
            let nemesis = nemeses.iter().nth(rng.random_range(0..nemeses.len()))?;
            rng.random_bool((1.0 - 1.0 / (finding.trials + 1) as f64).min(AVOIDED_MAX)).then(|| nemesis.clone())
        });
        avoided.collect()
    }

    /// Draws a trial that fits into the rest of the budget. Returns `None` if there is none.
    fn draw(&mut self) -> Result<Option<Trial>, Failure> {
        let Some(profile) = &self.state.profile else { return Ok(None) };
        let slice = self.state.slice.map_or(0, |slice| slice.number - 1);
        for attempt in 0..DRAWS_MAX {
            let seed = self.next_seed().wrapping_add(attempt << 32);
            let mut moments = self.state.coverage.moments.clone();
            // If no trial of a variant fits, the next variant may still have one.
            let due = self.variants.due(&self.state);
            let space = due[(attempt * 2 / DRAWS_MAX) as usize % due.len()];
            let (age, longest) = (Duration::from_secs_f64(self.now_s()), self.left() / PARTS_MIN);
            let trial = space.draw((seed, slice, age), longest, profile, &self.avoided(seed), &mut moments);
            let trial = trial.map_err(Failure::bad_input)?;
            let cost = self.cost(&trial.test);
            if cost <= self.left() {
                self.state.coverage.moments = moments;
                self.drawn += 1;
                space.usual.variant.iter().for_each(|name| *self.state.turns.entry(name.clone()).or_default() += 1);
                return Ok(Some(trial));
            }
            self.cheapest = Some(self.cheapest.map_or(cost, |cheapest| cheapest.min(cost)));
        }
        Ok(None)
    }

    /// Returns a trial that measures the rate again, if one is due.
    fn next_measurement(&mut self) -> Result<Option<Trial>, Failure> {
        let space = self.variants.first();
        if self.drawn < self.measuring || !space.varies_rate() {
            return Ok(None);
        }
        self.measuring *= MEASURING_GROWTH;
        let trial = space.rate_trial(self.next_seed()).map_err(Failure::bad_input)?;
        Ok(Some(trial).filter(|trial| self.cost(&trial.test) <= self.left()))
    }
}

impl Exploration<'_, '_> {
    fn next(&mut self) -> Result<Option<(Trial, Task)>, Failure> {
        let search = &mut *self.search;
        if search.is_over() {
            return Ok(None);
        }
        if let Some(planned) = &mut self.planned {
            return Ok(planned.pop().map(|trial| (trial, Task::Measure)));
        }
        let (jobs, tasks) = (search.jobs(), || self.running.values().map(|running| &running.task));
        let replay = search.next_replay();
        let is_due_alone = replay.as_ref().is_some_and(|replay| replay.is_alone);
        let is_one_alone = tasks().any(|task| matches!(task, Task::Replay { is_alone: true, .. }));
        if self.running.len() as f64 >= jobs || is_one_alone || is_due_alone && !self.running.is_empty() {
            return Ok(None);
        }
        let refining = tasks().filter(|task| !matches!(task, Task::Measure | Task::Explore)).count();
        if (refining as f64) < jobs * REFINING_MAX {
            if !is_due_alone && let Some((mut trial, control)) = search.next_control()? {
                trial.test.seed = search.next_seed();
                return Ok(Some((trial, Task::Control(Box::new(control)))));
            }
            let attempt = if is_due_alone { None } else { search.next_attempt() };
            let next = attempt.map(|(number, attempt, trial)| (trial, Task::Attempt(number, attempt))).or_else(|| {
                let Replay { number, trial, is_alone } = replay?;
                search.begin_replay(number);
                Some((trial, Task::Replay { number, is_alone }))
            });
            if let Some((mut trial, task)) = next {
                trial.test.seed = search.next_seed();
                return Ok(Some((trial, task)));
            }
        }
        if let Some(trial) = search.next_measurement()? {
            return Ok(Some((trial, Task::Measure)));
        }
        Ok(search.draw()?.map(|trial| (trial, Task::Explore)))
    }

    fn show_progress(&mut self) {
        self.last_line = Instant::now();
        let (state, left) = (&self.search.state, duration_of(Duration::from_secs(self.search.left().as_secs())));
        let faults = count(state.coverage.faults.values().map(|tally| tally.worked).sum());
        let (trials, findings) = (count(state.trials), plural(state.findings.len() as u64, "finding", "findings"));
        let situations = state.coverage.discoveries().len();
        self.search
            .say(&format!("{trials} trials · {faults} faults · {situations} situations · {findings} · {left} left"));
    }
}

impl Strategy for Exploration<'_, '_> {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        let Some((Trial { mut test, faults, is_bearable }, task)) = self.next()? else { return Ok(None) };
        self.search.state.trials += 1;
        (test.out, test.notes_events) = (self.search.trials_folder().join(self.search.state.trials.to_string()), true);
        self.running.insert(test.seed, Running { start: Instant::now(), is_bearable, task });
        Ok(Some(Proposal::new("trial", (test, faults))))
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        let (search, running) = (&mut *self.search, self.running.remove(&outcome.seed).expect("it was proposed"));
        let took = running.start.elapsed();
        search.state.trials_s += took.as_secs_f64();
        search.adapt_width(outcome, took);
        search.refining += match running.task {
            Task::Measure | Task::Explore => Duration::ZERO,
            Task::Replay { is_alone: true, .. } => took,
            Task::Attempt(..) | Task::Control(_) | Task::Replay { .. } => took.div_f64(search.jobs().max(1.0)),
        };
        self.last = self.planned.is_some().then(|| Measured::of(outcome, took));
        let end = search.end_trial((running.task, running.is_bearable), proposal, outcome)?;
        if self.planned.is_some() && !search.is_ended() {
            // Most likely, the system's file has a mistake, and each further trial would end like this one.
            if outcome.operations == 0 && !search.has_served {
                search.failure = Some(first_failure(outcome, &end, search));
            }
            search.has_served |= outcome.operations > 0;
        }
        if self.last_line.elapsed() >= PROGRESS {
            self.show_progress();
        }
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.search.is_ended()
    }
}

/// Returns the error for a first trial in which no operation succeeded.
fn first_failure(outcome: &Outcome, end: &End, search: &Search<'_>) -> Failure {
    let (exit, reason, folder) = match end {
        End::Undecided(kind, reason) => (kind.exit(), reason, Some(kind.folder(&search.folder))),
        _ => (Exit::Gate, &outcome.reason, search.state.doubts.last().map(|doubt| doubt.folder(&search.folder))),
    };
    let run = folder.map(|folder| folder.join(saved::RUN)).filter(|run| run.exists());
    let place = run.map(|run| format!("\nits run is in {}", from_here(&run).display())).unwrap_or_default();
    Failure { exit, text: format!("the first trial failed: {reason}{place}") }
}
