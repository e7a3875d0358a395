//! The resources of the machine that a test needs. The doctor takes as much, because several limits can be in force: those of the
//! process, of its user, of its control group, and of the machine.

use crate::{machine::is_container, test::Test};
use std::{
    fs::{self, File},
    io,
    sync::Mutex,
    thread,
};

const PORT_RANGE: &str = "/proc/sys/net/ipv4/ip_local_port_range";

pub struct Resource {
    name: &'static str,
    /// Returns how many a test takes at most.
    need: fn(&Test) -> usize,
    /// Takes as many at the same time, or finds out whether there are as many.
    take: fn(usize) -> io::Result<()>,
    /// The command that allows more.
    command: &'static str,
    /// The options with which Docker allows more.
    container_options: &'static str,
}

pub const OPEN_FILES: Resource = Resource {
    name: "open files",
    need: sockets,
    take: |count| (0..count).map(|_| File::open("/dev/null")).collect::<io::Result<Vec<_>>>().map(drop),
    command: "sudo prlimit --pid $$ --nofile=65536",
    container_options: "--ulimit nofile=65536",
};

pub const PORTS: Resource = Resource {
    name: "ports",
    need: sockets,
    take: find_ports,
    command: "sudo sysctl -w net.ipv4.ip_local_port_range='10000 65000'",
    container_options: "--sysctl net.ipv4.ip_local_port_range='10000 65000'",
};

/// A thread counts as a process.
pub const PROCESSES: Resource = Resource {
    name: "processes",
    need: |test| nodes(test) * THREADS_A_NODE,
    take: start_threads,
    command: "sudo prlimit --pid $$ --nproc=unlimited",
    container_options: "--pids-limit -1 --ulimit nproc=-1",
};

/// The threads of a node and of its part of the harness. etcd needs 12, Redis with its Sentinel 14, and a server in Java
/// several times as many.
const THREADS_A_NODE: usize = 60;

/// Each node can have a connection to each node and each client. In the harness, it needs a listener or a client, and the
/// two ends that belong to the proxy.
fn sockets(test: &Test) -> usize {
    3 * nodes(test) * (nodes(test) + test.concurrency)
}

fn nodes(test: &Test) -> usize {
    test.nodes + test.spare_names().len()
}

fn find_ports(count: usize) -> io::Result<()> {
    let range = fs::read_to_string(PORT_RANGE)?;
    match range.split_whitespace().map(str::parse::<usize>).collect::<Result<Vec<_>, _>>().as_deref() {
        Ok([first, last]) if last + 1 - first >= count => Ok(()),
        _ => Err(io::Error::other(format!("the system may choose only from {}", range.trim()))),
    }
}

fn start_threads(count: usize) -> io::Result<()> {
    let end = Mutex::new(());
    thread::scope(|scope| {
        let _all_started = end.lock();
        (0..count).try_for_each(|_| thread::Builder::new().spawn_scoped(scope, || drop(end.lock())).map(drop))
    })
}

impl Resource {
    /// Returns how many of them a test needs, and how to allow them if the machine does not.
    pub fn check(&self, test: &Test) -> (String, Result<(), String>) {
        let count = (self.need)(test);
        let taken = (self.take)(count).map_err(|error| match is_container() {
            true => format!("{error}; start the container with {}", self.container_options),
            false => format!("{error}; allow them: {}", self.command),
        });
        (format!("room for {count} {}", self.name), taken)
    }
}
