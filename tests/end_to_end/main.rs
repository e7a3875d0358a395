//! End-to-end tests of the program, with real and simulated clusters, faults and exit codes.

mod acceptance;
mod aftermath;
mod aiming;
mod answers;
mod applications;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod as_before;
mod assertions;
mod bad_input;
mod bench;
mod black_box;
mod blame;
mod browser;
mod bugs;
mod check;
mod clients;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod clocks;
mod comebacks;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod commands;
mod compare;
mod coordination;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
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
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod excuses;
mod exemptions;
mod explain;
mod explained_runs;
mod fail_fast;
mod fail_overs;
mod file_systems;
mod first_screen;
mod folder;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod guides;
mod help;
mod hooks;
mod hosts;
mod identity;
mod inside_faults;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod kafka;
mod kept_setups;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod layouts;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod leases;
mod log;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod lost_writes;
mod machine;
mod maelstrom;
mod manual;
mod many_machines;
mod matrix;
mod membership;
mod network;
mod nodes;
mod notices;
mod own_system;
mod paths;
mod processes;
mod promises;
mod quoting;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod races;
mod raft_messages;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod reboots;
mod replicas;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod requested;
mod restarts;
mod retry;
mod rolling;
mod runs;
mod rust_library;
mod sandbox;
mod schedules;
mod search;
mod serve;
mod services;
mod shrink;
mod shutdowns;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod simulated_calls;
mod simulation;
mod small_system;
mod snapshots;
mod sql;
mod stacks;
mod starts;
mod stops;
mod systems;
mod transactions;
mod up;
mod workloads;
mod works_again;

use folder::{Folder, folder, folder_in_memory};
use retry::run;
use simulation::{needs_simulator, simulate};
use std::{
    env,
    path::{Path, PathBuf},
    process::{Command, Output},
};

const PROVED_NOTHING: i32 = 4;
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
    command.args(with_details(arguments)).arg("--out").arg(out);
    if arguments.starts_with("test ") && !arguments.contains("--rate ") {
        command.args(["--rate", "150"]);
    }
    command.output().expect("the program starts")
}

/// Splits arguments, and adds `--verbose` if the command has it. Most tests look for evidence that only this option prints.
fn with_details(arguments: &str) -> Vec<&str> {
    let mut words = Vec::from_iter(arguments.split_whitespace());
    if matches!(words.first(), Some(&("test" | "search" | "explain" | "replay"))) {
        words.insert(1, "--verbose");
    }
    words
}

/// Writes a schedule into a folder, and returns the option that names it. The faults are inline tables of TOML.
fn schedule(faults: &str, folder: &Path) -> String {
    let file = folder.join("faults.toml");
    std::fs::write(&file, format!("version = 1\nfaults = [{faults}]")).expect("a file");
    format!("--schedule {}", file.display())
}

#[track_caller]
fn assert_exit(output: &Output, code: i32) {
    assert_eq!(output.status.code(), Some(code), "{}\n{}", stdout(output), stderr(output));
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
