//! The strategy of a search: which trial comes next, and how many run at a time.

use super::{
    Attempt, Search, Space, Tally,
    aim::Aimed,
    branches::Point,
    cause,
    controls::Control,
    effort::{self, CUT_SHORT, Effort},
    learning::Measured,
    outages::Replay,
    suspicions::Suspicion,
};
use crate::{
    exit::{Exit, Failure},
    nemesis::{self, Family, Need, PlannedFault},
    points::Recording,
    seed,
    series::{Outcome, Proposal, Strategy},
    test::Equipment,
    words::{count, duration_of, plural},
};
use rand::RngExt;
use std::time::{Duration, Instant};

/// The time between two lines of progress.
const PROGRESS: Duration = Duration::from_secs(10);
/// How many trials are drawn to find one that fits into the rest of the budget.
const DRAWS_MAX: u64 = 10;
/// The factor by which other trials may prolong the start and the end of one.
pub(super) const SLOWER_MAX: u32 = 2;
/// The first and the least share of the jobs that run trials, and the number of jobs by which a slow trial lowers it.
pub(super) const WIDTH_FIRST: f64 = 0.5;
const WIDTH_MIN: f64 = 0.18;
const JOBS_STEP: f64 = 0.4;
/// The greatest share of the running trials that shrink and replay.
const REFINING_MAX: f64 = 0.6;
/// After so much of that, the number of such simulations is rounded down. On two processors, one finding would otherwise stop
/// the search for others.
const REFINING_LONG: Duration = Duration::from_secs(15);
/// The greatest share of the trials that leave out a nemesis of a finding.
const AVOIDED_MAX: f64 = 0.85;
/// A nemesis is idle if none of so many faults has had an effect.
const IDLE_TRIES: u64 = 8;
/// A busy moment can spoil a measurement of the rate. So it is repeated after this many trials, and again each time that
/// their number has grown by this factor.
pub(super) const MEASURING: u64 = 6;
const MEASURING_GROWTH: u64 = 4;
/// A trial's episodes begin within this part of the rest of the budget, so that a short search has several trials.
const PARTS_MIN: u32 = 4;
/// The share of the deterministic trials that are branches, once each kind of faults has had its first try.
const BRANCHES: f64 = 0.5;
/// A simulation that outlasts the budget by this time is interrupted.
const OVERTIME: Duration = Duration::from_secs(15);

pub(super) struct Running {
    pub task: Task,
    pub start: Instant,
    /// The wall time that the trial should take.
    pub expected: Duration,
    effort: Effort,
}

/// Returns the CPU seconds of a simulation for each second of its workload.
pub(super) fn cpu_per_second(proposal: &Proposal, cpu: Duration) -> f64 {
    cpu.div_duration_f64(Duration::from_millis(proposal.test.time_limit_ms.max(1)))
}

/// The purpose of a trial.
pub(super) enum Task {
    /// To measure the system. It has to bear the load of a trial that measures its fail-over.
    Measure {
        is_bearable: bool,
    },
    Explore {
        is_bearable: bool,
    },
    /// To repeat one scenario.
    Scenario {
        name: &'static str,
        is_bearable: bool,
    },
    /// To go on from a moment of another trial.
    Branch(Box<Point>),
    /// To strike a crash point, with the fault that has this number.
    AtPoint(Box<Aimed>, u64),
    /// To check the crash states of one workload.
    Walk,
    /// To pause threads inside of their code.
    Race,
    /// To bring about a crash state that has failed in a walk.
    Suspicion(Box<Suspicion>),
    /// To repeat a trial that ended during an outage, with a longer load.
    Longer,
    /// To see whether the finding with this number comes if its run goes on differently.
    Continuation(u32),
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

impl Task {
    /// Returns whether the system has to stay available under the load and the settings of the trial.
    pub fn is_bearable(&self) -> bool {
        match self {
            Task::Measure { is_bearable } | Task::Explore { is_bearable } | Task::Scenario { is_bearable, .. } => {
                *is_bearable
            }
            Task::Control(control) => control.is_bearable(),
            Task::Branch(point) => point.origin.1,
            Task::AtPoint(aimed, _) => aimed.origin.1,
            Task::Longer | Task::Walk | Task::Race | Task::Suspicion(_) => true,
            Task::Attempt(..) | Task::Continuation(_) | Task::Replay { .. } => false,
        }
    }

