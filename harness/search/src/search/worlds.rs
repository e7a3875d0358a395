//! The choice between real and deterministic trials. Deterministic ones can repeat a prefix, and their findings repeat exactly. Only
//! real ones have threads that run at the same time, and the real TCP.

use super::{
    Search, Variants, budget::TRIAL_PARTS, calibration::Measured, comparison::Comparison, cost::Cost, state::Gap,
    task::Task, variants::whole_seconds,
};
use crate::{
    exit::{Exit, Failure},
    series::{Outcome, Proposal, Series, Strategy},
    simulation::Record,
    store::RunDir,
    verdict::TroubleKind,
};
use std::time::{Duration, Instant};

/// A shorter search has no time to find out whether its system can be simulated.
pub const SIMULATING_MIN: Duration = Duration::from_secs(60);
/// A system is too slow in a simulation if the CPU time of a short one is more than its part of the budget, or than this time.
const PROBE_MAX: Duration = Duration::from_secs(40);
/// The last of so many parts of the budget has real trials, if it lasts for [`SIMULATING_MIN`] or more.
const PARTS: u32 = 5;
/// A system with features begins with real trials, and has simulations in the last part if that lasts so long.
const LATE_SIMULATING_MIN: Duration = Duration::from_secs(120);

/// Two simulations of one trial.
struct Probe {
    waiting: Vec<Proposal>,
    cpu_limit: Duration,
    /// The CPU time of the last simulation that has ended.
    cpu: Duration,
    start: Instant,
    /// The end of the budget.
    deadline: Instant,
    ended: Vec<(Proposal, Outcome, Cost)>,
}

impl Strategy for Probe {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        Ok(self.waiting.pop().filter(|_| !self.is_done()))
    }

    fn observe_cpu(&mut self, _: &Proposal, cpu: Duration) {
        self.cpu = cpu;
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        self.ended.push((proposal.clone(), outcome.clone(), Cost { wall: self.start.elapsed(), cpu: self.cpu }));
        Ok(())
    }

    fn deadline(&self, _: &Proposal) -> Option<Instant> {
        Some(self.deadline)
    }

    fn cpu_limit(&self, _: &Proposal) -> Option<Duration> {
        Some(self.cpu_limit)
    }

    fn is_done(&self) -> bool {
        self.ended.iter().any(|(_, outcome, _)| outcome.is_interrupted())
    }
}

impl Probe {
    fn new(waiting: Vec<Proposal>, budget: Duration, left: Duration) -> Probe {
        Probe {
            waiting,
            cpu_limit: PROBE_MAX.min(budget / TRIAL_PARTS),
            cpu: Duration::ZERO,
            start: Instant::now(),
            deadline: Instant::now() + left,
            ended: Vec::new(),
        }
    }

    /// Returns why the system cannot be simulated, if there is a reason. A violation is none.
    fn obstacle(&self) -> Option<String> {
        let mut records = Vec::new();
        for (_, outcome, cost) in &self.ended {
            if outcome.is_interrupted() || cost.cpu > self.cpu_limit {
                return Some(format!(
                    "a short simulation took more than {} of CPU time",
                    whole_seconds(self.cpu_limit)
                ));
            } else if outcome.operations == 0 || outcome.exit == Exit::Trouble {
                // Only a real trial can show whether the simulator is the cause.
                return Some(format!("a short simulation ended like this: {}", outcome.reason));
            }
            records.extend(record(outcome));
        }
        let [one, other] = &records[..] else { return Some("a short simulation has left no record".to_owned()) };
        one.repeats(other, None).err().map(|reason| format!("two simulations of one seed differed: {reason}"))
    }

    /// Returns whether both simulations have passed, and have differed.
    fn has_difference(&self) -> bool {
        let passed = self.ended.iter().filter(|(_, outcome, _)| outcome.exit == Exit::Valid);
        let records = Vec::from_iter(passed.filter_map(|(_, outcome, _)| record(outcome)));
        matches!(&records[..], [one, other] if one.repeats(other, None).is_err())
    }
}

pub(super) fn record(outcome: &Outcome) -> Option<Record> {
    Record::read(&RunDir::new(outcome.folder.as_ref()?)).ok()
}

