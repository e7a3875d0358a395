//! Measures the system in the first trials of a search.

use super::{Search, draw::SIMULATED_RATE_MAX, jobs::SLOWER_MAX, state::End, task::Task, triage::saved};
use crate::{
    checker::{judge::is_judged, raft_messages},
    exit::{Exit, Failure},
    history::{self, Effect, Fault, Processes},
    nemesis::{ANSWERING_AFTER, Event, Sighting},
    runner::role_interval,
    series::{Outcome, Proposal, Series},
    shell::from_here,
    span::Span,
    store::{RunDir, read_history, read_json},
    words::{count, duration_of},
};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// A busy moment can spoil a measurement of the rate. So it is repeated each time that the trials have grown by this factor.
const GROWTH: u64 = 6;

#[derive(Default)]
pub(super) struct Calibration {
    /// The next trial that measures the system, and the result of the last one.
    pub planned: Option<(Proposal, Task)>,
    pub measured: Option<Measured>,
    /// Whether an operation has succeeded in such a trial.
    pub has_served: bool,
    /// The number of drawn trials at the last measurement of the rate.
    last_drawn: u64,
}

/// The results of the first two trials.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Measurements {
    /// The time of a trial outside of its workload.
    pub overhead: Span,
    pub fail_over: Span,
    /// Whether a killed leader was replaced in that time. Otherwise the time is assumed.
    #[serde(default)]
    pub is_measured: bool,
    /// Whether the messages of the nodes have shown their leader.
    #[serde(default)]
    pub shows_leader: bool,
    /// Whether the trials were deterministic.
    #[serde(default)]
    pub is_simulated: bool,
    /// The time from the restart of a node to its first answer.
    #[serde(default)]
    pub restart: Option<Span>,
    /// The most operations per second in any trial so far.
    pub greatest_rate: f64,
    /// The number of clusters that fit on this machine.
    pub jobs: usize,
}

impl Measurements {
    /// Returns the time that a node needs to answer after a restart. Beside other trials, it starts more slowly.
    pub(super) fn start(&self) -> Duration {
        self.restart.map_or(self.overhead.0 / 2, |restart| 2 * restart.0)
    }
}

impl fmt::Display for Measurements {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (overhead, rate) = (duration_of(self.overhead.0), count(self.greatest_rate as u64));
        if !self.is_simulated {
            write!(f, "the system starts and ends in {overhead}, and has served {rate} operations a second; ")?;
        }
        match (self.is_measured, duration_of(self.fail_over.0)) {
            (true, time) => write!(f, "a failover took up to {time}")?,
            (false, time) => {
                write!(f, "faults are timed for a recovery time of {time}, which is assumed and not measured")?
            }
        }
        write!(f, "; up to {} run at a time", self.jobs)
    }
}

/// The speed of the system in one trial.
#[derive(Clone, Copy)]
pub(super) struct Measured {
    overhead: Duration,
    /// The longest time without a success.
    longest_gap: Duration,
    restart: Option<Duration>,
    fail_over: Option<Duration>,
    shows_leader: bool,
    /// Successes per second.
    rate: f64,
}

/// Returns the successes per second.
pub fn rate_of(outcome: &Outcome) -> f64 {
    outcome.operations as f64 / (outcome.duration as f64 / 1e9).max(1.0)
}

/// Returns the times at which operations succeeded, in order.
pub(super) fn success_times(outcome: &Outcome) -> Vec<u64> {
    let history = outcome.folder.iter().flat_map(|run| read_history(&RunDir::new(run).history(), u64::MAX).operations);
    let mut ends = Vec::from_iter(history.filter(|it| it.outcome == history::Outcome::Ok).filter_map(|it| it.end_time));
    ends.sort_unstable();
    ends
}

/// Returns the time that a trial needed to replace a node while it had no other fault: until clients were served again, or
/// else until another node led. A closed connection is noticed sooner than a silent node, so the time has a minimum.
pub(super) fn fail_over_in(Proposal { test, faults: plan, .. }: &Proposal, outcome: &Outcome) -> Option<Duration> {
    let (results, run) = (outcome.results.as_ref()?, RunDir::new(outcome.folder.as_ref()?));
    let period = |fault: &Fault| Some(fault.started?..fault.healed.unwrap_or(u64::MAX));
    let time = results.faults.iter().find_map(|fault| {
        let planned = plan.iter().find(|planned| planned.id == fault.id)?;
        let start = fault.started?;
        let others = results.faults.iter().filter(|other| other.id != fault.id).filter_map(period);
        let next = others.filter(|other| other.end > start).map(|other| other.start);
        let alone = start..next.fold(start + planned.end_ns - planned.start_ns, u64::min);
        // Clients wait for a silent node for as long as their timeout, which later trials vary.
        let is_removal =
            planned.kind.traits.fails_over && (planned.kind.processes == Processes::Killed || plan.len() == 1);
        if !is_removal || fault.evidence.effect != Effect::Installed || alone.is_empty() || test.nodes == 1 {
            return None;
        }
        // A command may take any time.
        let mut gaps = results.availability.gaps.iter().filter(|_| test.commands.is_none());
        let gap = gaps.find(|gap| alone.contains(&gap.end) && gap.start.abs_diff(start) < gap.end - start);
        // A new role is noted up to two questions late, while the end of a gap is exact.
        let lateness = role_interval(test).as_nanos() as u64 * if gap.is_some() { 2 } else { 1 };
        let elected = || {
            let events: Vec<Sighting> = read_json(&run.events()).ok()?;
            events
                .iter()
                .find(|it| it.leads && matches!(it.event, Event::Role(_)) && alone.contains(&it.time))
                .map(|it| it.time.saturating_sub(lateness).max(start))
        };
        Some(gap.map(|gap| gap.end).max(elected())? - start)
    })?;
    Some(Duration::from_millis(time / 1_000_000).clamp(test.fail_over() / 10, test.fail_over()))
}

