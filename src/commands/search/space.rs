//! What a search may vary in one variant of a system, and the trials that it draws from that. An option that the user has
//! given, or that the variant sets, is never varied.

use super::state::Profile;
use harness::{
    client::ReadConsistency,
    disk,
    nemesis::{self, Family, FaultKind, Need, PlannedFault, Targets, suitable},
    runner::offered,
    search::{Episodes, Load, Moments, Purpose, Rng, beginning_before, cause, multiple},
    seed,
    system::System,
    test::{ANY_READS, Test},
};
use node::server::ByteSize;
use plan::{
    Planner, TestOptions,
    config::{Span, SpanRange},
    promise, registry, system_file,
};
use rand::{RngExt, seq::IndexedRandom};
use serde_json::json;
use std::{fs::File, sync::Arc, time::Duration};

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
/// The greatest `--max-elections`. A trial has two episodes for each election.
const ELECTIONS_MAX: u64 = 1000;
/// The settings that episodes cannot follow.
const OWN_RULES: [&str; 7] =
    ["role", "process", "nemesis_interval", "nemesis_duration", "nemesis_intensity", "upgrade_to", "leave_broken"];
/// The nemeses that need not cause an election, if they hit one follower.
const QUIET: [&str; 4] = ["partition", "flap", "pause", "kill"];

pub struct Space {
    given: TestOptions,
    /// The names of the settings that the user has chosen.
    fixed: Vec<String>,
    /// The test with default settings.
    pub usual: Test,
    pub system: Arc<dyn System>,
    pub workloads: Vec<String>,
    pub kinds: Vec<&'static FaultKind>,
}

/// A test of a search.
pub struct Trial {
    pub test: Test,
    pub faults: Vec<PlannedFault>,
    /// Whether the system has to stay available under its load and its settings.
    pub is_bearable: bool,
}

impl Space {
    /// # Errors
    /// If an option is invalid, or leaves nothing to search.
    pub fn new(mut given: TestOptions) -> Result<Space, String> {
        if given.schedule.is_some() {
            return Err("--schedule: a search draws its own faults; `test` runs a schedule".to_owned());
        }
        let Planner { chosen: mut fixed, defaults, .. } = Planner::new(&given)?;
        let named = given.workload.take();
        let first = named.as_ref().and_then(|names| names.split(',').next()).map(str::to_owned);
        let usual = plan::test(&TestOptions { workload: first, ..given.clone() });
        // The default workload may not fit the promise.
        let with = |name: &str| plan::test(&TestOptions { workload: Some(name.to_owned()), ..given.clone() });
        let usual = usual.or_else(|error| {
            registry::WORKLOADS.iter().filter(|_| named.is_none()).find_map(|(name, _)| with(name).ok()).ok_or(error)
        })?;
        let system = system_file::system(&usual)?;
        if let Some(most) = usual.elections_max.filter(|most| *most > ELECTIONS_MAX) {
            return Err(format!("--max-elections {most} is more than the {ELECTIONS_MAX} that a search can test"));
        }
        // A system may not work with another number of nodes than its file names, or survive other faults.
        let limits = ["nodes", "role", "process", "nemesis_intensity", "upgrade_to", "leave_broken"];
        fixed.extend(limits.into_iter().filter(|name| defaults.has(usual.variant.as_deref(), name)).map(str::to_owned));
        fixed.extend(defaults.set_by(usual.variant.as_deref()).cloned());
        let workload = |name: &str| {
            let workload = promise::workload(&with(name)?).ok_or("the workload has no constructor")?;
            offered(workload, &*system).map(|workload| workload.reads())
        };
        // Only the own store promises something about reads at any node.
        let is_promised = |reads| reads == ReadConsistency::Leader || is_own_server(&usual);
        let workloads: Vec<String> = match named
            .or_else(|| fixed.contains(&"workload".to_owned()).then(|| usual.workload.clone()))
        {
            Some(names) => {
                names.split(',').map(|name| workload(name).map(|_| name.trim().to_owned())).collect::<Result<_, _>>()?
            }
            None => registry::WORKLOADS
                .iter()
                .map(|(name, _)| name.to_owned())
                .filter(|name| workload(name).is_ok_and(is_promised))
                .collect(),
        };
        if workloads.is_empty() {
            return Err(format!("{} lacks operations for each workload", usual.system));
        }
        let kinds = kinds(&usual, &*system, fixed.contains(&"nemesis".to_owned()))?;
        Ok(Space { given, fixed, usual, system, workloads, kinds })
    }

