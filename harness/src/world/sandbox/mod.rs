//! Nodes that each have a network, an IP address and a host name of their own, as on separate machines.
//! They can be any programs: the harness applies faults to the packets that they send, in a [`Switch`].
//!
//! In a simulation, the simulator provides the devices, the direct ways, the clocks and the disks, and all else is the same.
//!
//! A program must [`enter`] the sandbox before it has a second thread. No root privileges are needed.

mod bridge;
mod cables;
mod hosts;
mod mounts;
mod namespace;
mod namespaces;
mod netlink;
mod obstacle;
mod roots;
mod round_trip;
mod tun;
mod users;

pub use crate::test::PEER_PORT;
pub use obstacle::Obstacle;
pub(crate) use roots::{ROOTS, build_for_simulation as build_roots};
pub use round_trip::measure_round_trips;
pub(crate) use users::enter_as as enter_user_namespace;

use super::{
    WorldError,
    processes::{Devices, NodeNetwork, ProcessWorld},
};
use crate::{
    clock::NodeClock,
    disk::{self, NodeDisk},
    launch::CannotStart,
    lock,
    net::{Links, Subnet, Switch},
    store::RunDir,
    test::Test,
    view::{self, Registration},
};
use bridge::Bridge;
use mounts::Host;
use namespace::Namespace;
use obstacle::{CREATE_BRIDGE, CREATE_DEVICE, SERVE_DISK};
use simulator::guest;
use std::{collections::BTreeSet, fs::File, io, net::SocketAddr, process::Command, sync::Mutex};

/// The port at which every node listens to clients.
pub const CLIENT_PORT: u16 = 8000;

/// The subnets that are in use, because several tests may run at the same time, and the one that was given out last.
static SUBNETS: Mutex<(BTreeSet<u8>, u8)> = Mutex::new((BTreeSet::new(), 0));

/// Continues this program in a sandbox, as a child process. Does nothing if it is in one already.
///
/// This process must have a single thread.
///
/// # Errors
/// Returns an error if this machine does not allow it.
pub fn enter() -> Result<(), Obstacle> {
    if !guest::is_inside() {
        tun::check_driver()?;
    }
    namespaces::enter()
}

/// The parts of all nodes that the harness serves itself, so that faults can be injected into them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Served {
    pub disks: bool,
    pub clocks: bool,
}

/// Creates the network of each node, and connects them. No node is started. If `has_bridge`, the nodes reach each other
/// through a kernel bridge, where no fault has an effect.
///
/// # Errors
/// Returns an error if this process is not in a sandbox, or if a device or a directory is not available.
pub fn open(has_bridge: bool, served: Served, test: &Test, run: &RunDir) -> Result<ProcessWorld, WorldError> {
    if !namespaces::is_inside() {
        return Err(WorldError::OutsideSandbox);
    }
    let names: Vec<String> = test.node_names().into_iter().chain(test.spare_names()).collect();
    let mut network = SwitchedNetwork::open(names, test.seed)?;
    if has_bridge {
        network.add_bridge()?;
    }
    network.add_views(served, test, run)?;
    let mut devices = Devices::default();
    if served.disks {
        if !guest::is_inside() {
            check_disks()?;
        }
        for (node, namespace) in &network.nodes {
            let path = run.node_data(node);
            let disk = NodeDisk::create_with(test.file_system, &path, namespace.processes());
            let disk = disk.map_err(|source| WorldError::File { node: node.clone(), path, source })?;
            devices.disks.insert(node.clone(), disk);
        }
    }
    if served.clocks {
        for (node, namespace) in &network.nodes {
            let clock = match guest::is_inside() {
                true => NodeClock::simulated(namespace.address),
                false => NodeClock::create(namespace.processes()).map_err(WorldError::Clock)?,
            };
            devices.clocks.insert(node.clone(), clock);
        }
    }
    ProcessWorld::new(Box::new(network), devices, true, test, run)
}

/// Finds out whether this user may serve a file system.
fn check_disks() -> Result<(), Obstacle> {
    let device = File::options().read(true).write(true).open(disk::DEVICE);
    device.map(drop).map_err(|error| Obstacle::new(SERVE_DISK, error))
}

