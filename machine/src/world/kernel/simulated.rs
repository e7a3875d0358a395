//! The parts of a world in a simulation, which the simulator provides.

use super::{ChecksumErrors, Descendants, Kernel, Peers, Spawn};
use crate::{
    clock::NodeClock,
    disk::{FileSystem, NodeDisk},
    mounts::protect,
    net::{Network, Subnet, Switch},
    output::Output,
    own_failure::FirstError,
    users::User,
    world::{
        WorldError,
        sandbox::{Files, Namespace, Obstacle, container::Containers},
    },
};
use simulator::guest;
use std::{
    fs::File,
    io,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    process::Command,
    sync::Arc,
};
use whitewater_linux::{child::Child, users::Owner};

pub(super) struct Simulated;

impl Kernel for Simulated {
    fn open_output(&self, path: &Path, _: &Arc<FirstError>) -> io::Result<Output> {
        Output::simulated(path)
    }

    fn keep_as_log(&self, file: &File) -> io::Result<()> {
        guest::keep_as_log(file)
    }

    fn watch_descendants(&self, root: u32) -> io::Result<Descendants> {
        Ok(Descendants::simulated(root))
    }

    fn peers(&self) -> io::Result<Peers> {
        Ok(Box::new(guest::peers))
    }

    fn connections(&self, pid: u32) -> Vec<[SocketAddr; 2]> {
        guest::connections(pid)
    }

    fn bypass_proxies(&self, network: &Network) {
        network.add_splicers();
    }

    fn check_devices(&self) -> Result<(), Obstacle> {
        Ok(())
    }

    /// A simulation has such a namespace already.
    fn enter_process_namespace(&self) -> Result<(), Obstacle> {
        Ok(())
    }

    fn open_device(&self, _: &str, address: Ipv4Addr) -> io::Result<File> {
        guest::open_device(address)
    }

    fn prepare_node(&self, _: &str, address: Ipv4Addr) -> io::Result<ChecksumErrors> {
        Ok(Box::new(move || guest::checksum_errors(address)))
    }

    /// Packets come one by one, so a second read would be in vain.
    fn packets_at_a_time(&self) -> usize {
        1
    }

    fn add_direct_ways(&self, subnet: Subnet, nodes: &[(String, Namespace)], switch: &Switch) -> io::Result<()> {
        let names: Vec<String> = nodes.iter().map(|(name, _)| name.clone()).collect();
        switch.add_direct_ways(&names, |ends| {
            let [from, to] = ends.map(|end| nodes.get(end).map_or(subnet.clients(), |(_, node)| node.address));
            Box::new(move |direct| guest::set_direct(from, to, direct))
        });
        // The switch would translate these addresses in the same way, with several calls for each packet.
        for position in 0..nodes.len() {
            let (node, control) = (subnet.node(position), subnet.control(position));
            guest::add_alias([subnet.clients(), node], [subnet.controller(), control])?;
            guest::add_alias([node, subnet.clients()], [control, subnet.controller()])?;
        }
        Ok(())
    }

    /// The root folders were built before the simulation began, and it has its own `/tmp`.
    fn mount_shared_folders(&self, _: &Files, _: &Containers) -> io::Result<()> {
        Ok(())
    }

    /// The simulator serves the listing.
    fn isolate_processes(&self, _: Owner) -> io::Result<User> {
        Ok(User::Simulated)
    }

    fn repeat_process_ids(&self, _: &mut Command, address: Ipv4Addr, _: Option<u32>) -> io::Result<Spawn> {
        Ok(Box::new(move |command| {
            guest::repeat_ids(address)?;
            command.spawn().map(Child::from)
        }))
    }

    /// A simulation has its own `/sys`.
    fn protect_settings(&self) -> io::Result<()> {
        protect(Path::new("/proc/sys"))
    }

    fn check_disks(&self) -> Result<(), Obstacle> {
        Ok(())
    }

    fn create_disk(&self, file_system: FileSystem, path: &Path, node: &Namespace) -> io::Result<NodeDisk> {
        NodeDisk::mirrored(file_system, path, node.processes())
    }

    /// The simulator serves this file.
    fn unmount_awaits_users(&self) -> bool {
        false
    }

    fn cover_boot_id(&self) -> io::Result<()> {
        Ok(())
    }

    fn set_boot_id(&self, address: Ipv4Addr, text: &str) -> io::Result<()> {
        guest::set_boot_id(address, text)
    }

    fn create_clock(&self, node: &Namespace) -> Result<Arc<NodeClock>, WorldError> {
        Ok(NodeClock::simulated(node.address))
    }
}
