//! The namespaces of one node: a network with a device that leads to the switch, a host name, and objects for IPC.

use super::tun;
use crate::{
    lock,
    mounts::on_thread,
    world::kernel::{ChecksumErrors, kernel},
};
use nix::sched::{CloneFlags, setns, unshare};
use simulator::Refusal;
use std::{
    fs::{self, File},
    io,
    net::Ipv4Addr,
    os::unix::fs::MetadataExt,
    process::Command,
    sync::{Arc, Mutex},
};
use whitewater_linux::{
    before_exec::{self, Step},
    interface::set_host_name,
};

const DEVICE: &str = "eth0";

#[derive(Clone)]
pub(in crate::world) struct Namespace {
    pub address: Ipv4Addr,
    /// Keeps the network alive while the node is down.
    network: Arc<File>,
    host_name: Arc<File>,
    ipc: Arc<Mutex<Arc<File>>>,
    /// The number by which the kernel distinguishes the network from others.
    number: u64,
    checksum_errors: Arc<ChecksumErrors>,
}

impl Namespace {
    /// Creates a network in which the node has this address. Returns its device, too.
    pub fn create(name: &str, address: Ipv4Addr) -> io::Result<(Namespace, File)> {
        // The files keep the new namespace alive after the end of the thread.
        on_thread(move || {
            unshare(CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWUTS)?;
            set_host_name(name).map_err(Refusal::to(Refusal::NAME_HOST))?;
            tun::start_loopback()?;
            let device = kernel().open_device(DEVICE, address)?;
            let checksum_errors = Arc::new(kernel().prepare_node(DEVICE, address)?);
            let host_name = Arc::new(File::open("/proc/thread-self/ns/uts")?);
            let ipc = Arc::new(Mutex::new(enter_new_ipc()?));
            let network = Arc::new(File::open("/proc/thread-self/ns/net")?);
            let number = network.metadata()?.ino();
            Ok((Namespace { address, network, host_name, ipc, number, checksum_errors }, device))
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

    pub fn set_host_name(&self, name: &str) -> io::Result<()> {
        on_thread(|| {
            setns(&*self.host_name, CloneFlags::CLONE_NEWUTS)?;
            set_host_name(name).map_err(Refusal::to(Refusal::NAME_HOST))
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
    pub fn place(&self, command: &mut Command) {
        let files = [&self.network, &self.host_name, &*lock(&self.ipc)].map(Arc::clone);
        before_exec::add(command, files.map(Step::Enter).into());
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
        (self.checksum_errors)()
    }
}

fn enter_new_ipc() -> io::Result<Arc<File>> {
    unshare(CloneFlags::CLONE_NEWIPC)?;
    File::open("/proc/thread-self/ns/ipc").map(Arc::new)
}
