//! Failures of Whitewater's own parts. What a node does after one says nothing about the system.

use crate::machine::Mend;
use std::{fmt, io, sync::OnceLock, time::Instant};

/// The job in which Whitewater has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Part {
    /// Serving the disk of a node, or restoring it after a power failure.
    Disk,
    /// Writing the output of a program to its file.
    Output,
    /// Writing the assertions of a program to their file.
    Assertions,
    /// Starting a program.
    Start,
    /// Tracing a program of an image, which ends with its tracer.
    #[doc(hidden)]
    Tracer,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OwnFailure {
    pub part: Part,
    /// The node that may have felt it; `None` if any program may have.
    pub node: Option<String>,
    pub time: Instant,
    /// The error of the machine, with advice.
    pub error: String,
}

impl fmt::Display for OwnFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let job = match self.part {
            Part::Disk => "serve the disk",
            Part::Output => "save the output",
            Part::Assertions => "save the assertions",
            Part::Start => "start a program",
            Part::Tracer => "trace a program",
        };
        let node = self.node.as_ref().map(|node| format!(" of {node}")).unwrap_or_default();
        write!(f, "Whitewater failed to {job}{node}: {}", self.error)
    }
}

/// The first error of a part. Later ones mostly follow from it.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct FirstError(OnceLock<(Instant, String)>);

impl FirstError {
    pub fn note(&self, error: &io::Error) {
        self.0.get_or_init(|| (Instant::now(), Mend(error).to_string()));
    }

    pub fn failure(&self, part: Part, node: Option<&str>) -> Option<OwnFailure> {
        let (time, error) = self.0.get()?.clone();
        Some(OwnFailure { part, node: node.map(str::to_owned), time, error })
    }
}
