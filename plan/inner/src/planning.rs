//! Checks the settings of a test against each other and against its system.

use crate::{
    Options, TestOptions, commands,
    config::{Span, SpanRange},
    promise, registry,
    system_file::{self, absolute},
    times::{self, Times},
};
use node::server::{ByteSize, read_mode};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};
use whitewater_engine::{
    nemesis::{self, FAMILIES, Family, Need, suitable, swarm},
    runner::{offered, with_long_values},
    system::System,
};
use whitewater_model::{
    features, nearest, seed,
    span::TIME_LIMIT_MAX,
    test::{
        ANY_READS, Commands, HEALTH, NetworkKind, RunSpec, STALE_READS, SetupUse, StartTime, SystemFile, Test, User,
    },
};

/// The greatest number of nodes. There is a proxy for every directed link, so more nodes would overload a machine.
const NODES_MAX: usize = 15;
pub const CONCURRENCY_MAX: usize = 1000;
/// The rate that stands for "as many as possible" in a simulation, where computing takes no time and so sets no limit.
const SIMULATED_RATE: f64 = 1500.0;

/// Returns the test with these settings, which are complete. It lacks only the command that repeats it.
pub(crate) fn validated(
    options: Options,
    system: &dyn System,
    system_file: Option<SystemFile>,
) -> Result<RunSpec, String> {
    let Options { base: settings, features: named_features, transactions, cases, sql_cases } = options;
    let seed = settings.seed.expect(BUILT_IN);
    let election_timeout = settings.election_timeout.expect(BUILT_IN);
    let SpanRange(election_min, election_max) = election_timeout;
    let Span(heartbeat) = settings.heartbeat.expect(BUILT_IN);
    if heartbeat.is_zero() || heartbeat >= election_min {
        return Err(format!(
            "--heartbeat {} is not between zero and the shortest election timeout, {}",
            humantime::format_duration(heartbeat),
            humantime::format_duration(election_min)
        ));
    }
    let Span(time_limit) = settings.time_limit.unwrap_or(Span(times::TIME_LIMIT));
    if election_min > time_limit.max(Duration::from_secs(1)) {
        return Err(format!(
            "--election-timeout {election_timeout} is longer than the run, {}; a number without a unit means seconds: write 150ms..300ms",
            Span(time_limit)
        ));
    }
    let ByteSize(snapshot_bytes) = settings.snapshot_bytes.expect(BUILT_IN);
    let reads = settings.reads.clone().expect(BUILT_IN);
    if ![ANY_READS, STALE_READS].contains(&reads.as_str()) {
        read_mode(&reads).map_err(|error| format!("--reads {error}, {ANY_READS}, {STALE_READS}"))?;
    }
    // The time of a system may depend on the election timeout.
    let draft = system_file::draft(system, system_file)
        .with(|base| Test { election_timeout_ms_max: election_max.as_millis() as u64, ..base });
    let profile = system.profile(&draft);
    let fail_over = (!profile.has_fixed_times).then_some(profile.fail_over);
    let times = Times::of(&settings, fail_over);
    let needs_long_load = profile.speaks_sql && settings.commands.is_none();
    let (times, duration) =
        if needs_long_load { times.with_short_faults(&settings) } else { (times, settings.nemesis_duration) };
    let bugs = registry::bugs().find_all("bug", &settings.bug.expect(BUILT_IN))?;
    if let Some(bug) = bugs.first().filter(|_| !profile.has_seeded_bugs) {
        return Err(format!("--bug {bug}: only the system raft has bugs that can be switched on"));
    }
    if reads == STALE_READS && !profile.offers_stale_reads || reads == ANY_READS && !profile.offers_any_reads {
        return Err(format!("--reads {reads}: the client of {} decides how it reads", system.spec().name));
    }
    let rate = settings.rate.expect(BUILT_IN);
    if !rate.is_finite() || rate < 0.0 {
        return Err(format!("--rate {rate} is not a number of operations a second; 0 means as many as possible"));
    }
    let intensity = settings.nemesis_intensity.expect(BUILT_IN);
    if !(0.0..=1.0).contains(&intensity) {
        return Err(format!("--nemesis-intensity {intensity} is not between 0 and 1"));
    }
    let names = settings.nemesis.expect(BUILT_IN);
    if let Some(joined) = names.iter().find(|name| name.contains('+')) {
        let separated = joined.replace('+', ",");
        return Err(format!(
            "--nemesis {joined}: write {separated}; `+` is for test-all, where a comma separates tests"
        ));
    }
    let names = registry::nemeses().find_all("nemesis", &names)?;
    let duration = duration.map(|duration| ms("--nemesis-duration", Some(duration))).transpose()?;
    let upgrade_to = binaries("--upgrade-to", system, &settings.upgrade_to.expect(BUILT_IN))?;
    if let Some(network) = settings.network.filter(|_| !profile.has_addresses) {
        let nodes = profile.nodes_noun;
        return Err(format!("--network {}: {nodes} use only their standard input and output", network.name()));
    }
    let nodes_max = profile.nodes_max.unwrap_or(NODES_MAX);
    // The rule of availability tries all majorities.
    let nodes_max = if profile.conventions.demands_service { nodes_max.min(NODES_MAX) } else { nodes_max };
    let workload = registry::WORKLOADS.find("workload", &settings.workload.expect(BUILT_IN))?;
    let commands = match (workload == Commands::NAME, settings.commands) {
        (false, _) if workload == HEALTH && !(profile.has_server && profile.has_user_probes) => {
            return Err(format!("the workload {HEALTH} needs a system file with `ready`"));
        }
        (false, _) if workload != HEALTH && !profile.has_client => {
            return Err(format!(
                "the file of {} has neither [client] nor [http], so a test needs --commands",
                system.spec().name
            ));
        }
        (false, _) => None,
        (true, None) => return Err("the workload commands needs a folder: name it with --commands".to_owned()),
        (true, Some(_)) if !profile.has_addresses || settings.network == Some(NetworkKind::Proxies) => {
            return Err("--commands needs nodes in a sandbox, where commands can reach them by their names".to_owned());
        }
        (true, Some(folder)) => Some(commands::read(&folder, system, &draft)?),
    };
    let network = settings.network.or(profile.network).or(commands.as_ref().map(|_| NetworkKind::Sandbox));
    let roles = system.spec().roles.clone();
    let other_nodes = roles.iter().filter_map(|role| role.count).fold(0, usize::saturating_add);
    if other_nodes >= NODES_MAX {
        return Err(format!("the roles of {} have more than {NODES_MAX} nodes together", system.spec().name));
    }
    let base = Test {
        variant: settings.variant,
        roles,
        role: settings.role,
        process: settings.process,
        keep_data: settings.keep_data.expect(BUILT_IN),
        workload: workload.to_owned(),
        consistency: settings.consistency.map(|name| promise::chosen(workload, &name)).transpose()?,
        deterministic: settings.deterministic,
        start_time: settings.start_time.or(settings.deterministic.then(StartTime::usual)),
        user: settings.user.or(settings.deterministic.then(User::usual)),
        may_lose_commits: settings.may_lose_commits,
        nemesis: nemeses(&names, !upgrade_to.is_empty(), seed, system)?,
        skip_faults: skipped_kinds(&settings.skip_faults.expect(BUILT_IN))?,
        swarm: names == [registry::SWARM],
        network: network.unwrap_or_default(),
        commands,
        requires_assertions: settings.require_assertions,
        file_system: settings.file_system.expect(BUILT_IN),
        nodes: within("--nodes", settings.nodes.expect(BUILT_IN), 1, nodes_max - other_nodes)? + other_nodes,
        concurrency: within("--concurrency", settings.concurrency.expect(BUILT_IN), 1, CONCURRENCY_MAX)?,
        rate: (rate > 0.0).then_some(rate).or(settings.deterministic.then_some(SIMULATED_RATE)),
        time_limit_ms: ms("--time-limit", Some(times.time_limit))?,
        end_after_faults_ms: settings.end_after_faults.map(|time| ms("--end-after-faults", Some(time))).transpose()?,
        operation_timeout_ms: ms("--operation-timeout", Some(times.operation_timeout))?,
        nemesis_interval_ms: ms("--nemesis-interval", Some(times.nemesis_interval))?,
        nemesis_duration_ms: duration,
        pacing: times.pacing,
        nemesis_intensity: Some(intensity),
        beyond_contract: settings.beyond_contract,
        leave_broken: settings.leave_broken,
        faults_at_start: settings.faults_at_start,
        fail_fast: settings.fail_fast,
        recovery_ms: ms("--recovery", Some(times.recovery))?,
        election_timeout_ms_min: election_min.as_millis() as u64,
        fail_over_ms: fail_over.map(|time| time.as_millis() as u64),
        heartbeat_ms: ms("--heartbeat", Some(Span(heartbeat)))?,
        value_bytes: settings.value_bytes.map(|ByteSize(bytes)| bytes),
        snapshot_bytes: Some(snapshot_bytes),
        reads: Some(reads),
        elections_max: settings.max_elections,
        seed,
        bugs,
        out: settings.out.expect(BUILT_IN),
        program: program()?,
        binaries: binaries("--binary", system, &settings.binary.expect(BUILT_IN))?,
        upgrade_to,
        program_version: PROGRAM_VERSION.to_owned(),
        reproduce: String::new(),
        host: host(),
        ..draft.base
    };
    let mut test = RunSpec {
        base,
        abilities_to_repeat: Vec::new(),
        postpones_last_checks: false,
        saves_file_operations: false,
        branch_seed: None,
        has_one_cpu: false,
        features: Vec::new(),
        transactions: transactions.as_deref().map(crate::transactions::read).transpose()?,
        known_crashes: Vec::new(),
        cases: cases.into_iter().chain(sql_cases).flatten().collect(),
        idle_nemeses: Vec::new(),
        setups: SetupUse::Own,
        kept_setups: None,
    };
    let profile = system.profile(&test);
    if test.transactions.is_some() && (!profile.speaks_sql || test.nodes > 1) {
        return Err(
            "--transactions needs one node whose [client] speaks SQL; for a built-in system, choose an isolation level \
             with --variant"
                .to_owned(),
        );
    }
    if !test.cases.is_empty() && (profile.features.is_empty() || profile.speaks_sql && test.nodes > 1) {
        return Err("`cases` needs one node whose [client] speaks SQL, or an adapter for Kafka".to_owned());
    }
    if test.consistency.is_none() {
        test.consistency = profile.promise.and_then(|name| promise::chosen(workload, name).ok());
    }
    test.features = match named_features {
        Some(names) => features::named(&profile.features, &names).map_err(|error| format!("--features: {error}"))?,
        None => features::draw(&profile.features, &mut seed::rng(seed, "features")),
    };
    let conventions = system.profile(&test).conventions;
    test.adopt(conventions);
    // The runner refuses a workload that the system lacks.
    if let Some(Ok(workload)) = promise::workload(&test).map(|workload| offered(workload, system)) {
        let workload = with_long_values(workload, test.value_bytes)?;
        test.functions = workload.functions().iter().map(ToString::to_string).collect();
    }
    if let Some(role) = &test.role {
        nemesis::nodes_of_role(role, &test).map_err(|error| format!("--role {role}: {error}"))?;
    }
    Ok(test)
}