    fn is_free(&self, setting: &str) -> bool {
        !self.fixed.iter().any(|fixed| fixed == setting)
    }

    /// Returns the test for these settings, as far as the user has not chosen others.
    fn options(&self, drawn: TestOptions, seed: u64) -> Result<TestOptions, String> {
        let drawn = drawn.only(|name| self.is_free(name) || ["workload", "nemesis"].contains(&name));
        Ok(TestOptions { seed: Some(seed), ..drawn.or(&self.given) })
    }

    fn small(&self, seed: u64, time_limit: Duration, rate: Option<f64>) -> Result<Test, String> {
        let (workload, nemesis) = (self.workloads.first().cloned(), Some(vec![registry::NONE.to_owned()]));
        let drawn = TestOptions { workload, nemesis, nodes: Some(3), rate, ..TestOptions::default() };
        let options = TestOptions { time_limit: Some(Span(self.at_least(time_limit))), ..self.options(drawn, seed)? };
        Ok(Test { nemesis: Vec::new(), pacing: None, ..plan::test(&options)? })
    }

    /// Returns this length, or the shortest one that the election timeout allows.
    fn at_least(&self, length: Duration) -> Duration {
        length.max(Duration::from_millis(self.usual.election_timeout_ms_min + 1))
    }

    /// Returns the time for which clients work in the shortest trial that can be drawn.
    pub fn shortest_trial(&self) -> Duration {
        if !self.is_free("time_limit") {
            return Duration::from_millis(self.usual.time_limit_ms);
        }
        // An episode outlasts the measured fail-over, which counts as a tenth of the allowed one or more.
        let episodes = self.usual.elections_max.filter(|_| !self.kinds.is_empty()).map_or(0, |most| 2 * most + 2);
        self.at_least(LENGTH_MIN).max(self.usual.fail_over() / 10 * episodes as u32)
    }

    /// Returns whether the first trial kills the leader.
    pub fn measures_fail_over(&self) -> bool {
        let is_aimed = self.usual.role.is_some() || self.usual.process.is_some();
        self.kinds.iter().any(|kind| kind.name == "kill") && self.usual.first_nodes().len() > 1 && !is_aimed
    }

    /// Returns whether the rates of trials follow from the measured one.
    pub fn varies_rate(&self) -> bool {
        self.is_free("rate")
    }

    /// Returns the trial that measures the time of a fail-over, and what a cluster costs.
    pub fn fail_over_trial(&self, seed: u64) -> Result<Trial, String> {
        let limit = self.usual.fail_over();
        let test = self.small(seed, LEARNING / 2 + limit, None)?;
        let kill = json!({"nemesis": "kill", "target": "leader", "start": Span(LEARNING / 2), "duration": Span(limit)});
        if !self.measures_fail_over() {
            return Ok(Trial { test: self.small(seed, LEARNING * 2, None)?, faults: Vec::new(), is_bearable: true });
        }
        let faults = plan::schedule::parse(json!({"version": 1, "faults": [kill]}), &test, Targets::Written)?;
        // The election after this kill is no mistake of the system.
        let test = Test { nemesis: plan::families(&faults), elections_max: None, ..test };
        Ok(Trial { test, faults, is_bearable: true })
    }

    /// Returns the trial that measures the greatest rate.
    pub fn rate_trial(&self, seed: u64) -> Result<Trial, String> {
        Ok(Trial { test: self.small(seed, LEARNING, Some(0.0))?, faults: Vec::new(), is_bearable: false })
    }

