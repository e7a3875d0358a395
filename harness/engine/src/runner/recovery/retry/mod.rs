//! After the faults, the runner repeats each kind of work whose last try has failed. `operations` does that for
//! clients, `requests` for actions and changes of the members, and `workload/commands/retry` for drivers.

mod operations;
pub(super) mod requests;

use crate::test::Test;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// A retry may need new data, so the workload goes on beside it. Most succeed within this time, and save that cost.
pub(crate) const LOAD_DELAY: Duration = Duration::from_millis(500);
/// One try may outlast the time for recovery, and may only have made a program notice its broken connection.
const TRIES_MIN: u32 = 3;
/// The pause between two tries is this part of the time for recovery.
const PAUSE_PARTS: u32 = 50;

/// Spreads tries over the time for recovery. A control run needs a success at each, so that it cannot pass on data left over.
pub(crate) struct Tries {
    recovery: Duration,
    begun: Instant,
    count: u32,
    was_late: bool,
}

impl Tries {
    pub fn new(test: &Test) -> Tries {
        Tries { recovery: Duration::from_millis(test.recovery_ms), begun: Instant::now(), count: 0, was_late: false }
    }

    pub async fn pause(test: &Test) {
        sleep(Duration::from_millis(test.recovery_ms) / PAUSE_PARTS).await;
    }

    /// Waits until the next try, and returns whether there is one. The last one begins after the time for recovery.
    pub async fn next(&mut self) -> bool {
        if self.was_late && self.count >= TRIES_MIN {
            return false;
        }
        if self.count > 0 {
            sleep(self.recovery / PAUSE_PARTS).await;
        }
        self.count += 1;
        self.was_late = self.begun.elapsed() >= self.recovery;
        true
    }
}
