//! The record of when the main process of a node started, was stopped, continued and ended.

use crate::history::ProcessState;
use nix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};
use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::Path,
    time::Duration,
};

/// A line of the record. `Running` is written before the process runs, and the other states after they were reached. So
/// the process certainly did not run from another state to the next `Running`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateChange {
    /// The time, in ns of the machine's monotonic clock.
    pub t: u64,
    pub state: ProcessState,
}

impl StateChange {
    /// Appends a line with the present time.
    pub(crate) fn append(path: &Path, state: ProcessState) -> io::Result<()> {
        let now = Duration::from(clock_gettime(ClockId::CLOCK_MONOTONIC)?);
        let line = serde_json::to_string(&StateChange { t: u64::try_from(now.as_nanos()).unwrap_or(u64::MAX), state })?;
        OpenOptions::new().create(true).append(true).open(path)?.write_all(format!("{line}\n").as_bytes())
    }

    /// Returns the lines that can be read. The runs of earlier versions have none.
    pub fn read(path: &Path) -> Vec<StateChange> {
        let bytes = fs::read(path).unwrap_or_default();
        bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
    }
}
