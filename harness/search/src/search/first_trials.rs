//! The trials that measure a system.

use super::{Settings, Space, Trial};
use crate::{
    exit::Failure,
    history::Processes,
    nemesis::{FaultKind, PlannedFault},
    seed,
    series::Proposal,
    test::{CommandKind, Test},
};
use std::time::Duration;

/// Their length, besides the time that a failover may take.
pub(super) const LENGTH: Duration = Duration::from_secs(1);
/// The number of commands that the first trial starts on one machine, on average.
const FIRST_COMMANDS: f64 = 3.0;
/// The first trials at crash points repeat the first trial. A counter shows each update that a recovery loses or applies twice,
/// while a register overwrites both.
const WORKLOAD_FOR_POINTS: &str = "counter";

impl Space {
    /// Returns whether the first trial removes the leader.
    pub(super) fn measures_fail_over(&self) -> bool {
        self.measuring_kind().is_some()
    }

    /// Returns the kind of fault with which the first trial removes the leader.
    fn measuring_kind(&self) -> Option<&'static FaultKind> {
        let is_aimed = self.usual.role.is_some() || self.usual.process.is_some();
        let removes_leader = |kind: &FaultKind| kind.traits.fails_over && !kind.spares(&self.system.spec().first_role);
        let with = |processes| self.kinds.iter().find(|kind| removes_leader(kind) && kind.processes == processes);
        // The longer trial costs a simulation little time.
        let other = with(Processes::Stopped).or(with(Processes::Untouched)).filter(|_| self.usual.deterministic);
        let kind = with(Processes::Killed).or(other);
        kind.copied().filter(|_| self.usual.first_nodes().len() > 1 && !is_aimed)
    }

    /// Returns the length of a first trial without faults. Without a server, each command costs much, and a few starts
    /// are enough if there is only one to draw.
    fn calm_length(&self) -> Duration {
        let drawn = [CommandKind::DRIVERS, &[CommandKind::Anytime]].concat();
        let has_one = self.usual.commands.as_ref().is_some_and(|commands| commands.of(&drawn).len() == 1);
        let rate = self.usual.rate.filter(|rate| *rate > 0.0 && has_one && !self.profile.has_server);
        let seconds = rate.map_or(f64::MAX, |rate| FIRST_COMMANDS / rate);
        Duration::from_secs_f64(seconds.clamp(0.3, 2.0))
    }

    /// Returns a small trial without faults, at this rate or the usual one.
    fn small(&self, seed: u64, length: Duration, rate: Option<f64>) -> Result<Trial, String> {
        let plain = self.plain_settings(seed);
        let workload = self.workloads.iter().find(|name| *name == WORKLOAD_FOR_POINTS && self.has_points());
        let workload = workload.or(plain.workload.as_ref()).cloned();
        let mut trial = self.trial(Settings { workload, time_limit: Some(length), rate, ..plain })?;
        if self.is_free("features") {
            trial.test.features.clear();
        }
        // The trial may be too short for each function, and no verdict rests on it.
        trial.test.functions.clear();
        Ok(trial)
    }

    /// Returns a small trial without faults, whose load costs a simulation little.
    pub(super) fn calm_trial(&self, seed: u64, length: Duration) -> Result<Trial, String> {
        self.small(seed, length, if self.usual.deterministic { self.plain_settings(seed).rate } else { None })
    }

    /// Returns the trial that measures the time of a failover, and what a cluster costs.
    pub fn fail_over_trial(&self, seed: u64) -> Result<Proposal, Failure> {
        let Some(kind) = self.measuring_kind() else {
            return self.calm_trial(seed, self.calm_length()).map(Trial::proposal).map_err(Failure::bad_input);
        };
        let limit = self.usual.fail_over();
        let test = self.calm_trial(seed, LENGTH / 2 + limit).map_err(Failure::bad_input)?.test;
        let kill = PlannedFault::drawn(kind, kind.aims.leader(), seed::derive(test.seed, "schedule/1"), &test);
        let start_ns = (LENGTH / 2).as_nanos() as u64;
        let faults = vec![PlannedFault { start_ns, end_ns: start_ns + limit.as_nanos() as u64, ..kill }];
        // The election after this kill is no mistake of the system.
        Ok(Trial::new(test.with(|base| Test { elections_max: None, ..base }), faults).proposal())
    }

    /// Returns the trial that measures the greatest rate.
    pub fn rate_trial(&self, seed: u64) -> Result<Proposal, Failure> {
        self.small(seed, LENGTH, Some(self.unlimited_rate())).map(Trial::proposal).map_err(Failure::bad_input)
    }
}
