//! The states of a node's process.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The state of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProcessState {
    /// The process was never started.
    NotStarted,
    /// The process is running, or ready to run.
    Running,
    /// All threads of the process are stopped by a signal.
    Stopped,
    Dead,
}

impl fmt::Display for ProcessState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ProcessState::NotStarted => "not started",
            ProcessState::Running => "running",
            ProcessState::Stopped => "stopped",
            ProcessState::Dead => "dead",
        })
    }
}
