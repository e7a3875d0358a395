//! The reductions of a scenario that depend on how fast the system is.

use super::{Scenario, scenario::MS};
use crate::nemesis::earliest;
use std::time::Duration;

/// The time that a fail-over of the own store may take. The times below are for that.
const FAIL_OVER: Duration = Duration::from_secs(3);
/// The time that a workload continues after the violation was seen, because it may occur a little later in another
/// trial.
const MARGIN: Duration = Duration::from_millis(500);
/// The maximum length to which a fault is extended.
const PROLONGED_MAX: Duration = Duration::from_secs(2);
/// The time before the first fault in which a healthy cluster is left alone.
pub(super) const LEAD: Duration = Duration::from_millis(300);
/// The time between two faults that do not overlap, in which the cluster is left alone.
const GAP: Duration = Duration::from_millis(400);

/// The factor by which a system is slower than the own store.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Tempo(f64);

impl Default for Tempo {
    fn default() -> Tempo {
        Tempo(1.0)
    }
}

impl Tempo {
    /// Returns the tempo of a system whose fail-over may take this time.
    pub fn of(fail_over: Duration) -> Tempo {
        Tempo(fail_over.div_duration_f64(FAIL_OVER).max(1.0))
    }

    /// Returns how long this system takes for what takes the own store this time, in whole milliseconds.
    pub fn scaled(self, time: Duration) -> Duration {
        Duration::from_millis((time.as_millis() as f64 * self.0) as u64)
    }

    fn ns(self, time: Duration) -> u64 {
        self.scaled(time).as_nanos() as u64
    }

    /// See [`Scenario::until_seen`].
    pub fn until_seen(self, scenario: &Scenario, seen_ns: u64) -> Scenario {
        scenario.until((seen_ns + self.ns(MARGIN)).next_multiple_of(MS))
    }

    pub(super) fn before(self, scenario: &Scenario, seen_ns: u64, count: usize) -> Scenario {
        let cut = self.until_seen(scenario, seen_ns);
        let end = earliest(&cut.faults).into_iter().filter(|start| *start <= seen_ns).count();
        self.tightened(&cut.keeping(|place| (end.saturating_sub(count)..end).contains(&place)))
    }

    pub(super) fn prolonged(self, scenario: &Scenario, seen_ns: u64) -> Option<Scenario> {
        let last = earliest(&scenario.faults).into_iter().rposition(|start| start <= seen_ns)?;
        let mut alone = scenario.keeping(|place| place == last);
        let fault = &mut alone.faults[0];
        let length = fault.end_ns - fault.start_ns;
        fault.end_ns = fault.start_ns + length.max(self.ns(PROLONGED_MAX).min(3 * length));
        let length = fault.end_ns - fault.start_ns;
        alone.time_limit_ns = earliest(&alone.faults)[0] + length + self.ns(MARGIN);
        Some(self.tightened(&alone))
    }

    pub(super) fn tightened(self, scenario: &Scenario) -> Scenario {
        scenario.without_idleness(self.ns(LEAD), self.ns(GAP))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shrink::scene;

    #[test]
    fn a_slow_system_keeps_longer_pauses() {
        let starts = |fail_over| {
            let tight = Tempo::of(Duration::from_secs(fail_over)).tightened(&scene(&[(4000, 4100), (9000, 9100)]));
            tight.faults.iter().map(|fault| fault.start_ns / MS).collect::<Vec<_>>()
        };
        assert_eq!([starts(1), starts(3), starts(30)], [[300, 800], [300, 800], [3000, 7100]]);
    }
}
