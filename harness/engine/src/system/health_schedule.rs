//! The times at which a health check may run. Its service may count the checks, or do costly work for each.

use std::time::Duration;

/// The pause after the first checks of a start.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
/// Docker's default for `start_interval`.
const START_INTERVAL: Duration = Duration::from_secs(5);
/// A test cannot wait for checks that are further apart. Such an interval is meant to check only the start.
const INTERVAL_MAX: Duration = Duration::from_secs(300);

/// The fields have the meaning of those of a Docker health check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HealthSchedule {
    pub interval: Duration,
    pub start_interval: Option<Duration>,
    pub start_period: Duration,
    pub retries: u32,
}

impl HealthSchedule {
    /// Returns the pause after a check of a node that has not been ready since its start, `age` ago. Unless `start_interval`
    /// applies, each pause doubles that age, so a start costs few checks, and seems at most twice as long as it is.
    pub fn pause_in_start(&self, age: Duration) -> Duration {
        let growing = age.max(FIRST_PAUSE).min(self.interval);
        if age >= self.start_period {
            return growing;
        }
        self.start_interval.unwrap_or(growing.min(START_INTERVAL))
    }

    /// Returns the time within which a check notices a start that has taken at most `limit`.
    pub fn time_to_notice(&self, limit: Duration) -> Duration {
        limit + self.interval.max(self.start_interval.unwrap_or(START_INTERVAL).min(self.start_period)).min(limit)
    }

    /// Returns the time after a start at which Docker would call the node unhealthy, if each check fails at once.
    pub fn time_until_unhealthy(&self) -> Duration {
        self.start_period.saturating_add(self.interval.saturating_mul(self.retries))
    }

    pub fn is_too_rare(&self) -> bool {
        self.interval > INTERVAL_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL: HealthSchedule = HealthSchedule {
        interval: Duration::from_secs(30),
        start_interval: None,
        start_period: Duration::ZERO,
        retries: 3,
    };

    /// Returns the times of the checks of a node that never gets ready, in ms.
    fn checks(schedule: HealthSchedule) -> impl Iterator<Item = u128> {
        let ages = std::iter::successors(Some(Duration::ZERO), move |age| Some(*age + schedule.pause_in_start(*age)));
        ages.map(|age| age.as_millis())
    }

    #[test]
    fn the_pauses_of_a_start_double_up_to_the_interval() {
        assert_eq!(Vec::from_iter(checks(USUAL).skip(7).take(5)), [6400, 12_800, 25_600, 51_200, 81_200]);
        let patient = HealthSchedule { start_period: Duration::from_secs(15), ..USUAL };
        assert_eq!(Vec::from_iter(checks(patient).skip(7).take(4)), [6400, 11_400, 16_400, 32_800]);
    }

    #[test]
    fn a_stated_start_interval_holds_in_the_start_period() {
        let (start_interval, start_period) = (Some(Duration::from_secs(2)), Duration::from_secs(5));
        let stated = HealthSchedule { start_interval, start_period, ..USUAL };
        assert_eq!(Vec::from_iter(checks(stated).take(5)), [0, 2000, 4000, 6000, 12_000]);
    }

    #[test]
    fn a_check_follows_each_start_within_the_time_to_notice() {
        for schedule in [USUAL, HealthSchedule { start_period: Duration::from_secs(60), ..USUAL }] {
            for limit in (1..200).map(Duration::from_secs) {
                let next = checks(schedule).find(|time| *time >= limit.as_millis());
                assert!(next <= Some(schedule.time_to_notice(limit).as_millis()), "{limit:?}");
            }
        }
    }
}
