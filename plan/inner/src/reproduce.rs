//! The command that repeats a test.

use crate::{
    config::{self, Span, SpanRange},
    registry,
    system_defaults::SystemDefaults,
    system_file, times,
};
use node::server::ByteSize;
use std::{collections::BTreeMap, path::PathBuf, time::Duration};
use whitewater_engine::nemesis;
use whitewater_model::{
    features,
    shell::quote,
    test::{NetworkKind, Pacing, RunSpec, User},
};

/// The settings that the command for repeating a test always contains, even at their defaults.
const ALWAYS: [&str; 3] = ["nodes", "concurrency", "rate"];

/// Returns the command that repeats a test. It contains every setting that matters, including those from a
/// configuration file.
pub fn reproduce(test: &RunSpec, faults: &str) -> String {
    let defaults = SystemDefaults::of_system(&test.system, test.system_file.as_ref()).unwrap_or_default();
    command(test, faults, |name| defaults.has(test.variant.as_deref(), name))
}

/// Returns that command. A setting that is in a file is always written, because the built-in default does not apply.
pub(crate) fn command(test: &RunSpec, faults: &str, is_in_file: impl Fn(&str) -> bool) -> String {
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
    let profile = system_file::profile(test);
    let has_fixed_times = profile.as_ref().is_ok_and(|profile| profile.has_fixed_times);
    let features = match test.features.join(",") {
        names if names.is_empty() && profile.is_ok_and(|it| !it.features.is_empty()) => features::NONE.to_owned(),
        names => names,
    };
    let fail_over = (!has_fixed_times).then(|| test.fail_over());
    let unless_usual =
        |name, usual: Duration, ms: u64| (name, unless(usual.as_millis() == ms.into() && !is_in_file(name), ms));
    // The faults of a schedule have their own targets.
    let drawn = |name: &Option<String>| name.clone().filter(|_| !faults.starts_with("--schedule")).unwrap_or_default();
    let settings = [
        ("system", system),
        ("commands", test.commands.as_ref().map(|it| it.folder.display().to_string()).unwrap_or_default()),
        ("variant", test.variant.clone().unwrap_or_default()),
        ("features", features),
        ("transactions", test.transactions.as_ref().map(|it| it.folder.display().to_string()).unwrap_or_default()),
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
        ("value_bytes", test.value_bytes.map(|bytes| ByteSize(bytes).to_string()).unwrap_or_default()),
        ("time_limit", unless(test.pacing == Some(Pacing::Open), test.time_limit_ms)),
        ("end_after_faults", test.end_after_faults_ms.map(time).unwrap_or_default()),
        ("nemesis_interval", unless(test.pacing.is_some(), test.nemesis_interval_ms)),
        ("nemesis_duration", test.nemesis_duration_ms.map(|ms| unless(test.pacing.is_some(), ms)).unwrap_or_default()),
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
        ("deterministic", test.deterministic.to_string()),
        ("start_time", test.start_time.map(String::from).unwrap_or_default()),
        ("user", test.user.map_or("", User::name).to_owned()),
        ("may_lose_commits", test.may_lose_commits.to_string()),
        ("beyond_contract", test.beyond_contract.to_string()),
        ("leave_broken", test.leave_broken.to_string()),
        ("faults_at_start", test.faults_at_start.to_string()),
        ("require_assertions", test.requires_assertions.to_string()),
        ("fail_fast", test.fail_fast.to_string()),
    ];
    let is_needed = |(name, value): &(&str, String)| {
        let is_always = ALWAYS.contains(name) && (*name == "nodes" || !test.checks_only_health())
            || is_in_file(name) && value != "false";
        !value.is_empty() && (is_always || config::DEFAULTS.get(*name) != Some(value))
    };
    let options: String = settings.into_iter().filter(is_needed).map(|(name, value)| option(name, &value)).collect();
    format!("{} test --workload {} {faults}{options}", start_command(), test.workload)
}

/// Returns a setting as an option of a command, with a space before it. A flag has no value.
pub fn option(name: &str, value: &str) -> String {
    let name = name.replace('_', "-");
    if value == "true" { format!(" --{name}") } else { format!(" --{name} {}", quote(value)) }
}

/// Returns the command with which the user started this program: that of Cargo, or the program's name.
pub fn start_command() -> &'static str {
    // A test or a script of another package inherits the variables of Cargo, but `cargo run` would start that package.
    let is_own_package = std::env::var_os("CARGO_PKG_NAME").is_some_and(|name| name == "whitewater");
    match (is_own_package && std::env::var_os("CARGO").is_some(), cfg!(debug_assertions)) {
        (true, true) => "cargo run --",
        (true, false) => "cargo run --release --",
        (false, _) => "whitewater",
    }
}

/// Returns the options that give the drawn faults of a test.
pub(crate) fn nemeses(test: &RunSpec) -> String {
    let nemesis = match test.nemesis.join(",") {
        _ if test.swarm => registry::SWARM.to_owned(),
        _ if nemesis::are_all(&test.nemesis) => registry::ALL.to_owned(),
        names if names.is_empty() => registry::NONE.to_owned(),
        names => names,
    };
    match &test.skip_faults[..] {
        [] => format!("--nemesis {nemesis}"),
        kinds => format!("--nemesis {nemesis} --skip-faults {}", kinds.join(",")),
    }
}
