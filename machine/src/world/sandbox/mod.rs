//! Nodes that each have a network, an IP address and a host name of their own, as on separate machines.
//! They can be any programs: the harness applies faults to the packets that they send, in a [`Switch`].
//!
//! A program must [`enter`] the sandbox before it has a second thread. No root privileges are needed.

mod boot;
mod bridge;
pub(super) mod cables;
#[doc(hidden)]
pub mod container;
mod files;
mod hosts;
mod image;
mod memory;
mod mounts;
mod namespace;
pub(super) mod namespaces;
pub(super) mod netlink;
mod obstacle;
pub(super) mod roots;
mod round_trip;
pub(super) mod tun;
mod users;

pub use files::{COMMANDS, Files, Layout, Roots, Source};
pub(super) use image::TEMPORARY_FOLDERS;
pub(super) use namespace::Namespace;
pub use obstacle::Obstacle;
#[doc(hidden)]
pub use roots::{ROOTS, build_for_simulation as build_roots};
pub use round_trip::measure_round_trips;
#[doc(hidden)]
pub use users::enter_as as enter_user_namespace;

use super::{
    Site, SiteNode, WorldError,
    kernel::kernel,
    processes::{Devices, NodeNetwork, ProcessWorld},
};
use crate::{
    disk::{self, FileSystem},
    launch::CannotStart,
    lock,
    net::{Links, Subnet, Switch},
    own_failure::OwnFailure,
    power::Supply,
    view::{self, Registration},
};
use boot::BootIds;
use bridge::Bridge;
use container::{Containers, dns::NameServer};
use mounts::Host;
use obstacle::{CREATE_BRIDGE, CREATE_DEVICE, SERVE_DISK};
use std::{
    collections::BTreeSet,
    fs::File,
    io,
    net::{Ipv4Addr, SocketAddr},
    process::Command,
    sync::Mutex,
};

/// The port at which every node listens to its peers.
pub const PEER_PORT: u16 = 7000;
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
    kernel().check_devices()?;
    namespaces::enter()
}

