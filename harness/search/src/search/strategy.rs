//! A search as the strategy of a series: triage comes first, and then the scheduler of the variant that is due.

use super::{
    Search, Trial,
    budget::TRIAL_PARTS,
    calibration::Measured,
    comparison::Comparison,
    cost::{Cost, Effort},
    draw::Draw,
    state::Gap,
    task::Task,
    trial::equip,
    variants::whole_seconds,
    worlds::record,
};
use crate::{
    exit::Failure,
    nemesis::PlannedFault,
    series::{Outcome, Proposal, Series, Strategy},
    test::RunSpec,
    words::{count, duration_of, plural},
};
use std::{
    mem,
    time::{Duration, Instant},
};

/// The time between two lines of progress.
const PROGRESS: Duration = Duration::from_secs(10);
/// The time between two checks of whether the starts of other trials still hold one back.
const STARTS_POLL: Duration = Duration::from_millis(250);
/// How often the sources are asked for a trial that fits into the rest of the budget.
const DRAWS_MAX: u64 = 4;
/// A simulation that outlasts the budget by this time is interrupted.
const OVERTIME: Duration = Duration::from_secs(15);
/// Triage may go so far beyond a given number of trials. Each of its trials can bring new findings.
const EXTRA_TRIALS_MAX: u64 = 100;

pub(super) struct Running {
    pub task: Task,
    pub start: Instant,
    pub is_simulated: bool,
    pub has_faults: bool,
    pub needs_machine: bool,
    /// The wall time that the trial should take.
    pub expected: Duration,
    /// Known only at the end of a simulation.
    cpu: Option<Duration>,
}

/// A trial that has ended, and may have to wait for a comparison with real runs.
pub(super) struct Unjudged {
    task: Task,
    proposal: Proposal,
    outcome: Outcome,
    cost: Cost,
}

