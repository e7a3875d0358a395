//! The parts of a world that differ between the real kernel and a simulation. A process chooses them once.

pub(super) mod descendants;
mod real;
mod simulated;
mod sockets;

use super::{
    WorldError,
    sandbox::{Files, Namespace, Obstacle, container::Containers},
};
use crate::{
    clock::NodeClock,
    disk::{FileSystem, NodeDisk},
    net::{KnownScript, Network, Purpose, Subnet, Switch},
    output::Output,
    own_failure::FirstError,
    users::User,
};
use descendants::Descendants;
use std::{
    fs::File,
    io,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    process::Command,
    sync::Arc,
};
use whitewater_linux::{child::Child, users::Owner};

/// Returns how many packets the kernel has rejected for a node because of a wrong checksum.
pub(super) type ChecksumErrors = Box<dyn Fn() -> io::Result<u64> + Send + Sync>;
/// Returns the addresses to which a process is connected.
pub(super) type Peers = Box<dyn Fn(u32) -> Vec<SocketAddr>>;

/// Starts a command on the thread that calls it.
pub(super) type Spawn = Box<dyn FnOnce(&mut Command) -> io::Result<Child> + Send>;

pub(super) trait Kernel: Sync {
    /// Opens or creates the file for the output of a program. `error` gets the reason if output cannot be written later.
    fn open_output(&self, path: &Path, error: &Arc<FirstError>) -> io::Result<Output>;

    /// See [`keep_as_log`].
    fn keep_as_log(&self, file: &File) -> io::Result<()>;

    /// Watches the descendants of a new child of this process, until the result is dropped.
    fn watch_descendants(&self, root: u32) -> io::Result<Descendants>;

    /// Looks up the connections that exist at this moment.
    fn peers(&self) -> io::Result<Peers>;

    /// Returns the local and the remote address of each TCP connection of a process.
    fn connections(&self, pid: u32) -> Vec<[SocketAddr; 2]>;

    /// Lets the messages of links without a fault bypass this process, if the kernel can record them.
    fn bypass_proxies(&self, network: &Network);

    /// Finds out whether this user may create network devices.
    fn check_devices(&self) -> Result<(), Obstacle>;

    /// Makes sure that no process outlives the sandbox.
    fn enter_process_namespace(&self) -> Result<(), Obstacle>;

    /// Creates a device that leads to the switch, in the network namespace of this thread.
    fn open_device(&self, name: &str, address: Ipv4Addr) -> io::Result<File>;

    /// Completes the network namespace of this thread for the node whose device has this name and address.
    fn prepare_node(&self, device: &str, address: Ipv4Addr) -> io::Result<ChecksumErrors>;

    /// Returns how many packets the switch reads from a device before it looks at the others.
    fn packets_at_a_time(&self) -> usize;

    /// Lets the packets of links without a fault bypass the switch.
    fn add_direct_ways(&self, subnet: Subnet, nodes: &[(String, Namespace)], switch: &Switch) -> io::Result<()>;

    /// Mounts the folders from which the views of all nodes are made, in the mount namespace of this thread.
    fn mount_shared_folders(&self, files: &Files, containers: &Containers) -> io::Result<()>;

    /// Returns the user for the commands of a container, whose mount namespace this thread has. For them, `/proc` lists
    /// only the processes of that container.
    fn isolate_processes(&self, owner: Owner) -> io::Result<User>;

    /// Returns the function that starts the main process of the container at an address, with the ID of the `last` one. In a
    /// simulation, its descendants get their earlier IDs, too. The command must not have been placed in the container yet.
    fn repeat_process_ids(&self, command: &mut Command, address: Ipv4Addr, last: Option<u32>) -> io::Result<Spawn>;

    /// Makes the settings of the machine's kernel read-only in the mount namespace of this thread. Entry scripts of images
    /// try to tune them.
    fn protect_settings(&self) -> io::Result<()>;

    /// Finds out whether this user may serve disks.
    fn check_disks(&self) -> Result<(), Obstacle>;

    fn create_disk(&self, file_system: FileSystem, path: &Path, node: &Namespace) -> io::Result<NodeDisk>;

    /// Returns whether the end of a disk waits until no mount namespace has it, as with FUSE.
    fn unmount_awaits_users(&self) -> bool;

    /// Lets the views that are made from the mount namespace of this thread have a boot ID of their own.
    fn cover_boot_id(&self) -> io::Result<()>;

    /// Changes the text of `/proc/sys/kernel/random/boot_id` for the node with this address.
    fn set_boot_id(&self, address: Ipv4Addr, text: &str) -> io::Result<()>;

    fn create_clock(&self, node: &Namespace) -> Result<Arc<NodeClock>, WorldError>;
}

pub(super) fn kernel() -> &'static dyn Kernel {
    if simulator::guest::is_inside() { &simulated::Simulated } else { &real::Real }
}

pub(super) fn spawn_with_new_id() -> Spawn {
    Box::new(|command| command.spawn().map(Child::from))
}

/// Opens or creates the file for the output of a program. `error` gets the reason if output cannot be written later.
#[doc(hidden)]
pub fn open_output(path: &Path, error: &Arc<FirstError>) -> io::Result<Output> {
    kernel().open_output(path, error)
}

/// Lets the faults that answer requests recognise those of a process and its descendants.
#[doc(hidden)]
pub fn note_script(pid: u32, purpose: Purpose) -> KnownScript {
    KnownScript::new(pid, purpose, |pid| kernel().connections(pid))
}

/// Declares that this process only appends to a file. A simulation adds its bytes to the fingerprint.
#[doc(hidden)]
pub fn keep_as_log(file: &File) -> io::Result<()> {
    kernel().keep_as_log(file)
}
