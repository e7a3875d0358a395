//! The first two trials of a search, which measure the system.

use super::{
    Search,
    account::End,
    saved,
    space::SIMULATED_RATE_MAX,
    trials::{SLOWER_MAX, Task},
};
use crate::{
    checker::{judge::is_judged, raft_messages},
    exit::{Exit, Failure},
    history,
    nemesis::ANSWERING_AFTER,
    series::{Outcome, Proposal, Series},
    shell::from_here,
    span::Span,
    store::{RunDir, read_history},
    words::{count, duration_of},
};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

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

impl fmt::Display for Measurements {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (overhead, rate) = (duration_of(self.overhead.0), count(self.greatest_rate as u64));
        if !self.is_simulated {
            write!(f, "the system starts and ends in {overhead}, and has served {rate} operations a second; ")?;
        }
        match (self.is_measured, duration_of(self.fail_over.0)) {
            (true, time) => write!(f, "a failover took about {time}")?,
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
    /// The real time for a second of the workload.
    slowness: f64,
    overhead: Duration,
    /// The longest time without a success.
    longest_gap: Duration,
    restart: Option<Duration>,
    /// Whether an operation succeeded after that time.
    has_resumed: bool,
    shows_leader: bool,
    /// Successes per second.
    rate: f64,
}

/// Returns the successes per second.
pub fn rate_of(outcome: &Outcome) -> f64 {
    outcome.operations as f64 / (outcome.duration as f64 / 1e9).max(1.0)
}

impl Measured {
    pub fn of(outcome: &Outcome, took: Duration) -> Measured {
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
        let shows_leader = outcome.results.iter().filter_map(|it| it.checkers.get(raft_messages::NAME)).any(is_judged);
        let slowness = took.as_secs_f64() / (outcome.duration as f64 / 1e9).max(1.0);
        Measured { slowness, shows_leader, overhead, longest_gap, restart, has_resumed, rate: rate_of(outcome) }
    }
}

impl Search<'_> {
    /// Measures the system. A violation in these trials is a finding as in any other. Returns `None` if the search ends
    /// meanwhile.
    pub(super) fn learn(&mut self, series: &mut Series) -> Result<Option<Measurements>, Failure> {
        let space = self.variants.first();
        let trial = space.fail_over_trial(self.next_seed())?;
        let first = match self.measured.take() {
            None => self.measure(series, trial, true)?,
            probed => probed,
        };
        let Some(first) = first else { return Ok(None) };
        // Computing takes no virtual time, so a simulation has no greatest rate.
        let second = if self.is_simulating() {
            self.slowness = first.slowness;
            Some(Measured { rate: SIMULATED_RATE_MAX, overhead: Duration::ZERO, ..first })
        } else {
            self.measure(series, space.rate_trial(self.next_seed())?, false)?
        };
        let Some(second) = second else { return Ok(None) };
        let limit = space.usual.fail_over();
        // Without a gap, the kill has hit no leader.
        let gap = Some(first.longest_gap).filter(|gap| *gap > limit / 25);
        let fail_over = gap.unwrap_or(limit / 4).clamp(limit / 10, limit);
        let has_hit_leader = space.measures_fail_over() && space.profile.may_name_leader();
        let in_ms = |time: Duration| Span(Duration::from_millis(time.as_millis() as u64));
        Ok(Some(Measurements {
            // The first trial may have waited for a node in vain.
            overhead: in_ms(first.overhead.min(SLOWER_MAX * second.overhead)),
            fail_over: in_ms(fail_over),
            is_measured: has_hit_leader && first.has_resumed && gap == Some(fail_over),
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
        self.planned = Some((trial, Task::Measure { is_bearable }));
        series.run(self)?;
        Ok(self.measured.take().filter(|_| !self.is_ended()))
    }

    /// Returns the error for a first trial in which no operation succeeded.
    pub(super) fn first_failure(&self, outcome: &Outcome, end: &End) -> Failure {
        let (exit, reason, folder) = match end {
            End::Undecided(kind, reason) => (kind.exit(), reason, Some(kind.folder(&self.folder))),
            _ => (Exit::Gate, &outcome.reason, self.state.doubts.last().map(|doubt| doubt.folder(&self.folder))),
        };
        let run = folder.map(|folder| folder.join(saved::RUN)).filter(|run| run.exists());
        let place = run.map(|run| format!("\nits run is in {}", from_here(&run).display())).unwrap_or_default();
        Failure { exit, text: format!("the first trial failed: {reason}{place}") }
    }
}
