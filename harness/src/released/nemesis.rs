//! The functions about faults that take a released system.

use super::{System, SystemAdapter};
use whitewater_engine::nemesis::{self, Family, FaultKind, PlannedFault};
use whitewater_model::test::{RunSpec, Test};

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