impl Search<'_> {
    /// Returns the seed for a trial that is not from a source.
    pub(super) fn next_seed(&self) -> u64 {
        self.state.seed_at(self.state.trials)
    }

    fn cpu_budget(&self) -> Duration {
        self.budget.total().mul_f64(self.jobs())
    }

    /// Returns the wall time that a trial takes.
    pub(super) fn cost(&self, trial: &Proposal) -> Duration {
        self.cost_of(&trial.test, &trial.faults)
    }

    pub(super) fn cost_of(&self, test: &RunSpec, faults: &[PlannedFault]) -> Duration {
        if test.deterministic {
            return self.checkpoint.costs.of(test, faults).wall;
        }
        let overhead = self.state.profile.as_ref().map(|it| it.overhead.0).unwrap_or_default();
        let after_load = self.variants.time_after_load(test);
        Duration::from_millis(test.time_limit_ms) + overhead + after_load + self.vain_recovery(test)
    }

    /// Returns the cost of a trial as the choices of the search may see it.
    pub(super) fn counted(&self, measured: Cost, outcome: &Outcome) -> Cost {
        let fingerprint =
            if self.budget.counts_trials() { record(outcome).and_then(|it| it.fingerprint) } else { None };
        fingerprint.map_or(measured, |fingerprint| Cost::of_calls(fingerprint.calls))
    }

    fn next(&mut self) -> Result<Option<(Proposal, Task)>, Failure> {
        if self.is_ended() {
            return Ok(None);
        }
        // The verdict needs these short trials, so they may outlast the budget.
        if let confirmation @ Some(_) = self.next_confirmation() {
            return Ok(confirmation);
        }
        let extra_trials = self.budget.last_trial.and_then(|last| self.state.trials.checked_sub(last));
        if self.budget.left().is_zero() || extra_trials >= Some(EXTRA_TRIALS_MAX) || self.must_leave_simulator() {
            return Ok(None);
        }
        if self.state.profile.is_none() {
            return Ok(self.calibration.planned.take());
        }
        if self.running.len() as f64 >= self.jobs() || self.awaits_starts() || self.awaits_quiet() {
            return Ok(None);
        }
        if let suspect @ Some(_) = self.next_suspect()? {
            return Ok(suspect);
        }
        let is_triage_due = !self.must_triage_wait();
        let refinement = if is_triage_due { self.next_refinement()? } else { None };
        if let triage @ Some(_) = refinement.or_else(|| self.next_longer()) {
            return Ok(triage);
        }
        if extra_trials.is_some() {
            return Ok(None);
        }
        if let Some(trial) = self.next_measurement()? {
            return Ok(Some((trial, Task::Measure { is_bearable: false })));
        }
        let Some((number, trial)) = self.draw()? else {
            return if is_triage_due { Ok(None) } else { self.next_refinement() };
        };
        self.has_drawn = true;
        self.state.branches += u64::from(trial.test.deterministic && trial.prefix_ns.is_some());
        let task = Task::Explore { number, is_bearable: trial.is_bearable };
        Ok(Some((trial.proposal(), task)))
    }

    /// Returns a trial of a source that fits into the rest of the budget, with its number.
    fn draw(&mut self) -> Result<Option<(u64, Trial)>, Failure> {
        let due = self.variants.due(&self.state);
        if let again @ Some(_) = due.iter().find_map(|space| self.checkpoint.schedulers.get_mut(&space.id)?.restart()) {
            return Ok(again);
        }
        let Some(profile) = self.state.profile.clone() else { return Ok(None) };
        let (costs, left, number) = (self.checkpoint.costs, self.budget.left(), self.state.drawn);
        // If no trial of a variant fits, the next variant may still have one.
        for (attempt, space) in (0..DRAWS_MAX).zip(due.iter().cycle()) {
            let seed = self.state.seed_at(1 + number + (attempt << 32));
            let effort = match space.usual.deterministic {
                true => costs.effort(space.usual.rate, space.length(&profile), self.cpu_budget()),
                false => Effort::FULL,
            };
            let avoided = self.state.avoided(space, seed);
            let mut draw = Draw {
                costs,
                effort,
                are_faults_due: self.are_faults_due() && !space.kinds.is_empty(),
                left,
                ..Draw::new(space, &self.state, &profile, seed, avoided)
            };
            let mut scheduler = self.checkpoint.schedulers.remove(&space.id).unwrap_or_default().with_all_sources();
            let mut cheapest = self.cheapest;
            let is_enabled = |name: &str| self.sources.is_empty() || self.sources.iter().any(|it| it == name);
            let trial = scheduler.propose(&mut draw, is_enabled, |Trial { test, faults, .. }| {
                let cost = self.cost_of(test, faults);
                cheapest = Some(cheapest.map_or(cost, |cheapest| cheapest.min(cost)));
                (cost <= left || self.budget.counts_trials()).then_some(cost)
            });
            self.checkpoint.schedulers.insert(space.id, scheduler);
            self.cheapest = cheapest;
            if let Some(trial) = trial.map_err(Failure::bad_input)? {
                self.state.drawn += 1;
                space.usual.variant.iter().for_each(|name| *self.state.turns.entry(name.clone()).or_default() += 1);
                return Ok(Some((number, trial)));
            }
        }
        if !self.sources.is_empty() && !self.has_drawn && self.cheapest.is_none() {
            let rules = self.variants.first().own_rules().map(|name| format!("; `{name}` rules out most sources"));
            let (sources, rules) = (self.sources.join(","), String::from_iter(rules));
            let text = format!("--sources {sources}: they have no trial for this system and these options{rules}");
            self.failure = Some(Failure::bad_input(text));
        }
        Ok(None)
    }

    /// Gives a test the settings that all trials have.
    pub(super) fn prepare(&self, Proposal { test, faults, .. }: &mut Proposal) {
        test.fail_fast &= self.variants.first().allows_fail_fast();
        test.out = self.trials_folder().join(self.state.trials.to_string());
        (test.shares_machine, test.confirms_outages) = (true, true);
        // This gate holds for the whole search.
        test.requires_assertions = false;
        equip(test, faults);
    }

    /// Notes that a run begins.
    fn begin(&mut self, trial: Proposal, task: Task) -> Proposal {
        // Crash states start hundreds of processes, each of which would need its breakpoints.
        if task.is_drawn() && trial.test.walk.is_none() {
            self.ask_for_functions(&trial.test);
        }
        let running = Running {
            task,
            is_simulated: trial.test.deterministic,
            has_faults: !trial.faults.is_empty(),
            needs_machine: self.variants.needs_machine(&trial.test),
            start: Instant::now(),
            expected: self.cost(&trial),
            cpu: None,
        };
        if running.needs_machine {
            self.say(&format!("small cases have the machine for up to {}", whole_seconds(running.expected)));
        }
        self.running.insert(trial.test.out.clone(), running);
        self.jobs.peak = self.jobs.peak.max(self.running.len());
        trial
    }

    /// Runs trials until there are no more, and judges those that an interruption has left waiting.
    pub(super) fn run_trials(&mut self, series: &mut Series) -> Result<(), Failure> {
        series.run(self)?;
        self.judge_ended()
    }

    /// Judges the trials that wait for no comparison, in the order of their ends.
    fn judge_ended(&mut self) -> Result<(), Failure> {
        for trial in mem::take(&mut self.unjudged) {
            if self.awaits_comparison(&trial.task, &trial.proposal, &trial.outcome) {
                self.unjudged.push(trial);
            } else {
                self.judge_trial(trial)?;
            }
        }
        Ok(())
    }

    fn judge_trial(&mut self, Unjudged { task, proposal, outcome, cost }: Unjudged) -> Result<(), Failure> {
        let outcome = &self.excused_unless(task.needs_fault(&outcome), &proposal, &outcome)?;
        // The end of a trial deletes its history.
        self.calibration.measured = self.state.profile.is_none().then(|| Measured::of(&proposal, outcome, cost.wall));
        let suspect = task.suspect();
        let end = self.end_trial(task, &proposal, outcome, cost)?;
        suspect.map_or(Ok(()), |id| self.end_suspect(id, outcome))?;
        self.check_service(outcome, &end);
        let is_line_due = self.last_line.elapsed() >= PROGRESS;
        if is_line_due {
            self.show_progress();
        }
        // The corpus can be large, so it is saved after each trial only if a killed search has to go on exactly, or
        // would forget a failure.
        if is_line_due || self.budget.counts_trials() || !self.checkpoint.failed_states.is_empty() {
            self.save_all()
        } else {
            Ok(())
        }
    }

    fn show_progress(&mut self) {
        self.last_line = Instant::now();
        let state = &self.state;
        let left = match self.budget.last_trial {
            Some(last) => plural(last.saturating_sub(state.trials), "trial", "trials"),
            None => duration_of(Duration::from_secs((self.budget.left() + self.budget.reserved).as_secs())),
        };
        let (trials, findings) = (count(state.trials), plural(state.findings.len() as u64, "finding", "findings"));
        let lists = state.coverage.lists().into_iter().filter(|(_, tried, all)| tried < all);
        let lists = String::from_iter(lists.map(|(name, tried, all)| format!(" · {tried}/{all} {name}")));
        self.say(&format!("{trials} trials{lists} · {findings} · {left} left"));
    }
}

