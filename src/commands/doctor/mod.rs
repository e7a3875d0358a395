//! `whitewater doctor`: prints what this machine supports, one line each, with the command that enables what is missing.

mod keys;
mod operations;
mod resource;
mod system;

use super::print;
use crate::{Failure, exit::Exit};
use harness::{
    clock::{self, NodeClock},
    machine::raise_open_files,
    test::Test,
    world::{WorldError, sandbox},
};
use nix::sys::statvfs::statvfs;
use plan::{TestOptions, registry};
use resource::{OPEN_FILES, PORTS, PROCESSES};
use std::path::PathBuf;

/// The room on the disk that a node needs. etcd reserves 64 MiB for its log.
const MIB_A_NODE: u64 = 100;

/// Options of `doctor`.
#[derive(Debug, clap::Args)]
pub struct DoctorOptions {
    /// Start this system, and try each of its operations and actions, a restart and a fail-over once
    #[arg(long, value_name = "NAME|FILE")]
    pub system: Option<String>,
    /// The variant of the system's settings, as for `test`
    #[arg(long, value_name = "NAME", requires = "system")]
    pub variant: Option<String>,
    /// The number of nodes, as for `test`
    #[arg(long, value_name = "N", requires = "system")]
    pub nodes: Option<usize>,
    /// Where to make the folder `doctor` with the output of the nodes. It is deleted if all is well [default: runs]
    #[arg(long, value_name = "DIR", requires = "system")]
    pub out: Option<PathBuf>,
}

pub fn run(options: &DoctorOptions) -> Result<Exit, Failure> {
    if options.system.is_some() { system::run(options) } else { machine() }
}

/// Tries what a test with the default settings and any fault needs of the machine. Nothing is changed.
fn machine() -> Result<Exit, Failure> {
    let options = TestOptions { nemesis: Some(vec![registry::ALL.to_owned()]), ..TestOptions::default() };
    let test = plan::test(&options).map_err(Failure::bad_input)?;
    raise_open_files();
    // The sandbox has a port range of its own, and a process that has started threads may fail to enter it.
    let mut checks = vec![OPEN_FILES.check(&test), PORTS.check(&test), disk_space(&test)];
    let sandbox = sandbox::check();
    let [(_, namespaces), ..] = &sandbox;
    // Clocks are changed only in a sandbox, so its obstacle is theirs, too.
    let has_sandbox = namespaces.is_ok();
    checks.extend(sandbox.map(|(part, is_allowed)| (part.to_owned(), is_allowed.map_err(|error| error.to_string()))));
    checks.push(PROCESSES.check(&test));
    if clock::IS_SUPPORTED && has_sandbox {
        let changed = NodeClock::create(Vec::new).map(drop);
        checks
            .push(("clocks of any program".to_owned(), changed.map_err(|error| WorldError::Clock(error).to_string())));
    }
    for (name, is_allowed) in &checks {
        match is_allowed {
            Ok(()) => print(&format!("ok       {name}")),
            Err(obstacle) => print(&format!("missing  {name}: {obstacle}")),
        }
    }
    Ok(if checks.iter().all(|(_, is_allowed)| is_allowed.is_ok()) { Exit::Valid } else { Exit::Trouble })
}

fn disk_space(test: &Test) -> (String, Result<(), String>) {
    let (out, needed) = (plan::absolute(&test.out), MIB_A_NODE * test.nodes as u64);
    // The folder is created by the first test.
    let free = out.ancestors().find_map(|folder| statvfs(folder).ok());
    let free = free.map_or(0, |disk| (disk.blocks_available() * disk.fragment_size()) >> 20);
    let enough =
        if free < needed { Err(format!("{free} MiB are free; choose another folder with --out DIR")) } else { Ok(()) };
    (format!("{needed} MiB of disk space in {}", out.display()), enough)
}
