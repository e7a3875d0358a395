//! Client programs that wait for their next client. A start costs as much CPU time as hundreds of operations.

use super::running::Program;
use crate::lock;
use std::sync::Mutex;

/// The greatest number of idle programs at a node. Each has memory, and may have a connection.
const PROGRAMS_MAX: usize = 4;

/// The idle programs of one node. Each has answered all of its requests.
#[derive(Default)]
pub(crate) struct IdlePrograms(Mutex<Vec<Program>>);

impl IdlePrograms {
    /// Adds a program, and kills the oldest one if there are too many.
    pub(super) fn add(&self, program: Program) {
        let mut programs = lock(&self.0);
        if programs.len() == PROGRAMS_MAX {
            programs.remove(0);
        }
        programs.push(program);
    }

    /// Kills all programs.
    pub fn clear(&self) {
        lock(&self.0).clear();
    }

    /// Removes and returns the newest program that still runs.
    pub(super) fn take(&self) -> Option<Program> {
        let mut programs = lock(&self.0);
        std::iter::from_fn(|| programs.pop()).find_map(Program::if_running)
    }
}