impl Strategy for Search<'_> {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        let is_ended = self.is_ended();
        if let Some(run) = self.comparison.as_mut().filter(|_| !is_ended).and_then(Comparison::next_run) {
            self.comparing.insert(run.test.out.clone(), Instant::now());
            return Ok(Some(run));
        }
        let Some((mut trial, task)) = self.next()? else { return Ok(None) };
        self.state.count_start(&trial.test);
        self.prepare(&mut trial);
        Ok(Some(self.begin(trial, task)))
    }

    fn ask_again_after(&self) -> Option<Duration> {
        self.jobs.is_held_back.then_some(STARTS_POLL)
    }

    fn observe_cpu(&mut self, proposal: &Proposal, cpu: Duration) {
        self.running.entry(proposal.test.out.clone()).and_modify(|trial| trial.cpu = Some(cpu));
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        if let Some(start) = self.comparing.remove(&proposal.test.out) {
            self.budget.triage += start.elapsed().div_f64(self.used_jobs());
            self.observe_comparison(proposal, outcome)?;
            return self.judge_ended();
        }
        let running = self.running.remove(&proposal.test.out).expect("it was proposed");
        let took = running.start.elapsed();
        let cost = Cost { wall: took, cpu: running.cpu.unwrap_or_default() };
        self.state.trials_s += took.as_secs_f64();
        self.adapt_jobs(outcome, took);
        self.spend_share(&running, took);
        let task = running.task;
        if task.is_drawn() && outcome.is_interrupted() && !self.is_ended() && !self.budget.left().is_zero() {
            self.state.gaps.add(Gap::CutShort, 1);
        }
        self.unjudged.push(Unjudged { task, proposal: proposal.clone(), outcome: outcome.clone(), cost });
        self.judge_ended()
    }

    fn deadline(&self, proposal: &Proposal) -> Option<Instant> {
        let trial = self.running.get(&proposal.test.out).filter(|_| proposal.test.deterministic)?;
        self.budget.deadline(match trial.task {
            // The share has the expected time of the trial in reserve.
            Task::Attempt(..) | Task::Features(_) => trial.expected + self.share_left(),
            _ => self.budget.left() + OVERTIME,
        })
    }

    fn cpu_limit(&self, proposal: &Proposal) -> Option<Duration> {
        let test = &proposal.test;
        let trial = self.running.get(&test.out).filter(|_| test.deterministic)?;
        if self.budget.counts_trials() {
            // Nothing else would end a simulation that makes no progress.
            return Some(self.budget.total());
        }
        // A simulation is cut short if it takes more than its part of the budget, and many times its expected time.
        // Nodes may exchange messages without a pause, which takes almost no virtual time.
        // A busy machine raises the expected time, so it cuts no trial short. Crash states have a limit of their own.
        (trial.task.is_drawn() && test.walk.is_none())
            .then(|| (trial.expected * TRIAL_PARTS).max(self.cpu_budget() / TRIAL_PARTS))
    }

    fn is_done(&self) -> bool {
        self.is_ended()
    }
}
