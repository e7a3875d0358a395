//! Nodes, the links between them, their processes, and time.
//!
//! A world runs the commands that it is given as the nodes of a cluster, and applies the faults that need no help of the
//! programs. Nodes are processes of this machine: in [`local`] behind proxies, in [`sandbox`] with a network of their own,
//! or in another [`NodeNetwork`]. `kernel/` has the parts that differ in a simulation.

mod error;
mod kernel;
mod listeners;
pub mod local;
mod process;
mod processes;
pub mod sandbox;
mod site;
mod states;

pub use crate::history::ProcessState;
pub use error::WorldError;
pub use kernel::{keep_as_log, note_script, open_output};
#[doc(hidden)]
pub use listeners::service_ports;
#[doc(hidden)]
pub use process::Life;
pub use process::{ChildEnd, Ended, OwnEnd, ProcessEnd, UnexpectedExit};
pub use processes::{Connect, NodeNetwork, ProcessWorld};
pub use site::{LastWords, MAIN_PROCESS, NodeSpec, PeerSpec, Site, SiteNode};
#[doc(hidden)]
pub use states::OutputStart;
pub use states::StateChange;

use crate::{
    clock::NodeClock, disk::NodeDisk, future::BoxFuture, history::Link, launch::FailedStarts, net::Links,
    own_failure::OwnFailure,
};
use nix::sys::signal::Signal;
use std::{
    collections::BTreeSet,
    io,
    net::SocketAddr,
    path::PathBuf,
    process::{Child, Command},
    sync::Arc,
    time::{Duration, Instant},
};

/// The commands that start a node.
pub struct NodeCommands {
    /// The command of the main process. Its ID and its state stand for the node.
    pub main: Command,
    /// The commands of the node's other processes, each with a name that is unique within the node.
    pub others: Vec<(String, Command)>,
}

pub type LeakScan = Box<dyn FnOnce() -> io::Result<BTreeSet<Link>> + Send>;

/// The environment of a cluster. Dropping it ends every process.
///
/// The processes of a node are those of its [`NodeCommands`] and, in a sandbox, all that they have started.
///
/// Methods that take the name of a node panic if there is no such node.
pub trait World: Send + Sync {
    /// Returns the names of the nodes that exist from the beginning.
    fn nodes(&self) -> &[String];

    /// Returns the names of the nodes that do not exist at the beginning, and may be added.
    fn spares(&self) -> &[String];

    /// Returns the addresses, the files and the other settings of a node.
    fn spec(&self, node: &str) -> &NodeSpec;

    /// Returns the address at which clients reach a node. It stays the same for the whole run.
    fn client_address(&self, node: &str) -> SocketAddr;

    /// Returns the address at which the harness itself asks a node for its status, and changes its members and its
    /// faults. Faults between clients and nodes do not affect it.
    fn control_address(&self, node: &str) -> SocketAddr;

    /// Returns the links between the nodes, and those between clients and nodes.
    fn links(&self) -> &dyn Links;

    /// Returns the pairs of nodes that are connected at this moment in a way that [`World::links`] does not affect.
    ///
    /// # Errors
    /// Returns an error if the connections cannot be determined.
    fn leaks(&self) -> io::Result<BTreeSet<Link>>;

    /// Returns [`World::leaks`] as work for another thread. It can take a second on a machine with many connections.
    fn leak_scan(&self) -> LeakScan {
        let found = self.leaks();
        Box::new(|| found)
    }

    /// Returns how many corrupted messages the kernel has rejected for a node since the start, or `None` if the node has
    /// to reject them itself.
    fn checksum_errors(&self, node: &str) -> Option<u64>;

    /// Returns the clock of a node, if the harness can change it.
    fn clock(&self, node: &str) -> Option<&Arc<NodeClock>>;

    /// Returns the disk of a node, if the harness serves it.
    fn disk(&self, node: &str) -> Option<&NodeDisk>;

    /// Starts the processes of a node that is not running, and returns the ID of the main one. `may_end` names the way
    /// in which the main process may end by itself.
    ///
    /// # Errors
    /// Returns an error if the node is running, or if a process cannot be started.
    fn start(&self, node: &str, commands: NodeCommands, may_end: Option<OwnEnd>) -> Result<u32, WorldError>;

    /// Starts a program on a node, in a process group of its own. The caller waits for its end.
    ///
    /// # Errors
    /// Returns an error if it cannot be started.
    fn spawn_guest(&self, _node: &str, _command: Command) -> io::Result<Child> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Returns the main process of a node, if it exists. Unlike its ID, the result differs after each start.
    #[doc(hidden)]
    fn life(&self, node: &str) -> Option<Life> {
        self.pid(node).map(|pid| Life { pid, number: 0 })
    }

    /// As [`World::await_own_end`], but also finds the end if a later process has the same ID.
    #[doc(hidden)]
    fn await_end_of<'a>(&'a self, node: &'a str, life: Life, limit: Duration) -> BoxFuture<'a, Option<Ended>> {
        self.await_own_end(node, life.pid, limit)
    }

    /// Returns how often the processes of a node were asked to terminate.
    fn terminations(&self, _node: &str) -> u64 {
        0
    }

    /// Kills the processes that have outlived the main one of a node, and waits until they are gone.
    fn end_remains(&self, _node: &str) {}

    /// Returns the state of a node's main process, as the kernel reports it.
    fn state(&self, node: &str) -> ProcessState;

    /// Returns the ID of a node's main process, which changes with every start.
    fn pid(&self, node: &str) -> Option<u32>;

