//! The functions about faults that take a released system.

use super::{System, SystemAdapter};
use crate::cluster::Cluster;
use std::time::Instant;
use tokio::sync::{mpsc, watch};
use whitewater_engine::nemesis::{self, Family, FaultKind, PlannedFault, Sink};
use whitewater_model::{
    history::Fault,
    test::{RunSpec, Test},
};

/// Draws the faults of a test as [`plan`](crate::nemesis::plan) does, but only of kinds that this system can have. A family without such a kind
/// is drawn from all the same, so that it can be refused by name.
///
/// # Panics
/// As for [`plan`](crate::nemesis::plan).
pub fn plan_for(system: &dyn System, test: &Test) -> Vec<PlannedFault> {
    nemesis::plan_for(&SystemAdapter::new(system), &RunSpec::new(test.clone()))
}

/// Returns the usual families of which this system can have faults.
pub fn suitable(system: &dyn System) -> Vec<&'static Family> {
    nemesis::suitable(&SystemAdapter::new(system))
}

/// Returns whether this system can have faults of a kind in this test.
pub fn is_suitable(kind: &FaultKind, system: &dyn System, test: &Test) -> bool {
    nemesis::is_suitable(kind, &SystemAdapter::new(system), &RunSpec::new(test.clone()))
}

/// Returns why this system cannot have all faults of a plan in this test, if there is a reason.
pub fn refusal(faults: &[PlannedFault], system: &dyn System, test: &Test) -> Option<String> {
    nemesis::refusal(faults, &SystemAdapter::new(system), &RunSpec::new(test.clone()))
}

/// Returns drawn faults as a schedule may have them. If a system names no leader, a fault for the leader hits a random node.
pub fn for_schedule(faults: &[PlannedFault], system: &dyn System) -> Vec<PlannedFault> {
    nemesis::for_schedule(faults, &SystemAdapter::new(system))
}

/// Returns why this system cannot have all faults of a schedule that its user has written, if there is a reason.
pub fn refusal_of_schedule(faults: &[PlannedFault], system: &dyn System) -> Option<String> {
    nemesis::refusal_of_schedule(faults, &SystemAdapter::new(system))
}

/// Injects the faults of a plan, and undoes each of them when its time is over. All of them are undone at once as soon
/// as `stop` becomes true or its sender is dropped. If the test sets `leave_broken`, they are then undone only within a
/// core of the nodes (`core.rs`).
///
/// When the function returns, everything else is undone or cannot be undone. The faults are returned in the order of
/// the plan. Times count from `epoch`. If the future is dropped before it completes, nothing is undone.
pub async fn run(
    plan: Vec<PlannedFault>,
    cluster: &Cluster,
    epoch: Instant,
    stop: watch::Receiver<bool>,
    sink: &dyn Sink,
) -> Vec<Fault> {
    nemesis::run(plan, &cluster.inner, epoch, stop, sink).await
}

/// Injects each fault as soon as it is requested, and undoes it when its time is over. Its times count from the request.
/// As long as `stop` is true, all faults are undone, and none begins.
///
/// The function returns when the sender of the requests is dropped and all faults are over.
pub async fn run_requested(
    requests: mpsc::UnboundedReceiver<PlannedFault>,
    cluster: &Cluster,
    stop: watch::Receiver<bool>,
    sink: &dyn Sink,
) {
    nemesis::run_requested(requests, &cluster.inner, stop, sink).await
}
