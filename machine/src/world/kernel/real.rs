//! The parts of a world on the real kernel: TUN devices, virtual cables, FUSE, a tracer for the clocks, and pipes.

use super::{ChecksumErrors, Descendants, Kernel, Peers, Spawn, sockets, spawn_with_new_id};
use crate::{
    clock::NodeClock,
    disk::{FileSystem, NodeDisk},
    mounts::{cover, hide_other_processes, protect, show_text},
    net::{Network, Subnet, Switch},
    output::Output,
    own_failure::FirstError,
    users::User,
    view::{self, Viewer},
    world::{
        WorldError,
        sandbox::{self, Files, Namespace, Obstacle, cables, container::Containers, namespaces, netlink, roots, tun},
    },
};
use std::{
    ffi::CString,
    fs::{self, File},
    io,
    net::{Ipv4Addr, SocketAddr},
    os::unix::fs::FileExt,
    path::Path,
    process::Command,
    sync::Arc,
};
use whitewater_linux::{child::ChosenId, interface, users::Owner};

/// More than the kernel's counters of all protocols need.
const STATISTICS_BYTES_MAX: usize = 16 << 10;
const PACKETS_AT_A_TIME: usize = 64;
/// Each network namespace has this setting for itself.
const FIRST_OPEN_PORT: &str = "/proc/sys/net/ipv4/ip_unprivileged_port_start";
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

pub(super) struct Real;

impl Kernel for Real {
    fn open_output(&self, path: &Path, error: &Arc<FirstError>) -> io::Result<Output> {
        Output::through_pipe(path, error)
    }

    fn keep_as_log(&self, _: &File) -> io::Result<()> {
        Ok(())
    }

    fn watch_descendants(&self, root: u32) -> io::Result<Descendants> {
        Descendants::real(root)
    }

    fn peers(&self) -> io::Result<Peers> {
        let all = sockets::established(&fs::read_to_string("/proc/net/tcp")?);
        Ok(Box::new(move |pid| sockets::inodes(pid).iter().filter_map(|inode| Some(all.get(inode)?[1])).collect()))
    }

    fn connections(&self, pid: u32) -> Vec<[SocketAddr; 2]> {
        sockets::of(pid)
    }

    fn bypass_proxies(&self, _: &Network) {}

    fn check_devices(&self) -> Result<(), Obstacle> {
        tun::check_driver()
    }

    fn enter_process_namespace(&self) -> Result<(), Obstacle> {
        namespaces::enter_process_namespace()
    }

    fn open_device(&self, name: &str, address: Ipv4Addr) -> io::Result<File> {
        tun::open(name, address)
    }

    fn prepare_node(&self, device: &str, address: Ipv4Addr) -> io::Result<ChecksumErrors> {
        netlink::Socket::open()?.route_groups(address, interface::index(&CString::new(device)?)?)?;
        // If the machine forbids this, only root can listen on a port below 1024.
        let _forbidden = fs::write(FIRST_OPEN_PORT, "0");
        let statistics = File::open("/proc/thread-self/net/snmp")?;
        Ok(Box::new(move || {
            let mut text = vec![0; STATISTICS_BYTES_MAX];
            // The kernel writes the file anew for each read from its beginning.
            let length = statistics.read_at(&mut text, 0)?;
            Ok(checksum_errors(&String::from_utf8_lossy(&text[..length])))
        }))
    }

    fn packets_at_a_time(&self) -> usize {
        PACKETS_AT_A_TIME
    }

    fn add_direct_ways(&self, subnet: Subnet, nodes: &[(String, Namespace)], switch: &Switch) -> io::Result<()> {
        cables::connect(subnet, nodes, switch)
    }

    fn mount_shared_folders(&self, files: &Files, containers: &Containers) -> io::Result<()> {
        if !files.roots.layouts.is_empty() || !containers.nodes.is_empty() {
            roots::build(&files.roots, containers, &files.run, &Path::to_owned)?;
        }
        if files.has_own_temporary_folder {
            for folder in sandbox::TEMPORARY_FOLDERS.into_iter().filter(|folder| Path::new(folder).is_dir()) {
                cover(folder, "mode=1777", |_| true)?;
            }
        }
        Ok(())
    }

    fn isolate_processes(&self, owner: Owner) -> io::Result<User> {
        hide_other_processes()?;
        User::real(owner)
    }

    fn repeat_process_ids(&self, command: &mut Command, _: Ipv4Addr, last: Option<u32>) -> io::Result<Spawn> {
        let Some(id) = last else { return Ok(spawn_with_new_id()) };
        let chosen = ChosenId::request(command, id)?;
        Ok(Box::new(|command| chosen.spawn(command)))
    }

    fn protect_settings(&self) -> io::Result<()> {
        ["/proc/sys", "/sys", "/sys/fs/cgroup"].iter().try_for_each(|folder| protect(Path::new(folder)))
    }

    fn check_disks(&self) -> Result<(), Obstacle> {
        sandbox::check_disks()
    }

    fn create_disk(&self, file_system: FileSystem, path: &Path, node: &Namespace) -> io::Result<NodeDisk> {
        NodeDisk::create_with(file_system, path, node.processes())
    }

    fn unmount_awaits_users(&self) -> bool {
        true
    }

    fn cover_boot_id(&self) -> io::Result<()> {
        show_text(&fs::read_to_string(BOOT_ID)?, Path::new(BOOT_ID))
    }

    fn set_boot_id(&self, address: Ipv4Addr, text: &str) -> io::Result<()> {
        // All views of the node share the file. It keeps its length, so no program finds it empty.
        let view = view::find(address.into(), Viewer::Client).ok_or(io::ErrorKind::NotFound)?;
        view.run(|| File::options().write(true).open(BOOT_ID)?.write_all_at(text.as_bytes(), 0))
    }

    fn create_clock(&self, node: &Namespace) -> Result<Arc<NodeClock>, WorldError> {
        NodeClock::create(node.processes()).map_err(WorldError::Clock)
    }
}

/// Returns the sum over all protocols. Each has a line with the names of its counters, followed by one with the values.
fn checksum_errors(statistics: &str) -> u64 {
    let lines: Vec<&str> = statistics.lines().collect();
    let errors = |protocol: &[&str]| {
        let [names, values] = protocol else { return None };
        let at = names.split(' ').position(|name| name == "InCsumErrors")?;
        values.split(' ').nth(at)?.parse::<u64>().ok()
    };
    lines.chunks(2).filter_map(errors).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_of_all_protocols_are_counted() {
        let text = "Ip: Forwarding DefaultTTL\nIp: 2 64\n\
                    Tcp: InSegs OutSegs InErrs InCsumErrors\nTcp: 10 11 5 4\n\
                    Udp: InDatagrams InCsumErrors MemErrors\nUdp: 9 2 0\n";
        assert_eq!(checksum_errors(text), 6);
        assert_eq!(checksum_errors(""), 0);
    }
}
