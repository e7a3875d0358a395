//! The interface between a run and the actors that perform its operations: clients, commands or health checks.

use super::{client_actors::ClientKind, health_actors::HealthKind};
use crate::{
    checker::{Record, Remark, Situation},
    client::{Client, Endpoint},
    cluster::{Cluster, activity::Kept},
    future::BoxFuture,
    generator::Generator,
    history::{Fault, Operation, ProcessId},
    points::Recorder,
    runner::{
        Clients, RunError,
        recovery::measure::{Calm, Load},
        watch::Watchers,
    },
    store::RunDir,
    test::{Ability, Test},
    verdict::{End, Gap, Judged, RecoveryFailure, Retry, Trouble},
};
use std::{collections::BTreeMap, future::pending, io, sync::Arc, time::Duration};
use tokio::sync::watch::Receiver;

/// The commands that have not succeeded, by the position of their invocation in the history.
pub(crate) type CommandEnds = BTreeMap<u64, End>;

/// Chooses between clients, commands and health checks. No other part of the runner does.
pub(crate) fn kind_of(test: &Test) -> &dyn ActorKind {
    match &test.commands {
        Some(commands) => commands,
        None if test.checks_only_health() => &HealthKind,
        None => &ClientKind,
    }
}

/// The needs of a kind of actors, and the meaning of their history.
pub(crate) trait ActorKind: Sync {
    fn create<'a>(&'a self, setting: Setting<'a>) -> Result<Box<dyn Actors + 'a>, RunError>;

    /// Returns whether the actors wait for a leader and for `setup_complete`, even if the system's file does not ask for it.
    fn awaits_setup(&self) -> bool;

    /// Returns whether each operation is a request to the system, so that the history shows outages and fail-overs.
    fn shows_service(&self) -> bool;

    /// Returns the number of operations that begin each second, if the runner limits it.
    fn rate(&self, test: &Test) -> Option<f64>;

    /// Returns whether the history has the duration of this function.
    fn has_latency(&self, _function: &str) -> bool {
        true
    }

    /// Takes back the evidence of faults that no actor can have felt.
    fn discount_faults(
        &self,
        _faults: &mut [Fault],
        _operations: &[Operation],
        _ends: &CommandEnds,
        _has_server: bool,
    ) {
    }

    /// Returns the actors that have failed by themselves, if that is a violation.
    fn failures(&self, _record: &Record, _ends: &CommandEnds, _test: &Test) -> Option<Judged> {
        None
    }

    fn coverage(&self, record: &Record) -> Vec<Situation>;

    /// Returns what the operations of a valid record have not tested. `remarks` are those of the checkers.
    fn gaps(&self, record: &Record, ends: &CommandEnds, remarks: Vec<Remark>) -> Vec<Gap>;
}

/// The actors of one run. The runner calls `prepare`, `begin`, `work`, `finish`, `resume`, `check_last` and `confirm`
/// in this order.
pub(crate) trait Actors: Send + Sync {
    /// Serves the actors' requests to the runner, for as long as it is polled.
    fn serve(&self) -> BoxFuture<'_, !> {
        Box::pin(pending())
    }

    /// Does all that precedes the history. Returns why the workload cannot begin, if it cannot.
    fn prepare<'a>(&'a self, new_client: &'a NewClient<'a>) -> BoxFuture<'a, Result<Option<String>, RunError>>;

    /// Enters the operations of `prepare` into the new history.
    fn begin(&self, _clients: &Clients) -> io::Result<()> {
        Ok(())
    }

    /// Performs operations under faults. Returns the generator, and the first process number that was not used.
    fn work<'a>(&'a self, work: Work<'a>) -> BoxFuture<'a, io::Result<(Box<dyn Generator>, ProcessId)>>;

    /// Performs the operations after the faults.
    fn finish<'a>(&'a self, ending: Ending<'a>) -> BoxFuture<'a, Result<Unfinished, RunError>>;

    /// Returns the actors as a load that goes on after those operations, if they have requests to measure.
    fn resume<'a>(&'a self, _resumption: Resumption<'a>) -> Result<Option<Box<dyn Load + 'a>>, RunError> {
        Ok(None)
    }

    /// Performs the checks that `finish` has postponed.
    fn check_last<'a>(&'a self, _clients: &'a Clients, _core: &'a Core) -> BoxFuture<'a, Result<Unfinished, RunError>> {
        Box::pin(async { Ok(Unfinished::default()) })
    }

    /// Starts a last check again after new work, and returns its outcome, unless it cannot run or fails unexpectedly.
    /// `has_failed` says that it had an expected error before it passed.
    fn confirm<'a>(&'a self, _check: &'a Ability, _has_failed: bool) -> BoxFuture<'a, Result<Option<Retry>, RunError>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns the gaps that the history does not show.
    fn gaps(&self) -> Vec<Gap> {
        Vec::new()
    }

    /// Returns the limits of Whitewater that may have made an actor fail.
    fn troubles(&self) -> Vec<Trouble> {
        Vec::new()
    }

    fn ends(&self) -> CommandEnds {
        BTreeMap::new()
    }
}

/// Creates the client of a process.
pub(crate) type NewClient<'a> = dyn Fn(ProcessId) -> Box<dyn Client> + Sync + 'a;

/// The parts of a run that its actors use in all phases.
#[derive(Clone, Copy)]
pub(crate) struct Setting<'a> {
    pub cluster: &'a Cluster,
    pub run: &'a RunDir,
    pub watchers: &'a Watchers<'a>,
    pub interrupt: &'a Receiver<bool>,
    pub points: &'a Recorder,
}

/// The input of [`Actors::work`].
pub(crate) struct Work<'a> {
    pub clients: &'a Arc<Clients>,
    pub generator: Box<dyn Generator>,
    /// The time from which on no operation begins, in ns.
    pub end: u64,
    /// Becomes true if no operation may begin, although `end` has not come.
    pub stop: &'a Receiver<bool>,
    /// Begins to heal the faults. The runner calls it after the work, unless the actors have done so.
    pub heal: &'a (dyn Fn() + Sync),
    pub healed: &'a Receiver<bool>,
    /// Becomes true if open operations get no more time.
    pub abort: &'a Receiver<bool>,
}

/// The input of [`Actors::finish`].
pub(crate) struct Ending<'a> {
    pub clients: &'a Clients,
    pub generator: &'a mut dyn Generator,
    pub next_process: ProcessId,
    pub core: &'a Core,
    /// Whether the core has served again, and each of its nodes is ready.
    pub has_recovered: bool,
    /// Whether the core answers, even if it drops writes.
    pub answers: bool,
}

/// The input of [`Actors::resume`].
pub(crate) struct Resumption<'a> {
    pub clients: &'a Arc<Clients>,
    pub calm: &'a Calm,
    pub kept: Kept,
    pub generator: Box<dyn Generator>,
}

/// The nodes that must serve after the faults have been healed.
pub(crate) struct Core {
    pub names: Vec<String>,
    /// The nodes that clients use, starting with those in `names`.
    pub nodes: Arc<[Endpoint]>,
    /// The number of these that are in `names`.
    pub homes: usize,
}

/// The shortfalls of the operations after the faults.
#[derive(Default)]
pub(crate) struct Unfinished {
    pub failures: Vec<RecoveryFailure>,
    /// The checks that the system has not served at their first start.
    pub retries: Vec<Retry>,
    /// The checks that have passed, and could run again.
    pub passed: Vec<Ability>,
    pub gaps: Vec<Gap>,
    /// The time that the user's checks have taken.
    pub checks: Duration,
}
