//! The record of when the main process of a node started, was stopped, continued and ended.

use crate::{history::ProcessState, machine::monotonic_ns};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::Path,
};

/// A line of the record. `Running` is written before the process runs, and the other states after they were reached. So
/// the process certainly did not run from another state to the next `Running`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateChange {
    /// The time, in ns of the machine's monotonic clock.
    pub t: u64,
    pub state: ProcessState,
}

/// The line of a start. It also says at which offsets the output of the new process begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputStart {
    #[serde(flatten)]
    pub change: StateChange,
    pub stdout: u64,
    pub stderr: u64,
}

impl OutputStart {
    pub(crate) fn append(path: &Path, stdout: u64, stderr: u64) -> io::Result<()> {
        append_line(path, &OutputStart { change: StateChange::now(ProcessState::Running), stdout, stderr })
    }

    pub fn read(path: &Path) -> Vec<OutputStart> {
        read_lines(path)
    }
}

impl StateChange {
    fn now(state: ProcessState) -> StateChange {
        StateChange { t: monotonic_ns(), state }
    }

    /// Appends a line with the present time.
    pub(crate) fn append(path: &Path, state: ProcessState) -> io::Result<()> {
        append_line(path, &StateChange::now(state))
    }

    /// Returns the lines that can be read. The runs of earlier versions have none.
    pub fn read(path: &Path) -> Vec<StateChange> {
        read_lines(path)
    }
}

fn append_line(path: &Path, line: &impl Serialize) -> io::Result<()> {
    let line = serde_json::to_string(line)?;
    OpenOptions::new().create(true).append(true).open(path)?.write_all(format!("{line}\n").as_bytes())
}

fn read_lines<T: DeserializeOwned>(path: &Path) -> Vec<T> {
    let bytes = fs::read(path).unwrap_or_default();
    bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
}
