//! Runs the trials of a search: the two that learn the system, and those that explore it.

use super::{Search, space::Trial, state::Profile};
use crate::{
    Failure,
    commands::carry_out::{results, series},
    config::Span,
    exit::Exit,
};
use harness::{
    history,
    search::Suspect,
    seed,
    series::{Keep, Outcome, Proposal, Strategy},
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
/// How many trials are drawn to find one that fits into the rest of the budget.
const DRAWS_MAX: u64 = 10;
/// The greatest share of the trials that leave out a nemesis of a finding.
const AVOIDED_MAX: f64 = 0.85;

/// A trial that runs.
struct Running {
    start: Instant,
    is_bearable: bool,
}

/// What a trial shows about the system.
struct Measured {
    overhead: Duration,
    /// The longest time without a success.
    longest_gap: Duration,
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
        Measured { overhead: took.saturating_sub(Duration::from_nanos(outcome.duration)), longest_gap, rate }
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
                greatest_rate: second.rate,
                jobs: self.series.jobs.unwrap_or(1),
            });
        }
        let Some(profile) = &self.state.profile else { return Ok(()) };
        self.series.jobs = Some(self.options.jobs.map_or(profile.jobs, usize::from));
        self.say(&super::summary::learned(profile));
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

    fn next_seed(&self) -> u64 {
        self.state.seed.wrapping_add(self.state.trials)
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

    /// Draws a trial that fits into the rest of the budget. Returns `None` if there is none, or something else to do first.
    fn draw(&self) -> Result<Option<Trial>, Failure> {
        let is_busy = self.is_over() || !self.outages.is_empty() || self.next_to_shrink().is_some();
        let Some(profile) = self.state.profile.as_ref().filter(|_| !is_busy) else { return Ok(None) };
        let left = self.left().saturating_sub(self.time_for_replays());
        for attempt in 0..DRAWS_MAX {
            let seed = self.next_seed().wrapping_add(attempt << 32);
            let trial = self.space.draw(seed, profile, &self.avoided(seed)).map_err(Failure::bad_input)?;
            if self.cost(&trial.test) <= left {
                return Ok(Some(trial));
            }
        }
        Ok(None)
    }
}

impl Strategy for Exploration<'_, '_> {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        let trial = match &mut self.planned {
            Some(planned) => planned.pop(),
            None => self.search.draw()?,
        };
        let Some(Trial { mut test, faults, is_bearable }) = trial else { return Ok(None) };
        test.out = self.search.trials_folder();
        self.search.state.trials += 1;
        self.running.insert(test.seed, Running { start: Instant::now(), is_bearable });
        Ok(Some(Proposal::new("trial", (test, faults))))
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        let (search, running) = (&mut *self.search, self.running.remove(&outcome.seed).expect("it was proposed"));
        if outcome.exit == Exit::Interrupted {
            return Ok(());
        }
        if self.planned.is_some() {
            results(outcome)?;
            if outcome.operations == 0 {
                return Err(Failure {
                    exit: outcome.exit.max(Exit::Nothing),
                    text: format!("the first trial failed: {}", outcome.reason),
                });
            }
            self.last = Some(Measured::of(outcome, running.start.elapsed()));
        }
        let now_s = search.now_s();
        search.state.trials_s += running.start.elapsed().as_secs_f64();
        search.state.workloads_s += outcome.duration as f64 / 1e9;
        if outcome.exit > Exit::Gate && outcome.exit != Exit::Violation {
            let (count, last) = search.state.undecided.entry(outcome.exit.code()).or_default();
            (*count, *last) = (*count + 1, outcome.reason.clone());
        }
        if let (Some(results), Some(run)) = (&outcome.results, &outcome.folder) {
            search.state.coverage.add((&outcome.workload, outcome.operations > 0), &proposal.faults, results, now_s);
            let mut suspects = Suspect::all(results);
            let is_known =
                |suspect: &Suspect| search.state.findings.iter().any(|it| it.signature.explains(&suspect.signature));
            match outcome.exit {
                Exit::Violation => search.note(suspects, run)?,
                Exit::Gate if !running.is_bearable => {}
                Exit::Gate if suspects.iter().all(is_known) => search.note(suspects, run)?,
                Exit::Gate => {
                    search.outages.push((suspects.swap_remove(0), run.clone()));
                    return search.save();
                }
                _ => {}
            }
            let _moved = fs::remove_dir_all(run);
        }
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
        search.save()
    }
}
