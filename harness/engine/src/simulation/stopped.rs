//! Finds the processes of a stopped simulation, with the IDs and paths that they have outside of it.

use crate::store::RunDir;
use std::{
    fs,
    path::{Path, PathBuf},
};

pub struct StoppedNode {
    pub name: String,
    /// The folder with its output and its data.
    pub folder: PathBuf,
    /// The ID and the program of each process.
    pub processes: Vec<(u32, String)>,
}

/// `inside` is the run's folder in the simulation.
pub(super) fn find(supervisor: u32, inside: &Path) -> Vec<StoppedNode> {
    let link = |pid: u32, name: &str| fs::read_link(format!("/proc/{pid}/{name}")).ok();
    let (namespace, nodes) = (link(supervisor, "ns/pid_for_children"), RunDir::new(inside).node(""));
    let name_and_parent = |pid: u32| {
        let status = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let (name, rest) = status.split_once('(')?.1.rsplit_once(") ")?;
        Some((name.to_owned(), rest.split(' ').nth(1)?.parse::<u32>().ok()?))
    };
    // The output of a node goes to its folder.
    let node_of = |pid: u32| {
        let file =
            ["fd/2", "fd/1"].into_iter().filter_map(|name| link(pid, name)).find(|file| file.starts_with(&nodes))?;
        Some(file.strip_prefix(&nodes).ok()?.iter().next()?.to_string_lossy().into_owned())
    };
    let pids =
        fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|it| it.file_name().to_str()?.parse().ok());
    let pids = Vec::from_iter(pids.filter(|pid| link(*pid, "ns/pid") == namespace));
    let ancestors = |pid: u32| std::iter::successors(Some(pid), |pid| Some(name_and_parent(*pid)?.1));
    // The harness sees the disks of all nodes. It is the oldest child of the simulation's first process.
    let harness = pids.iter().find(|pid| ancestors(**pid).nth(2) == Some(supervisor));
    let folders = harness.and_then(|pid| fs::read_dir(format!("/proc/{pid}/root{}", nodes.display())).ok());
    let describe = |folder: fs::DirEntry| {
        let name = folder.file_name().to_string_lossy().into_owned();
        let own = pids.iter().copied().filter(|pid| ancestors(*pid).find_map(node_of).as_ref() == Some(&name));
        let own = Vec::from_iter(own);
        // The output of a command goes elsewhere, but it shares the network of its node, if that has one of its own.
        let network = |pid: &u32| link(*pid, "ns/net");
        let own_network = own.first().and_then(network).filter(|it| Some(it) != harness.and_then(network).as_ref());
        let commands =
            pids.iter().filter(|pid| !own.contains(pid) && own_network.is_some() && network(pid) == own_network);
        let processes =
            own.iter().chain(commands).copied().filter_map(|pid| Some((pid, name_and_parent(pid)?.0))).collect();
        StoppedNode { name, folder: folder.path(), processes }
    };
    let mut found = Vec::from_iter(folders.into_iter().flatten().flatten().map(describe));
    found.sort_by_key(|node| (node.name.len(), node.name.clone()));
    found
}
