//! Runs the trials of a search: the two that learn the system, and those that explore it.

use super::{Search, outages::Doubt, space::Trial, state::Profile};
use crate::{
    Failure,
    commands::carry_out::{results, series},
    config::Span,
    exit::Exit,
    recorded,
};
use harness::{
    history,
    nemesis::{ANSWERING_AFTER, Sighting},
    runner::NOTHING_TO_JUDGE,
    search::{Attempt, Seen, Suspect},
    seed,
    series::{Headroom, Keep, Outcome, Proposal, Strategy},
    store::{RunDir, read_history},
};
use rand::RngExt;
use reports::text::{count, duration_of, plural};
use std::{
    collections::BTreeMap,
    fs, mem,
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

/// A trial that runs.
struct Running {
    start: Instant,
    is_bearable: bool,
    task: Task,
}

/// The purpose of a trial.
enum Task {
    Explore,
    /// To shrink or to replay the finding with this number.
    Attempt(u32, Attempt),
    Doubt(Box<Doubt>),
}

/// What a trial shows about the system.
struct Measured {
    overhead: Duration,
    /// The longest time without a success.
    longest_gap: Duration,
    restart: Option<Duration>,
    /// Successes per second.
    rate: f64,
}

impl Measured {
    fn of(outcome: &Outcome, took: Duration) -> Measured {
        let history =
            outcome.folder.iter().flat_map(|run| read_history(&RunDir::new(run).history(), u64::MAX).operations);
        let successes = history.filter(|operation| operation.outcome == history::Outcome::Ok);
        let mut ends: Vec<u64> =
            successes.filter_map(|it| it.end_time).filter(|end| *end <= outcome.duration).collect();
        let rate = ends.len() as f64 * 1e9 / outcome.duration.max(1) as f64;
        ends.push(outcome.duration);
        ends.sort_unstable();
        let longest_gap = Duration::from_nanos(ends.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0));
        let numbers = outcome.results.iter().flat_map(|it| &it.faults).flat_map(|fault| &fault.evidence.numbers);
        let restarts = numbers.filter(|(name, _)| name.ends_with(ANSWERING_AFTER));
        let restart = restarts.map(|(_, ms)| Duration::from_millis(*ms)).max();
        Measured { overhead: took.saturating_sub(Duration::from_nanos(outcome.duration)), longest_gap, restart, rate }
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
            let trial = self.space.fail_over_trial(self.next_seed()).map_err(Failure::bad_input)?;
            let Some(first) = self.run(Some(vec![trial]))?.1 else { return Ok(()) };
            let trial = self.space.rate_trial(self.next_seed()).map_err(Failure::bad_input)?;
            let Some(second) = self.run(Some(vec![trial]))?.1 else { return Ok(()) };
            let limit = self.space.usual.fail_over();
            // Without a gap, the kill has hit no leader.
            let fail_over = Some(first.longest_gap).filter(|gap| *gap > limit / 25).unwrap_or(limit / 4);
            let in_ms = |time: Duration| Span(Duration::from_millis(time.as_millis() as u64));
            self.state.profile = Some(Profile {
                overhead: in_ms(first.overhead),
                fail_over: in_ms(fail_over.clamp(limit / 10, limit)),
                restart: first.restart.map(Span),
                greatest_rate: second.rate,
                jobs: self.series.jobs.unwrap_or(1),
            });
        }
        let Some(profile) = &self.state.profile else { return Ok(()) };
        self.series.jobs = Some(self.options.jobs.map_or(profile.jobs, usize::from));
        self.say(&super::summary::learned(profile));
        self.headroom = Headroom::default();
        self.save()
    }

    /// Runs drawn trials until there is something else to do. Returns their number.
    pub(super) fn explore(&mut self) -> Result<usize, Failure> {
        Ok(self.run(None)?.0)
    }

    fn run(&mut self, planned: Option<Vec<Trial>>) -> Result<(usize, Option<Measured>), Failure> {
        // The strategy needs all of the search but its engine.
        let mut engine = mem::replace(&mut self.series, series(Keep::All, 1)?);
        (engine.keep, self.series.jobs) = (Keep::All, engine.jobs);
        let mut exploration =
            Exploration { search: self, planned, running: BTreeMap::new(), last_line: Instant::now(), last: None };
        let outcomes = engine.run(&mut exploration);
        let last = exploration.last;
        self.series = engine;
        Ok((outcomes?.len(), last))
    }

    /// Adds a trial to the statistics, and its events to the table of moments.
    fn count(&mut self, proposal: &Proposal, outcome: &Outcome, took: Duration) {
        let (now_s, state) = (self.now_s(), &mut self.state);
        state.trials_s += took.as_secs_f64();
        state.workloads_s += outcome.duration as f64 / 1e9;
        // A trial has many nemeses, and has still tested something if one of them had no effect.
        let was_judged = outcome.operations > 0 && !outcome.reason.contains(NOTHING_TO_JUDGE);
        let has_tested = outcome.exit == Exit::Nothing && was_judged && outcome.faults > 0;
        if outcome.exit > Exit::Gate && outcome.exit != Exit::Violation && !has_tested {
            let (count, last) = state.undecided.entry(outcome.exit.code()).or_default();
            (*count, *last) = (*count + 1, outcome.reason.clone());
        }
        let (Some(results), Some(run)) = (&outcome.results, &outcome.folder) else { return };
        state.coverage.add((&outcome.workload, outcome.operations > 0), &proposal.faults, results, now_s);
        // The last lines of a node that has crashed would lead later trials to the same crash.
        if Suspect::all(results).iter().any(|suspect| suspect.symptom.checker == "processes") {
            return;
        }
        // A cluster that never served has noted no events.
        let sightings: Vec<Sighting> = recorded::read(&RunDir::new(run).events()).unwrap_or_default();
        let recovery = 2 * state.profile.as_ref().map_or(self.space.usual.fail_over(), |profile| profile.fail_over.0);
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
        let findings = self.state.findings.iter().filter(|finding| !finding.signature.nemeses.is_empty());
        let avoided = findings.filter_map(|finding| {
            let nemeses = &finding.signature.nemeses;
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
            let trial = self.space.draw(
                (seed, slice, Duration::from_secs_f64(self.now_s())),
                profile,
                &self.avoided(seed),
                &mut moments,
            );
            let trial = trial.map_err(Failure::bad_input)?;
            if self.cost(&trial.test) <= self.left() {
                self.state.coverage.moments = moments;
                return Ok(Some(trial));
            }
        }
        Ok(None)
    }
}

