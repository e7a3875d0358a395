//! The namespaces of one node: a network with a device that leads to the switch, a host name, and objects for IPC.

use super::{netlink, tun};
use crate::{lock, mounts::on_thread};
use nix::{
    errno::Errno,
    libc,
    sched::{CloneFlags, setns, unshare},
};
use simulator::guest;
use std::{
    fs::{self, File},
    io,
    net::Ipv4Addr,
    os::unix::{
        fs::{FileExt, MetadataExt},
        process::CommandExt,
    },
    process::Command,
    sync::{Arc, Mutex},
};

/// More than the kernel's counters of all protocols need.
const STATISTICS_BYTES_MAX: usize = 16 << 10;

pub(super) struct Namespace {
    pub address: Ipv4Addr,
    /// Keeps the network alive while the node is down.
    network: Arc<File>,
    host_name: Arc<File>,
    ipc: Mutex<Arc<File>>,
    /// The number by which the kernel distinguishes the network from others.
    number: u64,
    /// The counters of the kernel for this network. A simulation has its own.
    statistics: Option<File>,
}

impl Namespace {
    /// Creates a network in which the node has this address. Returns its device, too.
    pub fn create(name: &str, address: Ipv4Addr) -> io::Result<(Namespace, File)> {
        // The files keep the new namespace alive after the end of the thread.
        on_thread(move || {
            unshare(CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWUTS)?;
            set_host_name(name)?;
            tun::start_loopback()?;
            let device = tun::open("eth0", address)?;
            let mut statistics = None;
            if !guest::is_inside() {
                netlink::Socket::open()?.route_groups(address, tun::index(c"eth0")?)?;
                statistics = Some(File::open("/proc/thread-self/net/snmp")?);
            }
            let (host_name, ipc) = (Arc::new(File::open("/proc/thread-self/ns/uts")?), Mutex::new(enter_new_ipc()?));
            let network = Arc::new(File::open("/proc/thread-self/ns/net")?);
            let number = network.metadata()?.ino();
            Ok((Namespace { address, network, host_name, ipc, number, statistics }, device))
        })
    }

    /// Runs a function in this network, to which the sockets that it opens belong.
    pub fn run<T: Send + 'static>(&self, work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
        let network = Arc::clone(&self.network);
        on_thread(move || {
            setns(&*network, CloneFlags::CLONE_NEWNET)?;
            work()
        })
    }

    /// Lets processes that start from now on find no IPC objects of earlier ones.
    pub fn clear_ipc(&self) -> io::Result<()> {
        *lock(&self.ipc) = on_thread(enter_new_ipc)?;
        Ok(())
    }

    /// Returns the file that stands for this network.
    pub fn file(&self) -> &File {
        &self.network
    }

    /// Makes a command start its process in these namespaces.
    #[allow(unsafe_code)]
    pub fn place(&self, command: &mut Command) {
        let files = [&self.network, &self.host_name, &*lock(&self.ipc)].map(Arc::clone);
        // SAFETY: between fork and exec, only async-signal-safe functions may be called, and no memory may be allocated.
        // The closure makes only system calls, and creates its error from a number.
        unsafe {
            command.pre_exec(move || Ok(files.iter().try_for_each(|file| setns(file, CloneFlags::empty()))?));
        }
    }

    /// Returns a function that returns the IDs of all processes in this network, the oldest first.
    pub fn processes(&self) -> impl Fn() -> Vec<u32> + Send + Sync + use<> {
        let number = self.number;
        move || {
            let is_inside = |pid: &u32| {
                // A process that has ended has no network.
                fs::metadata(format!("/proc/{pid}/ns/net")).is_ok_and(|network| network.ino() == number)
            };
            crate::threads::all().filter(is_inside).collect()
        }
    }

    /// Returns how many packets the kernel has rejected because of a wrong checksum.
    pub fn checksum_errors(&self) -> io::Result<u64> {
        let Some(statistics) = &self.statistics else { return guest::checksum_errors(self.address) };
        let mut text = vec![0; STATISTICS_BYTES_MAX];
        // The kernel writes the file anew for each read from its beginning.
        let length = statistics.read_at(&mut text, 0)?;
        Ok(checksum_errors(&String::from_utf8_lossy(&text[..length])))
    }
}

fn enter_new_ipc() -> io::Result<Arc<File>> {
    unshare(CloneFlags::CLONE_NEWIPC)?;
    File::open("/proc/thread-self/ns/ipc").map(Arc::new)
}

#[allow(unsafe_code)]
fn set_host_name(name: &str) -> nix::Result<()> {
    // SAFETY: the kernel reads only the bytes of the name.
    Errno::result(unsafe { libc::sethostname(name.as_ptr().cast(), name.len()) }).map(drop)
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
