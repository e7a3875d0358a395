//! Draws the trials for one variant of a system. A search never varies an option that the user has given, or that the
//! variant sets.

use super::{
    Episodes, Load, Measurements, Moments, Planner, Purpose, Rng, Settings, aim::TELLING_WORKLOAD, branches::Point,
    cause, effort::Effort, load::MOVING_CLIENTS, multiple, saved,
};
use crate::{
    disk,
    exit::Failure,
    history::Processes,
    nemesis::{self, FAMILIES, Family, FaultKind, Need, PlannedFault, Round, suitable},
    seed,
    series::Proposal,
    shrink::cut::beginning_before,
    system::{NodePart, Profile, System},
    test::{ANY_READS, CommandKind, Equipment, KeepData, NetworkKind, Test, VALUE_BYTES},
};
use rand::{RngExt, seq::IndexedRandom};
use std::{fs::OpenOptions, sync::Arc, time::Duration};

/// The share of the trials whose nemeses inject their faults independently, as in `test`. The others have episodes.
const INDEPENDENT: f64 = 0.12;
/// The share of the trials whose file operations are seen even if no fault needs that. It makes writes slower.
const WATCHED: f64 = 0.2;
/// The share of the trials of the own store in which followers answer reads. Other systems decide that themselves.
const READING_ANYWHERE: f64 = 0.7;
/// A trial lasts this many times as long as the start and the end of its cluster. A busy machine prolongs these, so the
/// time that a fail-over may take limits the length.
const LENGTH_PER_OVERHEAD: u32 = 6;
const LENGTH_PER_FAIL_OVER: u32 = 4;
const LENGTH_MIN: Duration = Duration::from_secs(7);
/// How long the two trials last that learn the system, besides the time that a fail-over may take.
const LEARNING: Duration = Duration::from_secs(1);
/// A trial of this length is checked while it runs, so that it ends soon after a violation.
const LONG: Duration = Duration::from_secs(12);
/// The share of a time limit that the user has chosen in which episodes begin. The rest is for the last faults.
const EPISODES_SHARE: f64 = 0.7;
pub(super) const SIMULATED_RATE_MAX: f64 = 200.0;
/// The rate of the simulation that measures a system, which is about the mean of the drawn rates.
const MEASURING_RATE: f64 = 50.0;
const MEASURING_NODES: usize = 3;
/// The number of commands that the first trial starts on one machine, on average.
const FIRST_COMMANDS: f64 = 3.0;
/// The length of a deterministic trial in fail-overs, and the share of that for which a branch goes on after its moment.
const SIMULATED_FAIL_OVERS: u32 = 8;
const BRANCH_SHARE: f64 = 0.3;
/// The share of the trials of registers that write long values, and the least length up to which they do.
const LONG_VALUES: f64 = 0.3;
const VALUE_BYTES_MIN: f64 = 256.0;
/// The greatest product of that length and the rate, and the greatest length under which a system has to stay available.
const VALUE_BYTES_PER_SECOND: f64 = 16e6;
pub(super) const BEARABLE_VALUE_BYTES: u64 = 4096;
/// The greatest `--max-elections`. A trial has two episodes for each election.
const ELECTIONS_MAX: u64 = 1000;
/// The settings that episodes cannot follow.
const OWN_RULES: [&str; 7] =
    ["role", "process", "nemesis_interval", "nemesis_duration", "nemesis_intensity", "upgrade_to", "leave_broken"];

pub struct Space {
    pub(super) planner: Box<dyn Planner>,
    /// The test with default settings.
    pub usual: Test,
    pub system: Arc<dyn System>,
    pub workloads: Vec<String>,
    pub(super) kinds: Vec<&'static FaultKind>,
    pub(super) profile: Profile,
}

impl Space {
    /// # Errors
    /// If the test leaves nothing to search.
    pub fn new(
        planner: Box<dyn Planner>,
        usual: Test,
        system: Arc<dyn System>,
        workloads: Vec<String>,
    ) -> Result<Space, String> {
        if let Some(most) = usual.elections_max.filter(|most| *most > ELECTIONS_MAX) {
            return Err(format!("--max-elections {most} is more than the {ELECTIONS_MAX} that a search can test"));
        }
        if workloads.is_empty() {
            return Err(format!("{} lacks operations for each workload", usual.system));
        }
        let mut kinds = kinds(&usual, &*system, !planner.is_free("nemesis"))?;
        kinds.retain(|kind| kind.needs != Need::Rate || planner.is_free("rate") || !planner.is_free("nemesis"));
        Ok(Space { profile: Profile::of(&*system, &usual), planner, usual, system, workloads, kinds })
    }

