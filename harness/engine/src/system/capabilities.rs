//! The optional parts of a system.

use super::{Auditor, BoxFuture, DataFiles, Hook, InnerFaults, LogRules, Membership, NodeSpec, Setup, StatusPoller};
use crate::{
    checker::{CheckResult, replicas::Dump},
    client::Endpoint,
    launch::FailedStarts,
    net::Post,
    test::{RunSpec, Test},
};
use std::{
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
    time::Duration,
};

/// The optional traits that a system implements. A nemesis that needs a missing one is refused.
#[derive(Clone, Copy)]
pub struct Capabilities<'a> {
    pub startup: &'a dyn Startup,
    pub operator: &'a dyn Operator,
    pub inspector: &'a dyn Inspector,
    pub user_programs: &'a dyn UserPrograms,
    pub membership: Option<&'a dyn Membership>,
    pub inner_faults: Option<&'a dyn InnerFaults>,
    pub data_files: Option<&'a dyn DataFiles>,
}

impl Default for Capabilities<'_> {
    fn default() -> Self {
        struct Defaults;
        impl Startup for Defaults {}
        impl Operator for Defaults {}
        impl Inspector for Defaults {}
        impl UserPrograms for Defaults {}
        Capabilities {
            startup: &Defaults,
            operator: &Defaults,
            inspector: &Defaults,
            user_programs: &Defaults,
            membership: None,
            inner_faults: None,
            data_files: None,
        }
    }
}

/// A system whose start takes more than one command for each node.
pub trait Startup: Sync {
    /// Returns why this machine cannot run the variant of a test with its programs. It may start a process.
    fn obstacle(&self, _test: &Test) -> Option<String> {
        None
    }

    /// Takes the handle with which clients reach nodes on pipes, before the first one starts.
    fn use_pipes(&self, _post: Post) {}

    /// Returns the commands of a node's other processes, if it consists of several, each with a name.
    fn other_commands(&self, _test: &RunSpec, _node: &NodeSpec) -> Vec<(String, Command)> {
        Vec::new()
    }

    /// Returns a file that appears when the first command of a node has set it up, and goes on to start it. Returns `None`
    /// if the command starts it at once.
    fn setup_mark(&self, _test: &RunSpec, _node: &NodeSpec) -> Option<PathBuf> {
        None
    }

    /// Returns the setup of a node, if it has one whose result other runs may use.
    fn setup(&self, _test: &RunSpec, _node: &NodeSpec) -> Option<Setup> {
        None
    }

    /// Returns the command at this position of a node's hook, counted from 0, or `None` after the last one.
    fn hook_command(&self, _hook: Hook, _position: usize, _test: &RunSpec, _node: &NodeSpec) -> Option<Command> {
        None
    }

    /// Prepares the cluster for clients after all nodes have answered for the first time: for example, creates a
    /// table. It is repeated until it succeeds, or fails with [`io::ErrorKind::InvalidInput`].
    fn prepare(&self, _nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }
}

/// A mistake of the user that shows during the first start. No fault has come before it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct WrongSetup(String);

impl WrongSetup {
    pub fn error(sentence: String) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidInput, WrongSetup(sentence))
    }

    pub(crate) fn of(error: &io::Error) -> Option<&WrongSetup> {
        error.get_ref()?.downcast_ref()
    }
}

/// A system that has [actions](super::SystemSpec::actions).
pub trait Operator: Sync {
    /// Takes an action at a node that runs, and waits for a limited time until the system confirms it.
    fn act(&self, _action: &str, _node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }
}

/// A system that shows more of its state than the status of its nodes.
pub trait Inspector: Sync {
    /// Returns a poller for the node with this address, if that saves work.
    fn status_poller(&self, _client: SocketAddr) -> Option<Box<dyn StatusPoller>> {
        None
    }

    /// Checks the health of a node anew, if its status may rest on an earlier check. The caller limits the time.
    fn health_check(&self, _node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<()>>> {
        None
    }

    /// Returns how long the schedule of a node's health check forbids the next one. Until then, a check only repeats the
    /// last answer.
    fn time_to_next_check(&self, _node: &NodeSpec) -> Duration {
        Duration::ZERO
    }

    /// Reads a node's own copy of the data, if it has one that can be read. The caller limits the time.
    fn dump(&self, _node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        None
    }

    /// Returns the auditor of a cluster that has started, if the system has one.
    fn auditor(&self) -> Option<Arc<dyn Auditor>> {
        None
    }

    /// Asks a node for the time that its wall clock shows, counted from the Unix epoch, if the nodes report it.
    fn time(&self, _client: SocketAddr) -> Option<BoxFuture<'static, io::Result<Duration>>> {
        None
    }

    /// Returns a description of a message between nodes, given its first bytes, if its encoding is known.
    fn describe_message(&self, _start: &[u8]) -> Option<String> {
        None
    }

    /// Returns whether a node has announced that it stops. `last_output` is that of its process that has ended.
    fn has_announced_stop(&self, rules: &LogRules, _node: &str, last_output: &str) -> bool {
        rules.announces_stop(last_output)
    }

    /// Returns a check of the running cluster and the history file after the final reads, if the system has one.
    fn own_check(&self, _first: &NodeSpec, _history: &Path) -> Option<BoxFuture<'static, CheckResult>> {
        None
    }
}

/// A system whose commands the user has written.
pub trait UserPrograms: Sync {
    /// Returns a program with the environment that the files of `--commands` get for this node.
    fn test_command(&self, program: &str, _test: &RunSpec, _node: &NodeSpec) -> Command {
        Command::new(program)
    }

    /// As [`UserPrograms::test_command`], for a command that does not see the files of the node.
    fn test_command_beside(&self, program: &str, test: &RunSpec, node: &NodeSpec) -> Command {
        self.test_command(program, test, node)
    }

    /// Returns the record of the programs that the system itself could not start, such as clients and actions.
    fn failed_starts(&self) -> Option<&FailedStarts> {
        None
    }

    /// Returns the program of a role if that is a server which is installed on the machine, and no file of the project.
    fn installed_server(&self, _role: &str) -> Option<String> {
        None
    }
}
