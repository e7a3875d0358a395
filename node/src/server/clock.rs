//! The clock of the consensus core.

#[cfg(feature = "fault-injection")]
use super::distortion::{ClockFault, Distortion};
use crate::raft::Ticks;
use nix::time::{ClockId, clock_gettime};
#[cfg(feature = "fault-injection")]
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
#[cfg(feature = "fault-injection")]
use tokio::sync::Notify;

/// The maximum time until a timer is checked again while the clock has a wrong speed or jumps back and forth.
#[cfg(feature = "fault-injection")]
const LOOK: Duration = Duration::from_millis(10);

/// A clock that shows the milliseconds since the node started. It cannot be set, and it runs while the machine is
/// suspended: a leader must not rely on a lease that expired during that time ([`crate::raft::ReadMode::Lease`]).
/// Clones are the same clock.
#[derive(Clone, Debug)]
pub struct Clock {
    epoch: Duration,
    /// The injected faults, in a node that allows them.
    #[cfg(feature = "fault-injection")]
    distortion: Option<Arc<Mutex<Distortion>>>,
    #[cfg(feature = "fault-injection")]
    has_changed: Arc<Notify>,
}

impl Clock {
    /// Starts a clock, which shows 0 now.
    pub fn start() -> Clock {
        Clock {
            epoch: since_boot(),
            #[cfg(feature = "fault-injection")]
            distortion: None,
            #[cfg(feature = "fault-injection")]
            has_changed: Arc::default(),
        }
    }

    pub fn now(&self) -> Ticks {
        // After a fault has set the clock back, it may show a time before the start.
        Ticks(self.shown().saturating_sub(self.epoch).as_millis() as u64)
    }

    /// Returns when this clock will show `ticks`, as a time of the clock that timers use. That clock stands still while
    /// the machine is suspended, so the timer may be late.
    pub fn when(&self, ticks: Ticks) -> Instant {
        let wait = (self.epoch + Duration::from_millis(ticks.0)).saturating_sub(self.shown());
        Instant::now() + self.true_wait(wait)
    }

    /// Waits until a fault has changed the clock, so that earlier results of [`Clock::when`] are wrong.
    pub async fn changed(&self) {
        #[cfg(feature = "fault-injection")]
        if self.distortion.is_some() {
            return self.has_changed.notified().await;
        }
        std::future::pending().await
    }

    #[cfg(not(feature = "fault-injection"))]
    fn shown(&self) -> Duration {
        since_boot()
    }

    #[cfg(not(feature = "fault-injection"))]
    fn true_wait(&self, wait: Duration) -> Duration {
        wait
    }
}

#[cfg(feature = "fault-injection")]
impl Clock {
    /// Starts a clock into which faults can be injected.
    pub fn start_faulty() -> Clock {
        let clock = Clock::start();
        Clock { distortion: Some(Arc::new(Mutex::new(Distortion::none(clock.epoch)))), ..clock }
    }

    /// Injects a fault, if this clock allows it.
    pub fn distort(&self, fault: ClockFault) {
        if let Some(mut distortion) = self.distortion() {
            distortion.distort(fault, since_boot());
            self.has_changed.notify_one();
        }
    }

    /// Returns by how many ns the clock is ahead of the true time.
    pub fn offset_ns(&self) -> i64 {
        self.distortion().map_or(0, |mut distortion| distortion.offset_ns(since_boot()))
    }

    /// Returns the greatest deviation of the clock since the last reset, in ns.
    pub fn strayed_ns(&self) -> i64 {
        self.distortion().map_or(0, |mut distortion| distortion.strayed_ns(since_boot()))
    }

    fn shown(&self) -> Duration {
        let now = since_boot();
        self.distortion().map_or(now, |mut distortion| distortion.show(now))
    }

    /// Returns how long to wait until the clock has advanced by `wait`, or must be checked again.
    fn true_wait(&self, wait: Duration) -> Duration {
        match self.distortion() {
            Some(distortion) if !distortion.runs_correctly() => distortion.wait(wait).min(LOOK),
            _ => wait,
        }
    }

    fn distortion(&self) -> Option<MutexGuard<'_, Distortion>> {
        self.distortion.as_ref().map(|distortion| distortion.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

fn since_boot() -> Duration {
    clock_gettime(ClockId::CLOCK_BOOTTIME).expect("every Linux counts the time since it was booted").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tick_is_shown_when_it_is_due_and_not_before() {
        let clock = Clock::start();
        let due = Ticks(clock.now().0 + 20);
        std::thread::sleep(clock.when(due) - Instant::now());
        assert!(clock.now() >= due);
        assert!(clock.when(due) <= Instant::now(), "what is over is due now");
    }

    #[cfg(feature = "fault-injection")]
    #[tokio::test]
    async fn a_correct_clock_is_not_polled_and_reports_each_change_once() {
        let clock = Clock::start_faulty();
        let has_changed = async || tokio::time::timeout(Duration::ZERO, clock.changed()).await.is_ok();
        assert!(clock.when(Ticks(3_600_000)) > Instant::now() + LOOK);
        assert!(!has_changed().await);
        clock.clone().distort(ClockFault::Jump(1));
        assert!(has_changed().await);
        assert!(!has_changed().await);
    }

    #[cfg(feature = "fault-injection")]
    #[test]
    fn timers_follow_the_clock_that_was_bent() {
        let clock = Clock::start_faulty();
        let driver = clock.clone();
        clock.distort(ClockFault::Jump(60_000_000_000));
        assert!(driver.now() >= Ticks(60_000) && clock.offset_ns() >= 60_000_000_000);
        assert!(driver.when(Ticks(60_000)) <= Instant::now());
        clock.distort(ClockFault::Freeze);
        let now = driver.now();
        // The clock never shows this time unless it is changed.
        let (before, when, after) = (Instant::now(), driver.when(now + 1), Instant::now());
        assert!(before + LOOK <= when && when <= after + LOOK);
        assert_eq!(driver.now(), now);
        clock.distort(ClockFault::Jump(-120_000_000_000));
        assert_eq!(driver.now(), Ticks(0));
    }
}