    /// Returns whether the trial has new faults.
    pub fn is_drawn(&self) -> bool {
        matches!(
            self,
            Task::Explore { .. }
                | Task::Scenario { .. }
                | Task::Branch(_)
                | Task::AtPoint(..)
                | Task::Walk
                | Task::Race
        )
    }

    /// Returns whether a violation in the trial needs its crash or error: the same run was clean without that.
    fn needs_fault(&self, outcome: &Outcome) -> bool {
        match self {
            Task::AtPoint(..) | Task::Suspicion(_) => outcome.exit == Exit::Violation,
            Task::Walk => outcome.folder.as_deref().is_some_and(|run| !Recording::of(run).states.is_empty()),
            _ => false,
        }
    }

    /// Returns whether the trial examines the result of an earlier one.
    pub fn is_refining(&self) -> bool {
        !self.is_drawn() && !matches!(self, Task::Measure { .. } | Task::Longer | Task::Suspicion(_))
    }
}

impl Search<'_> {
    /// Returns the number of trials that the user or the machine allows at a time.
    pub(super) fn jobs_max(&self) -> usize {
        self.jobs.or(self.state.profile.as_ref().map(|profile| profile.jobs)).unwrap_or(1)
    }

    pub(super) fn jobs(&self) -> f64 {
        self.jobs_max() as f64 * self.width
    }

    /// Runs fewer trials at a time while their starts and ends take much longer than alone. Faults come late then, too.
    /// On an idle machine, the cause is a slow recovery.
    fn adapt_width(&mut self, outcome: &Outcome, took: Duration) {
        let is_fixed = self.jobs.is_some() || self.is_simulating();
        let Some(profile) = self.state.profile.as_ref().filter(|_| !is_fixed) else { return };
        let is_slow = took.saturating_sub(Duration::from_nanos(outcome.duration)) > profile.overhead.0 * SLOWER_MAX;
        let steps = match (self.headroom.has_room(), is_slow) {
            (true, _) => 1.0,
            (false, false) => 0.25,
            (false, true) => -1.0,
        };
        let step = steps * JOBS_STEP / profile.jobs as f64;
        self.width = (self.width + step).clamp(WIDTH_MIN, 1.0);
    }

    pub(super) fn next_seed(&self) -> u64 {
        let slice = self.state.slice.map_or(0, |slice| slice.number as u64 - 1);
        self.state.seed.wrapping_add(self.state.trials).wrapping_add(slice << 40)
    }

    /// Returns nemeses to leave out, so that known findings do not hide others. The more often a finding was seen, the
    /// more trials lack one of its nemeses.
    pub(super) fn avoided(&self, seed: u64) -> Vec<String> {
        let mut rng = seed::rng(seed, "avoided");
        let findings = self.state.findings.iter().filter(|finding| !finding.first().signature.nemeses.is_empty());
        let avoided = findings.filter_map(|finding| {
            let nemeses = &finding.first().signature.nemeses;
            let nemesis = nemeses.iter().nth(rng.random_range(0..nemeses.len()))?;
            rng.random_bool((1.0 - 1.0 / (finding.trials + 1) as f64).min(AVOIDED_MAX)).then(|| nemesis.clone())
        });
        let mut avoided = Vec::from_iter(avoided);
        avoided.extend(self.idle_nemeses().into_iter().filter(|_| rng.random_bool(AVOIDED_MAX)));
        avoided
    }