    /// Draws a trial for a search of this age, without the nemeses in `avoided`, unless no others are left. Its episodes
    /// begin within `longest`, unless that is less than the least length.
    pub fn draw(
        &self,
        (seed, slice, age): (u64, usize, Duration),
        longest: Duration,
        profile: &Profile,
        avoided: &[String],
        moments: &mut Moments,
    ) -> Result<Trial, String> {
        let rng = &mut seed::rng(seed, "search");
        let mut kinds = self.kinds.clone();
        kinds.retain(|kind| !avoided.iter().any(|name| name == cause(kind.family().name)));
        let kinds = if kinds.is_empty() { &self.kinds } else { &kinds };

        let mut drawn = self.draw_settings(rng);
        let so_far = plan::test(&self.options(drawn.clone(), seed)?)?;
        // With longer timeouts, an episode takes longer. It needs no more operations.
        let slower = first_timeout(&so_far) / first_timeout(&self.usual);
        let (fail_over, rate) =
            (profile.fail_over.0.mul_f64(slower), so_far.rate.unwrap_or(f64::MAX) / slower.max(1.0));
        let usual = Load { clients: so_far.concurrency, rate, patience: None };
        let has_programs = self.usual.system_file.is_some() && self.usual.maelstrom.is_none();
        let load = Load::draw(rng, usual, profile.greatest_rate, fail_over, has_programs);
        let length = (profile.overhead.0 * LENGTH_PER_OVERHEAD).min(self.usual.fail_over() * LENGTH_PER_FAIL_OVER);
        let length = length.min(longest).max(LENGTH_MIN).max(Duration::from_millis(so_far.election_timeout_ms_min + 1));
        // The system has to bear what the user has chosen, as in `test`.
        let in_force = Load {
            rate: if self.is_free("rate") { load.rate } else { usual.rate },
            patience: load.patience.filter(|_| self.is_free("operation_timeout")),
            ..load
        };
        let is_bearable = in_force.is_bearable(Duration::from_millis(so_far.operation_timeout_ms))
            && !(self.is_free("election_timeout") && has_equal_timeouts(&so_far));
        (drawn.concurrency, drawn.rate) = (Some(load.clients.min(plan::CONCURRENCY_MAX)), Some(load.rate));
        (drawn.operation_timeout, drawn.time_limit) = (load.patience.map(Span), Some(Span(length)));

        let is_independent = rng.random_bool(INDEPENDENT) && so_far.elections_max.is_none();
        let (mut test, faults) = if !kinds.is_empty()
            && (is_independent || !OWN_RULES.iter().all(|it| self.is_free(it)))
        {
            let mut families: Vec<String> = (0..rng.random_range(1..=3))
                .filter_map(|_| {
                    Some(kinds.choose_weighted(rng, |kind| Purpose::Any.weight(kind)).ok()?.family().name.to_owned())
                })
                .collect();
            families.extend(self.usual.process.as_ref().map(|_| "kill".to_owned()));
            let interval = multiple(rng, fail_over, 2.0, 8.0);
            (drawn.nemesis, drawn.nemesis_interval) = (Some(families), Some(Span(interval)));
            drawn.time_limit = Some(Span(length.max(3 * interval)));
            plan::plan(&self.options(drawn, seed)?)?
        } else {
            let mut test = plan::test(&self.options(drawn, seed)?)?;
            let chosen = (!self.is_free("time_limit")).then(|| Duration::from_millis(test.time_limit_ms));
            test.time_limit_ms = chosen.map_or(test.time_limit_ms, |it| it.mul_f64(EPISODES_SHARE).as_millis() as u64);
            let (names_leader, has_trace) = (self.system.names_leader(), self.system.has_trace());
            // With longer election timeouts, such faults would take too much of the budget.
            let tests_availability = is_bearable && test.fail_over() <= self.usual.fail_over();
            // Beside other trials, a node starts more slowly.
            let start = profile.restart.map_or(profile.overhead.0 / 2, |restart| 2 * restart.0);
            let episodes = Episodes {
                test: &test,
                kinds,
                fail_over,
                start,
                tests_availability,
                slice,
                age,
                names_leader,
                has_trace,
            };
            let (faults, end) = episodes.draw(rng, moments);
            let end = chosen.unwrap_or(end);
            let faults = beginning_before(faults, end);
            (Test { nemesis: plan::families(&faults), time_limit_ms: end.as_millis() as u64, ..test }, faults)
        };
        test.awaits_files = can_serve_disks() && rng.random_bool(WATCHED);
        test.fail_fast |= Duration::from_millis(test.time_limit_ms) > LONG;
        Ok(Trial { test, faults, is_bearable })
    }

