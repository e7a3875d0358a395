//! Runs a test of a cluster as part of a Rust test.
//!
//! Only a process with a single thread can enter a sandbox, and the nodes of Whitewater's own store are processes of the
//! program `whitewater`. A Rust test has many threads, and that program need not be installed. But the executable of the
//! test contains this library, and so the whole program. With a variable in its environment, it becomes that program
//! before its own `main` begins.

use crate::program;
use nix::sys::{
    prctl,
    signal::{SigHandler, Signal, signal},
};
use std::{
    env,
    process::{self, Command},
};

const IS_PROGRAM: &str = "WHITEWATER_IS_THIS_PROGRAM";

/// Runs a test with these options of `whitewater test`, quoted as in a shell. Relative paths begin at the folder of the
/// package.
///
/// # Panics
/// If the verdict is not valid. The message contains the violations and the path of the report.
#[track_caller]
pub fn test(options: &str) {
    let test = || {
        let mut command = Command::new(env::current_exe()?);
        command.arg("test").args(whitewater_model::shell::split(options)).env(IS_PROGRAM, "1");
        // The command that repeats the test is not one of the package.
        command.env_remove("CARGO").output()
    };
    let output = test().unwrap_or_else(|error| panic!("the test does not start: {error}"));
    let [summary, messages] = [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
    print!("{messages}");
    if output.status.success() {
        print!("{summary}");
    } else {
        panic!("whitewater test {options} ({})\n\n{summary}", output.status);
    }
}

/// The C library calls the functions in this section before `main`.
#[used]
#[allow(unsafe_code)]
#[unsafe(link_section = ".init_array")]
static BEFORE_MAIN: extern "C" fn() = before_main;

#[allow(unsafe_code)]
extern "C" fn before_main() {
    if env::var_os(IS_PROGRAM).is_none() {
        return;
    }
    // If the test is killed, the cluster must end, too. A node of the cluster has a signal already.
    if prctl::get_pdeathsig().is_ok_and(|signal| signal.is_none()) {
        let _ = prctl::set_pdeathsig(Signal::SIGTERM);
    }
    // SAFETY: the process has no other thread yet. Rust does the same before it calls `main`, so that a closed pipe is an
    // error and no signal.
    let _ = unsafe { signal(Signal::SIGPIPE, SigHandler::SigIgn) };
    process::exit(program::run().into());
}
