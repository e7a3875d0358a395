//! The errors of a run.

use crate::{
    machine::Mend,
    store::{RunDir, save_json},
    world::WorldError,
};
use serde::Serialize;
use std::{io, path::PathBuf};
use tokio::task::JoinError;

/// The reason why a run has no results, or results for only a part of it. Except for [`RunError::Refused`], it is a
/// failure of the harness or the machine.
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
    #[error(transparent)]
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

pub(super) fn save(path: PathBuf, value: &impl Serialize) -> Result<(), RunError> {
    save_json(&path, value).map_err(|error| RunError::Io { path, error })
}