/// Returns the longest time from the restart of a node to its first answer.
pub(super) fn restart_in(outcome: &Outcome) -> Option<Duration> {
    let numbers = outcome.results.iter().flat_map(|it| &it.faults).flat_map(|fault| &fault.evidence.numbers);
    let restarts = numbers.filter(|(name, _)| name.ends_with(ANSWERING_AFTER));
    restarts.map(|(_, ms)| Duration::from_millis(*ms)).max()
}

impl Measured {
    pub fn of(proposal: &Proposal, outcome: &Outcome, took: Duration) -> Measured {
        let mut ends = success_times(outcome);
        ends.retain(|end| *end <= outcome.duration);
        ends.push(outcome.duration);
        let longest_gap = Duration::from_nanos(ends.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0));
        let restart = restart_in(outcome);
        let overhead = took.saturating_sub(Duration::from_nanos(outcome.duration));
        let shows_leader = outcome.results.iter().filter_map(|it| it.checkers.get(raft_messages::NAME)).any(is_judged);
        let fail_over = fail_over_in(proposal, outcome);
        Measured { shows_leader, overhead, longest_gap, restart, fail_over, rate: rate_of(outcome) }
    }
}

impl Search<'_> {
    /// Measures the system. A violation in these trials is a finding as in any other. Returns `None` if the search ends
    /// meanwhile.
    pub(super) fn learn(&mut self, series: &mut Series) -> Result<Option<Measurements>, Failure> {
        let space = self.variants.first();
        let trial = space.fail_over_trial(self.next_seed())?;
        let first = match self.calibration.measured.take() {
            None => self.measure(series, trial, true)?,
            probed => probed,
        };
        let Some(first) = first else { return Ok(None) };
        // Computing takes no virtual time, so a simulation has no greatest rate.
        let second = if self.is_simulating() {
            Some(Measured { rate: SIMULATED_RATE_MAX, overhead: Duration::ZERO, ..first })
        } else {
            self.measure(series, space.rate_trial(self.next_seed())?, false)?
        };
        let Some(second) = second else { return Ok(None) };
        let limit = space.usual.fail_over();
        // Without a gap, the kill has hit no leader. The gaps of an application come from its low rate.
        let gap = Some(first.longest_gap).filter(|gap| *gap > limit / 25 && !space.system.spec().is_application());
        let gap = gap.filter(|_| !space.usual.checks_only_health());
        let fail_over = first.fail_over.or(gap).unwrap_or(limit / 4).clamp(limit / 10, limit);
        let in_ms = |time: Duration| Span(Duration::from_millis(time.as_millis() as u64));
        Ok(Some(Measurements {
            // The first trial may have waited for a node in vain.
            overhead: in_ms(first.overhead.min(SLOWER_MAX * second.overhead)),
            fail_over: in_ms(fail_over),
            is_measured: first.fail_over.is_some(),
            shows_leader: first.shows_leader || second.shows_leader,
            is_simulated: self.is_simulating(),
            restart: first.restart.map(Span),
            greatest_rate: second.rate.max(first.rate),
            jobs: series.jobs.unwrap_or(1),
        }))
    }

    fn measure(
        &mut self,
        series: &mut Series,
        trial: Proposal,
        is_bearable: bool,
    ) -> Result<Option<Measured>, Failure> {
        self.calibration.planned = Some((trial, Task::Measure { is_bearable }));
        self.run_trials(series)?;
        Ok(self.calibration.measured.take().filter(|_| !self.is_ended()))
    }

    /// Returns a further trial without faults, if one is due.
    pub(super) fn next_measurement(&mut self) -> Result<Option<Proposal>, Failure> {
        let is_half_over = self.has_drawn && self.budget.left() < self.budget.total() / 2;
        if (self.state.drawn >= GROWTH || is_half_over)
            && let Some(real) = self.comparison.as_mut().and_then(|comparison| comparison.real_run.take())
        {
            return Ok(Some(real));
        }
        let space = self.variants.first();
        if self.state.drawn < GROWTH * self.calibration.last_drawn.max(1)
            || !space.varies_rate()
            || self.is_simulating()
        {
            return Ok(None);
        }
        self.calibration.last_drawn = self.state.drawn;
        Ok(Some(space.rate_trial(self.next_seed())?).filter(|trial| self.cost(trial) <= self.budget.left()))
    }

    /// Ends the search if no operation of its first trial has succeeded. Most likely, the system's file has a mistake, and
    /// each further trial would end like this one.
    pub(super) fn check_service(&mut self, outcome: &Outcome, end: &End) {
        self.calibration.has_served |= outcome.operations > 0;
        if self.state.profile.is_none()
            && !self.calibration.has_served
            && !self.is_ended()
            && !self.must_leave_simulator()
        {
            self.failure = Some(self.first_failure(outcome, end));
        }
    }

    fn first_failure(&self, outcome: &Outcome, end: &End) -> Failure {
        let (exit, reason, folder) = match end {
            End::Undecided(kind, reason) => (kind.exit(), reason, Some(kind.folder(&self.folder))),
            _ => (Exit::Gate, &outcome.reason, self.state.doubts.last().map(|doubt| doubt.folder(&self.folder))),
        };
        let run = folder.map(|folder| folder.join(saved::RUN)).filter(|run| run.exists());
        let place = run.map(|run| format!("\nits run is in {}", from_here(&run).display())).unwrap_or_default();
        Failure { exit, text: format!("the first trial failed: {reason}{place}") }
    }
}