    pub(super) fn is_free(&self, setting: &str) -> bool {
        self.planner.is_free(setting)
    }

    /// Returns a trial of three nodes without faults.
    fn small(&self, seed: u64, length: Duration, rate: Option<f64>) -> Result<Proposal, Failure> {
        // The first trials at crash points repeat this one.
        let telling = self.workloads.iter().find(|name| *name == TELLING_WORKLOAD && self.has_points());
        let workload = telling.or(self.workloads.first()).cloned();
        let time_limit = Some(self.at_least(length));
        // Each start of a client program is costly in a simulation.
        let has_few_clients = self.usual.deterministic && self.profile.conventions.has_client_programs;
        let nodes = if self.is_free("nodes") { MEASURING_NODES } else { self.usual.nodes };
        let clients = has_few_clients.then(|| self.usual.concurrency.min(nodes + MOVING_CLIENTS));
        let settings =
            Settings { seed, workload, time_limit, nodes: Some(nodes), clients, rate, ..Settings::default() };
        let (test, _) = self.planner.plan(settings).map_err(Failure::bad_input)?;
        // These trials only measure. They may be too short for each function, and no verdict rests on them.
        Ok(Proposal::new(
            "trial",
            (
                Test {
                    nemesis: Vec::new(),
                    functions: Vec::new(),
                    pacing: None,
                    awaits_files: self.has_points(),
                    ..test
                },
                Vec::new(),
            ),
        ))
    }

    /// Returns a deterministic test with the usual settings, whose file operations are seen.
    pub(super) fn without_faults(&self, seed: u64, length: Duration) -> Result<Test, Failure> {
        let workload = self.workloads.first().cloned();
        let settings = Settings { seed, workload, time_limit: Some(self.at_least(length)), ..Settings::default() };
        let (test, _) = self.planner.plan(settings).map_err(Failure::bad_input)?;
        let keep_data = self.keep_data(&test);
        Ok(Test { nemesis: Vec::new(), pacing: None, fail_fast: false, awaits_files: true, keep_data, ..test })
    }

    /// A clean trial is deleted, so a simulation need not copy the data of its nodes.
    pub(super) fn keep_data(&self, test: &Test) -> KeepData {
        let is_needless = test.deterministic && test.keep_data == KeepData::Always && self.is_free("keep_data");
        if is_needless { KeepData::Failed } else { test.keep_data }
    }

    /// Returns this length, or the shortest one that the election timeout allows.
    fn at_least(&self, length: Duration) -> Duration {
        length.max(Duration::from_millis(self.usual.election_timeout_ms_min + 1))
    }

    /// Returns the time for which clients work in the shortest trial that can be drawn.
    pub(super) fn shortest_trial(&self) -> Duration {
        if !self.is_free("time_limit") {
            return Duration::from_millis(self.usual.time_limit_ms);
        }
        // An episode outlasts the measured fail-over, which counts as a tenth of the allowed one or more.
        let episodes = self.usual.elections_max.filter(|_| !self.kinds.is_empty()).map_or(0, |most| 2 * most + 2);
        self.at_least(LENGTH_MIN).max(self.usual.fail_over() / 10 * episodes as u32)
    }

    /// Returns whether the first trial removes the leader.
    pub(super) fn measures_fail_over(&self) -> bool {
        self.measuring_kind().is_some()
    }

