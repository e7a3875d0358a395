//! Deterministic runs: the whole runner works inside of a simulation, with its clients and nemeses.
//!
//! Three processes of this program take part. The caller of [`run`] saves the inputs, and starts the second one. That one
//! [supervises](supervise) the simulation, and copies the run's folder out of it in the end. The third one is the first
//! program [inside], and runs the test as usual. Its checkers count steps and not time, so they can work there, too.

pub mod cpu;
mod environment;
mod host;
mod inputs;
mod inside;
mod job;
mod lack;
mod launch;
mod outside;
pub mod pack;
mod project;
mod record;
mod setups;
mod stopped;
mod supervisor;

pub use inside::inside;
pub use launch::{Launch, Variation};
pub use outside::{Simulated, run, run_with_rules};
pub use record::{Record, first_difference, have_same_history};
pub use setups::Setups;
pub use simulator::START_NS;
pub use stopped::StoppedNode;
pub use supervisor::supervise;

use crate::{
    marks::Marks,
    runner::{RunEvent, SetupProgress},
};
pub use job::Job;
use serde::{Deserialize, Serialize};
use std::io::{self, Write};

/// The command of this program that calls [`supervise`] if it gets a run's folder, and [`inside()`] otherwise.
pub const COMMAND: &str = "simulate";

/// The paths in each simulation. They are fixed, so that the real ones are no inputs.
const FOLDER: &str = "/tmp/.whitewater";
const PROGRAM: &str = "/tmp/.whitewater/whitewater";
const JOB: &str = "/tmp/.whitewater/job.json";
const SETUPS: &str = "/tmp/.whitewater/setups";
const RUNS: &str = "/tmp/.whitewater/runs";
/// Each simulation gets these folders from the kernel.
const OF_KERNEL: [&str; 3] = ["/proc", "/sys", "/dev"];

/// Asks a replay for its timeline.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Request {
    pub marks: Marks,
    /// See [`simulator::timeline::Recording::waits_at`].
    pub waits_at: Option<u64>,
    #[serde(default)]
    pub has_packets: bool,
}

/// A line on the standard output of the second or the third process.
#[derive(Serialize, Deserialize)]
enum Message {
    /// An event, with its virtual time since the start.
    Event(Box<RunEvent>, std::time::Duration),
    Setup(SetupProgress),
    /// The run has no results, for this reason, and with this exit code.
    Failed(i32, String),
    /// The simulator cannot go on, for this reason.
    SimulatorFailed(String),
    Stopped,
}

impl Message {
    fn send(&self) {
        let line = serde_json::to_string(self).unwrap_or_default() + "\n";
        let _caller_has_ended = io::stdout().write_all(line.as_bytes());
    }
}
