//! The times of a test that the user has not chosen. For other systems than the own store, they follow from the time that
//! a fail-over may take.

use crate::{TestOptions, config::Span};
use std::time::Duration;
use whitewater_model::test::Pacing;

/// The defaults for the own store. No other system gets less.
pub const TIME_LIMIT: Duration = Duration::from_secs(20);
pub(crate) const NEMESIS_INTERVAL: Duration = Duration::from_millis(1500);
/// The bugs of a system's features need a long load between the outages.
const INTERVAL_WITH_FEATURES: Duration = Duration::from_secs(8);
const DURATION_WITH_FEATURES: Duration = Duration::from_secs(1);
const OPERATION_TIMEOUT: Duration = Duration::from_secs(1);
const RECOVERY: Duration = Duration::from_secs(10);
/// The number of intervals that should fit into a time limit that the user has chosen.
const INTERVALS_MIN: u32 = 4;

/// The times of a test.
#[derive(Debug, PartialEq, Eq)]
pub struct Times {
    pub time_limit: Span,
    pub nemesis_interval: Span,
    pub nemesis_duration: Option<Span>,
    pub operation_timeout: Span,
    pub recovery: Span,
    pub pacing: Option<Pacing>,
}

impl Times {
    /// Completes the times in the settings. `fail_over` is `None` for the own store, whose seeds keep their schedules.
    pub fn of(settings: &TestOptions, fail_over: Option<Duration>, has_features: bool) -> Times {
        let is_single = settings.nodes == Some(1);
        // With features, waiting for a fail-over at each of several nodes would leave too little time for the load.
        let is_paced = fail_over.is_some()
            && (is_single || !has_features)
            && settings.nemesis_interval.is_none()
            && settings.nemesis_duration.is_none()
            && settings.nemesis.iter().flatten().any(|name| name != crate::registry::NONE);
        // A single node has no fail-over, and the faults wait for its restarts anyway.
        let mut interval = fail_over.filter(|_| is_paced && !is_single).unwrap_or_default() / 2;
        if let Some(Span(limit)) = settings.time_limit {
            interval = interval.min(limit / INTERVALS_MIN);
        }
        let interval = if has_features { INTERVAL_WITH_FEATURES } else { interval.max(NEMESIS_INTERVAL) };
        Times {
            time_limit: settings.time_limit.unwrap_or(Span(TIME_LIMIT)),
            nemesis_interval: settings.nemesis_interval.unwrap_or(Span(interval)),
            nemesis_duration: settings.nemesis_duration.or(has_features.then_some(Span(DURATION_WITH_FEATURES))),
            operation_timeout: settings.operation_timeout.unwrap_or(Span(operation_timeout(fail_over))),
            recovery: settings.recovery.unwrap_or(Span(recovery(fail_over))),
            pacing: is_paced.then_some(if settings.time_limit.is_some() { Pacing::Limited } else { Pacing::Open }),
        }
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

    fn settings(words: &str) -> TestOptions {
        TestOptions::parse(words).expect("options").or(&config::completed([]).expect("settings"))
    }

    #[test]
    fn the_short_faults_of_a_system_with_features_wait_for_a_single_server() {
        for (words, pacing) in [("--nodes 1", Some(Pacing::Open)), ("--nodes 2", None)] {
            let times = Times::of(&settings(words), Some(Duration::from_secs(10)), true);
            assert_eq!((times.nemesis_interval.0, times.pacing), (INTERVAL_WITH_FEATURES, pacing));
            assert_eq!(times.nemesis_duration, Some(Span(DURATION_WITH_FEATURES)));
        }
    }

    fn times(words: &str, fail_over: Option<u64>) -> (String, Option<Pacing>) {
        let times = Times::of(&settings(words), fail_over.map(Duration::from_secs), false);
        let Times { time_limit, nemesis_interval, operation_timeout, recovery, pacing, .. } = times;
        (format!("{time_limit} {nemesis_interval} {operation_timeout} {recovery}"), pacing)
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
