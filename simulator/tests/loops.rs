//! Runs the loops of `loops.c` in the simulator. Each test limits virtual times and numbers of calls, never real time.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/loops.c");
const DIRECTORY: &str = env!("CARGO_TARGET_TMPDIR");

#[derive(Debug, PartialEq)]
struct Run {
    /// The number that the loop prints.
    result: i64,
    calls: u64,
    seconds: f64,
    /// The last line of the simulator, with the fingerprint.
    summary: String,
}

/// Each test has a program of its own, because tests run at the same time.
fn compile(test: &str, option: &str) -> PathBuf {
    let name = format!("loops-{test}{option}");
    let mut compiler = Command::new("cc");
    compiler.current_dir(DIRECTORY).args([option, "-pthread", SOURCE, "-o", &name]);
    assert!(compiler.status().expect("a C compiler is installed").success());
    Path::new(".").join(name)
}

fn simulate(program: &Path, name: &str) -> Run {
    let mut command = Command::new("unshare");
    command.current_dir(DIRECTORY).args(["--map-current-user", "--keep-caps", env!("CARGO_BIN_EXE_simulator"), "1"]);
    // Each folder that Cargo puts there costs calls.
    command.env_remove("LD_LIBRARY_PATH");
    let output = command.arg(program).arg(name).output().expect("unshare is installed");
    let summary = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{name}: {summary}");
    let words = Vec::from_iter(summary.split(' '));
    let result = String::from_utf8_lossy(&output.stdout).trim().parse().unwrap();
    Run { result, calls: words[2].parse().unwrap(), seconds: words[5].parse().unwrap(), summary }
}

fn simulate_twice(program: &Path, name: &str) -> Run {
    let run = simulate(program, name);
    assert!(!run.summary.contains("not exact"), "{name}: {run:?}");
    assert_eq!(simulate(program, name), run, "{name}");
    run
}

#[test]
#[ignore = "needs a sandbox"]
fn a_loop_that_waits_for_a_thread_counts_the_same_rounds_in_each_run() {
    for program in ["-O0", "-O2"].map(|optimization| compile("count", optimization)) {
        for name in [
            "count_in_register",
            "count_in_32_bits",
            "count_with_remains",
            "count_in_memory",
            "count_down_from_far",
            "count_around_lock",
            "count_with_spinlock",
            "count_with_inner_loop",
        ] {
            let run = simulate_twice(&program, name);
            assert!(run.result > 0 && run.seconds < 0.3, "{name}: {run:?}");
        }
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_loop_that_ends_by_itself_keeps_its_result_and_takes_no_time() {
    for program in ["-O0", "-O2"].map(|optimization| compile("compute", optimization)) {
        for (name, result) in [("count_to_limit", 700_000_001), ("count_rare_rounds", 3), ("delay", 3_000_000_000_000)]
        {
            let run = simulate_twice(&program, name);
            assert!(run.result == result && run.seconds < 0.001, "{name}: {run:?}");
        }
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_loop_that_measures_its_speed_ends_after_little_work() {
    let program = compile("measure", "-O2");
    for name in ["estimate_by_clock", "estimate_by_cycles", "double_by_clock", "double_by_cycles"] {
        let run = simulate_twice(&program, name);
        assert!(run.result < 100_000 && run.seconds < 0.05, "{name}: {run:?}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn calls_that_make_progress_get_no_pauses() {
    let program = compile("progress", "-O2");
    for name in ["scan_by_read", "scan_by_pread_and_poll", "look_up_records", "scan_directory", "take_turns"] {
        let run = simulate(&program, name);
        assert!(run.calls > 50_000 && run.seconds < 0.1, "{name}: {run:?}");
    }
    assert_eq!(simulate(&program, "check_deadline").result, 2_000_000);
    // Only the polls of the first block are delayed. With delays in each block, the loop would take two minutes.
    let run = simulate(&program, "scan_by_block_and_poll");
    assert!(run.result == 60_000 && run.seconds < 1.0, "{run:?}");
}

#[test]
#[ignore = "needs a sandbox"]
fn time_passes_for_a_loop_that_polls_or_prints() {
    let program = compile("poll", "-O2");
    for (name, calls_max) in [
        ("reread_file", 60_000),
        ("print_errors", 110_000),
        ("repeat_error", 15_000),
        ("watch_clock", 10_000),
        ("watch_cycles", 100),
    ] {
        let run = simulate_twice(&program, name);
        assert!(run.calls < calls_max && run.seconds >= 2.0, "{name}: {run:?}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn sleeps_take_as_long_as_on_linux_until_their_process_is_idle() {
    let program = compile("sleep", "-O2");
    for (name, microseconds) in [
        ("brief_sleeps", 60..70),
        ("longer_sleeps", 250..360),
        ("idle_sleeps", 550..560),
        ("sleeps_after_work_of_another_thread", 60..70),
    ] {
        let run = simulate(&program, name);
        assert!(microseconds.contains(&run.result), "{name}: {run:?}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn only_the_monitor_of_go_gets_longer_sleeps_at_once() {
    let [in_go, in_c] = ["-DAS_GO", "-O2"].map(|option| simulate(&compile("monitor", option), "monitor"));
    assert!(in_go.calls < 1000 && in_c.calls > 3000, "{in_go:?} {in_c:?}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_thread_that_has_to_be_stopped_anywhere_is_named() {
    let Run { summary, .. } = simulate(&compile("name", "-O2"), "shuffle");
    let warning = "(`shuffler`) of `loops-name-O2` ran for 20 s without a system call, at offset 0x";
    assert!(summary.contains(warning) && summary.contains("/loops-name-O2, "), "{summary}");
}

#[test]
#[ignore = "needs a sandbox"]
fn random_numbers_of_the_cpu_repeat() {
    assert_ne!(simulate_twice(&compile("draw", "-O2"), "draw_from_cpu").result, 0);
}
