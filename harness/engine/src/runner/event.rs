//! Events that a run reports to its observers, such as the console.

use crate::{
    checker::{CheckResult, Results},
    history::Fault,
};
use serde::{Deserialize, Serialize};
use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

/// An event that an observer may want to show.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RunEvent {
    /// The run has started.
    Started {
        /// A summary of the test: `raft · register · partition · 5 nodes · 10 clients · 20s`.
        summary: String,
        /// The seed of the test. Observers should show it first.
        seed: u64,
        /// The run's directory.
        directory: PathBuf,
        /// The planned duration of the workload phase.
        time_limit: Duration,
    },
    /// A phase has started.
    Phase(Phase),
    /// The current state of the run. This event is sent several times per second.
    Progress(Progress),
    /// A fault has taken effect.
    FaultStarted(Fault),
    /// A fault has ended, and its evidence is known.
    FaultHealed(Fault),
    /// A problem that does not end the run.
    Warning(String),
    /// A checker has finished.
    Judged {
        /// The name of the checker.
        name: String,
        result: CheckResult,
    },
    /// The run has ended and its verdict is saved.
    Finished {
        results: Box<Results>,
        /// The run's directory.
        directory: PathBuf,
    },
}

/// The phases of a run, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The nodes start and elect a leader.
    Setup,
    /// Clients work while faults are injected.
    Workload,
    /// All faults are undone.
    Heal,
    /// The run waits until the cluster serves again.
    Recovery,
    /// Every key is read once more.
    FinalReads,
    /// The checkers judge the history and the traces.
    Check,
    /// The nodes are stopped.
    Teardown,
}

/// The state of a run at one moment.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Progress {
    /// The time since the start of the run.
    pub elapsed: Duration,
    /// The number of operations that succeeded.
    pub ok: u64,
    /// The number of operations that certainly did not take effect.
    pub fail: u64,
    /// The number of operations with an unknown outcome.
    pub info: u64,
    /// The number of successful operations per second, over the last second.
    pub rate: f64,
    /// Short descriptions of the active faults.
    pub faults: Vec<String>,
    /// The last known leader.
    pub leader: Option<String>,
    /// The highest term seen so far.
    pub term: u64,
}

/// The state of a run in the phase [`Phase::Setup`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SetupProgress {
    /// The time since the start of the phase. It is virtual if the run is deterministic.
    pub elapsed: Duration,
    /// The nodes that have not answered yet. They are asked in this order, each after the one before has answered.
    pub awaited: Vec<String>,
}

/// An observer of a run. It must return quickly, because it is called synchronously by the run.
pub trait Observer: Send + Sync {
    /// Receives an event.
    fn observe(&self, event: &RunEvent);

    /// Receives the virtual time of the next event, if the run is deterministic.
    fn set_time(&self, _now: Instant) {}

    /// Learns, before [`RunEvent::Started`], whether the workload may go on after its time limit.
    #[doc(hidden)]
    fn set_open_ended(&self, _is_open: bool) {}

    /// Receives the state of the set-up, at least once in a real second.
    fn observe_setup(&self, _progress: &SetupProgress) {}
}
