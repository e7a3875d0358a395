//! The ways in which a node's process can end.

use nix::sys::signal::Signal;
use std::{os::unix::process::ExitStatusExt, process::ExitStatus, time::Instant};

/// A process that ended because of the harness or one of its faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ended {
    pub node: String,
    pub pid: u32,
    pub status: ExitStatus,
    /// Whether the harness killed the process.
    pub is_killed: bool,
}

/// The way in which a fault makes a process end by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnEnd {
    /// By SIGKILL, as after a power failure.
    Killed,
    /// With an exit code other than 0, because the node cannot continue.
    Failed,
}

/// The end of a node's process that neither the harness nor a fault has caused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnexpectedExit {
    pub node: String,
    pub status: ExitStatus,
    /// The last lines that the node has printed since it was started.
    pub last_output: String,
    /// When the harness noticed the end.
    pub noticed: Instant,
}

impl UnexpectedExit {
    pub fn summary(&self) -> String {
        format!("node {} ended by itself: {}", self.node, self.status)
    }

    /// Returns whether the process was ended by a signal that comes from the kernel when memory runs out, from another
    /// program, or from a user.
    pub fn is_from_outside(&self) -> bool {
        let signals = [Signal::SIGKILL, Signal::SIGTERM, Signal::SIGHUP, Signal::SIGINT];
        signals.iter().any(|&signal| self.status.signal() == Some(signal as i32))
    }
}

/// The end of a node's process that no signal of the harness has caused, with the requests that it had got.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct ProcessEnd {
    pub pid: u32,
    pub exit: UnexpectedExit,
    pub was_asked_to_end: bool,
    /// Whether [`OwnEnd::Failed`] was expected.
    pub was_failure_expected: bool,
}

/// The crash of a process that a node has started by itself.
#[doc(hidden)]
pub struct ChildEnd {
    /// The process that the harness has started, and from which this one descends.
    pub root: u32,
    pub program: String,
    pub exit: UnexpectedExit,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_other_programs_end_has_not_ended_by_itself() {
        let from_outside = |status| {
            let (node, status, noticed) = ("n1".to_owned(), ExitStatus::from_raw(status), Instant::now());
            UnexpectedExit { node, status, last_output: String::new(), noticed }.is_from_outside()
        };
        assert!(from_outside(Signal::SIGKILL as i32) && from_outside(Signal::SIGTERM as i32));
        assert!(!from_outside(Signal::SIGABRT as i32) && !from_outside(0) && !from_outside(9 << 8));
    }
}

/// A process of a node, from its start to its end. In a container, the next one has the same ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct Life {
    pub pid: u32,
    /// How many processes have ended before it.
    pub number: usize,
}