    /// Returns the IDs of all processes of a node that are alive.
    fn pids(&self, node: &str) -> Vec<u32>;

    /// Kills all processes of a node at the same moment, whether they are running or stopped, and waits until they are gone.
    /// Returns how the main one has ended.
    fn kill<'a>(&'a self, node: &'a str) -> BoxFuture<'a, Result<Ended, WorldError>>;

    /// Stops all processes of a node, and waits until each of their threads is stopped. Returns the main one's ID.
    fn pause<'a>(&'a self, node: &'a str) -> BoxFuture<'a, Result<u32, WorldError>>;

    /// Kills one process of a node, with those that it has started, and waits until they are gone.
    fn kill_process<'a>(&'a self, node: &'a str, process: &'a str) -> BoxFuture<'a, Result<Ended, WorldError>> {
        Box::pin(async { Err(WorldError::NoProcess { node: node.to_owned(), process: process.to_owned() }) })
    }

    /// Stops one process of a node, with those that it has started, and returns its ID. [`World::resume`] continues them.
    fn pause_process<'a>(&'a self, node: &'a str, process: &'a str) -> BoxFuture<'a, Result<u32, WorldError>> {
        Box::pin(async { Err(WorldError::NoProcess { node: node.to_owned(), process: process.to_owned() }) })
    }

    /// Starts the processes that [`World::kill_process`] has killed while others of the node lived on, and leaves those
    /// alone. `commands` is called only if there are any, and is told whether the main one is among them.
    ///
    /// # Errors
    /// Returns an error if a process cannot be started.
    fn start_killed(&self, _node: &str, _commands: &dyn Fn(bool) -> NodeCommands) -> Result<(), WorldError> {
        Ok(())
    }

    /// Continues all processes of a stopped node, and waits until they run. Returns the main one's ID.
    fn resume<'a>(&'a self, node: &'a str) -> BoxFuture<'a, Result<u32, WorldError>>;

    /// Ends a node as an operator does: continues its processes if they are stopped, asks them to terminate, and kills
    /// those that still exist after `limit`. Returns how the main one has ended, or `None` if it was not alive.
    fn end<'a>(&'a self, node: &'a str, limit: Duration) -> BoxFuture<'a, Option<Ended>>;

    /// The same with another signal than SIGTERM, if the world can send it.
    #[doc(hidden)]
    fn end_by<'a>(&'a self, node: &'a str, _signal: Signal, limit: Duration) -> BoxFuture<'a, Option<Ended>> {
        self.end(node, limit)
    }

    /// The same, but only the main process gets the signal. The others are killed as soon as it has ended.
    #[doc(hidden)]
    fn end_main_by<'a>(&'a self, node: &'a str, signal: Signal, limit: Duration) -> BoxFuture<'a, Option<Ended>> {
        self.end_by(node, signal, limit)
    }

    /// Ends all nodes at the same time, as [`World::end`] does. Returns how each one that was still alive has ended.
    fn stop(&self) -> BoxFuture<'_, Vec<Ended>>;

    /// Declares that a fault may make a node's processes end in this way by themselves, until the node is started
    /// again. Such an end is not reported as unexpected.
    fn expect(&self, node: &str, end: OwnEnd);

    /// Revokes one call of [`World::expect`].
    fn no_longer_expect(&self, node: &str, end: OwnEnd);

    /// Waits until a node's main process has ended by itself. Returns `None` if it still exists after `limit`.
    fn await_own_end<'a>(&'a self, node: &'a str, pid: u32, limit: Duration) -> BoxFuture<'a, Option<Ended>>;

    /// Returns the unexpected exits with all that is known of them.
    #[doc(hidden)]
    fn process_ends(&self) -> Vec<ProcessEnd> {
        Vec::new()
    }

    /// Returns the crashes of the descendants of the nodes' processes since the last call.
    #[doc(hidden)]
    fn take_child_ends(&self) -> Vec<ChildEnd> {
        Vec::new()
    }

    /// Returns the exits that no signal of the harness has caused, by node, and for each node in the order in which they
    /// were noticed.
    fn unexpected_exits(&self) -> Vec<UnexpectedExit> {
        self.process_ends().into_iter().map(|end| end.exit).collect()
    }

    /// Returns the process ID of each unexpected exit, by the time at which it was noticed.
    fn ended_processes(&self) -> std::collections::BTreeMap<Instant, u32> {
        self.process_ends().into_iter().map(|end| (end.exit.noticed, end.pid)).collect()
    }

    /// Returns the error that reports the end of a node's main process.
    fn ended(&self, node: &str) -> WorldError;

    /// Returns the last lines that a node's main process has written to standard error since it was started.
    fn last_output(&self, node: &str) -> String;

    /// Returns the files with the output of all processes of a node.
    fn outputs(&self, _node: &str) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Returns the record of the programs that could not be started.
    fn failed_starts(&self) -> Option<&FailedStarts> {
        None
    }

    /// Completes the files with the output of all nodes, and returns the failures of these files and of the disks.
    fn own_failures(&self) -> Vec<OwnFailure> {
        Vec::new()
    }

    /// Removes the shared memory of a node that is down, as a power failure does.
    fn clear_memory(&self, _node: &str) {}

    /// Returns the current time.
    fn now(&self) -> Instant {
        Instant::now()
    }

    /// Waits until a point in time.
    fn sleep_until(&self, time: Instant) -> BoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep_until(time.into()))
    }

    /// Waits for as long as `time`.
    fn sleep(&self, time: Duration) -> BoxFuture<'_, ()> {
        self.sleep_until(self.now() + time)
    }
}
