//! The errors of a run.

use crate::{
    crash::status_name,
    machine::Mend,
    mask::plain,
    store::{RunDir, save_json},
    verdict::{NoStart, error_of_server, reported_error},
    world::WorldError,
};
use nix::sys::signal::Signal;
use serde::Serialize;
use std::{io, os::unix::process::ExitStatusExt, path::PathBuf};
use tokio::task::JoinError;

/// The reason why a run has no results, or results for only a part of it. Except for [`RunError::Refused`] and for
/// a node that does not start, it is a failure of the harness or the machine.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A file or directory of the run cannot be written.
    #[error("{path}: {}", Mend(.error))]
    Io {
        /// The path of the file or directory.
        path: PathBuf,
        error: io::Error,
    },
    /// A directory of the run was deleted or moved, and with it the data of the nodes.
    #[error(
        "{path}: deleted or moved while the run lasted, and with it what the nodes had stored; so there is no verdict"
    )]
    Deleted {
        /// The original path of the directory.
        path: PathBuf,
    },
    /// The system under test lacks something that the test needs, or its description is wrong.
    #[error("{0}")]
    Refused(String),
    /// The nodes cannot be started.
    #[error("{}", with_headline(.0))]
    Cluster(#[from] WorldError),
    /// The monotonic clock cannot be read.
    #[error("the machine's monotonic clock cannot be read: {0}")]
    Clock(nix::Error),
    /// The harness panicked.
    #[error("the harness panicked: {0}")]
    Panic(String),
    /// A checker panicked.
    #[error("judging failed: {0}")]
    Judging(JoinError),
}

impl RunError {
    /// Converts an error of the client processes: either the history could not be written, or a process panicked.
    pub(super) fn of_clients(run: &RunDir, error: io::Error) -> RunError {
        match error.get_ref().and_then(|inner| inner.downcast_ref::<JoinError>()) {
            Some(panicked) => RunError::Panic(panicked.to_string()),
            None => RunError::Io { path: run.history(), error },
        }
    }
}

/// Returns `None` unless the system's own programs have kept the cluster from starting.
pub(super) fn no_start(error: &WorldError) -> Option<NoStart> {
    let lines = |output: &str| Vec::from_iter(output.lines().map(plain));
    let (node, error) = match error {
        // The kernel ends a process so if the machine has no memory left.
        WorldError::Ended { status: Some(status), .. } if status.signal() == Some(Signal::SIGKILL as i32) => {
            return None;
        }
        WorldError::Ended { node, status, stderr } => {
            (node, error_of_server(&lines(stderr), &status.map(status_name).unwrap_or_default()))
        }
        WorldError::NotAnswering { node, stderr, .. } | WorldError::NotReady { node, stderr, .. } => {
            (node, reported_error(&lines(stderr), ""))
        }
        WorldError::NotPrepared { .. } | WorldError::Protocol(_) => return Some(NoStart { error: None }),
        _ => return None,
    };
    Some(NoStart { error: error.map(|error| format!("{node} did not start: {error}")) })
}

fn with_headline(error: &WorldError) -> String {
    match no_start(error).and_then(|no_start| no_start.error) {
        Some(headline) => format!("{headline}\n{error}"),
        None => error.to_string(),
    }
}

pub(super) fn save(path: PathBuf, value: &impl Serialize) -> Result<(), RunError> {
    save_json(&path, value).map_err(|error| RunError::Io { path, error })
}
