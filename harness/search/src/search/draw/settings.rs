//! The workload of a trial, and the settings of its cluster.

use super::{Chance, Draw, load::PLAIN_RATE, patterns::Data};
use crate::{
    search::{Settings, Space, Trial},
    test::{ANY_READS, KeepData, SetupUse, VALUE_BYTES},
};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// The least cluster that can do without a node.
pub(in crate::search) const SMALL_CLUSTER: usize = 3;
/// The workloads for which a node keeps state beside the replicated data: subscriptions, timers and deliveries.
pub(in crate::search) const STATEFUL_WORKLOADS: [&str; 3] = ["watch", "lease", "jobs"];
/// The greatest length of values under which a system has to stay available.
const BEARABLE_VALUE_BYTES: u64 = 4096;
/// One client stays at each node. Each further one looks for the leader, with a new program for each node that it tries.
const MOVING_CLIENTS: usize = 2;
/// The commands of an application that run at a time, and that start in a second. Two can race, and each start costs much.
const PLAIN_COMMANDS: usize = 2;
/// One of so many trials runs its own setups.
const OWN_SETUP_PARTS: u64 = 8;
/// Each variant needs its own results of the setups. It costs several starts to make them, and a search may have only a few
/// trials of each variant.
const SETUP_TURNS_MIN: u64 = 8;

impl Draw<'_> {
    /// Draws the settings of the cluster, and the workload unless one is given.
    pub fn settings(&mut self, workload: Option<String>) -> Settings {
        let Draw { space, rng, .. } = self;
        // Registers have the shortest proofs. In sets and counters, no later write hides a lost or a wrong one.
        let drawn = space.workloads.choose_weighted(rng, |name| match name.as_str() {
            name if STATEFUL_WORKLOADS.contains(&name) => 6,
            "register" | "set" | "counter" => 6,
            "append" | "rows" | "session" | "stale-read" | "delete" => 3,
            _ => 1,
        });
        let mut settings = Settings {
            seed: self.seed,
            workload: workload.or(drawn.ok().cloned()),
            nodes: Some(SMALL_CLUSTER + if rng.half() { 0 } else { rng.random_range(0..=2) }),
            reads: (space.profile.offers_any_reads && rng.often()).then(|| ANY_READS.to_owned()),
            ..Settings::default()
        };
        let data = if rng.half() {
            Data::ShortLog
        } else if rng.often() {
            Data::Usual
        } else {
            Data::LongLog
        };
        settings.snapshot_bytes = space.snapshot_bytes(data);
        if space.profile.takes_tuning && space.is_free("election_timeout") && rng.half() {
            let (least, most) = (space.usual.election_timeout_ms_min, space.usual.election_timeout_ms_max);
            let ranges = [(least, least + least / 20), (least, 3 * most), (3 * least, 3 * most)];
            settings.election_timeout_ms = ranges.choose(rng).copied();
        }
        if let Some(most) = space.value_bytes_max(&settings).filter(|most| *most >= VALUE_BYTES.0)
            && rng.seldom()
        {
            let bytes = if rng.seldom() { most } else { rng.log_uniform(VALUE_BYTES.0 as f64, most as f64) as u64 };
            settings.value_bytes = Some(bytes);
        }
        settings
    }

    /// Lets most trials use the kept results of the nodes' setups. The others show what depends on a setup's random choices.
    pub fn choose_setups(&self, trial: &mut Trial) {
        if !self.space.system.spec().has_setup || trial.prefix_ns.is_some() {
            return;
        }
        let turns = self.space.usual.variant.as_ref().map(|name| self.state.turns.get(name).copied().unwrap_or(0));
        let is_worthwhile = turns.is_none_or(|turns| turns >= SETUP_TURNS_MIN);
        let is_own = (turns.unwrap_or(self.number) + 1).is_multiple_of(OWN_SETUP_PARTS);
        trial.test.setups = if is_worthwhile && !is_own { SetupUse::Kept } else { SetupUse::Own };
    }
}

impl Space {
    /// Returns the trial with these settings, and with the faults of their nemeses.
    pub(in crate::search) fn trial(&self, mut settings: Settings) -> Result<Trial, String> {
        // Under timeouts that are close together, votes may be split for long.
        let is_bearable = settings.value_bytes.is_none_or(|bytes| bytes <= BEARABLE_VALUE_BYTES)
            && settings.election_timeout_ms.is_none_or(|(least, most)| 2 * most >= 3 * least);
        let timeout_ms = settings.election_timeout_ms.map_or(self.usual.election_timeout_ms_min, |(least, _)| least);
        let length = settings.time_limit.unwrap_or(Duration::from_millis(self.usual.time_limit_ms));
        settings.time_limit = Some(length.max(Duration::from_millis(timeout_ms + 1)));

        let (mut test, faults) = self.planner.plan(settings)?;
        if faults.is_empty() {
            test.nemesis.clear();
            test.pacing = None;
        }
        test.awaits_files = self.has_points();
        // A simulation would spend more time on checks during the run than they save.
        test.fail_fast &= !test.deterministic;
        // A clean trial is deleted, so a simulation need not copy the data of its nodes.
        if test.deterministic && test.keep_data == KeepData::Always && self.is_free("keep_data") {
            test.keep_data = KeepData::Failed;
        }
        Ok(Trial { test, faults, is_bearable, prefix_ns: None })
    }

    /// Returns the settings of a small cluster under a moderate load.
    pub(in crate::search) fn plain_settings(&self, seed: u64) -> Settings {
        let starts_programs = self.system.spec().is_application() && self.usual.commands.is_some();
        let clients = self.clients(SMALL_CLUSTER, 1);
        Settings {
            seed,
            workload: self.workloads.first().cloned(),
            nodes: Some(SMALL_CLUSTER),
            clients: Some(if starts_programs { clients.min(PLAIN_COMMANDS) } else { clients }),
            rate: Some(self.rate_up_to(if starts_programs { PLAIN_COMMANDS as f64 } else { PLAIN_RATE })),
            ..Settings::default()
        }
    }

    pub(in crate::search) fn rate_up_to(&self, most: f64) -> f64 {
        self.usual.rate.map_or(most, |rate| rate.min(most))
    }

    /// Returns a multiple of the usual number of clients. Programs cost too much to have many, above all in a simulation.
    pub(in crate::search) fn clients(&self, nodes: usize, factor: usize) -> usize {
        let nodes = if self.is_free("nodes") { nodes } else { self.usual.nodes };
        match (self.profile.conventions.has_client_programs, self.usual.deterministic) {
            (true, true) => self.usual.concurrency.min(nodes + MOVING_CLIENTS),
            (true, false) => self.usual.concurrency,
            (false, _) => self.usual.concurrency * factor,
        }
    }

    pub(in crate::search) fn snapshot_bytes(&self, data: Data) -> Option<u64> {
        let usual = self.usual.snapshot_bytes.unwrap_or_default();
        self.profile.takes_tuning.then_some(match data {
            Data::Usual => usual,
            Data::ShortLog => usual / 16,
            Data::LongLog => usual.saturating_mul(128),
        })
    }

    /// Returns the greatest length of values, if a trial may choose one. Long values need a low rate.
    pub(in crate::search) fn value_bytes_max(&self, settings: &Settings) -> Option<u64> {
        let is_free =
            self.is_free("value_bytes") && self.varies_rate() && settings.workload.as_deref() == Some("register");
        is_free.then_some(self.profile.value_bytes_max?.min(VALUE_BYTES.1))
    }
}
