//! Builds the [views](crate::view) of a cluster. No file of the machine is changed.

use super::{
    COMMANDS, Files, Layout, Namespace, Source,
    container::{Containers, Instance},
    hosts, image,
    memory::{self, SHARED_MEMORY},
    roots,
};
use crate::{
    disk::NodeDisk,
    mounts::{bind, cover, on_thread, set_propagation, show_text},
    view::{self, ASSERTIONS, Changes, NODES, Registration, Viewer},
    world::kernel::kernel,
};
use nix::{
    mount::MsFlags,
    sched::{CloneFlags, unshare},
};
use std::{
    collections::BTreeSet,
    fs, io,
    net::IpAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The socket in this folder would answer with the host names of the machine.
const NAME_CACHE: &str = "/run/nscd";

pub(super) struct Host {
    pub name: String,
    pub data: PathBuf,
    pub namespace: Namespace,
    pub address: IpAddr,
    pub control: IpAddr,
}

/// Returns all host names of the nodes, each with one of their addresses.
pub(super) fn names<'a>(
    nodes: &'a [Host],
    files: &'a Files,
    containers: &'a Containers,
    address: fn(&Host) -> IpAddr,
) -> Vec<(IpAddr, &'a str)> {
    // A service may be called `n2` although its node is another one.
    let own = nodes.iter().filter(|node| containers.owners_of(&node.name).is_empty());
    let mut names = Vec::from_iter(own.map(|node| (address(node), node.name.as_str())));
    for node in nodes {
        let aliases = containers.aliases.get(&node.name).into_iter().flatten();
        let further = BTreeSet::from_iter(aliases.chain(files.host_names.get(&node.name)));
        names.extend(further.into_iter().map(|name| (address(node), name.as_str())));
    }
    names
}

/// Creates the views for each address of each node. In those of a control address, names stand for control addresses.
pub(super) fn create(
    nodes: &[Host],
    has_disks: bool,
    files: &Files,
    containers: &Containers,
) -> io::Result<Vec<Registration>> {
    if nodes.is_empty() {
        return Ok(Vec::new());
    }
    fs::create_dir_all(&files.nodes)?;
    fs::create_dir_all(&files.assertions)?;
    let needed = files.needed.iter().filter_map(|path| path.canonicalize().ok());
    let needed = Vec::from_iter(needed.filter(|path| path.starts_with(SHARED_MEMORY)));
    let is_needed = |entry: &Path| needed.iter().any(|path| path.starts_with(entry) || entry.starts_with(path));
    let name_all = |address: fn(&Host) -> IpAddr| {
        replace("/etc/hosts", |old| hosts::with_nodes(old, &names(nodes, files, containers, address)))
    };
    let layouts = &files.roots.layouts;
    let data_of = |name: &str| {
        let node = nodes.iter().find(|node| node.name == name)?;
        Some(Path::new(NODES).join(node.data.strip_prefix(&files.nodes).ok()?))
    };
    let create_views = |node: &Host| {
        let data = data_of(&node.name).ok_or(io::ErrorKind::NotFound)?;
        if Path::new(SHARED_MEMORY).exists() {
            cover(SHARED_MEMORY, "mode=1777", is_needed)?;
        }
        if files.has_own_locks {
            memory::cover_run(&files.roots, &node.name)?;
        }
        let hostname = containers.host_name(&node.name, files.host_names.get(&node.name));
        if hostname != node.name {
            node.namespace.set_host_name(&hostname)?;
        }
        replace("/etc/hostname", |_| format!("{hostname}\n"))?;
        if has_disks {
            kernel().cover_boot_id()?;
        }
        let of_node = layouts.get(&node.name).map(|layout| (Viewer::Node, node.name.as_str(), layout));
        let of_commands = layouts.get(COMMANDS).map(|layout| (Viewer::Command, COMMANDS, layout));
        let views_at = |address: fn(&Host) -> IpAddr, with_layouts: &[Option<(Viewer, &str, &Layout)>]| {
            in_copy(|| {
                name_all(address)?;
                let mut views = vec![view::register(address(node), Viewer::Client, data.clone(), None)?];
                for (viewer, owner, layout) in with_layouts.iter().flatten() {
                    views.push(in_copy(|| {
                        roots::enter(&files.roots, owner, layout, has_disks, |name| {
                            data_of(name.unwrap_or(&node.name))
                        })?;
                        view::register(address(node), *viewer, data.clone(), Some(changes_of(layout)))
                    })?);
                }
                Ok(views)
            })
        };
        let mut views = views_at(|node| node.address, &[of_node, of_commands])?;
        views.extend(views_at(|node| node.control, &[of_node])?);
        if let Some(container) = containers.nodes.get(&node.name) {
            let names = names(nodes, files, containers, |node| node.address);
            let instance = Arc::new(Instance::enter(node, container, hostname, &data, &names, files)?);
            for address in [node.address, node.control] {
                let changes = Changes {
                    root: None,
                    data: container.volumes.keys().cloned().collect(),
                    instance: Some(instance.clone()),
                };
                views.push(view::register(address, Viewer::Node, data.clone(), Some(changes))?);
            }
        }
        Ok(views)
    };
    in_copy(|| {
        // Disks that the harness mounts and unmounts still arrive here, but nothing goes back.
        set_propagation(MsFlags::MS_SLAVE)?;
        cover("/run", "mode=755", |entry| entry != Path::new(NAME_CACHE))?;
        kernel().mount_shared_folders(files, containers)?;
        image::make_temporary_mount_points(&files.roots)?;
        layouts.values().try_for_each(|layout| roots::make_temporary_mount_points(&files.roots, layout))?;
        fs::create_dir_all(NODES)?;
        bind(&files.nodes, Path::new(NODES))?;
        fs::create_dir_all(ASSERTIONS)?;
        bind(&files.assertions, Path::new(ASSERTIONS))?;
        replace("/etc/nsswitch.conf", hosts::with_files_first)?;
        let views: io::Result<Vec<_>> = nodes.iter().map(|node| in_copy(|| create_views(node))).collect();
        Ok(views?.into_iter().flatten().collect())
    })
}

fn changes_of(layout: &Layout) -> Changes {
    let data = layout.mounts.iter().filter(|(_, source)| matches!(source, Source::Data(_)));
    Changes { root: layout.root.clone(), data: data.map(|(target, _)| target.clone()).collect(), instance: None }
}

/// Mounts a served disk where no other thread sees it.
pub(super) fn try_disk() -> io::Result<()> {
    in_copy(|| {
        set_propagation(MsFlags::MS_SLAVE)?;
        cover("/run", "mode=755", |_| false)?;
        NodeDisk::create(Path::new(NODES), Vec::new)?.start()
    })
}

/// Runs a function in a copy of this thread's mount namespace.
fn in_copy<T: Send>(work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    on_thread(|| {
        unshare(CloneFlags::CLONE_NEWNS)?;
        work()
    })
}

/// Covers a file, if it exists, with a changed copy.
fn replace(file: &str, change: impl FnOnce(&str) -> String) -> io::Result<()> {
    let Ok(old) = fs::read(file) else { return Ok(()) };
    show_text(&change(&String::from_utf8_lossy(&old)), &fs::canonicalize(file)?)
}
