//! The CPU time of the processes that tests start. Unlike wall time, it does not grow if the machine is busy.

use crate::{
    lock,
    simulation::cpu::{of_children, of_ended_children},
};
use std::{path::Path, sync::Mutex, time::Duration};

/// The shortest time between two readings of `/proc`.
const PAUSE_MIN: Duration = Duration::from_millis(100);

/// The part of the CPU time of all ended children that [`claim_ended`] has returned.
static CLAIMED: Mutex<Duration> = Mutex::new(Duration::ZERO);

/// Returns the CPU time of the children that have ended since the last call. A simulation is one child, so a call right
/// after its end returns its time. If two end at the same moment, the first call returns the time of both.
pub fn claim_ended() -> Duration {
    let mut claimed = lock(&CLAIMED);
    let all = of_ended_children();
    all.saturating_sub(std::mem::replace(&mut claimed, all))
}

/// Waits until the test of this thread has used this CPU time in its running children.
pub async fn until_used(limit: Duration) {
    // A simulation has one CPU, so it cannot reach the limit sooner.
    while let Some(rest) = limit.checked_sub(of_children(Path::new("/proc/thread-self"))) {
        tokio::time::sleep(rest.max(PAUSE_MIN)).await;
    }
}
