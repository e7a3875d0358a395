//! Runs a node's health check no more often than its schedule allows, although several parts of the runner request it.

use super::description::NodeDescription;
use crate::{lock, span::Span, system::HealthSchedule};
use serde::Deserialize;
use std::{
    io,
    sync::Mutex,
    time::{Duration, Instant},
};
use whitewater_image::Config;

/// Docker's defaults.
const INTERVAL: Duration = Duration::from_secs(30);
const RETRIES: u32 = 3;
/// Longer times change nothing in a test, and sums of them could overflow.
const TIME_MAX: Duration = Duration::from_secs(24 * 3600);

/// The table `health_schedule`.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WrittenSchedule {
    interval: Option<Span>,
    start_interval: Option<Span>,
    start_period: Option<Span>,
    retries: Option<u32>,
}

impl WrittenSchedule {
    /// Takes the missing fields from the health check of an image.
    pub(super) fn or(self, image: &Config) -> WrittenSchedule {
        let span = |ms: Option<u64>| ms.map(Duration::from_millis).map(Span);
        WrittenSchedule {
            interval: self.interval.or(span(image.health_interval_ms)),
            start_interval: self.start_interval.or(span(image.health_start_interval_ms)),
            start_period: self.start_period.or(span(image.health_start_period_ms)),
            retries: self.retries.or(image.health_retries.map(|count| count.try_into().unwrap_or(u32::MAX))),
        }
    }

    pub(super) fn has_zero_interval(&self) -> bool {
        [self.interval, self.start_interval].iter().flatten().any(|time| time.0.is_zero())
    }
}

impl NodeDescription {
    /// Returns `None` if the check may run at any time, or asks nothing of the node.
    pub(super) fn schedule(&self) -> Option<HealthSchedule> {
        let written = self.health_schedule.filter(|_| self.ready.asks_node())?;
        let time = |span: Option<Span>| span.map(|Span(time)| time.min(TIME_MAX));
        Some(HealthSchedule {
            interval: time(written.interval).unwrap_or(INTERVAL),
            start_interval: time(written.start_interval),
            start_period: time(written.start_period).unwrap_or_default(),
            retries: written.retries.unwrap_or(RETRIES),
        })
    }
}

/// The checks of a node since its last start.
pub struct Pace {
    schedule: HealthSchedule,
    started: Instant,
    /// Locked during a check.
    turn: tokio::sync::Mutex<()>,
    last: Mutex<LastCheck>,
}

struct LastCheck {
    answer: Result<(), String>,
    next: Instant,
    was_ever_ready: bool,
}

/// Records a check when it is dropped, so that a check which runs out of time is followed by a pause, too.
struct RunningCheck<'a> {
    pace: &'a Pace,
    answer: Result<(), String>,
}

impl Drop for RunningCheck<'_> {
    fn drop(&mut self) {
        let Pace { schedule, started, last, .. } = self.pace;
        let mut last = lock(last);
        last.was_ever_ready |= self.answer.is_ok();
        last.answer.clone_from(&self.answer);
        let pause = if last.was_ever_ready { schedule.interval } else { schedule.pause_in_start(started.elapsed()) };
        last.next = Instant::now() + pause;
    }
}

impl Pace {
    pub fn new(schedule: HealthSchedule) -> Pace {
        let started = Instant::now();
        let last = LastCheck { answer: Err("it has not run".to_owned()), next: started, was_ever_ready: false };
        Pace { schedule, started, turn: tokio::sync::Mutex::default(), last: Mutex::new(last) }
    }

    pub fn was_ever_ready(&self) -> bool {
        lock(&self.last).was_ever_ready
    }

    /// Returns whether the node is ready, and no test can wait for its next check.
    pub fn has_ended(&self) -> bool {
        self.schedule.is_too_rare() && self.was_ever_ready()
    }

    pub fn time_to_next_check(&self) -> Duration {
        lock(&self.last).next.saturating_duration_since(Instant::now())
    }

    /// Runs a check if its time has come, and otherwise returns the answer of the last one.
    pub async fn run(&self, check: impl Future<Output = io::Result<()>>) -> io::Result<()> {
        let _turn = self.turn.lock().await;
        if self.has_ended() || !self.time_to_next_check().is_zero() {
            return lock(&self.last).answer.clone().map_err(io::Error::other);
        }
        let mut running = RunningCheck { pace: self, answer: Err("its last run has not ended in time".to_owned()) };
        let answer = check.await;
        running.answer = answer.as_ref().copied().map_err(ToString::to_string);
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::future::poll_immediate;
    use std::future::pending;

    fn hourly() -> Pace {
        let hour = Duration::from_secs(3600);
        Pace::new(HealthSchedule { interval: hour, start_interval: Some(hour), start_period: hour, retries: 1 })
    }

    #[tokio::test]
    async fn an_early_question_gets_the_last_answer() {
        let pace = hourly();
        assert!(pace.run(async { Err(io::Error::other("refused")) }).await.is_err());
        assert_eq!(pace.run(async { Ok(()) }).await.expect_err("the last answer").to_string(), "refused");
    }

    #[tokio::test]
    async fn a_check_that_is_given_up_takes_its_turn() {
        let pace = hourly();
        assert!(poll_immediate(pace.run(pending())).await.is_none());
        assert!(pace.run(async { Ok(()) }).await.is_err());
    }
}
