//! Runs on virtual time. The load of the machine cannot change them, so each has one exit code and no second try.
//!
//! Each build of the program gives a seed another run. So a test needs faults that show its rule with any seed.

use super::{assert_exit, notices::skipped, run_once, stdout, whitewater};
use std::{env, path::Path, process::Output, sync::LazyLock};

const MUST_SIMULATE: &str = "WHITEWATER_MUST_SIMULATE";

/// Runs `test` or `test-all` in a simulation, and demands this exit code.
#[track_caller]
pub fn simulate(arguments: &str, out: &Path, code: i32) -> Output {
    assert!(arguments.contains("--seed "), "a simulation needs a fixed seed: {arguments}");
    let output = run_once(&format!("{arguments} --deterministic"), out);
    assert_exit(&output, code);
    output
}

/// Skips the rest of a test on a machine that allows no simulation.
macro_rules! needs_simulator {
    () => {
        if !$crate::simulation::can_simulate() {
            return;
        }
    };
}
pub(crate) use needs_simulator;

pub fn can_simulate() -> bool {
    static IS_ALLOWED: LazyLock<bool> = LazyLock::new(|| {
        let output = whitewater().arg("doctor").output().expect("the program starts");
        stdout(&output)
            .lines()
            .any(|line| line.strip_prefix("ok ").is_some_and(|need| need.trim().starts_with("simulations")))
    });
    if !*IS_ALLOWED {
        let reason = "this machine allows no simulation; `whitewater doctor` says why";
        assert!(env::var_os(MUST_SIMULATE).is_none(), "{MUST_SIMULATE} is set, but {reason}");
        skipped(reason);
    }
    *IS_ALLOWED
}