impl Exploration<'_, '_> {
    fn next(&mut self) -> Result<Option<(Trial, Task)>, Failure> {
        let search = &mut *self.search;
        if let Some(planned) = &mut self.planned {
            return Ok(planned.pop().map(|trial| (trial, Task::Explore)));
        }
        let jobs = search.jobs();
        if search.is_over() || !search.outages.is_empty() || self.running.len() as f64 >= jobs {
            return Ok(None);
        }
        let refining = self.running.values().filter(|running| !matches!(running.task, Task::Explore)).count();
        if (refining as f64) < jobs * REFINING_MAX {
            let attempt = search.next_attempt().map(|(number, attempt, trial)| (trial, Task::Attempt(number, attempt)));
            let next = attempt.or_else(|| search.next_doubt().map(|(doubt, trial)| (trial, Task::Doubt(doubt.into()))));
            if let Some((mut trial, task)) = next {
                trial.test.seed = search.next_seed();
                return Ok(Some((trial, task)));
            }
        }
        Ok(search.draw()?.map(|trial| (trial, Task::Explore)))
    }
}

impl Strategy for Exploration<'_, '_> {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        let Some((Trial { mut test, faults, is_bearable }, task)) = self.next()? else { return Ok(None) };
        (test.out, test.notes_events) = (self.search.trials_folder(), true);
        self.search.state.trials += 1;
        self.running.insert(test.seed, Running { start: Instant::now(), is_bearable, task });
        Ok(Some(Proposal::new("trial", (test, faults))))
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        let (search, running) = (&mut *self.search, self.running.remove(&outcome.seed).expect("it was proposed"));
        if outcome.exit == Exit::Interrupted {
            return Ok(());
        }
        let took = running.start.elapsed();
        if self.planned.is_some() {
            results(outcome)?;
            if outcome.operations == 0 {
                return Err(Failure {
                    exit: outcome.exit.max(Exit::Nothing),
                    text: format!("the first trial failed: {}", outcome.reason),
                });
            }
            self.last = Some(Measured::of(outcome, took));
        }
        search.count(proposal, outcome, took);
        search.adapt_width(outcome, took);
        if !matches!(running.task, Task::Explore) {
            search.refining += took.div_f64(search.jobs().max(1.0));
        }
        let (suspects, run) =
            (outcome.results.as_deref().map(Suspect::all), outcome.folder.clone().unwrap_or_default());
        let suspects = suspects.filter(|_| [Exit::Violation, Exit::Gate].contains(&outcome.exit)).unwrap_or_default();
        match (running.task, outcome.exit) {
            (Task::Attempt(number, attempt), Exit::Violation) => {
                search.end_attempt((number, attempt), suspects, &run)?
            }
            (Task::Attempt(number, attempt), _) => search.end_attempt((number, attempt), Vec::new(), &run)?,
            (_, Exit::Violation) => search.note(suspects, &run)?,
            (Task::Doubt(doubt), _) => search.end_doubt(*doubt, suspects, &run)?,
            (Task::Explore, Exit::Gate) if running.is_bearable => search.doubt(suspects, &run)?,
            (Task::Explore, _) => {}
        }
        let _moved = fs::remove_dir_all(run);
        if self.last_line.elapsed() >= PROGRESS {
            self.last_line = Instant::now();
            let (state, left) = (&search.state, duration_of(Duration::from_secs(search.left().as_secs())));
            let faults = count(state.coverage.faults.values().map(|tally| tally.worked).sum());
            let (trials, findings) = (count(state.trials), plural(state.findings.len() as u64, "finding", "findings"));
            let situations = state.coverage.discoveries().len();
            search.say(&format!(
                "{trials} trials · {faults} faults · {situations} situations · {findings} · {left} left"
            ));
        }
        // New findings are saved already. The table of moments can be large.
        if search.now_s() - search.state.spent_s >= SAVING.as_secs_f64() { search.save() } else { Ok(()) }
    }
}