    /// Draws the workload, and the settings of the cluster.
    fn draw_settings(&self, rng: &mut Rng) -> TestOptions {
        // Registers have the shortest proofs. In sets and counters, no later write hides a lost or a wrong one.
        let workload = self.workloads.choose_weighted(rng, |name| match name.as_str() {
            "register" | "set" | "counter" => 6,
            "append" | "session" | "stale-read" => 3,
            _ => 1,
        });
        let mut drawn = TestOptions {
            workload: workload.ok().cloned(),
            nemesis: Some(vec![registry::NONE.to_owned()]),
            nodes: [3, 3, 3, 3, 3, 3, 4, 4, 5, 5].choose(rng).copied(),
            reads: (is_own_server(&self.usual) && rng.random_bool(READING_ANYWHERE)).then(|| ANY_READS.to_owned()),
            ..TestOptions::default()
        };
        let usual = &self.usual;
        let slower =
            Test { election_timeout_ms_max: 2 * usual.election_timeout_ms_max, fail_over_ms: None, ..usual.clone() };
        // Only a system whose fail-over follows the election timeout reads these settings.
        if self.system.fail_over(&slower) > usual.fail_over() {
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
            let time = |ms: f64| Duration::from_millis(ms as u64);
            drawn.election_timeout = ranges.choose(rng).map(|(least, most)| SpanRange(time(*least), time(*most)));
            let bytes = usual.snapshot_bytes.unwrap_or_default();
            drawn.snapshot_bytes =
                [bytes / 16, bytes / 16, bytes, bytes, bytes.saturating_mul(128)].choose(rng).copied().map(ByteSize);
        }
        drawn
    }
}

/// Returns the mean time until the first of two followers notices that its leader is gone, in ms.
fn first_timeout(test: &Test) -> f64 {
    (2 * test.election_timeout_ms_min + test.election_timeout_ms_max) as f64 / 3.0
}

/// Returns whether the election timeouts are so close together that votes may be split for long.
fn has_equal_timeouts(test: &Test) -> bool {
    2 * test.election_timeout_ms_max < 3 * test.election_timeout_ms_min
}

fn can_serve_disks() -> bool {
    File::options().read(true).write(true).open(disk::DEVICE).is_ok()
}

fn is_own_server(test: &Test) -> bool {
    test.system_file.is_none() && [registry::RAFT, registry::BLACK_BOX].contains(&test.system.as_str())
}

