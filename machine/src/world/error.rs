//! Errors of operations on nodes and their processes.

use super::{ProcessState, sandbox::Obstacle};
use crate::{
    launch::CannotStart,
    machine::{Mend, Refused},
    net::NetError,
};
use std::{io, net::SocketAddr, path::PathBuf, process::ExitStatus, time::Duration};

/// The reason why an operation on a world or one of its nodes failed.
#[derive(Debug, thiserror::Error)]
pub enum WorldError {
    /// The network between the nodes could not be started.
    #[error(transparent)]
    Net(#[from] NetError),
    /// A proxy between clients and nodes could not listen.
    #[error("the proxies for clients cannot listen on the loopback address: {}", Mend(.0))]
    ClientProxies(io::Error),
    /// A port could not be reserved.
    #[error("{node}: cannot reserve a port on the loopback address: {}", Mend(.source))]
    Port {
        /// The node to which the port was to belong.
        node: String,
        source: io::Error,
    },
    /// The machine refused a part of the sandbox.
    #[error(transparent)]
    Sandbox(#[from] Obstacle),
    /// The test needs a sandbox, and this process is in none.
    #[error("the test needs a sandbox, which the program has to enter before it has a second thread")]
    OutsideSandbox,
    /// The clocks of processes cannot be changed.
    #[error("this machine does not let a program change the clocks of others: {}", Refused(.0))]
    Clock(io::Error),
    /// The thread that starts the nodes could not be started.
    #[error("cannot start the thread that starts the nodes: {}", Mend(.0))]
    Launcher(io::Error),
    /// A file or directory of a node could not be created or opened.
    #[error("{node}: cannot open {path}: {}", Mend(.source), path = .path.display())]
    File {
        node: String,
        /// The file or directory.
        path: PathBuf,
        source: io::Error,
    },
    /// The command of a node could not be run.
    #[error("{node}: cannot run {program}: {}", Mend(.source))]
    Spawn {
        node: String,
        /// The program that the command names.
        program: String,
        source: io::Error,
    },
    /// The state of the node does not allow the operation.
    #[error("{node}: cannot {action} it: it is {state}")]
    State {
        node: String,
        /// The operation, as a verb.
        action: &'static str,
        state: ProcessState,
    },
    /// A signal could not be sent, or did not have the expected effect.
    #[error("{node}: {signal} to process {pid} had no effect: {reason}")]
    Signal {
        node: String,
        /// The name of the signal.
        signal: &'static str,
        pid: u32,
        /// The error, or the state that was observed instead.
        reason: String,
    },
    /// The node ended while the harness waited for it to answer.
    #[error("{node}: ended ({}){}; its last words:\n{stderr}", .status.map_or("unknown".to_owned(), |status| status.to_string()), advice(*.status))]
    Ended {
        node: String,
        status: Option<ExitStatus>,
        /// The last lines of the node's standard error.
        stderr: String,
    },
    /// The cluster could not be prepared for clients in time.
    #[error("the cluster could not be prepared for clients within {limit:?}: {error}")]
    NotPrepared {
        limit: Duration,
        /// The error of the last attempt.
        error: io::Error,
    },
    /// The preparation of the cluster failed, and must not be repeated.
    #[error("the cluster could not be prepared for clients: {0}")]
    Unprepared(io::Error),
    /// The thread that carries the messages of nodes on pipes could not be started.
    #[error("cannot start the thread that carries the messages: {}", Mend(.0))]
    Pipes(io::Error),
    /// A node on pipes has not kept the protocol at its start.
    #[error("{0}")]
    Protocol(String),
    /// A node has no process with this name.
    #[error("{node}: it has no process `{process}` that can be signalled alone")]
    NoProcess { node: String, process: String },
    /// The node did not answer in time.
    #[error(
        "{node}: no answer at {address} within {limit:?} ({error}); --recovery can allow more time; its last words:\n{stderr}"
    )]
    NotAnswering {
        node: String,
        /// The client address of the node.
        address: SocketAddr,
        limit: Duration,
        /// The error of the last attempt.
        error: io::Error,
        /// The last lines of the node's standard error.
        stderr: String,
    },
    /// A node of a described system was not ready in time.
    #[error(
        "{node}: not ready within {limit:?} ({error}); if it only needs longer, raise `fail_over` or set `start_limit`; its last words:\n{stderr}"
    )]
    NotReady {
        node: String,
        limit: Duration,
        /// The error of the last attempt, which names the setting that was tried.
        error: io::Error,
        /// The last lines of the node's standard error.
        stderr: String,
    },
}

impl WorldError {
    /// Returns the mistake in the set-up, if that is the reason.
    pub fn cannot_start(&self) -> Option<&CannotStart> {
        let WorldError::Unprepared(error) = self else { return None };
        error.get_ref()?.downcast_ref()
    }
}

/// Returns advice for a command that has ended with success, as that of a daemon does.
fn advice(status: Option<ExitStatus>) -> &'static str {
    match status.is_some_and(|status| status.success()) {
        true => {
            "; if its program goes on in the background, add the option to `command` that keeps it in the foreground; if it is meant to end, give its role `job = true`"
        }
        false => "",
    }
}