    /// Returns the nemeses that have had nothing to act on in this system. They give most of their time to the others.
    fn idle_nemeses(&self) -> Vec<String> {
        let coverage = &self.state.coverage;
        let has_no_files = self.variants.first().has_points() && coverage.points.rows().len() == 0;
        let is_idle = |name: &str, tally: &Tally| {
            let needs_files = has_no_files && Family::find(name).is_some_and(|family| family.needs(Need::Disk));
            tally.worked == 0 && tally.tried >= IDLE_TRIES || needs_files
        };
        // Leaving out a nemesis also leaves out those that it stands for.
        let idle = coverage.nemeses().into_iter().filter(|(name, tally)| cause(name) == *name && is_idle(name, tally));
        idle.map(|(name, _)| name.to_owned()).collect()
    }

    fn cpu_budget(&self) -> Duration {
        self.budget.mul_f64(self.jobs())
    }

    pub(super) fn effort(&self) -> Effort {
        if self.is_simulating() { self.price.effort(self.cpu_budget()) } else { Effort::FULL }
    }

    /// Draws a trial that fits into the rest of the budget. Returns `None` if there is none.
    fn draw(&mut self) -> Result<Option<(Proposal, Task)>, Failure> {
        let Some(profile) = self.state.profile.clone() else { return Ok(None) };
        let slice = self.state.slice.map_or(0, |slice| slice.number - 1);
        let left = if self.is_simulating() { self.left().div_f64(self.slowness) } else { self.left() };
        for attempt in 0..DRAWS_MAX {
            let seed = self.next_seed().wrapping_add(attempt << 32);
            let (mut moments, mut untried) = (self.state.coverage.moments.clone(), self.untried.clone());
            // If no trial of a variant fits, the next variant may still have one.
            let due = self.variants.due(&self.state);
            let space = due[(attempt * 2 / DRAWS_MAX) as usize % due.len()];
            let mut aimed = if attempt == 0 { self.draw_race(space, seed)? } else { None };
            if aimed.is_none() {
                aimed = self.draw_scenario(space, seed)?;
            }
            if aimed.is_none() {
                aimed = self.draw_for_points(space, seed)?;
            }
            let (trial, task) = match aimed.or_else(|| self.draw_branch(space, seed)) {
                Some(aimed) => aimed,
                None => {
                    let (which, avoided) = ((seed, slice, Duration::from_secs_f64(self.now_s())), self.avoided(seed));
                    let size = (left / PARTS_MIN, self.effort());
                    let drawn = space.draw_first(&mut untried, which, size, &profile, &avoided, &mut moments);
                    drawn
                        .map(|(trial, is_bearable)| (trial, Task::Explore { is_bearable }))
                        .map_err(Failure::bad_input)?
                }
            };
            let cost = self.cost(&trial.test);
            if cost <= self.left() {
                (self.state.coverage.moments, self.untried) = (moments, untried);
                self.drawn += 1;
                match &task {
                    Task::AtPoint(aimed, _) => self.aims.begin(aimed),
                    Task::Scenario { .. } => *self.scenario_turns.entry(space.usual.variant.clone()).or_default() += 1,
                    _ => {}
                }
                self.first_starts.extend(trial.test.faults_at_start.then(|| trial.test.variant.clone()));
                space.usual.variant.iter().for_each(|name| *self.state.turns.entry(name.clone()).or_default() += 1);
                return Ok(Some((trial, task)));
            }
            self.cheapest = Some(self.cheapest.map_or(cost, |cheapest| cheapest.min(cost)));
        }
        Ok(None)
    }

    /// Draws a branch, if it is the turn of one.
    fn draw_branch(&mut self, space: &Space, seed: u64) -> Option<(Proposal, Task)> {
        let rng = &mut seed::rng(seed, "branch");
        let is_due = space.can_branch() && self.untried.is_empty() && rng.random_bool(BRANCHES);
        let profile = self.state.profile.as_ref().filter(|_| is_due)?;
        let point = self.branches.take(&space.usual, &self.state.coverage.moments, space.length(profile), rng)?;
        Some((space.branch(rng, (&point, self.effort()), profile, &self.avoided(seed)), Task::Branch(Box::new(point))))
    }

