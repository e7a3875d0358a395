//! Converts options and a configuration file into a validated test, so that later code needs no further checks.

use crate::{
    TestOptions,
    config::{self, Span, SpanRange},
    promise, registry, schedule,
    system_defaults::SystemDefaults,
    system_file,
    times::{self, Times},
};
use harness::{
    nearest,
    nemesis::{self, Family, PlannedFault, Targets, UPGRADE, suitable, swarm},
    runner::offered,
    shell::quote,
    system::System,
    test::{ANY_READS, NetworkKind, Pacing, STALE_READS, Test},
};
use node::server::{ByteSize, read_mode};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};
use toml::Table;

/// The greatest number of nodes. There is a proxy for every directed link, so more nodes would overload a machine.
const NODES_MAX: usize = 15;
/// The same for nodes on pipes, whose links cost little.
pub const PIPED_NODES_MAX: usize = 100;
pub const CONCURRENCY_MAX: usize = 1000;
pub const TIME_LIMIT_MAX: Duration = Duration::from_secs(24 * 3600);

/// Returns the test that the options and the configuration file describe, and the faults to inject. The faults come
/// from the schedule if one is given, and are generated for the nemeses otherwise.
///
/// # Errors
/// If an option is invalid. The error is a sentence that names the option and the nearest valid choice.
pub fn plan(options: &TestOptions) -> Result<(Test, Vec<PlannedFault>), String> {
    let mut test = test(options)?;
    let Some(path) = &options.schedule else {
        let faults = nemesis::plan_for(&*system_file::system(&test)?, &test);
        if let Some(fault) = faults.iter().find(|fault| test.skips(fault.kind.name)) {
            return Err(format!("--skip-faults leaves no fault of nemesis {}", fault.kind.family().name));
        }
        if let Some(process) = &test.process
            && !faults.is_empty()
            && faults.iter().all(|fault| fault.parameters.name("process").is_none())
        {
            return Err(format!("--process {process}: only the nemeses kill and pause can hit one process"));
        }
        return Ok((test, faults));
    };
    for (option, is_given) in [
        ("--nemesis", options.nemesis.is_some()),
        ("--skip-faults", options.skip_faults.is_some()),
        ("--role", options.role.is_some()),
        ("--process", options.process.is_some()),
    ] {
        if is_given {
            return Err(format!(
                "{option} cannot be combined with --schedule, whose faults are injected instead of drawn ones"
            ));
        }
    }
    let faults = schedule::read(path, &test, Targets::Written).map_err(|error| format!("--schedule {error}"))?;
    if let Some(refusal) = nemesis::refusal_of_schedule(&faults, &*system_file::system(&test)?) {
        return Err(refusal);
    }
    (test.nemesis, test.skip_faults, test.swarm, test.pacing) = (families(&faults), Vec::new(), false, None);
    (test.role, test.process) = (None, None);
    test.reproduce = reproduce_over(&test, &format!("--schedule {}", quote(path)), schedule::settings(path)?);
    Ok((test, faults))
}

/// Returns the families of these faults, which a test with these faults lists as its nemeses. If no fault of a family
/// takes effect, the results of the test say so.
pub fn families(faults: &[PlannedFault]) -> Vec<String> {
    let names: BTreeSet<&str> = faults.iter().map(|fault| fault.kind.family().name).collect();
    names.into_iter().map(str::to_owned).collect()
}

