//! The time that the health checks of a stack allow for its start.

use crate::{
    Stack,
    model::{Condition, Healthcheck, Parsed, Time},
};
use std::{collections::BTreeMap, time::Duration};

/// Docker's defaults for `interval` and `timeout`, and for `retries`.
const CHECK_TIME: Duration = Duration::from_secs(30);
const RETRIES: u32 = 3;
/// The default of `fail_over` in a system file. The default of `start_limit` is three times that.
const FAIL_OVER: Duration = Duration::from_secs(10);
/// The default of `start_limit` is never below this.
const DEFAULT_MIN: Duration = Duration::from_secs(20);
/// Some files have a huge `retries` to mean "for ever".
const LIMIT_MAX: Duration = Duration::from_secs(3600);

/// Returns the `start_limit` that the stack needs, if the default is too short.
pub fn needed(stack: &Stack, fail_over: Option<Duration>) -> Option<Duration> {
    // The latest times at which each service has started and is healthy.
    let mut times: BTreeMap<&String, (Duration, Duration)> = BTreeMap::new();
    for name in &stack.order {
        let service = &stack.services[name];
        let mut start = Duration::ZERO;
        for (other, dependency) in &service.depends_on {
            let (started, healthy) = times[other];
            start = start.max(if dependency.condition == Condition::Started { started } else { healthy });
        }
        let allowed = service.healthcheck.as_ref().map(time_until_unhealthy).unwrap_or_default();
        times.insert(name, (start, (start + allowed).min(LIMIT_MAX)));
    }
    let longest = times.values().map(|(_, healthy)| *healthy).max()?;
    (longest > fail_over.unwrap_or(FAIL_OVER).saturating_mul(3).max(DEFAULT_MIN)).then_some(longest)
}

fn time_until_unhealthy(check: &Healthcheck) -> Duration {
    if check.is_disabled() {
        return Duration::ZERO;
    }
    // Zero stands for the default.
    let stated = |time: Option<Time>| time.map(|Parsed(time)| LIMIT_MAX.min(*time)).filter(|time| !time.is_zero());
    let retries = check.retries.map(|Parsed(count)| count).filter(|count| *count > 0).unwrap_or(RETRIES);
    // A check of a server that does not listen yet fails at once, so only the last one takes its timeout.
    stated(check.start_period).unwrap_or_default()
        + stated(check.interval).unwrap_or(CHECK_TIME) * retries
        + stated(check.timeout).unwrap_or(CHECK_TIME)
}