    /// Returns the kind of fault with which the first trial removes the leader.
    fn measuring_kind(&self) -> Option<&'static FaultKind> {
        let is_aimed = self.usual.role.is_some() || self.usual.process.is_some();
        let with = |processes| self.kinds.iter().find(|kind| kind.traits.fails_over && kind.processes == processes);
        // The longer trial costs a simulation little time.
        let other = with(Processes::Stopped).or(with(Processes::Untouched)).filter(|_| self.usual.deterministic);
        let kind = with(Processes::Killed).or(other);
        kind.copied().filter(|_| self.usual.first_nodes().len() > 1 && !is_aimed)
    }

    /// Returns whether the rates of trials follow from the measured one.
    pub(super) fn varies_rate(&self) -> bool {
        self.is_free("rate")
    }

    /// Returns the length of a first trial without faults. Without a server, each command costs much, and a few starts
    /// are enough if there is only one to draw.
    fn calm_length(&self) -> Duration {
        let drawn = [CommandKind::DRIVERS, &[CommandKind::Anytime]].concat();
        let has_one = self.usual.commands.as_ref().is_some_and(|commands| commands.of(&drawn).len() == 1);
        let rate = self.usual.rate.filter(|rate| *rate > 0.0 && has_one && !self.profile.has_server);
        let seconds = rate.map_or(f64::MAX, |rate| FIRST_COMMANDS / rate);
        Duration::from_secs_f64(seconds.clamp(0.3, 2.0))
    }

    /// Returns a small trial without faults, whose load costs a simulation little.
    pub(super) fn calm_trial(&self, seed: u64, length: Duration) -> Result<Proposal, Failure> {
        let rate = self.usual.rate.filter(|_| self.usual.deterministic).map(|rate| rate.min(MEASURING_RATE));
        self.small(seed, length, rate)
    }

    /// Returns the trial that measures the time of a fail-over, and what a cluster costs.
    pub fn fail_over_trial(&self, seed: u64) -> Result<Proposal, Failure> {
        let Some(kind) = self.measuring_kind() else { return self.small(seed, self.calm_length(), None) };
        let limit = self.usual.fail_over();
        let test = self.calm_trial(seed, LEARNING / 2 + limit)?.test;
        let kill = PlannedFault::drawn(kind, kind.aims.leader(), seed::derive(test.seed, "schedule/1"), &test);
        let start_ns = (LEARNING / 2).as_nanos() as u64;
        let faults = vec![PlannedFault { start_ns, end_ns: start_ns + limit.as_nanos() as u64, ..kill }];
        // The election after this kill is no mistake of the system.
        let test = Test { nemesis: PlannedFault::families(&faults), elections_max: None, ..test };
        Ok(Proposal::new("trial", (test, faults)))
    }

    /// Returns the trial that measures the greatest rate.
    pub fn rate_trial(&self, seed: u64) -> Result<Proposal, Failure> {
        self.small(seed, LEARNING, Some(self.limited(0.0)))
    }

    /// Returns the rate of a trial, where 0 means no limit. A simulation bears any rate, but with a high one its real
    /// time would exceed the budget. A burst needs a limit, too.
    fn limited(&self, rate: f64) -> f64 {
        if rate == 0.0 && (self.usual.deterministic || self.kinds.iter().any(|kind| kind.needs == Need::Rate)) {
            SIMULATED_RATE_MAX
        } else {
            rate
        }
    }

    /// Draws a trial for a search of this age, without the nemeses in `avoided`, unless no others are left. Its episodes
    /// begin within `longest`, unless that is less than the least length. Also returns whether the system has to stay
    /// available under its load and its settings.
    pub fn draw(
        &self,
        trial: (u64, usize, Duration),
        longest: Duration,
        profile: &Measurements,
        avoided: &[String],
        moments: &mut Moments,
    ) -> Result<(Proposal, bool), String> {
        self.draw_first(&mut Vec::new(), trial, (longest, Effort::FULL), profile, avoided, moments)
    }

    /// As [`Space::draw`]. The `untried` kinds come first, and leave that list.
    pub(super) fn draw_first(
        &self,
        untried: &mut Vec<&'static FaultKind>,
        (seed, slice, age): (u64, usize, Duration),
        (longest, effort): (Duration, Effort),
        profile: &Measurements,
        avoided: &[String],
        moments: &mut Moments,
    ) -> Result<(Proposal, bool), String> {
        let rng = &mut seed::rng(seed, "search");
        let kinds = &self.kinds_without(avoided);
        let mut drawn = self.draw_settings(rng, seed);
        let usual_timeouts = (self.usual.election_timeout_ms_min, self.usual.election_timeout_ms_max);
        let drawn_timeouts = drawn.election_timeout_ms.filter(|_| self.is_free("election_timeout"));
        let timeouts = drawn_timeouts.unwrap_or(usual_timeouts);
        // With longer timeouts, an episode takes longer. It needs no more operations.
        let slower = first_timeout(timeouts) / first_timeout(usual_timeouts);
        let fail_over = profile.fail_over.0.mul_f64(slower);
        let rate = self.usual.rate.unwrap_or(f64::MAX) / slower.max(1.0);
        let usual = Load { clients: self.usual.concurrency, rate, patience: None };
        let has_programs = self.profile.conventions.has_client_programs;
        let mut load = Load::draw(rng, usual, profile.greatest_rate, fail_over, has_programs);
        if self.usual.deterministic {
            let nodes = drawn.nodes.filter(|_| self.is_free("nodes")).unwrap_or(self.usual.nodes);
            load = load.simulated(rng, profile.fail_over.0, has_programs.then_some(nodes), effort.load);
        }
        drawn.clients = Some(load.clients);
        drawn.rate = Some(if load.rate > 0.0 { load.rate } else { (self.limited(0.0) * effort.load).ceil() });
        let value_bytes = drawn.value_bytes;
        if let Some(most) = value_bytes.map(|bytes| (VALUE_BYTES_PER_SECOND / bytes as f64).ceil()) {
            drawn.rate = drawn.rate.filter(|rate| *rate > 0.0 && *rate < most).or(Some(most.min(usual.rate)));
        }
        let length = self.length(profile).min(longest).max(LENGTH_MIN).mul_f64(effort.length);
        let mut length = length.max(Duration::from_millis(timeouts.0 + 1));

        let is_drawn_so = rng.random_bool(INDEPENDENT) && self.usual.elections_max.is_none() && untried.is_empty();
        let is_independent = !kinds.is_empty() && (is_drawn_so || !OWN_RULES.iter().all(|it| self.is_free(it)));
        if is_independent {
            drawn.nemeses = (0..rng.random_range(1..=3))
                .filter_map(|_| {
                    Some(kinds.choose_weighted(rng, |kind| Purpose::Any.weight(kind)).ok()?.family().name.to_owned())
                })
                .collect();
            drawn.nemeses.extend(untried.pop_if(|kind| kinds.contains(kind)).map(|it| it.family().name.to_owned()));
            let aiming = nemesis::aiming_at_processes().next().filter(|_| self.usual.process.is_some());
            drawn.nemeses.extend(aiming.map(|family| family.name.to_owned()));
            let interval = multiple(rng, fail_over, 2.0, 8.0);
            drawn.nemesis_interval = Some(interval);
            length = length.max(3 * interval);
        }
        drawn.time_limit = self.is_free("time_limit").then_some(length);
        let (mut test, mut faults) = self.planner.plan(drawn)?;

        // The system has to bear what the user has chosen, as in `test`.
        let in_force = Load {
            rate: if self.is_free("rate") { load.rate } else { usual.rate },
            patience: load.patience.filter(|_| self.is_free("operation_timeout")),
            ..load
        };
        let is_bearable = in_force.is_bearable(Duration::from_millis(test.operation_timeout_ms))
            && value_bytes.is_none_or(|bytes| bytes <= BEARABLE_VALUE_BYTES)
            && !(self.is_free("election_timeout") && are_close(timeouts));
        test.operation_timeout_ms = in_force.patience.map_or(test.operation_timeout_ms, |it| it.as_millis() as u64);
        if !is_independent {
            let chosen = (!self.is_free("time_limit")).then(|| Duration::from_millis(test.time_limit_ms));
            test.time_limit_ms = chosen.map_or(test.time_limit_ms, |it| it.mul_f64(EPISODES_SHARE).as_millis() as u64);
            let has_crash_points = self.system.inner_faults().is_some_and(|faults| faults.has(NodePart::Steps));
            let tests_availability = is_bearable && (chosen.is_some() || effort.has_long_faults(rng));
            let episodes = Episodes { slice, age, ..self.episodes(&test, kinds, profile, tests_availability) };
            let (all, end) = episodes.draw_for(has_crash_points, rng, moments, untried);
            let end = chosen.unwrap_or(end);
            faults = beginning_before(&all, end);
            test = Test { nemesis: PlannedFault::families(&faults), time_limit_ms: end.as_millis() as u64, ..test };
        }
        test.awaits_files = can_serve_disks(&test) && rng.random_bool(WATCHED) || self.has_points();
        test.keep_data = self.keep_data(&test);
        // A simulation would spend more time on these checks than it saves.
        test.fail_fast = !test.deterministic && (test.fail_fast || Duration::from_millis(test.time_limit_ms) > LONG);
        Ok((Proposal::new("trial", (test, faults)), is_bearable))
    }

    /// Returns whether the search tries crash points.
    pub(super) fn has_points(&self) -> bool {
        let has_disks = !self.system.inner_faults().is_some_and(|faults| faults.has(NodePart::Disk));
        has_disks
            && self.usual.network == NetworkKind::Sandbox
            && self.can_branch()
            && self.kinds.iter().any(|kind| kind.traits.at_call.is_some())
    }

    /// Returns whether trials can go on from the moments of others.
    pub(super) fn can_branch(&self) -> bool {
        self.usual.deterministic
            && self.usual.elections_max.is_none()
            && self.varies_length()
            && OWN_RULES.iter().all(|it| self.is_free(it))
    }

    pub(super) fn varies_length(&self) -> bool {
        self.is_free("time_limit") && self.is_free("end_after_faults")
    }

    /// Draws a trial that is the same as an earlier one up to a moment.
    pub(super) fn branch(
        &self,
        rng: &mut Rng,
        (point, effort): (&Point, Effort),
        profile: &Measurements,
        avoided: &[String],
    ) -> Proposal {
        let (Proposal { test, faults, .. }, is_bearable) = &*point.origin;
        let mut kinds = self.kinds_without(avoided);
        // Other equipment would make another run.
        kinds.retain(|kind| kind.needs.equipment().is_none_or(|needed| test.has(needed)));
        let last_start =
            Duration::from_nanos(point.sighting.time) + self.length(profile).mul_f64(BRANCH_SHARE * effort.length);
        let test = Test { time_limit_ms: last_start.as_millis() as u64, ..test.clone() };
        let tests_availability = *is_bearable && effort.has_long_faults(rng);
        let (faults, end) =
            self.episodes(&test, &kinds, profile, tests_availability).branch(rng, faults, &point.sighting);
        saved::trial(&test, &Round { faults: beginning_before(&faults, end), length: end }, 1)
    }

    /// Returns the time in which the episodes of a trial begin, if the budget allows it.
    pub(super) fn length(&self, profile: &Measurements) -> Duration {
        let length = match self.usual.deterministic {
            true => profile.fail_over.0 * SIMULATED_FAIL_OVERS,
            false => (profile.overhead.0 * LENGTH_PER_OVERHEAD).min(self.usual.fail_over() * LENGTH_PER_FAIL_OVER),
        };
        length.max(LENGTH_MIN)
    }

    pub(super) fn kinds_without(&self, avoided: &[String]) -> Vec<&'static FaultKind> {
        let mut kinds = self.kinds.clone();
        kinds.retain(|kind| !avoided.iter().any(|name| name == cause(kind.family().name)));
        if kinds.is_empty() { self.kinds.clone() } else { kinds }
    }

    pub(super) fn episodes<'a>(
        &self,
        test: &'a Test,
        kinds: &'a [&'static FaultKind],
        profile: &Measurements,
        tests_availability: bool,
    ) -> Episodes<'a> {
        let [drawn, usual] =
            [test, &self.usual].map(|it| first_timeout((it.election_timeout_ms_min, it.election_timeout_ms_max)));
        Episodes {
            test,
            kinds,
            fail_over: profile.fail_over.0.mul_f64(drawn / usual),
            // Beside other trials, a node starts more slowly.
            start: profile.restart.map_or(profile.overhead.0 / 2, |restart| 2 * restart.0),
            // With longer election timeouts, such faults would take too much of the budget.
            tests_availability: tests_availability && test.fail_over() <= self.usual.fail_over(),
            slice: 0,
            age: Duration::ZERO,
            names_leader: self.profile.names_leader || profile.shows_leader,
            has_trace: self.profile.has_trace,
        }
    }

    /// Draws the workload, and the settings of the cluster.
    pub(super) fn draw_settings(&self, rng: &mut Rng, seed: u64) -> Settings {
        // Registers have the shortest proofs. In sets and counters, no later write hides a lost or a wrong one.
        let workload = self.workloads.choose_weighted(rng, |name| match name.as_str() {
            "register" | "set" | "counter" => 6,
            "append" | "session" | "stale-read" => 3,
            _ => 1,
        });
        let mut drawn = Settings {
            seed,
            workload: workload.ok().cloned(),
            nodes: [3, 3, 3, 3, 3, 3, 4, 4, 5, 5].choose(rng).copied(),
            reads: (self.profile.offers_any_reads && rng.random_bool(READING_ANYWHERE)).then(|| ANY_READS.to_owned()),
            ..Settings::default()
        };
        let usual = &self.usual;
        if self.profile.takes_tuning {
            let (least, most) = (usual.election_timeout_ms_min as f64, usual.election_timeout_ms_max as f64);
            let ranges = [
                (least, most),
                (least, most),
                (least, most),
                (least, most),
                (least, most),
                (least, least * 1.05),
                (least, 3.0 * most),
                (least, 3.0 * most),
                (3.0 * least, 2.5 * most),
            ];
            drawn.election_timeout_ms = ranges.choose(rng).map(|(least, most)| (*least as u64, *most as u64));
            let bytes = usual.snapshot_bytes.unwrap_or_default();
            drawn.snapshot_bytes =
                [bytes / 16, bytes / 16, bytes, bytes, bytes.saturating_mul(128)].choose(rng).copied();
        }
        // Long values need a low rate.
        let may_vary =
            self.is_free("value_bytes") && self.varies_rate() && drawn.workload.as_deref() == Some("register");
        if let Some(most) = self.profile.value_bytes_max.filter(|_| may_vary && rng.random_bool(LONG_VALUES)) {
            // A fifth of these trials goes up to the limit.
            let bytes =
                VALUE_BYTES_MIN * (most.min(VALUE_BYTES.1) as f64 / VALUE_BYTES_MIN).powf(rng.random_range(0.0..1.25));
            drawn.value_bytes = Some((bytes as u64).min(most).min(VALUE_BYTES.1)).filter(|it| *it >= VALUE_BYTES.0);
        }
        drawn
    }
}

