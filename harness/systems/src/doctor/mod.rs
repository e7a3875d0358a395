//! Tries whether a machine supports tests, and whether a system works as it is described.

mod commands;
mod determinism;
mod health;
mod keys;
mod operations;
mod resource;
mod roles;
mod simulator;
mod slow_start;
mod system;

pub use determinism::determinism;
pub use roles::advice;
pub use slow_start::slow_starts;
pub use system::examine;

use crate::{
    clock::{self, NodeClock},
    machine::raise_open_files,
    test::Test,
    world::{WorldError, sandbox},
};
use nix::sys::statvfs::statvfs;
use resource::{OPEN_FILES, PORTS, PROCESSES};

/// The room on the disk that a node needs. etcd reserves 64 MiB for its log.
const MIB_A_NODE: u64 = 100;

/// Tries what a test needs of the machine, and returns the name of each need with its obstacle. Nothing is changed. This
/// process must have a single thread.
pub fn machine(test: &Test) -> Vec<(String, Result<(), String>)> {
    raise_open_files();
    // The sandbox has a port range of its own, and a process that has started threads may fail to enter it.
    let mut checks = vec![OPEN_FILES.check(test), PORTS.check(test), disk_space(test)];
    let simulations = cfg!(any(target_arch = "x86_64", target_arch = "aarch64")).then(simulator::check);
    let [mut namespaces, network, disks] =
        sandbox::check().map(|(part, is_allowed)| (part.to_owned(), is_allowed.map_err(|error| error.to_string())));
    // Changed clocks and simulations need namespaces, so the user gets this obstacle once for all three.
    let has_sandbox = namespaces.1.is_ok();
    if let Err(obstacle) = &mut namespaces.1 {
        obstacle.insert_str(0, "simulations need them, too; ");
    }
    checks.extend([namespaces, network, disks]);
    checks.push(PROCESSES.check(test));
    if clock::IS_SUPPORTED && has_sandbox {
        let changed = NodeClock::create(Vec::new).map(drop);
        checks
            .push(("clocks of any program".to_owned(), changed.map_err(|error| WorldError::Clock(error).to_string())));
    }
    checks.extend(simulations.filter(|_| has_sandbox));
    checks
}

fn disk_space(test: &Test) -> (String, Result<(), String>) {
    let (out, needed) = (std::path::absolute(&test.out).unwrap_or_default(), MIB_A_NODE * test.nodes as u64);
    // The folder is created by the first test.
    let free = out.ancestors().find_map(|folder| statvfs(folder).ok());
    let free = free.map_or(0, |disk| (disk.blocks_available() * disk.fragment_size()) >> 20);
    let enough =
        if free < needed { Err(format!("{free} MiB are free; choose another folder with --out DIR")) } else { Ok(()) };
    (format!("{needed} MiB of disk space in {}", out.display()), enough)
}
