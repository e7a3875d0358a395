//! The load of a trial: its rate, its clients, and how long they wait for an answer. Each spans orders of magnitude, because
//! many bugs depend on how they compare with the timers of the system.

use super::{Chance, Draw, Timeline, between, has_bursts};
use crate::{
    search::{Settings, Space, Trial, space::can_serve_disks},
    seed,
};
use rand::RngExt;

/// The least rate at which a gap in the answers shows an outage, and a rate that costs little.
pub(in crate::search) const QUIET_RATE: f64 = 10.0;
pub(in crate::search) const PLAIN_RATE: f64 = 50.0;
/// A simulation bears any rate, but its CPU time grows with it.
pub(in crate::search) const SIMULATED_RATE_MAX: f64 = 200.0;
/// The greatest factor for the usual number of clients. A leader that is cut off takes one request from each.
const CLIENTS_FACTOR_MAX: usize = 8;
/// Four pages of a disk, so that a power failure can tear a record.
pub(in crate::search) const LONG_VALUE_BYTES: u64 = 16 << 10;
const VALUE_BYTES_PER_SECOND: f64 = 16e6;
/// A cheap trial has one of so many parts of its drawn rate.
const CHEAP_RATE_PARTS: f64 = 4.0;

impl Draw<'_> {
    /// Returns the trial with these settings and a drawn load. The system has to bear what the user has chosen, as in `test`.
    pub fn under_load(&mut self, mut settings: Settings) -> Result<Trial, String> {
        let space = self.space;
        let is_unlimited = !space.usual.deterministic && settings.value_bytes.is_none() && self.rng.random_ratio(1, 32);
        let rate = if is_unlimited { space.unlimited_rate() } else { self.rate(settings.value_bytes) };
        let factor = self.rng.log_uniform(1.0, CLIENTS_FACTOR_MAX as f64).round() as usize;
        settings.rate = Some(rate);
        settings.clients = Some(space.clients(settings.nodes.unwrap_or(space.usual.nodes), factor));
        let mut trial = space.trial(settings)?;
        trial.is_bearable &= !(is_unlimited && space.varies_rate());
        if space.is_free("operation_timeout") && self.rng.often() {
            // A client that is a program is replaced after each timeout.
            let parts = if space.profile.conventions.has_client_programs { 2 } else { 16 };
            let fail_over = self.profile.fail_over.0;
            let timeout_ms = between(&mut self.rng, fail_over / parts, 32 * fail_over).as_millis() as u64;
            trial.is_bearable &= timeout_ms >= trial.test.operation_timeout_ms;
            trial.test.operation_timeout_ms = timeout_ms;
        }
        // File operations are events, too, but watching them makes real writes slower.
        trial.test.awaits_files |= self.rng.seldom() && can_serve_disks(&trial.test);
        Ok(trial)
    }

    /// Returns the timeline of a trial with many clients, whose operations nearly all come in bursts.
    pub fn quiet_timeline(&mut self, settings: Settings) -> Result<Timeline, String> {
        let space = self.space;
        let clients = Some(space.clients(settings.nodes.unwrap_or(space.usual.nodes), CLIENTS_FACTOR_MAX));
        let rate = Some(space.rate_up_to(if has_bursts(&self.kinds) { QUIET_RATE } else { PLAIN_RATE }));
        let value_bytes = settings.value_bytes.map(|bytes| bytes.min(LONG_VALUE_BYTES));
        let mut trial = space.trial(Settings { clients, rate, value_bytes, election_timeout_ms: None, ..settings })?;
        if space.is_free("operation_timeout") && self.rng.half() {
            // These clients wait until a node that was cut off is back.
            trial.test.operation_timeout_ms += trial.test.fail_over().as_millis() as u64;
        }
        let mut timeline = self.timeline(trial);
        timeline.load = 1.0;
        Ok(timeline)
    }

    /// Gives some trials of a costly system a lower rate, and some one CPU. Both make races rarer, so the others keep their
    /// settings, and so do all trials that search for races or repeat a prefix.
    pub fn make_cheaper(&self, trial: &mut Trial) {
        let is_costly = self.effort.load < 1.0;
        if !is_costly || trial.prefix_ns.is_some() || trial.pauses_threads() || trial.test.walk.is_some() {
            return;
        }
        let rng = &mut seed::rng(self.seed, "cheap settings");
        trial.test.has_one_cpu = rng.half();
        if rng.half() && self.space.varies_rate() {
            let least = self.space.plain_settings(self.seed).rate.map_or(QUIET_RATE, |plain| plain.min(QUIET_RATE));
            trial.test.rate = trial.test.rate.map(|rate| (rate / CHEAP_RATE_PARTS).round().max(least).min(rate));
        }
    }

    fn rate(&mut self, value_bytes: Option<u64>) -> f64 {
        let greatest = self.profile.greatest_rate;
        // Several trials share the CPUs. A system with a low greatest rate spends its time waiting.
        let shared = (greatest / 4.0).max(greatest.min(2.0 * PLAIN_RATE));
        let of_values = VALUE_BYTES_PER_SECOND / value_bytes.unwrap_or(1) as f64;
        let most = self.space.rate_up_to(shared.min(of_values)).max(1.0);
        let least = most.min(QUIET_RATE);
        self.rng.log_uniform(least, least.max(most * self.effort.load)).round()
    }
}

impl Space {
    /// Returns the rate that stands for no limit. Bursts need a limit.
    pub(in crate::search) fn unlimited_rate(&self) -> f64 {
        if self.usual.deterministic || has_bursts(&self.kinds) { SIMULATED_RATE_MAX } else { 0.0 }
    }
}
