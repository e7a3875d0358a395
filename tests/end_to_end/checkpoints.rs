//! Tests of the pool of checkpoints, and of the commands that replay with it.

use super::{
    assert_exit,
    commands::machine,
    endings::{signal, wait_for},
    small_system::SmallSystem,
};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::{Value, json};
use std::{
    fs,
    io::{BufRead, BufReader},
    process::{Child, Stdio},
};
use whitewater_model::store::{RunDir, read_json};

const DIFFERS: &str = "a run with checkpoints was not the same as without them";
const BENCH: &str = "bench branches --system system.toml --seed 1 --nemesis kill,power --nemesis-interval 500ms \
    --time-limit 2s --rate 10 --format json";
/// Its output depends on all that has happened to its file.
const DRIVER: (&str, &str) = ("serial_driver_a", "echo $WHITEWATER_SEED >>log; cat log; sleep 0.2");

#[track_caller]
fn bench(system: &SmallSystem, options: &str, code: i32) -> Value {
    let output = system.command(&format!("{BENCH} {options}")).output().expect("the program starts");
    assert_exit(&output, code);
    serde_json::from_slice(&output.stdout).expect("JSON")
}

fn pairs(comparison: &Value) -> &[Value] {
    comparison["pairs"].as_array().expect("pairs")
}

fn branch_times(comparison: &Value) -> Vec<u64> {
    pairs(comparison).iter().filter_map(|pair| pair["start"]["branch"]["from_ns"].as_u64()).collect()
}