/// Returns the kinds of faults that the system can have on this machine, within its promises.
fn kinds(usual: &Test, system: &dyn System, are_named: bool) -> Result<Vec<&'static FaultKind>, String> {
    let are_named = are_named && !usual.swarm;
    if let Some(refusal) = nemesis::refusal(&nemesis::plan_for(system, usual), system, usual).filter(|_| are_named) {
        return Err(refusal);
    }
    let mut families =
        if are_named { usual.nemesis.iter().filter_map(|name| Family::find(name)).collect() } else { suitable(system) };
    let has_disk_faults = plan::is_own(usual) || can_serve_disks();
    let has_peers = usual.nodes > 1;
    families.retain(|family| {
        let is_excluded = !has_disk_faults && disk::NEMESES.contains(&family.name)
            // A lease is safe only while clocks keep their speed.
            || family.name == "clock" && usual.reads.as_deref() == Some("lease")
            || usual.elections_max.is_some() && !QUIET.contains(&family.name);
        are_named || !is_excluded
    });
    let is_possible = |kind: &&FaultKind| {
        let needs_peers = matches!(kind.needs, Need::Links | Need::Members | Need::Transfer);
        nemesis::is_suitable(kind, system, usual)
            && !usual.skips(kind.name)
            && kind.needs != Need::NewProgram
            && (has_peers || !needs_peers)
    };
    Ok(families.iter().flat_map(|family| family.kinds).copied().filter(is_possible).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn trials(options: &str, avoided: &[String]) -> Vec<Trial> {
        let space = Space::new(TestOptions::parse(options).expect("options")).expect("a space");
        let time = |ms| Span(Duration::from_millis(ms));
        let profile = Profile { overhead: time(5000), fail_over: time(300), ..Profile::example() };
        (0..100)
            .map(|seed| {
                space
                    .draw((seed, 0, Duration::ZERO), Duration::MAX, &profile, avoided, &mut Moments::default())
                    .expect("a trial")
            })
            .collect()
    }

    fn different<T: Ord>(trials: &[Trial], of: impl Fn(&Test) -> T) -> BTreeSet<T> {
        trials.iter().map(|trial| of(&trial.test)).collect()
    }

    fn nemeses(trials: &[Trial]) -> BTreeSet<String> {
        trials.iter().flat_map(|trial| plan::families(&trial.faults)).collect()
    }

    #[test]
    fn everything_varies_that_the_user_has_not_chosen() {
        let free = trials("", &[]);
        assert_eq!(different(&free, |test| test.nodes), [3, 4, 5].into());
        assert!(different(&free, |test| test.workload.clone()).len() > 10 && nemeses(&free).len() > 15);
        assert!(different(&free, |test| (test.concurrency, test.rate.is_some(), test.snapshot_bytes)).len() > 10);

        let narrow = trials("--nodes 5 --rate 7 --workload set,queue --nemesis kill,clock --skip-faults freeze", &[]);
        assert_eq!(different(&narrow, |test| (test.nodes, test.rate == Some(7.0))), [(5, true)].into());
        assert_eq!(different(&narrow, |test| test.workload.clone()), ["queue", "set"].map(String::from).into());
        assert_eq!(nemeses(&narrow), ["clock", "kill"].map(String::from).into());
        assert!(narrow.iter().flat_map(|trial| &trial.faults).all(|fault| fault.kind.name != "freeze"));
    }

    #[test]
    fn the_times_and_the_load_that_the_user_has_chosen_hold() {
        for trial in trials("--time-limit 3s --operation-timeout 50ms --rate 0 --election-timeout 200ms..210ms", &[]) {
            assert!(trial.is_bearable && trial.test.time_limit_ms == 3000, "{:?}", trial.test);
            assert!(trial.faults.iter().all(|fault| fault.start_ns < 3_000_000_000));
        }
        assert!(trials("", &[]).iter().any(|trial| !trial.is_bearable));
    }

    #[test]
    fn a_slow_start_does_not_prolong_trials_without_limit() {
        let lengths = different(&trials("--nemesis kill --nemesis-interval 1s", &[]), |test| test.time_limit_ms);
        assert_eq!(lengths.first(), Some(&12_000));
    }

    #[test]
    fn long_election_timeouts_fit_each_trial() {
        let space = Space::new(TestOptions::parse("--election-timeout 9s..12s").expect("options")).expect("a space");
        assert!(space.rate_trial(1).is_ok() && space.fail_over_trial(1).is_ok());
        assert_eq!(trials("--election-timeout 9s..12s", &[]).len(), 100);
    }

    #[test]
    fn trials_stay_within_the_promises_and_do_not_depend_on_a_bug() {
        assert!(!nemeses(&trials("--reads lease", &[])).contains("clock"));
        assert!(!nemeses(&trials("", &["kill".to_owned()])).contains("kill"));
        let eventual = trials("--system etcd --consistency eventual", &[]);
        assert_eq!(
            different(&eventual, |test| test.workload.clone()),
            ["counter", "register", "set"].map(String::from).into()
        );
        for (with, without) in trials("--bug stale-read", &[]).into_iter().zip(trials("", &[])) {
            assert_eq!(with.faults, without.faults);
            assert_eq!(Test { bugs: Vec::new(), reproduce: without.test.reproduce.clone(), ..with.test }, without.test);
        }
    }
}