/// Gives the next network other addresses than it would have had.
#[doc(hidden)]
pub fn skip_subnet() {
    let (_, last) = &mut *lock(&SUBNETS);
    *last = last.wrapping_add(1);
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
pub fn open(
    has_bridge: bool,
    served: Served,
    file_system: FileSystem,
    site: &Site,
    files: &Files,
) -> Result<ProcessWorld, WorldError> {
    open_with_containers(has_bridge, served, file_system, site, files, &Containers::default())
}

/// As [`open`], for nodes that may have images.
#[doc(hidden)]
pub fn open_with_containers(
    has_bridge: bool,
    served: Served,
    file_system: FileSystem,
    site: &Site,
    files: &Files,
    containers: &Containers,
) -> Result<ProcessWorld, WorldError> {
    if !namespaces::is_entered() {
        return Err(WorldError::OutsideSandbox);
    }
    let mut network = SwitchedNetwork::open(site.names(), site.seed)?;
    if has_bridge {
        network.add_bridge()?;
    }
    network.add_views(served, site, files, containers)?;
    let mut devices = Devices::default();
    if served.disks {
        kernel().check_disks()?;
        for ((name, namespace), node) in network.nodes.iter().zip(&site.nodes) {
            let failed = |source| WorldError::File { node: name.clone(), path: node.data.clone(), source };
            let disk = kernel().create_disk(file_system, &node.data, namespace).map_err(failed)?;
            let tell_links = network.switch.power_of(name);
            let address = network.client_ip(name);
            let boots = BootIds::new(name, address, site.seed);
            disk.report_power(Box::new(move |supply, boot| {
                tell_links(supply);
                match supply {
                    Supply::On => boots.set(boot),
                    Supply::Failing => Ok(()),
                    Supply::Off => container::unmount_volumes(address.into()),
                }
            }));
            devices.disks.insert(name.clone(), disk);
        }
    }
    if served.clocks {
        for (name, namespace) in &network.nodes {
            devices.clocks.insert(name.clone(), kernel().create_clock(namespace)?);
        }
    }
    ProcessWorld::new(Box::new(network), devices, true, site)
}

/// Finds out whether this user may serve a file system.
pub(super) fn check_disks() -> Result<(), Obstacle> {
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
    name_server: Option<NameServer>,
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
        devices.push(kernel().open_device(&format!("clients{}", subnet.0), subnet.clients())?);
        let switch = Switch::start(&names, subnet, devices, kernel().packets_at_a_time(), seed)?;
        // Without the driver for cables, the switch carries all packets.
        let _slower = kernel().add_direct_ways(subnet, &nodes, &switch);

        Ok(SwitchedNetwork {
            switch,
            bridge: None,
            nodes,
            views: Vec::new(),
            name_server: None,
            has_own_locks: false,
            subnet: reserved,
        })
    }

    /// Gives each node an address at a kernel bridge, and no longer returns the other one.
    fn add_bridge(&mut self) -> Result<(), Obstacle> {
        let namespaces = self.nodes.iter().map(|(_, namespace)| namespace);
        let bridge = Bridge::open(self.subnet.0, namespaces).map_err(|error| Obstacle::new(CREATE_BRIDGE, error))?;
        self.bridge = Some(bridge);
        Ok(())
    }

    fn add_views(
        &mut self,
        served: Served,
        site: &Site,
        files: &Files,
        containers: &Containers,
    ) -> Result<(), WorldError> {
        self.has_own_locks = files.has_own_locks;
        let host = |node: &SiteNode| Host {
            name: node.name.clone(),
            data: node.data.clone(),
            namespace: self.node(&node.name).1.clone(),
            address: self.client_address(&node.name).ip(),
            control: self.control_address(&node.name).ip(),
        };
        let hosts = Vec::from_iter(site.nodes.iter().map(host));
        if !containers.nodes.is_empty() {
            let networks = Vec::from_iter(containers.nodes.keys().map(|node| self.node(node).1));
            let server = NameServer::start(&networks, &mounts::names(&hosts, files, containers, |host| host.address));
            self.name_server = Some(server.map_err(|error| Obstacle::new("start a name server", error))?);
        }
        let views = mounts::create(&hosts, served.disks, files, containers);
        self.views = views.map_err(|error| match error.get_ref().is_some_and(|it| it.is::<CannotStart>()) {
            true => WorldError::Unprepared(error),
            false => Obstacle::new("mount the files of a node", error).into(),
        })?;
        Ok(())
    }

    fn client_ip(&self, node: &str) -> Ipv4Addr {
        let address = self.subnet.0.node(self.node(node).0);
        if self.bridge.is_some() { Bridge::address(address) } else { address }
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
        [PEER_PORT, CLIENT_PORT].map(|port| (self.client_ip(node), port).into())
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
            .and_then(|()| memory::clear(self.client_address(node).ip(), self.has_own_locks));
        if let Err(error) = cleared {
            crate::warnings::warn(&format!("{node}: its shared memory cannot be cleared: {error}"));
        }
    }

    fn own_failure(&self, node: &str) -> Option<OwnFailure> {
        let view = view::find(self.client_address(node).ip(), view::Viewer::Node)?;
        container::Instance::of(&view)?.user.own_failure(node)
    }

    fn container_address(&self, node: &str) -> Option<Ipv4Addr> {
        let view = view::find(self.client_address(node).ip(), view::Viewer::Node)?;
        container::Instance::of(&view).map(|_| self.node(node).1.address)
    }

    fn place(&self, node: &str, command: &mut Command) {
        self.node(node).1.place(command);
        view::enter(self.client_address(node).ip(), command);
    }
}

impl Drop for SwitchedNetwork {
    fn drop(&mut self) {
        if !kernel().unmount_awaits_users() {
            return;
        }
        // A command that has not ended yet may keep a view alive, and the disks are unmounted next.
        for (node, _) in &self.nodes {
            if let Err(error) = container::unmount_volumes(self.client_ip(node).into()) {
                crate::warnings::warn(&format!("{node}: its volumes cannot be unmounted: {error}"));
            }
        }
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