impl<'a> Search<'a> {
    /// Lets the search run the trials of these deterministic variants, if the system allows that.
    pub fn may_simulate(&mut self, variants: &'a Variants) {
        self.simulated = Some(variants);
    }

    /// Runs all trials.
    pub(super) fn search_worlds(&mut self, series: &mut Series) -> Result<(), Failure> {
        let (given, budget) = (self.variants, self.budget.total());
        let Some(simulated) = self.simulated else {
            self.say(if self.is_simulating() { "the trials are deterministic" } else { "the trials are real" });
            return self.explore(series);
        };
        let is_real_first = given.first().has_features() && !self.budget.counts_trials();
        if is_real_first && !self.explore_really_first(series)? {
            return Ok(());
        }
        let beside = series.beside().map_err(Failure::machine)?;
        self.comparison = Some(Comparison::new(beside, given.first().usual.network));
        self.state.real_because = self.probe(simulated, series)?;
        if self.state.real_because.is_none() {
            let real = if budget / PARTS >= SIMULATING_MIN && !self.budget.counts_trials() && !is_real_first {
                budget / PARTS
            } else {
                Duration::ZERO
            };
            let last =
                if real.is_zero() { String::new() } else { format!(", except in the last {}", whole_seconds(real)) };
            self.say(&format!("the trials are deterministic{last}; --real changes that"));
            (self.variants, self.budget.reserved) = (simulated, real);
            self.explore(series)?;
            (self.variants, self.budget.reserved) = (given, Duration::ZERO);
            if self.is_ended() || real.is_zero() && self.state.real_because.is_none() {
                if self.state.deterministic_trials == self.state.trials && !self.is_ended() {
                    self.state.gaps.set(Gap::OnlySimulated, self.state.trials);
                }
                return Ok(());
            }
        }
        let reason = self.state.real_because.as_ref().map(|reason| format!(", because {reason}"));
        self.say(&format!("the trials are real{}", reason.as_deref().unwrap_or(" from now on")));
        self.explore(series)
    }

    /// The bugs of features need many operations, which cost a simulation several times as much. Returns whether time is left.
    fn explore_really_first(&mut self, series: &mut Series) -> Result<bool, Failure> {
        let late = Some(self.budget.total() / PARTS).filter(|late| *late >= LATE_SIMULATING_MIN);
        let last = late.map(|late| format!(", except in the last {}", whole_seconds(late))).unwrap_or_default();
        self.say(&format!("the trials are real{last}; --deterministic changes that"));
        self.budget.reserved = late.unwrap_or_default();
        self.explore(series)?;
        self.budget.reserved = Duration::ZERO;
        Ok(late.is_some() && !self.is_ended())
    }

    fn probe(&mut self, simulated: &'a Variants, series: &mut Series) -> Result<Option<String>, Failure> {
        let mut trial = simulated.first().fail_over_trial(self.next_seed())?;
        self.prepare(&mut trial);
        let mut probe = self.simulate_twice(&trial, ["one", "other"], simulated, series)?;
        // At its first start, a program often creates a cache or a folder of settings, which each later start then finds.
        if probe.has_difference() && !self.budget.left().is_zero() && !self.is_ended() {
            probe = self.simulate_twice(&trial, ["third", "fourth"], simulated, series)?;
        }
        let is_over = self.budget.left().is_zero() || self.is_ended();
        let is_valid = probe.ended.iter().all(|(_, outcome, _)| outcome.exit == Exit::Valid);
        let obstacle = match probe.obstacle() {
            _ if is_over => None,
            None if !is_valid => self.compare_first(&trial.test)?,
            obstacle => obstacle,
        };
        let given = self.variants;
        let counted = if is_valid && obstacle.is_none() {
            // This simulation is the first trial. A short real run comes later, beside other trials.
            self.variants = simulated;
            self.plan_real_run(&trial.test);
            self.calibration.measured =
                probe.ended.first().map(|(trial, outcome, cost)| Measured::of(trial, outcome, cost.wall));
            self.calibration.has_served = true;
            probe.ended.first()
        } else {
            // Otherwise, the first trial repeats the violation.
            probe
                .ended
                .iter()
                .find(|(_, outcome, _)| outcome.exit == Exit::Violation && (obstacle.is_some() || is_over))
        };
        if let Some((trial, outcome, cost)) = counted {
            let outcome = self.excused(trial, outcome)?;
            self.state.count_start(&trial.test);
            let task = Task::Measure { is_bearable: true };
            self.end_trial(task, trial, &outcome, *cost)?;
        }
        self.variants = given;
        Ok(obstacle.or(self.state.real_because.take()))
    }

