//! End-to-end tests of the program, with real clusters, faults and exit codes.

mod acceptance;
mod aftermath;
mod aiming;
mod answers;
#[cfg(target_arch = "x86_64")]
mod assertions;
mod bad_input;
mod bench;
mod black_box;
mod blame;
mod bugs;
mod check;
mod clients;
#[cfg(target_arch = "x86_64")]
mod clocks;
mod comebacks;
#[cfg(target_arch = "x86_64")]
mod commands;
mod compare;
#[cfg(target_arch = "x86_64")]
mod crash_points;
mod described_system;
mod descriptions;
mod deterministic;
mod disks;
mod elsewhere;
mod endings;
mod events;
mod evidence;
mod examples;
#[cfg(target_arch = "x86_64")]
mod excuses;
mod explain;
mod fail_overs;
mod file_systems;
mod folder;
mod help;
mod hosts;
mod identity;
mod inside_faults;
#[cfg(target_arch = "x86_64")]
mod layouts;
#[cfg(target_arch = "x86_64")]
mod leases;
mod log;
#[cfg(target_arch = "x86_64")]
mod lost_writes;
mod machine;
mod maelstrom;
mod manual;
mod many_machines;
mod matrix;
mod membership;
mod network;
mod nodes;
mod own_system;
mod processes;
mod promises;
mod quoting;
#[cfg(target_arch = "x86_64")]
mod races;
mod raft_messages;
#[cfg(target_arch = "x86_64")]
mod reboots;
#[cfg(target_arch = "x86_64")]
mod restarts;
mod rolling;
mod runs;
mod rust_library;
mod sandbox;
mod schedules;
mod search;
mod serve;
mod shrink;
#[cfg(target_arch = "x86_64")]
mod simulated_calls;
mod small_system;
mod snapshots;
mod starts;
mod stops;
mod systems;
#[cfg(target_arch = "x86_64")]
mod tutorial;
mod up;
mod workloads;

use folder::{Folder, folder};
use std::{
    env,
    path::{Path, PathBuf},
    process::{Command, Output},
};

/// After this exit code, a run may be repeated. No run that accuses a correct system gets a second try.
const PROVED_NOTHING: i32 = 4;
const REPETITIONS_MAX: usize = 2;
/// The options of a test that lasts as long as the faults of its schedule do, however slow the machine is.
const ALL_FAULTS: &str = "--time-limit 2m --end-after-faults 500ms";

/// Returns a command that runs the program without colours.
fn whitewater() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_whitewater"));
    // A version manager may put a script before `python3` that needs a quarter of a second. Many clients of the tests start it.
    let path = env::var("PATH").unwrap_or_default();
    command.env("NO_COLOR", "1").env("PATH", format!("/usr/bin:{path}"));
    command
}

/// Runs the program with these arguments, separated by spaces, and an output folder. Clients send fewer requests than
/// by default, because several tests run on the machine at the same time.
fn run_once(arguments: &str, out: &Path) -> Output {
    let mut command = whitewater();
    command.args(arguments.split_whitespace()).arg("--out").arg(out);
    if arguments.starts_with("test ") && !arguments.contains("--rate ") {
        command.args(["--rate", "150"]);
    }
    command.output().expect("the program starts")
}

/// As [`run_once`], but repeats a test that proved nothing or met an overloaded machine, each time more slowly. On a busy machine, clients may get no
/// answer between two faults.
fn run(arguments: &str, out: &Path) -> Output {
    run_until(arguments, out, |_| true)
}

/// As [`run`] for a node with a seeded bug, which a short run on a busy machine may not show.
fn run_to_violation(arguments: &str, out: &Path) -> Output {
    run_until(arguments, out, |_| false)
}

/// As [`run`], and also repeats a valid test as long as its results have less evidence than `is_enough` demands.
fn run_until(arguments: &str, out: &Path, is_enough: impl Fn(&serde_json::Value) -> bool) -> Output {
    let entries = || Vec::from_iter(std::fs::read_dir(out).into_iter().flatten().flatten().map(|entry| entry.path()));
    let (older, mut arguments) = (entries(), arguments.to_owned());
    for _ in 0..REPETITIONS_MAX {
        let output = run_once(&arguments, out);
        let is_vain = match output.status.code() {
            Some(0) => {
                arguments.starts_with("test ") && out.join("latest").exists() && !is_enough(&results(&latest(out)))
            }
            _ => was_hindered(&output),
        };
        if !is_vain {
            return output;
        }
        for folder in entries().into_iter().filter(|entry| !older.contains(entry) && !entry.is_symlink()) {
            std::fs::remove_dir_all(folder).expect("the run can be removed");
        }
        arguments = slower(&arguments, output.status.code() == Some(2));
    }
    run_once(&arguments, out)
}

/// Returns whether a run has proved nothing, or has no verdict because the machine was overloaded.
fn was_hindered(output: &Output) -> bool {
    match output.status.code() {
        Some(2) => (stdout(output) + &stderr(output)).contains("overloaded"),
        code => code == Some(PROVED_NOTHING),
    }
}

/// Returns the arguments with three times the time limit, and three times the time between faults. An
/// overloaded machine needs longer election timeouts, too.
fn slower(arguments: &str, is_overloaded: bool) -> String {
    let mut words: Vec<String> = arguments.split_whitespace().map(str::to_owned).collect();
    for place in 1..words.len() {
        if ["--time-limit", "--nemesis-interval"].contains(&words[place - 1].as_str()) {
            let harness::span::Span(time) = words[place].parse().expect("a duration");
            words[place] = format!("{}ms", 3 * time.as_millis());
        }
    }
    if is_overloaded && arguments.starts_with("test") && !arguments.contains("--election-timeout") {
        words.push("--election-timeout 600ms..1200ms".to_owned());
    }
    words.join(" ")
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Returns the folder of the run to which `latest` points.
fn latest(out: &Path) -> PathBuf {
    std::fs::canonicalize(out.join("latest")).expect("`latest` links to a run")
}

/// Returns the results of a run.
fn results(run: &Path) -> serde_json::Value {
    let text = std::fs::read_to_string(run.join("results.json")).expect("the run has results");
    serde_json::from_str(&text).expect("the results are JSON")
}

/// Returns the command lines of the nodes whose files are in this folder.
fn processes_of(out: &Path) -> Vec<String> {
    let wanted = out.to_string_lossy().into_owned();
    let entries = std::fs::read_dir("/proc").expect("/proc is there").flatten();
    let commands = entries.filter_map(|entry| std::fs::read(entry.path().join("cmdline")).ok());
    let commands = commands.map(|bytes| String::from_utf8_lossy(&bytes).replace('\0', " "));
    commands.filter(|command| command.contains(" node ") && command.contains(&wanted)).collect()
}