const BUILT_IN: &str = "the built-in defaults contain it, as a unit test of this module ensures";

pub const PROGRAM_VERSION: &str = env!("CARGO_PKG_VERSION");

/// Returns the path of this program's own file, from which the nodes are started.
///
/// # Errors
/// If the path cannot be determined.
pub fn program() -> Result<PathBuf, String> {
    whitewater_model::program::path().map_err(|error| format!("this program's own file cannot be found: {error}"))
}

/// Returns the fault families for these names. `none`, `all` and `swarm` are expanded to families that the system can
/// have. Upgrades are added if the test has a program for them.
fn nemeses(names: &[String], has_upgrade: bool, seed: u64, system: &dyn System) -> Result<Vec<String>, String> {
    let alone = [registry::NONE, registry::ALL, registry::SWARM];
    if names.len() > 1
        && let Some(name) = names.iter().find(|name| alone.contains(&name.as_str()))
    {
        return Err(format!("--nemesis `{name}` cannot be combined with others"));
    }
    let named = |families: Vec<&Family>| Vec::from_iter(families.iter().map(|family| family.name.to_owned()));
    let mut found = match names {
        [name] if name == registry::NONE => Vec::new(),
        [name] if alone.contains(&name.as_str()) && suitable(system).is_empty() => {
            return Err(format!("--nemesis {name}: `exempt` leaves nothing for a fault to hit"));
        }
        [name] if name == registry::ALL => named(suitable(system)),
        [name] if name == registry::SWARM => named(swarm(seed, suitable(system))),
        names => names.to_vec(),
    };
    found.extend(named(FAMILIES.iter().filter(|family| has_upgrade && family.needs(Need::NewProgram)).collect()));
    found.sort();
    found.dedup();
    Ok(found)
}