    /// Returns a trial that measures the rate again, if one is due.
    fn next_measurement(&mut self) -> Result<Option<Proposal>, Failure> {
        let space = self.variants.first();
        if self.drawn < self.measuring || !space.varies_rate() || self.is_simulating() {
            return Ok(None);
        }
        self.measuring *= MEASURING_GROWTH;
        let trial = space.rate_trial(self.next_seed())?;
        Ok(Some(trial).filter(|trial| self.cost(&trial.test) <= self.left()))
    }

    fn next(&mut self) -> Result<Option<(Proposal, Task)>, Failure> {
        if self.is_ended() {
            return Ok(None);
        }
        // The verdict needs these short trials, so they may outlast the budget.
        if let suspicion @ Some(_) = self.next_suspicion() {
            return Ok(suspicion);
        }
        if self.left().is_zero() || self.must_leave_simulator() {
            return Ok(None);
        }
        if self.state.profile.is_none() {
            return Ok(self.planned.take());
        }
        let (jobs, tasks) = (self.jobs(), || self.running.values().map(|trial| &trial.task));
        let replay = self.next_replay();
        let is_due_alone = replay.as_ref().is_some_and(|replay| replay.is_alone);
        let is_one_alone = tasks().any(|task| matches!(task, Task::Replay { is_alone: true, .. }));
        if self.running.len() as f64 >= jobs || is_one_alone || is_due_alone && !self.running.is_empty() {
            return Ok(None);
        }
        let refining = tasks().filter(|task| task.is_refining()).count();
        let is_long = self.is_simulating() && self.refining > REFINING_LONG;
        if refining == 0 || ((refining + usize::from(is_long)) as f64) < jobs * REFINING_MAX {
            if !is_due_alone && let Some((mut trial, control)) = self.next_control()? {
                trial.test.seed = self.next_seed();
                return Ok(Some((trial, Task::Control(Box::new(control)))));
            }
            let attempt = if is_due_alone { None } else { self.next_attempt() };
            let next = attempt.map(|(number, attempt, trial)| (trial, Task::Attempt(number, attempt))).or_else(|| {
                let Replay { number, trial, is_alone } = replay?;
                self.begin_replay(number);
                Some((trial, Task::Replay { number, is_alone }))
            });
            let next =
                next.or_else(|| self.next_continuation().map(|(number, trial)| (trial, Task::Continuation(number))));
            if next.is_some() {
                return Ok(next);
            }
        }
        if let Some(trial) = self.next_longer() {
            return Ok(Some((trial, Task::Longer)));
        }
        if let Some(trial) = self.next_measurement()? {
            return Ok(Some((trial, Task::Measure { is_bearable: false })));
        }
        self.draw()
    }

    /// Gives a test the settings that all trials have.
    pub(super) fn prepare(&self, Proposal { test, faults, .. }: &mut Proposal) {
        test.out = self.trials_folder().join(self.state.trials.to_string());
        (test.notes_events, test.shares_machine, test.confirms_outages) = (true, true, true);
        // This gate holds for the whole search.
        test.requires_assertions = false;
        // Trials that begin as this one does need its cluster, whatever their faults are.
        if test.deterministic {
            test.equipment.extend(nemesis::equipment(test));
            test.awaits_files |= faults.iter().any(PlannedFault::awaits_file);
            test.equipment.extend(test.awaits_files.then_some(Equipment::Disks));
        }
    }

    fn show_progress(&mut self) {
        self.last_line = Instant::now();
        let (state, left) = (&self.state, duration_of(Duration::from_secs((self.left() + self.reserved).as_secs())));
        let (trials, findings) = (count(state.trials), plural(state.findings.len() as u64, "finding", "findings"));
        let situations = state.coverage.discoveries().len();
        self.say(&format!("{trials} trials · {situations} situations · {findings} · {left} left"));
    }
}