#[test]
#[ignore = "needs a sandbox"]
fn branches_equal_their_cold_runs_and_stay_within_the_limit_of_memory() {
    let system = machine("", &[DRIVER]);
    let free = bench(&system, "--branches 4", 0);
    let times = branch_times(&free);
    assert!(times.len() == 4 && 0 < times[0] && times[0] <= times[1] && times[2] == 0, "{free}");
    assert!(pairs(&free).iter().all(|pair| pair["cpu_s"].as_f64() > Some(0.0)), "{free}");

    let limit = free["peak_bytes"].as_u64().unwrap() * 2 / 3;
    let limited = bench(&system, &format!("--branches 4 --checkpoint-memory {limit}"), 0);
    assert!((1..=limit).contains(&limited["peak_bytes"].as_u64().unwrap()), "{limited}");

    let off = bench(&system, "--branches 1 --checkpoint-memory 0", 4);
    assert!(pairs(&off).iter().all(|pair| pair["start"] == "cold" && pair["no_checkpoint"].is_null()), "{off}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_start_that_cannot_be_saved_runs_cold_with_the_reason() {
    let writing = machine("node.setup = ['touch', 'REAL']", &[DRIVER]).file("real", "");
    let file = writing.folder().join("real").display().to_string();
    let unsupported = bench(&writing.replace("system.toml", "REAL", &file), "--branches 1", 4);
    let second = &pairs(&unsupported)[1];
    assert!(second["start"] == "cold" && second["no_checkpoint"].to_string().contains("real machine"), "{second}");

    let small = bench(&machine("", &[DRIVER]), "--branches 2 --checkpoint-memory 1KiB", 4);
    assert_eq!(Vec::from_iter(pairs(&small).iter().map(|pair| &pair["start"])), ["saving", "saving", "cold"]);
    assert!(pairs(&small).iter().all(|pair| pair["no_checkpoint"].to_string().contains("limit of memory")), "{small}");
}

/// Returns a benchmark that has checkpoints. Its standard error stays open.
fn with_checkpoints(system: &SmallSystem) -> Child {
    let mut command = system.command(&format!("{BENCH} --branches 10000"));
    command.env("WHITEWATER_MARK", system.folder()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the program starts");
    await_line(&mut child, " from ");
    child
}

#[track_caller]
fn await_line(child: &mut Child, part: &str) {
    let lines = BufReader::with_capacity(1, child.stderr.as_mut().unwrap()).lines();
    assert!(lines.map_while(Result::ok).take(100).any(|line| line.contains(part)), "no line has `{part}`");
}

/// Returns the processes that have inherited the mark of this system's benchmark, with their command lines.
fn processes(system: &SmallSystem) -> Vec<(Pid, String)> {
    let mark = format!("WHITEWATER_MARK={}\0", system.folder().display());
    let marked = |entry: fs::DirEntry| {
        let read = |name| Some(String::from_utf8_lossy(&fs::read(entry.path().join(name)).ok()?).into_owned());
        let pid = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?);
        read("environ")?.contains(&mark).then_some((pid, read("cmdline")?))
    };
    fs::read_dir("/proc").unwrap().flatten().filter_map(marked).collect()
}

#[test]
#[ignore = "needs a sandbox"]
fn no_process_or_mount_outlives_an_interrupted_or_killed_pool() {
    let system = machine("", &[DRIVER]);
    for (sent, code) in [(Signal::SIGINT, Some(130)), (Signal::SIGKILL, None)] {
        let child = with_checkpoints(&system);
        let before = processes(&system);
        signal(&child, sent);
        assert_eq!(child.wait_with_output().unwrap().status.code(), code);
        assert!(before.iter().any(|(_, command)| command.starts_with("/tmp/.whitewater/")), "{before:?}");
        wait_for("the end of all processes", || processes(&system).is_empty());
        let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap();
        assert!(!mounts.contains(system.folder().to_str().unwrap()), "{mounts}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_test_whose_tree_is_killed_runs_cold() {
    let system = machine("", &[DRIVER]);
    let mut child = with_checkpoints(&system);
    for (pid, _) in processes(&system).into_iter().filter(|(_, command)| command.contains("--tree")) {
        let _has_ended_with_its_parent = kill(pid, Signal::SIGKILL);
    }
    await_line(&mut child, "no checkpoint: the process with the checkpoints");
    signal(&child, Signal::SIGINT);
    let comparison: Value = serde_json::from_slice(&child.wait_with_output().unwrap().stdout).unwrap();
    assert!(pairs(&comparison).iter().all(|pair| pair["difference"].is_null()), "{comparison}");
    assert_eq!(pairs(&comparison).last().unwrap()["start"], "cold");
}

/// Returns a system whose check also fails in each branch, because it reads state that checkpoints miss: a restored runner is
/// no real child of the simulator.
fn failing_in_branches(driver: &str, condition: &str) -> SmallSystem {
    let check = format!("grep -qw 2 /proc/1/task/1/children && {condition} || {{ echo it is broken; exit 1; }}");
    machine("", &[("serial_driver_a", driver), ("eventually_a", &check)])
}

/// Returns a system whose check fails after a kill, and a run with a pause and a kill. Unlike a run of `test`, it has cues.
fn with_cued_run() -> (SmallSystem, &'static str) {
    let driver = "cd $WHITEWATER_NOTES; mkdir busy || touch cut; sleep 0.5; rmdir busy";
    let system = failing_in_branches(driver, "cd $WHITEWATER_NOTES && test ! -e cut").faults(&[
        "nemesis = 'pause', nodes = ['n1'], start = '100ms', duration = '50ms'",
        "nemesis = 'kill', nodes = ['n1'], start = '300ms', duration = '50ms'",
    ]);
    let options = "--system system.toml --schedule faults.toml --seed 1 --time-limit 2s --concurrency 2";
    assert!(system.run(&format!("bench branches {options} --branches 1"), 255).contains("DIFFERENT"));
    (system, "runs/branches/1/cold")
}

#[test]
#[ignore = "needs a sandbox"]
fn a_branch_that_passes_by_itself_makes_no_fault_needed() {
    let (system, run) = with_cued_run();
    // It always fails in a cold run. A branch fails only after the kill, and then has the fingerprint of its cold run.
    let check = "#!/bin/sh
        test ! -e $WHITEWATER_NOTES/cut && ! grep -qw 2 /proc/1/task/1/children || { echo it is broken; exit 1; }";
    let said = system.file("c/eventually_a", check).run(&format!("shrink {run} --jobs 1 --budget 1h"), 1);
    assert!(said.contains(DIFFERS) && said.contains("still happens with 0 faults"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_branch_that_fails_by_itself_hides_no_needed_fault() {
    let (system, run) = with_cued_run();
    let said = system.run(&format!("shrink {run} --jobs 1 --budget 1h"), 1);
    assert!(said.contains(DIFFERS) && said.contains("still happens with 1 fault"), "{said}");

    let said = system.run(&format!("explain {run} --budget 1h"), 0);
    let needed: Value = read_json(&RunDir::new(system.folder().join(run)).needed_faults()).unwrap();
    assert!(said.contains(DIFFERS) && needed["enough"] == json!([1]), "{needed}: {said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_branch_that_fails_by_itself_makes_no_lost_write_the_cause() {
    let driver = "test -e $WHITEWATER_NOTES/done || for file in a b ledger c; do echo 1 >$file; done
        touch $WHITEWATER_NOTES/done; sleep 0.2";
    let power = "nemesis = 'power', kind = 'whole', sync = 0, nodes = ['n1'], start = '300ms', duration = '100ms'";
    let system = failing_in_branches(driver, "test -s ledger").faults(&[power]);
    system.simulate("--schedule faults.toml --time-limit 1s", 1);
    let said = system.run("explain latest --budget 1h", 0);
    assert!(
        said.contains(DIFFERS) && said.contains("[LOST, the cause] write of 2 bytes at offset 0 to ledger"),
        "{said}"
    );
}
