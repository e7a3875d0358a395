//! Trials with one fault that lasts for up to minutes, so that it outlasts the timers of the system: its retries, leases,
//! sessions and caches. Idle virtual time is cheap, so most of their operations come in bursts.

use super::{Ended, Source};
use crate::search::{
    Settings, State, Trial,
    corpus::Corpus,
    cost::{Cost, Costs},
    draw::{Chance, Draw, QUIET_RATE, between, has_bursts, patterns},
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

const LENGTH_MAX: Duration = Duration::from_secs(300);
/// The rate of a trial without a load between its bursts. A rate of 0 would mean no limit.
const IDLE_RATE: f64 = 0.01;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct LongFaults {
    /// A second of these trials costs much less than one of the others.
    costs: Option<Costs>,
}

impl Source for LongFaults {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        if !space.can_branch() || !space.profile.has_server {
            return Ok(None);
        }
        let is_idle = has_bursts(&draw.kinds) && space.varies_rate() && draw.rng.seldom();
        let Settings { workload, reads, snapshot_bytes, .. } = draw.settings(None);
        let rate = Some(if is_idle { IDLE_RATE } else { space.rate_up_to(QUIET_RATE) });
        let mut trial =
            space.trial(Settings { workload, reads, snapshot_bytes, rate, ..space.plain_settings(draw.seed) })?;
        // The time between two operations that fail would count as an outage.
        trial.is_bearable = !is_idle;

        let shortest = trial.test.fail_over();
        let affordable = self.costs.unwrap_or(draw.costs).length_for(&trial.test, draw.time_for_long_trial());
        let longest = affordable.min(LENGTH_MAX).max(shortest);
        let length = between(&mut draw.rng, shortest, longest);
        if space.is_free("operation_timeout") && draw.rng.seldom() {
            trial.test.operation_timeout_ms += 2 * length.as_millis() as u64;
        }
        let mut timeline = draw.timeline(trial);
        let Some(steps) = timeline.pattern(patterns::LONG) else { return Ok(None) };
        let unit = timeline.fail_over;
        timeline.burst(Duration::ZERO, unit);
        timeline.has_bursts = true;
        let healed = timeline.episode(steps, unit, unit, length);
        if draw.rng.often() {
            timeline.large_burst(unit + length / 2, length / 2);
        }
        timeline.burst(healed, unit);
        // A node that has not recovered shows only when the others need it.
        let end = timeline.take_turns(healed + unit);
        timeline.burst(healed + unit, end - healed);
        Ok(Some(timeline.finish(end + unit)))
    }

    fn observe(&mut self, ended: &Ended<'_>, _: &mut State, _: &mut Corpus) {
        if ended.is_own {
            let cost = Cost { wall: ended.cost, cpu: ended.cost };
            self.costs.get_or_insert_default().note(ended.trial, cost, ended.observations.start_percent);
        }
    }
}