/// Tries to enter a sandbox and to create a network in it. Returns the name of each part that the machine has to allow,
/// and whether it does.
pub fn check() -> [(&'static str, Result<(), Obstacle>); 3] {
    // After a refusal, this process may have fewer rights than its user.
    let (driver, disks) = (tun::check_driver(), check_disks());
    let namespaces = namespaces::enter();
    let disks = disks.and_then(|()| match namespaces {
        Ok(()) => mounts::try_disk().map_err(|error| Obstacle::new(SERVE_DISK, error)),
        Err(_) => Ok(()),
    });
    let device = driver.and_then(|()| match namespaces {
        Ok(()) => SwitchedNetwork::open(vec!["n1".to_owned()], 0).map(drop),
        Err(_) => Ok(()),
    });
    [("namespaces", namespaces), (tun::DEVICE, device), (disk::DEVICE, disks)]
}

struct SwitchedNetwork {
    // Dropped first, which removes the clients' device. Only then may another network have the same subnet.
    switch: Switch,
    bridge: Option<Bridge>,
    nodes: Vec<(String, Namespace)>,
    views: Vec<Registration>,
    has_own_locks: bool,
    subnet: ReservedSubnet,
}

impl SwitchedNetwork {
    fn open(names: Vec<String>, seed: u64) -> Result<SwitchedNetwork, Obstacle> {
        SwitchedNetwork::create(names, seed).map_err(|error| Obstacle::new(CREATE_DEVICE, error))
    }

    fn create(names: Vec<String>, seed: u64) -> io::Result<SwitchedNetwork> {
        let reserved = ReservedSubnet::reserve()?;
        let ReservedSubnet(subnet) = reserved;
        let (mut nodes, mut devices) = (Vec::new(), Vec::new());
        for (position, name) in names.iter().enumerate() {
            let (namespace, device) = Namespace::create(name, subnet.node(position))?;
            nodes.push((name.clone(), namespace));
            devices.push(device);
        }
        devices.push(tun::open(&format!("clients{}", subnet.0), subnet.clients())?);
        let switch = Switch::start(&names, subnet, devices, seed)?;
        // Without the driver for cables, the switch carries all packets.
        let _slower = cables::connect(subnet, &nodes, &switch);

        Ok(SwitchedNetwork { switch, bridge: None, nodes, views: Vec::new(), has_own_locks: false, subnet: reserved })
    }

    /// Gives each node an address at a kernel bridge, and no longer returns the other one.
    fn add_bridge(&mut self) -> Result<(), Obstacle> {
        let namespaces = self.nodes.iter().map(|(_, namespace)| namespace);
        let bridge = Bridge::open(self.subnet.0, namespaces).map_err(|error| Obstacle::new(CREATE_BRIDGE, error))?;
        self.bridge = Some(bridge);
        Ok(())
    }

    fn add_views(&mut self, served: Served, test: &Test, run: &RunDir) -> Result<(), WorldError> {
        self.has_own_locks = test.conventions().has_own_locks;
        let host = |(name, _): &(String, Namespace)| Host {
            name: name.clone(),
            address: self.client_address(name).ip(),
            control: self.control_address(name).ip(),
        };
        let views = mounts::create(&self.nodes.iter().map(host).collect::<Vec<_>>(), served.disks, test, run);
        self.views = views.map_err(|error| match error.get_ref().is_some_and(|it| it.is::<CannotStart>()) {
            true => WorldError::Unprepared(error),
            false => Obstacle::new("mount the files of a node", error).into(),
        })?;
        Ok(())
    }

    /// Returns a node's position and its network.
    fn node(&self, name: &str) -> (usize, &Namespace) {
        let position = self.nodes.iter().position(|(node, _)| node == name);
        let position = position.unwrap_or_else(|| panic!("the network has no node {name}"));
        (position, &self.nodes[position].1)
    }
}

impl NodeNetwork for SwitchedNetwork {
    fn links(&self) -> &dyn Links {
        &self.switch
    }

    fn addresses(&self, node: &str) -> [SocketAddr; 2] {
        let address = self.subnet.0.node(self.node(node).0);
        let address = if self.bridge.is_some() { Bridge::address(address) } else { address };
        [PEER_PORT, CLIENT_PORT].map(|port| (address, port).into())
    }

    fn control_address(&self, node: &str) -> SocketAddr {
        match self.bridge {
            Some(_) => self.client_address(node),
            None => (self.subnet.0.control(self.node(node).0), CLIENT_PORT).into(),
        }
    }

    fn checksum_errors(&self, node: &str) -> Option<u64> {
        self.node(node).1.checksum_errors().ok()
    }

    fn processes(&self, node: &str) -> Vec<u32> {
        (self.node(node).1.processes())()
    }

    fn clear_memory(&self, node: &str) {
        let cleared = self
            .node(node)
            .1
            .clear_ipc()
            .and_then(|()| mounts::clear_memory(self.client_address(node).ip(), self.has_own_locks));
        if let Err(error) = cleared {
            tracing::warn!("{node}: its shared memory cannot be cleared: {error}");
        }
    }

    fn place(&self, node: &str, command: &mut Command) {
        self.node(node).1.place(command);
        view::enter(self.client_address(node).ip(), command);
    }
}

/// A subnet that no other network of this process uses.
struct ReservedSubnet(Subnet);

impl ReservedSubnet {
    fn reserve() -> io::Result<ReservedSubnet> {
        let (taken, last) = &mut *lock(&SUBNETS);
        // The subnets take turns. The device of one that was just released may still exist, because a process that another
        // test is starting has a copy of its file until it executes its program.
        let free =
            (1..=u8::MAX).filter(|number| !taken.contains(number)).min_by_key(|number| (number <= last, *number));
        let number = free.ok_or_else(|| io::Error::other("too many tests run at the same time"))?;
        taken.insert(number);
        *last = number;
        Ok(ReservedSubnet(Subnet(number)))
    }
}

impl Drop for ReservedSubnet {
    fn drop(&mut self) {
        let ReservedSubnet(Subnet(number)) = self;
        lock(&SUBNETS).0.remove(number);
    }
}
