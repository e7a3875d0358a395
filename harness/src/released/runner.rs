//! Runs a released system and workload.

use super::{System, SystemAdapter, Workload, WorkloadAdapter};
use std::{io, sync::Arc, time::Duration};
use tokio::sync::watch;
use whitewater_engine::{
    client::{Endpoint, ReadConsistency},
    nemesis::PlannedFault,
    runner::{self, Clock, Counts, Observer, RunError},
};
use whitewater_model::{
    checker::Results,
    generator::Generator,
    history::ProcessId,
    store::{HistoryWriter, RunDir},
    test::{RunSpec, Test},
};

/// Runs a test: starts the system, runs clients while the planned faults are injected, heals the faults, and judges the
/// history. When `interrupt` becomes true, the workload ends early and the later phases are shortened.
///
/// A violation is a result, not an error. If the harness or the machine fails while clients work, the events recorded
/// until then are judged, and the results mention the failure. This function makes no control run, so a program that
/// reports a missing file after a fault counts as failed.
///
/// # Errors
/// If the system lacks what the workload or a fault needs, or if the harness or the machine fails before or after the
/// workload. The nodes are stopped in that case, too.
pub async fn run(
    test: Test,
    system: Arc<dyn System>,
    workload: Box<dyn Workload>,
    plan: Vec<PlannedFault>,
    observers: &[Arc<dyn Observer>],
    interrupt: watch::Receiver<bool>,
) -> Result<(Results, RunDir), RunError> {
    let system = Arc::new(SystemAdapter::new(system));
    runner::run(RunSpec::new(test), system, Box::new(WorkloadAdapter(workload)), plan, observers, interrupt).await
}

/// The data that all client processes of a group share.
pub struct Clients {
    pub system: Arc<dyn System>,
    /// The nodes to which they send requests.
    pub nodes: Arc<[Endpoint]>,
    /// The number of nodes, from the first one, that can be a client's home: a node to which it sends requests when no
    /// leader is known.
    pub homes: usize,
    pub workload: Arc<dyn Workload>,
    /// The consistency of the reads, which may be weaker than the workload expects.
    pub reads: ReadConsistency,
    /// The history to which all operations are written.
    pub history: Arc<HistoryWriter>,
    /// The number of completed operations, by outcome.
    pub counts: Arc<Counts>,
    /// The clock of the run.
    pub clock: Clock,
    /// The number of processes that run at a time.
    pub concurrency: u64,
    /// The time limits for a call: of processes with an even number, and of those with an odd one. A process that waits
    /// for a leader that has been cut off or stopped does not see the next leader. So some processes must give up while
    /// the fault lasts.
    pub timeouts: [Duration; 2],
}

impl Clients {
    /// Runs the processes `first`, `first + 1`, … and their successors until the generator is done or `stop` is true,
    /// and waits for the open calls. Returns the generator and the first process number of the next group.
    ///
    /// # Errors
    /// If the history cannot be written. All processes then stop, because further operations would not be recorded.
    pub async fn run(
        self: &Arc<Self>,
        generator: Box<dyn Generator>,
        first: ProcessId,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<(Box<dyn Generator>, ProcessId)> {
        let clients = runner::Clients {
            system: Arc::new(SystemAdapter::new(Arc::clone(&self.system))),
            workload: Arc::new(WorkloadAdapter(Arc::clone(&self.workload))),
            nodes: Arc::clone(&self.nodes),
            homes: self.homes,
            reads: self.reads,
            history: Arc::clone(&self.history),
            counts: Arc::clone(&self.counts),
            clock: self.clock,
            concurrency: self.concurrency,
            timeouts: self.timeouts,
        };
        Arc::new(clients).run(generator, first, stop).await
    }
}
