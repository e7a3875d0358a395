//! Nodes that each have a network, an IP address and a host name of their own, as on separate machines.
//!
//! A program must [`enter`] the sandbox before it has a second thread. No root privileges are needed.

pub use whitewater_machine::world::sandbox::{
    CLIENT_PORT, Obstacle, PEER_PORT, Served, check, enter, measure_round_trips,
};
pub(crate) use whitewater_machine::world::sandbox::{
    ROOTS,
    container::{file_outside_volumes, mount_volumes, unmount_volumes},
};
pub use whitewater_machine::world::sandbox::{container::RUNS_MARK, enter_user_namespace, skip_subnet};

use super::{ProcessWorld, WorldError, site};
use crate::{store::RunDir, test::Test};
use simulator::Simulation;
use std::{
    env, io,
    path::{Path, PathBuf},
};
use whitewater_machine::world::sandbox::{self, COMMANDS, Files, Roots, container::Containers};

/// Creates the network of each node, and connects them. No node is started. If `has_bridge`, the nodes reach each other
/// through a kernel bridge, where no fault has an effect.
///
/// # Errors
/// Returns an error if this process is not in a sandbox, or if a device or a directory is not available.
pub fn open(has_bridge: bool, served: Served, test: &Test, run: &RunDir) -> Result<ProcessWorld, WorldError> {
    let files = files(test, run);
    sandbox::open_with_containers(has_bridge, served, test.file_system, &site(test, run), &files, &containers(test))
}

/// Builds the root folders of a simulation that has not started. `test` has the paths that the simulation shows.
pub(crate) fn build_roots(test: &Test, simulation: &mut Simulation) -> io::Result<()> {
    sandbox::build_roots(&roots(test), &containers(test), simulation)
}

fn files(test: &Test, run: &RunDir) -> Files {
    let conventions = test.conventions();
    let mut needed = named_paths(test);
    needed.extend(test.shown_paths().into_iter().map(|(source, _)| source));
    needed.extend([test.program.clone(), run.path().to_owned()]);
    needed.extend(env::current_dir());
    Files {
        run: run.path().to_owned(),
        nodes: run.nodes(),
        assertions: run.assertions(),
        host_names: conventions.host_names,
        has_own_locks: conventions.has_own_locks,
        // Programs often keep their state at fixed paths there, which must not reach a later or a concurrent run.
        has_own_temporary_folder: true,
        needed,
        roots: roots(test),
    }
}

fn containers(test: &Test) -> Containers {
    let layouts = test.conventions().layouts;
    let mut containers = Containers::default();
    for node in test.all_node_names() {
        let role = test.role_name(&node);
        containers.nodes.extend(layouts.containers.get(role).map(|container| (node.clone(), container.clone())));
        containers.aliases.extend(layouts.aliases.get(role).map(|aliases| (node.clone(), aliases.clone())));
    }
    containers
}

fn roots(test: &Test) -> Roots {
    let layouts = test.conventions().layouts;
    let nodes = test.all_node_names().into_iter();
    let of_nodes = nodes.filter_map(|node| layouts.of_node(test, &node).map(|layout| (node, layout.clone())));
    Roots {
        layouts: of_nodes.chain(layouts.commands.clone().map(|layout| (COMMANDS.to_owned(), layout))).collect(),
        base: test.project().map(Path::to_owned).unwrap_or_default(),
        kept: named_paths(test),
        second_mounts: test.second_mounts.clone(),
    }
}

/// Returns the files and folders of the user that commands and variables name.
fn named_paths(test: &Test) -> Vec<PathBuf> {
    let mut paths = Vec::from_iter(test.project().map(Path::to_owned));
    let layouts = test.conventions().layouts;
    let commands = test.commands.as_ref().map(|commands| commands.folder.clone());
    paths.extend(commands.filter(|folder| layouts.template(folder).next().is_none()));
    paths.extend(test.command_folders().into_iter().map(|(_, folder)| folder));
    paths.extend(test.binaries.values().chain(test.upgrade_to.values()).cloned());
    paths
}