/// Returns the test that the options and the configuration file describe.
///
/// # Errors
/// See [`plan`].
pub fn test(options: &TestOptions) -> Result<Test, String> {
    let seed = options.seed.unwrap_or_else(random_seed);
    let given = config::complete(options, Table::new())?;
    let (system, system_file) = system_file::chosen(given.system.as_ref().expect(BUILT_IN))?;
    let defaults = SystemDefaults::of(system_file.as_ref())?;
    let variant = defaults.variant(given.variant.as_deref(), seed)?;
    let settings = config::complete(options, defaults.settings(variant.as_deref()))?;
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
    let is_own = system.name() == registry::RAFT && system_file.is_none();
    // The time of a system may depend on the election timeout.
    let election_timeout_ms_max = election_max.as_millis() as u64;
    let fail_over = (!is_own).then(|| system.fail_over(&Test { election_timeout_ms_max, ..Test::example() }));
    let times = Times::of(&settings, fail_over);
    let bugs = registry::bugs().find_all("bug", &settings.bug.expect(BUILT_IN))?;
    let is_own_server = is_own || system.name() == registry::BLACK_BOX && system_file.is_none();
    if let Some(bug) = bugs.first().filter(|_| !is_own_server) {
        return Err(format!("--bug {bug}: only the system {} has bugs that can be switched on", registry::RAFT));
    }
    if reads == STALE_READS && system_file.is_some() || reads == ANY_READS && !is_own_server {
        return Err(format!("--reads {reads}: the client of {} decides how it reads", system.name()));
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
    let duration = settings.nemesis_duration.map(|duration| ms("--nemesis-duration", Some(duration))).transpose()?;
    let upgrade_to = binaries("--upgrade-to", &*system, &settings.upgrade_to.expect(BUILT_IN))?;
    let maelstrom = system.maelstrom().cloned().map(Box::new);
    let (network, nodes_max) = match (&maelstrom, settings.network) {
        (Some(_), Some(network)) => {
            return Err(format!(
                "--network {}: nodes of Maelstrom use only their standard input and output",
                network.name()
            ));
        }
        (Some(nodes), None) if nodes.names.is_empty() => (NetworkKind::Pipes, PIPED_NODES_MAX),
        (Some(nodes), None) => (NetworkKind::Pipes, nodes.names.len().min(PIPED_NODES_MAX)),
        (None, None) if system.needs_sandbox() => (NetworkKind::Sandbox, NODES_MAX),
        (None, network) => (network.unwrap_or_default(), NODES_MAX),
    };
    // The rule of availability tries all majorities.
    let nodes_max = if system.states_fail_over() { nodes_max.min(NODES_MAX) } else { nodes_max };
    let workload = registry::WORKLOADS.find("workload", &settings.workload.expect(BUILT_IN))?;
    let roles = system.roles();
    let other_nodes = roles.iter().filter_map(|role| role.count).fold(0, usize::saturating_add);
    if other_nodes >= NODES_MAX {
        return Err(format!("the roles of {} have more than {NODES_MAX} nodes together", system.name()));
    }
    let mut test = Test {
        version: 1,
        system: system.name().to_owned(),
        system_file,
        maelstrom,
        variant,
        roles,
        role: settings.role,
        process: settings.process,
        keep_data: settings.keep_data.expect(BUILT_IN),
        workload: workload.to_owned(),
        functions: Vec::new(),
        consistency: settings.consistency.map(|name| promise::chosen(workload, &name)).transpose()?,
        may_lose_commits: settings.may_lose_commits,
        nemesis: nemeses(&names, !upgrade_to.is_empty(), seed, &*system)?,
        skip_faults: skipped_kinds(&settings.skip_faults.expect(BUILT_IN))?,
        swarm: names == [registry::SWARM],
        network,
        file_system: settings.file_system.expect(BUILT_IN),
        nodes: within("--nodes", settings.nodes.expect(BUILT_IN), 1, nodes_max - other_nodes)? + other_nodes,
        concurrency: within("--concurrency", settings.concurrency.expect(BUILT_IN), 1, CONCURRENCY_MAX)?,
        rate: (rate > 0.0).then_some(rate),
        time_limit_ms: ms("--time-limit", Some(times.time_limit))?,
        end_after_faults_ms: settings.end_after_faults.map(|time| ms("--end-after-faults", Some(time))).transpose()?,
        operation_timeout_ms: ms("--operation-timeout", Some(times.operation_timeout))?,
        nemesis_interval_ms: ms("--nemesis-interval", Some(times.nemesis_interval))?,
        nemesis_duration_ms: duration,
        pacing: times.pacing,
        nemesis_intensity: Some(intensity),
        beyond_contract: settings.beyond_contract,
        leave_broken: settings.leave_broken,
        fail_fast: settings.fail_fast,
        recovery_ms: ms("--recovery", Some(times.recovery))?,
        election_timeout_ms_min: election_min.as_millis() as u64,
        election_timeout_ms_max,
        fail_over_ms: fail_over.map(|time| time.as_millis() as u64),
        heartbeat_ms: ms("--heartbeat", Some(Span(heartbeat)))?,
        snapshot_bytes: Some(snapshot_bytes),
        reads: Some(reads),
        elections_max: settings.max_elections,
        seed,
        bugs,
        out: settings.out.expect(BUILT_IN),
        program: program()?,
        binaries: binaries("--binary", &*system, &settings.binary.expect(BUILT_IN))?,
        upgrade_to,
        program_version: PROGRAM_VERSION.to_owned(),
        reproduce: String::new(),
        replay_of: None,
        host: host(),
        clients: None,
        stops: Vec::new(),
        awaits_files: false,
        notes_events: false,
    };
    // The runner refuses a workload that the system lacks.
    if let Some(Ok(workload)) = promise::workload(&test).map(|workload| offered(workload, &*system)) {
        test.functions = workload.functions().iter().map(ToString::to_string).collect();
    }
    if let Some(role) = &test.role {
        nemesis::nodes_of_role(role, &test).map_err(|error| format!("--role {role}: {error}"))?;
    }
    let nemesis = match test.nemesis.join(",") {
        _ if test.swarm => registry::SWARM.to_owned(),
        _ if nemesis::are_all(&test.nemesis) => registry::ALL.to_owned(),
        names if names.is_empty() => registry::NONE.to_owned(),
        names => names,
    };
    let faults = match &test.skip_faults[..] {
        [] => format!("--nemesis {nemesis}"),
        kinds => format!("--nemesis {nemesis} --skip-faults {}", kinds.join(",")),
    };
    test.reproduce = reproduce(&test, &faults);
    Ok(test)
}

const BUILT_IN: &str = "the built-in defaults contain it, as a unit test of this module ensures";

pub const PROGRAM_VERSION: &str = env!("CARGO_PKG_VERSION");

/// Returns the path of this program's own file, from which the nodes are started.
///
/// # Errors
/// If the path cannot be determined.
pub fn program() -> Result<PathBuf, String> {
    harness::program::path().map_err(|error| format!("this program's own file cannot be found: {error}"))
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
    let named = |families: Vec<&'static Family>| families.iter().map(|family| family.name.to_owned()).collect();
    let mut found = match names {
        [name] if name == registry::NONE => Vec::new(),
        [name] if name == registry::ALL => named(suitable(system)),
        [name] if name == registry::SWARM => named(swarm(seed, suitable(system))),
        names => names.to_vec(),
    };
    found.extend(has_upgrade.then(|| UPGRADE.name.to_owned()));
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

/// Returns the options of the same test with other programs. If the system has only one, its path is enough.
///
/// # Errors
/// If the system has no such program. The error is a sentence that names the nearest one.
pub fn with_baseline(options: &TestOptions, test: &Test, baseline: &[String]) -> Result<TestOptions, String> {
    let system = system_file::system(test)?;
    let programs = system.program_names();
    let only = programs.first().filter(|_| programs.len() == 1);
    let named = baseline.iter().map(|path| match only {
        Some(program) if !path.contains('=') => format!("{program}={path}"),
        _ => path.clone(),
    });
    let older = binaries("--baseline", &*system, &named.collect::<Vec<_>>())?;
    if let Some(missing) = older.values().find(|path| !path.is_file()) {
        return Err(format!("--baseline {}: there is no such file", missing.display()));
    }
    let mut files = test.binaries.clone();
    files.extend(older);
    let files = files.iter().map(|(name, path)| format!("{name}={}", path.display()));
    Ok(TestOptions { binary: Some(files.collect()), ..options.clone() })
}

/// Returns the files that an option names as `NAME=PATH`, by the name of the program.
fn binaries(option: &str, system: &dyn System, named: &[String]) -> Result<BTreeMap<String, PathBuf>, String> {
    let (system, programs) = (system.name(), system.program_names());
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

fn random_seed() -> u64 {
    let time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    // The seed has at most nine digits, so that it is easy to read out. The process id distinguishes tests that start
    // at the same moment.
    (time.as_nanos() as u64 ^ u64::from(std::process::id()).rotate_left(20)) % 1_000_000_000
}

/// Returns whether a test is one of the own store.
pub fn is_own(test: &Test) -> bool {
    test.system == registry::RAFT && test.system_file.is_none()
}

/// The settings that the command for repeating a test always contains, even at their defaults.
const ALWAYS: [&str; 3] = ["nodes", "concurrency", "rate"];

/// Returns the command that repeats a test. It contains every setting that matters, including those from a
/// configuration file.
pub fn reproduce(test: &Test, faults: &str) -> String {
    reproduce_over(test, faults, Table::new())
}

/// Returns that command for faults from a file that has these settings.
fn reproduce_over(test: &Test, faults: &str, mut of_files: Table) -> String {
    let time = |ms| Span(Duration::from_millis(ms)).to_string();
    let [election_min, election_max] =
        [test.election_timeout_ms_min, test.election_timeout_ms_max].map(Duration::from_millis);
    let files = |named: &BTreeMap<String, PathBuf>| {
        let named: Vec<_> = named.iter().map(|(name, path)| format!("{name}={}", path.display())).collect();
        named.join(",")
    };
    let system = test.system_file.as_ref().map_or(test.system.clone(), |file| file.path.display().to_string());
    // Faults that are given a time do not follow the system.
    let unless = |is_default: bool, ms| if is_default { String::new() } else { time(ms) };
    let fail_over = (!is_own(test)).then(|| test.fail_over());
    // A setting for which a file has a default is always written, because the built-in one does not apply.
    of_files
        .extend(SystemDefaults::of(test.system_file.as_ref()).unwrap_or_default().settings(test.variant.as_deref()));
    let unless_usual = |name, usual: Duration, ms: u64| {
        (name, unless(usual.as_millis() == ms.into() && !of_files.contains_key(name), ms))
    };
    // The faults of a schedule have their own targets.
    let drawn = |name: &Option<String>| name.clone().filter(|_| !faults.starts_with("--schedule")).unwrap_or_default();
    let settings = [
        ("system", system),
        ("variant", test.variant.clone().unwrap_or_default()),
        ("role", drawn(&test.role)),
        ("process", drawn(&test.process)),
        ("consistency", test.consistency.clone().unwrap_or_default()),
        ("network", if test.network == NetworkKind::Sandbox { test.network.name().to_owned() } else { String::new() }),
        ("file_system", test.file_system.name().to_owned()),
        ("binary", files(&test.binaries)),
        ("upgrade_to", files(&test.upgrade_to)),
        ("bug", test.bugs.join(",")),
        ("nodes", test.first_nodes().len().to_string()),
        ("concurrency", test.concurrency.to_string()),
        ("rate", test.rate.unwrap_or(0.0).to_string()),
        ("time_limit", unless(test.pacing == Some(Pacing::Open), test.time_limit_ms)),
        ("end_after_faults", test.end_after_faults_ms.map(time).unwrap_or_default()),
        ("nemesis_interval", unless(test.pacing.is_some(), test.nemesis_interval_ms)),
        ("nemesis_duration", test.nemesis_duration_ms.map(time).unwrap_or_default()),
        ("nemesis_intensity", test.nemesis_intensity.unwrap_or(1.0).to_string()),
        unless_usual("operation_timeout", times::operation_timeout(fail_over), test.operation_timeout_ms),
        unless_usual("recovery", times::recovery(fail_over), test.recovery_ms),
        ("election_timeout", SpanRange(election_min, election_max).to_string()),
        ("heartbeat", time(test.heartbeat_ms)),
        ("snapshot_bytes", test.snapshot_bytes.map(|bytes| ByteSize(bytes).to_string()).unwrap_or_default()),
        ("reads", test.reads.clone().unwrap_or_default()),
        ("max_elections", test.elections_max.map(|most| most.to_string()).unwrap_or_default()),
        ("keep_data", test.keep_data.name().to_owned()),
        ("seed", test.seed.to_string()),
        ("may_lose_commits", test.may_lose_commits.to_string()),
        ("beyond_contract", test.beyond_contract.to_string()),
        ("leave_broken", test.leave_broken.to_string()),
        ("fail_fast", test.fail_fast.to_string()),
    ];
    let defaults = config::defaults();
    // TOML writes the number 1 as `1.0`.
    let is_default =
        |name: &str, value: &str| defaults.get(name).is_some_and(|usual| usual.trim_end_matches(".0") == value);
    let is_needed = |(name, value): &(&str, String)| {
        let is_always = ALWAYS.contains(name) || of_files.contains_key(*name) && value != "false";
        !value.is_empty() && (is_always || !is_default(name, value))
    };
    let options: String = settings.into_iter().filter(is_needed).map(|(name, value)| option(name, &value)).collect();
    format!("{} test --workload {} {faults}{options}", start_command(), test.workload)
}

/// Returns a setting as an option of a command, with a space before it. A flag has no value.
pub fn option(name: &str, value: &str) -> String {
    let name = name.replace('_', "-");
    if value == "true" { format!(" --{name}") } else { format!(" --{name} {}", quote(value)) }
}

/// Returns the command with which the user started this program: that of cargo, which sets the variable `CARGO`, or the
/// program's name.
pub fn start_command() -> &'static str {
    match (std::env::var_os("CARGO").is_some(), cfg!(debug_assertions)) {
        (true, true) => "cargo run --",
        (true, false) => "cargo run --release --",
        (false, _) => "whitewater",
    }
}

/// Returns a description of the machine, such as `Linux 6.1.0, 2 processors`.
pub fn host() -> String {
    let read = |path: &str| std::fs::read_to_string(path).map(|text| text.trim().to_owned());
    let kernel = read("/proc/sys/kernel/osrelease").map_or(String::new(), |release| format!(" {release}"));
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    format!("{}{kernel}, {processors} processors", std::env::consts::OS)
}

/// Returns the absolute form of a path that the user named, or the path itself if this fails.
pub fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn options(words: &str) -> TestOptions {
        TestOptions::parse(words).expect("options of test")
    }

    fn system_with_defaults(folder: &Path) -> String {
        let node = "command = ['a'], ready = 'tcp:1'";
        let text = format!(
            "node = {{ {node} }}\nroles.proxy = {{ {node}, count = 2 }}\nclient = {{ protocol = 'redis', port = 1 }}\n\
             test = {{ nodes = 3, rate = 7, concurrency = 2, recovery = '1m', keep_data = 'never' }}\n\
             variants = {{ small = {{}}, large.test = {{ rate = 8, concurrency = 3 }} }}"
        );
        std::fs::write(folder.join("system.toml"), text).expect("a file");
        folder.join("system.toml").display().to_string()
    }

    #[test]
    fn the_seed_chooses_a_variant_whose_defaults_override_those_of_the_system() {
        let folder = tempfile::tempdir().expect("a folder");
        let system = system_with_defaults(folder.path());
        let planned = |more: &str| test(&options(&format!("--system {system} {more}")));
        let drawn = (0..20).map(|seed| planned(&format!("--seed {seed}")).expect("a plan"));
        let drawn: BTreeSet<_> = drawn.map(|test| (test.variant.expect("a variant"), test.concurrency)).collect();
        assert_eq!(drawn, [("large".to_owned(), 3), ("small".to_owned(), 2)].into());
        let named = planned("--variant large --concurrency 4").expect("a plan");
        assert_eq!((named.nodes, named.rate, named.concurrency), (5, Some(8.0), 4));
        assert!(planned("--variant lage").expect_err("a typo").ends_with("did you mean `large`?"));
        assert!(planned("--role prox").expect_err("a typo").ends_with("did you mean `proxy`?"));
        assert!(planned("--nodes 14").expect_err("too many").ends_with("between 1 and 13"));
    }

    #[test]
    fn the_command_that_repeats_a_test_contains_every_setting() {
        let given = options(
            "--system raft --network sandbox --workload set --nemesis kill,pause --nodes 3 --concurrency 4 --rate 0.5 --time-limit 3s \
             --operation-timeout 2s --nemesis-interval 700ms --nemesis-duration 1s100ms --nemesis-intensity 0 \
             --beyond-contract --leave-broken --fail-fast --recovery 9s --election-timeout 200ms..1s --heartbeat 20ms \
             --snapshot-bytes 9000 --reads lease --max-elections 7 --bug stale-read,vote-twice --out elsewhere \
             --binary whitewater=/bin/old --upgrade-to whitewater=/bin/new --skip-faults full,freeze --file-system posix \
             --consistency eventual --may-lose-commits --end-after-faults 1s --keep-data failed --process main",
        );
        let folder = tempfile::tempdir().expect("a folder");
        let described = options(&format!(
            "--system {} --variant large --role proxy --recovery 20s --keep-data always",
            system_with_defaults(folder.path())
        ));
        let mut names = Table::try_from(&given).expect("settings");
        names.extend(Table::try_from(&described).expect("settings"));
        let names: BTreeSet<&str> = names.keys().map(String::as_str).collect();
        assert_eq!(names, config::names().collect());

        let all = options("--system etcd --nemesis all --upgrade-to etcd=/bin/new");
        for given in [given, described, all, options("--nemesis none --upgrade-to whitewater=/bin/new"), options("")] {
            let first = test(&given).expect("a plan");
            let (_, words) = first.reproduce.split_once(" test ").expect("a command");
            let second = test(&options(words)).expect("a plan");
            assert_eq!(Test { out: first.out.clone(), ..second }, first);
        }
    }

    #[test]
    fn faults_that_cannot_be_skipped_are_refused() {
        for (words, expected) in [
            ("--nemesis disk --skip-faults fail-snyc", "did you mean `fail-sync`?"),
            ("--nemesis all --skip-faults kill", "this is a whole nemesis"),
            ("--nemesis power --skip-faults whole,torn,subset", "leaves no fault of nemesis power"),
            ("--schedule faults.toml --skip-faults full", "--skip-faults cannot be combined with --schedule"),
        ] {
            let error = plan(&options(words)).expect_err(words);
            assert!(error.contains(expected), "{words}: {error}");
        }
    }

    #[test]
    fn the_command_line_overrides_the_file_which_overrides_the_defaults() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("settings.toml");
        std::fs::write(&file, "nodes = 3\nrate = 7\nfail_fast = true\ntime_limit = 1.5").expect("a file");
        let test = test(&options(&format!("--nodes 4 --leave-broken --config {}", file.display()))).expect("a plan");
        assert_eq!((test.nodes, test.rate, test.time_limit_ms, test.concurrency), (4, Some(7.0), 1500, 10));
        assert_eq!((test.fail_fast, test.leave_broken, test.beyond_contract), (true, true, false));
    }
}