/// Returns the mean time until the first of two followers notices that its leader is gone, in ms.
fn first_timeout((least, most): (u64, u64)) -> f64 {
    (2 * least + most) as f64 / 3.0
}

/// Returns whether the election timeouts are so close together that votes may be split for long.
fn are_close((least, most): (u64, u64)) -> bool {
    2 * most < 3 * least
}

fn can_serve_disks(test: &Test) -> bool {
    test.deterministic || OpenOptions::new().read(true).write(true).open(disk::DEVICE).is_ok()
}

/// Returns the kinds of faults that the system can have on this machine, within its promises.
fn kinds(usual: &Test, system: &dyn System, are_named: bool) -> Result<Vec<&'static FaultKind>, String> {
    let are_named = are_named && !usual.swarm;
    if let Some(refusal) = nemesis::refusal(&nemesis::plan_for(system, usual), system, usual).filter(|_| are_named) {
        return Err(refusal);
    }
    let mut families =
        if are_named { usual.nemesis.iter().filter_map(|name| Family::find(name)).collect() } else { suitable(system) };
    // Operations take most of the real time of a simulation, so its rate is low, and bursts raise it.
    let of_simulations = FAMILIES.iter().filter(|family| family.needs(Need::Simulator) || family.needs(Need::Rate));
    // Faults inside of the code have trials of their own. Without a server, holds would mostly delay a single command.
    let has_server = Profile::flags_of(system).has_server;
    let is_drawn =
        |family: &&Family| !family.needs(Need::Simulator) || has_server && !family.kinds[0].traits.is_inside_code;
    families.extend(of_simulations.filter(is_drawn).filter(|_| !are_named && usual.deterministic));
    let has_disk_faults =
        system.inner_faults().is_some_and(|faults| faults.has(NodePart::Disk)) || can_serve_disks(usual);
    let has_peers = usual.nodes > 1;
    families.retain(|family| {
        let is_excluded = !has_disk_faults && family.uses(Equipment::Disks)
            // A lease is safe only while clocks keep their speed.
            || family.needs(Need::Clock) && usual.reads.as_deref() == Some("lease")
            || usual.elections_max.is_some() && !family.kinds.iter().all(|kind| kind.traits.is_quiet);
        are_named || !is_excluded
    });
    let is_possible = |kind: &&FaultKind| {
        let needs_peers = matches!(kind.needs, Need::Links | Need::SimulatedTcp | Need::Members | Need::Transfer);
        nemesis::is_suitable(kind, system, usual)
            && !usual.skips(kind.name)
            && kind.needs != Need::NewProgram
            && (has_peers || !needs_peers)
    };
    Ok(families.iter().flat_map(|family| family.kinds).copied().filter(is_possible).collect())
}
