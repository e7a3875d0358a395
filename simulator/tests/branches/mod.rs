//! Compares the branches of small programs with their cold runs.

mod machine;

use super::{PYTHON, can_simulate, skip};
use simulator::branch::Tree;
use std::process::Command;

/// The programs set up their state, rest from 0 to 2 s, and then print and destroy that state.
const CHECKPOINTS_MS: &str = "0 1000";
/// One saves each checkpoint, and one more starts from each.
const RUNS: usize = 4;

/// Returns the standard output and error of a function in a file of this folder.
fn run(file: &str, function: &str, has_checkpoints: bool) -> [String; 2] {
    run_below(&[], file, function, has_checkpoints)
}

/// `wrapper` has further arguments of unshare(1), which may end with a program that starts the simulator.
fn run_below(wrapper: &[&str], file: &str, function: &str, has_checkpoints: bool) -> [String; 2] {
    let mut command = Command::new("unshare");
    command.args(["--map-current-user", "--keep-caps"]).args(wrapper);
    command.args([env!("CARGO_BIN_EXE_simulator"), "1", PYTHON, "-uB"]);
    command.arg(format!("{}/tests/branches/{file}.py", env!("CARGO_MANIFEST_DIR"))).arg(function);
    command.envs(has_checkpoints.then_some(("SIMULATOR_CHECKPOINTS", CHECKPOINTS_MS)));
    let output = command.output().expect("unshare is installed");
    [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned())
}

fn can_branch() -> bool {
    can_simulate() && Tree::check_machine().inspect_err(|reason| skip(&reason.0)).is_ok()
}

fn compare(file: &str, function: &str) {
    if can_branch() {
        let cold = run(file, function, false);
        assert!(cold[1].starts_with("Exited(0)") && !cold[0].is_empty(), "{cold:?}");
        assert_eq!(run(file, function, true), cold.map(|text| text.repeat(RUNS)));
    }
}

/// Defines a module for a file, with a test for each of its functions.
macro_rules! programs {
    ($file:ident: $($function:ident)*) => {
        mod $file {$(
            #[test]
            fn $function() {
                super::compare(stringify!($file), stringify!($function));
            }
        )*}
    };
}

programs!(processes: threads signals children sessions subreaper memory segments);
programs!(descriptors: numbers pipes unix_sockets network epoll locks);
programs!(files: names contents unnamed mounts volume_without_disk nodes_with_own_folders);

#[test]
fn files_that_cannot_be_restored_are_named() {
    if can_branch() {
        for (function, reason) in [
            ("private_map", "/var/tmp/files/code is mapped by a program"),
            ("other_file_system", "/var/tmp/files/other has a new file system of the type ramfs"),
            ("old_listing", "the old call `getdents`"),
        ] {
            let [_, error] = run("files", function, true);
            assert!(error.contains(reason), "{error}");
        }
    }
}

#[test]
fn a_state_that_cannot_be_saved_is_named_and_the_attempts_leave_no_trace() {
    if can_branch() {
        let [cold, tried] = [false, true].map(|has_checkpoints| run("processes", "semaphores", has_checkpoints));
        assert!(cold[1].starts_with("Exited(0)") && tried[1].starts_with(&cold[1]), "{cold:?} {tried:?}");
        assert!(tried[1].contains("a program uses its semaphores"), "{tried:?}");
    }
}

#[test]
fn a_program_with_a_pseudoterminal_is_left_to_a_cold_run() {
    if can_branch() {
        let [_, error] = run("processes", "terminal", true);
        assert!(error.contains("`python3` uses a pseudoterminal") && !error.contains("Exited"), "{error}");
    }
}