fn skipped_kinds(names: &[String]) -> Result<Vec<String>, String> {
    if let Some(name) = names.iter().find(|name| Family::find(name).is_some()) {
        return Err(format!("--skip-faults {name}: this is a whole nemesis; list the others with --nemesis instead"));
    }
    registry::fault_kinds().find_all("kind of fault", names)
}

/// Returns the setting that gives a test other programs. If the system has only one, its path is enough.
///
/// # Errors
/// If the system has no such program. The error is a sentence that names the nearest one.
pub fn with_baseline(test: &RunSpec, baseline: &[String]) -> Result<Options, String> {
    let system = &*system_file::system(test)?;
    let programs = system.spec().program_names.clone();
    let only = programs.first().filter(|_| programs.len() == 1);
    let named = baseline.iter().map(|path| match only {
        Some(program) if !path.contains('=') => format!("{program}={path}"),
        _ => path.clone(),
    });
    let older = binaries("--baseline", system, &named.collect::<Vec<_>>())?;
    if let Some(missing) = older.values().find(|path| !path.is_file()) {
        return Err(format!("--baseline {}: there is no such file", missing.display()));
    }
    let mut files = test.binaries.clone();
    files.extend(older);
    let files = files.iter().map(|(name, path)| format!("{name}={}", path.display()));
    Ok(Options::new(TestOptions { binary: Some(files.collect()), ..TestOptions::default() }))
}

