//! The clock of a run.

use nix::time::{ClockId, clock_gettime};
use std::time::{Duration, Instant};

/// A clock that counts nanoseconds since the start of the run's workload, based on the machine's monotonic clock. Nodes
/// use the same clock for their traces, so that trace events and client operations can be ordered in time.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    epoch: u64,
    start: Instant,
}

impl Clock {
    /// Starts a clock at 0.
    ///
    /// # Errors
    /// If the machine has no monotonic clock.
    pub fn start() -> nix::Result<Clock> {
        // `Instant` uses the same clock, but does not reveal its value. So both are read, within a microsecond.
        let start = Instant::now();
        let epoch = monotonic()?;
        Ok(Clock { epoch, start })
    }

    /// Returns the current time, in ns.
    pub fn now(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    /// Returns the value of the machine's monotonic clock when this clock was started, in ns.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Returns the `Instant` at which this clock shows `time` ns.
    pub fn instant(&self, time: u64) -> Instant {
        self.start + Duration::from_nanos(time)
    }

    /// Returns the time that this clock showed at `moment`, in ns; 0 if that was before it started.
    pub fn time(&self, moment: Instant) -> u64 {
        u64::try_from(moment.saturating_duration_since(self.start).as_nanos()).unwrap_or(u64::MAX)
    }
}

fn monotonic() -> nix::Result<u64> {
    let time = Duration::from(clock_gettime(ClockId::CLOCK_MONOTONIC)?);
    Ok(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX))
}
