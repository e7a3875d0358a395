//! The times of a test that the user has not chosen. For other systems than the own store, they follow from the time that
//! a fail-over may take.

use crate::{TestOptions, config::Span};
use std::time::Duration;
use whitewater_model::test::Pacing;

/// The defaults for the own store. No other system gets less.
pub const TIME_LIMIT: Duration = Duration::from_secs(20);
pub(crate) const NEMESIS_INTERVAL: Duration = Duration::from_millis(1500);
const RARE_INTERVAL: Duration = Duration::from_secs(8);
const SHORT_DURATION: Duration = Duration::from_secs(1);
const OPERATION_TIMEOUT: Duration = Duration::from_secs(1);
const RECOVERY: Duration = Duration::from_secs(10);
/// The number of intervals that should fit into a time limit that the user has chosen.
const INTERVALS_MIN: u32 = 4;

/// The times of a test.
#[derive(Debug, PartialEq, Eq)]
pub struct Times {
    pub time_limit: Span,
    pub nemesis_interval: Span,
    pub operation_timeout: Span,
    pub recovery: Span,
    pub pacing: Option<Pacing>,
}

impl Times {
    /// Completes the times in the settings. `fail_over` is `None` for the own store, whose seeds keep their schedules.
    pub fn of(settings: &TestOptions, fail_over: Option<Duration>) -> Times {
        let is_paced = fail_over.is_some()
            && settings.nemesis_interval.is_none()
            && settings.nemesis_duration.is_none()
            && settings.nemesis.iter().flatten().any(|name| name != crate::registry::NONE);
        // A single node has no fail-over, and the faults wait for its restarts anyway.
        let mut interval = fail_over.filter(|_| is_paced && settings.nodes != Some(1)).unwrap_or_default() / 2;
        if let Some(Span(limit)) = settings.time_limit {
            interval = interval.min(limit / INTERVALS_MIN);
        }
        Times {
            time_limit: settings.time_limit.unwrap_or(Span(TIME_LIMIT)),
            nemesis_interval: settings.nemesis_interval.unwrap_or(Span(interval.max(NEMESIS_INTERVAL))),
            operation_timeout: settings.operation_timeout.unwrap_or(Span(operation_timeout(fail_over))),
            recovery: settings.recovery.unwrap_or(Span(recovery(fail_over))),
            pacing: is_paced.then_some(if settings.time_limit.is_some() { Pacing::Limited } else { Pacing::Open }),
        }
    }

    /// Makes the faults rare and short, because the bugs of a system's features need a long load. Also returns their duration.
    pub(crate) fn with_short_faults(self, settings: &TestOptions) -> (Times, Option<Span>) {
        let nemesis_interval = settings.nemesis_interval.unwrap_or(Span(RARE_INTERVAL));
        // With several nodes, paced faults would wait for a fail-over at each one.
        let pacing = self.pacing.filter(|_| settings.nodes == Some(1));
        (Times { nemesis_interval, pacing, ..self }, settings.nemesis_duration.or(Some(Span(SHORT_DURATION))))
    }
}

/// Returns the default of `--operation-timeout`.
pub fn operation_timeout(fail_over: Option<Duration>) -> Duration {
    OPERATION_TIMEOUT.max(fail_over.unwrap_or_default() / 10)
}

/// Returns the default of `--recovery`. The first election after the faults may fail.
pub fn recovery(fail_over: Option<Duration>) -> Duration {
    RECOVERY.max(2 * fail_over.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config;

    fn times(words: &str, fail_over: Option<u64>) -> (String, Option<Pacing>) {
        let settings = TestOptions::parse(words).expect("options").or(&config::completed([]).expect("settings"));
        let times = Times::of(&settings, fail_over.map(Duration::from_secs));
        let Times { time_limit, nemesis_interval, operation_timeout, recovery, pacing } = times;
        (format!("{time_limit} {nemesis_interval} {operation_timeout} {recovery}"), pacing)
    }

    #[test]
    fn short_faults_wait_only_for_a_single_server() {
        for (words, pacing) in [("--nodes 1", Some(Pacing::Open)), ("--nodes 2", None)] {
            let settings = TestOptions::parse(words).expect("options").or(&config::completed([]).expect("settings"));
            let (times, duration) = Times::of(&settings, Some(Duration::from_secs(10))).with_short_faults(&settings);
            assert_eq!((times.nemesis_interval.0, times.pacing), (RARE_INTERVAL, pacing));
            assert_eq!(duration, Some(Span(SHORT_DURATION)));
        }
    }

    #[test]
    fn only_times_that_the_user_has_not_chosen_follow_the_system() {
        for (words, fail_over, expected, pacing) in [
            ("", None, "20s 1s500ms 1s 10s", None),
            ("", Some(3), "20s 1s500ms 1s 10s", Some(Pacing::Open)),
            ("", Some(20), "20s 10s 2s 40s", Some(Pacing::Open)),
            ("--nodes 1", Some(20), "20s 1s500ms 2s 40s", Some(Pacing::Open)),
            ("--time-limit 12s --recovery 2s", Some(20), "12s 3s 2s 2s", Some(Pacing::Limited)),
            ("--nemesis-interval 4s", Some(20), "20s 4s 2s 40s", None),
            ("--nemesis-duration 4s", Some(20), "20s 1s500ms 2s 40s", None),
            ("--nemesis none", Some(20), "20s 1s500ms 2s 40s", None),
        ] {
            assert_eq!(times(words, fail_over), (expected.to_owned(), pacing), "{words}");
        }
    }
}