    fn simulate_twice(
        &self,
        trial: &Proposal,
        folders: [&str; 2],
        simulated: &Variants,
        series: &mut Series,
    ) -> Result<Probe, Failure> {
        let waiting = Vec::from(folders.map(|name| {
            let mut trial = trial.clone();
            trial.test.out = self.trials_folder().join(name);
            trial
        }));
        // An application would lose its faults at messages, so it may take twice as long.
        let patience = if simulated.first().system.spec().is_application() { 2 } else { 1 };
        let mut probe = Probe::new(waiting, self.budget.total() * patience, self.budget.left());
        series.jobs = Some(self.jobs.chosen.unwrap_or(2));
        series.run(&mut probe)?;
        Ok(probe)
    }

    pub(super) fn is_simulating(&self) -> bool {
        self.variants.first().usual.deterministic
    }

    /// Returns whether the search has chosen deterministic trials, and has to turn to real ones.
    pub(super) fn must_leave_simulator(&self) -> bool {
        self.simulated.is_some() && self.is_simulating() && self.state.real_because.is_some()
    }

    /// Notes a deterministic trial that the simulator could not serve, or cannot repeat. The user has not asked for a
    /// simulation, so its failure only proves nothing. Returns the outcome as it counts.
    pub(super) fn excused(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<Outcome, Failure> {
        self.excused_unless(false, proposal, outcome)
    }

    /// The same, but a bug that `needs_fault` is not compared with runs without faults.
    pub(super) fn excused_unless(
        &mut self,
        needs_fault: bool,
        proposal: &Proposal,
        outcome: &Outcome,
    ) -> Result<Outcome, Failure> {
        // The machine may allow only simulations.
        let has_failed = outcome.results.is_none() || outcome.exit == Exit::Trouble;
        if self.is_simulating() && !proposal.test.deterministic && has_failed && !self.is_ended() {
            let reason = format!("simulations were not compared with a real run: {}", outcome.reason);
            return Ok(Outcome { exit: Exit::Nothing, reason, results: None, ..outcome.clone() });
        }
        if self.simulated.is_none() || !proposal.test.deterministic {
            return Ok(outcome.clone());
        }
        let (mut outcome, evidence) = self.compared(proposal, outcome, needs_fault)?;
        let is_interrupted = outcome.exit == Exit::Interrupted || evidence.is_interrupted;
        let failure = match evidence.troubles.iter().find(|it| it.kind == TroubleKind::Simulator) {
            None if outcome.exit == Exit::Trouble && outcome.results.is_none() => Some(outcome.reason.clone()),
            trouble => trouble.map(|it| it.sentence.clone()),
        };
        let fingerprint =
            record(&outcome).and_then(|it| it.fingerprint).filter(|it| !is_interrupted && !it.is_interrupted());
        let inexact =
            fingerprint.and_then(|it| it.inexact).map(|reason| format!("a simulation was not exact: {reason}"));
        if failure.is_some() && outcome.exit == Exit::Violation {
            outcome.results.iter_mut().for_each(|results| results.obstacles.trouble = None);
        } else if failure.is_some() {
            outcome = Outcome { exit: Exit::Nothing, results: None, ..outcome };
        }
        if !self.is_ended() {
            self.state.real_because = self.state.real_because.take().or(failure).or(inexact);
        }
        Ok(outcome)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::RunSpec;

    #[test]
    fn only_cpu_time_and_the_end_of_the_budget_limit_the_first_simulations() {
        let budget = Duration::from_secs(80);
        let before = Instant::now();
        let probe = Probe::new(Vec::new(), budget, budget);
        let proposal = Proposal::new("", (RunSpec::example(), Vec::new()));
        assert_eq!(probe.cpu_limit(&proposal), Some(Duration::from_secs(10)));
        assert!(probe.deadline(&proposal) >= Some(before + budget));
    }
}