impl Strategy for Search<'_> {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        let Some((mut trial, task)) = self.next()? else { return Ok(None) };
        self.state.trials += 1;
        self.state.deterministic_trials += u64::from(trial.test.deterministic);
        self.state.branches += u64::from(matches!(task, Task::Branch(_) | Task::AtPoint(..)));
        self.prepare(&mut trial);
        // A walk starts hundreds of processes, each of which would need its breakpoints.
        if task.is_drawn() && !matches!(task, Task::Walk) {
            self.ask_for_functions(&trial.test);
        }
        let running = Running { task, start: Instant::now(), expected: self.cost(&trial.test), effort: self.effort() };
        self.running.insert(trial.test.out.clone(), running);
        Ok(Some(trial))
    }

    fn observe_cpu(&mut self, proposal: &Proposal, cpu: Duration) {
        let trial = &self.running[&proposal.test.out];
        match trial.task {
            Task::Measure { .. } => self.first_cpu = cpu_per_second(proposal, cpu),
            Task::Explore { .. } => self.price.note(trial.effort, cpu),
            Task::Walk => self.walks.cpu = cpu,
            _ => {}
        }
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        let Running { task, start, .. } = self.running.remove(&proposal.test.out).expect("it was proposed");
        let took = start.elapsed();
        self.state.trials_s += took.as_secs_f64();
        self.adapt_width(outcome, took);
        if matches!(task, Task::Walk) {
            self.walks.note_starts(outcome.operations);
        } else if proposal.test.deterministic && task.is_drawn() && !matches!(task, Task::Race) {
            let slowness = took.div_duration_f64(Duration::from_millis(proposal.test.time_limit_ms.max(1)));
            self.slowness = slowness.midpoint(self.slowness);
        }
        self.spend_share(&task, took);
        self.spent.add(&task, took);
        self.races.note(&task, proposal, outcome, took);
        if task.is_drawn() && outcome.is_interrupted() && !self.is_ended() && !self.left().is_zero() {
            *self.state.unchecked.entry(CUT_SHORT.to_owned()).or_default() += 1;
        }
        let outcome = &self.excused_unless(task.needs_fault(outcome), proposal, outcome)?;
        // The end of a trial deletes its history.
        self.measured = self.state.profile.is_none().then(|| Measured::of(outcome, took));
        let end = self.end_trial(task, proposal, outcome)?;
        if self.measured.is_some() && !self.is_ended() {
            // Most likely, the system's file has a mistake, and each further trial would end like this one.
            if outcome.operations == 0 && !self.has_served && !self.must_leave_simulator() {
                self.failure = Some(self.first_failure(outcome, &end));
            }
            self.has_served |= outcome.operations > 0;
        }
        if self.last_line.elapsed() >= PROGRESS {
            self.show_progress();
        }
        Ok(())
    }

    fn deadline(&self, proposal: &Proposal) -> Option<Instant> {
        let trial = self.running.get(&proposal.test.out).filter(|_| proposal.test.deterministic)?;
        Some(match trial.task {
            // The share has the expected time of the trial in reserve.
            Task::Attempt(..) | Task::Continuation(_) => trial.start + trial.expected + self.share_left(),
            _ => trial.start + self.left() + OVERTIME,
        })
    }

    fn cpu_limit(&self, proposal: &Proposal) -> Option<Duration> {
        let trial =
            self.running.get(&proposal.test.out).filter(|it| proposal.test.deterministic && it.task.is_drawn())?;
        let checks = proposal.test.walk.as_ref().map(|walk| self.walks.time_of_checks(walk));
        // A busy machine raises the expected time, so it cuts no trial short.
        Some(effort::cpu_limit(trial.expected + checks.unwrap_or_default(), self.cpu_budget()))
    }

    fn is_done(&self) -> bool {
        self.is_ended()
    }
}