/// Returns the files that an option names as `NAME=PATH`, by the name of the program.
pub fn binaries(option: &str, system: &dyn System, named: &[String]) -> Result<BTreeMap<String, PathBuf>, String> {
    let (system, programs) = (&system.spec().name, &system.spec().program_names);
    let binary = |named: &String| {
        let (name, path) = named
            .split_once('=')
            .ok_or_else(|| format!("{option} {named}: write it as NAME=PATH, such as etcd=./etcd"))?;
        if !programs.contains(name) {
            let known = programs.iter().map(String::as_str);
            return Err(format!("{option} {named}: {system} has no program `{name}`{}", nearest(name, known)));
        }
        Ok((name.to_owned(), absolute(Path::new(path))))
    };
    named.iter().map(binary).collect()
}

pub fn within(option: &str, value: usize, min: usize, max: usize) -> Result<usize, String> {
    if (min..=max).contains(&value) {
        Ok(value)
    } else {
        Err(format!("{option} {value} is not between {min} and {max}"))
    }
}

fn ms(option: &str, span: Option<Span>) -> Result<u64, String> {
    let Span(duration) = span.expect(BUILT_IN);
    if duration < Duration::from_millis(1) || duration > TIME_LIMIT_MAX {
        let duration = humantime::format_duration(duration);
        return Err(format!("{option} {duration} is not between 1ms and 24h"));
    }
    Ok(duration.as_millis() as u64)
}

/// Returns a description of the machine, such as `Linux 6.1.0, 2 processors`.
pub fn host() -> String {
    let read = |path: &str| std::fs::read_to_string(path).map(|text| text.trim().to_owned());
    let kernel = read("/proc/sys/kernel/osrelease").map_or(String::new(), |release| format!(" {release}"));
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    format!("{}{kernel}, {processors} processors", std::env::consts::OS)
}
